// SPDX-License-Identifier: BSL-1.0

// The fault: the function of an update takes the value by copy and returns nothing, so its changes would be lost.

#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/or_map.hpp>

bool add_seven(coterie::crdt::or_map<int, coterie::crdt::g_set<int>>& sets) {
#if COTERIE_MUST_FAIL
    return sets.update({}, 1, [](auto set) { set.add(7); }).has_value();
#else
    return sets.update({}, 1, [](auto&& set) { set.add(7); }).has_value();
#endif
}
