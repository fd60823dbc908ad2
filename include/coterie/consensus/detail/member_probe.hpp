// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a change of members finds out that a node which it adds cannot take part.
//
// The configuration does not show that. A node of another cluster would be listed and never count, and a voter with a lost
// disk counts already. So the call probes each added node, from before the change until its end.

#include <algorithm>
#include <span>

#include <coterie/consensus/configuration.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/peer_wait.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

class member_probe {
public:
    template <class Raft>
    void poll(Raft& raft, std::span<const member_change> changes, steady_time now,
              typename Raft::output& out) {
        // In an election, the response would count as a refused vote.
        if (raft.leader().empty() || raft.self_ == Raft::nobody || now < probe_at_) return;
        probe_at_ = saturating_add(now, raft.options_.heartbeat_interval / 2);
        since_ = std::min(since_, now);
        for (const member_change& c : changes)
            if (is_probed(raft, c)) raft.probe_node(c.node, out);
    }

    /// Returns whether the nodes have had their time to respond. A late message of a process that is gone cannot mislead then.
    [[nodiscard]] bool is_over(const auto& raft, steady_time now) const {
        return now >= saturating_add(since_, raft.options_.heartbeat_interval);
    }
    [[nodiscard]] bool is_silent(const auto& raft, const member_change& c) const {
        return is_probed(raft, c) && raft.sightings_.of(c.node).at < since_;
    }
    [[nodiscard]] bool shows(const auto& raft, const member_change& c, wait_cause fault) const {
        return is_probed(raft, c) && raft.fault_of(c.node, since_) == fault;
    }

private:
    [[nodiscard]] static bool is_probed(const auto& raft, const member_change& c) {
        return c.what != change_kind::remove && c.node != raft.identity_.name;
    }

    steady_time since_ = steady_time::max();  // the first probe
    steady_time probe_at_ = steady_time::min();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
