// SPDX-License-Identifier: BSL-1.0
#pragma once

// The arguments that each form of a retried call takes: `[environment,] policy, operation, [classify,] [options]`.

#include <concepts>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/result_traits.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// Returns whether the environment cancels its waits, as it does after a stop token's request. It does not block.
template <class Environment>
[[nodiscard]] bool is_stopped([[maybe_unused]] const Environment& env) {
    if constexpr (waiting_environment<Environment>) return !env.sleep_until(env.now());
    return false;
}

/// Advances a simulated time in place of a coroutine's wait.
///
/// Returns: whether `t` has come, or nothing if the coroutine must await its timer.
template <class Environment>
[[nodiscard]] std::optional<bool> skip_to(const Environment& env, [[maybe_unused]] steady_time t) {
    if constexpr (waiting_environment<Environment>) {
        if (env.is_simulated()) return env.sleep_until(t);
    }
    if (detail::is_stopped(env)) return false;
    return std::nullopt;
}

/// Calls an operation, with the attempt if it takes one.
template <class Operation>
auto start_attempt(Operation& operation, [[maybe_unused]] attempt a) {
    if constexpr (std::is_invocable_v<Operation&, attempt>) {
        return operation(a);
    } else {
        return operation();
    }
}

template <class Operation>
using attempt_result = decltype(detail::start_attempt(std::declval<Operation&>(), {}));

template <class T>
concept call_options = requires(T options) { options.gates; };

template <class T>
concept classifier = !call_options<T>;

/// The `until` of a call that has no error for a refusal.
struct no_deadline : deadline {
    no_deadline() = default;
    template <std::same_as<deadline> Deadline>
    // NOLINTNEXTLINE(google-explicit-constructor): to be chosen for `.until = deadline`
    no_deadline(const Deadline& /*until*/) {
        static_assert(!std::is_same_v<Deadline, deadline>,
                      "A deadline can refuse the call, which then needs an error to return. Define "
                      "retry::result_traits<Error>::refused(retry::gate_kind)");
    }
};

/// The retry_options that cannot refuse a call, so that its first attempt is always made.
struct unrefusing_options {
    no_deadline until{};
    pipeline<> gates = pipeline<>();
    no_budget& budget = endless_budget;
    no_observer& observer = nobody;
    call_report* report = nullptr;
};

/// The type of options that are omitted or in plain braces.
template <class Result>
using default_options = std::conditional_t<refusable<Result>, retry_options<>, unrefusing_options>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
