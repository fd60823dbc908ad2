// SPDX-License-Identifier: BSL-1.0
#pragma once

// A split-brain strategy as a quorum system: any two sets of members that survive in one roster have a member in common.
// The type of the strategy is hidden, so that there is one class of resolver.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/membership/cluster_view.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/split_brain.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

using name_set = std::set<std::string, std::less<>>;

/// Returns the members of a roster that count, as a side sees them that reaches `side`. They point into the roster.
[[nodiscard]] inline std::vector<cluster_member> view_of(const roster& all, const name_set& side) {
    std::vector<cluster_member> view;
    view.reserve(all.members.size());
    for (const roster_member& m : all.members) {
        if (m.is_down) continue;
        view.push_back({.name = m.name,
                        .is_reachable = side.contains(m.name),
                        .up_number = m.up_number,
                        .roles = m.roles});
    }
    return view;
}

class side_rule {
public:
    template <split_brain_strategy Strategy>
    explicit side_rule(Strategy strategy) {
        if constexpr (std::same_as<Strategy, static_quorum>) {
            COTERIE_ASSERT(strategy.size > 0);
            quorum_ = strategy;
        }
        if constexpr (std::same_as<Strategy, lease_majority>) {
            strategy.has_lease = false;
            lease_ = strategy;
        }
        if constexpr (std::same_as<Strategy, keep_referee>) {
            // The strategy only points to the name.
            decide_ = [name = std::string(strategy.referee),
                       at_least = strategy.at_least](const cluster_view& view) {
                return keep_referee{.referee = name, .at_least = at_least}.decide(view);
            };
        } else {
            decide_ = [held = std::move(strategy)](const cluster_view& view) {
                return held.decide(view);
            };
        }
    }

    /// Returns whether a side survives by itself. With `lease_majority`, only the whole roster does.
    [[nodiscard]] bool survives(const roster& all, const name_set& side) {
        const std::vector<cluster_member> members = view_of(all, side);
        const cluster_view view{.members = members};
        return !view.is_split() || decide_(view) == decision::down_unreachable;
    }

    /// Returns false if the roster would be too large for its static quorum, so that any failure would stop all nodes.
    [[nodiscard]] bool has_room(const roster& all, const roster_member& newcomer) const {
        if (!quorum_.has_value()) return true;
        const std::uint64_t role = quorum_->role;
        const auto counts = [role](const roster_member& m) {
            return !m.is_down && (m.roles & role) == role;
        };
        const auto counted = static_cast<std::size_t>(std::ranges::count_if(all.members, counts));
        return !counts(newcomer) || (counted + 1) / 2 < quorum_->size;
    }

    /// Returns the strategy, if it is `lease_majority`.
    [[nodiscard]] const std::optional<lease_majority>& lease() const noexcept { return lease_; }

private:
    callback<decision(const cluster_view&)> decide_;
    std::optional<static_quorum> quorum_;
    std::optional<lease_majority> lease_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
