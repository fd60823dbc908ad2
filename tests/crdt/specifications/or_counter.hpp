// SPDX-License-Identifier: BSL-1.0
#pragma once

// The observed-remove counter: the sum of the updates that no remove knows.

#include <algorithm>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <coterie/crdt/or_counter.hpp>

#include "crdt/replicas.hpp"
#include "crdt/specifications/or_map.hpp"

namespace coterie::test {

struct or_counter_case {
    using state = crdt::or_counter<>;
    struct op {
        bool is_clear;
        std::int64_t n;
    };
    static op any_op(std::mt19937_64& random) {
        return {random() % 6 == 0, static_cast<std::int64_t>(random() % 9) - 4};
    }
    static state apply(state& s, std::uint64_t r, const op& o) {
        return o.is_clear ? s.clear({r, 0}) : s.increment({r, 0}, o.n).value();
    }
    static std::string read(const state& s) { return std::to_string(s.value()); }
    static std::string specified(const std::vector<const crdt_event<op>*>& seen) {
        std::int64_t sum = 0;
        for (const auto* e : seen) {
            const auto removes = [e](const auto* other) {
                return other->op.is_clear && other->knows(*e);
            };
            if (!e->op.is_clear && std::ranges::none_of(seen, removes)) sum += e->op.n;
        }
        return std::to_string(sum);
    }
};

/// The same for each key of a map, or of a map in a map. A key is there while it has such an update.
template <class State>
struct or_counters_case : counters_case<State> {
    using base = counters_case<State>;

    static std::string specified(const base::events& seen) {
        std::map<std::string, std::int64_t> all;
        for (const auto* e : seen) {
            if (e->op.what == count_op::count && !base::is_removed(*e, seen, nullptr))
                all[base::map::place(e->op)] += e->op.n;
        }
        return base::text(all);
    }
};

}  // namespace coterie::test
