// SPDX-License-Identifier: BSL-1.0

// Ticking, comparing and merging logical clocks.

#include <cstddef>

#include <benchmark/benchmark.h>

#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/causality/vector_clock.hpp>

#include "overview/counting.hpp"
#include "overview/row.hpp"
#include "support/clock_reads.hpp"
#include "support/plain.hpp"

namespace {

using bench::overview::counted_to;
using bench::overview::each_call;
using bench::overview::increments;
using bench::overview::merges;
using bench::overview::row;

/// The clocks are ordered, so that no comparison can stop early.
template <class Clock>
auto comparisons() {
    return each_call([earlier = counted_to<Clock>(1), later = counted_to<Clock>(2)](std::size_t) {
        return compare(earlier, later);
    });
}

void tick_hybrid_clock(benchmark::State& state) {
    coterie::causality::hybrid_logical_clock<> clock;
    each_call([&](std::size_t) { return clock.now().value(); })(state);
}

[[maybe_unused]] const bool clocks_registered = [] {
    row("hybrid logical clock: tick", tick_hybrid_clock, "a clock read",
        each_call([](std::size_t) { return bench::read_clock(); }));

    using ours = coterie::causality::vector_clock<>;
    using sorted = bench::plain::sorted_clock<>;
    const char* const baseline = "a sorted vector";
    row("vector clock: tick", increments<ours>(), baseline, increments<sorted>());
    row("vector clock: compare 8 replicas", comparisons<ours>(), baseline, comparisons<sorted>());
    row("vector clock: merge 8 replicas", merges<ours>(), baseline, merges<sorted>());
    return true;
}();

}  // namespace
