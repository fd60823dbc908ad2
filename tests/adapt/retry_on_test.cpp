// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <type_traits>
#include <vector>

#include <coterie/adapt/retry_on.hpp>
#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/retry_budget.hpp>

#include "retry/options_with.hpp"
#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr retry::retry_policy<retry::constant_backoff<>> at_once{.max_attempts = 3};

constexpr error_class transient = error_class::transient;

struct http_error : std::runtime_error {
    explicit http_error(int s) : std::runtime_error(std::to_string(s)), status(s) {}
    int status;
};

struct status_log : retry::no_observer {
    void on_error(const http_error& e, retry::failed_attempt a) {
        statuses.push_back(e.status);
        attempts.push_back(a);
    }
    std::vector<int> statuses;
    std::vector<retry::failed_attempt> attempts;
};

void always_fails(retry::attempt a) { throw http_error(500 + static_cast<int>(a.number)); }

/// Returns the exception of type `E` that `f` throws.
template <class E>
std::optional<E> thrown_by(const auto& f) {
    try {
        f();
    } catch (const E& e) {
        return e;
    }
    return std::nullopt;
}

/// Returns the status of the http_error that `f` throws, or 0.
int status_of(const auto& f) { return thrown_by<http_error>(f).value_or(http_error(0)).status; }

}  // namespace

TEST_CASE("retry_on returns the value of the first attempt that does not throw") {
    int calls = 0;
    const auto value = adapt::retry_on<http_error>(
        at_once,
        [&] {
            if (++calls < 3) throw http_error(503);
            return std::make_unique<int>(7);
        },
        transient);
    CHECK(*value == 7);
    CHECK(calls == 3);

    adapt::retry_on<http_error>(
        at_once,
        [&] {
            if (++calls < 5) throw http_error(503);
        },
        transient);
    CHECK(calls == 5);
}

// Without a class, this exception does not compile: see tests/diagnostics/retry.cpp.
TEST_CASE("retry_on repeats an ambiguous exception only for an idempotent call") {
    const bool is_idempotent = GENERATE(false, true);
    int charges = 0;
    const auto charge_and_time_out = [&] {
        ++charges;
        throw http_error(504);
    };
    CHECK(status_of([&] {
              adapt::retry_on<http_error>(test_environment(1), {.is_idempotent = is_idempotent},
                                          charge_and_time_out, error_class::ambiguous);
          }) == 504);
    CHECK(charges == (is_idempotent ? 4 : 1));
}

TEST_CASE(
    "a thrown code is classified as a returned one, and one class does not hide its outcome") {
    struct row {
        std::errc code;
        std::uint32_t attempts;
        bool may_be_done;
    };
    const row expected = GENERATE(
        row{std::errc::connection_refused, 3, false}, row{std::errc::timed_out, 1, true},
        row{std::errc::connection_reset, 1, true}, row{std::errc::permission_denied, 1, false},
        row{std::errc::operation_canceled, 1, true});
    const auto give = [&] { return std::make_error_code(expected.code); };
    const auto fail = [&] { throw std::system_error(give()); };
    retry::call_report report;
    const adapt::retry_options<> options{.report = &report};
    const auto check_report = [&](std::uint32_t attempts) {
        CHECK(report.attempts == attempts);
        CHECK(report.may_be_done == expected.may_be_done);
        report = {};
    };
    CHECK(adapt::with_retry(at_once, give, options) == expected.code);
    check_report(expected.attempts);
    CHECK_THROWS(adapt::retry_on<std::system_error>(at_once, fail, options));
    check_report(expected.attempts);
    CHECK_THROWS(adapt::retry_on<std::exception>(at_once, fail, adapt::by_error_code, options));
    check_report(expected.attempts);

    CHECK(adapt::with_retry(at_once, give, transient, options) == expected.code);
    check_report(3);
    CHECK_THROWS(adapt::retry_on<std::system_error>(at_once, fail, transient, options));
    check_report(3);
    CHECK_THROWS(adapt::retry_on<std::exception>(at_once, fail, transient, options));
    check_report(3);
}

TEST_CASE("a function that classifies a thrown code also decides whether the call may be done") {
    const auto connect = [] {
        throw std::system_error(std::make_error_code(std::errc::timed_out));
    };
    const auto was_not_sent = [](const std::system_error&) { return error_class::transient; };
    retry::call_report report;
    CHECK_THROWS(
        adapt::retry_on<std::system_error>(at_once, connect, was_not_sent, {.report = &report}));
    CHECK(report.attempts == 3);
    CHECK_FALSE(report.may_be_done);
}

TEST_CASE("by its error code, an exception without one is ambiguous") {
    retry::call_report report;
    CHECK_THROWS(adapt::retry_on<http_error>(at_once, always_fails, adapt::by_error_code,
                                             {.report = &report}));
    CHECK(report.reason == retry::stop_reason::not_idempotent);
}

TEST_CASE("each form of retry_on takes a policy and options in braces") {
    const test_environment env(1);
    retry::call_report report;
    const auto refused = [] {
        throw std::system_error(std::make_error_code(std::errc::connection_refused));
    };
    using thrown = std::system_error;
    CHECK_THROWS(adapt::retry_on<thrown>({.max_attempts = 1}, refused, {.report = &report}));
    CHECK(report.attempts == 1);
    CHECK_THROWS(adapt::retry_on<thrown>(env, {.max_attempts = 5}, refused, {.report = &report}));
    CHECK(report.attempts == 5);
    CHECK_THROWS(
        adapt::retry_on<thrown>({.max_attempts = 1}, refused, transient, {.report = &report}));
    CHECK(report.attempts == 1);
    CHECK_THROWS(
        adapt::retry_on<thrown>(env, {.max_attempts = 6}, refused, transient, {.report = &report}));
    CHECK(report.attempts == 6);
}

TEST_CASE("a permanent exception needs no code beside one that has a code") {
    const auto find = [](retry::attempt a) {
        if (a.number == 3) throw http_error(404);
        throw std::system_error(std::make_error_code(std::errc::connection_refused));
    };
    CHECK(status_of([&] {
              adapt::retry_on<std::system_error, adapt::permanent<http_error>>(at_once, find);
          }) == 404);
}

TEST_CASE("retry_on rethrows the last exception with its dynamic type") {
    CHECK(status_of([] { adapt::retry_on<std::exception>(at_once, always_fails, transient); }) ==
          503);
}

TEST_CASE("retry_on retries only the exceptions that it names") {
    std::uint32_t calls = 0;
    const auto operation = [&](retry::attempt a) {
        calls = a.number;
        if (a.number == 1) throw http_error(503);
        if (a.number == 2) throw 42;
        throw std::logic_error("a bug");
    };
    constexpr retry::retry_policy<retry::constant_backoff<>> policy{.max_attempts = 9};
    CHECK(thrown_by<int>([&] { adapt::retry_on<http_error>(policy, operation, transient); }) == 42);
    CHECK(calls == 2);
    CHECK_THROWS_AS((adapt::retry_on<http_error, int>(policy, operation, transient)),
                    std::logic_error);
    CHECK(calls == 3);
    CHECK(status_of([&] {
              adapt::retry_on<http_error>(policy, operation, error_class::ambiguous);
          }) == 503);
    CHECK(calls == 1);
}

TEST_CASE("the classifier and the observer of retry_on see the exception itself") {
    constexpr retry::retry_policy<retry::constant_backoff<>> policy{
        .backoff = {milliseconds(10)}, .max_attempts = 9, .retry_after_spread = 0};
    const test_environment env(1);
    status_log log;
    const auto classify = [](const http_error& e) -> retry::failure {
        if (e.status == 502) return {error_class::throttled, seconds(2)};
        return e.status == 501 ? error_class::transient : error_class::permanent;
    };
    CHECK(status_of([&] {
              adapt::retry_on<http_error>(env, policy, always_fails, classify,
                                          test::options_with(log));
          }) == 503);
    CHECK(log.statuses == std::vector{501, 502, 503});
    CHECK(log.attempts ==
          std::vector<retry::failed_attempt>{{1, transient, milliseconds(10)},
                                             {2, error_class::throttled, seconds(2)},
                                             {3, error_class::permanent, std::nullopt}});
    CHECK(env.elapsed() == milliseconds(2010));
}

TEST_CASE("retry_on throws call_refused only if the operation never ran") {
    retry::circuit_breaker<> breaker({.minimum_calls = 2, .open_for = hours(24)});
    status_log log;
    retry::pipeline gates{retry::breaker_gate{breaker}};
    const adapt::retry_options<decltype(gates), retry::no_budget, status_log> guarded{
        .gates = gates, .observer = log};
    const auto call = [&] {
        adapt::retry_on<http_error>(at_once, always_fails, transient, guarded);
    };
    // Two failures open the breaker, which then refuses the third attempt.
    CHECK(status_of(call) == 502);
    const auto open = thrown_by<adapt::call_refused>(call);
    CHECK((open && open->refused_by() == retry::gate_kind::breaker));
    CHECK_THROWS_WITH(call(), "no attempt was made: refused by the circuit breaker");
    CHECK(log.statuses == std::vector{501, 502});

    const adapt::retry_options late{.until = retry::deadline(steady_clock::now())};
    CHECK_THROWS_WITH(adapt::retry_on<http_error>(at_once, always_fails, transient, late),
                      "no attempt was made: refused by the deadline");
}

#if !COTERIE_DETAIL_AGGREGATE_GUIDES
TEST_CASE("designated initializers give the template arguments of options, policies and backoffs") {
    status_log log;
    const adapt::retry_options options{.observer = log};
    CHECK(&options.observer == &log);

    constexpr retry::retry_policy policy{
        .backoff = retry::constant_backoff{.jitter = retry::equal_jitter{}}};
    STATIC_REQUIRE(
        std::is_same_v<decltype(policy.backoff), retry::constant_backoff<retry::equal_jitter>>);
}
#endif

TEST_CASE("retry_on rethrows the last exception when the budget is spent") {
    retry::quota_budget budget({.tokens = 5, .retry_cost = 5});
    const auto call = [&] {
        adapt::retry_on<http_error>(
            at_once, always_fails, transient,
            adapt::retry_options<retry::pipeline<>, decltype(budget)>{.budget = budget});
    };
    CHECK(status_of(call) == 502);
    CHECK(status_of(call) == 501);
}

TEST_CASE("both blocking adapters wait in the time of a test within an any_environment") {
    const test_environment held(1);
    const any_environment env = held;
    const retry::retry_policy<retry::constant_backoff<>> hourly{.backoff = {std::chrono::hours(1)},
                                                                .max_attempts = 3};
    const auto throwing = [] { throw std::runtime_error("down"); };
    CHECK_THROWS_WITH(adapt::retry_on<std::runtime_error>(env, hourly, throwing, transient),
                      "down");
    CHECK(held.elapsed() == std::chrono::hours(2));
    const auto refused = [] { return std::errc::connection_refused; };
    CHECK(adapt::with_retry(env, hourly, refused) == std::errc::connection_refused);
    CHECK(held.elapsed() == std::chrono::hours(4));
}
