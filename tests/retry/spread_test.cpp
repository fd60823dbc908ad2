// SPDX-License-Identifier: BSL-1.0

// Clients that were told the same Retry-After come back spread over the time after it, within deadline and limit.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <type_traits>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/retry_state.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using retry::deadline;
using retry::retry_policy;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

constexpr steady_time start(seconds(1000));
constexpr auto throttled = retry::error_class::throttled;
constexpr retry::constant_backoff one_second{seconds(1)};

/// Checks that 1000 clients wait from `low` to `high` after the start, and that each tenth of that range has its share.
void check_spread(nanoseconds low, nanoseconds high, const auto& comes_back) {
    rng random(test::seed(), "spread");
    std::vector<nanoseconds> waits(1000);
    for (auto& wait : waits) wait = comes_back(random) - start;
    std::ranges::sort(waits);
    REQUIRE((low <= waits.front() && waits.back() <= high));
    std::vector<int> tenths(10);
    for (const auto wait : waits)
        ++tenths[static_cast<std::size_t>((wait - low) * 10 / (high - low + nanoseconds(1)))];
    // A tenth holds 100 clients, give or take six standard deviations.
    for (const int clients : tenths) CHECK((clients > 40 && clients < 160));
}

auto retried(const auto& policy, nanoseconds asked, deadline until = {}) {
    return [=](rng& random) {
        retry::retry_state call(policy, start, until);
        return call.on_failure(start, throttled, asked, random).value();
    };
}

}  // namespace

TEST_CASE("the spread is a fifth of the wait, with every backoff") {
    const auto check = [](const auto& backoff) {
        const retry_policy<std::remove_cvref_t<decltype(backoff)>> policy{.backoff = backoff};
        check_spread(seconds(1), milliseconds(1200), retried(policy, seconds(1)));
        check_spread(seconds(600), seconds(720), retried(policy, seconds(600)));
    };
    check(retry::exponential_backoff{});
    check(retry::exponential_backoff<retry::no_jitter>{});
    check(retry::decorrelated_jitter{});
    check(retry::linear_backoff{});
    check(one_second);
    check_spread(seconds(5), seconds(10),
                 retried(retry_policy{.retry_after_spread = 1}, seconds(5)));
}

TEST_CASE("clients that were told the same date at different times come back after it") {
    rng random(test::seed(), "date");
    const retry_policy policy{};
    const steady_time date = start + seconds(60);
    std::vector<steady_time> back;
    for (steady_time now = start; now < start + seconds(10); now += milliseconds(10)) {
        retry::retry_state call(policy, now);
        back.push_back(call.on_failure(now, throttled, date - now, random).value());
    }
    std::ranges::sort(back);
    CHECK(back.front() >= date);
    CHECK(back[450] - back[400] > milliseconds(100));
    CHECK(back.back() - back.front() > seconds(9));
}

TEST_CASE("the spread shrinks to fit the deadline and the limit") {
    constexpr retry_policy<retry::constant_backoff<>> policy{.backoff = one_second,
                                                             .min_attempt_time = seconds(1),
                                                             .max_retry_after = coterie::no_limit};
    check_spread(seconds(60), seconds(61),
                 retried(policy, seconds(60), deadline(start + seconds(63))));
    rng random(1);
    CHECK(retried(policy, seconds(60), deadline(start + seconds(61)))(random) ==
          start + seconds(60));
    CHECK(retried(policy, nanoseconds::max() - seconds(1))(random) == steady_time::max());

    constexpr retry_policy<retry::constant_backoff<>> limited{
        .backoff = one_second, .max_retry_after_excess = seconds(60)};
    check_spread(seconds(60), seconds(61), retried(limited, seconds(60)));
    CHECK(retried(limited, seconds(600))(random) == start + seconds(61));
}

TEST_CASE("a wait that the backoff covers takes no further random number") {
    constexpr retry_policy<retry::constant_backoff<>> policy{.backoff = one_second};
    rng random(1);
    CHECK(retried(policy, {})(random) == start + seconds(1));
    CHECK(retried(policy, milliseconds(500))(random) == start + seconds(1));
    CHECK(random == rng(1));
}

TEST_CASE("hedges are spread, with a generator or by the time of the failure") {
    retry::hedge_budget budget;
    const auto hedged = [&](deadline until) {
        return [&budget, until](rng& random) {
            retry::hedge_state call({}, start, until, budget);
            (void)call.on_failure(start, throttled, seconds(60), random);
            return call.next_at().value_or(steady_time());
        };
    };
    check_spread(seconds(60), seconds(72), hedged({}));
    check_spread(seconds(60), seconds(61), hedged(deadline(start + seconds(62))));

    steady_time now = start;
    check_spread(seconds(60), seconds(72), [&](rng&) {
        now += nanoseconds(1);
        retry::hedge_state call({}, start, {}, budget);
        (void)call.on_failure(now, throttled, start + seconds(60) - now);
        return call.next_at().value_or(steady_time());
    });
}

TEST_CASE("the failure of another copy does not bring a hedge forward to before the Retry-After") {
    retry::hedge_budget budget;
    retry::hedge_state call({.max_attempts = 3}, start, {}, budget);
    REQUIRE(call.try_send(start));
    REQUIRE(call.on_failure(start, throttled, seconds(60)));
    const std::optional<steady_time> due = call.next_at();
    REQUIRE(call.on_failure(start + seconds(1), retry::error_class::transient));
    CHECK((due >= start + seconds(60) && call.next_at() == due));
}
