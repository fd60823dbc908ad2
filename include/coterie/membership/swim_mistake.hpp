// SPDX-License-Identifier: BSL-1.0
#pragma once

// Known mistakes in implementations of this protocol. The tests plant them into `basic_swim` to check that each one is
// found. The default, `no_mistakes`, costs no instruction.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::membership {

/// A known mistake that the library's tests plant into `swim`.
enum class swim_mistake : std::uint8_t {
    equal_incarnation_revives,  ///< "alive" ends a suspicion of the same incarnation
    suspicion_not_refuted,      ///< a member does not object
    refuted_with_equal,         ///< it objects without a higher incarnation
    others_refute,              ///< who has just heard a member objects for it
    restart_not_raised,         ///< a process that starts anew does not care for its earlier life
    leaver_refutes,             ///< a member that leaves objects to its own leaving
    forgotten_too_soon,  ///< who has left is forgotten while others still pass on that it is there
    nack_is_ack,         ///< "it does not answer me" counts as an answer
    any_answer_counts,   ///< an answer counts whatever it answers, and whoever sends it
    dead_at_once,        ///< who does not answer has no time to object
    suspicion_begins_anew,  ///< each confirmation begins the time to object anew
    one_accuser_confirms,   ///< who suspects a member twice counts as two
    own_pause_ignored,      ///< a process that stood still takes the others for dead
    dead_not_told,          ///< nobody tells the dead, so that a partition never heals
    newcomer_not_probed,    ///< who joins after the first rounds is left out of all that follow
    states_not_exchanged,   ///< only gossip, which does not always reach everybody
    told_once,              ///< each piece of news is sent once
    two_budgets,            ///< broadcasts and news of members may fill a datagram each
    broadcast_repeated,     ///< applications are told a broadcast each time it comes
    broadcasts_starve,      ///< broadcasts get what room is left, and there may be none
    old_profile_wins,       ///< the profile that comes last counts, however old it is
    stranger_helped,        ///< requests of who is no member are served
};

/// Plants no mistake. Programs use this default.
struct no_mistakes {
    [[nodiscard]] static constexpr bool has(swim_mistake /*m*/) noexcept { return false; }
};

}  // namespace coterie::inline v0::membership
