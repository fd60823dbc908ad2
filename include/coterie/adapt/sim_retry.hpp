// SPDX-License-Identifier: BSL-1.0
#pragma once

// with_retry() for a coroutine of a simulated node. It waits by the node's clock, and draws its jitter from the seed.
//
//   const auto send = [&]() -> sim::task<std::errc> { ... };
//   const std::errc result = co_await adapt::with_retry(self, policy, send);
//
// Give the policy and the operation a name first. g++ 12 mishandles both as temporaries in a `co_await` expression.

#include <optional>
#include <system_error>
#include <type_traits>
#include <utility>

#include <coterie/adapt/detail/retry/call_parts.hpp>
#include <coterie/adapt/detail/retry/result_attempts.hpp>
#include <coterie/adapt/with_retry.hpp>  // IWYU pragma: export
#include <coterie/retry/attempt.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/task.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

// g++ warns that the frame of this coroutine holds the user's lambda, which has no linkage.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Retries a coroutine that returns a sim::task. The arguments and the result are those of the blocking form.
///
/// The task may also give a `bool`. Then false is a timeout, which is retried only if the policy says `is_idempotent`.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify, detail::call_options Options = retry_options<>>
detail::attempt_result<Operation> with_retry(sim::node& self, retry::retry_policy<Backoff> policy,
                                             Operation operation, Classify classify,
                                             Options options = {}) {
    using task = detail::attempt_result<Operation>;
    using result = decltype(std::declval<task>().operator co_await().await_resume());
    if constexpr (std::is_same_v<result, bool>) {
        const auto with_code = [&](retry::attempt attempt) -> sim::task<std::errc> {
            const bool is_done = co_await detail::start_attempt(operation, attempt);
            co_return is_done ? std::errc() : std::errc::timed_out;
        };
        const auto call = adapt::with_retry(self, policy, with_code, classify, options);
        const std::errc last = co_await call;
        co_return last == std::errc();
    } else {
        using traits = retry::result_traits<result>;
        const sim::node_environment env = self.environment();
        const auto here = detail::environment_of(retry::retry_environment{env, env, env}, options);
        auto call = options.gates.start(policy, options.until, here);
        std::optional<result> last;
        while (call.begin_attempt()) {
            last.reset();
            last.emplace(co_await detail::start_attempt(operation, call.current()));
            if (traits::is_ok(*last)) {
                call.on_success();
                break;
            }
            const auto& error = *detail::error_in(*last);
            const auto next = call.on_error(
                error, detail::chosen_failure(classify, operation, error, env.wall_clock()));
            if (next) co_await self.sleep_until(*next);
        }
        if (last) co_return *std::move(last);
        co_return traits::refused(*call.refused_by());
    }
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

/// Does the same with the error classes of retry::result_traits.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
[[nodiscard]] auto with_retry(sim::node& self, const retry::retry_policy<Backoff>& policy,
                              Operation operation, const Options& options = {}) {
    return adapt::with_retry(self, policy, std::move(operation), detail::by_traits(), options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
