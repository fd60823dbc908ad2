// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a Raft node has lately seen of other nodes outside of replication: their responses to its vote requests and probes, and the
// messages that it has refused. That tells a node which is down from one which runs with the wrong disk. No vote and no
// commit depends on it.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include <coterie/consensus/configuration.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// The last such message of a node.
struct sighting {
    steady_time at = steady_time::min();
    std::uint64_t disk = 0;
    bool is_foreign = false;        // One of the two nodes has refused the other's cluster.
    bool has_granted_vote = false;  // Then its log is not ahead of this node's.
};

/// It keeps only members and probed nodes, so that unknown senders cannot fill it.
class sightings {
public:
    [[nodiscard]] bool is_watched(const std::string& node) const { return all_.contains(node); }
    [[nodiscard]] sighting of(const std::string& node) const {
        const auto found = all_.find(node);
        return found == all_.end() ? sighting() : found->second;
    }
    sighting& watch(const std::string& node) {
        // Nodes may come and go for years. Those that still matter are seen again within an election timeout.
        if (all_.size() >= 4 * max_members && !is_watched(node)) all_.clear();
        return all_[node];
    }

private:
    std::map<std::string, sighting, std::less<>> all_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
