// SPDX-License-Identifier: BSL-1.0
#pragma once

// Calls an operation, and calls it again as a policy says. Between the attempts the thread sleeps. Clock, sleeper and
// random generator are arguments, so the same loop runs in production and under the clock of a test.
//
//   const retry::retry_environment here{clock, sleeper, random};      // and a budget and an observer, if any
//   const auto user = retry::retry_call(policy, until, here,
//       [&](retry::attempt a) { return fetch(id, a.until.remaining(clock.now())); },   // expected<user, status>
//       [](const status& s) -> retry::failure { return classify(s); });
//
// retry_async.hpp has the same as a coroutine. To end the wait by a std::stop_token, take the sleeper of
// adapt/stop_token.hpp.

#include <chrono>
#include <cstdint>
#include <expected>
#include <optional>
#include <system_error>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline v0::retry {

/// What an operation is told: the number of the attempt and the deadline.
///
/// The first attempt is number 1.
struct attempt {
    std::uint32_t number;
    deadline until;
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
    /// The class that `classify` gave the error.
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
    /// Whether an earlier attempt, or the last one, was `ambiguous`: the server may have done it.
    bool may_be_done = false;

    friend bool operator==(const retry_error&, const retry_error&) = default;
};

/// The clock, sleeper, random generator, budget and observer of a call.
///
/// All of them must outlive the call. Without a budget, retries are not limited.
template <monotonic_clock Clock, class Sleeper, random_bit_generator Random,
          budget Budget = no_budget, observer Observer = no_observer>
struct retry_environment {
    Clock& clock;
    Sleeper& sleeper;
    Random& random;
    Budget& budget = detail::endless_budget;
    Observer& observer = detail::nobody;
};

namespace detail {

template <class Result>
using retried =
    std::expected<typename Result::value_type, retry_error<typename Result::error_type>>;

/// Makes the error of a call that had no time for an attempt.
template <class E>
struct too_late {
    static constexpr retry_error<E> error() {
        // The default value of these two means success.
        if constexpr (std::is_same_v<E, std::error_code>) {
            return {std::make_error_code(std::errc::timed_out), stop_reason::deadline, 0};
        } else if constexpr (std::is_same_v<E, std::errc>) {
            return {std::errc::timed_out, stop_reason::deadline, 0};
        } else {
            return {E(), stop_reason::deadline, 0};
        }
    }
};

/// Passes an error to the observer. The library's wrappers specialise this to pass on the error that they hold.
template <class E>
struct error_hook {
    static constexpr void tell(auto& observer, const E& error, const failed_attempt& a) {
        if constexpr (requires { observer.on_error(error, a); }) observer.on_error(error, a);
    }
};

/// Reports a failed attempt to the state and the observer. Returns: when to try again, or why not.
template <class E>
constexpr std::expected<steady_time, stop_reason> report(auto& state, const auto& here,
                                                         const E& error, const failure& f) {
    const steady_time now = here.clock.now();
    failed_attempt failed{state.attempts(), f.what, std::nullopt};
    const auto next = state.on_failure(now, f.what, f.retry_after, here.random);
    if (next.has_value()) failed.delay = *next - now;
    error_hook<E>::tell(here.observer, error, failed);
    return next;
}

/// The value of a result, in another kind of result.
template <class To, class Result>
constexpr To succeeded(Result& result) {
    if constexpr (std::is_void_v<typename Result::value_type>) {
        return {};
    } else {
        return std::move(*result);
    }
}

}  // namespace detail

/// Calls an operation until it succeeds or the policy says to stop.
///
/// `operation(attempt)` returns a std::expected. `classify(error)` returns a failure: the class of the error.
///
/// Returns: the value; or the last error, why there was no further attempt, and the number of attempts. A sleep that
/// was cancelled, or that lasted beyond the deadline, ends the call. Thread safety: that of the environment's parts.
///
/// If the deadline leaves no time for the first attempt, there is none, and the error is default-constructed. An error
/// type without a default constructor can come only from the operation, so the first attempt then always runs. A
/// `pipeline` has no such limit. An exception of the operation ends the call and passes through.
template <backoff_policy Backoff, class Clock, sleeper Sleeper, class Random, class Budget,
          class Observer, class Operation, class Classify>
[[nodiscard]] constexpr auto retry_call(
    const retry_policy<Backoff>& policy, deadline until,
    const retry_environment<Clock, Sleeper, Random, Budget, Observer>& here, Operation&& operation,
    Classify&& classify) -> detail::retried<std::invoke_result_t<Operation&, attempt>> {
    using error = std::invoke_result_t<Operation&, attempt>::error_type;
    const steady_time start = here.clock.now();
    retry_state state(policy, start, until, here.budget, here.observer);
    if constexpr (std::is_default_constructible_v<error>) {
        if (!state.on_start(start)) return std::unexpected(detail::too_late<error>::error());
    }
    for (;;) {
        auto result = operation(attempt{state.attempts(), until});
        if (result.has_value()) {
            state.on_success(here.clock.now());
            return detail::succeeded<detail::retried<decltype(result)>>(result);
        }
        const failure f = classify(std::as_const(result.error()));
        auto next = detail::report(state, here, result.error(), f);
        if (next.has_value()) {
            const bool is_awake = here.sleeper.sleep_until(*next);
            next = state.on_wake(here.clock.now(), is_awake, f.what);
        }
        if (!next.has_value()) {
            return std::unexpected(retry_error{std::move(result.error()), next.error(),
                                               state.attempts(), state.may_be_done()});
        }
    }
}

}  // namespace coterie::inline v0::retry
