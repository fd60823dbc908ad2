// SPDX-License-Identifier: BSL-1.0

// Every options struct, as its default and with each field set alone. A sensible value works through the failure path.
// A bad value is refused by name, by find_bad() and by the constructor.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using retry::retry_policy;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

constexpr steady_time start(seconds(1000));
constexpr steady_time later = start + hours(1000);
constexpr nanoseconds zero{};
constexpr nanoseconds negative(-1);
constexpr double no_number = std::numeric_limits<double>::quiet_NaN();

/// Checks one kind of options. `make` constructs what takes them, and `survives` also drives that through failures.
template <class Options>
struct option_check {
    void (*make)(const Options&);
    bool (*survives)(const Options&);

    void works(const Options& o) const {
        ++number;
        INFO("options number " << number);
        REQUIRE(o.find_bad() == nullptr);
        CHECK(survives(o));
    }
    void refuses(std::string_view name, const Options& o) const {
        INFO(name);
        REQUIRE(o.find_bad() != nullptr);
        CHECK(std::string_view(o.find_bad()).starts_with(std::string(name) + ": expected "));
        CHECK(test::broken_precondition([&] { make(o); }) == o.find_bad());
    }

    mutable int number = 0;
};

/// Returns the check of a type that is constructed from its options alone. The default options are checked here.
template <class Made, class Options, class Survives>
option_check<Options> check_of(Survives) {
    const option_check<Options> check{[](const Options& o) { const Made made(o); },
                                      [](const Options& o) {
                                          Made made(o);
                                          return Survives()(made);
                                      }};
    check.works({});
    return check;
}

template <class Backoff>
nanoseconds first_delay(const retry_policy<Backoff>& policy, error_class e) {
    retry::retry_state call(policy, start);
    return call.on_failure(start, e, std::nullopt, rng(1)).value() - start;
}

template <class Backoff>
option_check<retry_policy<Backoff>> policy_check() {
    const option_check<retry_policy<Backoff>> check{
        [](const retry_policy<Backoff>& policy) { const retry::retry_state call(policy, start); },
        [](const retry_policy<Backoff>& policy) {
            rng random(1);
            retry::retry_state call(policy, start);
            return call.on_failure(start, error_class::transient, {}, random) &&
                   call.on_failure(start, error_class::throttled, seconds(1), random);
        }};
    check.works({});
    return check;
}

/// Returns the delay after so many others.
nanoseconds delay_after(const retry::exponential_backoff<retry::no_jitter>& b, std::uint32_t n) {
    auto state = b.state_after(n);
    return b.next(state, rng(1));
}

template <class Budget>
auto budget_check() {
    return check_of<Budget, typename Budget::options>([](Budget& budget) {
        budget.on_call(start);
        budget.on_failure(start, error_class::ambiguous);
        return budget.try_retry(start, error_class::ambiguous, 1);
    });
}

template <class Window>
auto breaker_check() {
    return check_of<retry::circuit_breaker<Window>, retry::breaker_options<Window>>([](auto& b) {
        for (int i = 0; i < 1000; ++i)
            if (const auto permit = b.try_acquire(start)) b.on_failure(*permit, start);
        const bool has_opened = b.state(start) == retry::breaker_state::open;
        for (int i = 0; i < 32; ++i) b.on_success(b.try_acquire(later).value(), later);
        return has_opened && b.state(later) == retry::breaker_state::closed;
    });
}

static_assert(retry_policy{}.find_bad() == nullptr);
static_assert(retry_policy{.backoff = {.base = seconds(60)}}.find_bad() == nullptr);
static_assert(retry::concurrency_options{.initial = 5000}.max == 5000);

}  // namespace

TEST_CASE("each option of a retry policy") {
    const auto check = policy_check<retry::exponential_backoff<>>();
    check.works({.throttled = {.base = seconds(1)}});
    check.works({.max_attempts = 3});
    check.works({.is_idempotent = true});
    check.works({.min_attempt_time = seconds(1)});
    check.works({.min_attempt_time = no_limit});
    check.works({.max_retry_after_excess = zero});
    check.works({.retry_after_resets = true});
    check.works({.retry_after_spread = 0});
    check.refuses("throttled", {.throttled = {.base = negative}});
    check.refuses("max_retry_after_excess", {.max_retry_after_excess = negative});
    check.refuses("retry_after_spread", {.retry_after_spread = no_number});
}

TEST_CASE("each option of each backoff") {
    const auto exponential = policy_check<retry::exponential_backoff<retry::proportional_jitter>>();
    exponential.works({.backoff = {.base = seconds(60)}});
    exponential.works({.backoff = {.base = nanoseconds::max()}});
    exponential.works({.backoff = {.cap = nanoseconds(1)}});
    exponential.works({.backoff = {.cap = no_limit}});
    exponential.works({.backoff = {.multiplier = 1}});
    exponential.works({.backoff = {.jitter = retry::proportional_jitter(1)}});
    exponential.refuses("base", {.backoff = {.base = zero}});
    exponential.refuses("cap", {.backoff = {.cap = zero}});
    exponential.refuses("cap", {.backoff = {.base = milliseconds(100), .cap = milliseconds(10)}});
    exponential.refuses("multiplier", {.backoff = {.multiplier = 0.5}});
    exponential.refuses("jitter", {.backoff = {.jitter = retry::proportional_jitter(20)}});
    exponential.refuses("jitter", {.backoff = {.jitter = retry::proportional_jitter(-1)}});

    const auto decorrelated = policy_check<retry::decorrelated_jitter>();
    decorrelated.works({.backoff = {.base = seconds(60)}});
    decorrelated.works({.backoff = {.cap = milliseconds(50)}});
    decorrelated.works({.backoff = {.base = no_limit}});
    decorrelated.works({.backoff = {.cap = no_limit}});
    decorrelated.works({.backoff = {.clamp = retry::clamp_order::after_draw}});
    decorrelated.refuses("base", {.backoff = {.base = negative}});
    decorrelated.refuses("cap", {.backoff = {.cap = negative}});

    const auto linear = policy_check<retry::linear_backoff<>>();
    linear.works({.backoff = {.base = seconds(60)}});
    linear.works({.backoff = {.step = seconds(60)}});
    linear.works({.backoff = {.cap = zero}});
    linear.works({.backoff = {.base = no_limit}});
    linear.works({.backoff = {.step = no_limit}});
    linear.works({.backoff = {.cap = no_limit}});
    linear.refuses("base", {.backoff = {.base = negative}});
    linear.refuses("step", {.backoff = {.step = negative}});
    linear.refuses("cap", {.backoff = {.cap = negative}});

    const auto constant = policy_check<retry::constant_backoff<>>();
    constant.works({.backoff = {.delay = seconds(1)}});
    constant.works({.backoff = {.delay = no_limit}});
    constant.refuses("delay", {.backoff = {.delay = negative}});
}

TEST_CASE("an automatic base or cap follows the other one") {
    CHECK(delay_after({}, 0) == milliseconds(100));
    CHECK(delay_after({}, 50) == seconds(20));
    CHECK(delay_after({.base = seconds(60)}, 0) == seconds(60));
    CHECK(delay_after({.base = seconds(60)}, 50) == seconds(600));
    CHECK(delay_after({.cap = milliseconds(50)}, 0) == milliseconds(5));
    CHECK(delay_after({.cap = milliseconds(50)}, 50) == milliseconds(50));
    constexpr retry::linear_backoff<retry::no_jitter> linear{.step = seconds(60)};
    auto state = linear.state_after(50);
    CHECK(linear.next(state, rng(1)) == seconds(600));
}

TEST_CASE("a backoff that is assigned later applies to throttled failures too") {
    const auto check = []<class Backoff>(const Backoff& backoff) {
        retry_policy<Backoff> policy;
        policy.backoff = backoff;
        CHECK(first_delay(policy, error_class::throttled) > seconds(1));
        CHECK(first_delay(policy, error_class::throttled) ==
              first_delay(policy, error_class::transient));
    };
    check(retry::exponential_backoff<>{.base = hours(1)});
    check(retry::decorrelated_jitter{.base = hours(1)});
    check(retry::linear_backoff<>{.base = hours(1)});
    check(retry::constant_backoff<>{hours(1)});
}

TEST_CASE("each option of each budget") {
    const auto token = budget_check<retry::token_budget>();
    token.works({.max_tokens = 3});
    token.works({.token_ratio = 1});
    token.refuses("max_tokens", {.max_tokens = 1001});
    token.refuses("token_ratio", {.token_ratio = 0.0009});
    token.refuses("token_ratio", {.token_ratio = -1});

    const auto ratio = budget_check<retry::ratio_budget>();
    ratio.works({.ttl = hours(1)});
    ratio.works({.ttl = no_limit, .ratio = 1, .min_per_second = 0});
    ratio.works({.ratio = 0});
    ratio.works({.min_per_second = 1});
    ratio.refuses("ttl", {.ttl = zero});
    ratio.refuses("ratio", {.ratio = no_number});
    ratio.refuses("min_per_second", {.min_per_second = 0.05});

    const auto concurrency = budget_check<retry::concurrency_budget>();
    concurrency.works({.ratio = 0});
    concurrency.works({.min_concurrency = 1});
    concurrency.refuses("ratio", {.ratio = 20});

    const auto quota = budget_check<retry::quota_budget>();
    quota.works({.tokens = 3});
    quota.works({.retry_cost = 50});
    quota.works({.timeout_retry_cost = 1});
    quota.works({.no_retry_increment = 0});
    quota.refuses("tokens", {.tokens = 0});
    quota.refuses("retry_cost", {.retry_cost = 501});
    quota.refuses("timeout_retry_cost", {.timeout_retry_cost = -1});
    quota.refuses("no_retry_increment", {.no_retry_increment = -1});

    const auto hedges = check_of<retry::hedge_budget, retry::hedge_budget::options>(
        [](auto& budget) { return budget.try_hedge(); });
    hedges.works({.max_tokens = 1});
    hedges.works({.per_success = 1});
    hedges.refuses("max_tokens", {.max_tokens = 0.5});
    hedges.refuses("per_success", {.per_success = 0.0009});
}

TEST_CASE("each option of a breaker and of its windows") {
    const auto counted = breaker_check<retry::count_window>();
    counted.works({.window = {5}});
    counted.works({.failure_rate = 1});
    counted.works({.slow_rate = 0.1});
    counted.works({.slow_after = milliseconds(1)});
    counted.works({.minimum_calls = 500});
    counted.works({.open_for = hours(1)});
    counted.works({.half_open_calls = 32});
    counted.works({.probe_lease = seconds(1)});
    counted.works({.probe_lease = no_limit});
    counted.works({.slow_after = no_limit});
    counted.refuses("window", {.window = {0}});
    counted.refuses("window", {.window = {4'000'000'000}});
    counted.refuses("failure_rate", {.failure_rate = 50});
    counted.refuses("slow_rate", {.slow_rate = 0});
    counted.refuses("slow_after", {.slow_after = zero});
    counted.refuses("open_for", {.open_for = negative});
    counted.refuses("half_open_calls", {.half_open_calls = 33});
    counted.refuses("probe_lease", {.probe_lease = zero});
    CHECK(std::string_view(retry::count_window{0}.find_bad()).starts_with("calls: "));

    const auto timed = breaker_check<retry::time_window>();
    timed.works({.window = {seconds(1)}});
    timed.works({.window = {no_limit}});
    timed.refuses("window", {.window = {zero}});
    CHECK(std::string_view(retry::time_window{zero}.find_bad()).starts_with("length: "));
}

TEST_CASE("each option of the throttles") {
    const auto adaptive = check_of<retry::adaptive_throttle, retry::throttle_options>([](auto& t) {
        for (int i = 0; i < 100; ++i) (void)t.try_acquire(start, rng(1));
        return t.reject_probability(start) > 0.9 && t.try_acquire(later, rng(1));
    });
    adaptive.works({.k = 1});
    adaptive.works({.window = {seconds(1)}});
    adaptive.refuses("k", {.k = 0.5});
    adaptive.refuses("window", {.window = {zero}});

    const option_check<retry::cubic_options> cubic{
        [](const auto& o) { const retry::cubic_throttle throttle(start, o); },
        [](const auto& o) {
            retry::cubic_throttle throttle(start, o);
            throttle.on_throttled(start);
            return !throttle.try_acquire(start) && throttle.try_acquire(later);
        }};
    cubic.works({});
    cubic.works({.min_fill_rate = 100});
    cubic.works({.min_capacity = 10});
    cubic.works({.smooth = 1});
    cubic.works({.beta = 0.5});
    cubic.works({.scale = 2});
    cubic.refuses("min_fill_rate", {.min_fill_rate = 0});
    cubic.refuses("min_capacity", {.min_capacity = 0.5});
    cubic.refuses("smooth", {.smooth = 0});
    cubic.refuses("beta", {.beta = 1});
    cubic.refuses("scale", {.scale = no_number});
}

TEST_CASE("each option of the limits") {
    const auto limit = check_of<retry::concurrency_limit, retry::concurrency_options>([](auto& l) {
        const std::uint32_t before = l.limit();
        for (int i = 0; i < 100; ++i)
            if (l.try_acquire()) l.on_overload();
        return l.limit() <= before && l.try_acquire();
    });
    limit.works({.initial = 5000});
    limit.works({.min = 5000});
    limit.works({.max = 1});
    limit.works({.backoff_ratio = 0.5});
    limit.refuses("initial", {.initial = 0});
    limit.refuses("initial", {.initial = 2'000'000});
    limit.refuses("initial", {.initial = 50, .max = 10});
    limit.refuses("min", {.min = 0});
    limit.refuses("max", {.max = 0});
    limit.refuses("backoff_ratio", {.backoff_ratio = 1});
    CHECK(retry::concurrency_limit({.max = 10}).limit() == 10);
    CHECK(retry::concurrency_limit({.min = 50}).limit() == 50);

    const option_check<retry::token_rate> rate{
        [](const auto& o) { const retry::atomic_token_bucket bucket(o, start); },
        [](const auto& o) {
            retry::token_bucket bucket(o, start);
            return bucket.try_take(start, o.burst) && !bucket.try_take(start) &&
                   bucket.try_take(later);
        }};
    rate.works({});
    rate.works({.per_second = 0.01});
    rate.works({.burst = 1000});
    rate.refuses("per_second", {.per_second = 0});
    rate.refuses("per_second", {.per_second = 1e-12});
    rate.refuses("burst", {.burst = 0});
    rate.refuses("burst", {.burst = 4'000'000'000});
}

TEST_CASE("each option of a keyed rate limiter") {
    const auto check =
        check_of<retry::keyed_rate_limiter<int>, retry::keyed_rate_options>([](auto& limiter) {
            return limiter.try_take(1, start) && !limiter.try_take(1, start) &&
                   limiter.try_take(2, later);
        });
    check.works({.rate = {.per_second = 0.01}});
    check.works({.capacity = 1});
    check.works({.protect_for = zero});
    check.works({.protect_for = nanoseconds::max()});
    check.refuses("per_second", {.rate = {.per_second = 0}});
    check.refuses("capacity", {.capacity = 0});
    check.refuses("capacity", {.capacity = std::numeric_limits<std::size_t>::max()});
    check.refuses("protect_for", {.protect_for = negative});
}

TEST_CASE("each option of hedging") {
    const option_check<retry::hedging_policy> check{
        [](const auto& policy) {
            retry::hedge_budget budget;
            const retry::hedge_state call(policy, start, {}, budget);
        },
        [](const auto& policy) {
            retry::hedge_budget budget;
            retry::hedge_state call(policy, start, {}, budget);
            return call.on_failure(start, error_class::throttled, seconds(1)) &&
                   call.try_send(later);
        }};
    check.works({});
    check.works({.delay = seconds(1)});
    check.works({.delay = no_limit});
    check.works({.max_attempts = 5});
    check.works({.retry_after_spread = 1});
    check.refuses("delay", {.delay = negative});
    check.refuses("max_attempts", {.max_attempts = 0});
    check.refuses("retry_after_spread", {.retry_after_spread = -1});
}

TEST_CASE("each option of the tables that recognise repetitions") {
    // These options have no default that check_of could try.
    const retry::when_full choice = GENERATE(retry::when_full::refuse, retry::when_full::evict);
    const option_check<retry::dedup_options> dedup{
        [](const retry::dedup_options& o) { const retry::dedup_window<int> made(o); },
        [](const retry::dedup_options& o) {
            using enum retry::dedup_verdict;
            retry::dedup_window<int> seen(o);
            return seen.insert(1, start) == accepted && seen.insert(1, start) == duplicate &&
                   seen.insert(2, later) == accepted;
        }};
    dedup.works({.when_full = choice});
    dedup.works({.remember_for = nanoseconds::max(), .when_full = choice});
    dedup.works({.capacity = 1, .when_full = choice});
    dedup.refuses("remember_for", {.remember_for = zero, .when_full = choice});
    dedup.refuses("capacity", {.capacity = 0, .when_full = choice});
    dedup.refuses("capacity",
                  {.capacity = std::numeric_limits<std::size_t>::max(), .when_full = choice});

    const option_check<retry::idempotency_options> calls{
        [](const retry::idempotency_options& o) {
            const retry::idempotency_table<int, int> made(o);
        },
        [](const retry::idempotency_options& o) {
            using enum retry::claim_verdict;
            retry::idempotency_table<int, int> table(o);
            return table.begin(1, 7, start).verdict == run &&
                   table.begin(1, 7, start).verdict == wait &&
                   table.begin(1, 7, later).verdict == run;
        }};
    const seconds lease(30);
    calls.works({.lease = hours(48), .when_full = choice});
    calls.works({.remember_for = seconds(1), .lease = lease, .when_full = choice});
    calls.works({.lease = lease, .capacity = 1, .when_full = choice});
    calls.works({.remember_for = no_limit, .lease = lease, .when_full = choice});
    calls.refuses("remember_for", {.remember_for = zero, .lease = lease, .when_full = choice});
    calls.refuses("lease", {.lease = zero, .when_full = choice});
    calls.refuses("capacity", {.lease = lease, .capacity = 0, .when_full = choice});
}

TEST_CASE("what has no limit outlasts a century") {
    const steady_time first = GENERATE(steady_time(hours(-5)), steady_time(hours(5)));
    const steady_time last = first + hours(100 * 365 * 24);

    retry::dedup_window<int> seen(
        {.remember_for = no_limit, .when_full = retry::when_full::refuse});
    CHECK(seen.insert(1, first) == retry::dedup_verdict::accepted);
    CHECK(seen.insert(1, first) == retry::dedup_verdict::duplicate);
    CHECK(seen.insert(1, last) == retry::dedup_verdict::duplicate);

    retry::idempotency_table<int, int> calls(
        {.remember_for = no_limit, .lease = no_limit, .when_full = retry::when_full::refuse});
    REQUIRE(calls.complete(1, calls.begin(1, 7, first).token, 42, first).has_value());
    CHECK(calls.begin(2, 7, first).verdict == retry::claim_verdict::run);
    CHECK(calls.begin(1, 7, last).verdict == retry::claim_verdict::replay);
    CHECK(calls.begin(2, 7, last).verdict == retry::claim_verdict::wait);

    retry::circuit_breaker<retry::count_window> breaker({.window = {1}, .open_for = no_limit});
    breaker.on_failure(breaker.try_acquire(first).value(), first);
    CHECK(breaker.state(last) == retry::breaker_state::open);
}
