// SPDX-License-Identifier: BSL-1.0
#pragma once

// Likely mistakes in log shipping. The tests plant them into `basic_leader_follower` to check that each one is found.
// The default, `no_leader_follower_mistakes`, costs no instruction.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::replication {

/// A likely mistake that the library's tests plant into `leader_follower`.
enum class leader_follower_mistake : std::uint8_t {
    epoch_not_durable,          ///< a node answers in an epoch before that is on its disk
    old_epoch_accepted,         ///< a follower takes entries of an earlier epoch
    unknown_not_told,           ///< a leader that has to stop forgets what waits to be acknowledged
    own_append_not_durable,     ///< a leader counts itself before an entry is on its disk
    append_not_durable,         ///< a follower acknowledges an entry before it is on its disk
    follower_counted_twice,     ///< an answer counts for two followers
    leader_counts_as_follower,  ///< the leader is one of the followers that acknowledge
    acknowledges_old_epoch,  ///< an entry of an earlier epoch is acknowledged by counting who has it
    diverged_log_kept,       ///< a follower keeps entries that its leader does not have
    previous_not_checked,    ///< entries are taken whatever stands before them
    discarded_stays_applied,  ///< who has applied an entry that is discarded goes on with that state
    snapshot_covers_too_much,  ///< a snapshot is said to hold entries that were not applied
    parts_mixed,               ///< parts of two snapshots are put together
};

/// Plants no mistake. Programs use this default.
struct no_leader_follower_mistakes {
    [[nodiscard]] static constexpr bool has(leader_follower_mistake /*m*/) noexcept {
        return false;
    }
};

}  // namespace coterie::inline v0::replication
