// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries as a coroutine. It is the same loop as in retry_call.hpp, but it awaits the operation and a timer, and
// blocks no thread. You give the type of the task, the operation and the timer:
//
//   asio::awaitable<...> get = retry::retry_async<asio::awaitable, result>(policy, until, here, operation, classify);
//
// `co_await operation(attempt)` must give a std::expected. `co_await here.sleeper.sleep_until(t)` must give false if
// the wait was cancelled, and otherwise true.

#include <coroutine>  // IWYU pragma: keep
#include <expected>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/retry_call.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline v0::retry {

/// Calls an operation until it succeeds or the policy says to stop, as a coroutine.
///
/// It does what retry_call() does. `Task<...>` is the type of the coroutine, and `Result` the std::expected that the
/// operation gives. Policy, operation and classification are copied into the coroutine. The parts of the environment
/// must outlive it. If the coroutine is destroyed while it waits, the call ends, and the budget gets its places back.
template <template <class...> class Task, class Result, backoff_policy Backoff, class Clock,
          class Sleeper, class Random, class Budget, class Observer, class Operation,
          class Classify>
[[nodiscard]] Task<detail::retried<Result>> retry_async(
    retry_policy<Backoff> policy, deadline until,
    retry_environment<Clock, Sleeper, Random, Budget, Observer> here, Operation operation,
    Classify classify) {
    using error = Result::error_type;
    const steady_time start = here.clock.now();
    retry_state state(policy, start, until, here.budget, here.observer);
    if constexpr (std::is_default_constructible_v<error>) {
        if (!state.on_start(start)) co_return std::unexpected(detail::too_late<error>::error());
    }
    for (;;) {
        Result result = co_await operation(attempt{state.attempts(), until});
        if (result.has_value()) {
            state.on_success(here.clock.now());
            co_return detail::succeeded<detail::retried<Result>>(result);
        }
        const failure f = classify(std::as_const(result.error()));
        auto next = detail::report(state, here, result.error(), f);
        if (next.has_value()) {
            const bool is_awake = co_await here.sleeper.sleep_until(*next);
            next = state.on_wake(here.clock.now(), is_awake, f.what);
        }
        if (!next.has_value()) {
            co_return std::unexpected(retry_error{std::move(result.error()), next.error(),
                                                  state.attempts(), state.may_be_done()});
        }
    }
}

}  // namespace coterie::inline v0::retry
