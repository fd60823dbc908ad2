// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a call takes its clock, its sleeper and its random generator from an environment (core/environment.hpp).

#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// Returns the retry_environment of a blocking call, which would give up after one attempt if it could not wait.
template <environment Environment>
auto blocking_parts(const Environment& env) noexcept {
    static_assert(waiting_environment<Environment>,
                  "A simulated node cannot block, and neither can a host. Retry by pipeline::start "
                  "and a timer, or include adapt/sim_retry.hpp and write "
                  "co_await adapt::with_retry(self, policy, operation)");
    if constexpr (waiting_environment<Environment>) {
        return retry_environment{env, env, env};
    } else {
        static blocking_sleeper stand_in;  // so that the error above is the only one
        return retry_environment{env, stand_in, env};
    }
}

/// The sleeper of a coroutine, which awaits the timer unless the environment can advance its own time.
template <class Environment, class Timer>
struct timer_in {
    Environment env;
    Timer timer;

    /// Advances a simulated time. Returns: whether `t` has come, or nothing if the coroutine must await the timer.
    [[nodiscard]] std::optional<bool> skip_to([[maybe_unused]] steady_time t) const {
        if constexpr (waiting_environment<Environment>) {
            if (env.is_simulated()) return env.sleep_until(t);
        }
        return std::nullopt;
    }
};

template <class Sleeper>
inline constexpr bool is_timer_in = false;
template <class Environment, class Timer>
inline constexpr bool is_timer_in<timer_in<Environment, Timer>> = true;

/// A retry_environment with copies of an environment, for a call that outlasts the function that began it.
template <class Environment, class Sleeper = Environment>
struct owned_environment {
    explicit owned_environment(const Environment& env) : clock(env), sleeper(env), random(env) {}
    owned_environment(const Environment& env, Sleeper waits)
        : clock(env), sleeper(std::move(waits)), random(env) {}

    Environment clock;
    Sleeper sleeper;
    Environment random;
    no_budget& budget = endless_budget;
    no_observer& observer = nobody;
};

/// Returns the parts of a coroutine, with its timer if it has one.
template <class Environment>
auto awaiting_parts(const Environment& env) {
    return owned_environment<Environment>(env);
}
template <class Environment, class Timer>
auto awaiting_parts(const Environment& env, Timer timer) {
    return owned_environment<Environment, timer_in<Environment, Timer>>(env,
                                                                        {env, std::move(timer)});
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
