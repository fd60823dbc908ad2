// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` (consensus/basic_raft.hpp) replaces entries by a state, and sends the state to followers that need
// it. consensus/raft.hpp includes this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/detail/transfer_window.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// --- on this node's disk ---------------------------------------------------------------------------

template <replicable C, class E>
void basic_raft<C, E>::save_snapshot(std::vector<std::byte> state, steady_time now, output& out) {
    compact(snapshot_of_applied(std::move(state)), false, now, out);
}

// The state of `s` may be that of an earlier entry. The term and the vote are always today's.
template <replicable C, class E>
void basic_raft<C, E>::compact(raft_snapshot s, bool keeps_for_all, steady_time now, output& out) {
    const persist_token covers = positions_.cover(s.index);
    if (covers == 0) return;  // there is nothing that it would take the place of
    const std::uint64_t first = first_kept(s, keeps_for_all);
    out.snapshot = {.covers = covers, .snapshot = snapshot_of_applied(std::move(s.state))};
    out.snapshot->snapshot.index = s.index;
    out.snapshot->snapshot.log_term = s.log_term;
    out.snapshot->snapshot.members = std::move(s.members);
    base_term_ = term_of(first - 1);
    log_.drop_before(first);
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        peer_progress& p = peers_[i];
        // The rest of its state would be sent in vain.
        if (role_ == raft_role::leader && p.state == progress_state::snapshot &&
            p.catch_up_from != 0 && p.catch_up_from < first)
            fail_snapshot(i, p.transfer.explain(transfer_failure::outrun, p.heard_at), now, out);
        if (p.state == progress_state::snapshot || p.match + 1 < first) continue;
        // It has caught up once it needs nothing that is kept for its sake.
        if (p.match >= s.index || p.match + 1 > first) {
            p.catch_up_from = 0;
            p.backoff = {};
        }
    }
    // A state that was being sent helps nobody without the entries after it. Until then even a former leader keeps it:
    // it may lead again, and a large one takes time to make.
    if (leaving_.index + 1 < first) leaving_ = {};
}

// A follower that finds the entries after its snapshot gone needs another snapshot, and under steady writes it would
// never catch up.
template <replicable C, class E>
std::uint64_t basic_raft<C, E>::first_kept(const raft_snapshot& s, bool keeps_for_all) const {
    const std::uint64_t kept = std::min(options_.kept_entries, s.index);
    std::uint64_t first = std::max(s.index - kept + 1, log_.first());
    std::size_t bytes = detail::bytes_between(log_, first, s.index + 1);
    for (; bytes > options_.max_in_flight_bytes; ++first)
        bytes -= detail::bytes_between(log_, first, first + 1);
    if (role_ != raft_role::leader) return first;
    const std::size_t budget = std::max(options_.max_catch_up_bytes, s.state.size());
    const auto bytes_from = [&](std::uint64_t index) {
        return detail::bytes_between(log_, index, s.index + 1);
    };
    for (const peer_progress& p : peers_) {
        if (!keeps_for_all && p.catch_up_from == 0) continue;
        const std::uint64_t needed = coterie::detail::first_needed(p.catch_up_from, p.match);
        first = coterie::detail::retain(needed, log_.first(), first, budget, bytes_from);
    }
    return first;
}

// --- to a follower ---------------------------------------------------------------------------------

template <replicable C, class E>
void basic_raft<C, E>::begin_snapshot(std::size_t peer, steady_time now, output& out) {
    // A node that was cut off with a snapshot that names no disks would not recognize its cluster once that has an id.
    // So it waits for a later snapshot, unless the entry with the disks cannot commit without it.
    if (disk_ != 0 && members_.disks.empty()) {
        quorum::node_set with_state;
        for (unsigned i = 0; i < peers_.size(); ++i)
            if (peers_[i].next >= log_.first()) with_state.insert(i);
        if (quorums_.is_commit_quorum(with_state)) return;
    }
    peer_progress& p = peers_[peer];
    if (!p.was_heard) return;  // who is not there needs none
    // It has lost the race with the log after its last snapshot.
    if (p.state != progress_state::snapshot && p.catch_up_from != 0)
        fail_snapshot(peer, transfer_failure::interrupted, now, out);
    p.state = progress_state::snapshot;
    p.transfer = {};
    p.window.clear();
    if (!p.backoff.is_over(now)) return;
    if (leaving_.index != 0 && leaving_.index + 1 >= log_.first()) {
        send_parts(peer, now, out);
    } else if (!std::exchange(is_state_wanted_, true)) {
        tell({.what = raft_event::kind::snapshot_wanted}, out);
    }
}

// The follower has responded to a heartbeat.
template <replicable C, class E>
void basic_raft<C, E>::continue_snapshot(std::size_t peer, steady_time now, output& out) {
    peer_progress& p = peers_[peer];
    if (p.transfer.next() == 0) return begin_snapshot(peer, now, out);
    p.transfer.probe(
        p.heard_at, now, detail::transfer_limits_of(options_),
        [&](std::uint64_t offset, std::size_t size) { send_part(p, offset, size, out); });
}

template <replicable C, class E>
void basic_raft<C, E>::expire_snapshots(steady_time now, output& out) {
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        const peer_progress& p = peers_[i];
        const bool has_sent_all = p.transfer.next() == leaving_.bytes.size();
        if (p.state != progress_state::snapshot ||
            !p.transfer.is_stuck(has_sent_all, p.heard_at, now,
                                 detail::transfer_limits_of(options_)))
            continue;
        fail_snapshot(i, p.transfer.explain(transfer_failure::stuck, p.heard_at), now, out);
        release_state();
    }
}

// The follower has acknowledged more entries than before.
template <replicable C, class E>
void basic_raft<C, E>::end_snapshot(std::size_t peer) {
    peer_progress& p = peers_[peer];
    if (p.match + 1 < log_.first()) return;
    p.replicate();
    release_state();
}

template <replicable C, class E>
void basic_raft<C, E>::fail_snapshot(std::size_t peer, transfer_failure why, steady_time now,
                                     output& out) {
    peer_progress& p = peers_[peer];
    p.transfer = {};
    p.catch_up_from = 0;
    p.rows_received = 0;
    if (p.backoff.fail(why, now, detail::transfer_limits_of(options_)))
        tell({.what = raft_event::kind::snapshot_failed, .node = p.name}, out);
}

template <replicable C, class E>
void basic_raft<C, E>::decline_snapshot(transfer_failure why, steady_time now, output& out) {
    is_state_wanted_ = false;
    if (role_ != raft_role::leader) return;
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        const peer_progress& p = peers_[i];
        if (p.state == progress_state::snapshot && p.transfer.next() == 0 && p.backoff.is_over(now))
            fail_snapshot(i, why, now, out);
    }
}

template <replicable C, class E>
auto basic_raft<C, E>::send_snapshot(std::span<const std::byte> state, steady_time now, output& out)
    -> result<void> {
    is_state_wanted_ = false;
    if (role_ != raft_role::leader) return unexpected(raft_errc::not_leader);
    if (state.size() > options_.max_snapshot_bytes) {
        ++too_large_snapshots_;
        decline_snapshot(transfer_failure::too_large, now, out);
        return unexpected(raft_errc::too_large);
    }
    leaving_ = {.index = applied_, .log_term = term_of(applied_), .bytes = {}};
    writer w(leaving_.bytes);
    codec<configuration>::encode(w, members_);
    w.raw(state);
    leaving_.sum = crc32c(leaving_.bytes);
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        if (peers_[i].state != progress_state::snapshot) continue;
        peers_[i].transfer = {};
        if (peers_[i].backoff.is_over(now)) send_parts(i, now, out);
    }
    return {};
}

template <replicable C, class E>
void basic_raft<C, E>::send_parts(std::size_t peer, steady_time now, output& out) {
    peer_progress& p = peers_[peer];
    p.catch_up_from = leaving_.index + 1;
    p.transfer.fill(
        leaving_.bytes.size(), now, detail::transfer_limits_of(options_),
        [&](std::uint64_t offset, std::size_t size) { send_part(p, offset, size, out); });
}

template <replicable C, class E>
void basic_raft<C, E>::send_part(peer_progress& p, std::uint64_t offset, std::size_t size,
                                 output& out) {
    p.part_at = offset;
    p.part_round = round_;
    message& m = send(p.name, raft_kind::snapshot, out);
    m.index = leaving_.index;
    m.log_term = leaving_.log_term;
    m.offset = p.part_at;
    m.size = leaving_.bytes.size();
    m.sum = leaving_.sum;
    const auto part = std::span(leaving_.bytes).subspan(static_cast<std::size_t>(offset), size);
    writer(m.part).raw(part);
}

template <replicable C, class E>
auto basic_raft<C, E>::take_snapshot_answer(std::size_t peer, const message& m, steady_time now,
                                            output& out) -> result<void> {
    peer_progress& p = peers_[peer];
    if (p.state != progress_state::snapshot || p.transfer.next() == 0 ||
        m.index != leaving_.index || m.sum != leaving_.sum || m.offset >= leaving_.bytes.size())
        return {};
    if (m.offset > p.transfer.acknowledged()) p.moved_at = now;
    const bool has_sent_all = p.transfer.next() == leaving_.bytes.size();
    // A follower that cannot load a state drops it, and then asks for its first byte.
    if (p.transfer.take_response(m.offset, now, detail::transfer_limits_of(options_)) &&
        m.offset == 0 && has_sent_all) {
        fail_snapshot(peer, transfer_failure::interrupted, now, out);
        release_state();  // It may be able to load a later one.
    } else {
        send_parts(peer, now, out);
    }
    return {};
}

// --- from a leader ---------------------------------------------------------------------------------

template <replicable C, class E>
auto basic_raft<C, E>::check_part(const message& m) const -> result<void> {
    if (m.index <= commit_) return {};
    if (m.size > options_.max_snapshot_bytes + max_members_bytes)
        return unexpected(raft_errc::too_large);
    // Entries have to follow. Nobody who counts gets there.
    if (m.index > max_index / 2 || m.offset > m.size || m.part.size() > m.size - m.offset)
        return unexpected(raft_errc::contradiction);
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::take_snapshot(const std::string& from, const message& m, steady_time /*now*/,
                                     output& out) -> result<void> {
    if (m.index <= commit_) {
        answer_append(from, commit_, out);
        return {};
    }
    if (m.index <= last_index() && term_of(m.index) == m.log_term) {
        set_commit(m.index, out);
        answer_append(from, m.index, out);
        return {};
    }
    arriving_snapshot& a = arriving_;
    if (a.is_ready || a.is_installed) return {};  // the application is loading it
    const bool is_same =
        a.index == m.index && a.log_term == m.log_term && a.size == m.size && a.sum == m.sum;
    if (!is_same)
        a = {.index = m.index,
             .log_term = m.log_term,
             .size = m.size,
             .sum = m.sum,
             .bytes = {},
             .members = {}};
    coterie::detail::add_part(a.bytes, m.part, m.offset);
    if (a.bytes.size() < m.size) {
        message& answer = send(from, raft_kind::snapshot_answer, out);
        answer.index = m.index;
        answer.offset = a.bytes.size();
        answer.sum = m.sum;
        return {};
    }
    if (complete_arrival()) tell({.what = raft_event::kind::snapshot_ready, .index = a.index}, out);
    return {};
}

template <replicable C, class E>
void basic_raft<C, E>::install_snapshot(steady_time now, output& out) {
    arriving_snapshot a = std::exchange(arriving_, {});
    if (!a.is_ready) return;
    rows_received_ = 0;
    // Meanwhile the log may have got there. Then what comes after stays: others may count on it.
    const bool is_known =
        a.index <= commit_ || (a.index <= last_index() && term_of(a.index) == a.log_term);
    if (is_known) {
        set_commit(a.index, out);
        if (applied_ < a.index) set_applied(a.index, now, out);
        return;
    }
    log_.begin_at(a.index + 1);
    COTERIE_ASSERT(role_ != raft_role::leader);
    leaving_ = {};
    base_term_ = a.log_term;
    commit_ = applied_ = a.index;
    waiting_bytes_ = 0;
    durable_ = 0;
    for (write& w : writes_) w.last = 0;
    ++last_token_;
    add_write();
    positions_.clear();
    ++snapshots_installed_;
    a.bytes.erase(a.bytes.begin(), a.bytes.begin() + static_cast<std::ptrdiff_t>(a.state_at));
    members_ = std::move(a.members);
    out.snapshot = {.covers = last_token_, .snapshot = snapshot_of_applied(std::move(a.bytes))};
    use_members(now);
    tell({.what = raft_event::kind::members_changed, .index = a.index}, out);
    if (!leader_.empty() && leader_ != identity_.name) answer_append(leader_, a.index, out);
    release_reads(out);
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL raft_snapshot detail::raft_state::snapshot_of_applied(
    std::vector<std::byte> state, std::uint64_t log_term) const {
    raft_snapshot s{.disk = disk_,
                    .term = term_,
                    .vote = vote_,
                    .index = applied_,
                    .log_term = log_term,
                    .members = members_,
                    .state = {},
                    .cluster_id = cluster_id_,
                    .promise = cluster_id_ == 0 ? nanoseconds() : stored_promise_};
    s.state = std::move(state);
    return s;
}

COTERIE_DETAIL_DECL void detail::raft_state::release_state() noexcept {
    if (std::none_of(peers_.begin(), peers_.end(), [](const peer_progress& p) {
            return p.state == progress_state::snapshot && p.transfer.next() != 0;
        }))
        leaving_ = {};
}

// Returns: false if the state is damaged or of a later version, and was dropped.
COTERIE_DETAIL_DECL bool detail::raft_state::complete_arrival() {
    arriving_snapshot& a = arriving_;
    reader r(std::span(a.bytes).first(std::min(a.bytes.size(), max_members_bytes)));
    auto members = codec<configuration>::decode(r);
    const bool is_whole = crc32c(a.bytes) == a.sum;
    if (!is_whole || !members.has_value() || !check_version(members->version)) {
        // Its last part is no worse than the others: the leader will send all again.
        ++refused_messages_;
        a = {};
        return false;
    }
    a.members = *std::move(members);
    a.state_at = r.offset();
    a.is_ready = true;
    return true;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
