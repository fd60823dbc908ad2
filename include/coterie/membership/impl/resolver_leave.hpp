// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a node of `split_brain_resolver` leaves. The others may be no quorum of the old roster without it. So it proposes a
// roster without itself, and stays until a surviving side of that roster has adopted it.
//
// A node that is not admitted yet withdraws in its roll calls. If it is admitted all the same, it leaves as a member.

#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/membership/basic_split_brain_resolver.hpp>
#include <coterie/membership/detail/side_rule.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/roster.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

inline void split_brain_resolver::leave(steady_time now, output& out) {
    stop_if_late(now, out);
    if (state_ < resolver_state::leaving) {
        state_ = resolver_state::leaving;
        leave_.began = now;
        if (!has_roster()) stop_at_ = members().count_up() > 1 ? now + time_to_withdraw : now;
        begin_round(now, out);
        stop_if_late(now, out);
    }
    finish_call(now, out);
}

inline std::string split_brain_resolver::continue_stop(const stop_progress& progress,
                                                       steady_time now, output& out) {
    if (progress.stage != stop_stage::departing) return {};
    // The others take over at once after a leave. A program that only stops its host may still be at work.
    if (state_ < resolver_state::leaving) {
        if (!progress.is_leaving) return {};
        tell_to_stop(out);
    }
    leave(now, out);
    if (!is_stopped()) return "waits to leave the roster" + describe_absent();
    std::string awaited = swim_.continue_stop(progress, now, swim_out_);
    finish_call(now, out);
    return awaited;
}

inline void split_brain_resolver::take_withdrawal(const roster_member& joiner, steady_time now) {
    remove_from_swim(joiner, now);
    // The first phase of a founding can stall for long, so the joiner does not wait for its end.
    if (!has_roster() && next_.vote.accepted.round == 0) next_.own.reset();
}

inline void split_brain_resolver::continue_leave(const std::string& from, const roster_message& m,
                                                 steady_time now, output& out) {
    const bool is_response = m.kind == roster_kind::present;
    if (!has_roster()) {
        // A change that is in flight may admit this node.
        const bool is_changing = (m.epoch == 0 ? m.accepted : m.number).round != 0;
        if (is_response && is_changing && now - leave_.began < self_.stop_after)
            stop_at_ = now + time_to_withdraw;
        return;
    }
    const membership::roster& newest = leave_.chosen.has_value() ? *leave_.chosen : roster_;
    if (is_response && m.epoch < newest.epoch && from != self_.name)
        send_roster(from, newest, now, out);
    if (!leave_.chosen.has_value()) {
        const bool is_busy = next_.own.has_value() || now < next_.busy_until;
        if (is_busy || !is_quorum(this_round_.confirming, now)) return;
        membership::roster rest = roster_;
        std::erase_if(rest.members, [&](const roster_member& r) { return r.name == self_.name; });
        if (rule_.survives(rest, this_round_.confirming)) propose(rest, out);
    } else if (m.cluster == newest.cluster) {
        if (m.epoch == newest.epoch) leave_.adopters.insert(from);
        if (m.epoch > newest.epoch || rule_.survives(newest, leave_.adopters))
            stop(resolver_state::left, now, out);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
