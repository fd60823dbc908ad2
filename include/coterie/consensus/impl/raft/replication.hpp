// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` (consensus/basic_raft.hpp) sends entries to all members, and commits them. consensus/raft.hpp
// includes this header.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// --- the leader ------------------------------------------------------------------------------------

// Returns: the bytes that the commands take.
template <replicable C, class E>
auto basic_raft<C, E>::check_commands(std::span<const C> commands) -> result<std::size_t> {
    if constexpr (checks_commands)
        for (const C& c : commands)
            if (const result<void> good = check_(c); !good.has_value())
                return unexpected(good.error());
    std::size_t bytes = commands.size() * sizeof(C);
    if constexpr (detail::sized_command<C>) {
        bytes = 0;
        for (const C& c : commands) {
            const std::size_t size = detail::command_bytes(c);  // may encode the command
            if (size > options_.max_command_bytes) return unexpected(raft_errc::too_large);
            bytes += size;
        }
    }
    if (commands.size() > 1 && bytes > options_.max_uncommitted_bytes)
        return unexpected(raft_errc::too_large);
    return bytes;
}

template <replicable C, class E>
auto basic_raft<C, E>::propose(std::span<const C> commands, steady_time now, output& out)
    -> result<std::uint64_t> {
    const result<std::size_t> bytes = role_ == raft_role::leader ? check_commands(commands) : 0;
    const result<std::uint64_t> index =
        bytes.has_value() ? append_commands(commands, *bytes, now, out) : unexpected(bytes.error());
    if (!index.has_value()) ++refused_proposals_;
    return index;
}

template <replicable C, class E>
auto basic_raft<C, E>::append_commands(std::span<const C> commands, std::size_t bytes,
                                       steady_time now, output& out) -> result<std::uint64_t> {
    wake(now, out);
    if (role_ != raft_role::leader || self_ == nobody) return unexpected(why_not_leader());
    if (!successor_.empty()) return unexpected(raft_errc::handing_over);
    if (waiting_bytes_ > 0 && waiting_bytes_ + bytes > options_.max_uncommitted_bytes)
        return unexpected(raft_errc::busy);
    if (commands.empty()) return log_.next();
    return append_own([&](entry_run<C>& log) { log.push_all(term_, commands); }, now, out);
}

template <replicable C, class E>
auto basic_raft<C, E>::forward(std::span<const C> commands, steady_time now, output& out)
    -> result<void> {
    wake(now, out);
    if (leader_.empty() || is_removed() || role_ == raft_role::leader)
        return unexpected(why_not_leader());
    if (const result<std::size_t> good = check_commands(commands); !good.has_value())
        return unexpected(good.error());
    const bool has_one = !out.messages.empty() && out.messages.back().to == leader_ &&
                         out.messages.back().message.kind == raft_kind::proposal;
    message* m = has_one ? &out.messages.back().message : nullptr;
    for (const C& c : commands) {
        const std::size_t bytes = detail::command_bytes(c);
        if (m == nullptr || forwarded_bytes_ + bytes > options_.max_message_bytes) {
            m = &send(leader_, raft_kind::proposal, out);
            forwarded_bytes_ = 0;
        }
        m->entries.push_all(1, std::span(&c, 1));
        forwarded_bytes_ += bytes;
    }
    return {};
}

// Returns: the index of the first entry that `push` has added.
template <replicable C, class E>
template <class Push>
std::uint64_t basic_raft<C, E>::append_own(Push&& push, steady_time now, output& out) {
    COTERIE_ASSERT(role_ == raft_role::leader);
    wake(now, out);
    const std::uint64_t begin = log_.next();
    push(log_);
    waiting_bytes_ += detail::bytes_between(log_, begin, log_.next());
    save_entries(begin, out);
    for (std::size_t i = 0, size = peers_.size(); i < size; ++i) send_all(i, now, out);
    return begin;
}

// Heartbeats are datagrams and entries go by a stream, so a quorum may respond and yet get no entry.
template <replicable C, class E>
bool basic_raft<C, E>::is_stalled(steady_time now) const {
    if (commit_ == last_index()) return false;
    quorum::node_set moving;
    for (unsigned i = 0; i < peers_.size(); ++i)
        if (i == self_ ||
            now < saturating_add(peers_[i].moved_at, stall_timeouts_ * options_.election_timeout))
            moving.insert(i);
    return !quorums_.is_commit_quorum(moving);
}

// A follower that has all entries does not count as stalled, because its disk may only be slow. But its acknowledgement may
// be lost, and the stream broken since. The leader would then neither commit nor step down, so it asks by a datagram.
template <replicable C, class E>
void basic_raft<C, E>::request_acknowledgement(const peer_progress& p, output& out) {
    message& m = send(p.name, raft_kind::append, out);
    m.index = last_index();
    m.log_term = term_of(m.index);
    m.commit = commit_;
    out.messages.back().via = channel::datagram;
}

// Returns: whether something was sent.
template <replicable C, class E>
bool basic_raft<C, E>::send_append(std::size_t peer, bool even_if_empty, steady_time now,
                                   output& out) {
    peer_progress& p = peers_[peer];
    if (peer == self_ || p.is_paused || p.state == progress_state::snapshot) return false;
    COTERIE_ASSERT(role_ == raft_role::leader && p.match < p.next && p.next <= log_.next());
    if (p.next < log_.first()) {
        begin_snapshot(peer, now, out);
        return false;
    }
    const bool is_probe = p.state == progress_state::probe;
    const bool is_full = !is_probe && (p.window.size() >= options_.max_in_flight ||
                                       p.window.bytes() >= options_.max_in_flight_bytes);
    if (!even_if_empty && (is_full || p.next == log_.next())) return false;
    const std::uint64_t end =
        is_full ? p.next : detail::end_within(log_, p.next, options_.max_message_bytes);
    message* const unsent = !is_probe && end > p.next ? unsent_append(p, out) : nullptr;
    if (unsent != nullptr && extend_append(p, *unsent, end)) return true;
    message& m = send(p.name, raft_kind::append, out);
    p.message_at = out.messages.size() - 1;
    m.index = p.next - 1;
    m.log_term = term_of(m.index);
    m.commit = commit_;
    m.entries.append(log_, p.next, end);
    p.told = std::max(p.told, std::min(commit_, end - 1));
    if (is_probe) {
        p.is_paused = true;
    } else if (end > p.next) {
        p.window.add(end - 1, detail::bytes_between(log_, p.next, end));
        p.next = end;
    }
    return true;
}

// The last append to a follower, while it is still in the output.
template <replicable C, class E>
auto basic_raft<C, E>::unsent_append(const peer_progress& p, output& out) const noexcept
    -> message* {
    if (p.message_at >= out.messages.size()) return nullptr;
    auto& last = out.messages[p.message_at];
    const bool is_it = last.message.kind == raft_kind::append && last.message.term == term_ &&
                       last.message.entries.next() == p.next && !last.message.entries.empty() &&
                       last.to == p.name;
    return is_it ? &last.message : nullptr;
}

template <replicable C, class E>
bool basic_raft<C, E>::extend_append(peer_progress& p, message& m, std::uint64_t end) {
    if (p.window.size() == 0) return false;
    const std::size_t more = detail::bytes_between(log_, p.next, end);
    if (detail::bytes_between(m.entries, m.entries.first(), m.entries.next()) + more >
        options_.max_message_bytes)
        return false;
    m.entries.append(log_, p.next, end);
    m.commit = commit_;
    p.told = std::max(p.told, std::min(commit_, end - 1));
    p.window.extend(end - 1, more);
    p.next = end;
    return true;
}

template <replicable C, class E>
auto basic_raft<C, E>::take_append_answer(std::size_t peer, const message& m, steady_time now,
                                          output& out) -> result<void> {
    if (!m.yes) {
        take_refusal(peer, m, now, out);
        return {};
    }
    peer_progress& p = peers_[peer];
    if (m.index < p.match || (m.index == p.match && p.state != progress_state::probe)) return {};
    acknowledge(peer, m.index);
    p.stored_at = now;
    switch (p.state) {
        case progress_state::probe: p.replicate(); break;
        case progress_state::replicate: p.window.answered(m.index); break;
        case progress_state::snapshot: end_snapshot(peer); break;
    }
    // Nothing more is committed by who has what was committed before.
    if (p.match > commit_ && try_commit(now, out))
        send_appends(now, out);
    else
        tell_commit(peer, out);
    if (role_ != raft_role::leader) return {};
    send_all(peer, now, out);
    if (!successor_.empty()) (void)hand_over_to(peer, out);
    return {};
}

// It has another entry there, or none. Its answer names the last one that can be the same.
template <replicable C, class E>
void basic_raft<C, E>::take_refusal(std::size_t peer, const message& m, steady_time now,
                                    output& out) {
    peer_progress& p = peers_[peer];
    const std::uint64_t refused = m.offset;
    if (p.state == progress_state::snapshot || refused <= p.match) return;
    if (p.state == progress_state::replicate) {
        p.probe();
    } else {
        if (p.next - 1 != refused) return;  // an answer to an earlier probe
        std::uint64_t same = m.index;
        if (m.log_term > 0) same = std::min(same, log_.first_after(m.log_term) - 1);
        p.next = std::max(std::min(refused, same + 1), p.match + 1);
        p.is_paused = false;
    }
    (void)send_append(peer, true, now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::acknowledge(std::size_t peer, std::uint64_t index) noexcept {
    peer_progress& p = peers_[peer];
    COTERIE_ASSERT(index <= last_index());
    p.match = std::max(p.match, index);
    p.match_round = round_;
    p.next = std::max(p.next, p.match + 1);
    acknowledged_[peer] = p.match;
}

// Counting is enough for an entry of this term alone; it commits those before it (section 5.4.2).
template <replicable C, class E>
bool basic_raft<C, E>::try_commit(steady_time now, output& out) {
    COTERIE_ASSERT(role_ == raft_role::leader);
    const std::uint64_t index = std::min(quorums_.committed(acknowledged_), last_index());
    if (index <= commit_) return false;
    if (term_of(index) != term_) return false;
    const bool is_first = !has_committed_in_term();
    set_commit(index, out);
    if (is_first) begin_reads(now, out);
    return true;
}

template <replicable C, class E>
void basic_raft<C, E>::set_commit(std::uint64_t index, output& out) {
    if (index <= commit_) return;
    COTERIE_ASSERT(index <= last_index());
    waiting_bytes_ -= std::min(waiting_bytes_, detail::bytes_between(log_, commit_ + 1, index + 1));
    const bool is_told = applied_ < commit_;
    commit_ = index;
    if (!is_told) tell({.what = raft_event::kind::committed, .index = index}, out);
}

template <replicable C, class E>
void basic_raft<C, E>::send_appends(steady_time now, output& out) {
    for (std::size_t i = 0, size = peers_.size(); i < size; ++i) {
        send_all(i, now, out);
        tell_commit(i, out);
    }
}

template <replicable C, class E>
void basic_raft<C, E>::tell_commit(std::size_t peer, output& out) {
    peer_progress& p = peers_[peer];
    const std::uint64_t common = std::min(p.match, commit_);
    if (peer == self_ || p.told >= common) return;
    p.told = common;
    if (message* const m = unsent_append(p, out)) {
        m->commit = commit_;
    } else {
        send(p.name, raft_kind::heartbeat, out).commit = common;
    }
}

// What was on its way may be lost. Appends begin anew from what the follower is known to have; a probe finds the
// parts of a snapshot that were lost.
template <replicable C, class E>
void basic_raft<C, E>::stream_changed(const std::string& peer, stream_state state, steady_time now,
                                      output& out) {
    const std::size_t at = find(peer);
    if (role_ != raft_role::leader || at == nobody || at == self_) return;
    peer_progress& p = peers_[at];
    if (p.state == progress_state::snapshot) return;
    if (state == stream_state::ready) {
        p.is_paused = false;
        (void)send_append(at, true, now, out);
    } else {
        p.probe();
        p.is_paused = state != stream_state::broken;
    }
}

// --- the follower ----------------------------------------------------------------------------------

template <replicable C, class E>
auto basic_raft<C, E>::check_entries(const message& m) const -> result<void> {
    const entry_run<C>& e = m.entries;
    if (e.empty()) return {};
    const std::uint64_t first_term = e.term_at(e.first());
    if (e.first() != m.index + 1 || first_term == 0 || first_term < m.log_term ||
        e.term_at(e.next() - 1) > m.term)
        return unexpected(raft_errc::contradiction);
    // Codecs yield valid members alone; but not every message has come by a wire.
    for (const entry_mark& mark : e.marks())
        if (mark.kind == entry_kind::members && !mark.members.validate().has_value())
            return unexpected(raft_errc::contradiction);
    // No leader has so much that is not committed, with the entries by which each of many has begun its term.
    constexpr std::size_t beginnings = std::size_t{32} << 10;
    if (waiting_bytes_ <= beginnings) return {};
    const std::size_t bytes = detail::bytes_between(e, e.first(), e.next());
    std::size_t most = 2 * options_.max_uncommitted_bytes;
    // A new leader commits nothing before its first entry arrives. What it has inherited may be as large as a state.
    if (last_term() < m.term) most = std::max(most, options_.max_snapshot_bytes);
    most += beginnings;
    if (m.commit < e.next() - 1 && waiting_bytes_ > most && waiting_bytes_ + bytes > most)
        return unexpected(raft_errc::busy);
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::take_append(const std::string& from, const message& m, steady_time now,
                                   output& out) -> result<void> {
    if (m.index < commit_) {
        answer_append(from, commit_, out);
        return {};
    }
    const bool is_same = m.index <= last_index() && term_of(m.index) == m.log_term;
    if (!is_same) {
        std::uint64_t same = std::min(m.index, last_index());
        same = std::min(same, std::max(log_.first_after(m.log_term), log_.first()) - 1);
        message& answer = send(from, raft_kind::append_answer, out, ballot_written());
        answer.index = same;
        answer.log_term = term_of(same);
        answer.offset = m.index;
        return {};
    }
    std::uint64_t begin = m.index + 1;
    const std::uint64_t end = begin + m.entries.size();
    while (begin < end && begin < log_.next() && log_.term_at(begin) == m.entries.term_at(begin))
        ++begin;
    const bool has_new = begin < end;
    if (has_new) {
        if (!check_version(detail::machine_version_in(m.entries))) return {};
        const bool loses_members = members_from(begin) != nullptr;
        if (begin < log_.next()) cut(begin);
        log_.append(m.entries, begin, end);
        waiting_bytes_ += detail::bytes_between(log_, begin, end);
        if (loses_members || members_from(begin) != nullptr) use_members(now);
    }
    verified_ = std::max(verified_, end - 1);
    set_commit(std::min(m.commit, end - 1), out);
    // With what is committed: a node that starts again must not go back to members that these entries have outlived.
    if (has_new) save_entries(begin, out);
    answer_append(from, end - 1, out);
    return {};
}

// This node has all entries up to that one: the answer says so once they are on its disk.
template <replicable C, class E>
void basic_raft<C, E>::answer_append(const std::string& to, std::uint64_t index, output& out) {
    const persist_token after = index <= durable_ ? ballot_written() : last_token_;
    message& answer = send(to, raft_kind::append_answer, out, after);
    answer.yes = true;
    answer.index = index;
}

// --- the application -------------------------------------------------------------------------------

template <replicable C, class E>
template <std::invocable<std::uint64_t, const C&> F>
void basic_raft<C, E>::apply(steady_time now, output& out, F&& f) {
    // A configuration may commit more.
    while (applied_ < commit_) apply_before(commit_ + 1, now, out, f);
}

template <replicable C, class E>
template <class F>
void basic_raft<C, E>::apply_before(std::uint64_t end, steady_time now, output& out, F& f) {
    const auto& marks = log_.marks();
    auto mark = detail::has_marks_from(log_, applied_ + 1)
                    ? marks.begin() + static_cast<std::ptrdiff_t>(log_.marks_until(applied_))
                    : marks.end();
    for (std::uint64_t i = applied_ + 1; i < end; ++i) {
        const bool is_marked = mark != marks.end() && mark->index == i;
        if (!is_marked || (mark++)->kind == entry_kind::command) f(i, log_.command_at(i));
    }
    set_applied(end - 1, now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::set_applied(std::uint64_t index, steady_time now, output& out) {
    COTERIE_ASSERT(applied_ <= index && index <= commit_);
    const std::uint64_t before = std::exchange(applied_, index);
    // No event has come for what was committed while the application was at work.
    if (before < index && index < commit_)
        tell({.what = raft_event::kind::committed, .index = commit_}, out);
    // A state that has arrived, whole or in part, may be older by now.
    if (arriving_.index != 0 && arriving_.index <= index && !arriving_.is_installed)
        refuse_snapshot();
    if (detail::has_marks_from(log_, before + 1)) apply_members(before, now, out);
    if (role_ == raft_role::leader) change_by_itself(now, out);
    if (!reads_.empty()) release_reads(out);
}

// Takes on the configurations among the entries that were applied after this one.
template <replicable C, class E>
void basic_raft<C, E>::apply_members(std::uint64_t after, steady_time now, output& out) {
    bool has_changed = false;
    for (std::size_t mark = log_.marks_until(after);
         mark < log_.marks().size() && log_.marks()[mark].index <= applied_; ++mark) {
        if (log_.marks()[mark].kind != entry_kind::members) continue;
        set_members(log_.marks()[mark].members);
        has_changed = true;
        tell({.what = raft_event::kind::members_changed, .index = log_.marks()[mark].index}, out);
    }
    if (has_changed && role_ == raft_role::leader) lead_members(now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
