// SPDX-License-Identifier: BSL-1.0
#pragma once

// The number of a node. Nodes are numbers, so that arrays can hold what is known of them.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::trace {

/// The number of a node, counted from 0 without gaps.
using node_id = std::uint32_t;

/// The value of `node` for an event of the whole world.
inline constexpr node_id no_node = ~node_id{0};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::trace
