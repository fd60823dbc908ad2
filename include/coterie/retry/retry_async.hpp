// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries as a coroutine. It is the same loop as in retry_call.hpp, but it awaits the operation and a timer, and
// blocks no thread. You give the type of the task, the operation and the timer:
//
//   asio::awaitable<...> get = retry::retry_async<asio::awaitable, result>(policy, until, here, operation, classify);
//
// `co_await operation(attempt)` must give a expected. `co_await here.sleeper.sleep_until(t)` must give false if
// the wait was cancelled, and otherwise true.

#include <coroutine>  // IWYU pragma: keep
#include <tuple>
#include <type_traits>
#include <utility>

#include <coterie/core/environment.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/call_environment.hpp>
#include <coterie/retry/detail/call_result.hpp>
#include <coterie/retry/retry_call.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

// g++ warns that the frame of this coroutine holds the user's lambda, which has no linkage.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Does what make_attempts() does, as a coroutine that owns its arguments.
template <template <class...> class Task, class Result, class Reported, class Policy,
          class Environment, class Gates, class Operation, class Classify>
Task<retried<Reported>> await_attempts(Policy policy, deadline until, Environment here, Gates gates,
                                       Operation operation, Classify classify) {
    using failed = Reported::error_type;
    call_state call(policy, until, here, std::move(gates));
    if constexpr (std::is_default_constructible_v<failed>) {
        if (!call.begin_attempt()) co_return detail::refusal<failed>(call);
    }
    for (;;) {
        Result result = co_await operation(call.current());
        if (result.has_value()) {
            call.on_success();
            co_return detail::succeeded<retried<Reported>>(result);
        }
        const auto& error = result.error();
        if (const auto next = call.on_error(error, detail::to_attempt_failure(classify(error)))) {
            using sleeper_type = std::remove_cvref_t<decltype(here.sleeper)>;
            bool is_time = false;
            if constexpr (environment<sleeper_type>) {
                static_assert(coterie::detail::manual<sleeper_type>,
                              "Only a test_environment waits without blocking the event loop. Pass "
                              "the environment as the first argument, and a timer as the last");
                if constexpr (waiting_environment<sleeper_type>)
                    is_time = here.sleeper.sleep_until(*next);
            } else if constexpr (is_timer_in<sleeper_type>) {
                if (const auto skipped = here.sleeper.skip_to(*next)) {
                    is_time = *skipped;
                } else {
                    is_time = co_await here.sleeper.timer.sleep_until(*next);
                }
            } else {
                is_time = co_await here.sleeper.sleep_until(*next);
            }
            if (!is_time) call.cancel();
        }
        if (!call.begin_attempt())
            co_return detail::last_error<failed>(call, std::move(result.error()));
    }
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

}  // namespace detail

/// Calls an operation until it succeeds or the policy says to stop, as a coroutine.
///
/// It does what retry_call() does. `Task<...>` is the type of the coroutine, and `Result` the expected that the
/// operation gives. Policy, operation and classification are copied into the coroutine. The parts of the environment
/// must outlive it. If the coroutine is destroyed while it waits, the call ends, and the budget gets its places back.
template <template <class...> class Task, class Result,
          backoff_policy Backoff = exponential_backoff<>, class Clock, class Sleeper, class Random,
          class Budget, class Observer, class Operation, class Classify>
[[nodiscard]] Task<detail::retried<Result>> retry_async(
    retry_policy<Backoff> policy, deadline until,
    retry_environment<Clock, Sleeper, Random, Budget, Observer> here, Operation operation,
    Classify classify) {
    return detail::await_attempts<Task, Result, Result>(
        std::move(policy), until, here, std::tuple(), std::move(operation), std::move(classify));
}

/// Does the same in an environment.
///
/// `co_await timer.sleep_until(t)` waits for the environment's steady time, and gives false if it was cancelled. A
/// test_environment, also within an any_environment, advances its time instead, and the coroutine does not suspend. Only
/// with a plain test_environment may the timer be left out.
template <template <class...> class Task, class Result, environment Environment,
          backoff_policy Backoff = exponential_backoff<>, class Operation, class Classify,
          class... Timer>
[[nodiscard]] Task<detail::retried<Result>> retry_async(const Environment& env,
                                                        retry_policy<Backoff> policy,
                                                        deadline until, Operation operation,
                                                        Classify classify, Timer... timer) {
    return detail::await_attempts<Task, Result, Result>(
        std::move(policy), until, detail::awaiting_parts(env, std::move(timer)...), std::tuple(),
        std::move(operation), std::move(classify));
}

/// Takes a test_environment in the place of a retry_environment.
template <template <class...> class Task, class Result,
          backoff_policy Backoff = exponential_backoff<>, environment Environment, class Operation,
          class Classify>
[[nodiscard]] Task<detail::retried<Result>> retry_async(retry_policy<Backoff> policy,
                                                        deadline until, const Environment& env,
                                                        Operation operation, Classify classify) {
    return retry::retry_async<Task, Result>(env, std::move(policy), until, std::move(operation),
                                            std::move(classify));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
