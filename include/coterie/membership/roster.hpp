// SPDX-License-Identifier: BSL-1.0
#pragma once

// The members that count in a split-brain decision. The member list of SWIM differs from node to node, and two sides
// that count different members can both win. So the nodes of split_brain_resolver.hpp agree on each change of a roster.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/fields.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// A process that the cluster has admitted. A restarted node is another process, and must be admitted again.
struct roster_member {
    std::string name;
    std::uint32_t process = 0;    ///< as in its `member_profile`
    std::uint64_t roles = 0;      ///< from its `resolver_options`
    std::uint64_t up_number = 0;  ///< the epoch that admitted it
    /// From its `resolver_options`. The others wait this long for it to stop, whatever their own options say.
    std::chrono::nanoseconds stop_after{};
    bool is_down = false;  ///< it has lost and counts no more, but may still be running
    COTERIE_FIELDS(name, process, roles, up_number, stop_after, is_down)

    friend bool operator==(const roster_member&, const roster_member&) = default;
};

/// One version of the agreed members. All nodes of a cluster that have the same epoch have the same roster.
struct roster {
    std::uint64_t cluster = 0;  ///< drawn when the cluster is founded
    std::uint64_t epoch = 0;    ///< grows by one with each change; 0: this node has no roster yet
    std::vector<roster_member> members{};  ///< the oldest first; each name once
    COTERIE_FIELDS(cluster, epoch, members)

    /// Returns the member of that name, or null. Complexity: linear.
    [[nodiscard]] const roster_member* find(std::string_view name) const noexcept {
        const auto found = std::ranges::find(members, name, &roster_member::name);
        return found == members.end() ? nullptr : &*found;
    }
    /// Returns the member that is the same process as `other`, or null. Complexity: linear.
    [[nodiscard]] const roster_member* find(const roster_member& other) const noexcept {
        const roster_member* const found = find(other.name);
        return found != nullptr && found->process == other.process ? found : nullptr;
    }

    friend bool operator==(const roster&, const roster&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
