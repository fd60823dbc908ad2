// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` becomes a follower, and what it has promised its leader.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// Nobody leads, or this node follows somebody, in this term or in a later one. A follower that only hears of a new term
// goes on to wait as before: else one that cannot win, and asks first each time, would keep those from asking who can.
template <replicable C, class E>
void basic_raft<C, E>::follow(std::uint64_t term, const std::string& leader, steady_time now,
                              output& out) {
    COTERIE_ASSERT(term >= term_);
    const bool is_new_term = term != term_;
    if (is_new_term) verified_ = 0;
    if (is_new_term || role_ == raft_role::leader) fail_reads(out);
    if (is_new_term) vote_.clear();
    term_ = term;
    if (is_new_term) save_ballot(out);
    successor_.clear();
    const raft_role was = std::exchange(role_, raft_role::follower);
    if (was == raft_role::leader && members_from(applied_ + 1) != nullptr) use_members(now);
    set_leader(leader, out);
    if (was != raft_role::follower || !leader.empty()) wait_for_leader(now);
}

template <replicable C, class E>
void basic_raft<C, E>::hear_leader(const std::string& from, steady_time now, output& out) {
    if (role_ != raft_role::follower) follow(term_, from, now, out);
    if (leader_.empty()) set_leader(from, out);
    skipped_terms_ = 0;
    if (is_hibernating_) wait_for_leader(now);
    restart_timers(now);
    if (stored_promise_ > own_promise() && now >= saturating_add(started_at_, stored_promise_))
        save_identity(now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::restart_timers(steady_time now) noexcept {
    const nanoseconds patience = election_at_ - silent_since_;
    silent_since_ = now;
    election_at_ = saturating_add(now, patience);
    led_until_ = saturating_add(now, options_.election_timeout);
    if (options_.leases) promised_until_ = std::max(promised_until_, led_until_);
}

template <replicable C, class E>
void basic_raft<C, E>::set_leader(const std::string& leader, output& out) {
    if (leader_ == leader) return;
    leader_ = leader;
    overtaken_requests_ = 0;
    tell({.what = raft_event::kind::leader_changed, .index = term_, .node = leader}, out);
}

#if COTERIE_DETAIL_DEFINITIONS

// Each node waits for another time, so that two seldom ask at once.
COTERIE_DETAIL_DECL void detail::raft_state::wait_for_leader(steady_time now) {
    is_hibernating_ = false;
    silent_since_ = now;
    const nanoseconds t = options_.election_timeout;
    const auto more = static_cast<nanoseconds::rep>(
        uniform_below(random_, static_cast<std::uint64_t>(t.count())));
    election_at_ = saturating_add(now, t + nanoseconds(more));
}

COTERIE_DETAIL_DECL bool detail::raft_state::has_promised(const std::string& candidate,
                                                          steady_time now) const noexcept {
    // A leader that has lost its office may ask whom it has led.
    if (!leader_.empty() && leader_ == candidate) return false;
    if (now < promised_until_) return true;
    // No lease depends on the rest. It keeps a node that is cut off from deposing a live leader.
    if (leader_.empty() || (!options_.check_quorum && !options_.leases)) return false;
    return now < (role_ == raft_role::leader ? saturating_add(quorum_at_, options_.election_timeout)
                                             : led_until_);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
