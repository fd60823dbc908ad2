// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <system_error>
#include <vector>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/retry_state.hpp>

#include "retry/scripted.hpp"
#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using retry::stop_reason;
using std::chrono::hours;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

using doubling = retry::exponential_backoff<retry::no_jitter>;
using exact_policy = retry::retry_policy<doubling>;

constexpr doubling quick{.base = seconds(1), .cap = seconds(8)};
constexpr doubling slow{.base = seconds(30), .cap = seconds(90)};

struct own_backoff {
    using state_type = int;
    nanoseconds next(int&, auto&) const { return delay; }
    friend bool operator==(const own_backoff&, const own_backoff&) = default;

    nanoseconds delay;
};

/// The `==` of its base class does not see the floor.
struct floored_backoff : doubling {
    nanoseconds next(state_type& state, auto& random) const {
        return floor + doubling::next(state, random);
    }

    nanoseconds floor{};
};

template <class Backoff = doubling>
expected<nanoseconds, stop_reason> throttled_wait(const retry::retry_policy<Backoff>& policy,
                                                  std::optional<nanoseconds> asked = {}) {
    retry::retry_state call(policy, steady_time());
    const auto at = call.on_failure(steady_time(), error_class::throttled, asked, rng(1));
    if (!at) return coterie::unexpected(at.error());
    return at->time_since_epoch();
}

/// Returns the wait after each attempt, which fails after the given time. Both are in seconds.
std::vector<int> waits_after(const exact_policy& policy, const std::vector<int>& lengths) {
    steady_time now;
    retry::retry_state call(policy, now);
    std::vector<int> waits;
    for (const int length : lengths) {
        const steady_time failed = now + seconds(length);
        now = call.on_failure(failed, error_class::transient, {}, rng(1)).value();
        waits.push_back(static_cast<int>((now - failed) / seconds(1)));
    }
    return waits;
}

}  // namespace

TEST_CASE("throttled follows each later backoff, also in a copy") {
    const auto check = []<class Backoff>(const Backoff& first, const Backoff& later) {
        const retry::retry_policy<Backoff> shared{.backoff = first};
        auto copy = shared;
        copy.backoff = later;
        CHECK(throttled_wait(copy) == throttled_wait<Backoff>({.backoff = later}));
        CHECK(throttled_wait(copy) != throttled_wait(shared));
    };
    check(quick, slow);
    check(retry::constant_backoff<>{.delay = seconds(1)}, {.delay = hours(1)});
    check(retry::linear_backoff<>{.base = seconds(1)}, {.base = hours(1)});
    check(retry::decorrelated_jitter{.base = seconds(1)}, {.base = hours(1)});
    check(own_backoff{seconds(1)}, {hours(1)});
}

TEST_CASE("a throttled backoff that was set stays, even if it equals the first backoff") {
    exact_policy policy{.backoff = slow};
    SECTION("at construction") { policy = {.backoff = slow, .throttled = slow}; }
    SECTION("by assignment") { policy.throttled = policy.backoff; }
    SECTION("by one field") { policy.throttled.base = seconds(30); }
    policy.backoff = quick;
    CHECK(throttled_wait(policy) == seconds(30));
}

TEST_CASE("a throttled backoff of your own stays, even if it equals the default of its type") {
    floored_backoff floored;
    floored.floor = seconds(5);
    CHECK(throttled_wait<floored_backoff>({.backoff = {quick}, .throttled = floored}) ==
          seconds(5) + std::chrono::milliseconds(100));
    CHECK(throttled_wait<own_backoff>({.backoff = {hours(1)}, .throttled = own_backoff{}}) ==
          seconds(0));
}

TEST_CASE("an attempt gets the least of its timeout and the time that is left") {
    const exact_policy policy{
        .backoff = quick, .total_time = seconds(10), .attempt_timeout = seconds(6)};
    retry::retry_state call(policy, steady_time());
    CHECK(call.remaining() == seconds(6));
    REQUIRE(call.on_failure(steady_time(seconds(6)), error_class::transient, {}, rng(1)));
    CHECK(call.remaining() == seconds(3));
}

TEST_CASE("a policy is valid once its invalid backoff is replaced") {
    exact_policy policy{.backoff = {.base = seconds(0)}};
    policy.backoff = quick;
    CHECK(policy.find_bad() == nullptr);
}

TEST_CASE("a server cannot impose more than max_retry_after") {
    exact_policy policy{.backoff = quick, .retry_after_spread = 0};
    CHECK(throttled_wait(policy, hours(1)) == hours(1));
    CHECK(throttled_wait(policy, seconds(3601)) == coterie::unexpected(stop_reason::pushback));
    CHECK(throttled_wait(policy, no_limit) == coterie::unexpected(stop_reason::pushback));

    SECTION("without the limit") {
        policy.max_retry_after = no_limit;
        CHECK(throttled_wait(policy, hours(5)) == hours(5));
    }
    SECTION("a wait that the policy cuts short is within the limit") {
        policy.max_retry_after_excess = seconds(5);
        CHECK(throttled_wait(policy, hours(5)) == seconds(6));
    }
    SECTION("a wait within the backoff imposes nothing") {
        policy.backoff = {.base = hours(6)};
        CHECK(throttled_wait(policy, hours(5)) == hours(6));
    }
    SECTION("a wait that just fits the deadline is limited too") {
        policy.min_attempt_time = hours(1);
        policy.total_time = hours(6);
        CHECK(throttled_wait(policy, hours(5)) == coterie::unexpected(stop_reason::pushback));
    }
    SECTION("the deadline is the first reason") {
        policy.total_time = hours(2);
        CHECK(throttled_wait(policy, hours(5)) == coterie::unexpected(stop_reason::deadline));
    }
}

TEST_CASE("a hedged call gives up on a wait beyond max_retry_after") {
    retry::hedge_budget budget;
    retry::hedge_state patient({}, steady_time(), {}, budget);
    CHECK(patient.on_failure(steady_time(), error_class::throttled, hours(1)));
    retry::hedge_state lost({}, steady_time(), {}, budget);
    CHECK_FALSE(lost.on_failure(steady_time(), error_class::throttled, seconds(3601)));
}

TEST_CASE("a call ends with its total time or its deadline, and reports the server's wish") {
    const test_environment env(1);
    const exact_policy policy{
        .backoff = quick, .max_attempts = retry::unlimited_attempts, .total_time = seconds(10)};
    std::vector<nanoseconds> remaining;
    const auto fail = [&](retry::attempt a) -> test::scripted_result {
        remaining.push_back(a.remaining);
        return coterie::unexpected(retry::failure(error_class::throttled, nanoseconds(5)));
    };

    retry::call_report report;
    const auto attempts_within = [&](nanoseconds time) {
        const auto until = retry::deadline::in(time, env.now());
        CHECK_FALSE(adapt::with_retry(env, policy, fail, {.until = until, .report = &report}));
        CHECK(report.reason == stop_reason::deadline);
        return report.attempts;
    };
    CHECK(attempts_within(no_limit) == 4);
    CHECK(report.retry_after == nanoseconds(5));
    CHECK(remaining == std::vector<nanoseconds>{seconds(10), seconds(9), seconds(7), seconds(3)});
    CHECK(attempts_within(seconds(2)) == 2);
    CHECK(attempts_within(hours(2)) == 4);
}

TEST_CASE("with unlimited attempts, a call outlasts an outage of most of its total time") {
    // Without the shortened wait, a fifth of these calls would give up, and some would start an attempt too late.
    const retry::retry_policy<> policy{.max_attempts = retry::unlimited_attempts,
                                       .total_time = seconds(10)};
    const nanoseconds outage = GENERATE(seconds(5), seconds(8));
    for (std::uint64_t seed = 0; seed < 1000; ++seed) {
        const test_environment env(seed);
        const auto connect = [&](retry::attempt a) {
            if (env.elapsed() < outage) return std::errc::connection_refused;
            return a.remaining < seconds(1) ? std::errc::timed_out : std::errc();
        };
        REQUIRE(adapt::with_retry(env, policy, connect) == std::errc());
    }
}

TEST_CASE("only an unlimited call shortens a wait, only once, and never one for the server") {
    exact_policy policy{.backoff = slow,
                        .max_attempts = retry::unlimited_attempts,
                        .min_attempt_time = seconds(2),
                        .total_time = seconds(13)};
    const auto too_late = coterie::unexpected(stop_reason::deadline);
    const auto first_wait = [&](error_class e, std::optional<nanoseconds> asked = {}) {
        return retry::retry_state(policy, steady_time()).on_failure({}, e, asked, rng(1));
    };

    std::set<steady_time> starts;
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        retry::retry_state call(policy, steady_time());
        const steady_time at = call.on_failure({}, error_class::transient, {}, rng(seed)).value();
        CHECK((at >= steady_time(seconds(9)) && at <= steady_time(seconds(10))));
        CHECK(call.on_failure(at, error_class::transient, {}, rng(seed)) == too_late);
        starts.insert(at);
    }
    CHECK(starts.size() == 100);

    CHECK(first_wait(error_class::throttled) == too_late);
    CHECK(first_wait(error_class::transient, seconds(12)) == too_late);
    SECTION("a limit of attempts") { policy.max_attempts = 1000; }
    SECTION("no time to spare") { policy.total_time = seconds(3); }
    SECTION("an attempt that needs all time") { policy.min_attempt_time = no_limit; }
    CHECK(first_wait(error_class::transient) == too_late);
}

TEST_CASE("the backoff starts anew after a healthy attempt") {
    const std::vector lengths{0, 0, 599, 600, 0, 86'400, 0};
    CHECK(waits_after({.backoff = quick, .max_attempts = retry::unlimited_attempts}, lengths) ==
          std::vector{1, 2, 4, 1, 2, 1, 2});
    CHECK(waits_after({.backoff = quick, .max_attempts = 9, .healthy_after = hours(1)}, lengths) ==
          std::vector{1, 2, 4, 8, 8, 1, 2});
    CHECK(waits_after({.backoff = quick, .max_attempts = 9}, lengths) ==
          std::vector{1, 2, 4, 8, 8, 8, 8});
}

TEST_CASE("a long backoff is no healthy period") {
    CHECK(waits_after({.backoff = slow, .max_attempts = 9, .healthy_after = seconds(1)},
                      {0, 0, 0, 0}) == std::vector{30, 60, 90, 90});
}
