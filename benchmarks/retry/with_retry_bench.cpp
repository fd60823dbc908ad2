// SPDX-License-Identifier: BSL-1.0

// A call that succeeds at once, beside a plain loop. Both read the clock when the call begins and when it succeeds, and
// with a deadline also before the attempt.

#include <chrono>
#include <system_error>
#include <thread>

#include <benchmark/benchmark.h>

#include <coterie/adapt/with_retry.hpp>

#include "support/measure.hpp"

namespace {

[[gnu::noinline]] std::error_code succeed() {
    std::error_code error;
    benchmark::DoNotOptimize(error);
    return error;
}

std::error_code plain_loop(bool has_deadline) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    for (int attempt = 1;; ++attempt) {
        if (has_deadline && std::chrono::steady_clock::now() >= end)
            return std::make_error_code(std::errc::timed_out);
        const std::error_code error = succeed();
        auto finished = std::chrono::steady_clock::now();
        benchmark::DoNotOptimize(finished);
        if (!error || attempt == 4) return error;
        std::this_thread::sleep_until(finished + std::chrono::milliseconds(50 << attempt));
    }
}

/// The compiler does not know the policy, as if it came from a file.
auto retried(coterie::retry::retry_policy<> policy) {
    return [policy]() mutable {
        auto* unknown = &policy;
        benchmark::DoNotOptimize(unknown);
        return coterie::adapt::with_retry(*unknown, succeed);
    };
}

[[maybe_unused]] const bool retries_registered = [] {
    bench::measure_call("plain_loop", {}, [] { return plain_loop(false); });
    bench::measure_call("with_retry", bench::at_most("plain_loop", 2), retried({}));
    bench::measure_call("plain_loop_deadline", {}, [] { return plain_loop(true); });
    bench::measure_call("with_retry_deadline", bench::at_most("plain_loop_deadline", 2),
                        retried({.total_time = std::chrono::seconds(10)}));
    return true;
}();

}  // namespace
