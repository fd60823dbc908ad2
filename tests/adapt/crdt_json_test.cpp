// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/crdt_json.hpp>

#include <cstdint>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/id/ulid.hpp>

#include "adapt/json_states.hpp"
#include "support/catch.hpp"
#include "support/json.hpp"

namespace {

using namespace coterie;
using adapt::state_json_errc;
using nlohmann::json;
using test::parse_json;
using test::state_refusal_of;

using counter = crdt::g_counter<std::string>;
using set = crdt::or_set<std::string, std::string>;
using counter_map = crdt::or_map<std::uint64_t, counter, std::string>;

template <class State>
json document_of(const std::string& state) {
    json document = adapt::state_to_json(State());
    document["state"] = parse_json(state);
    return document;
}

template <class State>
std::string refusal_of_text(const std::string& state) {
    return state_refusal_of<State>(document_of<State>(state));
}

/// Returns a state that has seen the events 1 to 3 of "a".
std::string with_entries(const std::string& entries) {
    return R"({"context": [{"replica": "a", "first": "1", "last": "3"}], "entries": [)" + entries +
           "]}";
}

std::string refusal_of_context(const std::string& ranges) {
    return refusal_of_text<set>(R"({"entries": [], "context": [)" + ranges + "]}");
}

struct first_site {
    counter visits;
    COTERIE_CRDT_FIELDS(visits)
};

struct second_site {
    counter visits;
    crdt::max_register<int> best;
    COTERIE_CRDT_FIELDS(visits, best)
};

struct other_site {
    crdt::min_register<int> best;
    COTERIE_CRDT_FIELDS(best)
};

}  // namespace

TEST_CASE("ordered_json has the keys of a state in the order of the manual") {
    set cart;
    REQUIRE(cart.add("ann", "tea").has_value());
    const auto document = adapt::state_to_json<nlohmann::ordered_json>(cart);
    CHECK(document.dump() ==
          R"({"format":"coterie.crdt","version":1,"type":["or_set","string","string"],"state":{)"
          R"("context":[{"replica":"ann","first":"1","last":"1"}],)"
          R"("entries":[{"replica":"ann","counter":"1","value":"tea"}]}})");
    const auto back = adapt::state_from_json<set>(document);
    CHECK((back.has_value() && *back == cart));
}

TEST_CASE("JSON that is no state of this version and type says which it is") {
    counter visits;
    REQUIRE(visits.increment("a", 3).has_value());
    const auto code_of = [](const json& document) {
        const auto state = adapt::state_from_json<counter>(document);
        REQUIRE(!state.has_value());
        return state.error().code;
    };
    CHECK(code_of(json(visits)) == state_json_errc::no_state);
    CHECK(code_of(json::object({{"format", "other"}})) == state_json_errc::no_state);
    CHECK(code_of(json(json::value_t::discarded)) == state_json_errc::no_state);
    CHECK(state_refusal_of<counter>(json(visits)).ends_with("adapt::state_to_json"));

    json document = adapt::state_to_json(visits);
    CHECK(state_refusal_of<set>(document) ==
          R"(state of another type at type[0]: expected "or_set", got "g_counter")");
    CHECK(state_refusal_of<crdt::g_counter<id::ulid>>(document) ==
          R"(state of another type at type[1]: expected "ulid", got "string")");
    CHECK(state_refusal_of<first_site>(document) ==
          R"(state of another type at type: expected a struct, got "g_counter" of 1 type)");

    document["added"] = true;
    CHECK(state_refusal_of<counter>(document) == "invalid state at added: unknown key");
    document["version"] = 2;
    CHECK(state_refusal_of<counter>(document) ==
          "state of a newer program at version: expected version 1, got 2");
    document["version"] = 0;
    CHECK(code_of(document) == state_json_errc::invalid_state);
}

TEST_CASE("a JSON counter with a repeated replica or a count of zero is refused") {
    CHECK(refusal_of_text<counter>(R"({"increments": [{"replica": "b", "count": "1"},
              {"replica": "a", "count": "1"}, {"replica": "b", "count": "2"}]})") ==
          "invalid state at state.increments[2]: repeats the replica of row 0");
    CHECK(refusal_of_text<counter>(R"({"increments": [{"replica": "a", "count": "0"}]})") ==
          "invalid state at state.increments[0].count: expected an integer from 1 to "
          R"(18446744073709551615, got "0")");
    CHECK(refusal_of_text<counter>("{}") == "invalid state at state.increments: missing key");
    CHECK(refusal_of_text<counter>(R"({"increments": {}})") ==
          "invalid state at state.increments: expected an array, got an object");
    CHECK(refusal_of_text<counter>(R"({"increments": [], "decrements": []})") ==
          "invalid state at state.decrements: unknown key");
    CHECK(refusal_of_text<crdt::g_set<std::uint64_t>>(R"({"added": ["5", 5]})") ==
          "invalid state at state.added[1]: repeats the element of row 0");
}

TEST_CASE("the ranges of a JSON context may adjoin, but not overlap") {
    const auto parts = adapt::state_from_json<set>(document_of<set>(R"({"entries": [], "context": [
        {"replica": "a", "first": "3", "last": "3"}, {"replica": "a", "first": 1, "last": 2}]})"));
    REQUIRE(parts.has_value());
    CHECK(adapt::state_to_json(*parts) == document_of<set>(with_entries("")));

    CHECK(refusal_of_context(R"({"replica": "a", "first": "4", "last": "9"},
                                {"replica": "a", "first": "2", "last": "4"})") ==
          "invalid state at state.context[0]: overlaps another range");
    CHECK(refusal_of_context(R"({"replica": "a", "first": "0", "last": "1"})")
              .starts_with("invalid state at state.context[0].first: expected an integer from 1"));
    CHECK(refusal_of_context(R"({"replica": "a", "first": "5", "last": "4"})")
              .starts_with("invalid state at state.context[0].last: expected an integer from 5"));
    CHECK(refusal_of_context(R"({"replica": "a", "first": "2", "last": "9223372036854775807"})") ==
          "accepted");
    CHECK(refusal_of_context(R"({"replica": "a", "first": "2", "last": "9223372036854775808"})")
              .starts_with("invalid state at state.context[0].last"));
}

TEST_CASE("a JSON dot must be in the context, and is used once") {
    CHECK(refusal_of_text<set>(with_entries(R"({"replica": "a", "counter": "4", "value": "x"})")) ==
          "invalid state at state.entries[0]: the dot is not in the context");
    CHECK(refusal_of_text<set>(with_entries(R"({"replica": "a", "counter": "1", "value": "x"},
                                               {"replica": "a", "counter": "1", "value": "y"})")) ==
          "invalid state at state.entries[1]: repeats the dot of row 0");
    CHECK(refusal_of_text<set>(with_entries(R"({"replica": "a", "counter": "1"})")) ==
          "invalid state at state.entries[0].value: missing key");

    const std::string share = R"([{"replica": "a", "counter": "1", "value": {"increments": "2"}}])";
    const auto under = [](const std::string& key, const std::string& entries) {
        return R"({"key": ")" + key + R"(", "entries": )" + entries + "}";
    };
    CHECK(refusal_of_text<counter_map>(with_entries(under("7", share))) == "accepted");
    CHECK(refusal_of_text<counter_map>(with_entries(under("7", share) + ',' + under("8", share))) ==
          "invalid state at state.entries[1].entries[0]: the dot is also under another key");
    CHECK(refusal_of_text<counter_map>(with_entries(under("7", share) + ',' + under("7", share))) ==
          "invalid state at state.entries[1]: repeats the key of row 0");
    CHECK(refusal_of_text<counter_map>(with_entries(under("7", "[]"))) ==
          "invalid state at state.entries[0]: the key has no entries: omit it");
}

TEST_CASE("a JSON map of counters keeps the counters that 0.1.0 stored") {
    // The context {a: 1}, and under the key 7 and the dot a:1 the whole counter {a: 2, b: 3}.
    const std::string bytes{1, 1, 'a', 1, 0, 1, 7, 1, 1, 'a', 1, 2, 1, 'a', 1, 'b', 2, 3};
    const auto old = decode<counter_map>(bytes, decode_limits::of(wire_release::commit_6e15778));
    REQUIRE(old.has_value());
    CHECK(test::reads_back(*old));

    json document = adapt::state_to_json(*old);
    json& share = document["state"]["entries"][0]["entries"][0]["value"];
    CHECK(share == parse_json(R"({"increments": "0", "carried": {"increments": [
              {"replica": "a", "count": "2"}, {"replica": "b", "count": "3"}]}})"));
    share["carried"]["increments"].clear();
    CHECK(state_refusal_of<counter_map>(document) ==
          "invalid state at state.entries[0].entries[0].value.carried: the counter is empty: omit "
          "it");
}

TEST_CASE("a JSON register has all parts of an assignment, or none") {
    using name = crdt::lww_register<std::string>;
    const auto assigned = [](const std::string& timestamp, const std::string& replica) {
        return refusal_of_text<name>(R"({"value": "x", "timestamp": )" + timestamp +
                                     R"(, "replica": ")" + replica + R"("})");
    };
    const std::string last = R"({"physical": 281474976710655, "logical": 65535})";
    CHECK(assigned(last, "18446744073709551615.0") == "accepted");
    for (const char* replica : {"3", "3.", ".1", "03.1", "3.1.1", "18446744073709551616.0"}) {
        CAPTURE(replica);
        CHECK(assigned(last, replica).starts_with("invalid state at state.replica"));
    }
    CHECK(assigned(R"({"physical": 281474976710656, "logical": 0})", "3.1")
              .starts_with("invalid state at state.timestamp.physical"));
    CHECK(assigned(R"({"physical": 0, "logical": 65536})", "3.1")
              .starts_with("invalid state at state.timestamp.logical"));
    CHECK(refusal_of_text<name>(R"({"value": "x"})") ==
          "invalid state at state.timestamp: missing key");
}

TEST_CASE("a JSON state takes other types of replicas and timestamps") {
    crdt::lww_register<std::int64_t, std::uint64_t, std::uint64_t> level;
    level.assign_at(UINT64_MAX, UINT64_MAX, INT64_MIN);
    CHECK(test::reads_back(level));
    CHECK(adapt::state_to_json(level).at("state") == parse_json(R"({"value": "-9223372036854775808",
              "replica": "18446744073709551615", "timestamp": "18446744073709551615"})"));

    crdt::g_counter<id::ulid> visits;
    REQUIRE(visits.increment(id::ulid::parse("01ARZ3NDEKTSV4RRFFQ69G5FAV").value()).has_value());
    CHECK(test::reads_back(visits));
}

TEST_CASE("an old program reads a JSON struct until its new field is updated") {
    second_site site;
    REQUIRE(site.visits.increment("a").has_value());
    const auto old = adapt::state_from_json<first_site>(adapt::state_to_json(site));
    REQUIRE(old.has_value());
    const auto again = adapt::state_from_json<second_site>(adapt::state_to_json(*old));
    CHECK((again.has_value() && *again == site));

    site.best.assign(5);
    CHECK(state_refusal_of<first_site>(adapt::state_to_json(site)) ==
          "state of a newer program at state.best: unknown field, whose content would be lost");
    CHECK(state_refusal_of<other_site>(adapt::state_to_json(site)) ==
          R"(state of another type at type.best[0]: expected "min_register", got "max_register")");
}
