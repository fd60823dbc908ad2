// SPDX-License-Identifier: BSL-1.0
#pragma once

// The value that a replicated store keeps for a key: a state that can be merged. So replicas may get writes in any
// order, and twice.
//
//   last_writer_wins<T>            of two writes the later one stays; a write costs one round trip
//   siblings<T>                    writes that do not know of each other both stay, until a client has seen them
//   lattice_value<Crdt, Update>    a set, a counter, a map: whatever merges (crdt/lattice.hpp)
//
// Or a type of your own with these functions.

#include <concepts>
#include <cstdint>
#include <optional>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The writer and the time of a change. No other change has the same.
struct write_stamp {
    causality::hybrid_timestamp time;
    causality::replica_id writer;

    friend auto operator<=>(const write_stamp&, const write_stamp&) = default;
};

/// A value that a replicated store can keep for a key. It is a lattice: see crdt/lattice.hpp.
///
/// The default value is that of a key that was never written.
///
/// - `update`: the type of what a client asks for.
/// - `needs_state`: whether an update depends on the present value. If so, a replica makes it, and sends the result to
/// the others. If not, the coordinator makes it.
/// - `is_repeatable` (optional): whether an update may be made twice. Then another replica is asked when the first one
/// is slow.
/// - `needs_quorum` (optional): whether an update that needs the state must see all acknowledged writes. Then a quorum
/// is read first. The default is true. These three are constants, or functions of the update.
/// - `apply(update, stamp)`: makes a change. Returns a value that makes the same change where it is merged, or nothing
/// if the update cannot be made.
/// - `is_deleted()`: whether only the fact of a deletion is left. It may be forgotten after a time.
/// - `changed()`: the time of the latest change. Merging takes the later one.
/// - `is_deleted_before(time)` (optional): whether the value was deleted before that time, for values that end by
/// themselves. The default: the value is deleted, and was changed before that time.
/// - `fingerprint(key)`: a hash. Different values have different hashes for anybody who does not know the key.
template <class V>
concept replicated_value =
    crdt::lattice<V> && encodable_with_default<V> && encodable_with_default<typename V::update> &&
    std::regular<typename V::update> &&
    requires(V& v, const V& c, const typename V::update& u, const write_stamp& s,
             const hash_key& key) {
        { V::needs_state } -> std::convertible_to<bool>;
        { v.apply(u, s) } -> std::same_as<std::optional<V>>;
        { c.is_deleted() } -> std::same_as<bool>;
        { c.changed() } -> std::same_as<causality::hybrid_timestamp>;
        { c.fingerprint(key) } -> std::same_as<std::uint64_t>;
    };

namespace detail {

/// What a value says of an update.
template <replicated_value V>
[[nodiscard]] constexpr bool needs_state([[maybe_unused]] const typename V::update& u) {
    if constexpr (requires { V::needs_state(u); })
        return V::needs_state(u);
    else
        return V::needs_state;
}
/// \copydoc needs_state
template <replicated_value V>
[[nodiscard]] constexpr bool is_repeatable([[maybe_unused]] const typename V::update& u) {
    if constexpr (requires { V::is_repeatable(u); })
        return V::is_repeatable(u);
    else if constexpr (requires { V::is_repeatable; })
        return V::is_repeatable;
    else
        return false;
}

/// \copydoc needs_state
template <replicated_value V>
[[nodiscard]] constexpr bool needs_quorum(const typename V::update& u) {
    if constexpr (requires { V::needs_quorum(u); })
        return needs_state<V>(u) && V::needs_quorum(u);
    else if constexpr (requires { V::needs_quorum; })
        return needs_state<V>(u) && V::needs_quorum;
    else
        return needs_state<V>(u);
}

/// Whether nothing but a deletion is left of a value, and has been since before that time.
template <replicated_value V>
[[nodiscard]] constexpr bool is_deleted_before(const V& v, causality::hybrid_timestamp time) {
    if constexpr (requires { v.is_deleted_before(time); })
        return v.is_deleted_before(time);
    else
        return v.is_deleted() && v.changed() < time;
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
