// SPDX-License-Identifier: BSL-1.0

// Seals sets and maps of structs, beside their bare encoding.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/or_set.hpp>

#include "support/sweep.hpp"

namespace {

struct order_line {
    std::string item;
    std::uint64_t amount = 0;
    bool is_paid = false;
    COTERIE_FIELDS(item, amount, is_paid)
    bool operator==(const order_line&) const = default;
};

struct tagged_line {
    std::string item;
    std::vector<std::string> tags;
    COTERIE_FIELDS(item, tags)
    bool operator==(const tagged_line&) const = default;
};

struct serializer {
    const char* name;
    bool seals;

    [[nodiscard]] double time(const auto& value) const {
        return bench::time_repeated([&](std::size_t) {
            bench::keep(seals ? coterie::crdt::seal(value) : coterie::encode(value));
        });
    }
};

void compare_envelopes(benchmark::State& state, std::size_t size) {
    constexpr coterie::causality::replica_id writer{1, 1};
    coterie::crdt::or_set<order_line> set;
    coterie::crdt::lww_map<std::uint64_t, order_line, std::uint64_t> map;
    coterie::crdt::or_set<tagged_line> tagged;
    for (std::size_t i = 0; i < size; ++i) {
        const order_line line{bench::element<std::string>(i), i, i % 2 == 0};
        set.add(writer, line).value();
        map.assign_at(writer, i, i, line);
        tagged.add(writer, {line.item, {"new", "gift"}}).value();
    }
    const serializer sealed{"coterie", true};
    const serializer bare{"encode", false};
    bench::contest sides(state, size, sealed, bare);
    sides.time("or_set", 1.5, [&](auto& side) { return side.time(set); });
    sides.time("lww_map", 1.5, [&](auto& side) { return side.time(map); });
    sides.time("or_set, structs with a vector", 1.5, [&](auto& side) { return side.time(tagged); });
}

[[maybe_unused]] const bool envelopes_registered = [] {
    bench::sweep("seal of structs", {10'000}, compare_envelopes);
    return true;
}();

}  // namespace
