// SPDX-License-Identifier: BSL-1.0

// Updates and merges of CRDTs. An update returns its delta on both sides, and each merge changes its target.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "overview/counting.hpp"
#include "overview/row.hpp"
#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace {

namespace crdt = coterie::crdt;
namespace plain = bench::plain;
using bench::keep;
using bench::overview::each_call;
using bench::overview::increments;
using bench::overview::merges;
using bench::overview::on_copies;
using bench::overview::row;
using coterie::causality::replica_id;

constexpr replica_id common_writer{.id = 1, .incarnation = 1};
constexpr replica_id local_writer{.id = 2, .incarnation = 1};
constexpr replica_id remote_writer{.id = 3, .incarnation = 1};

struct plain_pn_counter {
    plain::sorted_clock<> up;
    plain::sorted_clock<> down;

    auto increment(const replica_id& replica) { return up.increment(replica); }
    auto decrement(const replica_id& replica) { return down.increment(replica); }
    void merge(const plain_pn_counter& other) {
        up.merge(other.up);
        down.merge(other.down);
    }
};

void add_counter_rows() {
    using g_counter = crdt::g_counter<>;
    using pn_counter = crdt::pn_counter<>;
    using sorted = plain::sorted_clock<>;
    row("G-Counter: update", increments<g_counter>(), "a sorted vector", increments<sorted>());
    row("G-Counter: merge 8 replicas", merges<g_counter>(), "a sorted vector", merges<sorted>());
    row("PN-Counter: update", increments<pn_counter>(), "two sorted vectors",
        increments<plain_pn_counter>());
    row("PN-Counter: merge 8 replicas", merges<pn_counter>(), "two sorted vectors",
        merges<plain_pn_counter>());
}

constexpr std::size_t set_count = 32;

/// A table grows in steps, so a single size would lie either just before a step or just after one.
constexpr std::size_t size_of_set(std::size_t index) { return 60 + 4 * index; }

/// Returns sets of strings. Sets of the same index share half of their elements, whoever the writer is.
template <class Set>
std::vector<Set> sets_of(const replica_id& writer) {
    std::vector<Set> sets(set_count);
    std::size_t number = 0;
    for (std::size_t index = 0; index < set_count; ++index) {
        const std::size_t size = size_of_set(index);
        for (std::size_t i = 0; i < size; ++i) {
            const replica_id& adder = i < size / 2 ? common_writer : writer;
            const auto element = bench::element<std::string>(adder.id << 32 | ++number);
            bench::require(sets[index].add(adder, element).has_value(), "an element is added");
        }
    }
    return sets;
}

/// Measures the additions that fill empty sets.
template <class Set>
auto set_additions() {
    return [](benchmark::State& state) {
        constexpr std::size_t set_size = 100;
        std::vector<std::string> elements(set_count * set_size);
        for (std::size_t i = 0; i < elements.size(); ++i) {
            elements[i] = bench::element<std::string>(i);
        }
        while (state.KeepRunningBatch(set_count * set_size)) {
            std::vector<Set> sets(set_count);
            const auto add = [&](std::size_t i) {
                keep(sets[i / set_size].add(local_writer, elements[i]));
            };
            bench::overview::time_batch(state, elements.size(), add);
            bench::require(sets[0].size() == set_size, "each element is new");
        }
    };
}

template <class Set>
auto set_merges() {
    const auto merge = [theirs = sets_of<Set>(remote_writer)](Set& mine, std::size_t i) {
        mine.merge(theirs[i]);
        bench::require(mine.size() == size_of_set(i) / 2 * 3, "a merge has the elements of both");
    };
    return on_copies(sets_of<Set>(local_writer), merge);
}

void add_set_rows() {
    using or_set = crdt::or_set<std::string>;
    using hashed = plain::hashed_set<std::string>;
    using sorted = plain::sorted_set<std::string>;
    row("OR-Set: add a string", set_additions<or_set>(), "a hash table", set_additions<hashed>());
    row("OR-Set: merge 60 to 184 strings", set_merges<or_set>(), "a sorted vector",
        set_merges<sorted>());
}

struct plain_register {
    std::uint64_t time = 0;
    replica_id writer;
    std::string value;

    plain_register assign(const replica_id& replica, coterie::wall_time now, std::string text) {
        const auto ms = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch());
        const std::uint64_t later =
            std::max(static_cast<std::uint64_t>(ms.count()) << 16, time + 1);
        plain_register delta{.time = later, .writer = replica, .value = std::move(text)};
        merge(delta);
        return delta;
    }
    void merge(const plain_register& other) {
        if (std::tie(time, writer) < std::tie(other.time, other.writer)) *this = other;
    }
};

template <class Register>
auto assignments() {
    return each_call([target = Register(), text = bench::element<std::string>(1),
                      now = coterie::wall_time()](std::size_t) mutable {
        return target.assign(local_writer, now += std::chrono::microseconds(1), text);
    });
}

template <class Register>
auto register_merges() {
    Register earlier;
    earlier.assign(local_writer, coterie::wall_time(std::chrono::seconds(1)),
                   bench::element<std::string>(1));
    Register later;
    later.assign(remote_writer, coterie::wall_time(std::chrono::seconds(2)),
                 bench::element<std::string>(2));
    return on_copies(std::vector(bench::overview::inputs, earlier),
                     [later](Register& mine, std::size_t) { mine.merge(later); });
}

void add_register_rows() {
    using lww_register = crdt::lww_register<std::string>;
    const char* const baseline = "a timestamped struct";
    row("LWW-Register: assign a string", assignments<lww_register>(), baseline,
        assignments<plain_register>());
    row("LWW-Register: merge", register_merges<lww_register>(), baseline,
        register_merges<plain_register>());
}

[[maybe_unused]] const bool crdts_registered = [] {
    add_counter_rows();
    add_set_rows();
    add_register_rows();
    return true;
}();

}  // namespace
