// SPDX-License-Identifier: BSL-1.0

// Each form of a retried call in an environment.

#include <chrono>
#include <cstdint>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_state.hpp>

#include "retry/tasks.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours;

namespace {

using response = expected<int, retry::error_class>;

// Attempts begin after 0, 7, 14, 21 and 28 hours. The sixth would begin after the deadline of 30 hours.
constexpr retry::retry_policy<retry::constant_backoff<>> policy{.backoff = {hours(7)},
                                                                .max_attempts = 100};

response unavailable() { return coterie::unexpected(retry::error_class::transient); }
test::task<response> await_unavailable() { co_return unavailable(); }

/// Takes the steps of a call whose attempts all fail.
void fail_each_attempt(auto call, const auto& env) {
    while (call.begin_attempt()) {
        if (const auto next = call.on_error(503, retry::error_class::transient))
            env.sleep_until(*next);
    }
}

}  // namespace

TEMPLATE_TEST_CASE("each form of a call meets its deadline in the time of an environment", "",
                   test_environment, any_environment) {
    const test_environment held(1);
    const TestType& env = held;
    test::event_loop loop;
    retry::call_report report;
    const retry::retry_options<> options{.until = retry::deadline::in(hours(30), env.now()),
                                         .report = &report};
    SECTION("with_retry") { CHECK_FALSE(adapt::with_retry(env, policy, unavailable, options)); }
    SECTION("retry_async") {
        CHECK_FALSE(retry::retry_async<test::task, response>(retry::timer_environment{loop, env},
                                                             policy, await_unavailable, options)
                        .result());
    }
    SECTION("start") { fail_each_attempt(retry::pipeline<>().start(env, policy, options), env); }
    CHECK(report.reason == retry::stop_reason::deadline);
    CHECK(report.attempts == 5);
    CHECK(held.elapsed() == hours(28));
    CHECK(loop.timers() == 0);
}

TEST_CASE("the seed of an environment decides the jitter") {
    const auto time_of_call = [](std::uint64_t seed) {
        const test_environment env(seed);
        CHECK_FALSE(adapt::with_retry(env, {}, unavailable));
        return env.elapsed();
    };
    const auto first = time_of_call(1);
    CHECK(time_of_call(1) == first);
    CHECK(time_of_call(2) != first);
}

TEST_CASE("each form takes a policy and options in braces") {
    const test_environment env(1);
    retry::call_report report;
    SECTION("with_retry") {
        CHECK_FALSE(adapt::with_retry(env, {.max_attempts = 7}, unavailable, {.report = &report}));
    }
    SECTION("retry_async") {
        CHECK_FALSE(retry::retry_async<test::task, response>(env, {.max_attempts = 7},
                                                             await_unavailable, {.report = &report})
                        .result());
    }
    SECTION("retry_async with a class") {
        CHECK_FALSE(retry::retry_async<test::task, response>(
                        env, {.max_attempts = 7}, await_unavailable, retry::error_class::throttled,
                        {.report = &report})
                        .result());
    }
    SECTION("start") {
        fail_each_attempt(retry::pipeline<>().start(env, {.max_attempts = 7}, {.report = &report}),
                          env);
    }
    SECTION("start on the machine") {
        fail_each_attempt(retry::pipeline<>().start({.max_attempts = 7}, {.report = &report}), env);
    }
    CHECK(report.attempts == 7);
}

TEST_CASE("a coroutine on the machine awaits its timer, and does not block") {
    test::event_loop loop;
    retry::call_report report;
    const auto check = [&](const auto& env) {
        const auto call = retry::retry_async<test::task, response>(env, policy, await_unavailable,
                                                                   {.report = &report});
        REQUIRE(loop.timers() == 1);
        CHECK(loop.next_timer() > steady_clock::now() + hours(6));
        loop.cancel_all();
        REQUIRE(call.is_done());
        CHECK(report.reason == retry::stop_reason::cancelled);
    };
    check(retry::timer_environment{loop});
    check(retry::timer_environment{loop, any_environment()});
}
