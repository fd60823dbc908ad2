// SPDX-License-Identifier: BSL-1.0
#pragma once

// Consistent hashing with bounded loads: no node gets much more than its share.
//
//   placement::bounded_loads loads(ring, 1.25);
//   const auto n = loads.add_key("session 17");          // the next node that is not full
//   loads.remove(n);
//
// Use it for work that any node can do, such as requests and connections. Place copies of data with hash_ring. After a
// change of nodes, make new loads and add the current work again: most of it stays where it is.
//
// Source: Mirrokni, Thorup, Zadimoghaddam, "Consistent Hashing with Bounded Loads", SODA 2018.

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// Gives work to nodes of a ring that are not full, and counts it.
/// It refers to the ring, which must outlive it.
class bounded_loads {
public:
    /// Limits each node to `factor` times its share by weight, rounded up. Requires: 1 < factor < 1,000,000.
    explicit bounded_loads(const hash_ring& ring, double factor = 1.25)
        : ring_(&ring),
          factor_(factor),
          loads_(ring.nodes().indexes(), std::vector<std::uint64_t>(ring.nodes().size())) {
        COTERIE_ASSERT(factor > 1 && factor < 1e6);
        double all = 0;
        for (const node& n : ring.nodes()) all += n.weight;
        for (const node& n : ring.nodes()) shares_.push_back(n.weight / all);
    }
    explicit bounded_loads(const hash_ring&& ring, double factor = 1.25) = delete;

    /// Gives one unit to the first node on the ring, from a key on, that is not full. Returns: that node.
    template <placement_key Key>
    node_index add_key(const Key& key) {
        return add(key_token(key));
    }
    /// Does the same for a key with this hash.
    ///
    /// Complexity: passes 2/(factor - 1)^2 points on average, for a factor below 2.
    node_index add(hash_token hash) {
        ++total_;
        std::size_t at = ring_->arc_of(hash.value());
        while (is_full(ring_->points_[at].owner)) at = at + 1 == ring_->points() ? 0 : at + 1;
        const node_index n = loads_.indexes()[ring_->points_[at].owner];
        ++loads_[n];
        return n;
    }
    /// Takes one unit back. Requires: the node has one. The others keep their work, so one of them may then be above
    /// its share.
    void remove(node_index n) noexcept {
        COTERIE_ASSERT(loads_[n] > 0);
        --loads_[n];
        --total_;
    }

    /// Returns the work of each node, in units.
    [[nodiscard]] const node_table<std::uint64_t>& loads() const noexcept { return loads_; }

private:
    // All shares together are more than the total, so one node is not full.
    [[nodiscard]] bool is_full(std::size_t position) const noexcept {
        return static_cast<double>(loads_[position]) >=
               std::ceil(factor_ * shares_[position] * static_cast<double>(total_));
    }

    const hash_ring* ring_;
    double factor_;
    std::uint64_t total_ = 0;
    std::vector<double> shares_;
    node_table<std::uint64_t> loads_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
