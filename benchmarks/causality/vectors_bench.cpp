// SPDX-License-Identifier: BSL-1.0

// Comparing and merging vector clocks of 3 to a million replicas, beside a sorted vector and a hash table. And clocks
// with the same replicas beside a memcmp of their counters, for each kind of name.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>

#include "support/clock_pool.hpp"
#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace {

using coterie::causality::replica_id;
using coterie::causality::vector_clock;

/// A replica by its number in a list that all know, by a random 64-bit name, or by id and incarnation.
template <class Replica>
Replica name(std::size_t i) {
    if constexpr (std::same_as<Replica, replica_id>) {
        return {i, 1};
    } else {
        return static_cast<Replica>(i);
    }
}

/// A clock of some replicas of which the last has counted further by `ahead`.
template <class Replica>
vector_clock<Replica> clock_of(std::size_t replicas, std::uint64_t ahead) {
    coterie::causality::version_vector<Replica> events;
    for (std::size_t i = 0; i < replicas; ++i) {
        events.raise(name<Replica>(i), 100 + i + (i + 1 == replicas ? ahead : 0));
    }
    return vector_clock<Replica>(events);
}

void measure_size(std::size_t replicas) {
    const std::string n = std::to_string(replicas);
    const std::string floor = "memcmp_" + n + "_replicas";
    bench::measure(floor.c_str(), {}, [replicas](benchmark::State& state) {
        const std::vector<std::uint64_t> a(replicas, 100);
        const std::vector<std::uint64_t> b = a;
        for (auto _ : state) {
            benchmark::DoNotOptimize(
                std::memcmp(a.data(), b.data(), replicas * sizeof(std::uint64_t)));
            benchmark::ClobberMemory();
        }
    });
    const auto measure_pair = [&](const std::string& kind, const bench::beside& target,
                                  const auto& a, const auto& b) {
        bench::measure(("vector_clock_compare_" + n + kind).c_str(), target,
                       [a, b](benchmark::State& state) {
                           for (auto _ : state) {
                               benchmark::DoNotOptimize(compare(a, b));
                               benchmark::ClobberMemory();
                           }
                       });
        bench::measure(("vector_clock_merge_" + n + kind).c_str(), target,
                       [a, b](benchmark::State& state) {
                           auto into = a;
                           for (auto _ : state) {
                               into.merge(b);
                               benchmark::ClobberMemory();
                           }
                       });
    };
    // The targets are for 32 replicas; the others show how it grows.
    const auto target = [&](double most) {
        return replicas == 32 ? bench::at_most(floor.c_str(), most) : bench::beside(floor.c_str());
    };
    measure_pair("_numbered", target(1.5), clock_of<std::uint16_t>(replicas, 0),
                 clock_of<std::uint16_t>(replicas, 1));
    measure_pair("_64_bit_names", target(2.5), clock_of<std::uint64_t>(replicas, 0),
                 clock_of<std::uint64_t>(replicas, 1));
    measure_pair("", target(2.5), clock_of<replica_id>(replicas, 0),
                 clock_of<replica_id>(replicas, 1));
}

template <class Replica>
void compare_clocks(benchmark::State& state, std::size_t size) {
    using bench::clock_pool;
    using bench::usual_target;
    const auto names = bench::replica_names<Replica>(size);
    clock_pool<vector_clock<Replica>, Replica> ours{"coterie", names};
    clock_pool<bench::plain::sorted_clock<Replica>, Replica> sorted{"sorted vector", names};
    clock_pool<bench::plain::hashed_clock<Replica>, Replica> hashed{"hash table", names};
    bench::require(ours.clock(bench::lacking).events().size() < size &&
                       ours.clock(bench::ahead_and_lacking).events().size() < size,
                   "the replicas differ");
    bench::contest sides(state, size, ours, sorted, hashed);
    const double compare_target = size <= 32 ? 1.5 : usual_target;
    const double merge_target = size <= 32 ? 1 : usual_target;
    // The clocks are ordered, so that no comparison can stop early.
    sides.time("compare, same replicas", usual_target,
               [](auto& p) { return p.comparison(bench::complete, bench::ahead); });
    sides.time("compare, differing replicas", compare_target,
               [](auto& p) { return p.comparison(bench::lacking, bench::ahead); });
    sides.time("merge, same replicas", usual_target,
               [](auto& p) { return p.merge(bench::complete, bench::ahead); });
    sides.time("merge, fewer replicas", merge_target,
               [](auto& p) { return p.merge(bench::complete, bench::ahead_and_lacking); });
    sides.time("merge, new replicas", merge_target,
               [](auto& p) { return p.merge(bench::lacking, bench::ahead_and_lacking); });
    sides.time("increment", usual_target, [](auto& p) { return p.increments(bench::timer); });
    sides.count("memory of a replica", "bytes", usual_target,
                [](auto& p) { return p.bytes_for_each_replica(); });
}

[[maybe_unused]] const bool registered = [] {
    const auto sizes = {3UZ, 8UZ, 32UZ, 1000UZ, 1'000'000UZ};
    bench::sweep("vector_clock<replica_id>", sizes, compare_clocks<replica_id>);
    bench::sweep("vector_clock<string>", sizes, compare_clocks<std::string>);
    for (const std::size_t replicas : {3U, 32U, 100U, 1000U}) measure_size(replicas);
    return true;
}();

}  // namespace
