// SPDX-License-Identifier: BSL-1.0
#pragma once

// adapt::with_retry() for any type of coroutine. It awaits the operation and a timer of yours, and blocks no thread. You
// name the type of the task, and the result that `co_await operation(attempt)` gives:
//
//   task<result> get = retry::retry_async<task, result>(retry::timer_environment{timer}, policy, operation);
//
// Asio's coroutines need no timer: see adapt/asio_retry.hpp.

#include <coroutine>  // IWYU pragma: keep
#include <optional>
#include <utility>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/retry/attempt.hpp>  // IWYU pragma: export
#include <coterie/retry/backoff.hpp>  // IWYU pragma: export
#include <coterie/retry/detail/retried_call.hpp>
#include <coterie/retry/pipeline.hpp>       // IWYU pragma: export
#include <coterie/retry/result_traits.hpp>  // IWYU pragma: export
#include <coterie/retry/retry_state.hpp>    // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The environment of retry_async(): a timer, and the clocks and the randomness of `env`.
template <class Timer, environment Environment = system_environment>
struct timer_environment {
    /// `co_await timer.sleep_until(t)` waits for the steady time `t`, and gives false if it was cancelled. It must outlive
    /// the call.
    Timer& timer;
    /// A test_environment, also within an any_environment, advances its time in place of the timer's wait.
    Environment env{};
};

#if COTERIE_DETAIL_AGGREGATE_GUIDES
template <class Timer>
timer_environment(Timer&) -> timer_environment<Timer>;
template <class Timer, class Environment>
timer_environment(Timer&, Environment) -> timer_environment<Timer, Environment>;
#endif

namespace detail {

template <class Timer, class Environment>
Environment without_timer(const timer_environment<Timer, Environment>& timed) {
    return timed.env;
}
template <environment Environment>
Environment without_timer(const Environment& env) {
    static_assert(coterie::detail::manual<Environment> && waiting_environment<Environment>,
                  "Only a test_environment waits without blocking the event loop. Pass "
                  "retry::timer_environment{timer, env}");
    return env;
}

template <class T>
concept coroutine_environment = environment<T> || requires(T timed) { timed.timer; };

}  // namespace detail

// g++ warns that the frame of this coroutine holds the user's lambda, which has no linkage.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Awaits an operation, and retries it while it gives an error that the policy allows to retry.
///
/// `env` is a timer_environment or a test_environment. The other arguments and the result are those of
/// adapt::with_retry(). The coroutine owns its arguments. If it is destroyed while it waits, the call ends, and the
/// gates and the budget get their places back.
template <template <class...> class Task, class Result, detail::coroutine_environment Environment,
          backoff_policy Backoff = exponential_backoff<>, class Operation,
          detail::classifier Classify,
          detail::call_options Options = detail::default_options<Result>>
[[nodiscard]] Task<Result> retry_async(Environment env, retry_policy<Backoff> policy,
                                       Operation operation, Classify classify,
                                       Options options = Options()) {
    const auto here = detail::without_timer(env);
    auto call = detail::begin_call<Result>(here, policy, options);
    while (call.begin_attempt()) {
        Result result = co_await detail::start_attempt(operation, call.current());
        const auto next = call.end_attempt(std::move(result), operation, classify);
        if (!next) break;
        std::optional<bool> is_time = detail::skip_to(here, *next);
        if constexpr (!environment<Environment>) {
            if (!is_time) is_time = co_await env.timer.sleep_until(*next);
        }
        if (is_time != true || detail::is_stopped(here)) call.cancel();
    }
    co_return call.take_result();
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

/// Does the same with the error classes of result_traits.
template <template <class...> class Task, class Result, detail::coroutine_environment Environment,
          backoff_policy Backoff = exponential_backoff<>, class Operation,
          detail::call_options Options = detail::default_options<Result>>
[[nodiscard]] Task<Result> retry_async(const Environment& env, const retry_policy<Backoff>& policy,
                                       Operation operation, const Options& options = Options()) {
    return retry::retry_async<Task, Result>(env, policy, std::move(operation), detail::by_traits(),
                                            options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
