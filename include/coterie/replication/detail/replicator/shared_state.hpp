// SPDX-License-Identifier: BSL-1.0
#pragma once

// What replicators exchange and store: the value of the user, and what the replicators need to know about it.

#include <cstdint>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// A state or a delta. A lattice, in which `is_second_hand` does not count.
template <crdt::delta_lattice State>
struct shared_state {
    State value{};
    /// Only nodes of 0.3.0 write and read these, for their takeovers.
    crdt::g_counter<> versions{};
    ledger handoffs{};
    /// Whether it may hold updates that its sender did not make: see mesh_relay.hpp. It stands here and not in the
    /// message, because it must stay with a delta that is joined, sent in parts or kept for a gap.
    bool is_second_hand = false;

    void merge(const shared_state& other) {
        value.merge(other.value);
        versions.merge(other.versions);
        handoffs.merge(other.handoffs);
        is_second_hand = is_second_hand || other.is_second_hand;
    }
    [[nodiscard]] shared_state delta_since(const shared_state& other) const {
        return {value.delta_since(other.value), versions.delta_since(other.versions),
                handoffs.delta_since(other.handoffs), is_second_hand};
    }
    friend bool operator<=(const shared_state& a, const shared_state& b) {
        return a.versions <= b.versions && a.value <= b.value &&
               a.handoffs.delta_since(b.handoffs).starts.empty();
    }
    friend bool operator==(const shared_state& a, const shared_state& b) {
        return a.versions == b.versions && a.value == b.value && a.handoffs == b.handoffs;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class State>
inline constexpr bool is_flat<replication::detail::shared_state<State>> = is_flat<State>;

/// A callback may still write under an id of its own.
template <class State>
struct reused_dots<replication::detail::shared_state<State>> {
    [[nodiscard]] static bool exist(const auto& a, const auto& b) {
        return reused_dots<State>::exist(a.value, b.value);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// The byte 2 and the ledger, unless that is empty. Then whether it is second-hand, the versions, and the value.
template <class State>
struct coterie::codec<coterie::replication::detail::shared_state<State>> {
    using shared = replication::detail::shared_state<State>;

    static void encode(writer& w, const shared& x) {
        if (!x.handoffs.starts.empty()) {
            w.version(2);
            encode_to(w, x.handoffs.starts);
        }
        w.boolean(x.is_second_hand);
        encode_to(w, x.versions);
        encode_to(w, x.value);
    }
    [[nodiscard]] static expected<shared, decode_error> decode(reader& r) {
        shared x;
        if (reader(r).fixed<std::uint8_t>() == 2) {
            (void)r.version(2);
            x.handoffs.starts = r.value<decltype(x.handoffs.starts)>();
        }
        x.is_second_hand = r.boolean();
        x.versions = r.value<crdt::g_counter<>>();
        x.value = r.value<State>();
        return r.result(std::move(x));
    }
};
