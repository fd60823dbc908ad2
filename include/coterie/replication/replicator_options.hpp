// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of `replicator` (replication/replicator.hpp), and of its updates.

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/crdt/anti_entropy_options.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The options of a replicator. Most programs set only `peers`.
struct replicator_options {
    /// The names of the nodes that this one exchanges updates with. They must list this one too. The node's own name
    /// is ignored, so all nodes can have the same list.
    std::vector<std::string> peers{};
    /// Whether the value is stored, if the host has a directory. False: nothing there is used or written.
    bool is_durable = true;
    /// Whether shares in maps of counters, and quota in bounded counters, pass from one start to another. False: each start
    /// adds shares, and begins without quota.
    bool takes_over = true;
    /// How long a writer has to bring its delta to all peers, before those that have it relay it. A stop waits as
    /// long for each response of its heir. Keep it above two round trips with their fsyncs, plus `exchange.interval`.
    /// Requires: >= 0.
    std::chrono::nanoseconds relay_delay = std::chrono::seconds(1);
    /// A snapshot replaces the log when that has this many bytes, and as many as the last snapshot.
    std::size_t snapshot_after_bytes = std::size_t{1} << 20;
    /// The intervals and limits of the exchange with each peer.
    crdt::anti_entropy_options exchange{};
    /// Whether a node that stores the value accepts peers in memory, for `update_options::replicas` and for a leave.
    /// A node in memory always does.
    bool counts_memory = false;

    /// Returns the first option with an invalid value and what was expected, or null.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(relay_delay);
        for (const std::string& name : peers) {
            if (name.empty()) return "peers: expected no empty name";
        }
        if (relay_delay.count() < 0) return "relay_delay: expected at least 0";
        return exchange.find_bad();
    }
};

/// The options of one update.
struct update_options {
    /// How many replicas must have the update before it is acknowledged: this one, and direct peers.
    /// 0 counts as 1. On a node that stores the value, peers in memory do not count: see `counts_memory`.
    std::size_t replicas = 1;
    /// How many ready replicas, with this one, a call on a host asks before it makes the change. 0 makes it at once.
    std::size_t read_replicas = 0;

    /// Returns null: every value of these options is valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return nullptr; }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
