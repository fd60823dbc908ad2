// SPDX-License-Identifier: BSL-1.0
#pragma once

// Every container changed in the same way: its i-th element or key is put, or taken out. Numbers may be as many as
// wanted; those of any_change.hpp are few, so that they meet.

#include <cstdint>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "crdt/any_change.hpp"
#include "crdt/remove_key.hpp"

namespace coterie::test {

using number = std::uint64_t;
using causality::replica_id;

/// A time after all before it.
inline causality::hybrid_timestamp next_time() {
    static number last = 0;
    return stamped(++last);
}

/// Puts an element, or changes the value of a key. Returns: the delta.
template <class T>
crdt::g_set<T> put(crdt::g_set<T>& s, const replica_id&, number i) {
    return s.add(i);
}
template <class T>
crdt::two_phase_set<T> put(crdt::two_phase_set<T>& s, const replica_id&, number i) {
    return s.add(i);
}
template <class T>
crdt::or_set<T> put(crdt::or_set<T>& s, const replica_id& r, number i) {
    return *s.add(r, i);
}
template <class T>
crdt::rw_set<T> put(crdt::rw_set<T>& s, const replica_id& r, number i) {
    return *s.add(r, i);
}
template <class T>
crdt::mv_register<T> put(crdt::mv_register<T>& s, const replica_id& r, number i) {
    return *s.assign(r, i);
}
template <class K, class V>
crdt::lww_map<K, V> put(crdt::lww_map<K, V>& s, const replica_id& r, number i) {
    return s.assign_at(r, next_time(), i, i);
}
inline crdt::pn_counter<> put(crdt::pn_counter<>& s, const replica_id& r, number) {
    return *s.increment(r);
}
inline crdt::or_counter<> put(crdt::or_counter<>& s, const replica_id& r, number) {
    return *s.increment(r);
}
inline crdt::bounded_counter<> put(crdt::bounded_counter<>& s, const replica_id& r, number) {
    return *s.increment(r);
}
inline crdt::ew_flag<> put(crdt::ew_flag<>& s, const replica_id& r, number) { return *s.enable(r); }
template <class K, class V>
crdt::or_map<K, V> put(crdt::or_map<K, V>& s, const replica_id& r, number i) {
    return *s.update(r, i, [&](V& value) { return put(value, r, i); });
}

/// Takes it out. Returns: the delta.
template <class T>
crdt::two_phase_set<T> take(crdt::two_phase_set<T>& s, const replica_id&, number i) {
    return s.remove(i);
}
template <class T>
crdt::rw_set<T> take(crdt::rw_set<T>& s, const replica_id& r, number i) {
    return *s.remove(r, i);
}
template <class K, class V>
crdt::lww_map<K, V> take(crdt::lww_map<K, V>& s, const replica_id& r, number i) {
    return s.remove_at(r, next_time(), i);
}
template <class S>
S take(S& s, const replica_id& r, number i) {
    return remove_key(s, r, i);
}

/// The elements or keys of a container itself.
struct outermost {
    template <class S>
    S put(S& s, const replica_id& r, number i) const {
        return test::put(s, r, i);
    }
    template <class S>
    S take(S& s, const replica_id& r, number i) const {
        return test::take(s, r, i);
    }
};

/// Those of the value that a map has under its one key.
struct under_one_key {
    template <class S>
    S put(S& s, const replica_id& r, number i) const {
        return *s.update(r, 0, [&](auto& value) { return test::put(value, r, i); });
    }
    template <class S>
    S take(S& s, const replica_id& r, number i) const {
        return *s.update(r, 0, [&](auto& value) { return test::take(value, r, i); });
    }
};

}  // namespace coterie::test
