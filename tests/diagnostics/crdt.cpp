// SPDX-License-Identifier: BSL-1.0

// The values that an or_map returns are copies. A change of a temporary one does not compile, and a read does.

#include <optional>
#include <utility>

#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#if COTERIE_MUST_FAIL
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/rw_set.hpp>
#endif

using namespace coterie::crdt;

namespace {

using point = std::pair<int, int>;
using position = lww_register<point, int, int>;
using positions = lww_map<point, point, int, int>;
using counters = or_map<int, pn_counter<int>, int>;

constexpr int me = 1;

template <class Value>
or_map<int, Value, int> map;

}  // namespace

// clang-format off
void read_a_temporary() {
    (void)*map<position>.find_or_default(7).value();
    (void)*map<position>.find_or_default(7).timestamp();
    (void)*map<position>.find_or_default(7).writer();
    (void)*map<max_register<int>>.find_or_default(7).value();
    (void)*map<min_register<int>>.find_or_default(7).value();
    (void)*map<positions>.find_or_default(7).find({1, 2});
    (void)*std::as_const(map<position>).find(7).value().value();

    std::optional<position> named = map<position>.find(7);
    (void)named->value();
    (void)map<pn_counter<int>>.find_or_default(7).value();
    (void)map<mv_register<point, int>>.find_or_default(7).values();
    (void)map<or_set<point, int>>.find_or_default(7).context();
}

void ignore_a_lack_of_quota(bounded_counter<int>& seats) {
    // NOLINTBEGIN(bugprone-unused-return-value): the fault that must warn
    seats.decrement(me);  // warning: nodiscard
    seats.transfer(me, 2, 1);  // warning: nodiscard
    // NOLINTEND(bugprone-unused-return-value)
}

void use_the_arrow_of_a_temporary() {
    (void)*map<position>.find(7)->value();
    (void)*map<position>.find(7)->timestamp();
    (void)*map<position>.find(7)->writer();
    (void)*map<max_register<int>>.find(7)->value();
    (void)*map<min_register<int>>.find(7)->value();
    (void)*map<positions>.find(7)->find({1, 2});
    (void)*map<g_set<point>>.find(7)->begin();
#if COTERIE_MUST_FAIL
    map<g_counter<int>>.find(7)->increment(me).value();  // error: so_call_or_map_update
    map<pn_counter<int>>.find(7)->increment(me, 5).value();  // error: so_call_or_map_update
    map<pn_counter<int>>.find(7)->decrement(me).value();  // error: so_call_or_map_update
    map<bounded_counter<int>>.find(7)->transfer(me, 2, 1).value();  // error: so_call_or_map_update
    map<ew_flag<int>>.find(7)->enable(me).value();  // error: so_call_or_map_update
    (void)map<ew_flag<int>>.find(7)->disable(me);  // error: so_call_or_map_update
    map<mv_register<point, int>>.find(7)->assign(me, {1, 2}).value();  // error: so_call_or_map_update
    (void)map<mv_register<point, int>>.find(7)->clear(me);  // error: so_call_or_map_update
    map<or_set<point, int>>.find(7)->add(me, {1, 2}).value();  // error: so_call_or_map_update
    (void)map<or_set<point, int>>.find(7)->remove(me, {1, 2});  // error: so_call_or_map_update
    (void)map<or_set<point, int>>.find(7)->remove_observed({});  // error: so_call_or_map_update
    (void)map<rw_set<point, int>>.find(7)->forget_removes({});  // error: so_call_or_map_update
    map<counters>.find(7)->update(me, 1, [](auto&) {}).value();  // error: so_call_or_map_update
    (void)map<counters>.find(7)->remove(me, 1);  // error: so_call_or_map_update
    map<counters>.find(7)->increment(me, 1).value();  // error: so_call_or_map_update
    map<counters>.find(7)->decrement(me, 1, 2).value();  // error: so_call_or_map_update
    map<g_set<point>>.find(7)->add({1, 2});  // error: so_call_or_map_update
    map<two_phase_set<point>>.find(7)->remove({1, 2});  // error: so_call_or_map_update
    map<position>.find(7)->assign(me, 1, {1, 2});  // error: so_call_or_map_update
    map<max_register<int>>.find(7)->assign(1);  // error: so_call_or_map_update
    map<positions>.find(7)->assign(me, 1, {1, 2}, {3, 4});  // error: so_call_or_map_update
    map<positions>.find(7)->remove(me, 1, {1, 2});  // error: so_call_or_map_update
    map<pn_counter<int>>.find(7)->merge({});  // error: so_call_or_map_update
    map<counters>.find(7)->find(1)->increment(me).value();  // error: so_call_or_map_update
#endif

    auto named = map<pn_counter<int>>.find(7);
    named->increment(me).value();
    (void)map<pn_counter<int>>.find(7)->value();
    (void)map<counters>.find(7)->find(1)->value();
    (void)map<or_set<point, int>>.find(7)->contains({1, 2});
    (void)map<or_set<point, int>>.find(7)->context();
}
// clang-format on
