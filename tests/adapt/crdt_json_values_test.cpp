// SPDX-License-Identifier: BSL-1.0

// The elements, keys, values and timestamps of a JSON state: each reads back equal, or is refused.

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/crdt_json.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

#include "adapt/json_states.hpp"
#include "support/catch.hpp"
#include "support/json.hpp"

namespace {

using namespace coterie;
using nlohmann::json;
using test::parse_json;
using test::state_refusal_of;

constexpr std::uint64_t largest = std::numeric_limits<std::uint64_t>::max();

template <class T>
crdt::max_register<T> holding(T value) {
    crdt::max_register<T> state;
    state.assign(std::move(value));
    return state;
}

/// Returns the JSON of a value, after checking that it reads back.
template <class T>
json written(T value) {
    const auto state = holding(std::move(value));
    CHECK(test::reads_back(state));
    return adapt::state_to_json(state).at("state").at("value");
}

template <class T>
json document_with(json value) {
    json document = adapt::state_to_json(crdt::max_register<T>());
    document["state"]["value"] = std::move(value);
    return document;
}

template <class T>
std::string refusal_of_value(const char* text) {
    return state_refusal_of<crdt::max_register<T>>(document_with<T>(parse_json(text)));
}

template <class T>
bool reads_as(const char* text, T value) {
    const auto state =
        adapt::state_from_json<crdt::max_register<T>>(document_with<T>(parse_json(text)));
    return state.has_value() && *state == holding(std::move(value));
}

enum class shade : std::uint64_t {
    dark = largest
};

struct many_kinds {
    bool flag = true;
    char letter = '\xE9';
    shade colour = shade::dark;
    std::chrono::nanoseconds wait = std::chrono::nanoseconds::max();
    std::chrono::sys_seconds since{std::chrono::seconds(-5)};
    std::optional<std::optional<int>> maybe{std::in_place};
    std::optional<int> none;
    std::variant<std::monostate, std::int64_t> either = std::int64_t{-7};
    std::tuple<float, std::string> both{0.5F, "a"};
    std::array<std::byte, 2> pair{std::byte{1}, std::byte{255}};
    std::vector<bool> bits{true, false};
    std::forward_list<int> chain{1, 2};
    std::map<std::string, std::uint64_t> totals{{"a", largest}};
    std::unordered_set<int> unordered{3, 1, 2};
    causality::version_vector<std::string> seen;
    causality::lamport_timestamp<std::uint64_t> stamp{largest, largest};
    id::ulid ulid;
    id::uuid uuid;
    id::snowflake<id::layouts::twitter> snowflake;
    static constexpr bool has_constant_defaults = true;
    COTERIE_FIELDS(flag, letter, colour, wait, since, maybe, none, either, both, pair, bits, chain,
                   totals, unordered, seen, stamp, ulid, uuid, snowflake)
    bool operator==(const many_kinds&) const = default;
    // A register needs an order, and this test never merges two values.
    bool operator<(const many_kinds& other) const { return encode(*this) < encode(other); }
};

struct first_order {
    std::string item;
    COTERIE_FIELDS(item)
    auto operator<=>(const first_order&) const = default;
};

struct second_order {
    std::string item;
    std::uint32_t amount = 1;
    COTERIE_FIELDS(item, amount)
    auto operator<=>(const second_order&) const = default;
};

// NOLINTBEGIN(misc-no-recursion)
struct tree {
    std::vector<tree> children;
    COTERIE_FIELDS(children)
    bool operator==(const tree&) const = default;
    std::strong_ordering operator<=>(const tree& other) const {
        return encode(*this) <=> encode(other);
    }
};
// NOLINTEND(misc-no-recursion)

/// Its JSON is its number, but for 13.
class ticket {
public:
    ticket() = default;
    explicit ticket(std::uint64_t number) : number_(number) {}

    [[nodiscard]] std::array<std::byte, 8> bytes() const {
        return std::bit_cast<std::array<std::byte, 8>>(number_);
    }
    static ticket from_bytes(std::span<const std::byte, 8> bytes) {
        std::array<std::byte, 8> copy{};
        std::ranges::copy(bytes, copy.begin());
        return ticket(std::bit_cast<std::uint64_t>(copy));
    }

    friend void to_json(json& out, const ticket& x) { out = x.number_ == 13 ? 14 : x.number_; }
    friend void from_json(const json& in, ticket& x) { in.get_to(x.number_); }
    auto operator<=>(const ticket&) const = default;

private:
    std::uint64_t number_ = 0;
};

}  // namespace

TEST_CASE("a JSON state has 64-bit integers as strings") {
    CHECK(written(largest) == "18446744073709551615");
    CHECK(written(std::uint64_t{1}) == "1");
    CHECK(written(std::numeric_limits<std::int64_t>::min()) == "-9223372036854775808");
    CHECK(written(-1) == -1);
    CHECK(written(std::optional<std::int64_t>()).is_null());

    CHECK(reads_as("9007199254740991", std::uint64_t{9'007'199'254'740'991}));
    CHECK(reads_as(R"("-3")", -3));
    CHECK(refusal_of_value<std::uint64_t>("9007199254740992") ==
          "invalid state at state.value: expected a string, because JavaScript rounds such a "
          "number, got 9007199254740992");
    for (const char* text : {"-1", "1.5", "1e300", "true", "null", "[]", R"("")", R"("01")",
                             R"("+1")", R"("-0")", R"("1 ")", R"("18446744073709551616")"}) {
        CAPTURE(text);
        CHECK(refusal_of_value<std::uint64_t>(text).starts_with("invalid state at state.value"));
    }
    CHECK(refusal_of_value<int>("2147483648") ==
          "invalid state at state.value: expected an integer from -2147483648 to 2147483647, got "
          "2147483648");
}

TEST_CASE("a JSON state keeps NaN and infinity") {
    using limits = std::numeric_limits<double>;
    CHECK(written(limits::quiet_NaN()) == "NaN");
    CHECK(written(limits::infinity()) == "Infinity");
    CHECK(written(-limits::infinity()) == "-Infinity");
    CHECK(written(-0.0).dump() == "0.0");
    CHECK(written(limits::denorm_min()) == limits::denorm_min());
    CHECK(written(std::numeric_limits<float>::max()).is_number());
    // JavaScript and jsonb write these without an exponent or a point.
    CHECK(reads_as("10000000000000000000", 1e19));
    CHECK(reads_as("2", 2.0));
    CHECK(refusal_of_value<double>("null").starts_with("invalid state"));
    CHECK(refusal_of_value<float>("1e39").starts_with("invalid state"));
}

TEST_CASE("a JSON set finds the place of a NaN in any order of its elements") {
    crdt::g_set<double> set;
    for (const double x : {1.5, std::numeric_limits<double>::quiet_NaN(), 0.0}) set.add(x);
    json document = adapt::state_to_json(set);
    document["state"]["added"] = parse_json(R"([1.5, "NaN", -0.0])");
    const auto back = adapt::state_from_json<crdt::g_set<double>>(document);
    CHECK((back.has_value() && *back == set));
    document["state"]["added"].push_back("NaN");
    CHECK(state_refusal_of<crdt::g_set<double>>(document) ==
          "invalid state at state.added[3]: repeats the element of row 1");
}

TEST_CASE("a JSON state keeps text as text, and other bytes as base64") {
    CHECK(written(std::string("Zo\xC3\xAB \"1\"\n")) == "Zo\xC3\xAB \"1\"\n");
    CHECK(written(std::string("\xFF")) == parse_json(R"({"base64": "/w=="})"));
    CHECK(written(std::string("\xED\xA0\x80")).is_object());
    CHECK(written(std::string(1, '\0')) == parse_json(R"({"base64": "AA=="})"));
    CHECK(reads_as(R"("\u0000")", std::string(1, '\0')));
    for (const char* text : {"5", R"({"base64": "/w"})", R"({"base64": 5})", "{}"}) {
        CAPTURE(text);
        CHECK(refusal_of_value<std::string>(text).starts_with("invalid state at state.value"));
    }
}

TEST_CASE("a JSON state has a fixed form for each kind of field") {
    many_kinds value;
    value.seen.raise("ann", largest >> 1);
    crdt::mv_register<many_kinds, std::string> state;
    REQUIRE(state.assign("ann", value).has_value());
    CHECK(test::reads_back(state));

    const json document = adapt::state_to_json(state);
    CHECK(document.at("state").at("entries").at(0).at("value") == parse_json(R"({
        "flag": true, "letter": 233, "colour": "18446744073709551615",
        "wait": "9223372036854775807", "since": "-5", "maybe": [null], "none": null,
        "either": {"index": 1, "value": "-7"}, "both": [0.5, "a"], "pair": [1, 255],
        "bits": [true, false], "chain": [1, 2], "totals": [["a", "18446744073709551615"]],
        "unordered": [1, 2, 3], "seen": [{"replica": "ann", "count": "9223372036854775807"}],
        "stamp": {"time": "18446744073709551615", "replica": "18446744073709551615"},
        "ulid": "00000000000000000000000000", "uuid": "00000000-0000-0000-0000-000000000000",
        "snowflake": "0"})"));
    CHECK(document.at("type") == parse_json(R"(["mv_register", {
        "flag": "bool", "letter": "integer", "colour": "integer",
        "wait": ["duration", "integer", "1/1000000000"], "since": ["duration", "integer", "1/1"],
        "maybe": ["optional", ["optional", "integer"]], "none": ["optional", "integer"],
        "either": ["variant", "empty", "integer"], "both": ["tuple", "float", "string"],
        "pair": ["list", "integer"], "bits": ["list", "bool"], "chain": ["list", "integer"],
        "totals": ["list", ["tuple", "string", "integer"]], "unordered": ["list", "integer"],
        "seen": ["version_vector", "string"], "stamp": ["lamport_timestamp", "integer"],
        "ulid": "ulid", "uuid": "uuid", "snowflake": "snowflake"}, "string"])"));
}

TEST_CASE("a JSON state refuses a container that would lose an element") {
    CHECK(refusal_of_value<std::set<int>>("[2, 1, 2]") ==
          "invalid state at state.value[2]: repeats an earlier key");
    CHECK(refusal_of_value<std::array<int, 2>>("[1, 2, 3]") ==
          "invalid state at state.value: expected an array of size 2, got an array");
    CHECK(refusal_of_value<std::pair<int, int>>("[1]").starts_with("invalid state"));
}

TEST_CASE("a JSON state refuses a duration in another unit") {
    const json document = adapt::state_to_json(holding(std::chrono::seconds(5)));
    CHECK(state_refusal_of<crdt::max_register<std::chrono::milliseconds>>(document) ==
          R"(state of another type at type[1][2]: expected "1/1000", got "1/1")");
}

TEST_CASE("the values of a JSON state can gain a field or an alternative") {
    const auto old_state = adapt::state_from_json<crdt::max_register<second_order>>(
        adapt::state_to_json(holding(first_order{"tea"})));
    CHECK((old_state.has_value() && *old_state == holding(second_order{"tea", 1})));
    CHECK(state_refusal_of<crdt::max_register<first_order>>(
              adapt::state_to_json(holding(second_order{"tea", 2}))) ==
          "state of a newer program at state.value.amount: unknown field, whose content would be "
          "lost");

    using narrow = crdt::max_register<std::variant<int>>;
    using wide = std::variant<int, bool>;
    CHECK(adapt::state_from_json<narrow>(adapt::state_to_json(holding(wide(5)))).has_value());
    CHECK(state_refusal_of<narrow>(adapt::state_to_json(holding(wide(true)))) ==
          "state of a newer program at state.value.index: unknown alternative of a variant");
}

TEST_CASE("a recursive value in a JSON state has a limit of depth") {
    tree value;
    for (int level = 0; level < 100; ++level) value = tree{{value}};
    CHECK(written(value).is_object());
    CHECK(adapt::state_to_json(holding(value)).at("type") ==
          parse_json(R"(["max_register", {"children": ["list", "recursive"]}])"));
    for (int level = 0; level < 100; ++level) value = tree{{value}};
    CHECK_THROWS_AS(adapt::state_to_json(holding(value)), adapt::json_error);

    std::string deep;
    for (int level = 0; level < 100'000; ++level) deep += R"({"children": [)";
    for (int level = 0; level < 100'000; ++level) deep += "]}";
    CHECK(refusal_of_value<tree>(deep.c_str()).ends_with("nested more than 256 levels deep"));
    CHECK(refusal_of_value<ticket>(deep.c_str()).ends_with("nested more than 256 levels deep"));
    CHECK(refusal_of_value<int>(deep.c_str()).ends_with("got an object"));

    json document = document_with<int>(1);
    document["type"] = parse_json(deep);
    CHECK(state_refusal_of<crdt::max_register<int>>(document).starts_with("state of another type"));
}

TEST_CASE("a JSON state takes a type's own JSON only if it is exact") {
    CHECK(written(ticket(7)) == 7);
    CHECK(written(std::optional(ticket(7))) == parse_json("[7]"));
    CHECK(adapt::state_to_json<nlohmann::ordered_json>(holding(ticket(7)))["state"]["value"] == 7);
    CHECK_THROWS_WITH(
        adapt::state_to_json(holding(ticket(13))),
        "state.value: the type's from_json reads another value than its to_json was given");
    CHECK_THROWS_WITH(
        adapt::state_to_json(holding(ticket(largest))),
        "state.value: the type's to_json writes an integer that JavaScript rounds: write a string");
    CHECK(refusal_of_value<ticket>(R"("7")").starts_with("invalid state at state.value: [json."));
}
