// SPDX-License-Identifier: BSL-1.0
#pragma once

// One table of scenarios for every form of a retried call, and a model of docs/retry.md and docs/overload.md.
//
// Asio's forms run on the real clock. So no result depends on how long something takes at most: `slow_after` is a
// nanosecond if attempts are to be slow, and very long otherwise.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_state.hpp>

#include "retry/scripted.hpp"  // IWYU pragma: export
#include "support/catch.hpp"

namespace coterie::test::calls {

/// What happens to an attempt, after a millisecond. The first four errors are values or listed exceptions.
enum class fate : std::uint8_t {
    success,
    unavailable,
    too_many_requests,
    timeout,
    not_found,
    unlisted_exception,
    cancelled,
    cancelled_after_deadline,
};

struct scenario {
    const char* name;
    std::vector<fate> attempts;
    bool is_slow = false;
    bool is_idempotent = false;
    bool cancels_backoff = false;
};

inline std::vector<scenario> scenarios() {
    using enum fate;
    return {
        {"a success", {success}},
        {"a slow success", {success}, true},
        {"an error, then a success", {unavailable, success}},
        {"slow errors, then a success", {unavailable, too_many_requests, success}, true},
        {"only errors", {unavailable, unavailable, unavailable, unavailable}},
        {"a normal response", {unavailable, not_found}},
        {"an unlisted exception", {unavailable, unlisted_exception}},
        {"a timeout", {timeout}},
        {"timeouts of an idempotent call", {timeout, timeout, success}, false, true},
        {"an early cancellation", {unavailable, cancelled}},
        {"a cancellation after slow_after", {cancelled}, true},
        {"a cancellation after the deadline", {cancelled_after_deadline}},
        {"a cancelled backoff", {unavailable}, false, false, true},
    };
}

struct listed_error {
    retry::error_class what;
};
struct not_found_error {};
struct unlisted_error {};

using response = coterie::expected<int, retry::error_class>;

/// Returns the result of an attempt as a value.
inline response respond(fate f) {
    switch (f) {
        case fate::success: return 1;
        case fate::unavailable: return coterie::unexpected(retry::error_class::transient);
        case fate::too_many_requests: return coterie::unexpected(retry::error_class::throttled);
        case fate::timeout: return coterie::unexpected(retry::error_class::ambiguous);
        case fate::not_found: return coterie::unexpected(retry::error_class::permanent);
        case fate::unlisted_exception: throw unlisted_error();
        default: return coterie::unexpected(retry::error_class::cancelled);
    }
}

/// Returns the result of an attempt, or throws its error.
inline int respond_or_throw(fate f) {
    if (f == fate::not_found) throw not_found_error();
    const response r = respond(f);
    if (!r.has_value()) throw listed_error{r.error()};
    return *r;
}

inline retry::error_class classify_value(retry::error_class e) { return e; }
inline retry::error_class classify_exception(const listed_error& e) { return e.what; }

/// What the forms are compared by. It is the observer of a call.
struct outcome {
    int attempts = 0;  // that reached the service
    std::vector<std::chrono::nanoseconds> delays;
    std::string end;

    void on_retry(std::uint32_t /*attempt*/, retry::error_class /*e*/,
                  std::chrono::nanoseconds delay) {
        delays.push_back(delay);
    }
    void on_stop(std::uint32_t /*attempt*/, retry::error_class /*e*/, retry::stop_reason r) {
        end = describe(r);
    }
    void on_success(std::uint32_t /*attempt*/) { end = "success"; }
    void on_destroyed(std::uint32_t /*attempt*/, retry::stop_reason r) {
        end += r == retry::stop_reason::permanent_error ? "exception" : "destroyed";
    }
};

/// A budget of one retry.
struct one_retry : retry::no_budget {
    bool is_spent = false;
    int calls_in_flight = 0;

    void on_call(steady_time /*now*/) { ++calls_in_flight; }
    void on_end(std::uint32_t /*attempts*/) { --calls_in_flight; }
    bool try_retry(steady_time /*now*/, retry::error_class /*e*/, std::uint32_t /*attempt*/) {
        const bool is_allowed = !is_spent;
        is_spent = true;
        return is_allowed;
    }
};

using policy_type = retry::retry_policy<retry::exponential_backoff<retry::no_jitter>>;

/// The first delay. One that is to be cancelled never ends by itself.
inline std::chrono::nanoseconds base_of(const scenario& s) {
    return s.cancels_backoff ? std::chrono::nanoseconds(std::chrono::hours(24))
                             : std::chrono::milliseconds(1);
}

/// The breaker opens at three calls, if half of them have failed or all were slow.
inline constexpr std::uint32_t breaker_calls = 3;

/// What a form cancels. An error of the class `cancelled` concerns only its attempt, and is a timeout after the deadline.
enum class cancels : std::uint8_t {
    attempt,
    call
};

/// Returns the outcome of a scenario by the manual, and the counts of a breaker.
inline outcome model(const scenario& s, cancels what, bool has_breaker, bool has_budget,
                     retry::call_tally& counts) {
    using enum retry::stop_reason;
    outcome o;
    const auto stop = [&](retry::stop_reason r) {
        o.end = describe(r);
        return o;
    };
    for (const fate f : s.attempts) {
        if (has_breaker && counts.calls >= breaker_calls) return stop(refused);
        ++o.attempts;
        if (f != fate::cancelled || s.is_slow) {
            const bool is_good = f == fate::success || f == fate::not_found || f == fate::cancelled;
            counts = {counts.calls + 1, counts.failures + (is_good ? 0U : 1U),
                      counts.slow + (s.is_slow ? 1U : 0U)};
        }
        if (f == fate::success) o.end = "success";
        if (f == fate::unlisted_exception) o.end = "exception";
        if (!o.end.empty()) return o;
        if (f == fate::cancelled_after_deadline && what == cancels::attempt)
            return stop(not_idempotent);
        if (f == fate::cancelled || f == fate::cancelled_after_deadline) return stop(cancelled);
        if (f == fate::not_found) return stop(permanent_error);
        if (f == fate::timeout && !s.is_idempotent) return stop(not_idempotent);
        if (o.attempts == 4) return stop(attempts_exhausted);
        if (has_budget && o.attempts == 2) return stop(budget);
        o.delays.push_back(base_of(s) * (1 << (o.attempts - 1)));
    }
    return stop(cancelled);
}

/// Runs each scenario as `form(scenario, policy, gates, budget, outcome)`, with and without a breaker and a budget.
inline void check_form(cancels what, const auto& form) {
    for (const scenario& s : scenarios()) {
        const policy_type policy{.backoff = {.base = base_of(s)}, .is_idempotent = s.is_idempotent};
        for (const bool has_breaker : {false, true}) {
            for (const bool has_budget : {false, true}) {
                INFO(s.name << (has_breaker ? ", with a breaker" : "")
                            << (has_budget ? ", with a budget" : ""));
                const std::chrono::nanoseconds never = std::chrono::hours(1000);
                retry::circuit_breaker<> breaker(
                    {.slow_after = s.is_slow ? std::chrono::nanoseconds(1) : never,
                     .minimum_calls = breaker_calls,
                     .open_for = never});
                one_retry budget;
                retry::no_budget endless;
                outcome seen;
                const auto run = [&](const auto& gates) {
                    has_budget ? form(s, policy, gates, budget, seen)
                               : form(s, policy, gates, endless, seen);
                };
                has_breaker ? run(retry::pipeline{retry::breaker_gate{breaker}})
                            : run(retry::pipeline<>());

                retry::call_tally counts{};
                const outcome expected = model(s, what, has_breaker, has_budget, counts);
                CHECK(seen.attempts == expected.attempts);
                CHECK(seen.delays == expected.delays);
                CHECK(seen.end == expected.end);
                CHECK(breaker.tally(steady_time()) == (has_breaker ? counts : retry::call_tally{}));
                CHECK(budget.calls_in_flight == 0);
            }
        }
    }
}

}  // namespace coterie::test::calls
