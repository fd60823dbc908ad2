// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a leader of `basic_raft` (consensus/basic_raft.hpp) knows that it still leads, and which reads it allows.
// consensus/raft.hpp includes this header.
//
// A leader sends heartbeats in rounds. If a majority has answered a round, no other leader was elected before the round
// began. So the leader allows the reads that came before the round, goes on to lead, and has a lease from the beginning
// of the round.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// --- rounds ----------------------------------------------------------------------------------------

template <replicable C, class E>
void basic_raft<C, E>::send_heartbeats(steady_time now, output& out) {
    COTERIE_ASSERT(role_ == raft_role::leader && !is_hibernating_);
    ++round_;
    heartbeat_at_ = saturating_add(now, options_.heartbeat_interval);
    for (peer_progress& p : peers_)
        if (p.match == last_index()) p.stored_at = now;
    if (!may_hibernate(last_index(), now)) {
        offered_in_ = 0;
    } else if (offered_in_ == 0) {
        offered_in_ = round_;
        agreed_ = {};
    }
    const bool begins = proving_.number == 0;
    if (begins) {
        const bool knows_all = has_committed_in_term();
        proving_ = {.number = round_,
                    .began = now,
                    .answered = {},
                    .commit = knows_all ? commit_ : 0,
                    .promise = own_promise()};
        if (self_ != nobody) proving_.answered.insert(static_cast<unsigned>(self_));
        for (waiting_read& r : reads_) {
            if (r.is_confirmed || r.round != 0 || !knows_all) continue;
            r.round = round_;
            r.index = commit_;
        }
    }
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        peer_progress& p = peers_[i];
        if (i == self_) continue;
        if (begins) p.asked_clock = p.clock;
        p.told = std::max(p.told, std::min(p.match, commit_));
        message& m = send(p.name, raft_kind::heartbeat, out);
        m.commit = std::min(p.match, commit_);
        m.number = round_;
        m.yes = offered_in_ != 0;
        m.clock = p.proven_clock;
        m.index = p.proven_commit;
    }
    if (begins) judge_round(now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::take_heartbeat_answer(std::size_t peer, const message& m, steady_time now,
                                             output& out) {
    if (m.index == max_index) return;  // It is for an earlier term: see `take_outdated`.
    peer_progress& p = peers_[peer];
    if (m.number > p.match_round) p.new_disk = 0;  // It is back with its old disk.
    // The heartbeat was sent after the acknowledgement came, so the follower has lost entries. Entries of earlier terms
    // it may only have to compare again, after a restart.
    if (m.index < p.match && m.number > p.match_round) {
        if (p.match >= first_of_term_)
            tell({.what = raft_event::kind::log_reverted, .index = m.index, .node = p.name}, out);
        begin_progress(peer, now);
        wake(now, out);
    }
    if (m.index >= last_index() || m.index > p.arrived) p.moved_at = now;
    p.arrived = std::max(p.arrived, m.index);
    p.clock = m.clock;
    if (proving_.number != 0 && m.number >= proving_.number && m.number <= round_) {
        proving_.answered.insert(static_cast<unsigned>(peer));
        if (m.cluster_id != 0 && !p.is_learner)
            proving_.promise = std::min(proving_.promise, m.promise);
        judge_round(now, out);
    }
    tell_version(peer, now, out);
    if (p.state == progress_state::snapshot) return continue_snapshot(peer, now, out);
    take_agreement(peer, m, now, out);
    if (now < p.retry_at) return;
    p.is_paused = false;
    if (p.match == last_index() && p.state != progress_state::probe) return;
    // An append may be lost. If it is only slow, more of them would queue behind it, so they back off.
    p.retry_at = saturating_add(now, std::min((now - p.moved_at) / 2, options_.election_timeout));
    (void)send_append(peer, true, now, out);
    const steady_time overdue_at =
        saturating_add(p.stored_at, stall_timeouts_ * options_.election_timeout);
    if (m.index >= last_index() && now >= overdue_at) request_acknowledgement(p, out);
}

template <replicable C, class E>
void basic_raft<C, E>::judge_round(steady_time now, output& out) {
    if (!quorums_.is_commit_quorum(proving_.answered)) return;
    const round proven = std::exchange(proving_, {});
    quorum_at_ = now;
    led_from_ = proven.began;
    lease_ = proven.promise;
    if (proven.commit > 0) {
        fresh_clock_ = clock_value(proven.began);
        fresh_commit_ = proven.commit;
        for (peer_progress& p : peers_) {
            p.proven_clock = p.asked_clock;
            p.proven_commit = proven.commit;
        }
    }
    for (waiting_read& r : reads_)
        if (r.round != 0 && r.round <= proven.number) r.is_confirmed = true;
    release_reads(out);
    begin_reads(now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::take_heartbeat(const std::string& from, const message& m, steady_time now,
                                      output& out) {
    // The leader names what this node has acknowledged, but that may have been with another disk or a later copy of it.
    // An entry of the leader's own term proves all entries before it.
    const bool is_proven = last_term() == term_;
    const std::uint64_t shared =
        is_proven ? last_index() : std::min(std::max(commit_, verified_), last_index());
    set_commit(std::min(m.commit, shared), out);
    if (m.commit > std::max(last_index(), lost_until_)) {
        // With its entries this node may have lost its vote of this term.
        lost_until_ = m.commit;
        if (vote_.empty()) {
            vote_ = from;
            save_ballot(out);
        }
    }
    // A heartbeat without a number only tells what is committed.
    if (m.number != 0) answer_heartbeat(from, m, shared, now, out);
}

// `shared` is the last entry that this node knows to be the leader's.
template <replicable C, class E>
void basic_raft<C, E>::answer_heartbeat(const std::string& from, const message& m,
                                        std::uint64_t shared, steady_time now, output& out) {
    // Clocks of an earlier life of this node, or of a liar, are no moments of this one.
    const std::uint64_t age = clock_value(now) - m.clock;
    if (m.clock != 0 && age <= static_cast<std::uint64_t>((now - started_at_).count()) &&
        m.clock >= fresh_clock_) {
        fresh_clock_ = m.clock;
        fresh_commit_ = m.index;
    }
    watch_leader(now);
    offer_to_lead(now, out);
    message& answer = send(from, raft_kind::heartbeat_answer, out, ballot_written());
    answer.index = shared;
    if (cluster_id_ != 0) answer.promise = own_promise();
    answer.number = m.number;
    answer.clock = clock_value(now);
    ask_leader(now, out);
    if (!m.yes || !has_applied_all() || !reads_.empty()) return;
    answer.yes = true;
    is_hibernating_ = true;
    election_at_ = steady_time::max();
}

// --- reads -----------------------------------------------------------------------------------------

template <replicable C, class E>
auto basic_raft<C, E>::read(steady_time now, output& out) -> result<std::uint64_t> {
    wake(now, out);
    if (leader_.empty() || is_removed()) return unexpected(why_not_leader());
    if (reads_.size() >= options_.max_reads) return unexpected(raft_errc::busy);
    const std::uint64_t number = ++last_read_;
    add_read(number, {}, now);
    if (role_ != raft_role::leader) {
        ask_leader(now, out);
    } else {
        begin_reads(now, out);
    }
    return number;
}

// One request stands for all reads up to its number. Reads that come while it is in flight share the next one.
template <replicable C, class E>
void basic_raft<C, E>::ask_leader(steady_time now, output& out) {
    if (reads_.empty() || reads_.back().is_confirmed) return;
    if (asked_read_ != 0 && now < saturating_add(asked_at_, options_.heartbeat_interval)) return;
    asked_read_ = reads_.back().number;
    asked_at_ = now;
    send(leader_, raft_kind::read, out).number = asked_read_;
}

// Those that come while a round is under way have the next one in common.
template <replicable C, class E>
void basic_raft<C, E>::begin_reads(steady_time now, output& out) {
    if (role_ != raft_role::leader || proving_.number != 0) return;
    if (!has_committed_in_term()) return;
    const bool is_asked = std::any_of(reads_.begin(), reads_.end(), [](const waiting_read& r) {
        return !r.is_confirmed && r.round == 0;
    });
    if (is_asked) send_heartbeats(now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::end_read(std::uint64_t number, raft_event::kind how, output& out) {
    if (number != probe_.read) return tell({.what = how, .index = number}, out);
    probe_.read = 0;
    if (how == raft_event::kind::readable) probe_.proven_at = probe_.began;
}

template <replicable C, class E>
void basic_raft<C, E>::release_reads(output& out) {
    reads_.erase_if([&](const waiting_read& r) {
        if (!r.is_confirmed) return false;
        if (r.from.empty()) {
            if (r.index > applied_) return false;
            end_read(r.number, raft_event::kind::readable, out);
        } else {
            message& m = send(r.from, raft_kind::read_answer, out);
            m.yes = true;
            m.number = r.number;
            m.index = r.index;
        }
        return true;
    });
}

// Nobody will confirm these any more; and what an earlier leader has named may never be committed.
template <replicable C, class E>
void basic_raft<C, E>::fail_reads(output& out) {
    asked_read_ = 0;
    expire_reads(steady_time::max(), out);
}

template <replicable C, class E>
void basic_raft<C, E>::expire_reads(steady_time now, output& out) {
    reads_.erase_if([&](const waiting_read& r) {
        if (is_certain(r) || now < r.ends_at) return false;
        if (r.from.empty()) end_read(r.number, raft_event::kind::read_failed, out);
        return true;
    });
}

template <replicable C, class E>
auto basic_raft<C, E>::take_read(const std::string& from, const message& m, steady_time now,
                                 output& out) -> result<void> {
    if (role_ != raft_role::leader || reads_.size() >= options_.max_reads) {
        send(from, raft_kind::read_answer, out).number = m.number;
        return {};
    }
    wake(now, out);
    add_read(m.number, from, now);
    begin_reads(now, out);
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::take_read_answer(const message& m, steady_time now, output& out)
    -> result<void> {
    if (role_ != raft_role::follower || leader_.empty() || m.number > last_read_) return {};
    for (waiting_read& r : reads_) {
        if (r.is_confirmed || r.number > m.number) continue;
        r.is_confirmed = m.yes;
        r.index = m.index;
        if (!m.yes) r.ends_at = now;
    }
    if (m.yes)
        release_reads(out);
    else
        expire_reads(now, out);
    if (m.number == asked_read_) asked_read_ = 0;
    ask_leader(now, out);
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::read_by_lease(steady_time now) const -> result<void> {
    if (role_ != raft_role::leader) return unexpected(why_not_leader());
    if (!has_lease(now) || !has_committed_in_term() || applied_ < commit_)
        return unexpected(raft_errc::no_lease);
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::read_stale(std::chrono::nanoseconds max_age, steady_time now) const
    -> result<void> {
    if (is_removed()) return unexpected(raft_errc::removed);
    if (fresh_clock_ == 0 || applied_ < fresh_commit_) return unexpected(raft_errc::too_old);
    const nanoseconds age(static_cast<nanoseconds::rep>(clock_value(now) - fresh_clock_));
    if (age > shortened(max_age)) return unexpected(raft_errc::too_old);
    return {};
}

#if COTERIE_DETAIL_DEFINITIONS

// --- leases ----------------------------------------------------------------------------------------

// What others measure as at least this time is at least the result on this node's clock.
COTERIE_DETAIL_DECL auto detail::raft_state::shortened(nanoseconds by_my_clock) const noexcept
    -> nanoseconds {
    const nanoseconds::rep drift = options_.max_drift_ppm;
    return by_my_clock / (1'000'000 + drift) * (1'000'000 - drift);
}

COTERIE_DETAIL_DECL bool detail::raft_state::has_lease(steady_time now) const noexcept {
    const bool is_handing_over = handed_over_at_ >= commit_ && handed_over_at_ != 0;
    return role_ == raft_role::leader && lease_.count() > 0 && !is_handing_over &&
           now < saturating_add(led_from_, shortened(lease_));
}

COTERIE_DETAIL_DECL void detail::raft_state::add_read(std::uint64_t number, const std::string& from,
                                                      steady_time now) {
    reads_.push_back({.number = number,
                      .from = from,
                      .ends_at = saturating_add(now, options_.election_timeout)});
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
