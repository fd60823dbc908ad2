// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds out how many calls at once a service can take. The limit grows by one for as many successes as fit into it.
// It falls by a tenth for each wave of overload: timeouts and refusals. TCP finds its window in the same way.
//
// Calls that time out together come from one overload, and cost one tenth together. After the limit has fallen, it
// stays until as many results have come as calls were in flight then.
//
//   retry::concurrency_limit limit({.initial = 20, .max = 200});
//   if (!limit.try_acquire()) return retry::error_class::refused;
//   call() ? limit.on_success() : limit.on_overload();       // or release(), if it says nothing
//
// Source: Chiu and Jain, "Analysis of the Increase and Decrease Algorithms for Congestion Avoidance", 1989.

#include <atomic>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/sharing.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Options of a concurrency_limit: the first, smallest and largest limit.
///
/// `backoff_ratio` is the part of the limit that is left after overload. Requires: 1 <= min <= initial <= max <=
/// 10^6, 0 < backoff_ratio < 1.
struct concurrency_options {
    /// The limit at the beginning: calls in flight. The default is 20, or the nearest limit from `min` to `max`.
    std::uint32_t initial = 20;
    /// The smallest limit.
    std::uint32_t min = 1;
    /// The largest limit. The default is 1000, or `initial` or `min` if that is larger.
    std::uint32_t max = default_max();
    double backoff_ratio = 0.9;

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (min < 1 || min > 1'000'000) return "min: expected 1 to 1000000";
        if (initial > 1'000'000) return "initial: expected at most 1000000";
        if (max < min || max > 1'000'000) return "max: expected min to 1000000";
        if (initial != concurrency_options{}.initial && (initial < min || initial > max)) {
            return "initial: expected min to max";
        }
        if (!(0 < backoff_ratio && backoff_ratio < 1)) {
            return "backoff_ratio: expected more than 0, less than 1";
        }
        return nullptr;
    }

private:
    constexpr std::uint32_t default_max() const noexcept {
        const std::uint32_t larger = initial > min ? initial : min;
        return larger > 1000 ? larger : 1000;
    }
};

namespace detail {

/// Limits the calls in flight. Complexity: one compare-exchange to acquire; two for a result.
template <class Sharing>
class basic_concurrency_limit {
public:
    explicit basic_concurrency_limit(const concurrency_options& o = {}) noexcept
        : options_(o),
          state_((o.initial < o.min   ? o.min
                  : o.initial > o.max ? o.max
                                      : o.initial) *
                 one) {
        COTERIE_DETAIL_REQUIRE_VALID(o);
    }

    basic_concurrency_limit(const basic_concurrency_limit&) = delete;
    basic_concurrency_limit& operator=(const basic_concurrency_limit&) = delete;

    /// Takes a place for a call. Give it back with one of the three functions below. Returns: false if there is none.
    [[nodiscard]] bool try_acquire() noexcept;

    /// Reports a success. The limit grows only if at least half of it is in use.
    void on_success() noexcept;
    /// Reports a failure that comes from overload, such as a timeout.
    void on_overload() noexcept;
    /// Gives the place back without a result.
    void release() noexcept { in_flight_.fetch_sub(1); }

    /// Returns how many calls may be in flight.
    [[nodiscard]] std::uint32_t limit() const noexcept {
        const std::uint64_t state = state_.load(std::memory_order_relaxed);
        return static_cast<std::uint32_t>(state % one_before / one);
    }
    /// Returns how many calls are in flight.
    [[nodiscard]] std::uint32_t in_flight() const noexcept {
        return in_flight_.load(std::memory_order_relaxed);
    }

private:
    static constexpr std::uint64_t one = std::uint64_t{1} << 20;  // of the limit's fixed point
    static constexpr std::uint64_t one_before = std::uint64_t{1} << 40;

    template <class Next>
    void end_call(std::uint64_t calls, Next next) noexcept;

    concurrency_options options_;
    /// The limit; above it the number of calls that were in flight when it fell and have told nothing since.
    typename Sharing::template cell<std::uint64_t> state_;
    typename Sharing::template cell<std::uint32_t> in_flight_{0};
};

}  // namespace detail

/// Limits the calls in flight to what the service can take.
///
/// Threads share it without a lock.
using concurrency_limit = detail::basic_concurrency_limit<coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

template <class Sharing>
inline bool detail::basic_concurrency_limit<Sharing>::try_acquire() noexcept {
    std::uint32_t now = in_flight_.load(std::memory_order_relaxed);
    while (now < limit()) {
        if (in_flight_.compare_exchange_weak(now, now + 1)) return true;
    }
    return false;
}

/// One of so many calls has ended and tells something: the limit is `next(limit)`, unless the call is taken for one that
/// was in flight when the limit fell.
template <class Sharing>
template <class Next>
inline void detail::basic_concurrency_limit<Sharing>::end_call(std::uint64_t calls,
                                                               Next next) noexcept {
    std::uint64_t old = state_.load(std::memory_order_relaxed);
    std::uint64_t changed = 0;
    do {
        const std::uint64_t limit = old % one_before, noted = old / one_before;
        const std::uint64_t before = noted < calls ? noted : calls;  // others said nothing
        changed = before > 0 ? limit + (before - 1) * one_before : next(limit);
        if (changed == old) return;
    } while (!state_.compare_exchange_weak(old, changed, std::memory_order_relaxed));
}

template <class Sharing>
inline void detail::basic_concurrency_limit<Sharing>::on_success() noexcept {
    const std::uint64_t calls = in_flight_.fetch_sub(1);
    end_call(calls, [&](std::uint64_t limit) {
        if (calls * 2 < limit / one) return limit;
        const std::uint64_t more = limit + one * one / limit, most = options_.max * one;
        return more < most ? more : most;
    });
}

template <class Sharing>
inline void detail::basic_concurrency_limit<Sharing>::on_overload() noexcept {
    const std::uint64_t calls = in_flight_.fetch_sub(1);
    end_call(calls, [&](std::uint64_t limit) {
        const std::uint64_t less = coterie::detail::most_of_share(options_.backoff_ratio, limit);
        const std::uint64_t least = options_.min * one;
        return (less > least ? less : least) + (calls - 1) * one_before;
    });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
