// SPDX-License-Identifier: BSL-1.0
#pragma once

// The baselines of ids and clocks, which cannot be faster than the clock that they read.

#include <time.h>  // NOLINT(modernize-deprecated-headers): POSIX declares clock_gettime here.

#include <atomic>
#include <cstdint>

#include <benchmark/benchmark.h>

#include "support/measure.hpp"

namespace bench {

// NOLINTBEGIN(misc-include-cleaner): glibc declares the names of <time.h> in private headers.
template <clockid_t Which = CLOCK_REALTIME>
timespec read_clock() {
    timespec now{};
    ::clock_gettime(Which, &now);
    return now;
}

inline timespec read_coarse_clock() { return read_clock<CLOCK_REALTIME_COARSE>(); }

/// The least work of a generator or a clock that threads share.
template <clockid_t Which = CLOCK_REALTIME>
std::uint64_t read_clock_and_exchange(std::atomic<std::uint64_t>& word) {
    const auto now = static_cast<std::uint64_t>(read_clock<Which>().tv_nsec);
    std::uint64_t last = word.load(std::memory_order_relaxed);
    while (!word.compare_exchange_weak(last, last + (now | 1), std::memory_order_relaxed)) {
    }
    return last;
}

template <clockid_t Which>
void measure_clock_and_cas(const char* name) {
    measure(name, {}, [](benchmark::State& state) {
        std::atomic<std::uint64_t> word = 0;
        for ([[maybe_unused]] auto _ : state)
            benchmark::DoNotOptimize(read_clock_and_exchange<Which>(word));
    });
}
// NOLINTEND(misc-include-cleaner)

}  // namespace bench
