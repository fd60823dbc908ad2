// SPDX-License-Identifier: BSL-1.0
#pragma once

// Why a backup (consensus/backup.hpp) or a restore (consensus/restore.hpp) has failed.

#include <cstdint>
#include <string>

#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// Why a backup cannot be made or restored.
enum class backup_errc : std::uint8_t {
    // Of a backup.
    /// No leader has confirmed that this node has all acknowledged writes. To do: try again soon.
    no_leader,
    /// Too many backups and comparisons are in flight, or a part of this one is. To do: try again later.
    busy,
    /// This node has stopped. To do: see `storage_problem()`, and ask another node.
    node_stopped,
    /// The writes have outpaced the reader of the backup. To do: read faster, or raise `max_catch_up_bytes`.
    too_slow,
    /// The backup was cancelled, nobody read it for a minute, or this node's state or version was replaced. To do: begin again.
    interrupted,
    // Of a restore.
    /// The bytes do not begin as a backup does. To do: check the path.
    not_a_backup,
    /// A later release has written the backup. To do: restore it with that release.
    unsupported_version,
    /// A checksum does not match, or bytes follow the end. To do: take another copy.
    damaged,
    /// The bytes end before the backup does. To do: take another copy.
    truncated,
    /// The backup has another `backup_label`, or the codec does not decode it. To do: use the program that made it.
    other_machine,
    /// The backup has rows, and the machine has no store. To do: restore it to a state on disk.
    needs_store,
    /// The log or the store has data. To do: restore to an empty directory.
    not_empty,
    /// The first voters are no valid configuration, or do not name this node. To do: correct the identity.
    bad_identity,
    /// A file or the store has failed. To do: see the detail of the error.
    storage,
    /// The sleeper was cancelled. To do: nothing.
    cancelled,
    /// The revision would be above 2^61. To do: choose a smaller `revision_jump`.
    jump_too_large,
    // Of a backup too.
    /// This node was removed from its cluster. To do: ask a member.
    removed,
};

[[nodiscard]] constexpr const char* describe(backup_errc code) noexcept {
    switch (code) {
        case backup_errc::no_leader: return "no leader has confirmed the backup";
        case backup_errc::busy: return "too many backups and comparisons in flight";
        case backup_errc::node_stopped: return "this node has stopped";
        case backup_errc::too_slow: return "the writes outpace the backup";
        case backup_errc::interrupted: return "the backup was interrupted";
        case backup_errc::not_a_backup: return "not a backup";
        case backup_errc::unsupported_version: return "the backup is of a later release";
        case backup_errc::damaged: return "the backup is damaged";
        case backup_errc::truncated: return "the backup is truncated or damaged";
        case backup_errc::other_machine: return "the backup is of another state machine";
        case backup_errc::needs_store: return "the backup needs a state on disk";
        case backup_errc::not_empty: return "the node has data already";
        case backup_errc::bad_identity: return "invalid first voters";
        case backup_errc::storage: return "storage error";
        case backup_errc::cancelled: return "cancelled";
        case backup_errc::jump_too_large: return "the jump takes the revision above 2^61";
        case backup_errc::removed: return "this node was removed from its cluster";
    }
    return "unknown backup error";
}

/// Why a backup was refused, and where.
struct backup_error {
    backup_errc code;
    std::string detail{};  ///< the place in the backup, or the file and its error

    /// Appends "the backup is damaged: wrong checksum in the frame at byte 18".
    void append_to(std::string& out) const {
        out += describe(code);
        if (!detail.empty()) out += ": " + detail;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
