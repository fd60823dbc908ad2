// SPDX-License-Identifier: BSL-1.0

// The calls of CRDTs that would lose an update, or give a wrong answer, do not compile. Their safe neighbours do.

#include <string>
#include <utility>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/last_writer_wins.hpp>

using namespace coterie::crdt;

namespace {

using coterie::causality::hybrid_timestamp;
using permission = lww_register<bool, hybrid_timestamp, int>;
using permissions = lww_map<std::string, bool, hybrid_timestamp, int>;

constexpr int here = 1;

template <class Value>
or_map<int, Value, int> map;

}  // namespace

// clang-format off
void ignore_a_lack_of_quota(bounded_counter<int>& seats) {
    // NOLINTBEGIN(bugprone-unused-return-value): the fault that must warn
    seats.decrement(here);  // warning: nodiscard
    seats.transfer(here, 2, 1);  // warning: nodiscard
    // NOLINTEND(bugprone-unused-return-value)
}

void write_under_a_given_timestamp(coterie::wall_time now, hybrid_timestamp given) {
    permission one;
    permissions all;
    lww_register<bool, coterie::wall_time, int> timed;
    one.assign(here, now, true);
    one.assign_at(here, given, true);
    all.assign(here, now, "ann", true);
    all.remove(here, now, "ann");
    timed.assign_at(here, now, true);
#if COTERIE_MUST_FAIL
    one.assign(here, given, true);  // error: call assign_at
    all.assign(here, given, "ann", true);  // error: call assign_at
    all.remove(here, given, "ann");  // error: call remove_at
    timed.assign(here, now, true);  // error: call assign_at
#endif
}

void read_a_pointer(const permission& one, const max_register<int>& most, const coterie::replication::last_writer_wins<bool>& last) {
    (void)std::pair(one.get_if(), most.get_if());
    (void)last.get_if();
    (void)map<permission>.find_or_default(7).value_or(false);
#if COTERIE_MUST_FAIL
    (void)one.value();  // error: Call value_or(fallback), or get_if()
    (void)most.value();  // error: Call value_or(fallback), or get_if()
    (void)last.value();  // error: Call value_or(fallback), or get_if()
    (void)map<permission>.find_or_default(7).get_if();  // error: give the register a name
    (void)map<permissions>.find_or_default(7).get_if("ann");  // error: give the map a name
#endif
}

void remove_a_count() {
    using nested = or_map<int, g_counter<int>, int>;
    map<or_counter<int>>.remove(here, 7);
    map<pn_counter<int>>.remove_unless_concurrently_updated(here, 7);
    map<nested>.clear_unless_concurrently_updated(here);
#if COTERIE_MUST_FAIL
    map<pn_counter<int>>.remove(here, 7);  // error: make the value an or_counter, or call remove_unless_concurrently_updated
    map<nested>.clear(here);  // error: make the value an or_counter, or call clear_unless_concurrently_updated
#endif
}
// clang-format on
