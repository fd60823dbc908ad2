// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` takes part in a graceful stop, and when it is ready. consensus/raft.hpp includes this header.

#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

template <replicable C, class E>
std::string basic_raft<C, E>::continue_stop(const stop_progress& stop, steady_time now,
                                            output& out) {
    if (stop.stage == stop_stage::departing) return {};
    if (stop.stage == stop_stage::finishing) {
        // The others can commit a removal without this node, or while its entry is still in flight.
        const bool awaits_removal =
            stop.is_leaving && role_ != raft_role::leader && is_still_member();
        if (!is_stopping()) {
            stopping_.patient_until = saturating_add(now, options_.election_timeout);
            stopping_.last_entry = last_index();
            stopping_.began = now;
            if (awaits_removal) wake_voters(out);
        }
        if (awaits_removal && (is_recent(stopping_.began, now) || expects_progress(now)))
            return "no member has told this node of its removal";
        if (is_removed() || !expects_progress(now)) return {};
        return commit_ < stopping_.last_entry ? "entries are not committed" : "";
    }

    if (!std::exchange(stopping_.declines_to_lead, true)) {
        stopping_.patient_until = saturating_add(now, options_.election_timeout);
        if (role_ == raft_role::pre_candidate) follow(term_, {}, now, out);
        if (role_ == raft_role::leader) {
            // A voter may have stopped since the last heartbeat.
            wake(now, out);
            for (peer_progress& p : peers_) p.was_heard = false;
            send_heartbeats(now, out);
        }
    }
    if (role_ == raft_role::leader) return seek_successor(now, out);
    // The next leader may need this node for its quorum. A candidate that wins has to hand over in turn.
    const bool is_electing = !vote_.empty() && term_of(commit_) != term_;
    return is_electing && expects_progress(now) ? "an election is in progress" : "";
}

// Asks one voter after another, because one that is stopping too ignores the request.
template <replicable C, class E>
std::string basic_raft<C, E>::seek_successor(steady_time now, output& out) {
    if (!successor_.empty() && is_recent(stopping_.asked_at, now))
        return successor_ + " has not taken over the leadership";
    successor_.clear();

    const auto rank = [&](std::size_t i) {
        return std::tuple(peers_[i].match, peers_[i].was_heard, peers_[i].offer.priority);
    };
    std::size_t best = nobody;
    for (unsigned i = 0; i < peers_.size(); ++i) {
        if (i == self_ || peers_[i].is_learner || stopping_.asked.contains(i)) continue;
        if (is_recent(peers_[i].heard_at, now) && (best == nobody || rank(i) > rank(best)))
            best = i;
    }
    if (best == nobody) return {};
    if (peers_[best].was_heard) {
        stopping_.asked.insert(static_cast<unsigned>(best));
        stopping_.asked_at = now;
        std::ignore = transfer_to(peers_[best].name, now, out);
    }
    return peers_[best].name + " has not taken over the leadership";
}

template <replicable C, class E>
std::string basic_raft<C, E>::why_not_ready(steady_time since, steady_time now, output& out) {
    const std::optional<wait_cause> fault = own_fault(now);
    if (fault == wait_cause::removed) return describe(raft_errc::removed);
    if (fault == wait_cause::lost_disk)
        return "this node has lost its disk; remove it and add it again";
    if (last_index() == 0 && !leader_.empty())
        return "no entry has come from " + leader_ + ": this node is new, or has lost its disk";
    if (fault == wait_cause::not_member || !members_.contains(identity_.name))
        return "this node is not a member yet, or was removed";
    if (arriving_.is_installed) return "the stored snapshot is not loaded";

    if (probe_.proven_at < since && probe_.read == 0) {
        // A sole voter confirms the read before `read` returns its number.
        probe_.read = last_read_ + 1;
        probe_.began = now;
        if (!read(now, out).has_value()) probe_.read = 0;
    }
    if (probe_.proven_at >= since) return {};
    if (refuses_leader()) return to_string(waits(now).front());
    if (leader_.empty()) return why_no_leader(now);
    if (applied_ < commit_) return "committed entries are not applied";
    if (role_ == raft_role::leader) return "no quorum has confirmed this leader";
    return "this node has not caught up with the leader " + leader_;
}

template <replicable C, class E>
std::string basic_raft<C, E>::why_no_leader(steady_time now) const {
    std::string text = "no leader is known";
    for (const peer_wait& wait : waits(now)) {
        if (wait.cause == wait_cause::founder)
            return "the first voter " + wait.peer + " has not responded";
        text += "; " + to_string(wait);
    }
    return text;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
