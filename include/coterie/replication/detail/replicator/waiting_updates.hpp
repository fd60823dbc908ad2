// SPDX-License-Identifier: BSL-1.0
#pragma once

// The updates of a replicator that wait for acknowledgements of peers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::replication::detail {

class waiting_updates {
public:
    /// The position of an update that has not left this node yet.
    static constexpr std::uint64_t unpublished = ~std::uint64_t{0};

    [[nodiscard]] std::size_t size() const noexcept { return positions_.size(); }

    /// Lets an update wait until so many peers have confirmed a position. Requires: later updates have no earlier one.
    void add(std::size_t peers, std::uint64_t update, std::uint64_t position) {
        positions_[{peers, update}] = position;
    }
    /// Lets an update wait for no peer, if it is still there.
    void lower_to_none(std::uint64_t update) {
        for (auto group = positions_.begin(); group != positions_.end();) {
            const std::size_t peers = group->first.first;
            if (positions_.erase({peers, update}) > 0) return add(0, update, 0);
            group = positions_.lower_bound({peers + 1, 0});
        }
    }
    /// Gives the unpublished updates their position.
    void publish_at(std::uint64_t position) noexcept {
        for (auto& entry : positions_) entry.second = std::min(entry.second, position);
    }

    /// Calls `done(update, peers)` for each that enough peers have. `confirmed` has their positions, the largest first.
    template <class Done>
    void release(std::span<const std::uint64_t> confirmed, const Done& done) {
        for (auto at = positions_.begin(); at != positions_.end();) {
            const auto [peers, update] = at->first;
            if (peers > confirmed.size()) return;
            if (peers == 0 || at->second <= confirmed[peers - 1]) {
                at = positions_.erase(at);
                done(update, peers);
            } else {
                at = positions_.lower_bound({peers + 1, 0});
            }
        }
    }

private:
    // The key is the number of peers, and then that of the update. So each group completes from its front.
    std::map<std::pair<std::size_t, std::uint64_t>, std::uint64_t> positions_;
};

}  // namespace coterie::inline v0::replication::detail
