// SPDX-License-Identifier: BSL-1.0
#pragma once

// An observer (retry/retry_state.hpp) that counts calls, attempts, retries and backoff time. Share one among all calls
// to a service, and export it with adapt/prometheus_retry.hpp or read it for another metrics library.
//
//   retry::retry_counters counters;
//   const auto user = adapt::with_retry(policy, find_user, adapt::retry_options{.observer = counters});
//
// To log errors as well, derive from it and add the hook `on_error`.

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include <coterie/retry/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Counts the results and the retries of calls.
///
/// A call and its attempts are counted when it ends. An exception that passes through counts as a permanent error.
///
/// Complexity: two atomic operations for a hook. Thread safety: any number of threads. Each counter is read on its
/// own, so two of them may differ by the calls that end meanwhile.
class retry_counters {
public:
    /// The hooks; see no_observer.
    void on_retry(std::uint32_t /*attempt*/, error_class e,
                  std::chrono::nanoseconds delay) noexcept {
        add(retries_[static_cast<std::size_t>(e)], 1);
        add_backoff(delay);
    }
    void on_stop(std::uint32_t attempt, error_class, stop_reason reason) noexcept {
        on_destroyed(attempt, reason);
    }
    void on_destroyed(std::uint32_t attempt, stop_reason reason) noexcept {
        add(stops_[static_cast<std::size_t>(reason)], 1);
        add(attempts_, attempt);
    }
    void on_success(std::uint32_t attempt) noexcept {
        add(successes_, 1);
        add(attempts_, attempt);
    }

    /// Returns the number of calls that succeeded.
    [[nodiscard]] std::uint64_t successes() const noexcept { return read(successes_); }

    /// Returns the number of calls that stopped without success.
    [[nodiscard]] std::uint64_t failures() const noexcept {
        std::uint64_t sum = 0;
        for (const counter& stopped : stops_) sum += read(stopped);
        return sum;
    }

    /// Returns the number of calls that stopped for this reason.
    [[nodiscard]] std::uint64_t stops(stop_reason reason) const noexcept {
        return read(stops_[static_cast<std::size_t>(reason)]);
    }

    /// Returns the number of attempts of the calls that have ended, including the first ones.
    [[nodiscard]] std::uint64_t attempts() const noexcept { return read(attempts_); }

    /// Returns the number of retries that were scheduled after a failure of this class.
    [[nodiscard]] std::uint64_t retries(error_class e) const noexcept {
        return read(retries_[static_cast<std::size_t>(e)]);
    }

    /// Returns the sum of the delays of all scheduled retries. Each is rounded down, and the sum saturates.
    [[nodiscard]] std::chrono::microseconds backoff() const noexcept {
        return std::chrono::microseconds(backoff_.load(std::memory_order_relaxed));
    }

private:
    using counter = std::atomic<std::uint64_t>;

    static void add(counter& to, std::uint64_t n) noexcept {
        to.fetch_add(n, std::memory_order_relaxed);
    }
    static std::uint64_t read(const counter& from) noexcept {
        return from.load(std::memory_order_relaxed);
    }

    // One Retry-After can ask for 292 years, which would fill a sum of nanoseconds.
    void add_backoff(std::chrono::nanoseconds delay) noexcept {
        constexpr std::int64_t most = std::chrono::microseconds::max().count();
        const std::int64_t added = delay.count() / 1000;
        if (added <= 0) return;
        std::int64_t sum = backoff_.load(std::memory_order_relaxed);
        while (!backoff_.compare_exchange_weak(sum, sum < most - added ? sum + added : most,
                                               std::memory_order_relaxed)) {
        }
    }

    counter successes_{0};
    counter attempts_{0};
    // `cancelled` is the last value of both enums.
    std::array<counter, static_cast<std::size_t>(error_class::cancelled) + 1> retries_{};
    std::array<counter, static_cast<std::size_t>(stop_reason::cancelled) + 1> stops_{};
    std::atomic<std::int64_t> backoff_{0};  // in microseconds
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
