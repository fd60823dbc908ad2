// SPDX-License-Identifier: BSL-1.0
#pragma once

// Uses CRDTs as sets of an awkward type, and holds them against a set of numbers. Every update and merge meets copies
// that throw, and every delta travels as bytes.

#include <expected>
#include <optional>
#include <set>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/codec.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>

#include "support/awkward_types.hpp"
#include "support/catch.hpp"

namespace coterie::test::awkward_uses {

using causality::replica_id;

using numbers = std::multiset<int>;

template <class T, class Range>
numbers numbers_in(const Range& values) {
    numbers all;
    for (const T& x : values) all.insert(awkward<T>::number(x));
    return all;
}

template <class T, class Map>
numbers numbers_of_keys(const Map& map) {
    numbers all;
    for (const auto& [key, value] : map) all.insert(awkward<T>::number(key));
    return all;
}

// Each of these uses a CRDT as a set of T. `time` grows with each update.

template <class T, class Set>
struct set_with_replicas {
    using state = Set;
    static state add(state& s, replica_id r, int /*time*/, const T& x) {
        return s.add(r, x).value();
    }
    static state remove(state& s, replica_id r, int /*time*/, const T& x) {
        return std::expected<state, crdt::crdt_errc>(s.remove(r, x)).value();
    }
    static bool contains(const state& s, const T& x) { return s.contains(x); }
    static numbers read(const state& s) { return numbers_in<T>(s); }
};

template <class T>
struct two_phase {
    using state = crdt::two_phase_set<T>;
    static state add(state& s, replica_id /*r*/, int /*time*/, const T& x) { return s.add(x); }
    static state remove(state& s, replica_id /*r*/, int /*time*/, const T& x) {
        return s.remove(x);
    }
    static bool contains(const state& s, const T& x) { return s.contains(x); }
    static numbers read(const state& s) {
        CHECK(numbers_in<T>(s.elements()) == numbers_in<T>(s));
        return numbers_in<T>(s);
    }
};

template <class T>
struct lww_map_of_itself {
    using state = crdt::lww_map<T, T, int>;
    static state add(state& s, replica_id r, int time, const T& x) {
        return s.assign_at(r, time, x, x);
    }
    static state remove(state& s, replica_id r, int time, const T& x) {
        return s.remove_at(r, time, x);
    }
    static bool contains(const state& s, const T& x) {
        return s.contains(x) && awkward<T>::number(*s.get_if(x)) == awkward<T>::number(x);
    }
    static numbers read(const state& s) {
        CHECK(numbers_of_keys<T>(s).size() == s.size());
        return numbers_of_keys<T>(s);
    }
};

/// The key and its register hold the same value.
template <class T>
struct or_map_of_itself {
    using state = crdt::or_map<T, crdt::mv_register<T>>;
    static state add(state& s, replica_id r, int /*time*/, const T& x) {
        return s.update(r, x, [&](auto& value) { (void)value.assign(r, x); }).value();
    }
    static state remove(state& s, replica_id r, int /*time*/, const T& x) { return s.remove(r, x); }
    static bool contains(const state& s, const T& x) {
        return numbers_in<T>(s.find_or_default(x).values()) == numbers{awkward<T>::number(x)};
    }
    static numbers read(const state& s) { return numbers_of_keys<T>(s); }
};

/// A failed update of the outer map must undo what was done to the set.
template <class T, class Inner>
struct inside_a_map {
    using state = crdt::or_map<int, typename Inner::state>;
    static state add(state& s, replica_id r, int time, const T& x) {
        return s.update(r, 0, [&](auto& inner) { return Inner::add(inner, r, time, x); }).value();
    }
    static state remove(state& s, replica_id r, int time, const T& x) {
        return s.update(r, 0, [&](auto& inner) { return Inner::remove(inner, r, time, x); })
            .value();
    }
    static bool contains(const state& s, const T& x) {
        return Inner::contains(s.find_or_default(0), x);
    }
    static numbers read(const state& s) { return Inner::read(s.find_or_default(0)); }
};

template <class State>
State through_bytes(const State& s) {
    return crdt::open<State>(crdt::seal(s)).value();
}

/// Makes an update. One that throws must change nothing.
template <class State, class Update>
State updated(State& s, const Update& update) {
    const auto before = encode(s);
    std::optional<State> delta;
    despite_failed_copies([&] { delta.emplace(update(s)); }, [&] { REQUIRE(encode(s) == before); });
    return through_bytes(delta.value());
}

/// Merges, and repeats a merge that throws.
template <class State>
void merge_into(State& s, const State& other) {
    State expected = s;
    expected.merge(other);
    despite_failed_copies([&] { s.merge(other); }, [&] { REQUIRE(s <= expected); });
    REQUIRE(s == expected);
    REQUIRE(other <= s);
}

template <class T, class Use>
void check_set(int size) {
    using state = Use::state;
    constexpr replica_id ann{.id = 1, .incarnation = 1};
    constexpr replica_id bob{.id = 2, .incarnation = 1};
    state here;
    state there;
    numbers model;
    int time = 0;
    const auto check = [&](const state& s) {
        REQUIRE(Use::read(s) == model);
        for (int n = 0; n <= size; ++n)
            REQUIRE(Use::contains(s, awkward<T>::make(n, n % 2)) == model.contains(n));
    };

    // Both replicas add each number, in another form and order. Every other delta is late.
    std::vector<state> late;
    for (int i = 0; i < size; ++i) {
        const T x = awkward<T>::make(i * 7 % size, 0);
        const T y = awkward<T>::make(size - 1 - i, 1);
        ++time;
        const state delta = updated(here, [&](state& s) { return Use::add(s, ann, time, x); });
        (void)updated(there, [&](state& s) { return Use::add(s, bob, time, y); });
        if (i % 2 == 0) {
            merge_into(there, delta);
        } else {
            late.push_back(delta);
        }
        model.insert(i);
    }
    merge_into(here, through_bytes(there));
    for (const state& delta : late) merge_into(there, delta);
    check(here);
    check(there);
    REQUIRE(here == there);
    if constexpr (requires { here.find_reused_dot(there); })
        REQUIRE_FALSE(here.find_reused_dot(there).has_value());

    // A repeated add replaces the earlier ones, and a remove finds the other form.
    state whole = there;
    for (int n = 0; n < size; ++n) {
        const T x = awkward<T>::make(n, 1);
        ++time;
        if (n % 3 == 0)
            merge_into(there, updated(here, [&](state& s) { return Use::add(s, ann, time, x); }));
        if (n % 4 == 3) continue;
        ++time;
        merge_into(there, updated(here, [&](state& s) { return Use::remove(s, ann, time, x); }));
        model.erase(n);
    }
    merge_into(whole, here);
    for (const state* const s : {&here, &there, &whole}) check(*s);
    REQUIRE(through_bytes(here) == there);
}

}  // namespace coterie::test::awkward_uses
