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
// adapt/with_retry.hpp is the short form, and retry_async.hpp the coroutine. To end the wait by a std::stop_token,
// take the sleeper of adapt/stop_token.hpp.

#include <type_traits>
#include <utility>

#include <coterie/core/environment.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/attempt.hpp>  // IWYU pragma: export
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/call_environment.hpp>
#include <coterie/retry/detail/call_result.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

/// Makes the attempts of a call_state, and sleeps between them. The last error is that of `Reported`.
template <class Reported>
[[nodiscard]] constexpr retried<Reported> make_attempts(auto& call, auto& sleeper, auto& operation,
                                                        auto& classify) {
    using failed = Reported::error_type;
    if constexpr (std::is_default_constructible_v<failed>) {
        if (!call.begin_attempt()) return detail::refusal<failed>(call);
    }
    for (;;) {
        auto result = operation(call.current());
        if (result.has_value()) {
            call.on_success();
            return detail::succeeded<retried<Reported>>(result);
        }
        const auto& error = result.error();
        if (const auto next = call.on_error(error, detail::to_attempt_failure(classify(error)))) {
            if (!sleeper.sleep_until(*next)) call.cancel();
        }
        if (!call.begin_attempt())
            return detail::last_error<failed>(call, std::move(result.error()));
    }
}

}  // namespace detail

/// Calls an operation until it succeeds or the policy says to stop.
///
/// `operation(attempt)` returns a expected. `classify(error)` returns a failure: the class of the error.
///
/// Returns: the value; or the last error, why there was no further attempt, and the number of attempts. A sleep that
/// was cancelled, or that lasted beyond the deadline, ends the call. Thread safety: that of the environment's parts.
///
/// If the deadline leaves no time for the first attempt, there is none, and the error is default-constructed. An error
/// type without a default constructor can come only from the operation, so the first attempt then always runs. A
/// `pipeline` has no such limit. An exception of the operation ends the call and passes through.
template <backoff_policy Backoff = exponential_backoff<>, class Clock, sleeper Sleeper,
          class Random, class Budget, class Observer, class Operation, class Classify>
[[nodiscard]] constexpr auto retry_call(
    const retry_policy<Backoff>& policy, deadline until,
    const retry_environment<Clock, Sleeper, Random, Budget, Observer>& here, Operation&& operation,
    Classify&& classify) -> detail::retried<std::invoke_result_t<Operation&, attempt>> {
    using result = std::invoke_result_t<Operation&, attempt>;
    call_state call(policy, until, here);
    return detail::make_attempts<result>(call, here.sleeper, operation, classify);
}

/// Does the same in an environment that can wait.
template <environment Environment, backoff_policy Backoff = exponential_backoff<>, class Operation,
          class Classify>
[[nodiscard]] auto retry_call(const Environment& env, const retry_policy<Backoff>& policy,
                              deadline until, Operation&& operation, Classify&& classify) {
    return retry::retry_call(policy, until, detail::blocking_parts(env), operation, classify);
}

/// Takes the environment in the place of a retry_environment.
template <backoff_policy Backoff = exponential_backoff<>, environment Environment, class Operation,
          class Classify>
[[nodiscard]] auto retry_call(const retry_policy<Backoff>& policy, deadline until,
                              const Environment& env, Operation&& operation, Classify&& classify) {
    return retry::retry_call(env, policy, until, operation, classify);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
