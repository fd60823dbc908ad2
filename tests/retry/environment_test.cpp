// SPDX-License-Identifier: BSL-1.0

// Each form of a retried call in an environment.

#include <chrono>
#include <cstdint>
#include <string>
#include <system_error>

#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_call.hpp>
#include <coterie/retry/retry_state.hpp>

#include "retry/tasks.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours;

namespace {

using response = expected<int, int>;

// Attempts begin after 0, 7, 14, 21 and 28 hours. The sixth would begin after the deadline of 30 hours.
constexpr retry::retry_policy<retry::constant_backoff<>> policy{.backoff = {hours(7)},
                                                                .max_attempts = 100};

response unavailable(retry::attempt) { return coterie::unexpected(503); }
test::task<response> await_unavailable(retry::attempt a) { co_return unavailable(a); }
retry::failure transient(int) { return retry::error_class::transient; }

struct timer_of {
    test::event_loop* loop;
    [[nodiscard]] auto sleep_until(steady_time t) const { return loop->sleep_until(t); }
};

}  // namespace

TEST_CASE("each form of a call meets its deadline in the time of an environment") {
    const test_environment env(1);
    const auto until = retry::deadline::in(hours(30), env.now());
    const retry::pipeline<> gates;
    const auto check = [](const auto& result) {
        CHECK(result.error().reason == retry::stop_reason::deadline);
        CHECK(result.error().attempts == 5);
    };
    SECTION("retry_call") { check(retry::retry_call(policy, until, env, unavailable, transient)); }
    SECTION("call") { check(gates.call(policy, until, env, unavailable, transient)); }
    SECTION("retry_async") {
        check(retry::retry_async<test::task, response>(policy, until, env, await_unavailable,
                                                       transient)
                  .result());
    }
    SECTION("call_async") {
        check(
            gates.call_async<test::task, response>(policy, until, env, await_unavailable, transient)
                .result());
    }
    SECTION("start") {
        auto call = gates.start(policy, until, test_environment(env));
        while (call.begin_attempt()) {
            if (const auto next = call.on_error(503, transient(503))) env.sleep_until(*next);
        }
    }
    CHECK(env.elapsed() == hours(28));
}

TEST_CASE("the seed of an environment decides the jitter") {
    const auto time_of_call = [](std::uint64_t seed) {
        const test_environment env(seed);
        CHECK_FALSE(retry::retry_call(retry::retry_policy<>(), {}, env, unavailable, transient)
                        .has_value());
        return env.elapsed();
    };
    const auto first = time_of_call(1);
    CHECK(time_of_call(1) == first);
    CHECK(time_of_call(2) != first);
}

TEST_CASE("each form takes a policy in braces") {
    const test_environment env(1);
    const retry::retry_environment here{env, env, env};
    const retry::pipeline<> gates;
    const auto check = [](const auto& result) { CHECK(result.error().attempts == 7); };
    check(retry::retry_call({.max_attempts = 7}, {}, env, unavailable, transient));
    check(retry::retry_call({.max_attempts = 7}, {}, here, unavailable, transient));
    check(gates.call({.max_attempts = 7}, {}, env, unavailable, transient));
    check(gates.call({.max_attempts = 7}, {}, here, unavailable, transient));

    const auto check_task = [&](const auto& task) { check(task.result()); };
    check_task(retry::retry_async<test::task, response>({.max_attempts = 7}, {}, env,
                                                        await_unavailable, transient));
    check_task(gates.call_async<test::task, response>({.max_attempts = 7}, {}, env,
                                                      await_unavailable, transient));
    check_task(retry::retry_async<test::task, response>({.max_attempts = 7}, {}, here,
                                                        await_unavailable, transient));
    check_task(gates.call_async<test::task, response>({.max_attempts = 7}, {}, here,
                                                      await_unavailable, transient));

    const auto check_steps = [&](auto& call) {
        while (call.begin_attempt()) {
            if (const auto next = call.on_error(503, transient(503))) env.sleep_until(*next);
        }
        CHECK(call.current().number == 7);
    };
    auto tested = gates.start({.max_attempts = 7}, {}, env);
    auto own = gates.start({.max_attempts = 7}, {}, here);
    check_steps(tested);
    check_steps(own);
}

TEST_CASE("each form takes an any_environment first, and waits in the time of its test") {
    const test_environment held(1);
    const any_environment env = held;
    const auto until = retry::deadline::in(hours(30), env.now());
    const retry::pipeline<> gates;
    test::event_loop loop;
    const auto check = [](const auto& result) { CHECK(result.error().attempts == 5); };
    SECTION("retry_call") { check(retry::retry_call(env, policy, until, unavailable, transient)); }
    SECTION("call") { check(gates.call(env, policy, until, unavailable, transient)); }
    SECTION("retry_async") {
        check(retry::retry_async<test::task, response>(env, policy, until, await_unavailable,
                                                       transient, timer_of{&loop})
                  .result());
    }
    SECTION("call_async") {
        check(gates
                  .call_async<test::task, response>(env, policy, until, await_unavailable,
                                                    transient, timer_of{&loop})
                  .result());
    }
    SECTION("start") {
        auto call = gates.start(env, policy, until);
        while (call.begin_attempt()) {
            if (const auto next = call.on_error(503, transient(503))) env.sleep_until(*next);
        }
    }
    CHECK(held.elapsed() == hours(28));
    CHECK(loop.timers() == 0);
}

TEST_CASE("a coroutine on the machine awaits its timer, and does not block") {
    test::event_loop loop;
    const auto call = retry::retry_async<test::task, response>(
        any_environment(), policy, {}, await_unavailable, transient, timer_of{&loop});
    REQUIRE(loop.timers() == 1);
    CHECK(loop.next_timer() > steady_clock::now() + hours(6));
    loop.cancel_all();
    REQUIRE(call.is_done());
    CHECK(call.result().error().reason == retry::stop_reason::cancelled);
}

TEST_CASE("the exception of a failed call names the last error, and why the call has ended") {
    const test_environment env(1);
    const auto failing = []<class Error>(const Error& error) {
        return [error](retry::attempt) { return expected<int, Error>(unexpect, error); };
    };
    const auto always = [](const auto&) -> retry::failure { return retry::error_class::transient; };
    const retry::retry_policy<> twice{.max_attempts = 2};
    const std::string ending =
        std::string(" (") + describe(retry::stop_reason::attempts_exhausted) + " after 2 attempts)";
    const auto timed_out = std::make_error_code(std::errc::timed_out);

    CHECK_THROWS_WITH(retry::retry_call(env, twice, {}, failing(503), always).value(),
                      "503" + ending);
    CHECK_THROWS_WITH(retry::retry_call(env, twice, {}, failing(timed_out), always).value(),
                      timed_out.message() + ending);
    CHECK_THROWS_WITH(
        retry::pipeline<>().call(env, twice, {}, failing(std::string("a\nb")), always).value(),
        "a\\nb" + ending);
}
