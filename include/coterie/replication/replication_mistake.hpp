// SPDX-License-Identifier: BSL-1.0
#pragma once

// Deprecated names, for programs that were written for 0.1.1. The parameter `Mistakes` has no effect. The mutants of
// leaderless replication are patches in tests/replication/mutants.txt.

#include <cstdint>

#include <coterie/core/detail/deprecated.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// clang-format off
/// Deprecated: selects nothing.
enum class COTERIE_DETAIL_DEPRECATED("It has no effect.") replication_mistake : std::uint8_t {
    answer_counts_twice, fallback_is_primary, strict_counts_fallbacks, primaries_ignored,
    durable_ignored, level_ignores_zones, refusal_counts, late_answer_counts, timeout_is_failure,
    first_answer_wins, no_write_back, fingerprint_ignored, session_ignored, repair_overwrites,
    durable_too_early, update_not_durable, lives_reused, hint_dropped_unanswered,
    hint_never_expires, deletion_forgotten_early, deletion_learnt_again, pending_not_written,
    old_quorum_alone, new_quorum_alone, old_ring_accepted, range_from_one, erased_item_kept
};
// clang-format on

/// Deprecated: the default of the parameter `Mistakes`, which has no effect.
struct no_mistakes {
    COTERIE_DETAIL_DEPRECATED("It has no effect.")
    [[nodiscard]] static constexpr bool has(replication_mistake /*m*/) noexcept { return false; }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
