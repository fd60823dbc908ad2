// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of `leader_follower` (replication/leader_follower.hpp). The defaults suit machines in one place.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The disks that a write must be on before it is acknowledged.
enum class shipping_mode : std::uint8_t {
    asynchronous,      ///< the leader's disk
    semi_synchronous,  ///< the leader's disk and those of `acknowledging_followers` others
    synchronous,       ///< the disks of all nodes that count
};

[[nodiscard]] constexpr const char* describe(shipping_mode mode) noexcept {
    switch (mode) {
        case shipping_mode::asynchronous: return "asynchronous";
        case shipping_mode::semi_synchronous: return "semi-synchronous";
        case shipping_mode::synchronous: return "synchronous";
    }
    return "unknown mode";
}

/// The name of a node, its cluster and the members of that cluster.
struct leader_follower_identity {
    std::string name;  ///< the name that peers use: on a host, the host's name
    /// A number of the cluster; messages of other clusters are refused.
    std::uint64_t cluster = 0;
    /// All nodes that keep the log. This node may be among them. Only a leader uses the list, and only until
    /// `admit` or `set_members` has changed it. See `leader_follower::members()`.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::vector<std::string> members{};
};

/// The mode, times and limits of log shipping. Mode and number of followers must be the same on all nodes.
struct leader_follower_options {
    shipping_mode mode = shipping_mode::semi_synchronous;
    /// The followers that must have an entry in semi-synchronous mode; > 0.
    std::size_t acknowledging_followers = 1;
    /// Whether an asynchronous leader acknowledges an entry before it is on any disk. A crash of the leader may then
    /// lose the entry, even if no other node takes over.
    bool acknowledges_at_once = false;

    /// The time between messages to a follower that has everything. A follower may learn this much later which entries
    /// it can apply.
    std::chrono::nanoseconds heartbeat_interval = std::chrono::milliseconds(100);
    /// The time without progress after which a leader sends unanswered messages again.
    std::chrono::nanoseconds answer_timeout = std::chrono::seconds(1);

    std::size_t max_command_bytes = std::size_t{8} << 20;  ///< the largest command, in bytes
    /// The bytes of entries in a message; a larger entry goes alone.
    std::size_t max_message_bytes = std::size_t{64} << 10;
    /// Bytes to a follower that are not answered: of entries, and of the parts of a state.
    std::size_t max_in_flight_bytes = std::size_t{4} << 20;
    /// The bytes of entries that are not acknowledged. Above it, appends are refused.
    std::size_t max_waiting_bytes = std::size_t{32} << 20;
    /// The bytes of all entries in memory. Above it, appends are refused until a snapshot is saved. The event
    /// `snapshot_due` comes by half of it. A follower that no snapshot can relieve holds up to twice this or twice the
    /// default, whichever is more. A leader keeps up to a quarter of it for a follower that gets a state.
    std::size_t max_log_bytes = std::size_t{256} << 20;
    /// The bytes of entries that stay after a snapshot, for followers that are a little behind.
    std::size_t kept_bytes = std::size_t{4} << 20;
    /// The largest state that a leader sends or a follower accepts, in bytes.
    std::size_t max_snapshot_bytes = std::size_t{1} << 30;
    /// The bytes of a state in one message.
    std::size_t snapshot_part_bytes = std::size_t{256} << 10;

    /// Returns the first option that makes no sense and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(heartbeat_interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(answer_timeout);
        if (mode == shipping_mode::semi_synchronous && acknowledging_followers == 0)
            return "acknowledging_followers: expected more than 0";
        if (acknowledges_at_once && mode != shipping_mode::asynchronous)
            return "acknowledges_at_once: expected the asynchronous mode";
        if (heartbeat_interval.count() <= 0) return "heartbeat_interval: expected more than 0";
        if (answer_timeout < heartbeat_interval)
            return "answer_timeout: expected heartbeat_interval or more";
        if (max_command_bytes == 0) return "max_command_bytes: expected more than 0";
        if (max_message_bytes == 0) return "max_message_bytes: expected more than 0";
        if (max_in_flight_bytes == 0) return "max_in_flight_bytes: expected more than 0";
        if (max_waiting_bytes == 0) return "max_waiting_bytes: expected more than 0";
        if (max_snapshot_bytes == 0) return "max_snapshot_bytes: expected more than 0";
        if (snapshot_part_bytes == 0) return "snapshot_part_bytes: expected more than 0";
        if (max_log_bytes / 4 < max_waiting_bytes)
            return "max_log_bytes: expected four times max_waiting_bytes or more";
        if (max_log_bytes / 4 < kept_bytes)
            return "max_log_bytes: expected four times kept_bytes or more";
        return nullptr;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
