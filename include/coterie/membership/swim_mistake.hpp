// SPDX-License-Identifier: BSL-1.0
#pragma once

// Deprecated names, for programs that were written for 0.1.1. The parameter `Mistakes` has no effect. The mutants of
// SWIM are patches in tests/membership/mutants.txt.

#include <cstdint>

#include <coterie/core/detail/deprecated.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

// clang-format off
/// Deprecated: selects nothing.
enum class COTERIE_DETAIL_DEPRECATED("It has no effect.") swim_mistake : std::uint8_t {
    equal_incarnation_revives, suspicion_not_refuted, refuted_with_equal, others_refute,
    restart_not_raised, leaver_refutes, forgotten_too_soon, nack_is_ack, any_answer_counts,
    dead_at_once, suspicion_begins_anew, one_accuser_confirms, own_pause_ignored, dead_not_told,
    newcomer_not_probed, states_not_exchanged, told_once, two_budgets, broadcast_repeated,
    broadcasts_starve, old_profile_wins, stranger_helped
};
// clang-format on

/// Deprecated: the default of the parameter `Mistakes`, which has no effect.
struct no_mistakes {
    COTERIE_DETAIL_DEPRECATED("It has no effect.")
    [[nodiscard]] static constexpr bool has(swim_mistake /*m*/) noexcept { return false; }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
