// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/json.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/retry/error.hpp>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::id::literals;
using std::chrono::nanoseconds, std::chrono::microseconds, std::chrono::milliseconds,
    std::chrono::seconds, std::chrono::minutes, std::chrono::hours;

namespace {

struct switchboard {
    crdt::pn_counter<> calls;
    crdt::dw_flag<> is_open;
    COTERIE_CRDT_FIELDS(calls, is_open)
};

struct window_config {
    retry::dedup_options all{.when_full = retry::when_full::refuse};
    std::optional<retry::dedup_options> spare;
    std::vector<retry::dedup_options> listed;
    std::map<std::string, retry::dedup_options> by_topic;
    COTERIE_FIELDS(all, spare, listed, by_topic)
};

using nlohmann::json;
using tweet_id = id::snowflake<id::layouts::twitter>;

constexpr causality::replica_id ann{1, 1}, bob{2, 1};

template <class T>
T parsed(const std::string& text) {
    return json::parse(text).get<T>();
}

template <class T>
void round_trip(const T& x, const std::string& text) {
    CHECK(json(x).dump() == text);
    CHECK((parsed<T>(text) == x));
}

template <class T>
std::string error_of(const std::string& text) {
    try {
        (void)parsed<T>(text);
    } catch (const adapt::json_error& e) {
        return e.what();
    }
    return "no error";
}

}  // namespace

TEST_CASE("ids are strings in JSON") {
    round_trip("01ARZ3NDEKTSV4RRFFQ69G5FAV"_ulid, R"("01ARZ3NDEKTSV4RRFFQ69G5FAV")");
    round_trip("017f22e2-79b0-7cc3-98c4-dc0c0c07398f"_uuid,
               R"("017f22e2-79b0-7cc3-98c4-dc0c0c07398f")");
    round_trip(tweet_id::constant(1541815603606036480), R"("1541815603606036480")");
    round_trip(bob, R"("2.1")");

    CHECK(error_of<id::ulid>(R"("01AR")") == R"(expected a ULID, got "01AR")");
    CHECK(error_of<id::uuid>("[]") == "expected a UUID as a string, got an array");
    CHECK(error_of<tweet_id>("15") == "expected a Snowflake id as a string, got 15");
    for (const std::string bad :
         {"1", "1.", ".1", "1.1.1", "01.1", "-1.1", "18446744073709551616.1"}) {
        CHECK(error_of<causality::replica_id>('"' + bad + '"') ==
              "expected a replica id, got \"" + bad + '"');
    }
}

TEST_CASE("clocks go to JSON and back") {
    round_trip(causality::hybrid_timestamp::from_word(0x50007), R"("5,7")");
    round_trip(causality::lamport_clock(7), "7");
    round_trip(causality::lamport_timestamp<int>{7, -2}, R"({"replica":-2,"time":7})");
    round_trip(causality::dot<std::string>{"ann", 3}, R"({"counter":3,"replica":"ann"})");
    round_trip(causality::dot<>{ann, 3}, R"({"counter":3,"replica":"1.1"})");

    causality::version_vector<int> seen;
    round_trip(seen, "{}");
    seen.raise(9, 1);
    seen.raise(10, causality::max_counter);
    round_trip(seen, R"({"10":9223372036854775807,"9":1})");
    CHECK(nlohmann::ordered_json(seen).dump() == R"({"9":1,"10":9223372036854775807})");
    CHECK(nlohmann::ordered_json(seen).get<causality::version_vector<int>>() == seen);

    causality::vector_clock<> clock;
    REQUIRE((clock.increment(bob) && clock.increment(ann) && clock.increment(bob)));
    round_trip(clock, R"({"1.1":1,"2.1":2})");
}

TEST_CASE("a wrong clock in JSON is an error that names the key") {
    using clock = causality::vector_clock<>;
    for (const std::string bad : {"-1", "1.5", "9223372036854775808", "null"}) {
        CHECK(error_of<clock>(R"({"1.1":)" + bad + "}") ==
              "1.1: expected an integer from 0 to 9223372036854775807, got " + bad);
    }
    CHECK(error_of<clock>(R"({"a\nb":1})") == R"(a\nb: the key is not the name of a replica)");
    CHECK(error_of<clock>("[]") == "expected an object of replicas and counters, got an array");
    CHECK(error_of<causality::dot<>>(R"({"counter":3})") == "replica: missing key");
    CHECK(error_of<causality::dot<>>(R"({"replica":"1.1","counter":9223372036854775808})") ==
          "counter: expected at most 9223372036854775807");
    CHECK(error_of<causality::dot<std::string>>(R"({"replica":1})") ==
          "replica: expected a string, got 1");
    CHECK(error_of<causality::lamport_timestamp<int>>(R"({"replica":4294967296})") ==
          "replica: expected the number of a replica, got 4294967296");
}

TEST_CASE("a CRDT gives its value to JSON, and cannot be read from it") {
    crdt::or_map<std::string, crdt::pn_counter<>> cart;
    CHECK(json(cart).dump() == "{}");
    REQUIRE(cart.update(ann, "apples", [](auto& n) { return n.decrement(ann, 3); }));
    CHECK(json(cart).dump() == R"({"apples":-3})");
    CHECK(json(crdt::g_set<int>()).dump() == "[]");
    CHECK(json(crdt::g_set<tweet_id>().add(tweet_id::constant(5))).dump() == R"(["5"])");
    CHECK(json(switchboard()).dump() == R"({"calls":0,"is_open":true})");
    CHECK(json(crdt::dw_flag<>()).dump() == "true");
    CHECK(json(crdt::lww_register<std::string>()).dump() == "null");
    CHECK(json(crdt::lww_register<std::string>().assign_at(ann, {}, "a")).dump() == R"("a")");
    CHECK(json(crdt::mv_register<int>().assign(ann, 4).value()).dump() == "[4]");
    CHECK(
        json(crdt::lww_map<std::pair<int, int>, bool>().assign_at(ann, {}, {1, 2}, true)).dump() ==
        "[[[1,2],true]]");
}

TEST_CASE("JSON compares with the value of a CRDT") {
    const auto set = crdt::g_set<int>().add(5);
    CHECK(json::parse("[5]") == set);
    CHECK(set != json::parse("[6]"));
    const switchboard board;
    CHECK(nlohmann::ordered_json::parse(R"({"calls":0,"is_open":true})") == board);
}

TEST_CASE("a retry policy is read from JSON") {
    const auto p = parsed<retry::retry_policy<>>(R"({
        "backoff": {"base": "50ms", "cap": "1.5s", "multiplier": 3}, "throttled": {"cap": "2min"},
        "max_attempts": 6, "is_idempotent": true, "min_attempt_time": "7us",
        "max_retry_after_excess": "168h", "retry_after_resets": true, "retry_after_spread": 0.5})");
    CHECK(p.backoff == retry::exponential_backoff<>{milliseconds(50), milliseconds(1500), 3});
    CHECK(p.throttled == retry::exponential_backoff<>{milliseconds(50), minutes(2), 3});
    CHECK((p.max_attempts == 6 && p.is_idempotent && p.min_attempt_time == microseconds(7)));
    CHECK((p.max_retry_after_excess == hours(168) && p.retry_after_resets &&
           p.retry_after_spread == 0.5));

    using proportional = retry::linear_backoff<retry::proportional_jitter>;
    CHECK(parsed<proportional>(R"({"base":"1s","step":"2s","cap":"9s","jitter":0.5})") ==
          proportional{seconds(1), seconds(2), seconds(9), retry::proportional_jitter(0.5)});
    CHECK(parsed<retry::constant_backoff<>>(R"({"delay":"3ns"})").delay == nanoseconds(3));
    CHECK(parsed<retry::decorrelated_jitter>(R"({"base":"1s","cap":"2s","clamp":"after_draw"})") ==
          retry::decorrelated_jitter{seconds(1), seconds(2), retry::clamp_order::after_draw});
    CHECK(error_of<proportional>(R"({"jitter":-0.5})") ==
          "jitter: expected a number from 0 to 1, got -0.5");
    CHECK(error_of<retry::decorrelated_jitter>(R"({"clamp":1})") ==
          R"(clamp: expected "before_draw" or "after_draw", got 1)");
}

TEST_CASE("the time limits of a retry policy are read from JSON") {
    const auto p = parsed<retry::retry_policy<>>(
        R"({"total_time": "30s", "attempt_timeout": "2s",
            "max_retry_after": "no_limit", "healthy_after": "5min"})");
    CHECK(p.attempt_timeout == seconds(2));
    CHECK(p.total_time == seconds(30));
    CHECK(p.max_retry_after == nanoseconds::max());
    CHECK(p.healthy_after == minutes(5));
    CHECK(parsed<retry::hedging_policy>(R"({"max_retry_after": "2s"})").max_retry_after ==
          seconds(2));
    CHECK(error_of<retry::retry_policy<>>(R"({"total_time": "0s"})") ==
          R"(total_time: expected above min_attempt_time, or "no_limit")");
}

TEST_CASE("the constants of a retry policy are read by their names") {
    const auto p = parsed<retry::retry_policy<>>(R"({
        "backoff": {"base": "automatic", "cap": "1s"}, "throttled": {"base": "5s", "cap": "automatic"},
        "max_attempts": "unlimited_attempts", "healthy_after": "automatic"})");
    CHECK(p.backoff == retry::exponential_backoff<>{.cap = seconds(1)});
    CHECK(p.throttled == retry::exponential_backoff<>{.base = seconds(5)});
    CHECK(p.max_attempts == retry::unlimited_attempts);
    CHECK(p.healthy_after == retry::automatic);
    CHECK(parsed<retry::linear_backoff<>>(R"({"cap": "automatic"})").cap == retry::automatic);
    CHECK(parsed<retry::decorrelated_jitter>(R"({"base": "automatic", "cap": "automatic"})") ==
          retry::decorrelated_jitter());

    CHECK(error_of<retry::retry_policy<>>(R"({"max_attempts": "unlimited"})") ==
          R"(max_attempts: expected an integer or "unlimited_attempts", got "unlimited")");
    CHECK(error_of<retry::retry_policy<>>(R"({"total_time": "automatic"})")
              .starts_with("total_time: expected a duration"));
}

TEST_CASE("throttled follows a later backoff unless the file has set it") {
    const auto throttled_wait = [](const char* text) {
        auto policy = parsed<retry::retry_policy<retry::constant_backoff<>>>(text);
        policy.backoff.delay = seconds(9);
        retry::retry_state call(policy, {});
        return call.on_failure({}, retry::error_class::throttled, {}, coterie::rng(1))
            ->time_since_epoch();
    };
    CHECK(throttled_wait(R"({"backoff": {"delay": "1s"}})") == seconds(9));
    CHECK(throttled_wait(R"({"backoff": {"delay": "1s"}, "throttled": {"delay": "1s"}})") ==
          seconds(1));
}

TEST_CASE("a missing option has the default that it has in C++") {
    const auto p = parsed<retry::retry_policy<>>(R"({"backoff": {"base": "1s"}})");
    CHECK(p.max_attempts == 4);
    CHECK(p.throttled == retry::retry_policy<>().throttled);
    CHECK(parsed<retry::concurrency_options>(R"({"initial":5000})").max == 5000);
    CHECK(parsed<retry::quota_budget::options>(R"({"tokens":3})").timeout_retry_cost == 3);
    CHECK(parsed<retry::throttle_options>(R"({"window":{}})").window.length == minutes(2));
}

TEST_CASE("the options of breakers, budgets and limits are read from JSON") {
    const auto b = parsed<retry::breaker_options<retry::count_window>>(R"({
        "window": {"calls": 20}, "failure_rate": 0.25, "slow_rate": 0.75, "slow_after": "1s",
        "minimum_calls": 5, "open_for": "2s", "half_open_calls": 3, "probe_lease": "4s"})");
    CHECK((b.window.calls == 20 && b.failure_rate == 0.25 && b.slow_rate == 0.75 &&
           b.slow_after == seconds(1)));
    CHECK((b.minimum_calls == 5 && b.open_for == seconds(2) && b.half_open_calls == 3 &&
           b.probe_lease == seconds(4)));
    CHECK(parsed<retry::hedging_policy>(R"({"delay":"5ms"})").delay == milliseconds(5));
    CHECK(parsed<retry::token_budget::options>(R"({"max_tokens":20})").max_tokens == 20);
    CHECK(parsed<retry::ratio_budget::options>(R"({"ttl":"3s"})").ttl == seconds(3));
    CHECK(parsed<retry::concurrency_budget::options>(R"({"min_concurrency":9})").min_concurrency ==
          9);
    CHECK(parsed<retry::cubic_options>(R"({"beta":0.5})").beta == 0.5);
    CHECK(parsed<retry::token_rate>(R"({"burst":8})").burst == 8);
    const auto keyed = parsed<retry::keyed_rate_options>(
        R"({"rate":{"burst":8},"capacity":7,"protect_for":"1min"})");
    CHECK(keyed.rate.burst == 8);
    CHECK(keyed.capacity == 7);
    CHECK(keyed.protect_for == minutes(1));
}

TEST_CASE("the options of a table or a window must say what has no default") {
    const auto window = parsed<retry::dedup_options>(R"({"capacity":7,"when_full":"evict"})");
    CHECK(window.capacity == 7);
    CHECK(window.when_full == retry::when_full::evict);
    auto table = parsed<retry::idempotency_options>(R"({"lease":"1min","when_full":"refuse"})");
    CHECK(table.remember_for == hours(24));
    CHECK(table.lease == minutes(1));
    CHECK(table.when_full == retry::when_full::refuse);
    json::parse(R"({"lease":"no_limit","when_full":"evict"})").get_to(table);
    CHECK(table.lease == nanoseconds::max());
    CHECK(table.when_full == retry::when_full::evict);

    const std::string no_choice = R"(when_full: missing key; expected "refuse" or "evict")";
    CHECK(error_of<retry::dedup_options>(R"({"capacity":7})") == no_choice);
    CHECK(error_of<retry::idempotency_options>(R"({"lease":"1min"})") == no_choice);
    CHECK(error_of<retry::idempotency_options>(R"({"when_full":"evict"})") ==
          R"(lease: missing key; expected a duration such as "30s", or "no_limit")");
    CHECK(error_of<retry::dedup_options>(R"({"when_full":true})") ==
          R"(when_full: expected "refuse" or "evict", got true)");
    CHECK_THROWS_AS(json::object().get_to(table), adapt::json_error);
}

TEST_CASE("the options of a window are read as a part of a struct") {
    const auto read = parsed<window_config>(R"({"all":{"when_full":"evict"},
        "spare":{"when_full":"evict"},"listed":[{"when_full":"evict"}],
        "by_topic":{"a":{"when_full":"evict"}}})");
    for (const auto& o : {read.all, read.spare.value(), read.listed.at(0), read.by_topic.at("a")})
        CHECK(o.when_full == retry::when_full::evict);
    CHECK_THAT(error_of<window_config>(R"({"spare":{}})"),
               Catch::Matchers::ContainsSubstring("when_full: missing key"));
}

TEST_CASE("a wrong option is an error that names the key") {
    const std::string duration =
        R"(backoff.cap: expected a duration such as "250ms" (ns, us, ms, s, min or h), got )";
    const std::string range =
        "backoff.cap: expected whole nanoseconds up to 292 years, without a leading zero, got ";
    const std::string integer = "max_attempts: expected an integer from 0 to 4294967295, got ";
    const std::pair<std::string, std::string> rows[] = {
        {"3", "expected an object, got 3"},
        {R"({"backoff":"1s"})", R"(backoff: expected an object, got "1s")"},
        {R"({"backoff":{"bas":"1s"}})",
         "backoff.bas: unknown key; expected one of base, cap, multiplier"},
        {R"({"backoff":{"cap":5}})", duration + "5"},
        {R"({"backoff":{"cap":"5"}})", duration + R"("5")"},
        {R"({"backoff":{"cap":"ms"}})", duration + R"("ms")"},
        {R"({"backoff":{"cap":"-5s"}})", duration + R"("-5s")"},
        {R"({"backoff":{"cap":"0.5ns"}})", range + R"("0.5ns")"},
        {R"({"backoff":{"cap":"9999999h"}})", range + R"("9999999h")"},
        {R"({"backoff":{"base":"2s","cap":"1s"}})",
         "backoff.cap: expected a backoff from base to coterie::no_limit"},
        {R"({"max_attempts":0})", "max_attempts: expected at least 1"},
        {R"({"max_attempts":-1})", integer + "-1"},
        {R"({"max_attempts":2.5})", integer + "2.5"},
        {R"({"max_attempts":4294967296})", integer + "4294967296"},
        {R"({"is_idempotent":1})", "is_idempotent: expected true or false, got 1"},
        {R"({"retry_after_spread":true})", "retry_after_spread: expected a number, got true"},
        {R"({"retry_after_spread":-1})", "retry_after_spread: expected at least 0"},
    };
    for (const auto& [text, error] : rows) CHECK(error_of<retry::retry_policy<>>(text) == error);
}

TEST_CASE("a failed read changes nothing, and throws an exception of nlohmann-json") {
    retry::token_rate rate{.per_second = 5};
    CHECK_THROWS_AS(json::parse(R"({"per_second":9,"burst":0})").get_to(rate), json::exception);
    CHECK(rate.per_second == 5);
}

TEST_CASE("a Snowflake id of 53 bits is also read from a number") {
    using safe_id = id::snowflake<id::layouts::js_safe53>;
    const auto largest = json::parse("9007199254740991").get<safe_id>();
    CHECK(largest.value() == 9'007'199'254'740'991);
    CHECK(json(largest).dump() == R"("9007199254740991")");
    CHECK(error_of<safe_id>("9007199254740992") == "expected a Snowflake id, got 9007199254740992");
    CHECK(error_of<safe_id>("-1") == "expected a Snowflake id, got -1");
    CHECK(error_of<safe_id>("1.5") == "expected a Snowflake id as a string, got 1.5");
}
