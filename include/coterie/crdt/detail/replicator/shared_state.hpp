// SPDX-License-Identifier: BSL-1.0
#pragma once

// What replicators exchange and store: the value of the user, and what the replicators need to know about it.

#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// A state or a delta. A lattice, in which `is_second_hand` does not count.
template <delta_lattice State>
struct shared_state {
    State value{};
    /// Counts the writes under each lineage: see lineage.hpp.
    g_counter<> versions{};  // NOLINT(readability-redundant-member-init): or g++ warns
    /// Whether it may hold updates that its sender did not make: see delta_mesh.hpp. It stands here and not in the
    /// message, because it must stay with a delta that is joined, sent in parts or kept for a gap.
    bool is_second_hand = false;

    void merge(const shared_state& other) {
        value.merge(other.value);
        versions.merge(other.versions);
        is_second_hand = is_second_hand || other.is_second_hand;
    }
    [[nodiscard]] shared_state delta_since(const shared_state& other) const {
        return {value.delta_since(other.value), versions.delta_since(other.versions),
                is_second_hand};
    }
    friend bool operator<=(const shared_state& a, const shared_state& b) {
        return a.versions <= b.versions && a.value <= b.value;
    }
    friend bool operator==(const shared_state& a, const shared_state& b) {
        return a.versions == b.versions && a.value == b.value;
    }
};

template <class State>
inline constexpr bool is_flat<shared_state<State>> = is_flat<State>;

/// A callback may still write under an id of its own.
template <class State>
struct reused_dots<shared_state<State>> {
    [[nodiscard]] static bool exist(const shared_state<State>& a, const shared_state<State>& b) {
        return reused_dots<State>::exist(a.value, b.value);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// Whether it is second-hand, the versions, and the value.
template <class State>
struct coterie::codec<coterie::crdt::detail::shared_state<State>> {
    using shared = crdt::detail::shared_state<State>;

    static void encode(writer& w, const shared& x) {
        w.boolean(x.is_second_hand);
        encode_to(w, x.versions);
        encode_to(w, x.value);
    }
    static expected<shared, decode_error> decode(reader& r) {
        shared x;
        x.is_second_hand = r.boolean();
        x.versions = r.value<crdt::g_counter<>>();
        x.value = r.value<State>();
        return r.result(std::move(x));
    }
};
