// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` knows what it waits for, and what is wrong with another node. consensus/raft.hpp includes this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/sightings.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/peer_wait.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// A pre-vote for the term 0 changes nothing at its receiver, and every release responds to it.
template <replicable C, class E>
void basic_raft<C, E>::probe_node(const std::string& node, output& out) {
    sightings_.watch(node);
    send(node, raft_kind::pre_vote, out).term = 0;
}

// Each vote that this node grants puts off its own election. Without PreVote it might then never ask who responds.
template <replicable C, class E>
void basic_raft<C, E>::canvass_if_overdue(steady_time now, output& out) {
    const steady_time last = std::max({started_at_, led_until_, canvassed_at_});
    if (disk_ == 0 || now < saturating_add(last, options_.election_timeout)) return;
    canvassed_at_ = now;
    for (const peer_progress& p : peers_)
        if (p.name != identity_.name && !p.is_learner) probe_node(p.name, out);
}

template <replicable C, class E>
void basic_raft<C, E>::note_sighting(const std::string& from, const message& m, steady_time now,
                                     bool is_foreign) {
    if (is_introduction(m) && m.yes) is_foreign = true;
    if (find(from) != nobody || sightings_.is_watched(from))
        sightings_.watch(from) = {.at = now,
                                  .disk = m.disk,
                                  .is_foreign = is_foreign,
                                  .has_granted_vote = is_vote_answer(m) && m.yes};
    if (is_introduction(m) && m.index != 0 && !is_foreign)
        known_as_ = {.at = now, .disk = m.number};
}

// Returns why a node that was seen at `since` or later can take no part.
template <replicable C, class E>
std::optional<wait_cause> basic_raft<C, E>::fault_of(const std::string& node,
                                                     steady_time since) const {
    const detail::sighting seen = sightings_.of(node);
    const std::size_t peer = find(node);
    // The node has replicated since then, so the message was a late one.
    const bool is_outdated =
        peer != nobody && peers_[peer].was_heard && peers_[peer].heard_at > seen.at;
    if (seen.at < since || is_outdated) return std::nullopt;
    if (seen.is_foreign) return wait_cause::other_cluster;
    const std::uint64_t known = detail::disk_number(latest_members(), node);
    if (known != 0 && seen.disk != 0 && seen.disk != known) return wait_cause::lost_disk;
    return std::nullopt;
}

// Returns what keeps this node itself out of its cluster. An empty node knows that only from the others' introductions.
template <replicable C, class E>
std::optional<wait_cause> basic_raft<C, E>::own_fault(steady_time now) const {
    if (is_removed()) return wait_cause::removed;
    const bool is_told = last_index() == 0 && known_as_.at >= lately(now);
    if (has_lost_disk() || (is_told && known_as_.disk != 0 && known_as_.disk != disk_))
        return wait_cause::lost_disk;
    // Only a leader that has added this node sends to it.
    if (leader_.empty() && (self_ == nobody || (is_told && known_as_.disk == 0)))
        return wait_cause::not_member;
    return std::nullopt;
}

template <replicable C, class E>
std::vector<peer_wait> basic_raft<C, E>::waits(steady_time now) const {
    if (const auto fault = own_fault(now)) return {{.peer = identity_.name, .cause = *fault}};
    if (refuses_leader()) return {{.peer = reverted_leader_, .cause = wait_cause::log_reverted}};

    const steady_time since = lately(now);
    const bool is_leading = role_ == raft_role::leader;
    // Only a voter that was asked can be silent.
    const bool lacks_quorum = is_leading ? !is_hibernating_ && quorum_at_ < since
                                         : leader_.empty() && canvassed_at_ >= since;
    const bool is_founding = needs_all_votes() && known_as_.at < since;
    std::vector<peer_wait> all;
    for (const peer_progress& p : peers_) {
        if (p.name == identity_.name) continue;
        const detail::sighting seen = sightings_.of(p.name);
        const bool is_silent = seen.at < since && (!p.was_heard || p.heard_at < since);
        std::optional<wait_cause> fault = fault_of(p.name, since);
        // A node that is behind would take a disk that was replaced long ago for a lost one.
        const bool may_be_behind = !is_leading && !seen.has_granted_vote;
        if (fault == wait_cause::lost_disk && may_be_behind) fault.reset();
        if (fault.has_value())
            all.push_back({.peer = p.name, .cause = *fault});
        else if (lacks_quorum && is_silent && !p.is_learner)
            all.push_back(
                {.peer = p.name, .cause = is_founding ? wait_cause::founder : wait_cause::quorum});
    }
    // All voters may run and still elect nobody, because this node refuses each candidate that lacks its lost entries.
    if (leader_.empty() && last_index() < lost_until_)
        all.push_back({.peer = identity_.name, .cause = wait_cause::lost_entries});
    if (is_leading || leader_.empty()) return all;

    // Heartbeats return the clock of this node's responses, so an old value shows that the leader does not hear it.
    const bool expects_echo = last_index() > 0 && !is_hibernating_ && started_at_ < since;
    if (expects_echo && fresh_clock_ < clock_value(since))
        all.push_back({.peer = leader_, .cause = wait_cause::leader});
    else if (last_index() < std::max<std::uint64_t>(fresh_commit_, 1))
        all.push_back({.peer = leader_, .cause = wait_cause::catching_up});
    return all;
}

// A status has no time. A node without a leader asks anew at each election timeout, so the last one stands in for it.
template <replicable C, class E>
std::vector<std::string> basic_raft<C, E>::awaited_voters() const {
    std::vector<std::string> names;
    if (!leader_.empty()) return names;
    for (const peer_wait& wait : waits(silent_since_))
        if (wait.cause == wait_cause::founder) names.push_back(wait.peer);
    return names;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
