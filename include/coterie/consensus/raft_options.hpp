// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of `raft` (consensus/raft.hpp). The defaults suit machines in one place.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// The name of a node, its cluster, and the first voters.
struct raft_identity {
    std::string name;  ///< the name of this node for its peers: 1 to 127 bytes
    /// A number of your choice. Nodes refuse messages with another one, also while their disks are empty. Besides, a
    /// cluster draws an id of its own: see `raft::cluster_id`.
    std::uint64_t cluster = 0;
    /// A number that no other start of this node has. With 0 it is that of the host, or else a random one. Leave it out
    /// rather than pass a constant.
    std::uint64_t boot = 0;
    /// The voters of a new cluster, the same list on each of them; empty for a node that is added later. The first
    /// election needs all of them. Keep the list up to date for the next start: otherwise nodes that have lost their
    /// disks could begin a second cluster.
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<std::string> first_voters{};
    /// Quorums of a new cluster that are no majorities: see `configuration`. Empty: majorities. With a rule the voters
    /// cannot change.
    std::string election_rule{};
    /// The rule for quorums that commit; see election_rule.
    std::string commit_rule{};
    // NOLINTEND(readability-redundant-member-init)
};

/// What happens to a member that comes back with an empty disk.
enum class lost_disk : std::uint8_t {
    refused,   ///< it takes no part; remove it and add it again
    relearns,  ///< the leader makes it a learner; you can make it a voter again
};

/// Times and limits of `raft`, and what can be switched off.
struct raft_options {
    // Times. Protocol time is steady, and counts while the machine is suspended.
    /// A follower that hears nothing for one to two times as long starts an election. A leader that hears no majority
    /// for this time steps down.
    std::chrono::nanoseconds election_timeout = std::chrono::seconds(1);
    /// Between two messages of an idle leader; at most half of election_timeout.
    std::chrono::nanoseconds heartbeat_interval = std::chrono::milliseconds(100);
    /// How much faster or slower than true time a node's steady clock may run, in parts per million. Only reads by
    /// lease and stale reads depend on it. Below 500,000.
    std::uint32_t max_drift_ppm = 10'000;
    /// After this time without work a cluster sends no heartbeats, until a node is asked for something. For processes
    /// with thousands of clusters. Meanwhile nobody notices a dead leader, so the next command may wait for an
    /// election. 0: never. A custom driver must call `met` when a peer restarts, so that an empty disk is detected.
    std::chrono::nanoseconds hibernate_after = std::chrono::nanoseconds(0);

    // Elections.
    bool pre_vote = true;      ///< a node asks whether it would win before it starts an election
    bool check_quorum = true;  ///< a leader that reaches no majority steps down
    /// Whether nodes promise their leader a time in which they elect no other one. Needed for reads by lease.
    /// It implies `check_quorum`.
    bool leases = true;
    bool steps_down_when_removed = true;  ///< a leader that was removed stops leading

    // Members.
    /// For tests only: with false, a change may begin at any time.
    bool checks_changes = true;
    lost_disk on_lost_disk = lost_disk::refused;

    // Limits.
    /// The largest command, in bytes. A command must also fit into a message and a record of the host.
    std::size_t max_command_bytes = std::size_t{8} << 20;
    /// Bytes of commands in a message; a larger command goes alone.
    std::size_t max_message_bytes = std::size_t{64} << 10;
    /// Messages with entries that a follower has not answered; > 0.
    std::size_t max_in_flight = 256;
    /// The same limit in bytes, also for the parts of a snapshot. Heartbeats wait behind these bytes. So take less if a
    /// link cannot carry them within an election timeout.
    std::size_t max_in_flight_bytes = std::size_t{4} << 20;
    /// Bytes of commands that wait for a majority; then proposals are refused. All of them may be one record on disk,
    /// so the host's `log.max_record_bytes` limits it too.
    std::size_t max_uncommitted_bytes = std::size_t{32} << 20;
    std::size_t max_reads = 65'536;  ///< reads that wait; then reads are refused
    /// The largest snapshot, in bytes.
    std::size_t max_snapshot_bytes = std::size_t{1} << 30;
    /// Bytes of a snapshot in one message.
    std::size_t snapshot_part_bytes = std::size_t{256} << 10;
    /// Entries that are kept after a snapshot, for followers that are a little behind. Of large entries, at most
    /// max_in_flight_bytes.
    std::uint64_t kept_entries = 4'096;
    /// Bytes of entries that a leader keeps for a follower that catches up after a snapshot. If the state in memory is
    /// larger, its size counts. With a state on disk they are kept for any follower that is behind.
    std::size_t max_catch_up_bytes = std::size_t{64} << 20;

    /// A leader hands over to a voter with a higher priority than its own, once that voter has kept up for three election
    /// timeouts. It does so also after a `transfer_to` of yours. Each transfer to that voter and each of its terms doubles this
    /// probation, up to 1,024 times, until it has led for 60 election timeouts. So a crash loop causes no flapping.
    std::uint32_t priority = 0;

    /// Returns the name of the first option that makes no sense and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_NO_LIMIT(election_timeout, "nodes store it as a promise not to vote");
        COTERIE_DETAIL_REFUSE_NO_LIMIT(heartbeat_interval, "it must be below election_timeout");
        COTERIE_DETAIL_REFUSE_OVERFLOW(hibernate_after);
        if (heartbeat_interval.count() <= 0) return "heartbeat_interval: expected more than 0";
        if (election_timeout / 2 < heartbeat_interval || election_timeout > std::chrono::hours(24))
            return "election_timeout: expected twice heartbeat_interval to a day";
        if (max_drift_ppm >= 500'000) return "max_drift_ppm: expected less than 500000";
        if (max_command_bytes == 0) return "max_command_bytes: expected more than 0";
        if (max_message_bytes == 0) return "max_message_bytes: expected more than 0";
        if (max_in_flight == 0) return "max_in_flight: expected more than 0";
        if (max_in_flight_bytes == 0) return "max_in_flight_bytes: expected more than 0";
        if (max_uncommitted_bytes == 0) return "max_uncommitted_bytes: expected more than 0";
        if (max_snapshot_bytes == 0) return "max_snapshot_bytes: expected more than 0";
        if (snapshot_part_bytes == 0) return "snapshot_part_bytes: expected more than 0";
        return nullptr;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
