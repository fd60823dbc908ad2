// SPDX-License-Identifier: BSL-1.0

// The blocking, callback and coroutine forms of a call, in virtual time. asio_retry_test.cpp has Asio's forms.

#include <chrono>
#include <cstddef>
#include <optional>

#include <coterie/adapt/retry_on.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_budget.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_counters.hpp>

#include "retry/call_scenarios.hpp"
#include "retry/options_with.hpp"
#include "retry/tasks.hpp"
#include "support/assembled_environment.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::calls;

namespace {

/// The service, the timers and the caller that cancels, for one scenario.
struct stage {
    stage(const scenario& played, outcome& o) : s(played), seen(o) {}

    [[nodiscard]] retry::deadline until() const {
        return retry::deadline(start + std::chrono::hours(100));
    }

    fate attempt() {
        const fate f = s.attempts.at(static_cast<std::size_t>(seen.attempts++));
        clock.advance(std::chrono::milliseconds(1));
        if (f == fate::cancelled_after_deadline) clock.advance_to(until().at());
        return f;
    }
    bool sleep_until(steady_time t) {
        if (!s.cancels_backoff) clock.advance_to(t);
        return !s.cancels_backoff;
    }

    [[nodiscard]] auto environment() { return test::sleeper_environment(clock, *this, random); }
    [[nodiscard]] auto options(const auto& gates, auto& budget) {
        return test::options_with(until(), gates, budget, seen, report);
    }
    void check(const response& result) const {
        CHECK(result.has_value() == (seen.end == "success"));
        CHECK((report.reason ? describe(*report.reason) : "success") == seen.end);
        CHECK(static_cast<int>(report.attempts) == seen.attempts);
        if (s.attempts[0] == fate::cancelled_after_deadline) CHECK(report.may_be_done);
    }

    static constexpr steady_time start{std::chrono::seconds(1000)};
    const scenario& s;
    outcome& seen;
    test::event_loop loop;
    manual_steady_clock& clock = loop.clock;
    rng random{1};
    retry::call_report report;
};

/// Checks a form that takes `(stage, policy, gates, budget)`. Only the exceptions of the scenario may leave it.
void check_on_stage(cancels what, const auto& form) {
    check_form(what, [&](const scenario& s, const policy_type& policy, const auto& gates,
                         auto& budget, outcome& seen) {
        stage here(s, seen);
        try {
            form(here, policy, gates, budget);
        } catch (const unlisted_error&) {
            CHECK(seen.end == "exception");
        }
    });
}

struct awaited_attempt : test::event_loop::waiting {
    stage* here;
    [[nodiscard]] response await_resume() const { return respond(here->attempt()); }
};

}  // namespace

TEST_CASE("the blocking form with error values follows the manual") {
    check_on_stage(cancels::attempt,
                   [](stage& here, const policy_type& policy, const auto& gates, auto& budget) {
                       const auto operation = [&] { return respond(here.attempt()); };
                       here.check(adapt::with_retry(here.environment(), policy, operation,
                                                    classify_value, here.options(gates, budget)));
                   });
}

TEST_CASE("the blocking form with exceptions follows the manual") {
    check_on_stage(cancels::attempt,
                   [](stage& here, const policy_type& policy, const auto& gates, auto& budget) {
                       const auto operation = [&] { return respond_or_throw(here.attempt()); };
                       try {
                           adapt::retry_on<listed_error, adapt::permanent<not_found_error>>(
                               here.environment(), policy, operation, classify_exception,
                               here.options(gates, budget));
                       } catch (const listed_error&) {
                           CHECK(here.seen.end != "success");
                       } catch (const not_found_error&) {
                           CHECK(here.seen.end == describe(retry::stop_reason::permanent_error));
                       }
                   });
}

TEST_CASE("the callback form follows the manual") {
    check_on_stage(
        cancels::call, [](stage& here, const policy_type& policy, const auto& gates, auto& budget) {
            auto call =
                gates.start(here.environment(), policy, here.options(retry::pipeline<>(), budget));
            std::optional<steady_time> timer = here.clock.now();
            const auto on_response = [&](const response& r) {
                if (r.has_value()) {
                    call.on_success();
                } else if (r.error() == retry::error_class::cancelled) {
                    call.cancel();
                } else if (const auto at = call.on_error(r.error(), r.error())) {
                    timer = *at;
                }
            };
            while (timer.has_value()) {
                const bool is_time = here.seen.attempts == 0 || here.sleep_until(*timer);
                timer.reset();
                if (!is_time) {
                    call.cancel();
                } else if (call.begin_attempt()) {
                    on_response(respond(here.attempt()));
                }
            }
            CHECK((call.reason() ? describe(*call.reason()) : "success") == here.seen.end);
        });
}

TEST_CASE("the coroutine form follows the manual") {
    check_on_stage(cancels::attempt,
                   [](stage& here, const policy_type& policy, const auto& gates, auto& budget) {
                       const auto operation = [&](retry::attempt) {
                           return awaited_attempt{{&here.loop, here.clock.now()}, &here};
                       };
                       const auto task = retry::retry_async<test::task, response>(
                           test::environment_of(here.loop, here.random), policy, operation,
                           classify_value, here.options(gates, budget));
                       while (here.loop.run_one())
                           if (here.s.cancels_backoff) here.loop.cancel_all();
                       REQUIRE(task.is_done());
                       here.check(task.result());
                   });
}

TEST_CASE("callbacks that come after the end of a call, or twice, change nothing") {
    const scenario s{"races", {}};
    outcome seen;
    stage here(s, seen);
    retry::concurrency_budget budget;
    retry::concurrency_limit limit;
    retry::retry_counters counters;
    const policy_type policy;
    const auto transient = retry::error_class::transient;
    auto call = retry::pipeline{retry::concurrency_gate{limit}}.start(
        here.environment(), policy, test::options_with(budget, counters));
    REQUIRE(call.begin_attempt());
    CHECK(!call.begin_attempt());
    CHECK(!call.has_ended());

    SECTION("a success") { call.on_success(); }
    SECTION("a cancellation in flight") {
        call.cancel();
        CHECK(call.may_be_done());
    }
    SECTION("a cancellation in the backoff") {
        const auto at = call.on_error(0, transient);
        CHECK(call.on_error(0, transient) == at);
        call.cancel();
        CHECK(!call.may_be_done());
    }
    const auto reason = call.reason();
    CHECK(!call.on_error(0, transient).has_value());
    CHECK(!call.begin_attempt());
    call.on_success();
    call.cancel();
    CHECK(call.has_ended());
    CHECK(call.reason() == reason);
    CHECK(counters.successes() + counters.failures() == 1);
    CHECK(counters.attempts() == 1);
    CHECK(budget.calls() + budget.retries() + limit.in_flight() == 0);
}

TEST_CASE("a call that is destroyed in flight counts as a cancelled one") {
    const scenario s{"destroyed", {}};
    outcome seen;
    stage here(s, seen);
    retry::circuit_breaker<> breaker({.slow_after = std::chrono::hours(1)});
    const policy_type policy;
    retry::retry_counters counters;
    const auto destroy_after = [&](std::chrono::nanoseconds wait) {
        auto call = retry::pipeline{retry::breaker_gate{breaker}}.start(
            here.environment(), policy, test::options_with(here.until(), counters));
        REQUIRE(call.begin_attempt());
        here.clock.advance(wait);
    };
    destroy_after(std::chrono::minutes(59));
    CHECK(breaker.tally(stage::start) == retry::call_tally{0, 0, 0});
    destroy_after(std::chrono::hours(1));
    CHECK(breaker.tally(stage::start) == retry::call_tally{1, 0, 1});
    destroy_after(std::chrono::hours(100));
    CHECK(breaker.tally(stage::start) == retry::call_tally{2, 1, 2});
    CHECK(counters.stops(retry::stop_reason::cancelled) == 3);
    CHECK(counters.attempts() == 3);
}
