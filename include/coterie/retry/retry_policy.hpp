// SPDX-License-Identifier: BSL-1.0
#pragma once

// What may be tried again, how often, how fast and for how long. Every form of a retried call takes a policy.
//
//   constexpr retry::retry_policy policy{.max_attempts = 5, .is_idempotent = true, .total_time = 10s};

#include <chrono>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <type_traits>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/retry/backoff.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The `max_attempts` of a call that is retried for ever, or until its time is up.
inline constexpr std::uint32_t unlimited_attempts = std::numeric_limits<std::uint32_t>::max();

namespace detail {

template <class Backoff>
inline constexpr bool is_library_backoff = std::same_as<Backoff, decorrelated_jitter>;
template <class Jitter>
inline constexpr bool is_library_backoff<constant_backoff<Jitter>> = true;
template <class Jitter>
inline constexpr bool is_library_backoff<linear_backoff<Jitter>> = true;
template <class Jitter>
inline constexpr bool is_library_backoff<exponential_backoff<Jitter>> = true;

/// A backoff that may be empty. For those of the library that is `{}`, because a std::optional takes no `{.base = 5s}`.
/// The default of a user's backoff may be a deliberate choice, and its `==` may miss a field.
template <class Backoff>
using optional_backoff = std::conditional_t<is_library_backoff<Backoff> && std::regular<Backoff>,
                                            Backoff, std::optional<Backoff>>;

/// Returns the backoff of a policy that applies after a `throttled` failure.
template <class Policy>
constexpr const auto& throttled_backoff(const Policy& policy) {
    using backoff = decltype(policy.backoff);
    if constexpr (std::same_as<decltype(policy.throttled), backoff>) {
        return policy.throttled == backoff{} ? policy.backoff : policy.throttled;
    } else {
        return policy.throttled ? *policy.throttled : policy.backoff;
    }
}

}  // namespace detail

/// Says what may be tried again, how often and how fast.
///
/// A policy is a value that all calls may share.
template <backoff_policy Backoff = exponential_backoff<>>
struct retry_policy {
    /// The delays between attempts. The default backoff grows from 100 ms to 20 s, with full jitter.
    Backoff backoff{};
    /// The delays after a `throttled` failure: the server has too much to do. They go on where `backoff` is, with a
    /// base and cap of their own. While this is empty, `backoff` applies. It is a `Backoff`, which is empty as `{}`. With a
    /// backoff of your own, it is a std::optional of that.
    detail::optional_backoff<Backoff> throttled{};
    /// The most attempts, the first one included, or `unlimited_attempts`.
    std::uint32_t max_attempts = 4;
    /// Whether the call may run twice. If not, an ambiguous failure ends the call.
    bool is_idempotent = false;
    /// The least time for an attempt. An attempt that would have less before the deadline is not started.
    std::chrono::nanoseconds min_attempt_time{};
    /// How much longer than the backoff a server may ask to wait. Anything beyond that is ignored. Not negative; by
    /// default there is no limit.
    std::chrono::nanoseconds max_retry_after_excess = no_limit;
    /// Whether the backoff starts anew after a wait that the server asked for, as in gRPC.
    bool retry_after_resets = false;
    /// A retry comes at a random time after a wait that the server asked for, later by up to this part of the wait.
    /// This jitter uses at most half of the time that is left before the deadline.
    double retry_after_spread = 0.2;
    /// The time for all attempts and waits. If the call also has a deadline, the earlier end applies. With
    /// `unlimited_attempts`, one wait is shortened so that an attempt still has a second and `min_attempt_time`.
    std::chrono::nanoseconds total_time = no_limit;
    /// The most time that an attempt is given as its `remaining`, so that one which hangs leaves time for a retry.
    std::chrono::nanoseconds attempt_timeout = no_limit;
    /// The longest wait that a server can impose. Beyond it, the call ends with `stop_reason::pushback`. The default
    /// waits for an hourly quota.
    std::chrono::nanoseconds max_retry_after = std::chrono::hours(1);
    /// The backoff starts anew after an attempt that lasted so long, such as a connection that was in use. `automatic`
    /// is ten minutes with `unlimited_attempts`, and never otherwise.
    std::chrono::nanoseconds healthy_after = automatic;

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(min_attempt_time);
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_retry_after_excess);
        COTERIE_DETAIL_REFUSE_OVERFLOW(total_time);
        COTERIE_DETAIL_REFUSE_OVERFLOW(attempt_timeout);
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_retry_after);
        if (healthy_after != automatic) COTERIE_DETAIL_REFUSE_OVERFLOW(healthy_after);
        // A single attempt never asks a backoff.
        if (max_attempts > 1) {
            if (const char* const bad = detail::find_bad_in(backoff)) return bad;
            if (const char* const bad_throttled =
                    detail::find_bad_in(detail::throttled_backoff(*this))) {
                COTERIE_DETAIL_REFUSE_OVERFLOW_IN(throttled, bad_throttled);
                return "throttled: expected a valid backoff, with times up to coterie::no_limit; "
                       "its find_bad() names the field";
            }
        }
        if (max_retry_after_excess.count() < 0)
            return "max_retry_after_excess: expected 0 to coterie::no_limit";
        if (!(retry_after_spread >= 0)) return "retry_after_spread: expected at least 0";
        if (total_time.count() < 0) return "total_time: expected 0 to coterie::no_limit";
        if (attempt_timeout.count() <= 0)
            return "attempt_timeout: expected above 0, up to coterie::no_limit";
        if (max_retry_after.count() < 0) return "max_retry_after: expected 0 to coterie::no_limit";
        if (healthy_after.count() <= 0 && healthy_after != automatic)
            return "healthy_after: expected above 0, up to coterie::no_limit";
        return nullptr;
    }
};

#if COTERIE_DETAIL_AGGREGATE_GUIDES
retry_policy(...) -> retry_policy<>;
#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
