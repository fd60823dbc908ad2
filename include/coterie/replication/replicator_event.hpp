// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events and counters of `replicator` (replication/replicator.hpp).

#include <cstdint>
#include <memory>
#include <string>

#include <coterie/core/status_text.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// An event of a replicator: a change of the value, or the acknowledgement of an update.
template <class State>
struct replicator_event {
    /// The change, by this node or another one, or null. It is durable here.
    std::shared_ptr<const State> delta = nullptr;
    /// The number of the update that enough replicas have, or 0.
    std::uint64_t acknowledged = 0;
};

/// A node and its quota of a bounded counter.
struct quota_holder {
    std::string node;  ///< empty if its name is unknown, as that of a former node of 0.3.0
    std::uint64_t quota = 0;
    /// True if the quota is with the latest known start of this node or of a peer that responds.
    bool is_usable = false;

    friend bool operator==(const quota_holder&, const quota_holder&) = default;
};

/// The state of a replicator and its counters since the start, for monitoring.
struct replicator_status {
    bool is_durable = false;  ///< whether this node stores the value
    /// whether it is ready, and has merged the state of each peer since its start
    bool is_caught_up = false;
    std::uint64_t updates = 0;  ///< updates that this node has applied
    std::uint64_t waiting = 0;  ///< updates that wait for a tick or other replicas
    std::uint64_t relayed = 0;  ///< deltas that this node has passed on for other writers
    std::uint64_t snapshots = 0;
    crdt::anti_entropy_status exchange;  ///< peers and messages
    /// ended starts whose quota this node gets once its `awaited_nodes()` have responded
    std::uint64_t claims = 0;

    /// Appends a line of name=value pairs.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, is_durable, is_caught_up, updates, waiting, relayed,
                                     snapshots);
        exchange.append_to(out);
        if (claims != 0) append_field(out, "claims", claims);
    }

    friend bool operator==(const replicator_status&, const replicator_status&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
