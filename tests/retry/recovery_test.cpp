// SPDX-License-Identifier: BSL-1.0

// After an outage, each gate lets all calls pass again within the time that docs/overload.md states. All options are
// defaults, unless a case names one.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <list>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "retry/options_with.hpp"
#include "retry/tasks.hpp"
#include "support/assembled_environment.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

constexpr milliseconds interval(100);  // between two calls
constexpr steady_time start(seconds(1000));

using response = coterie::expected<int, retry::error_class>;

struct awaited_response : test::event_loop::waiting {
    response result;
    [[nodiscard]] response await_resume() const { return result; }
};

/// Makes calls that fail with `outage` for ten minutes, and then succeed for 30. Each takes `latency`.
///
/// Returns: how long after the outage the last call was refused.
std::chrono::nanoseconds recovery_time(const auto& gates, retry::error_class outage,
                                       milliseconds latency, std::uint64_t seed = 1) {
    test::event_loop loop;
    rng random(seed);
    const retry::retry_policy policy{.max_attempts = 1};
    const steady_time healthy = start + minutes(10);
    const auto operation = [&](retry::attempt) {
        const steady_time now = loop.clock.now();
        return awaited_response{{&loop, now + latency},
                                now < healthy ? response(coterie::unexpect, outage) : 1};
    };
    const auto begin = [&] {
        return retry::retry_async<test::task, response>(test::environment_of(loop, random), policy,
                                                        operation, test::options_with(gates));
    };
    std::list<decltype(begin())> in_flight;
    steady_time last_refusal = steady_time::min();
    for (steady_time now = start; now < healthy + minutes(30); now += interval) {
        // All calls take equally long, so they end in order.
        while (!in_flight.empty() && loop.next_timer() <= now) {
            loop.run_one();
            in_flight.pop_front();
        }
        loop.clock.advance_to(now);
        in_flight.push_back(begin());
        if (!in_flight.back().is_done()) continue;
        in_flight.pop_back();
        last_refusal = now;
    }
    REQUIRE(last_refusal > start);
    return std::max(last_refusal, healthy) - healthy;
}

retry::error_class any_outage() {
    return GENERATE(retry::error_class::transient, retry::error_class::throttled,
                    retry::error_class::ambiguous);
}

}  // namespace

TEMPLATE_TEST_CASE("a breaker recovers within open_for and two rounds of probes", "",
                   retry::circuit_breaker<>, retry::atomic_circuit_breaker<retry::time_window>) {
    const retry::error_class outage = any_outage();
    for (const seconds latency : {seconds(1), seconds(90), seconds(240)}) {
        TestType breaker({.slow_after = minutes(5)});
        const auto round = latency + 10 * interval;
        CHECK(recovery_time(retry::pipeline{retry::breaker_gate{breaker}}, outage, latency) <=
              seconds(60) + 2 * round);
    }
}

// After a total outage a throttle sends one of the 1,200 calls of a window. With k = 2, the accepted calls then grow by a
// factor of e^1.5 in each window, so 600 of them take 4.3 windows. The first one comes at random, after about one window.
TEST_CASE("a throttle recovers within six windows as a rule, and within twelve at worst") {
    std::vector<std::chrono::nanoseconds> times;
    for (std::uint64_t seed = 1; seed <= 9; ++seed) {
        retry::adaptive_throttle throttle;
        const retry::pipeline gates{retry::throttle_gate{throttle}};
        times.push_back(
            recovery_time(gates, retry::error_class::throttled, milliseconds(50), seed));
    }
    std::ranges::sort(times);
    CHECK(times[4] <= minutes(12));
    CHECK(times.back() <= minutes(24));
}

TEST_CASE("a concurrency limit regains one place for each round of calls") {
    const auto outage = GENERATE(retry::error_class::throttled, retry::error_class::ambiguous);
    retry::concurrency_limit limit;
    const seconds latency(3);
    const std::int64_t needed = latency / interval;
    // One more round is for the calls in flight. The limit is rounded down, which costs up to ln(needed) rounds.
    CHECK(recovery_time(retry::pipeline{retry::concurrency_gate{limit}}, outage, latency) <=
          (needed + 5) * latency);
}

TEST_CASE("a rate limit recovers as soon as it has a token") {
    retry::token_bucket bucket({.per_second = 10, .burst = 5}, start);
    while (bucket.try_take(start)) {
    }
    test::event_loop loop;
    rng random(1);
    const retry::retry_policy policy;
    const auto passes = [&] {
        return retry::pipeline{retry::rate_gate{bucket}}
            .start(test::clock_environment(loop.clock, random), policy)
            .begin_attempt();
    };
    for (int refused = 0; refused < 1000; ++refused) REQUIRE(!passes());
    loop.clock.advance(interval);
    CHECK(passes());
}

TEST_CASE("all gates together recover within the sum of their times") {
    retry::circuit_breaker<> breaker;
    retry::adaptive_throttle throttle;
    retry::token_bucket bucket({.per_second = 20, .burst = 5}, start);
    retry::concurrency_limit limit;
    const retry::pipeline gates{retry::breaker_gate{breaker}, retry::throttle_gate{throttle},
                                retry::rate_gate{bucket}, retry::concurrency_gate{limit}};
    CHECK(recovery_time(gates, any_outage(), seconds(1)) <=
          seconds(64) + minutes(24) + seconds(15));
}
