// SPDX-License-Identifier: BSL-1.0
#pragma once

// What all replicated values have in common. `merge` brings the changes of another state into this one. The order in
// which states arrive does not matter, and repetitions do no harm: replicas that have merged the same states are
// equal. A change returns a *delta*, a small state of the same type with this change alone.
//
//   auto delta = cart.add(me, "apples");     // expected: a replica's events can run out
//   send(encode(*delta));                    // ... and elsewhere:
//   theirs.merge(*decode<crdt::or_set<std::string>>(bytes));
//
// `a <= b` says that b has all changes of a. For two states both `a <= b` and `b <= a` may be false.
// `a.delta_since(b)` is the smallest state that brings b up to date with a.
//
// Keys, timestamps and sorted elements must be totally ordered, so a vector_clock does not compile there, even as a member.
// A class with private members and a std::partial_ordering warns until it declares `static constexpr bool is_totally_ordered`.
// A replica keeps any one of several values that your `==` finds equal, so equal states can then have different encodings.
// Values with a NaN are equal if their encodings are. They sort before all others.
//
// If a copy throws, an update changes nothing, and a merge can be repeated. A type whose move may throw is kept on the heap.
// There is no recovery from a lack of memory, or from an exception in a comparison, a hash or the copy of a replica's name.
// An exception in a rollback ends the process. A rollback move-assigns a CRDT of your own. It copies elements only if the
// callback has kept a copy of a key that it updated. Decoding, comparing or merging n hostile bytes takes O(n log n).
//
// For mathematicians: a value is a join-semilattice, and merge is its least upper bound.
// Source: Shapiro, Preguiça, Baquero and Zawirski, "Conflict-Free Replicated Data Types", SSS 2011; Almeida, Shoker
// and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529; Enes, Almeida, Baquero and Leitão, "Efficient
// Synchronization of State-based CRDTs", arXiv:1803.02750.

#include <concepts>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/same_value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// The value of a register or of an lww_map. Its order breaks ties; without an order, its encoding does.
template <class T>
concept register_value =
    std::totally_ordered<T> || (std::equality_comparable<T> && coterie::detail::has_encoding<T>);

/// A replicated value: `merge` takes states in any order, and repetitions do no harm.
///
/// Laws: merge is commutative, associative and idempotent. `a <= b` is true if and only if merging a into b changes
/// nothing. A default value is below all others.
template <class L>
concept lattice = std::regular<L> && requires(L& a, const L& b) {
    a.merge(b);
    { b <= b } -> std::convertible_to<bool>;
};

/// A lattice with `delta_since`, which returns what another state lacks.
template <class L>
concept delta_lattice = lattice<L> && requires(const L& a, const L& b) {
    { a.delta_since(b) } -> std::same_as<L>;
};

namespace detail {

/// See causal_value.hpp.
template <class Value>
class lending;

/// A value that can be lent to a function, and have undone what the function did.
template <class Value>
concept lendable = requires { requires Value::is_lendable; };

/// Whether a value may be removed from a map: false where it says `static constexpr bool is_removable = false`.
template <class Value>
inline constexpr bool is_removable = true;
template <class Value>
    requires requires { Value::is_removable; }
inline constexpr bool is_removable<Value> = Value::is_removable;

/// Tells whether two states use one dot for different updates, as far as their type can know.
template <class Value>
struct reused_dots {
    [[nodiscard]] static bool exist(const Value& value, const Value& other) {
        if constexpr (requires { value.find_reused_dot(other); }) {
            return value.find_reused_dot(other).has_value();
        } else {
            return false;
        }
    }
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
