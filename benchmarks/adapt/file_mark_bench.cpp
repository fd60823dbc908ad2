// SPDX-License-Identifier: BSL-1.0

// Snowflakes as a service makes them, with a mark in a file and a filtered clock, beside a generator with neither.
// The time includes the syncs of the mark. The filter reads two clocks, so it costs about twice as much.

#include <benchmark/benchmark.h>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>

#include "support/burst_layout.hpp"
#include "support/measure.hpp"
#include "support/temporary_folder.hpp"

namespace {

using namespace coterie;

constexpr const char* without_mark = "snowflake_no_mark";
constexpr id::static_lease worker(1);

void make_ids(benchmark::State& state, auto& ids) {
    for ([[maybe_unused]] auto iteration : state) benchmark::DoNotOptimize(ids.next());
    bench::require(ids.next().has_value(), "the generator makes ids");
}

/// Each run has a new mark, because an old one would start the generator ahead of the clock.
template <class... Clock>
void make_marked_ids(benchmark::State& state) {
    const test::temporary_folder folder;
    const auto mark = adapt::file_mark::create((folder.path() / "mark").string()).value();
    id::snowflake_generator ids(Clock{}..., bench::burst_layout{}, worker, mark);
    make_ids(state, ids);
}

[[maybe_unused]] const bool marks_registered = [] {
    bench::measure_waiting(without_mark, {}, [](benchmark::State& state) {
        id::snowflake_generator ids(bench::burst_layout{}, worker, no_mark());
        make_ids(state, ids);
    });
    bench::measure_waiting("snowflake_file_mark", bench::at_most(without_mark, 1.1),
                           make_marked_ids<>);
    bench::measure_waiting("snowflake_file_mark_filtered", bench::at_most(without_mark, 2.2),
                           make_marked_ids<filtered_clock<>>);
    return true;
}();

}  // namespace
