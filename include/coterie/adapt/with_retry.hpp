// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries a function that returns its errors, and returns its last result. The thread sleeps between the attempts.
//
//   const std::error_code error = adapt::with_retry(policy, [&] { return connect(address); });
//   const auto user = adapt::with_retry(policy, find_user, classify, adapt::retry_options{.budget = budget});
//
// It knows `expected`, std::optional, std::error_code and std::errc. abseil.hpp, grpc.hpp and httplib.hpp add the results
// of those libraries, and retry::result_traits adds yours. For a function that throws, see retry_on.hpp.
//
// A timeout or an empty optional is retried only if the policy says `is_idempotent`.

#include <coterie/adapt/detail/retry/call_parts.hpp>
#include <coterie/adapt/detail/retry/result_attempts.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>            // IWYU pragma: export
#include <coterie/core/system_environment.hpp>  // IWYU pragma: export
#include <coterie/retry/attempt.hpp>            // IWYU pragma: export
#include <coterie/retry/backoff.hpp>            // IWYU pragma: export
#include <coterie/retry/deadline.hpp>           // IWYU pragma: export
#include <coterie/retry/detail/call_environment.hpp>
#include <coterie/retry/error.hpp>          // IWYU pragma: export
#include <coterie/retry/pipeline.hpp>       // IWYU pragma: export
#include <coterie/retry/result_traits.hpp>  // IWYU pragma: export
#include <coterie/retry/retry_state.hpp>    // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The deadline, gates, budget and observer of one call.
///
/// The budget, the observer and the protections behind the gates must outlive the call.
template <class Gates = retry::pipeline<>, retry::budget Budget = retry::no_budget,
          retry::observer Observer = retry::no_observer>
struct retry_options {
    /// No attempt starts after the deadline. By default there is none.
    retry::deadline until{};
    /// The retry::pipeline that each attempt passes. By default it has no gates.
    Gates gates = Gates();
    /// The retry budget. By default only the policy limits retries.
    Budget& budget = retry::detail::endless_budget;
    /// The hooks for logs and metrics. By default there are none.
    Observer& observer = retry::detail::nobody;
    /// Where to write the number of attempts, and whether the call may have taken effect. Concurrent calls cannot share it.
    retry::call_report* report = nullptr;
};

#if COTERIE_DETAIL_AGGREGATE_GUIDES
retry_options(...) -> retry_options<>;
#endif

namespace detail {

template <class T>
concept call_options = requires(T options) { options.gates; };

template <class T>
concept classifier = !call_options<T>;

/// The budget and the observer of with_retry() are in its options, so an environment with its own is refused.
template <class T>
inline constexpr bool is_call_environment = environment<T>;
template <class Clock, class Sleeper, class Random>
inline constexpr bool is_call_environment<retry::retry_environment<Clock, Sleeper, Random>> = true;

template <class T>
concept call_environment = is_call_environment<T>;

}  // namespace detail

/// Retries a function in an environment that can wait, or in a `retry_environment{clock, sleeper, random}` of your own.
///
/// See the short forms below for the other arguments.
template <detail::call_environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify, detail::call_options Options = retry_options<>>
[[nodiscard]] auto with_retry(const Environment& env, const retry::retry_policy<Backoff>& policy,
                              Operation&& operation, Classify&& classify,
                              const Options& options = {}) {
    if constexpr (environment<Environment>) {
        const auto here = detail::environment_of(retry::detail::blocking_parts(env), options);
        return detail::attempt_results(here, environment_clock<const Environment&>(env), policy,
                                       operation, classify, options);
    } else {
        auto here = detail::environment_of(env, options);
        if (here.report == nullptr) here.report = env.report;
        return detail::attempt_results(here, system_clock(), policy, operation, classify, options);
    }
}

/// Does the same with the error classes of retry::result_traits.
template <detail::call_environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
[[nodiscard]] auto with_retry(const Environment& env, const retry::retry_policy<Backoff>& policy,
                              Operation&& operation, const Options& options = {}) {
    return adapt::with_retry(env, policy, operation, detail::by_traits(), options);
}

/// Retries a function with error classes of your own.
///
/// `classify` is the class of all errors, or a function that returns a retry::failure for one. It gets the error of an
/// `expected`, the status of a StatusOr, and otherwise the result. A wait that the server asked for still applies.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify, detail::call_options Options = retry_options<>>
[[nodiscard]] auto with_retry(const retry::retry_policy<Backoff>& policy, Operation&& operation,
                              Classify&& classify, const Options& options = {}) {
    return adapt::with_retry(system_environment(), policy, operation, classify, options);
}

/// Calls a function, and retries it while it returns an error that the policy allows to retry.
///
/// `operation` takes a retry::attempt or nothing. The call runs in the system_environment. An exception ends the call and
/// passes through.
///
/// Returns: the result of the last attempt; or, if there was none, what `refused` of retry::result_traits makes.
/// `options.report` tells more.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
[[nodiscard]] auto with_retry(const retry::retry_policy<Backoff>& policy, Operation&& operation,
                              const Options& options = {}) {
    return adapt::with_retry(policy, operation, detail::by_traits(), options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
