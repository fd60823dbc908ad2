// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/prometheus_retry.hpp>

#include <atomic>
#include <chrono>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include <coterie/adapt/detail/metrics/retry_metrics.hpp>
#include <coterie/adapt/prometheus.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/watched_breaker.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "adapt/observed_cluster.hpp"
#include "adapt/promtool.hpp"
#include "support/catch.hpp"

using namespace coterie;
using adapt::named;
using retry::error_class;
using retry::stop_reason;
using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

constexpr steady_time scraped_at(hours(1));
constexpr std::string_view odd_names[] = {"q\"\\\n", "\xFF", "\xFE", "007", "1e3", "", "a,b=\"} 1"};

bool has_sample(const std::string& text, const std::string& sample) {
    return text.contains("\ncoterie_" + sample + '\n');
}

/// One source of each kind.
struct called_service {
    retry::atomic_circuit_breaker<> breaker;
    retry::ratio_budget ratio;
    retry::token_budget token;
    retry::concurrency_budget concurrency;
    retry::quota_budget quota;
    retry::hedge_budget hedge;
    retry::retry_counters counters;

    void add_to(adapt::prometheus_metrics& scrape, std::string_view name) {
        scrape.add(named(name, breaker), named(name, ratio), named(name, token),
                   named(name, concurrency), named(name, quota), named(name, hedge),
                   named(name, counters));
    }
    std::string text() {
        adapt::prometheus_metrics scrape(scraped_at);
        add_to(scrape, "pay");
        return scrape.text();
    }
};

struct lone_host {
    sim::world world{1};
    sim::host_network net{world};

    lone_host() {
        net.add("a", [](host& added) { test::add_swim(added); });
        world.run_for(seconds(1));
    }
    sim::host& node() { return *world.program<sim::host>(0); }
};

template <class Breaker>
void check_breaker_metrics(Breaker&& breaker) {
    const auto text_at = [&](steady_time now) {
        return adapt::prometheus_text(now, named("pay", breaker));
    };
    CHECK(has_sample(text_at(scraped_at), R"(breaker_state{name="pay",state="closed"} 1)"));

    breaker.on_success(breaker.try_acquire(scraped_at - minutes(2)).value(), scraped_at);
    breaker.on_failure(breaker.try_acquire(scraped_at).value(), scraped_at);
    breaker.on_failure(breaker.try_acquire(scraped_at).value(), scraped_at);
    const std::string text = text_at(scraped_at);
    INFO(text);
    CHECK(has_sample(text, R"(breaker_state{name="pay",state="closed"} 0)"));
    CHECK(has_sample(text, R"(breaker_state{name="pay",state="open"} 1)"));
    CHECK(has_sample(text, R"(breaker_state{name="pay",state="half_open"} 0)"));
    CHECK(has_sample(text, R"(breaker_window_calls{name="pay"} 3)"));
    CHECK(has_sample(text, R"(breaker_window_failed_calls{name="pay"} 2)"));
    CHECK(has_sample(text, R"(breaker_window_slow_calls{name="pay"} 1)"));
    CHECK(has_sample(text_at(scraped_at + minutes(1)),
                     R"(breaker_state{name="pay",state="half_open"} 1)"));
}

}  // namespace

// A new stop reason needs a label, and a place in retry_counters.
static_assert(describe(static_cast<stop_reason>(std::size(adapt::detail::stop_reason_labels))) ==
              std::string_view("not a stop reason"));

TEST_CASE("metrics have the state and the window of each type of breaker") {
    using retry::time_window;
    const auto ignore = [](retry::breaker_state, retry::breaker_state) {};
    check_breaker_metrics(retry::circuit_breaker<>({.minimum_calls = 3}));
    check_breaker_metrics(retry::atomic_circuit_breaker<time_window>({.minimum_calls = 3}));
    check_breaker_metrics(retry::watched_breaker<time_window>({.minimum_calls = 3}, ignore));
    check_breaker_metrics(retry::atomic_watched_breaker<>({.minimum_calls = 3}, ignore));
}

TEST_CASE("metrics have what is left of each type of budget") {
    called_service s;
    REQUIRE(s.ratio.try_retry(scraped_at, error_class::transient, 1));
    s.token.on_failure(scraped_at, error_class::transient);
    s.token.on_success(scraped_at, std::nullopt);
    s.concurrency.on_call(scraped_at);
    s.concurrency.on_call(scraped_at);
    REQUIRE(s.concurrency.try_retry(scraped_at, error_class::transient, 1));
    REQUIRE(s.quota.try_retry(scraped_at, error_class::transient, 1));
    REQUIRE(s.hedge.try_hedge());
    s.hedge.on_success();

    const std::string text = s.text();
    INFO(text);
    CHECK(has_sample(text, R"(budget_available_retries{name="pay",kind="ratio"} 99)"));
    CHECK(has_sample(text, R"(budget_tokens{name="pay",kind="token"} 9.1)"));
    CHECK(has_sample(text, R"(budget_calls_in_flight{name="pay",kind="concurrency"} 2)"));
    CHECK(has_sample(text, R"(budget_retries_in_flight{name="pay",kind="concurrency"} 1)"));
    CHECK(has_sample(text, R"(budget_tokens{name="pay",kind="quota"} 495)"));
    CHECK(has_sample(text, R"(budget_tokens{name="pay",kind="hedge"} 9.05)"));
    CHECK(!text.contains("duplicate"));
}

TEST_CASE("metrics have the counters of retries, also of a derived observer") {
    struct logging_counters : retry::retry_counters {
    } counters;
    counters.on_retry(1, error_class::throttled, seconds(1) + microseconds(50));
    counters.on_success(2);
    counters.on_success(1);
    counters.on_stop(1, error_class::transient, stop_reason::budget);

    const std::string text = adapt::prometheus_text(named("pay", counters));
    INFO(text);
    CHECK(text.contains("# TYPE coterie_retry_calls_total counter\n"));
    CHECK(has_sample(text, R"(retry_calls_total{name="pay",result="success"} 2)"));
    CHECK(has_sample(text, R"(retry_calls_total{name="pay",result="failure"} 1)"));
    CHECK(has_sample(text, R"(retry_attempts_total{name="pay"} 4)"));
    CHECK(has_sample(text, R"(retry_retries_total{name="pay",class="throttled"} 1)"));
    CHECK(has_sample(text, R"(retry_retries_total{name="pay",class="transient"} 0)"));
    CHECK(has_sample(text, R"(retry_stops_total{name="pay",reason="budget"} 1)"));
    CHECK(has_sample(text, R"(retry_backoff_seconds_total{name="pay"} 1.00005)"));
}

TEST_CASE("metrics count early evictions and reruns") {
    retry::dedup_window<int> window({.capacity = 2, .when_full = retry::when_full::evict});
    retry::idempotency_table<int, int> table(
        {.lease = minutes(1), .capacity = 3, .when_full = retry::when_full::evict});
    for (int key = 0; key < 7; ++key) {
        REQUIRE(window.insert(key, scraped_at) == retry::dedup_verdict::accepted);
        REQUIRE(table.complete(key, table.begin(key, 0, scraped_at).token, 0, scraped_at));
    }
    REQUIRE(!table.begin(7, 0, scraped_at).is_rerun);
    REQUIRE(table.begin(7, 0, scraped_at + minutes(1)).is_rerun);
    const std::string text = adapt::prometheus_text(named("events", window), named("pay", table));
    CHECK(has_sample(text, R"(dedup_entries{name="events"} 2)"));
    CHECK(has_sample(text, R"(dedup_early_evictions_total{name="events"} 5)"));
    CHECK(has_sample(text, R"(idempotency_entries{name="pay"} 3)"));
    CHECK(has_sample(text, R"(idempotency_early_evictions_total{name="pay"} 5)"));
    CHECK(has_sample(text, R"(idempotency_reruns_total{name="pay"} 1)"));
    CHECK(text.contains("# TYPE coterie_dedup_early_evictions_total counter\n"));
}

TEST_CASE("metrics count refusals") {
    retry::dedup_window<int> window({.capacity = 2, .when_full = retry::when_full::refuse});
    retry::idempotency_table<int, int> table(
        {.lease = no_limit, .capacity = 3, .when_full = retry::when_full::refuse});
    for (int key = 0; key < 7; ++key) {
        REQUIRE((window.insert(key, scraped_at) == retry::dedup_verdict::full) == (key >= 2));
        REQUIRE((table.begin(key, 0, scraped_at).verdict == retry::claim_verdict::full) ==
                (key >= 3));
    }
    const std::string text = adapt::prometheus_text(named("events", window), named("pay", table));
    CHECK(has_sample(text, R"(dedup_refusals_total{name="events"} 5)"));
    CHECK(has_sample(text, R"(idempotency_refusals_total{name="pay"} 4)"));
}

TEST_CASE("a name stays text, and sources with the same name all appear") {
    const retry::quota_budget first({.tokens = 1});
    const retry::quota_budget second({.tokens = 2});
    adapt::prometheus_metrics scrape;
    for (const std::string_view name : odd_names) scrape.add(named(name, first));
    scrape.add(named("007", second), named("007", second));
    // Both names with invalid UTF-8 become the replacement character.
    CHECK(scrape.text() ==
          R"(# HELP coterie_budget_tokens Tokens that are left in the budget.
# TYPE coterie_budget_tokens gauge
coterie_budget_tokens{name="",kind="quota"} 1
coterie_budget_tokens{name="007",kind="quota"} 1
coterie_budget_tokens{name="007",kind="quota",duplicate="1"} 2
coterie_budget_tokens{name="007",kind="quota",duplicate="2"} 2
coterie_budget_tokens{name="1e3",kind="quota"} 1
coterie_budget_tokens{name="a,b=\"} 1",kind="quota"} 1
coterie_budget_tokens{name="q\"\\\n",kind="quota"} 1
)"
          "coterie_budget_tokens{name=\"\xEF\xBF\xBD\",kind=\"quota\"} 1\n"
          "coterie_budget_tokens{name=\"\xEF\xBF\xBD\",kind=\"quota\",duplicate=\"1\"} 1\n");
}

TEST_CASE("a host and named sources give one text") {
    lone_host run;
    retry::token_budget budget;
    std::string (*const of_host)(const host&) = &adapt::prometheus_text;
    CHECK(adapt::prometheus_text(run.node()) == of_host(run.node()));
    CHECK(adapt::prometheus_text(run.node(), named("pay", budget)) ==
          adapt::prometheus_text(named("pay", budget)) + of_host(run.node()));
    CHECK(has_sample(adapt::prometheus_text(run.node(), run.node()),
                     R"(swim_alive_members{node="a",duplicate="1",protocol="members"} 1)"));
}

TEST_CASE("a thread scrapes while another one calls", "[concurrent]") {
    called_service s;
    std::atomic<bool> is_done = false;
    std::thread caller([&] {
        for (int i = 0; i < 2000; ++i) {
            s.ratio.on_call(scraped_at);
            if (const auto permit = s.breaker.try_acquire(scraped_at)) {
                s.breaker.on_success(*permit, scraped_at);
            }
            s.counters.on_success(1);
        }
        is_done = true;
    });
    while (!is_done) (void)s.text();
    caller.join();
    CHECK(has_sample(s.text(), R"(retry_attempts_total{name="pay"} 2000)"));
}

TEST_CASE("promtool accepts the metrics of breakers, budgets and retries", "[external]") {
    if (!test::has_promtool()) return;
    called_service s;
    s.counters.on_retry(1, error_class::throttled, nanoseconds::max());
    s.token.on_failure(scraped_at, error_class::transient);
    s.token.on_success(scraped_at, std::nullopt);
    adapt::prometheus_metrics scrape(scraped_at);
    for (const std::string_view name : odd_names) s.add_to(scrape, name);
    CHECK(test::promtool_check(scrape.text()) == "ok\n");

    lone_host run;
    scrape.add(run.node(), run.node());
    s.add_to(scrape, "007");
    const retry::dedup_window<int> window({.when_full = retry::when_full::refuse});
    const retry::idempotency_table<int, int> table(
        {.lease = no_limit, .when_full = retry::when_full::refuse});
    scrape.add(named("007", window), named("007", table));
    CHECK(test::promtool_check(scrape.text()) == "ok\n");
}
