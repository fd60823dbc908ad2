// SPDX-License-Identifier: BSL-1.0
#pragma once

// Known mistakes of Raft implementations. The tests plant them into `basic_raft` and `basic_replicated`, and check that
// each one is found. `no_mistakes`, the default, costs no instruction.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::consensus {

/// A mistake that tests can plant into Raft.
enum class raft_mistake : std::uint8_t {
    // Elections.
    vote_not_durable,      ///< a vote is sent before it is on the disk
    own_vote_not_durable,  ///< a candidate counts its own vote before it is on the disk
    campaign_not_durable,  ///< a candidate asks for votes before its log and term are on the disk
    vote_cleared_in_term,  ///< who follows a leader forgets for whom it has voted
    vote_not_checked,      ///< a node votes for all who ask in a term
    vote_ignores_log,      ///< a candidate may have a shorter log than its voters
    vote_compares_length,  ///< the longer log wins, whatever the terms of its last entries
    votes_counted_twice,   ///< an answer that is repeated counts as another voter
    pre_vote_is_vote,      ///< the grants of a pre-vote make a leader
    late_vote_counts,      ///< a vote of an earlier term counts
    // Appending and committing.
    commits_old_term,        ///< an entry of an earlier term is committed by counting who has it
    append_not_durable,      ///< an append is acknowledged before it is on the disk
    own_append_not_durable,  ///< a leader counts itself before the entry is on its disk
    overwritten_append_counts,  ///< a write that has finished counts for the entry that has taken its place
    previous_not_checked,   ///< an append is taken whatever stands before it
    truncates_always,       ///< a late append cuts off what came after it
    commits_unmatched,      ///< a follower commits entries that it has not compared with its leader
    heartbeat_commits_all,  ///< a heartbeat carries a commit that the follower may not have
    late_answer_counts,     ///< an answer of an earlier term counts
    refusal_is_answer,      ///< a refused append counts as an acknowledged one
    // Members.
    second_change_allowed,     ///< a change begins while another one is under way
    change_before_commit,      ///< a change begins before the leader has committed in its term
    joint_commits_by_new,      ///< the joint state commits by the new majority alone
    joint_elects_by_new,       ///< the joint state elects by the new majority alone
    joint_left_twice,          ///< the end of a joint state is proposed again, over later changes
    learners_count,            ///< learners count as voters
    removed_leader_counts,     ///< a leader that was removed counts itself
    empty_disk_votes,          ///< a member that has lost its disk goes on to vote
    unknown_disk_counts,       ///< a new voter counts before the others know its disk
    first_leader_by_majority,  ///< a new cluster elects without all its voters
    // Snapshots.
    old_snapshot_installed,    ///< a snapshot replaces a log that is further
    snapshot_without_members,  ///< a snapshot has no configuration
    parts_mixed,               ///< parts of two snapshots are put together
    snapshot_keeps_log,  ///< the entries after a snapshot from elsewhere stay, whatever their terms
    // Reads.
    read_without_quorum,     ///< a leader reads without asking whether it still leads
    read_before_commit,      ///< a leader reads before it has committed in its term
    read_by_old_round,       ///< an answer to an earlier question confirms a read
    lease_from_answer,       ///< a lease begins when it is answered, not when it was asked for
    lease_without_drift,     ///< a lease is as long as its promise, whatever the clocks do
    lease_kept_in_transfer,  ///< a leader keeps its lease while it hands over
    lease_forgotten,         ///< a node that restarts forgets what it has promised
    lease_not_promised,      ///< followers elect another leader during the lease
    stale_read_unbounded,    ///< the age of a state counts from when its message came
    // The replicated state.
    command_applied_twice,    ///< a command that was sent twice is applied twice
    sessions_not_saved,       ///< a snapshot has no sessions
    answers_dropped_early,    ///< an answer is dropped before its client has it
    sessions_expire_locally,  ///< each node forgets sessions by a clock of its own
    applied_again,            ///< after a snapshot entries are applied again
};

/// The default policy: no mistake is planted.
struct no_mistakes {
    [[nodiscard]] static constexpr bool has(raft_mistake /*m*/) noexcept { return false; }
};

}  // namespace coterie::inline v0::consensus
