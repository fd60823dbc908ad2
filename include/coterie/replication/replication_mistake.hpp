// SPDX-License-Identifier: BSL-1.0
#pragma once

// Known mistakes in stores of this kind. The tests plant them into the coordinator and the replica to check that each
// one is found. The default, `no_mistakes`, costs no instruction.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::replication {

/// A known mistake that the library's tests plant into `replicated_map`.
enum class replication_mistake : std::uint8_t {
    // Counting answers.
    answer_counts_twice,      ///< an answer that is repeated counts as another replica
    fallback_is_primary,      ///< a node that stands in counts as a primary
    strict_counts_fallbacks,  ///< a strict quorum counts nodes that stand in
    primaries_ignored,        ///< PR and PW are not looked at
    durable_ignored,          ///< DW is not looked at
    level_ignores_zones,      ///< EACH_QUORUM is a quorum of all
    refusal_counts,           ///< a refusal counts as an answer
    late_answer_counts,       ///< an answer to an earlier request counts
    timeout_is_failure,       ///< a write that may have happened is called unavailable
    // Reads.
    first_answer_wins,    ///< the answers are not merged
    no_write_back,        ///< an atomic read answers before enough replicas have the value
    fingerprint_ignored,  ///< a fingerprint that differs counts as an answer
    session_ignored,      ///< a read may be older than what its client has seen
    repair_overwrites,    ///< a repair replaces a value instead of being merged
    // Replicas.
    durable_too_early,   ///< a write is called durable before the sync has ended
    update_not_durable,  ///< an update is named before it is on the disk
    lives_reused,        ///< a replica that gets a key again reuses its names
    // Hints.
    hint_dropped_unanswered,  ///< a hint is dropped when it is sent
    hint_never_expires,       ///< a hint is replayed after deletions are forgotten
    // Deletions.
    deletion_forgotten_early,  ///< a deletion is forgotten before its grace is over
    deletion_learnt_again,     ///< a deletion that was forgotten comes back from others for ever
    // A changing ring.
    pending_not_written,  ///< writes go to the old replicas alone
    old_quorum_alone,     ///< while the ring changes, a quorum of the old replicas is enough
    new_quorum_alone,     ///< while the ring changes, a quorum of the new replicas is enough
    old_ring_accepted,    ///< a replica takes writes that were sent by an earlier ring
    range_from_one,       ///< a new replica copies a range from one old replica
    // Reconciliation.
    erased_item_kept,  ///< the tree keeps the fingerprint of an old value
};

/// Plants no mistake. Programs use this default.
struct no_mistakes {
    [[nodiscard]] static constexpr bool has(replication_mistake /*m*/) noexcept { return false; }
};

}  // namespace coterie::inline v0::replication
