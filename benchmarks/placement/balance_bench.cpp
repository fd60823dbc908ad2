// SPDX-License-Identifier: BSL-1.0

// How evenly a ring spreads its keys, and how many keys a Maglev table moves without need when a node leaves.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

#include "placement/numbered.hpp"
#include "support/measure.hpp"

namespace {

namespace placement = coterie::placement;
using bench::numbered;

/// Returns each node's number of replicas of random keys, where the average is 1.
std::vector<double> loads_of(const placement::hash_ring& ring, std::uint32_t replicas) {
    constexpr std::size_t keys = 4'000'000;
    std::vector<double> loads(ring.nodes().size());
    const double share = static_cast<double>(loads.size()) / (static_cast<double>(keys) * replicas);
    coterie::rng random(1);
    for (std::size_t i = 0; i < keys; ++i) {
        for (const auto node : ring.replicas(placement::hash_token(random())).first(replicas))
            loads[node.sorted_position()] += share;
    }
    return loads;
}

void count_balance(benchmark::UserCounters& counters, std::uint32_t virtual_nodes) {
    constexpr std::uint64_t rings = 5;
    for (std::uint64_t seed = 0; seed < rings; ++seed) {
        const placement::ring_options options{.points = virtual_nodes, .seed = seed};
        const auto ring = placement::hash_ring::make(numbered(100), options).value();
        for (const std::uint32_t replicas : {1U, 3U}) {
            const std::string which = replicas == 1 ? "first replica" : "three replicas";
            const auto [least, most] = std::ranges::minmax(loads_of(ring, replicas));
            counters[which + ", least load"] += least / rings;
            counters[which + ", most load"] += most / rings;
        }
    }
}

/// Returns the percentage of the entries that move between two nodes that stay.
double needless_moves(const placement::maglev& before, std::size_t leaving) {
    std::vector<placement::node> staying = before.nodes();
    staying.erase(staying.begin() + static_cast<std::ptrdiff_t>(leaving));
    const auto entries = static_cast<std::uint32_t>(before.entries().size());
    const auto after = placement::maglev::make(staying, entries).value();
    double moved = 0;
    for (std::size_t i = 0; i < entries; ++i) {
        const placement::node_index owner = before.entries()[i];
        if (owner != after.entries()[i] && owner.sorted_position() != leaving) ++moved;
    }
    return 100 * moved / entries;
}

void count_moves(benchmark::UserCounters& counters, std::uint32_t entries) {
    constexpr std::size_t removals = 10;
    for (const std::size_t nodes : {10U, 100U, 1000U}) {
        const auto table = placement::maglev::make(numbered(nodes), entries).value();
        double sum = 0;
        for (std::size_t i = 0; i < removals; ++i) {
            sum += needless_moves(table, i * nodes / removals);
        }
        counters["% moved, " + std::to_string(nodes) + " nodes"] = sum / removals;
    }
}

[[maybe_unused]] const bool balance_registered = [] {
    for (const std::uint32_t virtual_nodes : {1U, 10U, 100U, 128U, 1000U}) {
        bench::count("balance_of_ring_with_" + std::to_string(virtual_nodes) + "_virtual_nodes",
                     [virtual_nodes](auto& counters) { count_balance(counters, virtual_nodes); });
    }
    for (const std::uint32_t entries : {65'537U, 655'373U}) {
        bench::count("balance_of_maglev_with_" + std::to_string(entries) + "_entries",
                     [entries](auto& counters) { count_moves(counters, entries); });
    }
    return true;
}();

}  // namespace
