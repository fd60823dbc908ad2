// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <optional>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_call.hpp>
#include <coterie/retry/retry_state.hpp>

#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using std::chrono::hours;
using std::chrono::milliseconds;

namespace {

struct error_log : retry::no_observer {
    void on_error(int status, retry::failed_attempt a) {
        statuses.push_back(status);
        attempts.push_back(a);
    }
    std::vector<int> statuses;
    std::vector<retry::failed_attempt> attempts;
};

}  // namespace

TEST_CASE("the hook on_error sees each error of the operation, and the delay after it") {
    constexpr retry::retry_policy<retry::constant_backoff<>> policy{.backoff = {milliseconds(10)},
                                                                    .max_attempts = 3};
    manual_steady_clock clock(steady_time(hours(1)));
    manual_sleeper sleeper(clock);
    rng random(1);
    retry::no_budget budget;
    error_log log;
    const retry::retry_environment here{clock, sleeper, random, budget, log};
    const auto operation = [](retry::attempt a) -> coterie::expected<void, int> {
        return coterie::unexpected(500 + static_cast<int>(a.number));
    };
    const auto classify = [](int) { return error_class::transient; };

    SECTION("in retry_call") {
        CHECK(!retry::retry_call(policy, {}, here, operation, classify));
        CHECK(log.statuses == std::vector{501, 502, 503});
        CHECK(log.attempts ==
              std::vector<retry::failed_attempt>{{1, error_class::transient, milliseconds(10)},
                                                 {2, error_class::transient, milliseconds(10)},
                                                 {3, error_class::transient, std::nullopt}});
    }
    SECTION("in a pipeline, where a refusal is no error of the operation") {
        retry::circuit_breaker<> breaker({.minimum_calls = 2});
        const retry::pipeline guards{retry::breaker_gate{breaker}};
        CHECK(guards.call(policy, {}, here, operation, classify).error().attempts == 3);
        CHECK(log.statuses == std::vector{501, 502});
    }
}
