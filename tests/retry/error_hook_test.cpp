// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <optional>
#include <vector>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_state.hpp>

#include "retry/options_with.hpp"
#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using std::chrono::milliseconds;

namespace {

struct status {
    int code;
};

struct error_log : retry::no_observer {
    void on_error(status s, retry::failed_attempt a) {
        statuses.push_back(s.code);
        attempts.push_back(a);
    }
    std::vector<int> statuses;
    std::vector<retry::failed_attempt> attempts;
};

}  // namespace

template <>
struct coterie::retry::result_traits<status> {
    static failure classify(status /*s*/) { return error_class::transient; }
    static status refused(gate_kind /*by*/) { return {429}; }
};

TEST_CASE("the hook on_error sees each error of the operation, and the delay after it") {
    constexpr retry::retry_policy<retry::constant_backoff<>> policy{.backoff = {milliseconds(10)},
                                                                    .max_attempts = 3};
    const test_environment env(1);
    error_log log;
    const auto operation = [](retry::attempt a) -> coterie::expected<void, status> {
        return coterie::unexpected(status{500 + static_cast<int>(a.number)});
    };

    SECTION("without gates") {
        CHECK(!adapt::with_retry(env, policy, operation, test::options_with(log)));
        CHECK(log.statuses == std::vector{501, 502, 503});
        CHECK(log.attempts ==
              std::vector<retry::failed_attempt>{{1, error_class::transient, milliseconds(10)},
                                                 {2, error_class::transient, milliseconds(10)},
                                                 {3, error_class::transient, std::nullopt}});
    }
    SECTION("in a pipeline, where a refusal is no error of the operation") {
        retry::circuit_breaker<> breaker({.minimum_calls = 2});
        const retry::pipeline guards{retry::breaker_gate{breaker}};
        const auto options = test::options_with(guards, log);
        CHECK(adapt::with_retry(env, policy, operation, options).error().code == 502);
        CHECK(log.statuses == std::vector{501, 502});
    }
}
