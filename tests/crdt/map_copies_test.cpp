// SPDX-License-Identifier: BSL-1.0

// The values that an or_map returns are copies. A temporary one is const, so that a change of it does not compile.

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "crdt/any_change.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

struct own_lattice {
    std::uint64_t bits = 0;

    void merge(const own_lattice& other) { bits |= other.bits; }
    bool operator<=(const own_lattice& other) const { return (bits & ~other.bits) == 0; }
    bool operator==(const own_lattice&) const = default;
};

template <class Expression>
constexpr bool is_read_only = std::is_const_v<std::remove_reference_t<Expression>>;

template <class Map>
void check_copies_are_const() {
    using map = Map&;
    CHECK(is_read_only<decltype(std::declval<map>().find_or_default({}))>);
    CHECK(is_read_only<decltype(*std::declval<map>().find({}))>);
    CHECK(is_read_only<decltype(*std::declval<map>().find({}).operator->())>);
    CHECK(is_read_only<decltype(*std::declval<const Map&>().find({}).operator->())>);
    CHECK(is_read_only<decltype(std::declval<map>().find({}).value())>);
    CHECK(is_read_only<decltype(std::declval<map>().find({}).value_or({}))>);
    CHECK(is_read_only<decltype(((*std::declval<map>().begin()).second))>);
}

}  // namespace

TEST_CASE("a temporary value of a map is const, whatever its type is") {
    int maps = 0;
    test::for_each_type([&maps]<class State>(const char* name) {
        if constexpr (requires(State map) { map.find_or_default({}); }) {
            INFO(name);
            check_copies_are_const<State>();
            ++maps;
        }
    });
    CHECK(maps > 10);
    check_copies_are_const<crdt::or_map<int, test::three_fields>>();
    check_copies_are_const<crdt::or_map<int, own_lattice>>();
}

TEST_CASE("a named copy of a map's value can be changed, and leaves the map alone") {
    crdt::or_map<std::string, crdt::pn_counter<>> map;
    REQUIRE(map.increment(test::named(1), "tea").has_value());
    auto found = map.find("tea");
    std::optional<crdt::pn_counter<>> optional = map.find("tea");
    auto value = map.find_or_default("tea");
    for (auto* const copy : {&*found, &*optional, &value}) {
        REQUIRE(copy->increment(test::named(1)).has_value());
        CHECK(copy->value() == 2);
    }
    CHECK(map.find("tea")->value() == 1);
}
