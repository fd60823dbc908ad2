// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <coterie/placement/node.hpp>

namespace bench {

/// Returns nodes of equal weight, named node0, node1 and so on.
inline std::vector<coterie::placement::node> numbered(std::size_t count) {
    std::vector<coterie::placement::node> nodes(count);
    for (std::size_t i = 0; i < count; ++i) nodes[i].name = "node" + std::to_string(i);
    return nodes;
}

}  // namespace bench
