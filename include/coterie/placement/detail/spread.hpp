// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the copies of a key are spread over zones and racks. For the other headers of placement/.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/placement/node.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement::detail {

/// Which nodes share a zone or a rack, as numbers. A rack belongs to one zone.
struct topology {
    std::vector<std::uint32_t> zone_of, rack_of;    // by node
    std::vector<std::uint32_t> racks_in, nodes_in;  // by zone, and by rack

    topology() = default;
    explicit topology(std::span<const node> nodes) : zone_of(nodes.size()), rack_of(nodes.size()) {
        std::vector<std::uint32_t> order(nodes.size());
        for (std::uint32_t i = 0; i < nodes.size(); ++i) order[i] = i;
        std::ranges::sort(order, [nodes](std::uint32_t a, std::uint32_t b) {
            return std::pair(std::string_view(nodes[a].zone), std::string_view(nodes[a].rack)) <
                   std::pair(std::string_view(nodes[b].zone), std::string_view(nodes[b].rack));
        });
        for (std::size_t i = 0; i < order.size(); ++i) {
            const node& n = nodes[order[i]];
            const node* const last = i == 0 ? nullptr : &nodes[order[i - 1]];
            const bool is_new_zone = last == nullptr || last->zone != n.zone;
            if (is_new_zone) racks_in.push_back(0);
            if (is_new_zone || last->rack != n.rack) {
                ++racks_in.back();
                nodes_in.push_back(0);
            }
            ++nodes_in.back();
            zone_of[order[i]] = static_cast<std::uint32_t>(racks_in.size() - 1);
            rack_of[order[i]] = static_cast<std::uint32_t>(nodes_in.size() - 1);
        }
    }

    friend bool operator==(const topology&, const topology&) = default;
};

/// The place of a node in a list of copies. The lower one comes first.
struct rank {
    std::uint64_t in_zone = 0;  // how many of its zone come before it
    std::uint64_t in_rack = 0;
    std::uint64_t in_order = 0;
    std::uint32_t n = 0;  // the position in nodes()

    friend auto operator<=>(const rank&, const rank&) = default;
};

/// Returns the first `count` nodes of a list that is spread over zones and racks. Each next node is from the zone that
/// has the fewest so far, and there from the rack that has the fewest. Of several such nodes, the first in `order` is
/// taken. So a shorter list is the beginning of a longer one.
///
/// Complexity: n ln(n) for n nodes in `order`.
inline std::vector<node_index> spread(std::span<const std::uint32_t> order, std::size_t count,
                                      const topology& where, const node_table<node>& nodes) {
    std::vector<std::uint64_t> of_zone(where.racks_in.size()), of_rack(where.nodes_in.size());
    std::vector<rank> ranks;
    ranks.reserve(order.size());
    for (const std::uint32_t n : order)
        ranks.push_back({.in_rack = of_rack[where.rack_of[n]]++, .in_order = ranks.size(), .n = n});
    std::ranges::sort(ranks);
    for (rank& r : ranks) r.in_zone = of_zone[where.zone_of[r.n]]++;
    std::ranges::sort(ranks);
    ranks.resize(std::min(count, ranks.size()));
    std::vector<node_index> list;
    list.reserve(ranks.size());
    for (const rank& r : ranks) list.push_back(nodes.indexes()[r.n]);
    return list;
}

/// Tells when a list of `count` nodes is complete, so that no later node of the order has a place in it.
class list_watch {
public:
    /// Requires: count > 0.
    list_watch(const topology& where, std::size_t count)
        : where_(&where),
          count_(count),
          nodes_(where.nodes_in.size()),
          zones_(where.racks_in.size()) {}

    [[nodiscard]] bool is_known() const noexcept { return all_.is_known(count_, zones_.size()); }

    /// The next node in the order.
    void pass(std::uint32_t n) {
        const std::uint32_t rack = where_->rack_of[n], zone = where_->zone_of[n];
        parts& racks = zones_[zone];
        const bool was_known = racks.is_known(count_, where_->racks_in[zone]);
        all_.seen += racks.seen == 0 ? 1U : 0U;
        ++nodes_[rack];
        racks.seen += nodes_[rack] == 1 ? 1U : 0U;
        racks.known +=
            nodes_[rack] == std::min<std::size_t>(count_, where_->nodes_in[rack]) ? 1U : 0U;
        all_.known += !was_known && racks.is_known(count_, where_->racks_in[zone]) ? 1U : 0U;
    }

private:
    // The racks of a zone, or all zones. Each gives a node to the list before one of them gives two.
    struct parts {
        std::size_t seen = 0;
        std::size_t known = 0;  // of which later nodes do not matter

        [[nodiscard]] bool is_known(std::size_t count, std::size_t of) const noexcept {
            return seen >= count || known == of;
        }
    };

    const topology* where_;
    std::size_t count_;
    std::vector<std::size_t> nodes_;  // seen, by rack
    std::vector<parts> zones_;
    parts all_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement::detail
