// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a change of members finds out that a node which it adds cannot take part.
//
// The configuration does not show that. A node of another cluster would be listed and never count, and a voter with a lost
// disk counts already. So the call probes each added node, from before the change until its end.

#include <algorithm>
#include <cstdint>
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
    /// Returns whether a member has shown a disk since the first probe, and otherwise asks it.
    ///
    /// The response to a probe does not say when it was asked for, so it may be a late one from before the disk was lost.
    /// A report does. A node of 0.3.0 sends none, and is believed if it still responds after an election timeout.
    template <class Raft>
    [[nodiscard]] bool confirm_disk(Raft& raft, const member_change& c, std::uint64_t disk,
                                    steady_time now, typename Raft::output& out) {
        if (!is_probed(raft, c)) return true;
        const auto* const report = raft.report_of(c.node);
        if (report != nullptr && report->asked_at >= since_ && report->disk == disk) return true;
        const steady_time settled_at = saturating_add(since_, raft.options_.election_timeout);
        if (raft.sightings_.of(c.node).at >= settled_at) return true;
        if (now < inquire_at_) return false;
        inquire_at_ = saturating_add(now, raft.options_.heartbeat_interval / 2);
        raft.inquire(c.node, now, out);
        return false;
    }

private:
    [[nodiscard]] static bool is_probed(const auto& raft, const member_change& c) {
        return c.what != change_kind::remove && c.node != raft.identity_.name;
    }

    steady_time since_ = steady_time::max();  // the first probe
    steady_time probe_at_ = steady_time::min();
    steady_time inquire_at_ = steady_time::min();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
