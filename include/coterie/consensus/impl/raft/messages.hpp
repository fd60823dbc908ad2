// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` validates a message and dispatches it by its kind.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

template <replicable C, class E>
auto basic_raft<C, E>::send(const std::string& to, raft_kind kind, output& out, persist_token after)
    -> message& {
    auto& sent = out.messages.add();
    sent.to = to;
    sent.after = identity_token_ > durable_token_ ? std::max(after, identity_token_) : after;
    sent.via = kind == raft_kind::append || kind == raft_kind::snapshot ? channel::stream
                                                                        : channel::datagram;
    message& m = sent.message;
    m.clear();
    m.kind = kind;
    m.yes = false;
    m.cluster = identity_.cluster;
    m.cluster_id = cluster_id_;
    m.disk = disk_;
    m.term = term_;
    return m;
}

template <replicable C, class E>
auto basic_raft<C, E>::check_sender(const std::string& from, const message& m, steady_time now,
                                    output& out) -> result<std::size_t> {
    if (!is_own_cluster(from, m)) {
        refuse_cluster(from, m, now, out);
        return unexpected(raft_errc::other_cluster);
    }
    const std::size_t peer = find(from);
    const bool is_self = peer == nobody ? from == identity_.name : peer == self_;
    if (m.term > max_index || m.index > max_index || is_self)
        return unexpected(raft_errc::contradiction);
    if (peer == nobody || m.disk == 0) return peer;
    peer_progress& p = peers_[peer];
    // Who has lost its disk knows it as soon as it has an entry, and does not ask to be elected. So another disk of who
    // asks, or leads, only means that this node is behind.
    if (p.disk == m.disk || is_for_followers(m.kind) || !names_disk_of(p.name)) return peer;
    note_sighting(from, m, now);
    // An empty node cannot tell by itself that it had another disk.
    if (m.kind == raft_kind::heartbeat_answer && !is_introduction(m)) introduce(from, now, out);
    // A late response from an earlier disk says nothing about the disk that has acknowledged entries since.
    const bool is_fresh = m.kind == raft_kind::heartbeat_answer && m.number > p.match_round;
    if (role_ == raft_role::leader &&
        (m.term < term_ || ((p.match > 0 || p.match_round > 0) && !is_fresh)))
        return unexpected(raft_errc::lost_disk);
    p.match_round = round_;
    if (std::exchange(p.new_disk, m.disk) == 0)
        tell({.what = raft_event::kind::disk_lost, .node = p.name}, out);
    return unexpected(raft_errc::lost_disk);
}

// What no correct node sends is found before it has changed anything.
template <replicable C, class E>
auto basic_raft<C, E>::check_message(const std::string& from, std::size_t peer,
                                     const message& m) const -> result<void> {
    if (m.log_term > m.term) return unexpected(raft_errc::contradiction);
    switch (m.kind) {
        case raft_kind::pre_vote:
        case raft_kind::vote: return {};
        case raft_kind::read_answer:
            if (m.term == term_ && from != leader_) return unexpected(raft_errc::stranger);
            return {};
        case raft_kind::append:
        case raft_kind::heartbeat:
        case raft_kind::snapshot:
        case raft_kind::campaign_now:
            // Two leaders of one term: somebody lies.
            if (m.term == term_ &&
                (role_ == raft_role::leader || (!leader_.empty() && leader_ != from)))
                return unexpected(raft_errc::contradiction);
            if (m.kind == raft_kind::append) return check_entries(m);
            return m.kind == raft_kind::snapshot ? check_part(m) : result<void>();
        default: break;
    }
    if (peer == nobody) return unexpected(raft_errc::stranger);
    if (m.kind == raft_kind::proposal && !m.entries.marks().empty())
        return unexpected(raft_errc::contradiction);  // commands are all that anybody may propose
    if (m.kind == raft_kind::append_answer && m.term == term_ && role_ == raft_role::leader &&
        m.index > last_index())
        return unexpected(raft_errc::contradiction);
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::receive(const std::string& from, const message& m, steady_time now,
                               output& out) -> result<void> {
    if (m.kind == raft_kind::notice) return take_notice(from, m, now, out);
    const result<std::size_t> peer = check_sender(from, m, now, out);
    if (!peer.has_value()) return refuse(peer.error());
    // Only a response counts, because a node that sends and hears nothing is as good as down.
    if (is_vote_answer(m) || is_introduction(m)) note_sighting(from, m, now);
    // It is the response to a probe.
    if (is_vote_answer(m) && *peer == nobody && sightings_.is_watched(from)) return {};
    const bool is_current = m.term >= term_;
    if (is_current) {
        if (const auto good = check_message(from, *peer, m); !good.has_value())
            return refuse(good.error());
        if (is_from_leader(m) && has_reverted(from, m, out)) return refuse(raft_errc::lost_disk);
    }
    if (is_current || is_introduction(m)) learn_identity(*peer, m, now, out);
    if (is_introduction(m)) return {};
    if (is_vote_request(m) && m.cluster_id == cluster_id_) tell_if_removed(from, now, out);
    if (is_vote_request(m) && (*peer != nobody || is_hibernating_)) {
        // A restarted or removed node finds the others asleep. First their leader has the chance to say that it is there.
        const bool was_hibernating = is_hibernating_;
        wake(now, out);
        if (was_hibernating && (m.kind == raft_kind::pre_vote || *peer == nobody)) return {};
    }
    if (!is_current && m.kind == raft_kind::vote) let_candidate_catch_up(m, now);
    if (!is_current) return take_outdated(from, m, out);
    if (m.term > term_) {
        switch (m.kind) {
            case raft_kind::pre_vote: break;  // nothing has begun yet
            case raft_kind::pre_vote_answer:
                if (!m.yes) follow(m.term, {}, now, out);
                break;
            case raft_kind::vote:
                if (!m.yes && has_promised(from, now)) return take_vote_request(from, m, now, out);
                if (from == leader_) promised_until_ = steady_time::min();  // Its lease is over.
                follow(m.term, {}, now, out);
                break;
            case raft_kind::append:
            case raft_kind::heartbeat:
            case raft_kind::snapshot: follow(m.term, from, now, out); break;
            default: follow(m.term, {}, now, out);
        }
    }
    const result<void> taken = take(from, *peer, m, now, out);
    check_invariants();
    return taken;
}

template <replicable C, class E>
auto basic_raft<C, E>::take(const std::string& from, std::size_t peer, const message& m,
                            steady_time now, output& out) -> result<void> {
    if (is_from_leader(m)) hear_leader(from, now, out);
    const bool is_for_leader = m.kind == raft_kind::append_answer ||
                               m.kind == raft_kind::heartbeat_answer ||
                               m.kind == raft_kind::snapshot_answer;
    if (is_for_leader) {
        if (role_ != raft_role::leader) return {};  // it was, a moment ago
        peers_[peer].heard_at = now;
        peers_[peer].was_heard = true;
    }
    switch (m.kind) {
        case raft_kind::pre_vote:
        case raft_kind::vote: return take_vote_request(from, m, now, out);
        case raft_kind::pre_vote_answer:
        case raft_kind::vote_answer: {
            const bool is_asked =
                role_ == (m.kind == raft_kind::vote_answer ? raft_role::candidate
                                                           : raft_role::pre_candidate);
            const std::uint64_t asked_term =
                m.kind == raft_kind::pre_vote_answer && m.yes ? term_ + 1 : term_;
            // An answer may be late, and for what this node was before it lost its disk.
            const bool is_for_me = !m.yes || m.number == disk_;
            if (is_asked && is_for_me && m.term == asked_term) count_vote(peer, m.yes, now, out);
            return {};
        }
        case raft_kind::append: return take_append(from, m, now, out);
        case raft_kind::append_answer: return take_append_answer(peer, m, now, out);
        case raft_kind::heartbeat: take_heartbeat(from, m, now, out); return {};
        case raft_kind::heartbeat_answer: take_heartbeat_answer(peer, m, now, out); return {};
        case raft_kind::snapshot: return take_snapshot(from, m, now, out);
        case raft_kind::snapshot_answer: return take_snapshot_answer(peer, m, now, out);
        case raft_kind::campaign_now:
            // The leader takes its lease back once it has committed a later entry than the one that it names here.
            if (may_campaign() && m.index == last_index())
                begin_election(raft_role::candidate, true, now, out);
            return {};
        case raft_kind::read: return take_read(from, m, now, out);
        case raft_kind::read_answer: return take_read_answer(m, now, out);
        case raft_kind::proposal: {
            // The sender has accepted these commands by its own limits, and they have travelled.
            const std::size_t bytes =
                detail::bytes_between(m.entries, m.entries.first(), m.entries.next());
            if (!append_commands(m.entries.commands(), bytes, now, out).has_value())
                ++refused_proposals_;
            return {};
        }
        case raft_kind::notice: break;
    }
    return refuse(raft_errc::contradiction);
}

// Who is behind has to learn of the new term: a leader that was cut off steps down, and a node that asks for votes
// comes up with the others.
template <replicable C, class E>
auto basic_raft<C, E>::take_outdated(const std::string& from, const message& m, output& out)
    -> result<void> {
    const auto respond = [&](raft_kind kind) -> message& {
        message& response = send(from, kind, out, ballot_written());
        // An empty node may have its term from another cluster. A leader hears of that term only under its own id.
        if (last_index() == 0 && cluster_id_ != 0) response.cluster_id = m.cluster_id;
        return response;
    };
    switch (m.kind) {
        case raft_kind::heartbeat:
            // If this disk is new, the leader believes that only of a response to its latest heartbeats.
            if (last_index() == 0) {
                message& answer = respond(raft_kind::heartbeat_answer);
                answer.index = max_index;
                answer.number = m.number;
                return {};
            }
            [[fallthrough]];
        case raft_kind::append:
        case raft_kind::snapshot: respond(raft_kind::append_answer).offset = m.index; return {};
        case raft_kind::pre_vote:
        case raft_kind::vote: (void)answer_vote(from, m, ballot_written(), out); return {};
        default: return refuse(raft_errc::outdated);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
