// SPDX-License-Identifier: BSL-1.0
#pragma once

// Deprecated names, for programs that were written for 0.1.1. The parameter `Mistakes` has no effect. The mutants of
// leader/follower replication are patches in tests/replication/mutants.txt.

#include <cstdint>

#include <coterie/core/detail/deprecated.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// clang-format off
/// Deprecated: selects nothing.
enum class COTERIE_DETAIL_DEPRECATED("It has no effect.") leader_follower_mistake : std::uint8_t {
    epoch_not_durable, old_epoch_accepted, unknown_not_told, own_append_not_durable,
    append_not_durable, follower_counted_twice, leader_counts_as_follower, acknowledges_old_epoch,
    diverged_log_kept, previous_not_checked, discarded_stays_applied, snapshot_covers_too_much,
    parts_mixed
};
// clang-format on

/// Deprecated: the default of the parameter `Mistakes`, which has no effect.
struct no_leader_follower_mistakes {
    COTERIE_DETAIL_DEPRECATED("It has no effect.")
    [[nodiscard]] static constexpr bool has(leader_follower_mistake /*m*/) noexcept {
        return false;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
