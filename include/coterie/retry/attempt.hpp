// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the forms of a retried call share: the attempt, the class of an error, and the report.

#include <chrono>
#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/gate_outcome.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// What an operation is told: the number of the attempt and the deadline.
///
/// The first attempt is number 1.
struct attempt {
    std::uint32_t number;
    deadline until;
    /// The time left before the deadline, at most `attempt_timeout`. It may be `no_limit`, or under a millisecond.
    std::chrono::nanoseconds remaining = no_limit;

    /// Returns the timeout for the request: `remaining`, rounded up, and from 1 ms to 24 days.
    ///
    /// So it is never 0, which libcurl takes for no timeout. It fits the `int` of poll(), and cannot overflow a clock.
    [[nodiscard]] constexpr std::chrono::milliseconds timeout() const noexcept {
        constexpr std::chrono::milliseconds shortest(1);
        constexpr std::chrono::milliseconds longest = std::chrono::hours(24 * 24);
        if (remaining <= shortest) return shortest;
        if (remaining >= longest) return longest;
        // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has ceil
        return std::chrono::ceil<std::chrono::milliseconds>(remaining);
    }
};

/// What your program says about an error: its class, and the server's wish.
struct failure {
    error_class what;
    /// How long the server asked to wait; empty if it did not ask, negative if it forbids a retry. retry_after.hpp
    /// reads it from text or a date.
    std::optional<std::chrono::nanoseconds> retry_after = std::nullopt;

    // NOLINTNEXTLINE(google-explicit-constructor): the class alone is the usual case
    constexpr failure(error_class e,
                      std::optional<std::chrono::nanoseconds> after = std::nullopt) noexcept
        : what(e), retry_after(after) {}
};

/// The second argument of an observer's hook `on_error(error, failed_attempt)`.
///
/// The hook is optional. It gets each error of the operation that converts to its first parameter, after `on_retry` or
/// `on_stop`.
struct failed_attempt {
    /// The first attempt is number 1.
    std::uint32_t number;
    /// The class that `classify` gave the error; `ambiguous` in place of `cancelled` if the attempt's time had passed.
    error_class what;
    /// The backoff before the next attempt; empty if there is none.
    std::optional<std::chrono::nanoseconds> delay;

    friend bool operator==(const failed_attempt&, const failed_attempt&) = default;
};

/// What became of a call. It is written when the call returns or throws.
struct call_report {
    /// How often the operation ran.
    std::uint32_t attempts = 0;
    /// Why there was no further attempt; empty after a success.
    std::optional<stop_reason> reason = std::nullopt;
    /// Whether a failed attempt may have taken effect: it was `ambiguous` or cancelled, or an unlisted exception ended it.
    /// One class for all errors decides only what is retried, so an error code such as `timed_out` still counts here.
    /// It is false again once an HTTP server has replayed its final error for the call's idempotency key.
    bool may_be_done = false;
    /// How long the server asked to wait after the last failed attempt; see `failure`.
    std::optional<std::chrono::nanoseconds> retry_after = std::nullopt;
    /// The gate that refused the next attempt, or `refused_by_deadline` if there was no time for the first.
    std::optional<gate_kind> refused_by = std::nullopt;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
