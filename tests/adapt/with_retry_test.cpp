// SPDX-License-Identifier: BSL-1.0

// retry_forms_test.cpp checks what gates, budgets and observers see of this form.

#include <chrono>
#include <cstdint>
#include <future>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <coterie/adapt/retry_on.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/classify.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "adapt/queue_status.hpp"
#include "adapt/upload_code.hpp"
#include "retry/options_with.hpp"
#include "retry/scripted.hpp"
#include "support/catch.hpp"
#include "support/first_policy.hpp"

using namespace coterie;
using retry::error_class;
using retry::stop_reason;
using test::queue_status;

namespace {

std::error_code refused_twice(retry::attempt a) {
    return a.number < 3 ? std::make_error_code(std::errc::connection_refused) : std::error_code();
}

/// A result that owns a connection of a pool.
struct query_result {
    std::errc error;
    std::unique_lock<std::mutex> connection;
};

}  // namespace

template <>
struct coterie::retry::result_traits<query_result> {
    static bool is_ok(const query_result& result) { return result.error == std::errc(); }
    static const std::errc& error(const query_result& result) { return result.error; }
    static void release(query_result& result) { result.connection = {}; }
};

TEST_CASE("with_retry returns the operation's own result, on the real clock by default") {
    const retry::retry_policy<> policy{.backoff = {.cap = std::chrono::microseconds(10)}};
    retry::call_report report;
    CHECK(adapt::with_retry(policy, refused_twice, {.report = &report}) == std::error_code());
    CHECK(report.attempts == 3);
    CHECK(report.reason == std::nullopt);
    CHECK(adapt::with_retry({.max_attempts = 1}, refused_twice) == std::errc::connection_refused);

    const auto poll = [](retry::attempt a) {
        return a.number < 4 ? std::nullopt : std::optional(std::make_unique<int>(7));
    };
    CHECK(*adapt::with_retry({.backoff = policy.backoff, .is_idempotent = true}, poll).value() ==
          7);
    CHECK_FALSE(adapt::with_retry(policy, poll, {.report = &report}));
    CHECK(report.reason == stop_reason::not_idempotent);
}

TEST_CASE("with_retry repeats a timeout only for an idempotent call, and remembers it") {
    const test_environment env(1);
    const auto create = [](retry::attempt a) -> expected<void, std::errc> {
        return coterie::unexpected(a.number == 1 ? std::errc::timed_out : std::errc::file_exists);
    };
    retry::call_report report;
    CHECK(adapt::with_retry(env, {}, create, {.report = &report}).error() == std::errc::timed_out);
    CHECK(report.reason == stop_reason::not_idempotent);
    CHECK(report.may_be_done);

    CHECK(adapt::with_retry(env, {.is_idempotent = true}, create, {.report = &report}).error() ==
          std::errc::file_exists);
    CHECK(report.attempts == 2);
    CHECK(report.may_be_done);

    CHECK_FALSE(adapt::with_retry(env, {}, refused_twice, {.report = &report}));
    CHECK_FALSE(report.may_be_done);
}

TEST_CASE("one class for all errors decides what is retried, and not which error comes back") {
    using enum std::errc;
    const error_class given = GENERATE(error_class::transient, error_class::ambiguous);
    const auto returned = [&](std::errc first, std::errc later) {
        const auto fail = [&](retry::attempt a) { return a.number == 1 ? first : later; };
        return adapt::with_retry(test_environment(1), {.is_idempotent = true}, fail, given);
    };
    CHECK(returned(connection_reset, connection_refused) == connection_reset);
    CHECK(returned(connection_reset, permission_denied) == permission_denied);
    CHECK(returned(address_in_use, connection_refused) == connection_refused);
    CHECK(returned(connection_reset, std::errc()) == std::errc());
}

TEST_CASE("a call keeps no failed result during an attempt but the first ambiguous one") {
    using held = std::shared_ptr<error_class>;
    const auto unsent = std::make_shared<error_class>(error_class::transient);
    const auto unknown = std::make_shared<error_class>(error_class::ambiguous);
    const auto fail = [&](retry::attempt a) -> expected<void, held> {
        CHECK(unsent.use_count() == 1);
        CHECK(unknown.use_count() == (a.number > 2 ? 2 : 1));
        return coterie::unexpected(a.number % 2 == 1 ? unsent : unknown);
    };
    CHECK(adapt::with_retry(test_environment(1), {.max_attempts = 5, .is_idempotent = true}, fail,
                            [](const held& error) { return *error; })
              .error() == unknown);
}

TEST_CASE("the result that a call keeps has given its connection back") {
    std::mutex pool;
    const auto query = [&](retry::attempt a) -> query_result {
        std::unique_lock connection(pool, std::try_to_lock);
        REQUIRE(connection.owns_lock());
        return {a.number == 1 ? std::errc::timed_out : std::errc::connection_refused,
                std::move(connection)};
    };
    CHECK(adapt::with_retry(test_environment(1), {.is_idempotent = true}, query).error ==
          std::errc::timed_out);
}

TEST_CASE("a trait adds a result, and the server's wish outlasts another class") {
    const test_environment env(1);
    const auto push = [] { return queue_status(std::chrono::hours(2)); };
    const auto pop = [&]() -> expected<int, queue_status> { return coterie::unexpected(push()); };
    retry::call_report report;
    SECTION("as the result") {
        CHECK(adapt::with_retry(env, {}, push, {.report = &report}).wait.count() > 0);
    }
    SECTION("as an error") { CHECK_FALSE(adapt::with_retry(env, {}, pop, {.report = &report})); }
    SECTION("with another class") {
        CHECK_FALSE(adapt::with_retry(env, {}, pop, error_class::transient, {.report = &report}));
    }
    CHECK(report.attempts == 1);
    CHECK(report.reason == stop_reason::pushback);
    CHECK(report.retry_after == std::chrono::hours(2));
    CHECK(env.elapsed().count() == 0);
}

TEST_CASE("a call without an attempt never looks like a success") {
    const test_environment env(1);
    retry::call_report report;
    const adapt::retry_options<> late{.until = retry::deadline(env.now()), .report = &report};
    CHECK(adapt::with_retry(env, {}, refused_twice, late) == std::errc::timed_out);
    CHECK(report.attempts == 0);
    CHECK(report.refused_by == retry::refused_by_deadline);
    CHECK_FALSE(report.may_be_done);
    CHECK_FALSE(adapt::with_retry(env, {}, [] { return std::optional(1); }, late));
    CHECK(adapt::with_retry(
              env, {}, [] { return expected<int, std::error_code>(); }, late)
              .error() == std::errc::timed_out);
}

TEST_CASE("a call never invents the error 0 of a C library") {
    const test_environment env(1);
    retry::call_report report;
    // tests/diagnostics/retry.cpp has the options that do not compile with this error.
    const auto plain = []() -> expected<void, int> { return coterie::unexpected(7); };
    CHECK(adapt::with_retry(env, {.total_time = std::chrono::seconds(0)}, plain,
                            error_class::transient, {.report = &report})
              .error() == 7);
    CHECK(report.attempts == 1);
    CHECK(report.reason == stop_reason::deadline);

    const adapt::retry_options<> late{.until = retry::deadline(env.now())};
    const auto adapted = [] { return test::upload_no_connection; };
    CHECK(adapt::with_retry(env, {}, adapted, late) == test::upload_no_connection);
    const auto wrapped = [&]() -> expected<void, test::upload_code> {
        return coterie::unexpected(adapted());
    };
    CHECK(adapt::with_retry(env, {}, wrapped, late).error() == test::upload_no_connection);
}

TEST_CASE("the first policy of a page outlasts a restart of five seconds") {
    for (const char* page : test::pages_with_a_first_policy) {
        INFO(page);
        const retry::retry_policy<> policy = test::first_policy_of(page);
        // The libraries' tests have real servers. These are the failures that their clients report.
        const retry::failure down = GENERATE(
            retry::failure(
                retry::classify_error_code(std::make_error_code(std::errc::connection_refused))),
            retry::failure(
                retry::classify_error_code(std::make_error_code(std::errc::connection_reset))),
            retry::classify_grpc_code(14), retry::classify_http_status(503, "", {}));
        int successes = 0;
        for (std::uint64_t seed = 0; seed < 1000; ++seed) {
            const test_environment env(seed);
            const auto get = [&]() -> test::scripted_result {
                if (env.elapsed() < test::restart_time) return coterie::unexpected(down);
                return 1;
            };
            if (adapt::with_retry(env, policy, get)) ++successes;
        }
        CHECK(successes >= 990);
    }
}

TEST_CASE("the timeout of an attempt is never zero, is never early, and fits an int") {
    using std::chrono::milliseconds;
    using std::chrono::nanoseconds;
    const auto timeout = [](nanoseconds remaining) {
        return retry::attempt{1, {}, remaining}.timeout();
    };
    CHECK(timeout(nanoseconds(0)) == milliseconds(1));
    CHECK(timeout(nanoseconds(999'999)) == milliseconds(1));
    CHECK(timeout(nanoseconds(1'000'001)) == milliseconds(2));
    CHECK(timeout(std::chrono::seconds(3)) == milliseconds(3000));
    CHECK(timeout(no_limit) == std::chrono::hours(24 * 24));
    CHECK(timeout(no_limit).count() <= std::numeric_limits<std::int32_t>::max());
}

TEST_CASE("a future waits for the timeout of an attempt without a limit") {
    const auto wait = [](retry::attempt a) {
        const auto slow = std::async(std::launch::async, [] {
            blocking_sleeper().sleep_for(std::chrono::milliseconds(20));
        });
        return slow.wait_for(a.timeout()) == std::future_status::ready ? std::errc()
                                                                       : std::errc::timed_out;
    };
    CHECK(adapt::with_retry({}, wait) == std::errc());
}

TEST_CASE("a gate that refuses a retry leaves the last result, and adds no attempt") {
    const test_environment env(1);
    retry::token_bucket bucket({.per_second = 0.001, .burst = 1}, env.now());
    retry::pipeline gates{retry::rate_gate{bucket}};
    retry::call_report report;
    const adapt::retry_options<decltype(gates)> options{.gates = gates, .report = &report};
    CHECK(adapt::with_retry(env, {}, refused_twice, options) == std::errc::connection_refused);
    CHECK(report.attempts == 1);
    CHECK(report.refused_by == retry::gate_kind::rate);
    CHECK(adapt::with_retry(env, {}, refused_twice, options) == std::errc::device_or_resource_busy);
    CHECK(report.attempts == 0);
}

TEST_CASE("a gate that refuses a retry does not hide an unknown outcome") {
    const test_environment env(1);
    retry::token_bucket bucket({.per_second = 0.001, .burst = 2}, env.now());
    const auto options = test::options_with(retry::pipeline{retry::rate_gate{bucket}});
    const auto pay = [](retry::attempt a) {
        return a.number == 1 ? std::errc::connection_reset : std::errc::connection_refused;
    };
    CHECK(adapt::with_retry(env, {.is_idempotent = true}, pay, options) ==
          std::errc::connection_reset);
}

TEST_CASE("an attempt that is cut off may have taken effect") {
    const test_environment env(1);
    retry::call_report report;
    SECTION("by an exception") {
        const auto fail = []() -> std::errc { throw std::runtime_error("bad response"); };
        CHECK_THROWS_AS(adapt::with_retry(env, {}, fail, {.report = &report}) == std::errc(),
                        std::runtime_error);
        CHECK(report.reason == stop_reason::permanent_error);
    }
    SECTION("by a cancellation") {
        const auto fail = [] { return std::errc::operation_canceled; };
        CHECK(adapt::with_retry(env, {}, fail, {.report = &report}) == fail());
        CHECK(report.reason == stop_reason::cancelled);
    }
    CHECK(report.attempts == 1);
    CHECK(report.may_be_done);
}

TEST_CASE("retry_on writes the report before it rethrows") {
    retry::call_report report;
    const auto fail = [] { throw std::runtime_error("503"); };
    CHECK_THROWS_AS(
        adapt::retry_on<std::runtime_error>(test_environment(1), retry::retry_policy<>(), fail,
                                            error_class::transient, {.report = &report}),
        std::runtime_error);
    CHECK(report.attempts == 4);
    CHECK(report.reason == stop_reason::attempts_exhausted);
    CHECK_FALSE(report.may_be_done);
}
