// SPDX-License-Identifier: BSL-1.0

// The function of an update moves its value, or moves another one into it, while copies of elements throw.

#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "support/awkward_types.hpp"
#include "support/catch.hpp"

using namespace coterie;
using coterie::test::copy_only;

namespace {

using items = crdt::or_set<copy_only, int>;
using items_by_key = crdt::or_map<int, items, int>;

constexpr int me = 1;

void grow(items& value, int number) { value.add(me, copy_only(number)).value(); }

void grow(items_by_key& map, int number) {
    map.update(me, 0, [number](items& value) { grow(value, number); }).value();
}

struct every_kind {
    crdt::g_set<copy_only> seen;
    crdt::two_phase_set<copy_only> issued;
    crdt::lww_map<int, copy_only, int, int> settings;
    crdt::lww_register<copy_only, int, int> latest;
    crdt::mv_register<copy_only, int> title;
    crdt::rw_set<copy_only, int> allowed;
    items cart;
    items_by_key carts;
    COTERIE_CRDT_FIELDS(seen, issued, settings, latest, title, allowed, cart, carts)
};

// A vector would copy its CRDTs when it grows, if their moves could throw.
static_assert(std::is_nothrow_move_constructible_v<every_kind>);
static_assert(std::is_nothrow_move_assignable_v<every_kind>);

void grow(every_kind& value, int number) {
    const copy_only item(number);
    value.seen.add(item);
    value.issued.add(item);
    value.settings.assign_at(me, number, 0, item);
    value.latest.assign_at(me, number, item);
    value.title.assign(me, item).value();
    value.allowed.add(me, item).value();
    grow(value.cart, number);
    grow(value.carts, number);
}

template <class Value>
void move_into(Value& value) {
    grow(value, 2);
    Value other = value;
    grow(other, 3);
    value = std::move(other);
}

template <class Value>
void construct_from(Value& value) {
    grow(value, 2);
    Value other = std::move(value);
    grow(other, 3);
    value = std::move(other);
}

template <class Value>
void assign_from(Value& value) {
    grow(value, 2);
    Value other;
    other = std::move(value);
    grow(other, 3);
    value = other;
}

template <class Value>
void swap_with(Value& value) {
    grow(value, 2);
    Value other = value;
    grow(other, 3);
    std::swap(value, other);
}

/// Lets each copy fail in turn. `update(replica, change)` applies a change to a `Value` in the replica's state.
template <class State, class Value, class Update>
void check_moves(Update update) {
    State before;
    grow(before, 1);
    State after = before;
    grow(after, 2);
    grow(after, 3);
    for (const auto change :
         {&move_into<Value>, &construct_from<Value>, &assign_from<Value>, &swap_with<Value>}) {
        crdt::anti_entropy<State, int> replica(1, {2}, before);
        test::despite_failed_copies([&] { update(replica, change).value(); },
                                    [&] { REQUIRE((replica.state() == before)); });
        CHECK((replica.state() == after));
    }
}

}  // namespace

TEST_CASE("an update that moves its value is rolled back if a copy throws") {
    check_moves<every_kind, every_kind>(
        [](auto& replica, auto change) { return replica.update(steady_time(), change); });
}

TEST_CASE("an update that moves the value of a key is rolled back if a copy throws") {
    check_moves<items_by_key, items>([](auto& replica, auto change) {
        return replica.update(steady_time(),
                              [change](items_by_key& map) { return map.update(me, 0, change); });
    });
}

TEST_CASE("an update throws the exception of a move even if all later copies succeed") {
    every_kind before;
    grow(before, 1);
    crdt::anti_entropy<every_kind, int> replica(1, {2}, before);
    const auto has_thrown = [&replica](auto field) {
        try {
            (void)replica.update(steady_time(), [field](every_kind& value) {
                copy_only::copies_left = 0;
                const auto taken = std::move(value.*field);
                copy_only::copies_left.reset();
                grow(value, 2);
            });
        } catch (const test::copy_failed&) {
            return true;
        }
        return false;
    };
    CHECK(has_thrown(&every_kind::seen));
    CHECK(has_thrown(&every_kind::cart));
    CHECK((replica.state() == before));
}

TEST_CASE("an update that moves its own map fails if a copy throws") {
    items_by_key map;
    grow(map, 1);
    const items_by_key before = map;
    const auto updated = map.update(me, 1, [&map](items& /*value*/) {
        copy_only::copies_left = 0;
        const items_by_key taken = std::move(map);
        copy_only::copies_left.reset();
    });
    REQUIRE_FALSE(updated.has_value());
    CHECK(updated.error() == crdt::crdt_errc::update_in_progress);
    CHECK((map == before));
}
