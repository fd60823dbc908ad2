// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` (consensus/basic_raft.hpp) elects a leader, and how a leader hands over. consensus/raft.hpp includes
// this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// Also who votes no longer by an entry that may not be committed: it can be the only one that has that entry, and that
// the others may elect.
template <replicable C, class E>
bool basic_raft<C, E>::may_campaign() const noexcept {
    const bool is_voter =
        members_.counts(identity_.name) || counted_members().counts(identity_.name);
    return is_voter && !has_lost_disk() && last_index() >= lost_until_ && !arriving_.is_ready &&
           term_ < max_index && !stopping_.declines_to_lead && !is_removed();
}

// The log of a new or restored cluster names no disks, so a voter that has lost its disk looks like one that is late.
// Two such voters could elect each other while the third has acknowledged commands.
template <replicable C, class E>
bool basic_raft<C, E>::needs_all_votes() const noexcept {
    return disk_ != 0 && latest_members().disks.empty();
}

// Nobody else can lead. The others are gone by a committed entry: else one of them may still lead, and read by its
// lease.
template <replicable C, class E>
bool basic_raft<C, E>::is_alone() const noexcept {
    return may_campaign() && self_ != nobody && peers_.size() == 1 &&
           members_.members().size() == 1 && options_.steps_down_when_removed;
}

template <replicable C, class E>
auto basic_raft<C, E>::campaign(steady_time now, output& out) -> result<void> {
    wake(now, out);
    if (role_ == raft_role::leader) return {};
    if (!may_campaign()) return unexpected(raft_errc::unknown_member);
    if (now < promised_until_ && has_promised(identity_.name, now))
        return unexpected(raft_errc::leader_is_there);
    begin_election(options_.pre_vote ? raft_role::pre_candidate : raft_role::candidate, false, now,
                   out);
    return {};
}

// With `is_handed_over` the leader has asked for it: then nobody keeps its promise to that leader.
template <replicable C, class E>
void basic_raft<C, E>::begin_election(raft_role as, bool is_handed_over, steady_time now,
                                      output& out) {
    const bool is_real = as == raft_role::candidate;
    COTERIE_ASSERT(role_ != raft_role::leader && term_ < max_index);
    ++elections_;
    role_ = as;
    granted_ = refused_ = {};
    set_leader({}, out);
    wait_for_leader(now);
    if (is_real) {
        fail_reads(out);
        term_ = std::min(term_ + 1 + std::exchange(skipped_terms_, 0), max_index);
        verified_ = 0;
        vote_ = identity_.name;
        save_ballot(out);
    }
    // A node that starts again must not win by votes for a log that it has lost.
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        if (i == self_ || peers_[i].is_learner) continue;
        message& m = send(peers_[i].name, is_real ? raft_kind::vote : raft_kind::pre_vote, out,
                          is_real ? ballot_token_ : 0);
        if (!is_real) ++m.term;
        m.index = last_index();
        m.log_term = term_of(last_index());
        m.yes = is_handed_over;
    }
    if (!is_real) count_vote(self_, true, now, out);
}

template <replicable C, class E>
auto basic_raft<C, E>::take_vote_request(const std::string& from, const message& m, steady_time now,
                                         output& out) -> result<void> {
    const bool is_real = m.kind == raft_kind::vote;
    // The term of the request does not matter: a node can learn that term from any response.
    const bool is_bound = !(is_real && m.yes) && has_promised(from, now);
    // A candidate that gets no vote must still see that this node runs, and an empty one that there is a cluster. A new
    // cluster draws its id with its first entry, if it knows that all voters can read it.
    if ((is_bound || m.index == 0) && disk_ != 0) introduce(from, now, out);
    if (is_bound && m.term > term_) return {};
    // A candidate that asks again after it has led has lost its memory of that.
    const bool is_free =
        is_real ? leader_.empty() && (vote_.empty() || vote_ == from) : m.term > term_;
    const std::uint64_t log_term = term_of(last_index());
    const bool is_complete =
        m.log_term > log_term || (m.log_term == log_term && m.index >= last_index());
    const bool yes =
        is_free && !is_bound && is_complete && m.index >= lost_until_ && !has_lost_disk();
    if (yes && is_real) {
        COTERIE_ASSERT(m.term == term_ && role_ != raft_role::leader &&
                       role_ != raft_role::candidate);
        if (vote_ != from) {
            vote_ = from;
            save_ballot(out);
        }
        wait_for_leader(now);
        if (!m.yes) canvass_if_overdue(now, out);
    }
    const persist_token after = is_real ? ballot_written() : 0;
    message& answer = answer_vote(from, m, after, out);
    if (yes) {
        answer.yes = true;
        answer.term = m.term;
    }
    return {};
}

// Without PreVote, a node that cannot win raises its term at each timeout. A voter that its old configuration lacks hears
// of that term only from a refusal. If that voter has the longer timeout, each of its requests is outdated, and nobody is
// elected. So this node waits twice as long each time. The first two refusals may be chance.
template <replicable C, class E>
void basic_raft<C, E>::let_candidate_catch_up(const message& request, steady_time now) {
    const bool has_later_log =
        std::pair(request.log_term, request.index) > std::pair(last_term(), last_index());
    if (options_.pre_vote || !leader_.empty() || !has_later_log) return;
    overtaken_requests_ = std::min(overtaken_requests_ + 1, 10U);
    if (overtaken_requests_ <= 2) return;
    const auto wait = (1U << overtaken_requests_) * options_.election_timeout;
    election_at_ = std::max(election_at_, saturating_add(now, wait));
}

template <replicable C, class E>
auto basic_raft<C, E>::answer_vote(const std::string& to, const message& asked, persist_token after,
                                   output& out) -> message& {
    const bool is_real = asked.kind == raft_kind::vote;
    message& answer =
        send(to, is_real ? raft_kind::vote_answer : raft_kind::pre_vote_answer, out, after);
    answer.number = asked.disk;
    return answer;
}

template <replicable C, class E>
void basic_raft<C, E>::count_vote(std::size_t peer, bool yes, steady_time now, output& out) {
    if (peer == nobody) return;
    const auto node = static_cast<unsigned>(peer);
    if ((yes ? refused_ : granted_).contains(node)) return;
    (yes ? granted_ : refused_).insert(node);
    judge_election(now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::judge_election(steady_time now, output& out) {
    vote_result standing = quorums_.votes(granted_, refused_);
    if (needs_all_votes() && standing == vote_result::won &&
        !quorums_.voters().is_subset_of(granted_))
        standing = refused_.empty() ? vote_result::pending : vote_result::lost;
    if (standing == vote_result::lost) return follow(term_, {}, now, out);
    if (standing != vote_result::won) return;
    if (role_ == raft_role::candidate) return lead(now, out);
    begin_election(raft_role::candidate, false, now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::lead(steady_time now, output& out) {
    COTERIE_ASSERT(role_ == raft_role::candidate && vote_ == identity_.name);
    role_ = raft_role::leader;
    set_leader(identity_.name, out);
    first_of_term_ = log_.next();
    // No change begins before the first entry of this term is committed and applied. An earlier leader may hold a
    // change that this log lacks, and the majorities of the two changes need not intersect. Once this entry is
    // committed, a node with that other change cannot be elected. In a new cluster it is the first configuration.
    pending_change_ = first_of_term_;
    heartbeat_at_ = saturating_add(now, options_.heartbeat_interval);
    quorum_at_ = now;
    led_from_ = steady_time::min();
    proving_ = {};
    handed_over_at_ = 0;
    offered_in_ = 0;
    is_state_wanted_ = false;
    waiting_bytes_ = detail::bytes_between(log_, std::max(commit_ + 1, log_.first()), log_.next());
    for (std::size_t i = 0; i < peers_.size(); ++i) begin_progress(i, now);
    if (self_ != nobody) {
        acknowledge(self_, durable_);
        peers_[self_].disk = disk_;
    }
    if (last_index() == 0 && disk_ != 0) {
        cluster_id_ = 0;  // Another cluster may have reached this node while it was empty.
        if (may_draw_cluster_id(0)) draw_cluster_id(now, out);
        (void)append_members(members_with_disks(), now, out);
    } else {
        (void)append_own([this](entry_run<C>& log) { log.push_nothing(term_); }, now, out);
    }
}

template <replicable C, class E>
void basic_raft<C, E>::forget_leader() noexcept {
    if (options_.leases || role_ != raft_role::follower) return;
    leader_.clear();
}

template <replicable C, class E>
auto basic_raft<C, E>::transfer_to(const std::string& node, steady_time now, output& out)
    -> result<void> {
    wake(now, out);
    if (role_ != raft_role::leader) return unexpected(why_not_leader());
    const std::size_t peer = find(node);
    if (peer == nobody || peers_[peer].is_learner) return unexpected(raft_errc::unknown_member);
    if (peer == self_) return {};
    successor_ = node;
    transfer_ends_at_ = saturating_add(now, options_.election_timeout);
    if (!hand_over_to(peer, out)) (void)send_append(peer, true, now, out);
    return {};
}

// Once it has all entries. From then on others may elect it at any time, even if this leader goes on, so there is no
// lease until a later entry is committed. A node of 0.1.1 obeys whatever its log is, so then there is none in this term.
template <replicable C, class E>
bool basic_raft<C, E>::hand_over_to(std::size_t peer, output& out) {
    if (peers_[peer].name != successor_ || peers_[peer].match != last_index()) return false;
    const bool checks_log = cluster_id_ != 0 || peers_[peer].reads_version_2;
    handed_over_at_ = std::max(handed_over_at_, checks_log ? last_index() : max_index);
    message& m = send(successor_, raft_kind::campaign_now, out);
    m.index = last_index();
    m.log_term = term_of(last_index());
    return true;
}

#if COTERIE_DETAIL_DEFINITIONS

// Nothing is known of what it has.
COTERIE_DETAIL_DECL void detail::raft_state::begin_progress(std::size_t peer, std::uint64_t next,
                                                            steady_time now) {
    peer_progress& p = peers_[peer];
    p = {.name = std::move(p.name),
         .disk = p.disk,
         .is_learner = p.is_learner,
         .next = next,
         .window = std::move(p.window),
         .heard_at = now,
         .reads_version_2 = p.reads_version_2,
         .short_terms = p.short_terms};
    p.window.clear();
    acknowledged_[peer] = 0;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
