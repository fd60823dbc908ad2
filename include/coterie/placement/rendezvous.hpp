// SPDX-License-Identifier: BSL-1.0
#pragma once

// Rendezvous hashing: each node gets a random number for each key, and the nodes with the best numbers hold the key. It
// needs no memory, but a lookup visits every node. So use it for a few dozen nodes, and hash_ring for more.
//
//   const auto nodes = placement::rendezvous::make({{.name = "a"}, {.name = "b", .weight = 2}, {.name = "c"}}).value();
//   nodes.owner_of_key("cart 17");
//
// Source: Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", 1998; Schindelhauer and Schomaker, "Weighted
// Distributed Hash Tables", SPAA 2005.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/elementary.hpp>
#include <coterie/core/detail/unfused.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/placement/detail/spread.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

static_assert(coterie::detail::is_arithmetic_exact<>,
              "with -ffast-math some keys would have another node than on other machines: compile "
              "without it, or use hash_ring");

/// Tells which nodes hold a key, for a few dozen nodes. Keys are shared by weight, as evenly as chance does it.
///
/// Each next copy goes to the zone with the fewest copies of the key, and there to the rack with the fewest.
/// Thread safety: as of a vector.
class rendezvous {
public:
    /// Makes a list of nodes. Errors: placement_errc.
    [[nodiscard]] static expected<rendezvous, placement_errc> make(std::vector<node> nodes,
                                                                   std::uint64_t seed = 0) {
        auto sorted = detail::sorted(std::move(nodes));
        if (!sorted.has_value()) return unexpected(sorted.error());
        rendezvous made(*std::move(sorted));
        for (const node& n : made.nodes_)
            made.hashes_.push_back(detail::hash_of_name(n.name, seed));
        return made;
    }

    /// Returns the nodes, sorted by name.
    [[nodiscard]] const node_table<node>& nodes() const noexcept { return nodes_; }

    /// Returns the node of a key: a string, bytes or an integer.
    template <placement_key Key>
    [[nodiscard]] node_index owner_of_key(const Key& key) const noexcept {
        return owner(key_token(key));
    }
    /// Returns the first `count` nodes for a key: those that hold its copies, and then those that stand in for them.
    template <placement_key Key>
    [[nodiscard]] std::vector<node_index> preference_list_of_key(const Key& key,
                                                                 std::size_t count) const {
        return preference_list(key_token(key), count);
    }

    /// Returns the node that holds a key with this hash.
    ///
    /// Complexity: linear in the nodes; it does not allocate.
    [[nodiscard]] node_index owner(hash_token hash) const noexcept {
        std::uint32_t best = 0;
        double least = draw(hash, 0);
        for (std::uint32_t n = 1; n < nodes_.size(); ++n)
            if (const double drawn = draw(hash, n); drawn < least) {
                least = drawn;
                best = n;
            }
        return nodes_.indexes()[best];
    }
    /// Returns the first `count` nodes for a key with this hash.
    ///
    /// Complexity: n ln(n) for n nodes.
    [[nodiscard]] std::vector<node_index> preference_list(hash_token hash,
                                                          std::size_t count) const {
        std::vector<std::pair<double, std::uint32_t>> drawn;
        drawn.reserve(nodes_.size());
        for (std::uint32_t n = 0; n < nodes_.size(); ++n) drawn.emplace_back(draw(hash, n), n);
        std::sort(drawn.begin(), drawn.end());
        std::vector<std::uint32_t> order;
        order.reserve(drawn.size());
        for (const auto& [by, n] : drawn) order.push_back(n);
        return detail::spread(order, count, where_, nodes_);
    }

private:
    explicit rendezvous(node_table<node> nodes) : nodes_(std::move(nodes)), where_(nodes_) {}

    // The time until an event that comes `weight` times in a while: the first of several comes from one by its weight.
    [[nodiscard]] double draw(hash_token token, std::uint32_t n) const noexcept {
        const std::uint64_t drawn = coterie::detail::mix64(token.unspread() ^ hashes_[n]);
        const double share = (static_cast<double>(drawn >> 11) + 0.5) * 0x1p-53;
        return -coterie::detail::natural_log(share) / nodes_[n].weight;
    }

    node_table<node> nodes_;
    detail::topology where_;
    std::vector<std::uint64_t> hashes_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
