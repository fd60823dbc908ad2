// SPDX-License-Identifier: BSL-1.0

// Merges whose cost depends on the history of a value: states with many writers, and deltas out of order.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace {

using coterie::causality::replica_id;

replica_id writer_of(std::size_t number) { return {.id = number, .incarnation = 1}; }

/// The dot store of the literature. It has no index of its elements, so a look-up would scan it.
template <class T>
struct tree_set {
    std::map<bench::plain::dot<>, T> store;
    std::map<replica_id, std::uint64_t> seen;

    [[nodiscard]] std::size_t size() const { return store.size(); }
    [[nodiscard]] bool has_seen(const bench::plain::dot<>& d) const {
        const auto found = seen.find(d.replica);
        return found != seen.end() && d.counter <= found->second;
    }
    /// Requires: the element is new.
    std::optional<bench::plain::dot<>> add(const replica_id& writer, const T& x) {
        return store.insert({{writer, ++seen[writer]}, x}).first->first;
    }
    void merge(const tree_set& other) {
        auto mine = store.begin();
        auto theirs = other.store.begin();
        while (mine != store.end() || theirs != other.store.end()) {
            if (theirs == other.store.end() ||
                (mine != store.end() && mine->first < theirs->first)) {
                mine = other.has_seen(mine->first) ? store.erase(mine) : std::next(mine);
                continue;
            }
            if (mine != store.end() && mine->first == theirs->first)
                ++mine;
            else if (!has_seen(theirs->first))
                store.insert(mine, *theirs);
            ++theirs;
        }
        auto own = seen.begin();
        for (const auto& [replica, counter] : other.seen) {
            while (own != seen.end() && own->first < replica) ++own;
            if (own == seen.end() || own->first != replica)
                own = seen.emplace_hint(own, replica, 0);
            own->second = std::max(own->second, counter);
        }
    }
};

constexpr std::size_t many_writers = 1'000;

template <class Set, class T>
struct written_by_many {
    const char* name;
    std::size_t size;

    /// Returns the time of a merge, where each state has `differing` elements that the other lacks.
    [[nodiscard]] double merge(std::size_t differing) const {
        const auto add = [](Set& set, std::size_t writer, std::size_t i) {
            bench::require(
                set.add(writer_of(writer % many_writers), bench::element<T>(i)).has_value(),
                "an element is added");
        };
        // A stride that is coprime to the number of writers visits all of them, in no order.
        constexpr std::size_t stride = 617;
        Set mine;
        std::size_t i = 0;
        for (; i < size - 2 * differing; ++i) add(mine, i * stride, i);
        Set theirs = mine;
        for (; i < size; ++i) add(i % 2 == 0 ? mine : theirs, i * stride, i);

        std::vector<Set> copies(bench::instances(size), mine);
        const double time =
            bench::time_each(copies.size(), [&](std::size_t k) { copies[k].merge(theirs); });
        bench::require(copies[0].size() == size, "a merge has the elements of both");
        return time;
    }
};

template <class T>
void compare_many_writers(benchmark::State& state, std::size_t size) {
    written_by_many<coterie::crdt::or_set<T>, T> ours{"coterie", size};
    written_by_many<tree_set<T>, T> tree{"std::map", size};
    bench::contest sides(state, size, ours, tree);
    sides.time("merge states, one element apart", 0.8, [](auto& side) { return side.merge(1); });
    sides.time("merge states, half common", 0.8,
               [size](auto& side) { return side.merge(size / 3); });
}

template <class T>
auto update_number(coterie::crdt::or_set<T>& set, const replica_id& writer, std::size_t i) {
    return set.add(writer, bench::element<T>(i));
}

using named_counters = coterie::crdt::or_map<std::string, coterie::crdt::pn_counter<>>;

auto update_number(named_counters& map, const replica_id& writer, std::size_t i) {
    const auto key = bench::element<std::string>(bench::element<std::uint64_t>(i) % 1'000);
    return map.update(writer, key, [&](auto& counter) { return counter.increment(writer); });
}

template <class Value>
struct backlog {
    const char* name;
    bool is_shuffled;
    coterie::rng random{1};

    /// Returns the time to merge one of the deltas into an empty replica.
    double merge(const std::vector<Value>& deltas, const Value& all) {
        std::vector<std::size_t> order(deltas.size());
        std::iota(order.begin(), order.end(), 0);
        if (is_shuffled) std::shuffle(order.begin(), order.end(), random);
        // Deltas lie in memory in the order of their arrival.
        std::vector<Value> arrived;
        arrived.reserve(order.size());
        for (const std::size_t i : order) arrived.push_back(deltas[i]);

        Value replica;
        const double time =
            bench::time_each(order.size(), [&](std::size_t i) { replica.merge(arrived[i]); });
        bench::require(replica == all, "the replicas converge");
        return time;
    }
};

template <class Value>
void compare_orders(benchmark::State& state, std::size_t size) {
    backlog<Value> shuffled{.name = "coterie", .is_shuffled = true};
    backlog<Value> ordered{.name = "in order", .is_shuffled = false};
    bench::contest sides(state, size, shuffled, ordered);
    for (const std::size_t writers : {1U, 3U}) {
        Value all;
        std::vector<Value> deltas;
        deltas.reserve(size);
        for (std::size_t i = 0; i < size; ++i)
            deltas.push_back(update_number(all, writer_of(i % writers), i).value());
        sides.time(writers == 1 ? "merge a delta, one writer" : "merge a delta, three writers",
                   bench::usual_target, [&](auto& side) { return side.merge(deltas, all); });
    }
}

[[maybe_unused]] const bool merges_registered = [] {
    using coterie::crdt::or_set;
    bench::sweep("or_set<u64>, 1,000 writers", {1'000, 10'000},
                 compare_many_writers<std::uint64_t>);
    bench::sweep("or_set<string>, 1,000 writers", {1'000, 10'000},
                 compare_many_writers<std::string>);
    bench::sweep("or_set<u64>, shuffled", {1'000, 100'000}, compare_orders<or_set<std::uint64_t>>);
    bench::sweep("or_set<string>, shuffled", {1'000, 100'000}, compare_orders<or_set<std::string>>);
    bench::sweep("or_map<string, pn_counter>, shuffled", {1'000, 100'000},
                 compare_orders<named_counters>);
    return true;
}();

}  // namespace
