// SPDX-License-Identifier: BSL-1.0
#pragma once

// Which changes of the roster `split_brain_resolver` proposes, and what it does with those that are chosen. A loser goes
// in two steps. It is marked as down, and is dropped when it has had the time to stop.

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/membership/basic_split_brain_resolver.hpp>
#include <coterie/membership/cluster_view.hpp>
#include <coterie/membership/detail/side_rule.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/roster.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

// Returns what SWIM knows of that process. SWIM may know another process of the same name instead.
inline std::optional<member> split_brain_resolver::find_process(const roster_member& m) const {
    const std::optional<member> known = members().find(m.name);
    if (!known.has_value() || known->profile().process != m.process) return std::nullopt;
    return known;
}

inline void split_brain_resolver::watch_failures(steady_time now) {
    detail::name_set reachable;
    detail::name_set failed;
    for (const roster_member& m : roster_.members) {
        if (m.is_down) continue;
        const std::optional<member> known = find_process(m);
        (known.has_value() && is_up(known->state()) ? reachable : failed).insert(m.name);
    }
    if (failed == failed_) return;
    failed_ = std::move(failed);
    const std::vector<cluster_member> view = detail::view_of(roster_, reachable);
    waiting_.changed({.members = view}, now);
}

inline roster split_brain_resolver::wanted_roster(steady_time now) {
    membership::roster wanted = roster_;
    std::erase_if(wanted.members, [&](const roster_member& m) {
        const auto stopped = stopped_by_.find(m.name);
        return stopped != stopped_by_.end() && now >= stopped->second;
    });
    const bool has_lease = holds_lease(now);
    for (roster_member& m : wanted.members) {
        // The lease runs out too soon to wait for SWIM.
        const bool has_failed = has_lease || (may_remove_ && failed_.contains(m.name));
        if (has_failed && !last_round_.present.contains(m.name)) m.is_down = true;
    }
    // A restarted node waits until its earlier process is dropped, so that each name stands for one process.
    detail::name_set side = last_round_.present;
    for (const auto& [name, joiner] : last_round_.joiners) {
        if (roster_.find(name) != nullptr || !rule_.has_room(wanted, joiner)) continue;
        wanted.members.push_back(joiner);
        wanted.members.back().up_number = roster_.epoch + 1;
        side.insert(name);
    }
    // A change must not turn this side into a loser.
    if (!rule_.survives(wanted, side)) return roster_;
    return wanted;
}

inline void split_brain_resolver::propose_if_due(steady_time now, output& out) {
    // A joiner may have withdrawn or restarted since its response. It would be a failed member from the start.
    // An admission that this node has accepted must finish all the same.
    std::erase_if(last_round_.joiners, [this](const auto& joiner) {
        if (next_.vote.value.find(joiner.second) != nullptr) return false;
        const std::optional<member> known = find_process(joiner.second);
        return !known.has_value() || known->state() == member_state::left;
    });
    // A node that cannot succeed would only disturb the attempts of others.
    detail::name_set side = last_round_.present;
    if (!has_roster()) {
        for (const auto& joiner : last_round_.joiners) side.insert(joiner.first);
    }
    if (!is_quorum(side, now)) return;
    membership::roster wanted = wanted_roster(now);
    // An older cluster raises its epoch until the other one yields.
    if (next_.rounds_outranked > 0 && last_round_.is_rival_younger) return propose(wanted, out);
    // Right after a heal, the other cluster may be about to stop. Three responses span a whole round.
    if (next_.rounds_outranked >= 3) return propose({.cluster = roster_.cluster}, out);
    // Nodes that have accepted a change confirm nobody until the next epoch, even if its proposer has crashed.
    if (wanted != roster_ || last_round_.has_unfinished_change) propose(std::move(wanted), out);
}

inline void split_brain_resolver::remove_from_swim(const roster_member& m, steady_time now) {
    if (!find_process(m).has_value()) return;
    const bool is_known = swim_.remove(m.name, now, swim_out_).has_value();
    COTERIE_ASSERT(is_known);
}

inline void split_brain_resolver::learn(const membership::roster& chosen, steady_time now,
                                        output& out) {
    if (chosen.epoch <= roster_.epoch || (has_roster() && chosen.cluster != roster_.cluster))
        return;
    const roster_member* const own = chosen.find(self_);
    if (own != nullptr && !own->is_down) {
        adopt(chosen, now, out);
    } else if (state_ == resolver_state::leaving && has_roster()) {
        if (!leave_.chosen.has_value()) leave_.chosen = chosen;
    } else if (own != nullptr || has_roster()) {
        tell_to_stop(out, /*has_yielded=*/chosen.members.empty());
        const bool has_asked = state_ == resolver_state::leaving;
        stop(has_asked ? resolver_state::left : resolver_state::removed, now, out);
    } else {
        // This node is not admitted yet. A vote to found a cluster must not outlive that cluster, or a later attempt
        // would choose its dead members again.
        may_found_at_ = saturating_add(now, self_.stop_after);
        next_ = {};
        if (state_ == resolver_state::leaving) leave_.in_sight = chosen;
    }
}

inline void split_brain_resolver::adopt(const membership::roster& chosen, steady_time now,
                                        output& out) {
    if (!has_roster()) stop_at_ = saturating_add(now, self_.stop_after);
    const membership::roster before = std::exchange(roster_, chosen);
    event removed{.what = resolver_event_kind::removed};
    for (const roster_member& m : before.members) {
        if (roster_.find(m) != nullptr) continue;
        removed.members.push_back(m.name);
        stopped_by_.erase(m.name);
        remove_from_swim(m, now);
        // A member that leaves waits for this acknowledgement.
        if (!m.is_down) send_roster(m.name, roster_, now, out);
    }
    event admitted{.what = resolver_event_kind::admitted};
    for (const roster_member& m : roster_.members) {
        if (before.find(m) == nullptr) admitted.members.push_back(m.name);
        if (!m.is_down) continue;
        // The extra quarter covers a loser whose clock is slower than this one, and its time to end the process.
        stopped_by_.try_emplace(m.name, saturating_add(now, m.stop_after + m.stop_after / 4));
        remove_from_swim(m, now);
    }
    if (!removed.members.empty()) out.events.push_back({std::move(removed)});
    if (!admitted.members.empty()) out.events.push_back({std::move(admitted)});
    next_ = {};
    watch_failures(now);
    begin_round(now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
