// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events, errors and counters of `leader_follower` (replication/leader_follower.hpp).

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Why a call or a message was refused. A refused command is in no log.
enum class leader_follower_errc : std::uint8_t {
    /// Another node leads, or none. To do: send the command to `leader()`, or try again when there is one.
    not_leader,
    /// Too many bytes wait to be acknowledged or for a snapshot. To do: try again later, and handle `snapshot_due`.
    busy,
    /// A command or a state is above a limit of leader_follower_options or of the host. To do: divide it, or raise the limit.
    too_large,
    /// The epoch is over. To do: choose a leader again, with a higher epoch.
    outdated,
    /// This epoch already has a leader. To do: take an epoch that no leader has had.
    taken,
    /// The application's state holds discarded entries, or is not loaded. To do: let another node lead, or call `rewound`.
    no_state,
    /// The leader sends nothing to a node of this name. To do: correct the name, or call `admit` first.
    unknown_node,
    /// The call is not for this `shipping_mode`. To do: leave it out.
    other_mode,
    /// A message comes from another cluster. To do: correct the addresses or `cluster`, or empty the wrong node's disk.
    other_cluster,
    /// A message says what no correct node sends. To do: look for a node with another version, or damaged data.
    contradiction,
    /// This node lacks entries that were acknowledged. To do: let another node lead, or restart this one to accept the loss.
    behind,
};

[[nodiscard]] constexpr const char* describe(leader_follower_errc code) noexcept {
    switch (code) {
        case leader_follower_errc::not_leader: return "not the leader";
        case leader_follower_errc::busy: return "too many unacknowledged bytes";
        case leader_follower_errc::too_large: return "too large";
        case leader_follower_errc::outdated: return "stale epoch";
        case leader_follower_errc::taken: return "this epoch has a leader";
        case leader_follower_errc::no_state:
            return "the state holds discarded entries or is not loaded";
        case leader_follower_errc::unknown_node: return "no follower of this name";
        case leader_follower_errc::other_mode: return "not in this mode";
        case leader_follower_errc::other_cluster: return "message from another cluster";
        case leader_follower_errc::contradiction: return "protocol violation";
        case leader_follower_errc::behind: return "this node lacks acknowledged entries";
    }
    return "unknown error of a leader or follower";
}

/// The last entry of a node's log, to choose a new leader by. The greater position has more of the acknowledged
/// entries: see "Choosing a leader" in replication/leader_follower.hpp.
struct log_position {
    std::uint64_t epoch = 0;  ///< the epoch of the last entry
    std::uint64_t index = 0;  ///< the index of the last entry

    friend auto operator<=>(const log_position&, const log_position&) = default;
};

/// An event for the application. Compare its kind by `if (e.what == e.acknowledged)`.
struct leader_follower_event {
    enum class kind : std::uint8_t {
        committed,  ///< entries up to `index` can be applied: call `apply`
        acknowledged,  ///< the appends `first` to `index` of this leader are as safe as the mode makes them
        unknown,  ///< this node leads no longer; its appends `first` to `index` may be kept or lost
        fenced,   ///< this node leads no longer, because epoch `index` has begun
        joined,  ///< epoch `index` is on the disk: `position()` counts for the choice of its leader
        discarded,  ///< the leader does not have the entries `first` to `index`, which were here
        /// Some of these were applied: the leader's state will come, unless the application calls `rewound`.
        state_lost,
        snapshot_due,     ///< the log has become long: call `save_snapshot`
        snapshot_wanted,  ///< a follower needs the present state: call `send_snapshot`
        snapshot_ready,   ///< a state has come: call `install_snapshot`
        in_sync,          ///< `node` counts from now on: it has everything that was acknowledged
        /// `node` and this node exchange no entries: they belong to different clusters, or the leader lacks committed ones.
        other_cluster,
        log_reverted,  ///< `node` has lost entries, or has no log; do not choose it before `in_sync`
        undeliverable,  ///< an entry or a state to or from `node` is above a limit: raise that limit
        snapshot_failed,  ///< no snapshot brings `node` up to date; the leader retries with backoff
    };
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind committed = kind::committed;
    static constexpr kind acknowledged = kind::acknowledged;
    static constexpr kind unknown = kind::unknown;
    static constexpr kind fenced = kind::fenced;
    static constexpr kind joined = kind::joined;
    static constexpr kind discarded = kind::discarded;
    static constexpr kind state_lost = kind::state_lost;
    static constexpr kind snapshot_due = kind::snapshot_due;
    static constexpr kind snapshot_wanted = kind::snapshot_wanted;
    static constexpr kind snapshot_ready = kind::snapshot_ready;
    static constexpr kind in_sync = kind::in_sync;
    static constexpr kind other_cluster = kind::other_cluster;
    static constexpr kind log_reverted = kind::log_reverted;
    static constexpr kind undeliverable = kind::undeliverable;
    static constexpr kind snapshot_failed = kind::snapshot_failed;

    kind what{};
    std::uint64_t first = 0;
    std::uint64_t index = 0;
    std::string node{};

    friend bool operator==(const leader_follower_event&, const leader_follower_event&) = default;
};

/// The state of a follower, as its leader sees it.
struct shipping_status {
    std::string node;
    bool counts = false;        ///< whether entries may wait for it before they are acknowledged
    std::uint64_t matched = 0;  ///< the last entry that it is known to have on disk
    std::uint64_t lag = 0;      ///< entries that it is not known to have
    bool needs_state = false;   ///< it applies nothing until it has loaded the leader's state
    bool is_other_cluster = false;  ///< it has the log of another cluster
    /// Bytes that it has acknowledged of the snapshot that it gets; 0 if it gets none.
    std::uint64_t snapshot_received = 0;
    std::uint64_t snapshot_size = 0;  ///< the size of that snapshot
};

/// The state of a node and its counters, for operators.
struct leader_follower_status {
    bool is_leader = false;
    std::uint64_t epoch = 0;
    std::string leader;  ///< empty if it is not known
    std::uint64_t committed = 0;
    std::uint64_t applied = 0;
    std::uint64_t first = 1;  ///< the first entry in memory
    log_position last;        ///< the last entry
    std::size_t log_bytes = 0;
    std::vector<shipping_status> followers;  ///< only if this node leads

    std::uint64_t refused_messages = 0;  ///< see leader_follower_errc
    std::uint64_t refused_appends = 0;   ///< see leader_follower_errc
    std::uint64_t discarded = 0;         ///< entries that were discarded
    std::uint64_t snapshots_installed = 0;
    std::uint64_t unreadable_snapshots = 0;  ///< states that the application could not load
    bool needs_state = false;  ///< this node applies nothing until it has loaded a state
    /// Bytes that have arrived of a leader's snapshot, until it is installed; 0 if none arrives.
    std::uint64_t snapshot_received = 0;
    std::uint64_t snapshot_size = 0;  ///< the size of that snapshot
    /// A member that must respond before this leader relies on nodes without a log; empty if there is none.
    std::string awaited{};

    /// Appends name=value for each; of followers their lag. The bytes of snapshots appear during a transfer.
    void append_to(std::string& out) const {
        append_field(out, "role", std::string_view(is_leader ? "leader" : "follower"));
        COTERIE_DETAIL_APPEND_FIELDS(out, epoch, leader, committed, applied, first);
        append_field(out, "last", last.index);
        append_field(out, "last_epoch", last.epoch);
        append_field(out, "log_bytes", log_bytes);
        if (is_leader) {
            std::string lags;
            for (const shipping_status& f : followers)
                lags += (lags.empty() ? "" : " ") + f.node + ':' + std::to_string(f.lag) +
                        (f.is_other_cluster ? ":other_cluster" : "") +
                        (f.needs_state ? ":needs_state" : "");
            append_field(out, "lag", lags);
            if (!awaited.empty()) append_field(out, "awaited", awaited);
            std::string sent;
            for (const shipping_status& f : followers)
                if (f.snapshot_received != 0)
                    sent += (sent.empty() ? "" : " ") + f.node + ':' +
                            std::to_string(f.snapshot_received);
            if (!sent.empty()) append_field(out, "snapshot_sent", sent);
        }
        COTERIE_DETAIL_APPEND_FIELDS(out, refused_messages, refused_appends, discarded,
                                     snapshots_installed, unreadable_snapshots, needs_state);
        if (snapshot_received != 0) append_field(out, "snapshot_received", snapshot_received);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
