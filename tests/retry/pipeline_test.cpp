// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/retry/pipeline.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/text.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "retry/options_with.hpp"
#include "retry/scripted.hpp"
#include "retry/tasks.hpp"
#include "support/assembled_environment.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using retry::attempt;
using retry::breaker_state;
using retry::error_class;
using retry::gate_kind;
using retry::pipeline;
using retry::stop_reason;

namespace {

constexpr steady_time start(1000s);
constexpr retry::retry_policy<retry::constant_backoff<>> policy{
    .backoff = retry::constant_backoff{1s}, .max_attempts = 4};
using answer = coterie::expected<int, error_class>;

using breaker_gate = retry::breaker_gate<retry::circuit_breaker<>>;
using throttle_gate = retry::throttle_gate<retry::adaptive_throttle>;
using rate_gate = retry::rate_gate<retry::token_bucket>;
using retry::concurrency_gate;
using retry::gates_in_order;

static_assert(gates_in_order<> && gates_in_order<rate_gate>);
static_assert(gates_in_order<breaker_gate, throttle_gate, rate_gate, concurrency_gate>);
static_assert(gates_in_order<breaker_gate, concurrency_gate>);
static_assert(!gates_in_order<concurrency_gate, breaker_gate>);
static_assert(!gates_in_order<breaker_gate, rate_gate, throttle_gate>);
static_assert(!gates_in_order<rate_gate, rate_gate>);

/// All gates, with time at hand.
struct workbench {
    manual_steady_clock clock{start};
    manual_sleeper<manual_steady_clock> sleeper{clock};
    rng random{1};
    test::sleeper_environment<manual_steady_clock, manual_sleeper<manual_steady_clock>> env{
        clock, sleeper, random};
    retry::call_report report;

    retry::circuit_breaker<> breaker{{.minimum_calls = 2, .open_for = 1h, .half_open_calls = 1}};
    retry::adaptive_throttle throttle;
    retry::token_bucket bucket{{.per_second = 0.001, .burst = 3}, start};
    retry::concurrency_limit limit{{.initial = 10}};

    auto all() {
        return pipeline{retry::breaker_gate{breaker}, retry::throttle_gate{throttle},
                        retry::rate_gate{bucket}, retry::concurrency_gate{limit}};
    }
    auto call(const auto& guards, auto operation) {
        return adapt::with_retry(env, policy, operation, test::options_with(guards, report));
    }
};

}  // namespace

TEST_CASE("what succeeds passes all gates and leaves them") {
    workbench b;
    CHECK(b.call(b.all(), [&](attempt) -> answer {
        CHECK(b.limit.in_flight() == 1);
        return 7;
    }) == 7);
    CHECK(b.limit.in_flight() == 0);
    CHECK(b.bucket.tokens(start) == 2);
    CHECK(b.breaker.tally(start) == retry::call_tally{1, 0, 0});
}

TEST_CASE("a breaker that opens ends the retries, and while it is open there is no attempt") {
    workbench b;
    int attempts = 0;
    const auto fails = [&](attempt) -> answer {
        ++attempts;
        return coterie::unexpected(error_class::transient);
    };
    const pipeline guards{retry::breaker_gate{b.breaker}};
    const auto first = b.call(guards, fails);
    CHECK(attempts == 2);
    CHECK(first.error() == error_class::transient);
    CHECK(b.report.reason == stop_reason::refused);
    CHECK(b.report.refused_by == gate_kind::breaker);
    CHECK(b.report.attempts == 2);

    const auto sleeps = b.sleeper.sleeps();
    const auto second = b.call(guards, fails);
    CHECK(second.error() == error_class::refused);
    CHECK(b.report.reason == stop_reason::refused);
    CHECK(attempts == 2);
    CHECK(b.sleeper.sleeps() == sleeps);
}

TEST_CASE("a rate that is used up is not retried") {
    workbench b;
    const auto fails = [](attempt) -> answer {
        return coterie::unexpected(error_class::throttled);
    };
    const auto result = b.call(pipeline{retry::rate_gate{b.bucket}}, fails);
    CHECK(result.error() == error_class::throttled);
    CHECK(b.report.refused_by == gate_kind::rate);
    CHECK(b.report.reason == stop_reason::refused);
    CHECK(b.report.attempts == 3);
}

TEST_CASE("the operation's own error comes back when the policy ends it") {
    workbench b;
    const auto result = b.call(pipeline<>{}, [](attempt) -> answer {
        return coterie::unexpected(error_class::transient);
    });
    CHECK(b.report.reason == stop_reason::attempts_exhausted);
    CHECK(result.error() == error_class::transient);
}

TEST_CASE("gates that were passed get back what an inner one refused") {
    workbench b;
    b.breaker.on_failure(b.breaker.try_acquire(start).value(), start);
    b.breaker.on_failure(b.breaker.try_acquire(start).value(), start);
    b.clock.advance(1h);
    REQUIRE(b.breaker.state(b.clock.now()) == breaker_state::half_open);
    for (int i = 0; i < 10; ++i) REQUIRE(b.limit.try_acquire());  // no place is left

    const pipeline guards{retry::breaker_gate{b.breaker}, retry::concurrency_gate{b.limit}};
    const auto refused = b.call(guards, [](attempt) -> answer { return 1; });
    CHECK((!refused && b.report.refused_by == gate_kind::concurrency));
    CHECK(b.breaker.state(b.clock.now()) == breaker_state::half_open);

    b.limit.release();  // the one probe was not used up
    CHECK(b.call(guards, [](attempt) -> answer { return 1; }) == 1);
    CHECK(b.breaker.state(b.clock.now()) == breaker_state::closed);
}

TEST_CASE("what each class of error tells each gate") {
    struct row {
        error_class e;
        unsigned breaker_calls, breaker_failures;
        bool counts_against;  // in the throttle
        unsigned limit;
    };
    const row rows[] = {{error_class::transient, 1, 1, true, 10},
                        {error_class::throttled, 1, 1, true, 9},
                        {error_class::ambiguous, 1, 1, true, 9},
                        {error_class::permanent, 1, 0, false, 10},
                        {error_class::cancelled, 0, 0, false, 10}};
    for (const row& r : rows) {
        INFO(describe(r.e));
        workbench b;
        b.breaker.on_success(b.breaker.try_acquire(start).value(), start);
        const auto fail = [&]() -> answer { return coterie::unexpected(r.e); };
        CHECK_FALSE(
            adapt::with_retry(b.env, {.max_attempts = 1}, fail, test::options_with(b.all())));
        CHECK(b.breaker.tally(start) ==
              retry::call_tally{1 + r.breaker_calls, r.breaker_failures, 0});
        CHECK((b.throttle.reject_probability(start) > 0) == r.counts_against);
        CHECK(b.limit.limit() == r.limit);
        CHECK(b.limit.in_flight() == 0);
    }
}

namespace {

/// The clocks, generators and gates of one driver, the same in each.
struct guarded_services {
    explicit guarded_services(std::uint64_t seed) : random(seed) {}

    rng random;
    retry::circuit_breaker<> breaker{{.minimum_calls = 3, .open_for = 1s, .half_open_calls = 1}};
    retry::adaptive_throttle throttle{retry::throttle_options{.k = 1.1}};
    retry::token_bucket bucket{{.per_second = 0.3, .burst = 3}, start};
    retry::concurrency_limit limit{{.initial = 1, .max = 5}};
    test::decisions seen;
    retry::call_report report;

    auto guards() {
        return pipeline{retry::breaker_gate{breaker}, retry::throttle_gate{throttle},
                        retry::rate_gate{bucket}, retry::concurrency_gate{limit}};
    }
    auto options() { return test::options_with(guards(), seen, report); }
    std::string state(steady_time now) {
        return std::string(describe(breaker.state(now))) + " " +
               std::to_string(throttle.reject_probability(now)) + " " +
               std::to_string(bucket.tokens(now)) + " " + std::to_string(limit.limit()) + " " +
               std::to_string(limit.in_flight());
    }
};

/// What came of a call, as text.
std::string text_of(const test::scripted_result& result, const retry::call_report& report) {
    if (result.has_value()) return std::to_string(*result);
    return to_string(report.reason.value()) + " " + std::to_string(report.attempts) + " " +
           (report.refused_by ? to_string(*report.refused_by) : to_string(result.error().what));
}

auto call_async(test::event_loop& loop, guarded_services& s, const auto& rules,
                const test::script& script) {
    return retry::retry_async<test::task, test::scripted_result>(
        test::environment_of(loop, s.random), rules,
        [&](attempt a) {
            return test::scripted_attempt{{&loop, loop.clock.now() + 50ms},
                                          test::play(script, a.number)};
        },
        s.options());
}

auto call_blocking(manual_steady_clock& clock, guarded_services& s, const auto& rules,
                   const test::script& script) {
    manual_sleeper sleeper(clock);
    return adapt::with_retry(
        test::sleeper_environment(clock, sleeper, s.random), rules,
        [&](attempt a) {
            clock.advance(50ms);
            return test::play(script, a.number);
        },
        s.options());
}

}  // namespace

TEST_CASE("through gates both drivers decide alike, and leave the gates alike") {
    rng random(test::seed(), "gates");
    const retry::retry_policy some{.backoff = retry::exponential_backoff{.base = 200ms, .cap = 2s},
                                   .is_idempotent = true};
    std::set<std::string> endings;
    for (int run = 0; run < 50; ++run) {
        const std::uint64_t seed = random();
        guarded_services blocking(seed), async(seed);
        manual_steady_clock clock(start);
        test::event_loop loop;
        for (int i = 0; i < 20; ++i) {
            const test::script script = test::random_script(random);
            const auto pause = std::chrono::milliseconds(uniform_between(random, 0, 3000));
            clock.advance(pause);
            loop.clock.advance(pause);
            const auto expected = call_blocking(clock, blocking, some, script);
            const auto t = call_async(loop, async, some, script);
            while (loop.run_one()) {
            }
            REQUIRE(t.is_done());
            REQUIRE(text_of(t.result(), async.report) == text_of(expected, blocking.report));
            REQUIRE(loop.clock.now() == clock.now());
            REQUIRE(async.state(clock.now()) == blocking.state(clock.now()));
            if (expected) endings.insert("success");
            if (blocking.report.refused_by) endings.insert(to_string(*blocking.report.refused_by));
        }
        CHECK(async.seen.lines == blocking.seen.lines);
        CHECK(async.random == blocking.random);
        CHECK(async.limit.in_flight() == 0);
    }
    for (const gate_kind k : {gate_kind::breaker, gate_kind::throttle, gate_kind::rate}) {
        INFO(describe(k));
        CHECK(endings.contains(to_string(k)));
    }
    CHECK(endings.contains("success"));
}

TEST_CASE("a coroutine that is destroyed while it waits for the server leaves the gates") {
    guarded_services s(1);
    test::event_loop loop;
    const test::script succeeds{{}};
    {
        const auto t = call_async(loop, s, policy, succeeds);
        CHECK((!t.is_done() && s.limit.in_flight() == 1));
        const auto refused = call_async(loop, s, policy, succeeds);
        REQUIRE(refused.is_done());
        CHECK(text_of(refused.result(), s.report) == "refused by the client 0 concurrency limit");
    }
    CHECK(s.limit.in_flight() == 0);
    CHECK(s.breaker.tally(start).calls == 0);
}

TEST_CASE("an operation that throws has failed, and holds no permit afterwards") {
    workbench b;
    const pipeline guards{retry::breaker_gate{b.breaker}, retry::concurrency_gate{b.limit}};
    const auto throws = [](attempt) -> answer { throw std::runtime_error("down"); };
    for (int i = 0; i < 2; ++i) CHECK_THROWS_AS(b.call(guards, throws), std::runtime_error);
    CHECK(b.breaker.state(b.clock.now()) == breaker_state::open);

    b.clock.advance(1h);
    CHECK_THROWS_AS(b.call(guards, throws), std::runtime_error);  // the only probe
    CHECK(b.breaker.state(b.clock.now()) == breaker_state::open);
    CHECK((b.limit.in_flight() == 0 && b.limit.limit() == 10));

    b.clock.advance(1h);
    CHECK(b.call(guards, [](attempt) -> answer { return 1; }) == 1);
    CHECK(b.breaker.state(b.clock.now()) == breaker_state::closed);
}

TEST_CASE("a coroutine that throws has failed, before its first wait or after it") {
    struct throwing_attempt : test::event_loop::waiting {
        static test::scripted_result await_resume() { throw std::runtime_error("down"); }
    };
    for (const bool waits : {false, true}) {
        guarded_services s(1);
        test::event_loop loop;
        retry::concurrency_budget budget;
        const auto t = retry::retry_async<test::task, test::scripted_result>(
            test::environment_of(loop, s.random), policy,
            [&](attempt) {
                if (!waits) throw std::runtime_error("down");
                return throwing_attempt{{&loop, start}};
            },
            test::options_with(s.guards(), budget));
        CHECK(loop.run_one() == waits);
        REQUIRE(t.is_done());
        CHECK_THROWS_AS(t.result(), std::runtime_error);
        CHECK(s.breaker.tally(start) == retry::call_tally{1, 1, 0});
        CHECK(s.throttle.reject_probability(start) > 0);
        CHECK((s.limit.in_flight() == 0 && budget.calls() == 0));
    }
}

TEST_CASE("a gate that throws says nothing about the service, and no permit is lost") {
    struct broken_bucket {
        static bool try_take(steady_time) { throw std::runtime_error("no bucket"); }
    } bucket;
    workbench b;
    const pipeline guards{retry::breaker_gate{b.breaker}, retry::rate_gate{bucket},
                          retry::concurrency_gate{b.limit}};
    CHECK_THROWS_AS(b.call(guards, [](attempt) -> answer { return 1; }), std::runtime_error);
    CHECK((b.limit.in_flight() == 0 && b.breaker.tally(start).calls == 0));
}

TEST_CASE("without time for the first attempt no gate is asked") {
    workbench b;
    test::event_loop loop;
    const auto late = test::options_with(retry::deadline(start), b.all(), b.report);
    int attempts = 0;
    const auto check = [&](const answer& result) {
        CHECK(result == coterie::unexpected(error_class::refused));
        CHECK(b.report.reason == stop_reason::deadline);
        CHECK((b.report.attempts == 0 && !b.report.may_be_done));
        CHECK(b.report.refused_by == retry::refused_by_deadline);
        b.report = {};
    };
    check(adapt::with_retry(b.env, policy, [&]() -> answer { return ++attempts; }, late));
    const auto async = retry::retry_async<test::task, answer>(
        test::environment_of(loop, b.random), policy,
        [&]() -> test::task<answer> { co_return ++attempts; }, late);
    REQUIRE(async.is_done());
    check(async.result());
    CHECK(attempts == 0);
    CHECK(b.bucket.tokens(start) == 3);
}

TEST_CASE("a Retry-After is spread through gates too, in both drivers") {
    const test::script throttled{{0s, retry::failure(error_class::throttled, 10s)}, {}};
    std::set<steady_time> ends;
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        guarded_services blocking(seed), async(seed);
        test::event_loop loop;
        const auto t = call_async(loop, async, policy, throttled);
        while (loop.run_one()) {
        }
        manual_steady_clock clock(start);
        CHECK(call_blocking(clock, blocking, policy, throttled).has_value() ==
              t.result().has_value());
        CHECK((clock.now() >= start + 10s && loop.clock.now() == clock.now()));
        ends.insert(clock.now());
    }
    CHECK(ends.size() == 20);
}

namespace {

struct quota_gate {
    static constexpr gate_kind kind = gate_kind::rate;
    mutable int left = 2;

    std::optional<int> try_enter(steady_time, auto&) const {
        return left > 0 ? std::optional(--left) : std::nullopt;
    }
    void leave(int, steady_time, retry::gate_outcome) const {}
};

}  // namespace

TEST_CASE("a gate that holds its own state keeps it from one blocking call to the next") {
    workbench b;
    const auto options = test::options_with(pipeline{quota_gate{}});
    const auto succeed = []() -> answer { return 1; };
    for (const bool passes : {true, true, false})
        CHECK(adapt::with_retry(b.env, policy, succeed, options).has_value() == passes);
}

TEST_CASE("a call without a value goes through as well") {
    workbench b;
    CHECK(b.call(b.all(), [] { return coterie::expected<void, error_class>(); }).has_value());
}

TEST_CASE("gates have names") {
    CHECK(to_string(gate_kind::breaker) == "circuit breaker");
    CHECK(to_string(gate_kind::throttle) == "throttle");
    CHECK(to_string(gate_kind::rate) == "rate limit");
    CHECK(to_string(gate_kind::concurrency) == "concurrency limit");
    CHECK(to_string(retry::refused_by_deadline) == "deadline");
    CHECK(to_string(static_cast<gate_kind>(9)) == "not a gate");
}
