// SPDX-License-Identifier: BSL-1.0
#pragma once

// What may be tried again, how often, how fast and for how long. Every form of a retried call takes a policy.
//
//   constexpr retry::retry_policy policy{.max_attempts = 5, .is_idempotent = true, .total_time = 10s};

#include <chrono>
#include <concepts>
#include <cstdint>
#include <limits>
#include <type_traits>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/retry/backoff.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The `max_attempts` of a call that is retried for ever, or until its time is up.
inline constexpr std::uint32_t unlimited_attempts = std::numeric_limits<std::uint32_t>::max();

namespace detail {

template <class Backoff>
concept has_origin = std::same_as<decltype(Backoff::origin), backoff_origin>;

template <class Backoff>
constexpr Backoff inherit(Backoff backoff) {
    if constexpr (has_origin<Backoff>) backoff.origin.is_inherited = true;
    return backoff;
}

/// The `==` of a container is declared even if it does not compile, so only plain values are compared.
template <class Backoff>
concept comparable_copy =
    std::is_trivially_copy_constructible_v<Backoff> && std::equality_comparable<Backoff>;

struct not_kept {
    explicit constexpr not_kept(const auto&) noexcept {}
};

template <class Backoff>
using kept_backoff = std::conditional_t<comparable_copy<Backoff>, Backoff, not_kept>;

/// Returns whether `throttled` is empty, or is the untouched copy of a `backoff` that has changed since.
///
/// Programs read `throttled` and change single fields of it, so it has to start as a real copy of `backoff`.
template <class Policy>
constexpr bool follows_backoff(const Policy& policy) {
    using backoff = decltype(policy.backoff);
    // The default of a user's backoff may be a deliberate choice, so only a type with find_bad() can be empty.
    if constexpr (requires {
                      policy.throttled.find_bad();
                      policy.throttled == backoff{};
                  }) {
        if (policy.throttled == backoff{}) return true;
    }
    if constexpr (has_origin<backoff>) {
        if (!policy.throttled.origin.is_inherited) return false;
    }
    if constexpr (comparable_copy<backoff>) {
        // A user's `==` may miss a field of `throttled`, so that stays in use until `backoff` has changed.
        return policy.throttled == policy.initial_backoff &&
               policy.backoff != policy.initial_backoff;
    }
    return false;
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
    /// base and cap of their own. `backoff` applies until you set this, and while this is empty. For that, a
    /// backoff or jitter of your own must be trivially copyable and have `==`.
    /// With a backoff of your own, a value that equals the first `backoff` counts as not set. Assigning a field the
    /// value that it has does not count either, so assign a whole backoff.
    Backoff throttled = detail::inherit(backoff);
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
    /// The time for all attempts and waits. If the call also has a deadline, the earlier end applies.
    std::chrono::nanoseconds total_time = no_limit;
    /// The most time that an attempt is given as its `remaining`, so that one which hangs leaves time for a retry.
    std::chrono::nanoseconds attempt_timeout = no_limit;
    /// The longest wait that a server can impose. Beyond it, the call ends with `stop_reason::pushback`. The default
    /// waits for an hourly quota.
    std::chrono::nanoseconds max_retry_after = std::chrono::hours(1);
    /// The backoff starts anew after an attempt that lasted so long, such as a connection that was in use. `automatic`
    /// is ten minutes with `unlimited_attempts`, and never otherwise.
    std::chrono::nanoseconds healthy_after = automatic;
    /// Not an option: it shows whether a field of `throttled` was changed.
    detail::kept_backoff<Backoff> initial_backoff = detail::kept_backoff<Backoff>(backoff);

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
            const char* const bad_throttled = detail::find_bad_in(throttled);
            if (bad_throttled != nullptr && !detail::follows_backoff(*this)) {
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
