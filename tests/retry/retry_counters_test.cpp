// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/retry/retry_counters.hpp>

#include <chrono>
#include <optional>
#include <thread>
#include <vector>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

#include "retry/options_with.hpp"
#include "retry/scripted.hpp"  // IWYU pragma: keep
#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using retry::retry_counters;
using retry::stop_reason;
using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

constexpr retry::retry_policy<retry::constant_backoff<retry::no_jitter>> counted_policy{
    .backoff = retry::constant_backoff<retry::no_jitter>{.delay = milliseconds(250)},
    .max_attempts = 3};

}  // namespace

static_assert(retry::observer<retry_counters>);

TEST_CASE("counters follow the calls of with_retry") {
    const test_environment env(1);
    retry_counters counters;
    const auto call = [&](unsigned failures, error_class e) {
        const auto operation = [&](retry::attempt a) -> coterie::expected<int, error_class> {
            if (a.number <= failures) return coterie::unexpected(e);
            return 0;
        };
        return adapt::with_retry(env, counted_policy, operation, test::options_with(counters));
    };
    CHECK(call(0, error_class::transient).has_value());
    CHECK(call(1, error_class::throttled).has_value());
    CHECK(!call(3, error_class::transient).has_value());
    CHECK(!call(1, error_class::permanent).has_value());

    CHECK(counters.successes() == 2);
    CHECK(counters.failures() == 2);
    CHECK(counters.attempts() == 1 + 2 + 3 + 1);
    CHECK(counters.retries(error_class::throttled) == 1);
    CHECK(counters.retries(error_class::transient) == 2);
    CHECK(counters.retries(error_class::permanent) == 0);
    CHECK(counters.stops(stop_reason::attempts_exhausted) == 1);
    CHECK(counters.stops(stop_reason::permanent_error) == 1);
    CHECK(counters.backoff() == env.elapsed());
}

TEST_CASE("counters leave out an attempt that never started") {
    constexpr steady_time now(hours(1));
    retry::no_budget budget;
    retry_counters counters;
    retry::retry_state late(counted_policy, now, retry::deadline(now), budget, counters);
    REQUIRE(!late.on_start(now).has_value());
    CHECK(counters.stops(stop_reason::deadline) == 1);
    CHECK(counters.attempts() == 0);

    retry::retry_state cancelled(counted_policy, now, {}, budget, counters);
    REQUIRE(cancelled.on_failure(now, error_class::transient, std::nullopt, rng(1)).has_value());
    REQUIRE(!cancelled.on_wake(now, false, error_class::transient).has_value());
    CHECK(counters.stops(stop_reason::cancelled) == 1);
    CHECK(counters.attempts() == 1);
    CHECK(counters.retries(error_class::transient) == 1);
}

TEST_CASE("the sum of the backoff saturates") {
    retry_counters counters;
    for (int i = 0; i < 1002; ++i) {
        counters.on_retry(1, error_class::throttled, nanoseconds::max());
    }
    CHECK(counters.backoff().count() == microseconds::max().count());
}

TEST_CASE("counters lose nothing between threads", "[concurrent]") {
    retry_counters counters;
    const auto count = [&] {
        for (int i = 0; i < 5000; ++i) {
            counters.on_retry(1, error_class::transient, milliseconds(1));
            counters.on_success(2);
            counters.on_stop(1, error_class::refused, stop_reason::refused);
        }
    };
    std::vector<std::thread> threads(4);
    for (std::thread& t : threads) t = std::thread(count);
    for (std::thread& t : threads) t.join();
    CHECK(counters.successes() == 20'000);
    CHECK(counters.failures() == 20'000);
    CHECK(counters.attempts() == 60'000);
    CHECK(counters.retries(error_class::transient) == 20'000);
    CHECK(counters.backoff() == seconds(20));
}
