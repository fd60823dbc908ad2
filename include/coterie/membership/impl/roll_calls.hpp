// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `split_brain_resolver` finds out on which side it is. In each round it calls all nodes, and counts only those
// that respond to that call. When a surviving side has confirmed the roster, this node may run for `stop_after` from
// the beginning of the round.
//
// A node that has accepted a change confirms no more. The side that accepts a change has a member in common with each
// side that could confirm the old roster. So a loser's last confirmed round began before its removal was chosen.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/basic_split_brain_resolver.hpp>
#include <coterie/membership/cluster_view.hpp>
#include <coterie/membership/detail/resolver_message.hpp>
#include <coterie/membership/detail/side_rule.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/stable_after.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

// The members that count, and the nodes that may want to join.
inline detail::name_set split_brain_resolver::candidates() const {
    detail::name_set names;
    for (const roster_member& m : roster_.members) {
        if (!m.is_down) names.insert(m.name);
    }
    for (const member& m : members()) {
        if (is_up(m.state())) names.emplace(m.name());
    }
    // A founding that was accepted needs its founders to finish, also those that have withdrawn since.
    if (!has_roster()) {
        for (const roster_member& m : next_.vote.value.members) names.insert(m.name);
        // A withdrawal must also reach the members that SWIM has not reported yet.
        for (const roster_member& m : leave_.in_sight.members) names.insert(m.name);
    }
    return names;
}

inline std::string split_brain_resolver::describe_absent() const {
    for (const roster_member& m : roster_.members) {
        if (!m.is_down && !this_round_.present.contains(m.name)) return ", and for " + m.name;
    }
    return {};
}

inline void split_brain_resolver::begin_round(steady_time now, output& out) {
    this_round_ = {};
    round_ = random_();
    round_began_ = now;
    // All nodes begin a round with a new epoch. They must not all propose the next change at the same moment.
    const auto spread = static_cast<std::uint64_t>(round_length().count() / 8);
    round_ends_ =
        saturating_add(now, round_length() - nanoseconds(uniform_below(random_, spread + 1)));
    repeat_requests(now, out);
}

inline void split_brain_resolver::repeat_requests(steady_time now, output& out) {
    // A node that leaves has little time, and hears of a roster that it has missed only by asking again.
    const bool is_leaving = state_ == resolver_state::leaving;
    const nanoseconds soon = std::chrono::milliseconds(10) +
                             std::min<nanoseconds>((now - round_began_) / 8, time_to_withdraw / 8);
    repeat_at_ = saturating_add(now, is_leaving ? soon : round_length() / 4 + nanoseconds(1));
    roster_message call{.kind = roster_kind::roll_call, .round = round_};
    if (is_leaving && !has_roster()) call.value.members = {self_};
    for (const std::string& name : candidates()) {
        const bool has_responded =
            this_round_.confirming.contains(name) || this_round_.joiners.contains(name);
        if (is_leaving || !has_responded) send(name, call, out);
    }
    ask_for_votes(out);
}

inline void split_brain_resolver::take_presence(const std::string& from, const roster_message& m,
                                                output& out) {
    if (m.round != round_ || m.value.members.size() != 1) return;
    const roster_member& sender = m.value.members.front();
    if (sender.name != from) return;
    // Even a member of the roster is lost to this cluster if another one has admitted it first.
    if (m.epoch != 0 && m.cluster != roster_.cluster) return take_rival(from, m, out);
    const bool is_same_epoch = m.cluster == roster_.cluster && m.epoch == roster_.epoch;
    if (is_same_epoch) next_.highest_round = std::max(next_.highest_round, m.number.round);
    if (roster_.find(sender) == nullptr) {
        if (m.epoch == 0 && find_process(sender).has_value()) this_round_.joiners[from] = sender;
        return;
    }
    this_round_.present.insert(from);
    if (!is_same_epoch) return;
    if (m.accepted.round != 0) {
        this_round_.has_unfinished_change = true;
        return;
    }
    this_round_.confirming.insert(from);
    const steady_time renewed = saturating_add(round_began_, self_.stop_after);
    const bool is_confirmed_already = stop_at_ == renewed && state_ != resolver_state::joining;
    if (is_confirmed_already) return;
    if (!m.holds_lease && !rule_.survives(roster_, this_round_.confirming)) return;
    stop_at_ = renewed;
    if (state_ != resolver_state::joining) return;
    state_ = resolver_state::active;
    out.events.push_back({event{.what = resolver_event_kind::activated}});
}

// A cluster yields to one of a higher rank by choosing an empty roster. That choice ends the epoch whose rank was
// compared, so two clusters never yield to each other.
inline void split_brain_resolver::take_rival(const std::string& from, const roster_message& m,
                                             output& out) {
    if (!has_roster() || detail::rank_of(m) < detail::rank_of(roster_)) return;
    // A roll call without an epoch asks for the roster.
    if (m.accepted.round == 0 && this_round_.rivals.emplace(from, detail::rank_of(m)).second)
        out.messages.push_back({.to = from, .message = {roster_message{}}});
}

inline void split_brain_resolver::take_age(const roster_message& m, steady_time now) {
    if (!has_roster()) return;
    const nanoseconds age = std::chrono::seconds(std::min<std::uint64_t>(m.round, INT32_MAX));
    if (m.value.cluster == roster_.cluster) {
        founded_at_ = std::min(founded_at_, now - age);
    } else if (detail::rank_of(m.value) > detail::rank_of(this_round_.rival)) {
        this_round_.rival = m.value;
        // The extra quarter covers the rates of the clocks. Otherwise each could take itself for the older one.
        this_round_.is_rival_younger = m.round != 0 && founded_at_ < now - age - age / 4;
    }
}

inline bool split_brain_resolver::is_outranked() {
    detail::name_set side;
    for (const auto& [name, rank] : last_round_.rivals) {
        if (rank == detail::rank_of(last_round_.rival)) side.insert(name);
    }
    return !side.empty() && rule_.survives(last_round_.rival, side);
}

inline void split_brain_resolver::end_round(steady_time now, output& out) {
    last_round_ = std::move(this_round_);
    next_.rounds_outranked = is_outranked() ? next_.rounds_outranked + 1 : 0;
    // A view that never becomes stable needs no `down_all` here, because the decision rests on the roll call.
    if (waiting_.take(now) != split_step::wait) {
        may_remove_ = true;
    } else if (waiting_.next_deadline().has_value()) {
        may_remove_ = false;
    }
    // A node that leaves would keep the lease from those that stay.
    if (state_ != resolver_state::leaving) ask_for_lease(now, out);
    const bool is_idle = now >= next_.busy_until;
    if (is_idle) next_.own.reset();
    begin_round(now, out);
    if (is_idle) propose_if_due(now, out);
}

// The rounds of two nodes are up to one round apart. The larger side asks two rounds earlier, and so comes first. The
// smaller side still has a round to remove the others before its nodes must stop.
inline void split_brain_resolver::ask_for_lease(steady_time now, output& out) {
    const std::optional<lease_majority>& lease = rule_.lease();
    if (!lease.has_value() || !has_roster()) return;
    const std::vector<cluster_member> view = detail::view_of(roster_, last_round_.present);
    const cluster_view side{.members = view};
    const int rounds_left = lease->asks_at_once(side) ? 5 : 3;
    if (!side.is_split() || stop_at_ - now > rounds_left * round_length()) return;
    out.events.push_back({event{.what = resolver_event_kind::lease_wanted,
                                .lease = {.asked_at = now, .hold_for = time_to_hold_lease()}}});
}

// The holder confirms and removes members for half of its `stop_after`, and they may then run for all of theirs. The
// rest is a margin for the rates of the clocks.
inline std::chrono::nanoseconds split_brain_resolver::time_to_hold_lease() const noexcept {
    nanoseconds longest = self_.stop_after;
    for (const roster_member& m : roster_.members) longest = std::max(longest, m.stop_after);
    return 2 * longest;
}

// A member with a longer `stop_after` may have been admitted since the request.
inline bool split_brain_resolver::holds_lease(steady_time now) const noexcept {
    return granted_.has_value() && now < saturating_add(granted_->asked_at, self_.stop_after / 2) &&
           granted_->hold_for >= time_to_hold_lease();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
