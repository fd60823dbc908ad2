// SPDX-License-Identifier: BSL-1.0
#pragma once

// The common functions of `basic_raft` (consensus/basic_raft.hpp): calls, changes of role, and writes to disk.
// consensus/raft.hpp includes this header.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/names.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline v0::consensus {

// --- calls -----------------------------------------------------------------------------------------

template <replicable C, class E, class M>
basic_raft<C, E, M>::basic_raft(raft_identity identity, raft_options options)
    : identity_(std::move(identity)),
      options_(options),
      random_(identity_.boot, "raft " + identity_.name) {
    COTERIE_ASSERT(!identity_.name.empty() && identity_.name.size() <= max_name);
    COTERIE_DETAIL_REQUIRE_VALID(options_);
    // A follower adds margins to these limits. "No limit" must not wrap to a small one.
    constexpr std::size_t most = ~std::size_t{0} / 2;
    options_.max_snapshot_bytes = std::min(options_.max_snapshot_bytes, most);
    options_.max_uncommitted_bytes = std::min(options_.max_uncommitted_bytes, most / 2);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::run_on(const host_traits& host) {
    if (identity_.boot == 0) identity_.boot = host.boot;
    // Groups that drew the same timeouts would all elect the same node.
    random_ = rng(identity_.boot, "raft " + identity_.name, host.instance);
    check_.run_on(host, options_);
}

// They hold between any two calls, whatever peers have sent.
template <replicable C, class E, class M>
void basic_raft<C, E, M>::check_invariants() const noexcept {
    COTERIE_ASSERT(log_.first() <= applied_ + 1 && applied_ <= commit_ && commit_ <= last_index());
    COTERIE_ASSERT(durable_ <= last_index());
    COTERIE_ASSERT(acknowledged_.size() == peers_.size());
    COTERIE_ASSERT(role_ == raft_role::leader || successor_.empty());
    COTERIE_ASSERT(role_ != raft_role::leader ||
                   (first_of_term_ <= last_index() && !vote_.empty()));
    COTERIE_ASSERT(role_ != raft_role::candidate || (leader_.empty() && vote_ == identity_.name));
    COTERIE_ASSERT(!is_hibernating_ || (reads_.empty() && successor_.empty()));
}

template <replicable C, class E, class M>
std::size_t basic_raft<C, E, M>::find(std::string_view name) const noexcept {
    std::size_t at = 0;
    for (const peer_progress& p : peers_) {
        if (detail::same_name(p.name, name)) return at;
        ++at;
    }
    return nobody;
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::start(steady_time now, output& out) {
    started_at_ = now;
    start_number_ = rng(coterie::detail::start_number(identity_.name, identity_.boot, now), "raft",
                        last_token_)() |
                    1;
    // Responses to an earlier start of this node have other numbers. The high bit, which ec43dc4 never sets and sends back
    // unread, tells a leader that this node reads version 2.
    clock_base_ = (random_() ^ start_number_) >> 2 | detail::version_2_bit;
    last_read_ = (random_() ^ start_number_) >> 2;
    // Until it has applied an entry that names others, also after a restart.
    if (applied_ == 0 && !identity_.first_voters.empty()) {
        std::vector<std::string> voters = identity_.first_voters;
        std::sort(voters.begin(), voters.end());
        voters.erase(std::unique(voters.begin(), voters.end()), voters.end());
        members_ = {.voters = std::move(voters),
                    .election_rule = identity_.election_rule,
                    .commit_rule = identity_.commit_rule};
    }
    // Nobody knows when this node has last made a promise.
    if (last_token_ != 0)
        promised_until_ = saturating_add(now, std::max(stored_promise_, own_promise()));
    // The disk may be a backup. Then later terms were used already, and equal terms would hide different entries.
    if (disk_ != 0 && last_index() > 0) skipped_terms_ = start_number_ >> 48;
    const bool is_new_disk = disk_ == 0;
    if (is_new_disk) disk_ = start_number_;
    if (is_new_disk || (cluster_id_ != 0 && stored_promise_ < own_promise()))
        save_identity(now, out);
    durable_ = last_index();
    waiting_bytes_ = detail::bytes_between(log_, commit_ + 1, log_.next());
    use_members(now);
    wait_for_leader(now);
    if (is_alone()) election_at_ = now;
    if (arriving_.is_installed) tell({.what = raft_event::kind::snapshot_ready}, out);
    if (commit_ > applied_) tell_committed(commit_, out);
    check_invariants();
}

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::send_inline(const std::string& to, raft_kind kind, output& out,
                                      persist_token after) -> message& {
    auto& sent = out.messages.add();
    detail::copy_name(sent.to, to);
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

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::check_sender(const std::string& from, const message& m, steady_time now,
                                       output& out) -> result<std::size_t> {
    if (!is_own_cluster(from, m)) {
        refuse_cluster(from, m, now, out);
        return std::unexpected(raft_errc::other_cluster);
    }
    const std::size_t peer = find(from);
    const bool is_self = peer == nobody ? from == identity_.name : peer == self_;
    if (m.term > max_index || m.index > max_index || is_self)
        return std::unexpected(raft_errc::contradiction);
    if (peer == nobody || m.disk == 0) return peer;
    peer_progress& p = peers_[peer];
    // Who has lost its disk knows it as soon as it has an entry, and does not ask to be elected. So another disk of who
    // asks, or leads, only means that this node is behind.
    if (p.disk == m.disk || is_for_followers(m.kind) ||
        detail::disk_number(counted_members(), p.name) == 0)
        return peer;
    // A late response from an earlier disk says nothing about the disk that has acknowledged entries since.
    const bool is_fresh = m.kind == raft_kind::heartbeat_answer && m.number > p.match_round;
    if (role_ == raft_role::leader &&
        (m.term < term_ || ((p.match > 0 || p.match_round > 0) && !is_fresh)))
        return std::unexpected(raft_errc::lost_disk);
    if (std::exchange(p.new_disk, m.disk) == 0)
        tell({.what = raft_event::kind::disk_lost, .node = p.name}, out);
    return std::unexpected(raft_errc::lost_disk);
}

// What no correct node sends is found before it has changed anything.
template <replicable C, class E, class M>
auto basic_raft<C, E, M>::check_message(const std::string& from, std::size_t peer,
                                        const message& m) const -> result<void> {
    if (m.log_term > m.term) return std::unexpected(raft_errc::contradiction);
    switch (m.kind) {
        case raft_kind::pre_vote:
        case raft_kind::vote: return {};
        case raft_kind::read_answer:
            if (m.term == term_ && from != leader_) return std::unexpected(raft_errc::stranger);
            return {};
        case raft_kind::append:
        case raft_kind::heartbeat:
        case raft_kind::snapshot:
        case raft_kind::campaign_now:
            // Two leaders of one term: somebody lies.
            if (m.term == term_ && (role_ == raft_role::leader ||
                                    (!leader_.empty() && !detail::same_name(leader_, from))))
                return std::unexpected(raft_errc::contradiction);
            if (m.kind == raft_kind::append) return check_entries(m);
            return m.kind == raft_kind::snapshot ? check_part(m) : result<void>();
        default: break;
    }
    if (peer == nobody) return std::unexpected(raft_errc::stranger);
    if (m.kind == raft_kind::proposal && !m.entries.marks().empty())
        return std::unexpected(
            raft_errc::contradiction);  // commands are all that anybody may propose
    if (m.kind == raft_kind::append_answer && m.term == term_ && role_ == raft_role::leader &&
        m.index > last_index())
        return std::unexpected(raft_errc::contradiction);
    return {};
}

// Returns the sender if it is another member whose cluster, disk and term are those that this node knows, or else
// `nobody`. Such a message passes `check_sender`, and changes neither an identity nor the term.
template <replicable C, class E, class M>
std::size_t basic_raft<C, E, M>::established_peer(const std::string& from,
                                                  const message& m) const noexcept {
    if (m.cluster != identity_.cluster || m.cluster_id != cluster_id_ || m.term != term_ ||
        m.log_term > m.term || m.term > max_index || m.index > max_index)
        return nobody;
    const std::size_t peer = find(from);
    return peer != nobody && peer != self_ && peers_[peer].disk == m.disk ? peer : nobody;
}

template <replicable C, class E, class M>
bool basic_raft<C, E, M>::follows(const std::string& node) const noexcept {
    return role_ == raft_role::follower && detail::same_name(leader_, node);
}

// Nearly all messages of a busy cluster are appends, their responses and heartbeats between an established leader and
// its followers. They skip the checks that cannot fail for them. `receive_any` would handle them in the same way.
template <replicable C, class E, class M>
auto basic_raft<C, E, M>::receive(const std::string& from, const message& m, steady_time now,
                                  output& out) -> result<void> {
    const std::size_t peer = established_peer(from, m);
    if (peer == nobody) return receive_any(from, m, now, out);
    result<void> taken;
    if (m.kind == raft_kind::append_answer && role_ == raft_role::leader &&
        m.index <= last_index()) {
        hear_follower(peer, now);
        taken = take_append_answer(peer, m, now, out);
    } else if (m.kind == raft_kind::append && follows(from)) {
        if (const auto good = check_entries(m); !good.has_value()) return refuse(good.error());
        if (has_reverted(from, m, out)) return refuse(raft_errc::lost_disk);
        hear_leader(from, now, out);
        taken = take_append(from, m, now, out);
    } else if (m.kind == raft_kind::heartbeat && follows(from)) {
        if (has_reverted(from, m, out)) return refuse(raft_errc::lost_disk);
        hear_leader(from, now, out);
        take_heartbeat(from, m, now, out);
    } else {
        return receive_any(from, m, now, out);
    }
    check_invariants();
    return taken;
}

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::receive_any(const std::string& from, const message& m, steady_time now,
                                      output& out) -> result<void> {
    const result<std::size_t> peer = check_sender(from, m, now, out);
    if (!peer.has_value()) return refuse(peer.error());
    const bool is_current = m.term >= term_;
    if (is_current) {
        if (const auto good = check_message(from, *peer, m); !good.has_value())
            return refuse(good.error());
        if (is_from_leader(m) && has_reverted(from, m, out)) return refuse(raft_errc::lost_disk);
    }
    if (is_current || is_introduction(m)) learn_identity(*peer, m, now, out);
    if (is_introduction(m)) return {};
    if (is_vote_request(m) && (*peer != nobody || is_hibernating_)) {
        // A restarted or removed node finds the others asleep. First their leader has the chance to say that it is there.
        const bool was_hibernating = is_hibernating_;
        wake(now, out);
        if (was_hibernating && (m.kind == raft_kind::pre_vote || *peer == nobody)) return {};
    }
    if (!is_current) return take_outdated(from, *peer, m, now, out);
    if (m.term > term_) {
        switch (m.kind) {
            case raft_kind::pre_vote: break;  // nothing has begun yet
            case raft_kind::pre_vote_answer:
                if (!m.yes) follow(m.term, {}, now, out);
                break;
            case raft_kind::vote:
                if (!m.yes && has_promised(from, now)) return {};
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

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::take(const std::string& from, std::size_t peer, const message& m,
                               steady_time now, output& out) -> result<void> {
    if (is_from_leader(m)) hear_leader(from, now, out);
    const bool is_for_leader = m.kind == raft_kind::append_answer ||
                               m.kind == raft_kind::heartbeat_answer ||
                               m.kind == raft_kind::snapshot_answer;
    if (is_for_leader) {
        if (role_ != raft_role::leader) return {};  // it was, a moment ago
        hear_follower(peer, now);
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
    }
    return refuse(raft_errc::contradiction);
}

// Who is behind has to learn of the new term: a leader that was cut off steps down, and a node that asks for votes
// comes up with the others.
template <replicable C, class E, class M>
auto basic_raft<C, E, M>::take_outdated(const std::string& from, std::size_t peer, const message& m,
                                        steady_time now, output& out) -> result<void> {
    switch (m.kind) {
        case raft_kind::heartbeat:
            // If this disk is new, the leader believes that only of a response to its latest heartbeats.
            if (last_index() == 0) {
                message& answer = send(from, raft_kind::heartbeat_answer, out, ballot_written());
                answer.index = max_index;
                answer.number = m.number;
                return {};
            }
            [[fallthrough]];
        case raft_kind::append:
        case raft_kind::snapshot:
            send(from, raft_kind::append_answer, out, ballot_written()).offset = m.index;
            return {};
        case raft_kind::pre_vote:
        case raft_kind::vote: (void)answer_vote(from, m, ballot_written(), out); return {};
        default: break;
    }
    return refuse(raft_errc::outdated);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::tick(steady_time now, output& out) {
    expire_reads(now, out);
    if (role_ == raft_role::leader) {
        tick_leader(now, out);
    } else if (now < election_at_) {
        return;
    } else if (now < promised_until_ && !is_alone()) {
        election_at_ = promised_until_;  // `campaign_after` may have asked for less.
    } else if (may_campaign()) {
        begin_election(options_.pre_vote ? raft_role::pre_candidate : raft_role::candidate, false,
                       now, out);
    } else {
        follow(term_, {}, now, out);
        wait_for_leader(now);
        wake_voters(out);
    }
    check_invariants();
    COTERIE_ASSERT(next_deadline().value_or(steady_time::max()) >= now);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::tick_leader(steady_time now, output& out) {
    if (is_hibernating_) return;
    if (options_.check_quorum || options_.leases) {
        if (now >= saturating_add(quorum_at_, options_.election_timeout))
            return follow(term_, {}, now, out);
        if (is_stalled(now)) {
            // Others go first, since this node has the longest log. Both waits grow, in case their timeouts or the link are slow.
            follow(term_, {}, now, out);
            election_at_ =
                saturating_add(election_at_, stall_timeouts_ * options_.election_timeout);
            stall_timeouts_ = std::min(2 * stall_timeouts_, 1'024U);
            return;
        }
    }
    if (now >= transfer_ends_at_) successor_.clear();
    // The successor has not come. It cannot win any more once an entry that it lacked is committed.
    if (options_.leases && successor_.empty() && handed_over_at_ == last_index())
        (void)append_own([this](entry_run<C>& log) { log.push_nothing(term_); }, now, out);
    if (now < heartbeat_at_) return;
    send_heartbeats(now, out);
    change_by_itself(now, out);
}

template <replicable C, class E, class M>
std::optional<steady_time> basic_raft<C, E, M>::next_deadline() const noexcept {
    steady_time next = role_ == raft_role::leader ? heartbeat_at_ : election_at_;
    // Reads expire in the order in which they came.
    for (const waiting_read& r : reads_) {
        if (is_certain(r)) continue;
        next = std::min(next, r.ends_at);
        break;
    }
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

template <replicable C, class E, class M>
raft_status basic_raft<C, E, M>::status() const {
    raft_status s{.role = role_,
                  .term = term_,
                  .leader = leader_,
                  .committed = commit_,
                  .applied = applied_,
                  .first = log_.first(),
                  .last = last_index(),
                  .durable = durable_,
                  .members = {},
                  .uncommitted_bytes = waiting_bytes_,
                  .followers = {},
                  .elections = elections_,
                  .refused_messages = refused_messages_,
                  .refused_proposals = refused_proposals_,
                  .too_large_snapshots = too_large_snapshots_,
                  .snapshots_installed = snapshots_installed_,
                  .cluster_id = cluster_id_,
                  .is_hibernating = is_hibernating_};
    members_.append_to(s.members);
    if (role_ != raft_role::leader) return s;
    // The latest moment that this node knows of.
    steady_time latest = quorum_at_;
    if (!is_hibernating_) latest = std::max(latest, heartbeat_at_ - options_.heartbeat_interval);
    for (const peer_progress& p : peers_) latest = std::max(latest, p.heard_at);
    s.has_quorum =
        is_hibernating_ || latest < saturating_add(quorum_at_, 3 * options_.heartbeat_interval);
    s.has_lease = !is_hibernating_ && has_lease(latest);
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        const peer_progress& p = peers_[i];
        if (i == self_) continue;
        const std::uint64_t has = p.new_disk != 0 ? 0 : std::min(p.match, last_index());
        s.followers.push_back({.node = p.name,
                               .state = p.state,
                               .is_learner = p.is_learner,
                               .matched = has,
                               .lag = last_index() - has,
                               .silent_for = latest - p.heard_at});
    }
    return s;
}

// --- the disk --------------------------------------------------------------------------------------

// Where the disk is far behind, the last writes are known to be durable together.
template <replicable C, class E, class M>
void basic_raft<C, E, M>::add_write() {
    if (writes_.size() == most_writes) writes_.pop_back();
    writes_.push_back({last_token_, last_index()});
}

// What is asked for on one output becomes one record.
template <replicable C, class E, class M>
auto basic_raft<C, E, M>::begin_record(output& out) -> record& {
    if (writes_.empty() || out.records.empty() || out.records.back().token != last_token_) {
        auto& request = out.records.add();
        request.token = ++last_token_;
        request.record.disk = request.record.cluster_id = 0;
        request.record.promise = {};
        request.record.entries.begin_at(1);
        add_write();
    }
    record& r = out.records.back().record;
    r.term = term_;
    detail::copy_name(r.vote, vote_);
    r.commit = commit_;
    return r;
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::save_ballot(output& out) {
    (void)begin_record(out);
    ballot_token_ = last_token_;
    positions_.add(last_token_, 0);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::save_entries(std::uint64_t begin, output& out) {
    const std::uint64_t last = last_index();
    entry_run<C>& saved = begin_record(out).entries;
    if (begin < saved.first())
        saved.begin_at(begin);
    else if (!saved.empty())
        saved.truncate(begin);
    saved.append(log_, begin, last + 1);
    writes_.back().last = last;
    positions_.add(last_token_, last);
}

// Writes that are under way make durable what was there before, and not what takes its place.
template <replicable C, class E, class M>
void basic_raft<C, E, M>::cut(std::uint64_t next) noexcept {
    if (next >= log_.next()) return;
    COTERIE_ASSERT(role_ == raft_role::follower && next > commit_);
    waiting_bytes_ -= std::min(waiting_bytes_, detail::bytes_between(log_, next, log_.next()));
    log_.truncate(next);
    durable_ = std::min(durable_, next - 1);
    for (write& w : writes_) w.last = std::min(w.last, next - 1);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::persisted(persist_token token, steady_time now, output& out) {
    durable_token_ = std::max(durable_token_, token);
    auto done = writes_.begin();
    for (; done != writes_.end() && done->token <= token; ++done) durable_ = done->last;
    if (done == writes_.end())
        writes_.clear();
    else
        writes_.erase(writes_.begin(), done);
    if (self_ == nobody) return;
    if (role_ == raft_role::candidate && ballot_token_ <= durable_token_ &&
        !granted_.contains(static_cast<unsigned>(self_)))
        return count_vote(self_, true, now, out);
    if (role_ != raft_role::leader || durable_ <= acknowledged_[self_]) return;
    acknowledge(self_, durable_);
    peers_[self_].stored_at = now;
    if (try_commit(now, out)) send_appends(now, out);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::restore(persist_token token, const snapshot& s) {
    last_token_ = durable_token_ = token;
    disk_ = s.disk;
    cluster_id_ = s.cluster_id;
    stored_promise_ = s.promise;
    term_ = s.term;
    vote_ = s.vote;
    log_.begin_at(s.index + 1);
    base_term_ = s.log_term;
    commit_ = applied_ = s.index;
    members_ = s.members;
    arriving_ = {.index = s.index,
                 .log_term = s.log_term,
                 .bytes = s.state,
                 .members = {},
                 .is_installed = true};
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::replay(persist_token token, const record& r) {
    last_token_ = durable_token_ = token;
    if (r.disk != 0) disk_ = r.disk;
    if (r.cluster_id != 0) {
        cluster_id_ = r.cluster_id;
        stored_promise_ = r.promise;
    }
    // A snapshot may be newer than the records after it.
    if (r.term > term_ || (r.term == term_ && !r.vote.empty())) {
        term_ = r.term;
        vote_ = r.vote;
    }
    const std::uint64_t begin = std::max(r.entries.first(), log_.first());
    // What the entries have taken the place of is gone, also where the snapshot has all of them.
    if (!r.entries.empty()) log_.truncate(begin);
    // So may its last entry be, where others have taken the place of those in the record.
    if (begin < r.entries.next() && begin <= log_.next() &&
        r.entries.term_at(begin) >= term_of(begin - 1)) {
        log_.append(r.entries, begin, r.entries.next());
        positions_.add(token, last_index());
    } else {
        positions_.add(token, 0);
    }
    commit_ = std::max(commit_, std::min(r.commit, last_index()));
}

// --- roles -----------------------------------------------------------------------------------------

// Nobody leads, or this node follows somebody, in this term or in a later one. A follower that only hears of a new term
// goes on to wait as before: else one that cannot win, and asks first each time, would keep those from asking who can.
template <replicable C, class E, class M>
void basic_raft<C, E, M>::follow(std::uint64_t term, const std::string& leader, steady_time now,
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

template <replicable C, class E, class M>
void basic_raft<C, E, M>::hear_leader(const std::string& from, steady_time now, output& out) {
    if (role_ != raft_role::follower) follow(term_, from, now, out);
    if (leader_.empty()) set_leader(from, out);
    skipped_terms_ = 0;
    if (is_hibernating_) wait_for_leader(now);
    restart_timers(now);
    if (stored_promise_ > own_promise() && now >= saturating_add(started_at_, stored_promise_))
        save_identity(now, out);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::restart_timers(steady_time now) noexcept {
    const nanoseconds patience = election_at_ - silent_since_;
    silent_since_ = now;
    election_at_ = saturating_add(now, patience);
    led_until_ = saturating_add(now, options_.election_timeout);
    if (options_.leases) promised_until_ = std::max(promised_until_, led_until_);
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::set_leader(const std::string& leader, output& out) {
    if (leader_ == leader) return;
    leader_ = leader;
    tell({.what = raft_event::kind::leader_changed, .index = term_, .node = leader}, out);
}

// Each node waits for another time, so that two seldom ask at once.
template <replicable C, class E, class M>
void basic_raft<C, E, M>::wait_for_leader(steady_time now) {
    is_hibernating_ = false;
    silent_since_ = now;
    const nanoseconds t = options_.election_timeout;
    const auto more = static_cast<nanoseconds::rep>(
        uniform_below(random_, static_cast<std::uint64_t>(t.count())));
    election_at_ = saturating_add(now, t + nanoseconds(more));
}

template <replicable C, class E, class M>
bool basic_raft<C, E, M>::has_promised(const std::string& candidate,
                                       steady_time now) const noexcept {
    // A leader that has lost its office may ask whom it has led.
    if (!leader_.empty() && leader_ == candidate) return false;
    if (now < promised_until_) return true;
    // No lease depends on the rest. It keeps a node that is cut off from deposing a live leader.
    if (leader_.empty() || (!options_.check_quorum && !options_.leases)) return false;
    return now < (role_ == raft_role::leader ? saturating_add(quorum_at_, options_.election_timeout)
                                             : led_until_);
}

}  // namespace coterie::inline v0::consensus
