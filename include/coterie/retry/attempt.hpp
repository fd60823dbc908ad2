// SPDX-License-Identifier: BSL-1.0
#pragma once

// What every form of a retried call takes and returns: its environment, the attempt, the class of an error, and the
// last error. The forms are in retry_call.hpp, retry_async.hpp and call_state.hpp.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/error_text.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/gate_outcome.hpp>
#include <coterie/retry/retry_state.hpp>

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

    /// Makes the failure of a call that was not sent: `refused`.
    constexpr failure() noexcept : what(error_class::refused) {}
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

/// The last error of a call, and why there was no further attempt.
template <class E>
struct retry_error {
    /// The error of the last attempt. If `attempts` is 0, it is `E()`, or `timed_out` for std::errc and std::error_code.
    E error;
    stop_reason reason;
    /// The number of attempts. It is 0 if the deadline left no time for the first one.
    std::uint32_t attempts;
    /// Whether a failed attempt may have taken effect; see `call_report::may_be_done`.
    bool may_be_done = false;

    friend bool operator==(const retry_error&, const retry_error&) = default;
};

/// What became of a call. It is written when the call returns or throws.
struct call_report {
    /// How often the operation ran.
    std::uint32_t attempts = 0;
    /// Why there was no further attempt; empty after a success.
    std::optional<stop_reason> reason = std::nullopt;
    /// Whether a failed attempt may have taken effect: it was `ambiguous` or cancelled, or an unlisted exception ended it.
    /// One class for all errors decides only what is retried, so an error code such as `timed_out` still counts here.
    bool may_be_done = false;
    /// How long the server asked to wait after the last failed attempt; see `failure`.
    std::optional<std::chrono::nanoseconds> retry_after = std::nullopt;
    /// The gate that refused the next attempt, or `refused_by_deadline` if there was no time for the first.
    std::optional<gate_kind> refused_by = std::nullopt;
};

/// The clock, sleeper, random generator, budget and observer of a call.
///
/// All of them must outlive the call. Without a budget, retries are not limited. An environment can
/// be all of the first three: `retry_environment{env, env, env, budget}`.
template <monotonic_clock Clock, class Sleeper, random_bit_generator Random,
          budget Budget = no_budget, observer Observer = no_observer>
struct retry_environment {
    static_assert(sleeper_fits<Sleeper, Clock&>,
                  "A manual clock stands still during a real sleep, so no deadline comes. Use "
                  "coterie::test_environment, or manual_sleeper.");

    Clock& clock;
    Sleeper& sleeper;
    Random& random;
    Budget& budget = detail::endless_budget;
    Observer& observer = detail::nobody;
    /// Where to write what became of the call. Concurrent calls cannot share it.
    call_report* report = nullptr;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A failure, with what the library's own forms know beyond its class.
struct attempt_failure : failure {
    /// The attempt may have taken effect, whatever its class.
    bool may_be_done = false;
    /// The caller has cancelled the whole call, and not only this attempt.
    bool is_call_cancelled = false;
};

/// Converts the result of a `classify`.
template <class Classified>
constexpr attempt_failure to_attempt_failure(Classified classified) {
    if constexpr (std::is_same_v<Classified, attempt_failure>) {
        return classified;
    } else {
        return {failure(std::move(classified))};
    }
}

}  // namespace detail

#if COTERIE_DETAIL_AGGREGATE_GUIDES
template <class Clock, class Sleeper, class Random, class... Rest>
retry_environment(Clock&, Sleeper&, Random&, Rest&...)
    -> retry_environment<Clock, Sleeper, Random, Rest...>;
#endif

/// Gives the exception of `value()` its text.
template <class E>
void append_error_text(std::string& out, const retry_error<E>& error) {
    coterie::detail::append_printed(out, error);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry

template <class E>
struct coterie::detail::printer<coterie::retry::retry_error<E>> {
    static void write(auto& out, const retry::retry_error<E>& x) {
        // Without an attempt, the error is only a placeholder.
        if (x.attempts == 0) return out(x.reason, " before the first attempt");
        put_error(out, x.error);
        out(" (", x.reason, " after ", x.attempts, x.attempts == 1 ? " attempt" : " attempts",
            x.may_be_done ? "; may be done)" : ")");
    }
};
