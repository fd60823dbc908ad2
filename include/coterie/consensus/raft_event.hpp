// SPDX-License-Identifier: BSL-1.0
#pragma once

// What `raft` (consensus/raft.hpp) tells its application, why it refuses something, and its status.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/peer_progress.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// The role of a node in a Raft cluster.
enum class raft_role : std::uint8_t {
    follower,
    pre_candidate,  ///< asks others whether it would win an election
    candidate,
    leader,
};

[[nodiscard]] constexpr const char* describe(raft_role role) noexcept {
    switch (role) {
        case raft_role::follower: return "follower";
        case raft_role::pre_candidate: return "pre-candidate";
        case raft_role::candidate: return "candidate";
        case raft_role::leader: return "leader";
    }
    return "unknown role";
}

/// Why Raft refuses a call or a message. Then only a counter in the status has changed.
enum class raft_errc : std::uint8_t {
    // Of an application. It can act on each.
    /// This node is not the leader, or knows none. To do: ask the node that `leader()` names.
    not_leader,
    /// The limit on uncommitted entries or on requests in flight is reached. To do: try again later.
    busy,
    /// A leadership transfer is in progress. To do: try again soon.
    handing_over,
    /// A command or a snapshot is above its limit. To do: make it smaller, or raise the limit on all nodes.
    too_large,
    /// Another membership change is in progress, or the leader is new. To do: try again soon.
    change_pending,
    /// The change does not fit the current members. To do: correct it.
    bad_change,
    /// No member, or no voter, has this name. To do: check the name.
    unknown_member,
    /// A leader is alive, and this node has promised to wait for it. To do: nothing, or use `transfer_to`.
    leader_is_there,
    /// The leader has no lease at the moment. To do: call `read`.
    no_lease,
    /// This node knows of no state that is new enough. To do: call `read`, or allow an older state.
    too_old,
    // Of a message, and the first two also of a node that is added.
    /// The node belongs to another cluster. To do: correct its address, or start it with an empty disk.
    other_cluster,
    /// The node is a member, but has another disk than before. To do: remove it and add it again.
    lost_disk,
    /// The response comes from a node that is not a member. To do: stop that node, or add it.
    stranger,
    /// The message belongs to an earlier term. To do: nothing.
    outdated,
    /// No correct node sends such a message. To do: look for a faulty node.
    contradiction,
    // Of an application too.
    /// After this change too few voters would respond and store entries. To do: remove or repair the others first.
    no_quorum,
    /// A codec does not decode a command that it has encoded, or the stored state. To do: correct the value or the codec.
    unreadable,
    // Of a request with a callback.
    /// The command was applied once or not at all, and the cluster no longer knows which. To do: read the state.
    lost,
    /// No leader has confirmed the read, as during an election or in a minority. To do: try again soon.
    no_leader,
    // Of an application too.
    /// The state in memory is above `max_state_bytes`. To do: delete data, raise the limit, or keep the state on disk.
    state_too_large,
    /// The state store has failed, and this node has stopped. To do: see `storage_problem()`, and restart the node.
    storage_failed,
    // Of a call on a host.
    /// This node has stopped, and the request was not sent. To do: see the host's `failure()`, and ask another node.
    node_stopped,
    /// The chosen node has not become the leader within an election timeout. To do: check that it runs, and try again.
    transfer_failed,
    // Of an application too.
    /// This node was removed from its cluster. To do: ask a member, and stop this node or add it again.
    removed,
    /// The command needs a higher version than the cluster has. To do: upgrade all members, and call `raise_version`.
    needs_version,
    /// The state machine of a member is below the requested version. To do: upgrade or remove that member.
    old_member,
    /// The state machine of this node is below the cluster's version, so the node has stopped. To do: upgrade it.
    old_program,
};

[[nodiscard]] constexpr const char* describe(raft_errc code) noexcept {
    switch (code) {
        case raft_errc::not_leader: return "not the leader";
        case raft_errc::busy: return "too many uncommitted entries or requests in flight";
        case raft_errc::handing_over: return "leadership transfer in progress";
        case raft_errc::too_large: return "too large";
        case raft_errc::change_pending: return "another membership change is in progress";
        case raft_errc::bad_change: return "this change of membership is invalid";
        case raft_errc::unknown_member: return "no member of this name";
        case raft_errc::leader_is_there: return "a leader is still active";
        case raft_errc::no_lease: return "no valid leader lease";
        case raft_errc::too_old: return "local state too stale for the read";
        case raft_errc::other_cluster: return "the node belongs to another cluster";
        case raft_errc::lost_disk: return "the member has lost its disk";
        case raft_errc::stranger: return "response from an unknown peer";
        case raft_errc::outdated: return "message from an earlier term";
        case raft_errc::contradiction: return "protocol violation";
        case raft_errc::no_quorum: return "too few of the remaining voters respond";
        case raft_errc::unreadable: return "the codec cannot decode the command or state";
        case raft_errc::lost: return "the command may or may not have been applied";
        case raft_errc::no_leader: return "no leader has confirmed the read";
        case raft_errc::state_too_large: return "the state in memory is above max_state_bytes";
        case raft_errc::storage_failed: return "the state store has failed";
        case raft_errc::node_stopped: return "this node has stopped";
        case raft_errc::transfer_failed: return "the leadership transfer has failed";
        case raft_errc::removed: return "this node was removed from its cluster";
        case raft_errc::needs_version: return "the command needs a higher cluster version";
        case raft_errc::old_member: return "a member does not support this version";
        case raft_errc::old_program: return "this program is too old for its cluster";
    }
    return "unknown raft error";
}

/// An event of `raft`: `if (e.what == e.committed)`.
struct raft_event {
    enum class kind : std::uint8_t {
        committed,        ///< entries up to `index` can be applied; call `raft::apply`
        leader_changed,   ///< `node` leads in term `index`; an empty name means no leader
        members_changed,  ///< the members of entry `index` count from now on
        readable,         ///< the read `index` is allowed now: use the state
        read_failed,      ///< no leader has confirmed the read `index`; ask again
        snapshot_wanted,  ///< a follower needs the current state; call `raft::send_snapshot`
        snapshot_ready,   ///< a state has arrived; load it, and then call `raft::install_snapshot`
        disk_lost,        ///< `node` came back with an empty disk; remove it and add it again
        /// Somebody has called `raft::force_members`; answered commands may be lost.
        majority_forced,
        other_cluster,  ///< `node` belongs to another cluster, and is refused; repeats while it sends
        log_reverted,  ///< `node` has lost entries; a follower gets them again, and a leader is refused
        snapshot_failed,  ///< no snapshot brings `node` up to date; the leader retries with backoff
        removed,          ///< this node is no member any more, unless it is added again
    };
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind committed = kind::committed;
    static constexpr kind leader_changed = kind::leader_changed;
    static constexpr kind members_changed = kind::members_changed;
    static constexpr kind readable = kind::readable;
    static constexpr kind read_failed = kind::read_failed;
    static constexpr kind snapshot_wanted = kind::snapshot_wanted;
    static constexpr kind snapshot_ready = kind::snapshot_ready;
    static constexpr kind disk_lost = kind::disk_lost;
    static constexpr kind majority_forced = kind::majority_forced;
    static constexpr kind other_cluster = kind::other_cluster;
    static constexpr kind log_reverted = kind::log_reverted;
    static constexpr kind snapshot_failed = kind::snapshot_failed;
    static constexpr kind removed = kind::removed;

    kind what{};
    std::uint64_t index = 0;
    std::string node{};

    friend bool operator==(const raft_event&, const raft_event&) = default;
};

/// The status of a follower, as its leader sees it.
struct follower_status {
    std::string node;
    progress_state state{};
    bool is_learner = false;  ///< whether it is a learner, or a voter whose vote does not count yet
    std::uint64_t matched = 0;              ///< the last entry that it certainly has
    std::uint64_t lag = 0;                  ///< the number of entries that it may lack
    std::chrono::nanoseconds silent_for{};  ///< the time since its last answer
    /// Bytes that it has acknowledged of the snapshot that it gets; 0 if it gets none.
    std::uint64_t snapshot_received = 0;
    /// The size of that snapshot; 0 for a state on disk, whose size is not known in advance.
    std::uint64_t snapshot_size = 0;
};

/// What a member has said of its versions. Both are 0 unless it has responded.
struct member_version {
    std::string node;
    /// False if it is down, or has stopped as too old.
    bool has_responded = false;
    std::uint32_t machine_version = 0;  ///< the highest version that its program supports
    std::uint32_t cluster_version = 0;  ///< the version that it has applied
};

/// Counters and state of `raft`, for an operator.
struct raft_status {
    raft_role role = raft_role::follower;
    std::uint64_t term = 0;
    std::string leader;  ///< empty if not known
    std::uint64_t committed = 0;
    std::uint64_t applied = 0;
    std::uint64_t first = 1;    ///< the first entry of the log
    std::uint64_t last = 0;     ///< the last entry of the log
    std::uint64_t durable = 0;  ///< the last entry that is on this node's disk
    std::string members;        ///< the configuration as text
    bool has_quorum = false;    ///< on a leader: whether a majority has answered lately
    bool has_lease = false;     ///< on a leader: whether it has a lease
    std::size_t uncommitted_bytes = 0;
    std::vector<follower_status> followers;  ///< on a leader: the state of each follower

    std::uint64_t elections = 0;            ///< elections that this node has begun
    std::uint64_t refused_messages = 0;     ///< messages that were refused: see raft_errc
    std::uint64_t refused_proposals = 0;    ///< proposals that were refused: see raft_errc
    std::uint64_t too_large_snapshots = 0;  ///< states that were too large to send to a follower
    std::uint64_t snapshots_installed = 0;
    std::uint64_t cluster_id = 0;  ///< the id that the cluster has drawn; 0: none yet
    bool is_hibernating = false;   ///< then `has_quorum` tells how it was when the node fell silent
    /// Bytes that have arrived of a leader's snapshot, until it is installed; 0 if none arrives.
    std::uint64_t snapshot_received = 0;
    /// The size of that snapshot; 0 for a state on disk, whose size is not known in advance.
    std::uint64_t snapshot_size = 0;
    /// The voters that do not respond to the first election of a new or restored cluster, which needs all of them.
    /// `host::waits` also names those that run and are of another cluster.
    std::vector<std::string> awaited{};
    bool is_removed = false;
    std::uint32_t machine_version = 0;  ///< the highest version that this program supports
    std::uint32_t cluster_version = 0;  ///< the version that this node has applied

    /// Appends name=value for each field, and the lag of each follower. The bytes of snapshots appear during a transfer.
    void append_to(std::string& out) const;
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void raft_status::append_to(std::string& out) const {
    append_field(out, "role", std::string_view(describe(role)));
    COTERIE_DETAIL_APPEND_FIELDS(out, term, leader, committed, applied, first, last, durable,
                                 members);
    if (role == raft_role::leader) {
        COTERIE_DETAIL_APPEND_FIELDS(out, has_quorum, has_lease, uncommitted_bytes);
        std::string lags;
        for (const follower_status& f : followers)
            lags += (lags.empty() ? "" : " ") + f.node + ':' + std::to_string(f.lag);
        append_field(out, "lag", lags);
        std::string sent;
        for (const follower_status& f : followers)
            if (f.snapshot_received != 0)
                sent +=
                    (sent.empty() ? "" : " ") + f.node + ':' + std::to_string(f.snapshot_received);
        if (!sent.empty()) append_field(out, "snapshot_sent", sent);
    }
    COTERIE_DETAIL_APPEND_FIELDS(out, elections, refused_messages, refused_proposals,
                                 too_large_snapshots, snapshots_installed, cluster_id,
                                 is_hibernating);
    if (snapshot_received != 0) append_field(out, "snapshot_received", snapshot_received);
    std::string names;
    for (const std::string& name : awaited) names += (names.empty() ? "" : " ") + name;
    if (!names.empty()) append_field(out, "awaited", names);
    if (is_removed) append_field(out, "is_removed", is_removed);
    if (machine_version == 0) return;
    COTERIE_DETAIL_APPEND_FIELDS(out, machine_version, cluster_version);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
