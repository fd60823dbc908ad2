// SPDX-License-Identifier: BSL-1.0
#pragma once

// The state of a member.

#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The state that a node believes another one to be in. Of one incarnation, a later enumerator overrides an earlier
/// one.
enum class member_state : std::uint8_t {
    alive,
    suspect,  ///< does not answer; the others soon believe it dead unless it objects
    dead,     ///< has crashed or is cut off, as far as this node knows
    left,     ///< has said that it leaves, or was removed
};

[[nodiscard]] constexpr const char* describe(member_state s) noexcept {
    switch (s) {
        case member_state::alive: return "alive";
        case member_state::suspect: return "suspect";
        case member_state::dead: return "dead";
        case member_state::left: return "left";
    }
    return "unknown state";
}

/// Returns whether a member of this state takes part: it is probed, and gets news.
[[nodiscard]] constexpr bool is_up(member_state s) noexcept { return s <= member_state::suspect; }

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
