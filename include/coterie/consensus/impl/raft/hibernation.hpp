// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the nodes of a `basic_raft` (consensus/basic_raft.hpp) fall silent while nobody needs them, if `hibernate_after`
// is set. consensus/raft.hpp includes this header.
//
// A leader without work offers to hibernate in its heartbeats. A follower that has all entries agrees, and no longer
// waits for the leader. When all have agreed, the leader sends nothing more. Any request wakes a node. A leader then
// sends heartbeats again. A follower waits for them, and starts an election if there are none. A
// node that cannot be elected wakes the voters instead.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// Whoever has offered it for a while, and has heard from all since then, says no more.
template <replicable C, class E>
void basic_raft<C, E>::take_agreement(std::size_t peer, const message& m, steady_time now,
                                      output& out) {
    if (!m.yes || offered_in_ == 0 || m.number < offered_in_) return;
    agreed_.insert(static_cast<unsigned>(peer));
    if (agreed_.size() + 1 < peers_.size()) return;
    // No later tick would do what is left to do.
    change_by_itself(now, out);
    if (offered_in_ == 0 || !may_hibernate(last_index(), now)) return;
    is_hibernating_ = true;
    heartbeat_at_ = steady_time::max();
}

template <replicable C, class E>
void basic_raft<C, E>::end_hibernation(steady_time now, output& out) {
    is_hibernating_ = false;
    if (role_ != raft_role::leader) return wait_for_leader(now);
    quorum_at_ = now;  // nobody was asked
    for (peer_progress& p : peers_) {
        p.heard_at = p.moved_at = now;
        p.was_heard = false;
    }
    proving_ = {};
    send_heartbeats(now, out);
}

// A pre-vote for an empty log in the current term wakes its receiver, and nobody grants it.
template <replicable C, class E>
void basic_raft<C, E>::wake_voters(output& out) {
    // Any other node that was removed learns that from the responses, and the cluster's id if it has none.
    if (is_removed()) return;
    // Members of 0.3.0 never tell it, so it backs off and lets them hibernate.
    if (self_ == nobody && cluster_id_ != 0 && !std::has_single_bit(++timeouts_outside_)) return;
    for (std::size_t i = 0; i < peers_.size(); ++i)
        if (i != self_ && !peers_[i].is_learner)
            (void)send(peers_[i].name, raft_kind::pre_vote, out);
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool detail::raft_state::may_hibernate(std::uint64_t last,
                                                           steady_time now) const noexcept {
    const auto has_all = [&](const peer_progress& p) {
        return p.match == last && (p.told == last || p.name == identity_.name);
    };
    return options_.hibernate_after.count() > 0 &&
           now >= saturating_add(active_at_, options_.hibernate_after) && applied_ == last &&
           reads_.empty() && successor_.empty() &&
           std::all_of(peers_.begin(), peers_.end(), has_all);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
