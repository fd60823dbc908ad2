// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` moves the leadership to the voter with the highest priority. consensus/raft.hpp includes this header.
//
// Elections ignore priorities. A follower that has one offers to lead, and the leader hands over after a probation in
// which that follower has kept up. Each node states only its own priority, so two nodes never prefer each other.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

template <replicable C, class E>
void basic_raft<C, E>::offer_to_lead(steady_time now, output& out) {
    if (options_.priority == 0 || now < offer_at_ || is_stopping() || !may_campaign()) return;
    offer_at_ = saturating_add(now, options_.heartbeat_interval / 2);
    send_notice(leader_, make_notice(notice_kind::offer), out);
}

// A good follower can be a bad leader, as in a crash loop. So each term counts against its leader until one has lasted.
template <replicable C, class E>
void basic_raft<C, E>::watch_leader(steady_time now) {
    constexpr int lasting_timeouts = 60;
    const std::size_t peer = find(leader_);
    if (peer == nobody) return;
    if (watched_term_ != term_) {
        watched_term_ = term_;
        term_lasts_at_ = saturating_add(now, lasting_timeouts * options_.election_timeout);
        ++peers_[peer].short_terms;
    }
    if (now >= term_lasts_at_) peers_[peer].short_terms = 0;
}

template <replicable C, class E>
void basic_raft<C, E>::take_offer(std::size_t peer, const notice& n, steady_time now, output& out) {
    constexpr std::uint64_t most_doublings = 10;
    const nanoseconds shortest_probation = 3 * options_.election_timeout;
    const auto is_offering = [&](const peer_progress& p) {
        return now < saturating_add(p.offer.heard_at, options_.election_timeout) && !p.is_learner;
    };

    // A follower keeps up if it has stored and applied what was committed half an election timeout ago, or later.
    peer_progress& p = peers_[peer];
    detail::leadership_offer& offer = p.offer;
    const bool is_steady = is_offering(p) && n.start == offer.start && p.new_disk == 0;
    const bool has_caught_up = std::min(p.match, n.applied) >= offer.target;
    const bool is_late = now >= saturating_add(offer.target_at, options_.election_timeout / 2);
    if (!is_steady || (is_late && !has_caught_up)) {
        offer.due_at = steady_time::max();
    } else if (has_caught_up) {
        const int factor = 1 << std::min(p.short_terms, most_doublings);
        offer.due_at = std::min(offer.due_at, saturating_add(now, factor * shortest_probation));
    }
    if (has_caught_up) {
        offer.target = commit_;
        offer.target_at = now;
    }
    offer.priority = n.priority;
    offer.start = n.start;
    offer.heard_at = now;

    if (offer.priority <= options_.priority) return;
    wake(now, out);
    if (now < offer.due_at || !has_caught_up || !check_change().has_value()) return;
    const auto is_better = [&](const peer_progress& other) {
        return other.offer.priority > offer.priority && is_offering(other) &&
               other.offer.due_at <= saturating_add(now, shortest_probation);
    };
    if (std::any_of(peers_.begin(), peers_.end(), is_better)) return;

    // With flexible quorums a leader can commit while too few voters are up to elect another one.
    quorum::node_set up;
    for (unsigned i = 0; i < peers_.size(); ++i)
        if (i == self_ || is_recent(peers_[i].heard_at, now)) up.insert(i);
    if (quorums_.votes(up, {}) != vote_result::won) return;

    // If the transfer fails, no term of that node would count against it.
    ++p.short_terms;
    offer.due_at = steady_time::max();
    std::ignore = transfer_to(p.name, now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
