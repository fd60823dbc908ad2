// SPDX-License-Identifier: BSL-1.0
#pragma once

// with_retry() for a coroutine of a simulated node. It waits by the node's clock, and draws its jitter from the seed.
//
//   const auto send = [&]() -> sim::task<std::errc> { ... };
//   const std::errc result = co_await adapt::with_retry(self, policy, send);
//
// Give the policy and the operation a name first. g++ 12 mishandles both as temporaries in a `co_await` expression.

#include <system_error>
#include <type_traits>
#include <utility>

#include <coterie/adapt/with_retry.hpp>  // IWYU pragma: export
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/detail/retried_call.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/task.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

namespace detail {

/// What `co_await` gives for the task of an attempt.
template <class Operation>
using task_result =
    decltype(std::declval<attempt_result<Operation>>().operator co_await().await_resume());

/// A `bool` is retried as a std::errc.
template <class Operation>
using default_task_options =
    default_options<std::conditional_t<std::is_same_v<task_result<Operation>, bool>, std::errc,
                                       task_result<Operation>>>;

}  // namespace detail

// g++ warns that the frame of this coroutine holds the user's lambda, which has no linkage.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Retries a coroutine that returns a sim::task. The arguments and the result are those of the blocking form.
///
/// The task may also give a `bool`. Then false is a timeout, which is retried only if the policy says `is_idempotent`.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify,
          detail::call_options Options = detail::default_task_options<Operation>>
detail::attempt_result<Operation> with_retry(sim::node& self, retry::retry_policy<Backoff> policy,
                                             Operation operation, Classify classify,
                                             Options options = {}) {
    using result = detail::task_result<Operation>;
    if constexpr (std::is_same_v<result, bool>) {
        const auto with_code = [&](retry::attempt attempt) -> sim::task<std::errc> {
            const bool is_done = co_await retry::detail::start_attempt(operation, attempt);
            co_return is_done ? std::errc() : std::errc::timed_out;
        };
        const auto call = adapt::with_retry(self, policy, with_code, classify, options);
        const std::errc last = co_await call;
        co_return last == std::errc();
    } else {
        const sim::node_environment env = self.environment();
        auto call = retry::detail::begin_call<result>(env, policy, options);
        while (call.begin_attempt()) {
            result ended = co_await retry::detail::start_attempt(operation, call.current());
            const auto next = call.end_attempt(std::move(ended), operation, classify);
            if (!next) break;
            co_await self.sleep_until(*next);
        }
        co_return call.take_result();
    }
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

/// Does the same with the error classes of retry::result_traits.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = detail::default_task_options<Operation>>
[[nodiscard]] auto with_retry(sim::node& self, const retry::retry_policy<Backoff>& policy,
                              Operation operation, const Options& options = {}) {
    return adapt::with_retry(self, policy, std::move(operation), detail::by_traits(), options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
