// SPDX-License-Identifier: BSL-1.0
#pragma once

// The progress, errors and counters of `ring_manager` (replication/ring_manager.hpp).

#include <cstdint>
#include <string>

#include <coterie/core/status_text.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Why a change of the ring has failed, or a message was refused.
enum class ring_errc : std::uint8_t {
    /// A change to another ring is in progress. To do: wait for its end, or abort it.
    change_in_progress,
    /// The change was aborted, and the ring is as before. To do: begin it again when all its nodes run.
    aborted,
    /// This node had missed a change, or the end of one. To do: look at the view, and repeat the call if you still need it.
    superseded,
    /// There is no change to abort, or it has ended first. To do: change the ring back, if you want the old one.
    nothing_to_abort,
    /// A new node has not responded for ten seconds, so the change has not begun. To do: find the node in `progress()`,
    /// and start it or correct its name.
    node_missing,
    /// The node runs with `is_ring_fixed`. To do: restart all nodes without that option.
    ring_fixed,
    /// The sender was started with another first ring. To do: give all nodes of a cluster the same first ring.
    other_cluster,
    /// A message lacks its view, or has one that does not follow. To do: nothing, unless it comes often: then look for a
    /// node of another version.
    invalid_view,
};

[[nodiscard]] constexpr const char* describe(ring_errc code) noexcept {
    switch (code) {
        case ring_errc::change_in_progress: return "another change of the ring is in progress";
        case ring_errc::aborted: return "the change of the ring was aborted";
        case ring_errc::superseded: return "this node had missed a change of the ring";
        case ring_errc::nothing_to_abort: return "no change of the ring is in progress";
        case ring_errc::node_missing: return "a new node of the ring does not respond";
        case ring_errc::ring_fixed: return "the ring is fixed";
        case ring_errc::other_cluster: return "the sender has another first ring";
        case ring_errc::invalid_view: return "a view that does not follow the current one";
    }
    return "unknown ring error";
}

/// The stage of a node in a change of the ring.
enum class change_stage : std::uint8_t {
    no_response,    ///< it has not reported for five intervals, or since the change began
    other_cluster,  ///< it was started with another first ring
    copying,        ///< it lacks some ranges
    ready,          ///< it has all its ranges on disk
};

[[nodiscard]] constexpr const char* describe(change_stage stage) noexcept {
    switch (stage) {
        case change_stage::no_response: return "no response";
        case change_stage::other_cluster: return "started with another first ring";
        case change_stage::copying: return "copying";
        case change_stage::ready: return "ready";
    }
    return "unknown stage";
}

/// What a node of the next ring has last reported.
struct node_progress {
    std::string node;
    change_stage stage = change_stage::no_response;
    std::uint64_t complete = 0;  ///< the ranges that it has
    std::uint64_t ranges = 0;    ///< the ranges that it needs

    /// Appends "d: copying, 17 of 240 ranges".
    void append_to(std::string& out) const {
        out.append(node).append(": ").append(describe(stage));
        if (stage != change_stage::copying) return;
        out.append(", ").append(std::to_string(complete));
        out.append(" of ").append(std::to_string(ranges)).append(" ranges");
    }

    friend bool operator==(const node_progress&, const node_progress&) = default;
};

/// The state and counters of a `ring_manager`, for operators.
struct ring_status {
    std::uint64_t ring = 0;   ///< the number of the view
    std::uint64_t nodes = 0;  ///< in the settled ring
    bool is_changing = false;
    std::uint64_t not_ready = 0;  ///< nodes that the change waits for
    /// This node has a new disk, and does not vote until enough others have told it their votes.
    bool is_recovering = false;
    std::uint64_t rounds = 0;         ///< rounds of Paxos that this node has begun
    std::uint64_t other_cluster = 0;  ///< messages from nodes with another first ring

    /// Appends them as name=value.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, ring, nodes, is_changing, not_ready, is_recovering,
                                     rounds, other_cluster);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
