// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/json.hpp>

#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <limits>
#include <map>
#include <optional>
#include <ratio>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/id/ulid.hpp>

#include "support/catch.hpp"

namespace crdt = coterie::crdt;
using nlohmann::json, nlohmann::ordered_json;
using std::chrono::milliseconds, std::chrono::seconds;

namespace store {

struct line {
    std::string sku = "tea";
    std::int8_t size = 2;
    bool operator==(const line&) const = default;
    COTERIE_FIELDS(sku, size)
};

template <class T>
struct box {
    T held{};
    bool operator==(const box&) const = default;
    COTERIE_FIELDS(held)
};

struct tree {
    std::vector<tree> children;
    COTERIE_FIELDS(children)
};

enum class colour : std::uint8_t {
    red,
    green
};

enum class named : std::uint8_t {
    first
};
// NOLINTNEXTLINE(misc-include-cleaner,performance-*,bugprone-*): the code of the macro
NLOHMANN_JSON_SERIALIZE_ENUM(named, {{named::first, "first"}})

struct by_macro {
    int n = 0;
    int hidden = 0;
    bool operator==(const by_macro&) const = default;
    COTERIE_FIELDS(n, hidden)
    NLOHMANN_DEFINE_TYPE_INTRUSIVE(by_macro, n)  // NOLINT(misc-include-cleaner)
};

struct by_functions {
    int n = 0;
    bool operator==(const by_functions&) const = default;
    COTERIE_FIELDS(n)
};
// This instantiates the serializer before the functions are declared.
static_assert(std::constructible_from<json, by_functions>);
inline void to_json(json& out, const by_functions& x) { out = x.n; }
inline void from_json(const json& in, by_functions& x) { in.get_to(x.n); }

template <class T>
struct stack : std::vector<T> {
    friend void to_json(json& out, const stack& x) { out = x.size(); }
    friend void from_json(const json& in, stack& x) { x.resize(in.get<std::size_t>()); }
};

struct by_operator {
    int n = 0;
    // NOLINTNEXTLINE(google-explicit-constructor)
    operator json() const { return n; }
    COTERIE_FIELDS(n)
};

template <int Kind>
struct by_serializer {
    int n = 0;
    bool operator==(const by_serializer&) const = default;
    COTERIE_FIELDS(n)
};

template <class T>
struct as_number {
    static void to_json(json& out, const T& x) { out = x.n; }
    static T from_json(const json& in) { return {in.get<int>()}; }
};

}  // namespace store

template <>
struct nlohmann::adl_serializer<store::by_serializer<1>>
    : store::as_number<store::by_serializer<1>> {};
// g++ 11 takes a constrained specialisation with a qualified name for a redefinition.
namespace nlohmann {
template <std::same_as<store::by_serializer<2>> T>
struct adl_serializer<T> : store::as_number<T> {};
}  // namespace nlohmann
template <>
struct nlohmann::adl_serializer<std::chrono::hours> {
    static void to_json(json& out, std::chrono::hours x) { out = x.count(); }
    static void from_json(const json& in, std::chrono::hours& x) {
        x = std::chrono::hours(in.get<int>());
    }
};

namespace {

constexpr coterie::causality::replica_id ann{1, 1};

template <class T>
void round_trip(const T& x, const std::string& text) {
    CHECK(json(x).dump() == text);
    CHECK((json::parse(text).get<T>() == x));
}

std::string boxed(const std::string& text) { return R"({"held":)" + text + "}"; }

template <class T>
void field_round_trip(const T& x, const std::string& text) {
    round_trip(store::box<T>{x}, boxed(text));
}

template <class T>
T field_of(const std::string& text) {
    return json::parse(boxed(text)).get<store::box<T>>().held;
}

template <class T>
std::string error_of(const std::string& text) {
    try {
        (void)field_of<T>(text);
    } catch (const coterie::adapt::json_error& e) {
        return e.what();
    }
    return "no error";
}

}  // namespace

TEST_CASE("a struct is an object with the names of its fields") {
    struct local {
        bool is_open = true;
        bool operator==(const local&) const = default;
        COTERIE_FIELDS(is_open)
    };
    const store::line x;
    const std::string tea = R"({"size":2,"sku":"tea"})";
    round_trip(x, tea);
    round_trip(local{false}, R"({"is_open":false})");
    round_trip(std::vector{x}, "[" + tea + "]");
    CHECK(json::parse(tea) == x);
    CHECK(ordered_json(x).dump() == R"({"sku":"tea","size":2})");
    CHECK(ordered_json(x).get<store::line>() == x);

    CHECK(json(crdt::or_set<store::line>().add(ann, x).value()).dump() == "[" + tea + "]");
    CHECK(json(crdt::lww_map<int, store::line>().assign_at(ann, {}, 1, x)).dump() ==
          R"({"1":)" + tea + "}");
    CHECK(json(crdt::lww_register<std::optional<store::line>>().assign_at(ann, {}, x)).dump() ==
          tea);
    CHECK(json(store::box<crdt::or_set<int>>()).dump() == boxed("[]"));
}

TEST_CASE("each kind of field goes to JSON and back") {
    field_round_trip(store::colour::green, "1");
    field_round_trip('\xFF', "255");
    field_round_trip(std::numeric_limits<std::int64_t>::min(), "-9223372036854775808");
    field_round_trip(0.5F, "0.5");
    field_round_trip(milliseconds(-250), R"("-250ms")");
    field_round_trip(seconds::max(), R"("no_limit")");
    field_round_trip(std::chrono::duration<double, std::ratio<1, 60>>(1.5), R"("1.5[1/60]s")");
    field_round_trip(std::chrono::sys_seconds(seconds(7)), R"("7s")");
    field_round_trip(std::tuple<std::string, int>{"a", 1}, R"(["a",1])");
    field_round_trip(std::variant<int, unsigned>(1U), R"({"index":1,"value":1})");
    field_round_trip(std::variant<std::monostate, int>(), R"({"index":0,"value":{}})");
    field_round_trip(std::optional<int>(), "null");
    field_round_trip(std::optional<int>(3), "3");
    field_round_trip(std::map<int, std::set<int>>{{-1, {2, 1}}}, R"({"-1":[1,2]})");
    field_round_trip(std::map<store::colour, bool>{{{}, true}}, "[[0,true]]");
    field_round_trip(std::multimap<int, int>{{1, 2}, {1, 3}}, "[[1,2],[1,3]]");
    field_round_trip(std::forward_list{1, 2}, "[1,2]");
    field_round_trip(std::vector{true, false}, "[true,false]");
    field_round_trip(std::array{std::byte{0}, std::byte{255}}, "[0,255]");
    field_round_trip(coterie::id::ulid(), R"("00000000000000000000000000")");
    field_round_trip(coterie::causality::version_vector<>(), "{}");
    CHECK(field_of<milliseconds>(R"("1.5s")") == milliseconds(1500));
    CHECK(field_of<float>("3.4028235e38") == std::numeric_limits<float>::max());
}

TEST_CASE("a missing key takes the default of its field, and a failed read changes nothing") {
    store::line x{"milk", 7};
    CHECK_THROWS_AS(json::parse(R"({"sku":"a","size":[]})").get_to(x), coterie::adapt::json_error);
    CHECK(x == store::line{"milk", 7});
    json::parse(R"({"size":3})").get_to(x);
    CHECK(x == store::line{"tea", 3});
}

TEST_CASE("a wrong field is an error with the path of its key") {
    using lines = std::vector<store::line>;
    using choice = std::variant<int, bool>;
    CHECK(error_of<lines>(R"([{},{"size":128}])") ==
          "held[1].size: expected an integer from -128 to 127, got 128");
    CHECK(error_of<lines>(R"([{"sku":1}])") == "held[0].sku: expected a string, got 1");
    CHECK(error_of<lines>(R"([{"sk":1}])") == "held[0].sk: unknown key; expected one of sku, size");
    CHECK(error_of<lines>("{}") == "held: expected an array, got an object");
    CHECK(error_of<store::colour>("256") == "held: expected an integer from 0 to 255, got 256");
    CHECK(error_of<float>("1e39") == "held: expected a number that fits a float, got 1e+39");
    CHECK(error_of<seconds>(R"("1500ms")") ==
          R"(held: expected a whole number of s, got "1500ms")");
    CHECK(error_of<seconds>("5").starts_with("held: expected a duration"));
    CHECK(error_of<std::set<int>>("[1,1]") == "held[1]: repeats an earlier element");
    CHECK(error_of<std::map<int, int>>(R"({"a":1})") ==
          "held.a: the key is not valid for this map");
    CHECK(error_of<std::pair<int, int>>("[1]") ==
          "held: expected an array of size 2, got an array");
    CHECK(error_of<choice>(R"({"index":2})") ==
          "held.index: expected an integer from 0 to 1, got 2");
    CHECK(error_of<choice>(R"({"index":1})") == "held.value: missing key");
    CHECK(error_of<coterie::id::ulid>(R"("0")") == R"(held: expected a ULID, got "0")");
    CHECK(error_of<store::by_functions>("[]").starts_with("held: [json.exception.type_error"));
}

TEST_CASE("the depth of a recursive struct in JSON is limited") {
    const auto nested = [](int levels) {
        std::string open, close;
        for (int i = 0; i < levels; ++i) {
            open += R"({"children":[)";
            close += "]}";
        }
        return open + close;
    };
    CHECK(json(field_of<store::tree>(nested(63))).dump() == nested(63));
    CHECK(error_of<store::tree>(nested(64)).ends_with("nested more than 64 levels deep"));
}

TEST_CASE("a type's own conversion takes precedence over its fields") {
    const auto check = []<class T>(const T& x, const std::string& text) {
        round_trip(x, text);
        field_round_trip(x, text);
        CHECK(json(crdt::lww_register<T>().assign_at(ann, {}, x)).dump() == text);
        const store::box<T> outer{x};
        CHECK(ordered_json(outer).dump() == boxed(text));
        CHECK((ordered_json(outer).get<store::box<T>>() == outer));
    };
    check(store::by_macro{4}, R"({"n":4})");
    check(store::by_functions{4}, "4");
    check(store::by_serializer<1>{4}, "4");
    check(store::by_serializer<2>{4}, "4");
    check(store::named::first, R"("first")");
    check(std::chrono::hours(4), "4");
    field_round_trip(store::stack<int>{{0, 0}}, "2");
    const json converted = store::by_operator{4};
    CHECK(converted.dump() == "4");
}
