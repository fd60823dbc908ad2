// SPDX-License-Identifier: BSL-1.0
#pragma once

// Random scripts with timeouts and cancellations for every form of a retried call, and a model of docs/retry.md.
//
// All times are a few milliseconds, so that an attempt often ends exactly at its timeout or at the deadline.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/retry_policy.hpp>

#include "support/assembled_environment.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace coterie::test::scripts {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

/// When the caller cancels the whole call. A form can play a value and those before it.
enum class cancellation : std::uint8_t {
    never,
    in_flight,
    in_backoff
};

/// What happens to one attempt.
struct step {
    milliseconds takes{};
    std::errc error{};
    /// Whether a timer cancels the attempt once its `remaining` has passed.
    bool has_timer = false;
    cancellation cancelled = cancellation::never;

    /// Returns how long the attempt takes, and its error.
    [[nodiscard]] std::pair<nanoseconds, std::errc> play(nanoseconds remaining) const {
        if (has_timer && takes >= remaining) return {remaining, std::errc::operation_canceled};
        return {takes, error};
    }
};

struct script {
    retry::retry_policy<retry::constant_backoff<>> policy;
    std::vector<step> steps;
};

/// What the forms are compared by. The times count from the start of the call.
struct history {
    std::vector<nanoseconds> starts;
    nanoseconds end{};
    bool has_succeeded = false;
    bool may_be_done = false;
    /// The error that the call returns; empty if it made no attempt.
    std::optional<std::errc> error;
};

inline script draw_script(rng& random, cancellation latest) {
    const auto below = [&](std::uint64_t bound) { return uniform_below(random, bound); };
    const auto time = [&](std::int64_t least, std::int64_t most) {
        return milliseconds(uniform_between(random, least, most));
    };
    const auto limit = [&](std::int64_t least, std::int64_t most) {
        return below(3) == 0 ? nanoseconds(no_limit) : time(least, most);
    };
    script drawn;
    drawn.policy.backoff.delay = time(0, 3);
    drawn.policy.max_attempts = 1 + static_cast<std::uint32_t>(below(6));
    drawn.policy.is_idempotent = below(3) != 0;
    drawn.policy.total_time = limit(0, 30);
    drawn.policy.attempt_timeout = limit(1, 5);

    using enum std::errc;
    constexpr std::array errors{
        connection_refused, connection_refused, connection_refused, address_in_use,    timed_out,
        connection_reset,   operation_canceled, operation_canceled, permission_denied, std::errc()};
    drawn.steps.resize(drawn.policy.max_attempts);
    for (step& next : drawn.steps) {
        next.takes = time(0, 6);
        next.error = errors.at(below(errors.size()));
        next.has_timer = below(2) == 0;
        if (below(6) == 0) next.cancelled = std::min(cancellation(1 + below(2)), latest);
        if (next.cancelled == cancellation::in_flight) next.error = operation_canceled;
    }
    return drawn;
}

/// Returns the history of a script by the manual.
inline history model(const script& played) {
    const auto& policy = played.policy;
    history h;
    if (policy.total_time == nanoseconds(0)) return h;
    std::optional<std::errc> first_unknown;
    for (const step& next : played.steps) {
        h.starts.push_back(h.end);
        const nanoseconds remaining = std::min(policy.total_time - h.end, policy.attempt_timeout);
        const auto [took, error] = next.play(remaining);
        h.end += took;
        h.has_succeeded = error == std::errc();

        using enum std::errc;
        const bool is_cancelled = error == operation_canceled;
        const bool is_timeout =
            error == timed_out || error == connection_reset || (is_cancelled && took >= remaining);
        const bool is_unsent = error == connection_refused || error == address_in_use;
        if ((is_cancelled || is_timeout) && !first_unknown) first_unknown = error;
        h.may_be_done = first_unknown.has_value();
        h.error = is_unsent ? first_unknown.value_or(error) : error;
        const bool is_retryable = is_unsent || (is_timeout && policy.is_idempotent);
        if (!is_retryable || next.cancelled != cancellation::never) break;
        if (h.starts.size() == policy.max_attempts) break;
        if (h.end + policy.backoff.delay >= policy.total_time) break;
        h.end += policy.backoff.delay;
    }
    return h;
}

using response = expected<int, std::error_code>;

/// The service of one call. It is also the sleeper, which a cancellation ends as a stop token does.
struct player {
    explicit player(const script& played) : policy(played.policy), steps(played.steps) {}

    /// Begins the next step. Returns: how long it takes, and its error.
    std::pair<nanoseconds, std::errc> begin(retry::attempt attempt, nanoseconds now) {
        const step& next = steps.at(seen.starts.size());
        seen.starts.push_back(now);
        cancelled = next.cancelled;
        return next.play(attempt.remaining);
    }
    response respond(retry::attempt attempt) {
        const auto [takes, error] = begin(attempt, env.elapsed());
        env.advance(takes);
        if (cancelled == cancellation::in_flight) on_cancelled();
        seen.has_succeeded = error == std::errc();
        if (seen.has_succeeded) return 1;
        return coterie::unexpected(std::make_error_code(error));
    }
    int respond_or_throw(retry::attempt attempt) {
        const response result = respond(attempt);
        if (!result.has_value()) throw std::system_error(result.error());
        return *result;
    }
    bool sleep_until(steady_time t) const {
        return cancelled == cancellation::never && env.sleep_until(t);
    }

    /// Returns an environment whose waits a cancellation ends.
    [[nodiscard]] auto environment() { return sleeper_environment(env, *this, random); }

    const retry::retry_policy<retry::constant_backoff<>>& policy;
    const std::vector<step>& steps;
    test_environment env{1};
    rng random{1};
    cancellation cancelled = cancellation::never;
    std::function<void()> on_cancelled = [] {};
    retry::call_report report;
    history seen;
};

/// Returns the error of a result, or 0.
inline std::errc code_of(const response& result) {
    return result.has_value() ? std::errc() : std::errc(result.error().value());
}

/// Plays many scripts as `form(player)`, which writes the player's report, and compares each with the model.
///
/// A form that has a result returns it as a std::errc.
inline void check_scripts(cancellation latest, const auto& form) {
    rng random(test::seed(), "scripts");
    for (int number = 0; number < 2000; ++number) {
        const script played = draw_script(random, latest);
        const history expected = model(played);
        player service(played);
        INFO("script " << number);
        if constexpr (std::is_void_v<decltype(form(service))>) {
            form(service);
        } else {
            // That is the error of a call whose deadline allows no attempt.
            REQUIRE(form(service) == expected.error.value_or(std::errc::timed_out));
        }
        REQUIRE(service.seen.starts == expected.starts);
        REQUIRE(service.env.elapsed() == expected.end);
        REQUIRE(service.seen.has_succeeded == expected.has_succeeded);
        REQUIRE(service.report.attempts == expected.starts.size());
        REQUIRE(service.report.may_be_done == expected.may_be_done);
    }
}

}  // namespace coterie::test::scripts
