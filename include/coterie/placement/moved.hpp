// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lists what to copy when the nodes of a ring change.
//
//   for (const auto& m : placement::moved(old_ring, new_ring))
//       copy_keys(m.first, m.last, old_ring.nodes()[m.from].name, new_ring.nodes()[m.to].name);

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include <coterie/core/detail/printer.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// A range of keys that a node of the new ring must copy.
struct moved_range {
    std::uint64_t first = 0;  ///< the least hash
    std::uint64_t last = 0;   ///< the greatest one
    /// A node of the old ring that has them, and gives them up if any node does.
    node_index from{};
    node_index to{};  ///< the node of the new ring that gets them

    friend bool operator==(const moved_range&, const moved_range&) = default;
};

/// Returns all ranges that move from one ring to another, by hash. A name means the same node in both.
///
/// Complexity: linear in the points of both, times copies^2.
[[nodiscard]] std::vector<moved_range> moved(const hash_ring& from, const hash_ring& to);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Joins ranges that touch and move between the same nodes.
inline void add_range(std::vector<moved_range>& ranges, std::size_t copies, const moved_range& r) {
    // One range before this one there may be others, for other copies.
    const std::size_t nearby = std::min(ranges.size(), 2 * copies);
    for (std::size_t i = 1; i <= nearby; ++i) {
        moved_range& before = ranges[ranges.size() - i];
        if (before.from != r.from || before.to != r.to || before.last + 1 != r.first) continue;
        before.last = r.last;
        return;
    }
    ranges.push_back(r);
}

}  // namespace detail

inline std::vector<moved_range> moved(const hash_ring& from, const hash_ring& to) {
    std::vector<moved_range> ranges;
    std::size_t a = 0, b = 0;
    // Each step goes to the next point of either ring. After the last one the arc of the first begins again.
    for (std::uint64_t first = 0;;) {
        while (a < from.points_.size() && from.points_[a].at < first) ++a;
        while (b < to.points_.size() && to.points_[b].at < first) ++b;
        std::uint64_t last = std::numeric_limits<std::uint64_t>::max();
        if (a < from.points_.size()) last = std::min(last, from.points_[a].at);
        if (b < to.points_.size()) last = std::min(last, to.points_[b].at);
        const node_list before(from.nodes_.indexes(), from.list_at(a % from.points_.size()));
        const node_list after(to.nodes_.indexes(), to.list_at(b % to.points_.size()));
        // Who gives up its copy hands it to who gets one. Where nobody does, the first one has it.
        std::size_t giver = 0;
        for (const node_index n : after) {
            if (std::ranges::find(before, n) != before.end()) continue;
            while (giver < before.size() && std::ranges::find(after, before[giver]) != after.end())
                ++giver;
            const node_index source = giver < before.size() ? before[giver++] : before.front();
            detail::add_range(ranges, after.size(),
                              {.first = first, .last = last, .from = source, .to = n});
        }
        if (last == std::numeric_limits<std::uint64_t>::max()) return ranges;
        first = last + 1;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement

template <>
struct coterie::detail::printer<coterie::placement::moved_range> {
    static void write(auto& out, const placement::moved_range& x) {
        out("[", x.first, ", ", x.last, "] from node ", x.from, " to node ", x.to);
    }
};
