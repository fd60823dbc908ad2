// SPDX-License-Identifier: BSL-1.0
#pragma once

// The overview is the one screen of `./dev bench`. A row is one operation beside plain code that does the same work.

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace bench::overview {

/// The calls take turns on this many inputs, so that the branch predictor cannot learn a single one.
inline constexpr std::size_t inputs = 1024;

/// Registers one side of a row. Its time is that of its fastest repetition: other work on the machine only adds time,
/// and would move the medians of the two sides by different amounts.
template <class Run>
void add_side(const std::string& name, beside baseline, const Run& run) {
    baseline.label += " statistic=min";
    const auto fastest = [](const std::vector<double>& times) { return std::ranges::min(times); };
    measure(name.c_str(), baseline, run)->UseManualTime()->ComputeStatistics("min", fastest);
}

/// Registers a row. Each side is a function of the benchmark's state, such as `each_call` or `on_copies` returns.
///
/// The name of the baseline starts with that of the row, and tools/bench_table.py prints the rest of it.
template <class Ours, class Plain>
void row(const std::string& work, const Ours& ours, const std::string& baseline,
         const Plain& plain) {
    const std::string baseline_name = work + ", baseline: " + baseline;
    add_side(work, baseline_name.c_str(), ours);
    add_side(baseline_name, {}, plain);
}

/// Adds the processor time of `call(0)` to `call(count - 1)` to the benchmark's. The set-up around it does not count.
template <class Call>
void time_batch(benchmark::State& state, std::size_t count, Call call) {
    const double nanoseconds = time_each(count, call) * static_cast<double>(count);
    state.SetIterationTime(nanoseconds / 1e9);
}

/// Measures `call(i)` for each input in turn.
template <class Call>
auto each_call(Call call) {
    // Reading the processor time takes a system call, which must be small beside a batch.
    constexpr std::size_t batch = 32 * inputs;
    return [call](benchmark::State& state) mutable {
        while (state.KeepRunningBatch(batch)) {
            time_batch(state, batch, [&call](std::size_t i) { keep(call(i % inputs)); });
        }
    };
}

/// Measures `change(copy, i)` on fresh copies of `values[i]`. A repeated merge would find nothing left to change.
template <class Value, class Change>
auto on_copies(const std::vector<Value>& values, Change change) {
    return [values, change](benchmark::State& state) {
        while (state.KeepRunningBatch(static_cast<benchmark::IterationCount>(values.size()))) {
            std::vector<Value> copies = values;
            time_batch(state, copies.size(), [&](std::size_t i) { change(copies[i], i); });
        }
    };
}

}  // namespace bench::overview
