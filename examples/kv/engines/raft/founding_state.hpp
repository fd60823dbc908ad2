// SPDX-License-Identifier: BSL-1.0
#pragma once

// Whether a node of the engine raft may found a cluster. Its folder keeps this; founding_guard.hpp decides it.

#include <cstdint>
#include <string>

namespace kv {

enum class founding_state : std::uint8_t {
    settled,    ///< the first voters and the log say who the members are
    undecided,  ///< the only first voter has an empty disk, and listens for a cluster first
    joins,      ///< a cluster has reached this node, or it was restored, so it founds none
    mistaken,   ///< this node has founded a second cluster, and serves nothing
    alone,      ///< as settled, but this node has founded the cluster alone and is its only member
};

/// Returns whether a node in this state takes its first voters for the members until its log names others.
[[nodiscard]] constexpr bool is_founded(founding_state state) {
    return state == founding_state::settled || state == founding_state::alone;
}

/// Returns the orders that make a member with an empty disk count again.
[[nodiscard]] inline std::string replace_orders(const std::string& name) {
    return "kv members remove " + name + ", then add " + name;
}

/// Returns what is wrong with a node in the state `mistaken`, and what to do.
[[nodiscard]] inline std::string describe_mistake(const std::string& name) {
    return name +
           " has founded a second cluster and serves nothing: start it with an empty folder and "
           "--join; " +
           replace_orders(name);
}

}  // namespace kv
