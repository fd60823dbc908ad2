// SPDX-License-Identifier: BSL-1.0
#pragma once

// The copies of each part of a ring, found in one walk. For hash_ring.hpp.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/placement/detail/spread.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement::detail {

/// The last few of what was seen, the latest first, each once.
class latest {
public:
    struct seen {
        std::uint32_t what;
        std::uint64_t when;
    };

    void see(std::uint32_t what, std::uint64_t when, std::size_t most) {
        auto at = std::ranges::find(seen_, what, &seen::what);
        if (at == seen_.end()) {
            if (seen_.size() < most) seen_.emplace_back();
            at = seen_.end() - 1;
        }
        std::move_backward(seen_.begin(), at, at + 1);
        seen_.front() = {what, when};
    }
    [[nodiscard]] std::size_t size() const noexcept { return seen_.size(); }
    [[nodiscard]] auto begin() const noexcept { return seen_.begin(); }
    [[nodiscard]] auto end() const noexcept { return seen_.end(); }
    [[nodiscard]] const seen& operator[](std::size_t i) const noexcept { return seen_[i]; }
    [[nodiscard]] std::uint32_t front() const noexcept { return seen_.front().what; }

private:
    std::vector<seen> seen_;
};

/// The next nodes on a ring, when its points are passed from the last one to the first.
class next_nodes {
public:
    next_nodes(const topology& where, std::size_t copies)
        : where_(&where),
          copies_(copies),
          nodes_(where.nodes_in.size()),
          racks_(where.racks_in.size()) {}

    void pass(std::uint32_t position) {
        ++time_;
        const std::uint32_t rack = where_->rack_of[position], zone = where_->zone_of[position];
        nodes_[rack].see(position, time_, copies_);
        racks_[zone].see(rack, time_, copies_);
        zones_.see(zone, time_, copies_);
    }

    /// What `spread` would choose among all nodes. The result is valid until the next call.
    const std::vector<std::uint32_t>& list() {
        list_.clear();
        // The usual cases: each copy in another zone; or one zone, and each in another rack, or all in one.
        if (zones_.size() == copies_) {
            for (const auto& zone : zones_)
                list_.emplace_back(nodes_[racks_[zone.what].front()].front());
        } else if (zones_.size() == 1 && racks_[zones_.front()].size() == copies_) {
            for (const auto& rack : racks_[zones_.front()])
                list_.emplace_back(nodes_[rack.what].front());
        } else if (zones_.size() == 1 && racks_[zones_.front()].size() == 1) {
            for (const auto& n : nodes_[racks_[zones_.front()].front()]) list_.emplace_back(n.what);
        } else {
            spread_all();
        }
        return list_;
    }

private:
    // What `spread` does, but only of the nodes that can be in the list: the first few of each zone.
    void spread_all() {
        ranks_.clear();
        const std::size_t most = copies_ - zones_.size() + 1;  // since each zone has one
        for (const auto& zone : zones_) {
            const std::size_t begin = ranks_.size();
            for (std::size_t in_rack = 0; ranks_.size() - begin < most; ++in_rack) {
                const std::size_t round = ranks_.size();
                for (const auto& rack : racks_[zone.what]) {
                    if (in_rack == 0 && ranks_.size() - begin == most) break;  // they are in order
                    if (const latest& nodes = nodes_[rack.what]; in_rack < nodes.size())
                        ranks_.push_back({.in_rack = in_rack,
                                          .in_order = time_ - nodes[in_rack].when,
                                          .n = nodes[in_rack].what});
                }
                if (ranks_.size() == round) break;
                std::sort(ranks_.begin() + static_cast<std::ptrdiff_t>(round), ranks_.end());
            }
            for (std::size_t i = begin; i < ranks_.size(); ++i) ranks_[i].in_zone = i - begin;
        }
        std::ranges::sort(ranks_);
        for (std::size_t i = 0; i < copies_; ++i) list_.emplace_back(ranks_[i].n);
    }

    const topology* where_;
    std::size_t copies_;
    std::uint64_t time_ = 0;
    std::vector<latest> nodes_;  // by rack
    std::vector<latest> racks_;  // by zone
    latest zones_;
    std::vector<rank> ranks_;
    std::vector<std::uint32_t> list_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement::detail
