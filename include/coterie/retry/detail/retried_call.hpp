// SPDX-License-Identifier: BSL-1.0
#pragma once

// A call_state with the results of its attempts. It decides what each form of a retried call returns, so the forms differ
// only in how they run an attempt and how they wait:
//
//   while (call.begin_attempt()) {
//       const auto next = call.end_attempt(start_attempt(operation, call.current()), operation, classify);
//       if (!next) break;
//       if (!env.sleep_until(*next)) call.cancel();
//   }
//   return call.take_result();

#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/detail/call_arguments.hpp>  // IWYU pragma: export
#include <coterie/retry/detail/classification.hpp>  // IWYU pragma: export
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

template <class Result>
struct require_known {
    static_assert(known_result<Result>,
                  "A retried call does not know this result. Include adapt/abseil.hpp, "
                  "adapt/grpc.hpp or adapt/httplib.hpp, or specialise retry::result_traits. For "
                  "exceptions, use retry_on or async_retry_on, and for a coroutine async_retry. In "
                  "place of an optional error, return the error or an expected");
};

/// The environment, the policy and the options must outlive it.
template <class Result, class Environment, class Policy, class Options>
class retried_call : require_known<Result> {
    // A default-constructed error would be an invention, and for a C library it means success.
    static_assert(refusable<Result> || std::is_same_v<Options, unrefusing_options>,
                  "These options can refuse the call, which then needs an error to return. Define "
                  "retry::result_traits<Error>::refused(retry::gate_kind)");
    // If the kept result held the last connection of a pool, the retry would wait for ever.
    static_assert(
        std::is_copy_constructible_v<Result> || releasable<Result>,
        "A call keeps an ambiguous result while it retries, and this one may own what the "
        "next attempt needs. Define retry::result_traits<Result>::release(Result&), which "
        "gives that back or does nothing");

public:
    // A user's gate may hold state of its own, so the call must not work on a copy.
    retried_call(const Environment& env, const Policy& policy, const Options& options)
        : state_(env, policy, options.gates.gates_, options) {}

    /// Returns whether to make an attempt now.
    [[nodiscard]] bool begin_attempt() {
        if (!refusable<Result> && !last_) {
            // Only an attempt can give this call an error, so it gets one however short its `total_time` is.
            state_.admit();
            return true;
        }
        if (!state_.begin_attempt()) return false;
        // A failed result may hold what the next attempt needs, such as a connection of a pool.
        if (last_ && !first_unknown_ && has_unknown_outcome(last_shown_)) {
            if constexpr (releasable<Result>) result_traits<Result>::release(*last_);
            first_unknown_.emplace(std::move(*last_));
        }
        last_.reset();
        return true;
    }

    [[nodiscard]] attempt current() const noexcept { return state_.current(); }

    /// Takes the result of the attempt. Returns: the time of the retry, if there is one.
    [[nodiscard]] std::optional<steady_time> end_attempt(Result&& ended, auto& operation,
                                                         auto& classify) {
        const Result& result = last_.emplace(std::move(ended));
        if (!result_traits<Result>::is_ok(result))
            return on_error(detail::error_in(result), operation, classify);
        first_unknown_.reset();
        state_.on_success();
        return std::nullopt;
    }

    void cancel() { state_.cancel(); }

    /// Requires: the call has ended.
    [[nodiscard]] Result take_result() {
        if constexpr (refusable<Result>) {
            if (!last_)
                return result_traits<Result>::refused(
                    state_.refused_by().value_or(refused_by_deadline));
        }
        // An error which says that nothing was done must not hide an earlier attempt that may have been done.
        const bool says_not_done = last_shown_ == error_class::transient ||
                                   last_shown_ == error_class::throttled ||
                                   last_shown_ == error_class::refused;
        if (first_unknown_ && says_not_done) return std::move(*first_unknown_);
        // NOLINTNEXTLINE(bugprone-unchecked-optional-access): an attempt was made
        return std::move(*last_);
    }

private:
    std::optional<steady_time> on_error(const auto& error, auto& operation, auto& classify) {
        const auto [chosen, shown, is_outcome_of_call] =
            detail::classify_returned(classify, operation, error, state_.env_);
        last_shown_ = shown;
        if (has_unknown_outcome(shown)) state_.may_be_done_ = true;
        state_.knows_outcome_ = is_outcome_of_call;
        const auto next = state_.on_error(error, chosen);
        return next.has_value() ? std::optional(*next) : std::nullopt;
    }

    state_with<const Environment&, const Policy&, const decltype(Options::gates.gates_)&, Options>
        state_;
    std::optional<Result> last_;
    std::optional<Result> first_unknown_;  // the first earlier result whose outcome is unknown
    error_class last_shown_ = error_class::refused;
};

template <class Result, class Environment, class Policy, class Options>
[[nodiscard]] auto begin_call(const Environment& env, const Policy& policy,
                              const Options& options) {
    return retried_call<Result, Environment, Policy, Options>(env, policy, options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
