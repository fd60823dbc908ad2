// SPDX-License-Identifier: BSL-1.0
#if defined(__GNUC__) && !defined(__clang__)
// g++ 12 sees at -Og in std::stop_source what is not there.
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include <coterie/adapt/stop_token.hpp>
#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/retry_budget.hpp>

#include "retry/options_with.hpp"
#include "retry/scripted.hpp"
#include "support/assembled_environment.hpp"
#include "support/catch.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using retry::attempt;
using retry::deadline;
using retry::error_class;
using retry::failure;
using retry::stop_reason;
using test::script;

namespace {

constexpr steady_time start(1000s);
constexpr retry::exponential_backoff<retry::no_jitter> plain{
    .base = 1s, .cap = 20s, .jitter = retry::no_jitter{}};
constexpr retry::retry_policy<retry::exponential_backoff<retry::no_jitter>> policy{.backoff =
                                                                                       plain};

struct workbench {
    manual_steady_clock clock{start};
    manual_sleeper<manual_steady_clock> sleeper{clock};
    rng random{1};
    test::sleeper_environment<manual_steady_clock, manual_sleeper<manual_steady_clock>> env{
        clock, sleeper, random};
    retry::call_report report;

    auto run(const script& s, deadline until = {}) {
        const auto operation = [&](attempt a) {
            clock.advance(s[a.number - 1].takes);
            return test::play(s, a.number);
        };
        return adapt::with_retry(env, policy, operation, {.until = until, .report = &report});
    }
};

test::scripted_result unavailable() { return coterie::unexpected(error_class::transient); }

constexpr failure down(error_class::transient);

}  // namespace

TEST_CASE("what succeeds at once is called once") {
    workbench b;
    CHECK(b.run({{1s, {}}}) == 1);
    CHECK(b.sleeper.sleeps() == 0);
}

TEST_CASE("a failure is waited out") {
    workbench b;
    CHECK(b.run({{10ms, down}, {10ms, down}, {10ms, {}}}) == 3);
    CHECK(b.clock.now() == start + 30ms + 1s + 2s);
    CHECK(b.sleeper.sleeps() == 2);
}

TEST_CASE("the last error comes back, with the reason and the number of attempts") {
    workbench b;
    const script s(4, test::step{0s, failure(error_class::throttled, 5s)});
    const auto result = b.run(s);
    REQUIRE(!result.has_value());
    CHECK(result.error().what == error_class::throttled);
    CHECK(b.report.reason == stop_reason::attempts_exhausted);
    CHECK(b.report.attempts == 4);
    CHECK((b.clock.now() > start + 15s && b.clock.now() <= start + 18s));
}

TEST_CASE("an error that says that nothing was done does not hide an unknown outcome") {
    using enum error_class;
    retry::retry_policy idempotent = policy;
    idempotent.is_idempotent = true;
    // Returns the number of the attempt whose error comes back.
    const auto returned = [&](const std::vector<error_class>& classes) {
        workbench b;
        const auto fail = [](attempt a) -> expected<void, std::uint32_t> {
            return coterie::unexpected(a.number);
        };
        const auto classify = [&](std::uint32_t number) { return classes.at(number - 1); };
        return adapt::with_retry(b.env, idempotent, fail, classify).error();
    };
    CHECK(returned({transient, throttled, transient, transient}) == 4);
    CHECK(returned({ambiguous, transient, transient, transient}) == 1);
    CHECK(returned({transient, ambiguous, ambiguous, throttled}) == 2);
    CHECK(returned({ambiguous, refused}) == 1);
    CHECK(returned({ambiguous, transient, transient, ambiguous}) == 4);
    CHECK(returned({ambiguous, permanent}) == 2);
    CHECK(returned({ambiguous, cancelled}) == 2);
}

TEST_CASE("the operation knows its attempt and its deadline") {
    workbench b;
    std::vector<std::uint32_t> numbers;
    const deadline until(start + 1h);
    const auto operation = [&](attempt a) -> expected<void, error_class> {
        numbers.push_back(a.number);
        CHECK(a.until == until);
        if (a.number < 3) return coterie::unexpected(error_class::transient);
        return {};
    };
    const auto result = adapt::with_retry(b.env, policy, operation, {.until = until});
    CHECK(result.has_value());
    CHECK(numbers == std::vector<std::uint32_t>{1, 2, 3});
}

TEST_CASE("values and errors are moved, not copied") {
    workbench b;
    using pointer = std::unique_ptr<int>;
    auto result = adapt::with_retry(
        b.env, policy,
        [](attempt a) -> coterie::expected<pointer, pointer> {
            if (a.number == 1) return coterie::unexpected(pointer());
            return std::make_unique<int>(7);
        },
        [](const pointer&) { return error_class::transient; });
    REQUIRE(result.has_value());
    CHECK(**result == 7);
    result = adapt::with_retry(
        b.env, policy,
        [](attempt) -> coterie::expected<pointer, pointer> {
            return coterie::unexpected(std::make_unique<int>(8));
        },
        [](const pointer&) { return error_class::permanent; });
    CHECK(*result.error() == 8);
}

TEST_CASE("nothing is begun that cannot end in time") {
    workbench b;
    CHECK_FALSE(b.run(script(4, {100ms, down}), deadline(start + 2s)));
    CHECK(b.report.reason == stop_reason::deadline);
    CHECK(b.report.attempts == 2);
    CHECK(b.clock.now() == start + 1200ms);
}

TEST_CASE("the first attempt needs time before the deadline too") {
    const auto runs = [](deadline until, std::chrono::nanoseconds min_attempt_time) {
        workbench b;
        retry::concurrency_budget budget;
        test::decisions seen;
        bool has_run = false;
        const auto result = adapt::with_retry(
            b.env, {.min_attempt_time = min_attempt_time},
            [&]() -> expected<bool, error_class> { return has_run = true; },
            test::options_with(until, budget, seen, b.report));
        CHECK((budget.calls() == 0 && budget.retries() == 0));
        if (has_run) return true;
        CHECK(result.error() == error_class::refused);
        CHECK((b.report.reason == stop_reason::deadline && b.report.attempts == 0));
        CHECK(seen.lines == std::vector<std::string>{"0 refused: deadline would be exceeded"});
        return false;
    };
    CHECK(!runs(deadline(start - 1h), 0s));
    CHECK(!runs(deadline(start), 0s));
    CHECK(runs(deadline(start + 1ns), 0s));
    CHECK(!runs(deadline(start + 50ms - 1ns), 50ms));
    CHECK(runs(deadline(start + 50ms), 50ms));
    CHECK(runs({}, 1h));
}

TEST_CASE("a sleep that lasts beyond the deadline is the last") {
    struct oversleeper {
        manual_steady_clock* clock;
        bool sleep_until(steady_time t) const {
            clock->advance_to(t + 1h);
            return true;
        }
    };
    manual_steady_clock clock(start);
    oversleeper sleeper{&clock};
    rng random(1);
    retry::concurrency_budget budget;
    test::decisions seen;
    retry::call_report report;
    const auto options = test::options_with(deadline(start + 10s), budget, seen, report);
    const auto result = adapt::with_retry(test::sleeper_environment(clock, sleeper, random), policy,
                                          unavailable, options);
    CHECK(result.error().what == error_class::transient);
    CHECK((report.reason == stop_reason::deadline && report.attempts == 1));
    CHECK((budget.calls() == 0 && budget.retries() == 0));
    CHECK(seen.lines == std::vector<std::string>{"1 transient, again in 1000000000",
                                                 "1 transient: deadline would be exceeded"});
}

TEST_CASE("a cancelled sleep ends the call") {
    workbench b;
    b.sleeper.cancel();
    CHECK_FALSE(b.run({{0s, down}, {0s, {}}}));
    CHECK(b.report.reason == stop_reason::cancelled);
    CHECK(b.report.attempts == 1);
}

TEST_CASE("a budget that is spent ends calls at once") {
    workbench b;
    retry::token_budget budget;
    std::uint32_t attempts = 0;
    for (int i = 0; i < 20; ++i) {
        CHECK_FALSE(
            adapt::with_retry(b.env, policy, unavailable, test::options_with(budget, b.report)));
        attempts += b.report.attempts;
        CHECK(b.report.reason == (i == 0 ? stop_reason::attempts_exhausted : stop_reason::budget));
    }
    CHECK(attempts ==
          4 + 19);  // four failures, and the fifth leaves no more than half of the tokens
}

TEST_CASE("stop wakes a caller that sleeps for an hour", "[concurrent]") {
    constexpr retry::retry_policy<retry::constant_backoff<>> slow{.backoff =
                                                                      retry::constant_backoff{1h}};
    std::stop_source stop;
    std::jthread stopper([&] {
        std::this_thread::sleep_for(10ms);
        stop.request_stop();
    });
    retry::call_report report;
    const auto result = adapt::with_retry(adapt::stop_token_environment(stop.get_token()), slow,
                                          unavailable, {.report = &report});
    CHECK(result.error().what == error_class::transient);
    CHECK((report.reason == stop_reason::cancelled && report.attempts == 1));
}
