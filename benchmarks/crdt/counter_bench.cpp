// SPDX-License-Identifier: BSL-1.0

// Counters of 3 to a million replicas, beside a sorted vector and a hash table of the same numbers. And a merge of 32
// replicas beside a loop over two arrays.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <string>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/clock_pool.hpp"
#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace {
std::size_t allocations = 0;
}

// These replace the allocator of the whole program, which has one thread. They call malloc, as the default ones do.
[[gnu::noinline]] void* operator new(std::size_t size) {
    ++allocations;
    if (void* const memory = std::malloc(size == 0 ? 1 : size)) return memory;
    throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

namespace {

namespace plain = bench::plain;
using coterie::causality::replica_id;

constexpr auto allocation_meter = [](std::size_t count, auto call) {
    const std::size_t before = allocations;
    for (std::size_t i = 0; i < count; ++i) call(i);
    return static_cast<double>(allocations - before) / static_cast<double>(count);
};

/// No work here decrements, so one plain table is the baseline of both kinds of counter.
template <class Counter, class Replica>
void compare_counters(benchmark::State& state, std::size_t size) {
    using bench::clock_pool;
    using bench::timer;
    using bench::usual_target;
    const auto names = bench::replica_names<Replica>(size);
    clock_pool<Counter, Replica> ours{"coterie", names};
    clock_pool<plain::sorted_clock<Replica>, Replica> sorted{"sorted vector", names};
    clock_pool<plain::hashed_clock<Replica>, Replica> hashed{"hash table", names};
    bench::contest sides(state, size, ours, sorted, hashed);
    const bool is_small = size <= 32;
    sides.time("increment", is_small ? 2 : usual_target,
               [](auto& p) { return p.increments(timer); });
    sides.time("merge one delta", is_small ? 1.2 : usual_target,
               [](auto& p) { return p.deltas(timer); });
    sides.time("merge states", usual_target,
               [](auto& p) { return p.merge(bench::complete, bench::ahead); });
    sides.count("increment", "allocations", 1,
                [](auto& p) { return p.increments(allocation_meter); });
    sides.count("merge one delta", "allocations", 1,
                [](auto& p) { return p.deltas(allocation_meter); });
    sides.count("memory of a replica", "bytes", usual_target,
                [](auto& p) { return p.bytes_for_each_replica(); });
}

constexpr std::size_t replicas = 32;

[[gnu::noinline]] void merge_arrays(std::uint64_t* mine, const std::uint64_t* theirs) {
    for (std::size_t i = 0; i < replicas; ++i) mine[i] = std::max(mine[i], theirs[i]);
}

[[maybe_unused]] const bool registered = [] {
    using coterie::crdt::g_counter;
    using coterie::crdt::pn_counter;
    const auto sizes = {3UZ, 8UZ, 32UZ, 1000UZ, 1'000'000UZ};
    bench::sweep("g_counter<replica_id>", sizes, compare_counters<g_counter<>, replica_id>);
    bench::sweep("g_counter<string>", {3, 8, 32, 1000, 100'000},
                 compare_counters<g_counter<std::string>, std::string>);
    bench::sweep("pn_counter<replica_id>", sizes, compare_counters<pn_counter<>, replica_id>);

    bench::measure("merge_two_arrays_32", {}, [](benchmark::State& state) {
        std::array<std::uint64_t, replicas> a{}, b{};
        for (std::size_t i = 0; i < replicas; ++i) b[i] = i;
        for (auto _ : state) {
            merge_arrays(a.data(), b.data());
            benchmark::DoNotOptimize(a.data());
            benchmark::ClobberMemory();
        }
    });
    bench::measure("g_counter_merge_32", bench::at_most("merge_two_arrays_32", 2),
                   [](benchmark::State& state) {
                       coterie::crdt::g_counter<std::uint64_t> a, b;
                       for (std::size_t i = 0; i < replicas; ++i) {
                           (void)a.increment(i, i);
                           (void)a.increment(i, 1);
                           (void)b.increment(i, 2 + i);
                       }
                       for (auto _ : state) {
                           a.merge(b);
                           benchmark::ClobberMemory();
                       }
                   });
    return true;
}();

}  // namespace
