// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a `delta_mesh` knows of one peer, beside the deltas that each side has.

#include <cstdint>
#include <optional>
#include <string>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/detail/sync_peer.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// What holds only until the peer starts again.
struct peer_start {
    std::uint64_t number = 0;  // counts the starts in the order in which this node has met them
    bool reads_headers =
        false;  // It has announced version 2, by a report or by a header of its own.
    std::optional<progress_report> report;
    link_header heard;  // Its number is 0 until one has arrived.
    link_header told;
    bool is_reply_due = false;
    steady_time retry_at = steady_time::min();
    std::uint64_t retries = 0;  // since its last message

    std::uint64_t round = 0;  // the last in which this node has asked it
    round_response synced;    // the last response whose deltas have all arrived
    round_response given;
    std::uint64_t fetched = 0;  // the offer for which this node has sent a summary, while it waits
    std::uint64_t fetches = 0;
    std::uint64_t version = 0;  // the last that the peer had in full, or at which it departed
};

template <class State>
struct peer_link : crdt::detail::sync_peer<shared_state<State>, std::string> {
    using shared = shared_state<State>;
    static constexpr bool is_managed = true;

    peer_start start;
    std::uint64_t next_held = 0;  // The peer needs no held delta before this position.
    /// Such a node is no peer and gets no deltas. Its own are still taken, since its farewell may have overtaken them.
    bool has_left = false;

    void forget_start() { start = {}; }

    /// Returns the number before which the peer has all deltas.
    [[nodiscard]] std::uint64_t position() const noexcept {
        return this->lacks_state() ? 0 : this->confirmed;
    }
    [[nodiscard]] bool seems_down() const noexcept {
        return start.retries >= 30 || this->is_silent();
    }
    [[nodiscard]] bool has_id() const noexcept { return start.heard.number > 0 && !has_left; }
    /// Requires: has_id().
    [[nodiscard]] causality::replica_id id() const {
        return {id_of_node(this->at), start.heard.incarnation};
    }
    [[nodiscard]] bool accepts_handoff() const noexcept {
        return has_id() && !start.heard.declines_handoff;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
