// SPDX-License-Identifier: BSL-1.0
#pragma once

// A call with its protections around it. The order of the protections is fixed, and another order does not compile:
// retries, then the breaker, the throttle, the rate, and the limit of calls in flight.
//
//   retry::pipeline guards{retry::breaker_gate{breaker}, retry::rate_gate{bucket}, retry::concurrency_gate{limit}};
//   const auto user = adapt::with_retry(policy, find_user, adapt::retry_options{.gates = guards});
//
// A call that a gate refuses does not reach the server, and is not tried again. It says nothing about the server: the
// gates that it has passed get their permits back and count nothing. The rate is asked last, because its token would
// not come back. A permanent error counts as a good sign: the server has answered. An operation that throws counts as
// a failure: all gates get their permits back, and the exception passes through. call_state.hpp says what a cancelled
// attempt counts as.

#include <tuple>
#include <type_traits>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_state.hpp>  // IWYU pragma: export
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/passage.hpp>
#include <coterie/retry/gate.hpp>  // IWYU pragma: export
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Gates in the order breaker, throttle, rate, concurrency, each at most once.
template <class... Gates>
concept gates_in_order = detail::are_in_order<Gates...>();

/// See below.
template <gate... Gates>
    requires gates_in_order<Gates...>
class pipeline;

/// The deadline, gates, budget, observer and report of one call, in each of its forms. It is also `adapt::retry_options`.
///
/// The budget, the observer and the protections behind the gates must outlive the call.
template <class Gates = pipeline<>, budget Budget = no_budget, observer Observer = no_observer>
struct retry_options {
    /// No attempt starts after the deadline. By default there is none.
    deadline until{};
    /// The pipeline that each attempt passes. By default it has no gates.
    Gates gates = Gates();
    /// The retry budget. By default only the policy limits retries.
    Budget& budget = detail::endless_budget;
    /// The hooks for logs and metrics. By default there are none.
    Observer& observer = detail::nobody;
    /// Where to write the number of attempts, and whether the call may have taken effect. Concurrent calls cannot share it.
    call_report* report = nullptr;
};

#if COTERIE_DETAIL_AGGREGATE_GUIDES
retry_options(...) -> retry_options<>;
#endif

namespace detail {

/// The call_state for these options.
template <class Environment, class Policy, class Gates, class Options>
using state_with =
    call_state<Environment, Policy, Gates, std::remove_reference_t<decltype(Options::budget)>,
               std::remove_reference_t<decltype(Options::observer)>>;

}  // namespace detail

/// The gates that each attempt of a call passes.
///
/// Each kind of gate may be there at most once, in the order of `gates_in_order`. The protections that the gates
/// refer to must outlive the pipeline. Thread safety: that of the gates.
template <gate... Gates>
    requires gates_in_order<Gates...>
class pipeline {
public:
    explicit constexpr pipeline(Gates... gates) : gates_(gates...) {}

    /// Begins a call whose steps you take from the callbacks of an event loop, in any environment, also that of a host.
    ///
    /// Returns: its call_state, which has copies of the environment, the policy and the gates.
    template <environment Environment, backoff_policy Backoff = exponential_backoff<>,
              class Options = retry_options<>>
    [[nodiscard]] auto start(const Environment& env, const retry_policy<Backoff>& policy,
                             const Options& options = {}) const {
        static_assert(std::is_same_v<decltype(options.gates), pipeline<>>,
                      "start passes the gates of its own pipeline, so its options can have none");
        return detail::state_with<Environment, retry_policy<Backoff>, std::tuple<Gates...>,
                                  Options>(env, policy, gates_, options);
    }

    /// Does the same in the system_environment.
    template <backoff_policy Backoff = exponential_backoff<>, class Options = retry_options<>>
    [[nodiscard]] auto start(const retry_policy<Backoff>& policy,
                             const Options& options = {}) const {
        return start(system_environment(), policy, options);
    }

private:
    template <class, class, class, class>
    friend class detail::retried_call;

    std::tuple<Gates...> gates_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
