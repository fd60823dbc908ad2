// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries a function that returns its errors. The thread sleeps between the attempts.
//
//   const std::error_code error = adapt::with_retry(policy, [&] { return connect(address); });
//   const auto user = adapt::with_retry(policy, find_user, classify, adapt::retry_options{.budget = budget});
//
// It knows `expected`, std::optional, std::error_code and std::errc. abseil.hpp, grpc.hpp and httplib.hpp add the results
// of those libraries, and retry::result_traits adds yours. For a function that throws, see retry_on.hpp.
//
// A timeout or an empty optional is retried only if the policy says `is_idempotent`.

#include <concepts>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>            // IWYU pragma: export
#include <coterie/core/system_environment.hpp>  // IWYU pragma: export
#include <coterie/retry/attempt.hpp>            // IWYU pragma: export
#include <coterie/retry/backoff.hpp>            // IWYU pragma: export
#include <coterie/retry/deadline.hpp>           // IWYU pragma: export
#include <coterie/retry/detail/retried_call.hpp>
#include <coterie/retry/error.hpp>          // IWYU pragma: export
#include <coterie/retry/pipeline.hpp>       // IWYU pragma: export
#include <coterie/retry/result_traits.hpp>  // IWYU pragma: export
#include <coterie/retry/retry_state.hpp>    // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The options of a call. The forms in retry/ take them too, so retry/pipeline.hpp defines them.
using retry::retry_options;

namespace detail {

using retry::detail::attempt_result;
using retry::detail::by_traits;
using retry::detail::call_options;
using retry::detail::classifier;
using retry::detail::default_options;

/// Returns the policy that applies to an operation, which may know that it is idempotent.
template <class Policy, class Operation>
decltype(auto) policy_for(const Policy& policy, [[maybe_unused]] const Operation& operation) {
    if constexpr (std::derived_from<Operation, retry::detail::protocol_call>) {
        Policy own = policy;
        own.is_idempotent = policy.is_idempotent || operation.is_idempotent();
        return own;
    } else {
        return policy;
    }
}

}  // namespace detail

/// Calls a function, and retries it while it returns an error that the policy allows to retry.
///
/// `operation` takes a retry::attempt or nothing. An exception ends the call and passes through.
///
/// `classify` is the class of all errors, or a function that returns a retry::failure for one. It gets the error of an
/// `expected`, the status of a StatusOr, and otherwise the result. A wait that the server asked for still applies.
///
/// `options` are retry_options. With a deadline, or if you name their type, they can refuse the call, so its error needs
/// `refused` of retry::result_traits.
///
/// Returns: the result of the last attempt. If that says that nothing was done, and an earlier attempt may have been done,
/// the first such result. If there was no attempt, what `refused` makes. `options.report` tells more.
template <environment Environment, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::classifier Classify,
          detail::call_options Options = detail::default_options<detail::attempt_result<Operation>>>
[[nodiscard]] auto with_retry(const Environment& env, const retry::retry_policy<Backoff>& policy,
                              Operation&& operation, Classify&& classify,
                              const Options& options = {}) {
    static_assert(waiting_environment<Environment>,
                  "A simulated node cannot block, and neither can a host. Retry by pipeline::start "
                  "and a timer, or include adapt/sim_retry.hpp and write "
                  "co_await adapt::with_retry(self, policy, operation)");
    using result = detail::attempt_result<Operation>;
    if constexpr (retry::detail::known_result<result> && waiting_environment<Environment>) {
        const auto& applied = detail::policy_for(policy, operation);
        auto call = retry::detail::begin_call<result>(env, applied, options);
        while (call.begin_attempt()) {
            const auto next = call.end_attempt(
                retry::detail::start_attempt(operation, call.current()), operation, classify);
            if (!next) break;
            if (!env.sleep_until(*next)) call.cancel();
        }
        return call.take_result();
    } else {
        // The compiler then reports only the error with the advice.
        [[maybe_unused]] const retry::detail::require_known<result> known{};
        return retry::detail::start_attempt(operation, {});
    }
}

/// Does the same with the error classes of retry::result_traits.
template <environment Environment, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation,
          detail::call_options Options = detail::default_options<detail::attempt_result<Operation>>>
[[nodiscard]] auto with_retry(const Environment& env, const retry::retry_policy<Backoff>& policy,
                              Operation&& operation, const Options& options = {}) {
    return adapt::with_retry(env, policy, operation, detail::by_traits(), options);
}

/// Does the same in the system_environment.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify,
          detail::call_options Options = detail::default_options<detail::attempt_result<Operation>>>
[[nodiscard]] auto with_retry(const retry::retry_policy<Backoff>& policy, Operation&& operation,
                              Classify&& classify, const Options& options = {}) {
    return adapt::with_retry(system_environment(), policy, operation, classify, options);
}

/// Does the same in the system_environment, with the error classes of retry::result_traits.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = detail::default_options<detail::attempt_result<Operation>>>
[[nodiscard]] auto with_retry(const retry::retry_policy<Backoff>& policy, Operation&& operation,
                              const Options& options = {}) {
    return adapt::with_retry(system_environment(), policy, operation, detail::by_traits(), options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
