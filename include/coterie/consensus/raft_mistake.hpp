// SPDX-License-Identifier: BSL-1.0
#pragma once

// Deprecated names, for programs that were written for 0.1.1. The parameter `Mistakes` has no effect. The mutants of
// Raft are patches in tests/consensus/mutants.txt.

#include <cstdint>

#include <coterie/core/detail/deprecated.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// clang-format off
/// Deprecated: selects nothing.
enum class COTERIE_DETAIL_DEPRECATED("It has no effect.") raft_mistake : std::uint8_t {
    vote_not_durable, own_vote_not_durable, campaign_not_durable, vote_cleared_in_term,
    vote_not_checked, vote_ignores_log, vote_compares_length, votes_counted_twice, pre_vote_is_vote,
    late_vote_counts, commits_old_term, append_not_durable, own_append_not_durable,
    overwritten_append_counts, previous_not_checked, truncates_always, commits_unmatched,
    heartbeat_commits_all, late_answer_counts, refusal_is_answer, second_change_allowed,
    change_before_commit, joint_commits_by_new, joint_elects_by_new, joint_left_twice,
    learners_count, removed_leader_counts, empty_disk_votes, unknown_disk_counts,
    first_leader_by_majority, old_snapshot_installed, snapshot_without_members, parts_mixed,
    snapshot_keeps_log, read_without_quorum, read_before_commit, read_by_old_round,
    lease_from_answer, lease_without_drift, lease_kept_in_transfer, lease_forgotten,
    lease_not_promised, stale_read_unbounded, command_applied_twice, sessions_not_saved,
    answers_dropped_early, sessions_expire_locally, applied_again
};
// clang-format on

/// Deprecated: the default of the parameter `Mistakes`, which has no effect.
struct no_mistakes {
    COTERIE_DETAIL_DEPRECATED("It has no effect.")
    [[nodiscard]] static constexpr bool has(raft_mistake /*m*/) noexcept { return false; }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
