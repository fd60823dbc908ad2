// SPDX-License-Identifier: BSL-1.0
#pragma once

// A call with its protections around it. The order of the protections is fixed, and another order does not compile:
// retries, then the breaker, the throttle, the rate, and the limit of calls in flight.
//
//   retry::pipeline guards{retry::breaker_gate{breaker}, retry::rate_gate{bucket}, retry::concurrency_gate{limit}};
//   const auto user = guards.call(policy, until, here, operation, classify);     // as retry_call()
//   const auto user = co_await guards.call_async<task, result>(policy, until, here, operation, classify);
//
// A call that a gate refuses does not reach the server, and is not tried again. It says nothing about the server: the
// gates that it has passed get their permits back and count nothing. The rate is asked last, because its token would
// not come back. A permanent error counts as a good sign: the server has answered. An operation that throws counts as
// a failure: all gates get their permits back, and the exception passes through. call_state.hpp says what a cancelled
// attempt counts as.

#include <tuple>
#include <type_traits>
#include <utility>

#include <coterie/core/environment.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_state.hpp>  // IWYU pragma: export
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/call_environment.hpp>
#include <coterie/retry/detail/call_result.hpp>
#include <coterie/retry/detail/passage.hpp>
#include <coterie/retry/gate.hpp>  // IWYU pragma: export
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_call.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

template <class Backoff>
struct policy_holder {
    retry_policy<Backoff> held_policy;
};

/// A call_state with a copy of its policy. The copy is the first base, so that it outlives the call.
template <class Backoff, class Environment, class Gates>
class call_with_policy : policy_holder<Backoff>, public call_state<Backoff, Environment, Gates> {
public:
    call_with_policy(const retry_policy<Backoff>& policy, deadline until, const Environment& here,
                     Gates gates)
        : policy_holder<Backoff>{policy},
          call_state<Backoff, Environment, Gates>(this->held_policy, until, here,
                                                  std::move(gates)) {}
};

}  // namespace detail

/// Gates in the order breaker, throttle, rate, concurrency, each at most once.
template <class... Gates>
concept gates_in_order = detail::are_in_order<Gates...>();

/// Calls an operation through gates, and retries it as a policy says.
///
/// Each kind of gate may be there at most once, in the order of `gates_in_order`. The protections that the gates
/// refer to must outlive the pipeline. Thread safety: that of the gates.
template <gate... Gates>
    requires gates_in_order<Gates...>
class pipeline {
public:
    explicit constexpr pipeline(Gates... gates) : gates_(gates...) {}

    /// Calls `operation(attempt)` through the gates, again and again as the policy says; see retry_call().
    ///
    /// Returns: the value. Or a retry_error: its `error` has the last error or the gate that refused, and its
    /// `reason` says why there was no further attempt. If there was no time for any, the gate is `refused_by_deadline`.
    template <backoff_policy Backoff = exponential_backoff<>, class Clock, sleeper Sleeper,
              class Random, class Budget, class Observer, class Operation, class Classify>
    [[nodiscard]] auto call(const retry_policy<Backoff>& policy, deadline until,
                            const retry_environment<Clock, Sleeper, Random, Budget, Observer>& here,
                            Operation&& operation, Classify&& classify) const {
        using result = std::invoke_result_t<Operation&, attempt>;
        // A user's gate may hold state of its own, so the call must not work on a copy.
        call_state<Backoff, std::remove_cvref_t<decltype(here)>, const std::tuple<Gates...>&> steps(
            policy, until, here, gates_);
        return detail::make_attempts<detail::guarded<result>>(steps, here.sleeper, operation,
                                                              classify);
    }

    /// Does the same as a coroutine; see retry_async().
    ///
    /// `Task` is the type of the coroutine, and of those that it awaits. The gates are copied into the coroutine.
    /// Their protections must outlive it, and the pipeline need not.
    template <template <class...> class Task, class Result,
              backoff_policy Backoff = exponential_backoff<>, class Clock, class Sleeper,
              class Random, class Budget, class Observer, class Operation, class Classify>
    [[nodiscard]] auto call_async(
        const retry_policy<Backoff>& policy, deadline until,
        const retry_environment<Clock, Sleeper, Random, Budget, Observer>& here,
        Operation operation, Classify classify) const {
        return detail::await_attempts<Task, Result, detail::guarded<Result>>(
            policy, until, here, gates_, std::move(operation), std::move(classify));
    }

    /// Begins a call whose steps you take from the callbacks of an event loop. Returns: its call_state.
    ///
    /// The policy must outlive the call. The gates are copied into it, so the pipeline need not.
    template <backoff_policy Backoff, class... Parts>
    [[nodiscard]] auto start(const retry_policy<Backoff>& policy, deadline until,
                             const retry_environment<Parts...>& here) const {
        return call_state(policy, until, here, gates_);
    }
    /// Does the same with a temporary policy, which the call keeps. Returns: a class that derives from call_state.
    template <backoff_policy Backoff = exponential_backoff<>, class... Parts>
    [[nodiscard]] auto start(const retry_policy<Backoff>&& policy, deadline until,
                             const retry_environment<Parts...>& here) const {
        return detail::call_with_policy(policy, until, here, gates_);
    }

    /// Makes a call in an environment that can wait.
    template <environment Environment, backoff_policy Backoff = exponential_backoff<>,
              class Operation, class Classify>
    [[nodiscard]] auto call(const Environment& env, const retry_policy<Backoff>& policy,
                            deadline until, Operation&& operation, Classify&& classify) const {
        return call(policy, until, detail::blocking_parts(env), operation, classify);
    }

    /// Makes a call in an environment, as a coroutine. For the timer, see retry_async().
    template <template <class...> class Task, class Result, environment Environment,
              backoff_policy Backoff = exponential_backoff<>, class Operation, class Classify,
              class... Timer>
    [[nodiscard]] auto call_async(const Environment& env, const retry_policy<Backoff>& policy,
                                  deadline until, Operation operation, Classify classify,
                                  Timer... timer) const {
        return detail::await_attempts<Task, Result, detail::guarded<Result>>(
            policy, until, detail::awaiting_parts(env, std::move(timer)...), gates_,
            std::move(operation), std::move(classify));
    }

    /// Begins a call in any environment, also in that of a host. The call keeps a copy of it.
    template <environment Environment, backoff_policy Backoff>
    [[nodiscard]] auto start(const Environment& env, const retry_policy<Backoff>& policy,
                             deadline until = {}) const {
        return call_state(policy, until, detail::owned_environment<Environment>(env), gates_);
    }
    template <environment Environment, backoff_policy Backoff = exponential_backoff<>>
    [[nodiscard]] auto start(const Environment& env, const retry_policy<Backoff>&& policy,
                             deadline until = {}) const {
        return detail::call_with_policy(policy, until, detail::owned_environment<Environment>(env),
                                        gates_);
    }

    /// These take the environment in the place of a retry_environment.
    template <backoff_policy Backoff = exponential_backoff<>, environment Environment,
              class Operation, class Classify>
    [[nodiscard]] auto call(const retry_policy<Backoff>& policy, deadline until,
                            const Environment& env, Operation&& operation,
                            Classify&& classify) const {
        return call(env, policy, until, operation, classify);
    }
    template <template <class...> class Task, class Result,
              backoff_policy Backoff = exponential_backoff<>, environment Environment,
              class Operation, class Classify>
    [[nodiscard]] auto call_async(const retry_policy<Backoff>& policy, deadline until,
                                  const Environment& env, Operation operation,
                                  Classify classify) const {
        return call_async<Task, Result>(env, policy, until, std::move(operation),
                                        std::move(classify));
    }
    template <backoff_policy Backoff, environment Environment>
    [[nodiscard]] auto start(const retry_policy<Backoff>& policy, deadline until,
                             const Environment& env) const {
        return start(env, policy, until);
    }
    template <backoff_policy Backoff = exponential_backoff<>, environment Environment>
    [[nodiscard]] auto start(const retry_policy<Backoff>&& policy, deadline until,
                             const Environment& env) const {
        return start(env, std::move(policy), until);
    }

private:
    std::tuple<Gates...> gates_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
