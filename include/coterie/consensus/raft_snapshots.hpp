// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` (consensus/basic_raft.hpp) replaces entries by a state, and sends the state to followers that need
// it. consensus/raft.hpp includes this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/command_bytes.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_mistake.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline v0::consensus {

// --- on this node's disk ---------------------------------------------------------------------------

template <replicable C, class E, class M>
void basic_raft<C, E, M>::save_snapshot(std::vector<std::byte> state, steady_time /*now*/,
                                        output& out) {
    const persist_token covers = positions_.cover(applied_);
    if (covers == 0) return;  // there is nothing that it would take the place of
    out.snapshot = {.covers = covers,
                    .snapshot = {.disk = disk_,
                                 .term = term_,
                                 .vote = vote_,
                                 .index = applied_,
                                 .log_term = term_of(applied_),
                                 .members = members_,
                                 .state = {},
                                 .cluster_id = cluster_id_,
                                 .promise = cluster_id_ == 0 ? nanoseconds() : stored_promise_}};
    out.snapshot->snapshot.state = std::move(state);
    if (M::has(raft_mistake::snapshot_without_members)) out.snapshot->snapshot.members = {};
    const std::uint64_t kept = std::min(options_.kept_entries, applied_);
    std::uint64_t first = std::max(applied_ - kept + 1, log_.first());
    std::size_t bytes = detail::bytes_between(log_, first, applied_ + 1);
    for (; bytes > options_.max_in_flight_bytes; ++first)
        bytes -= detail::bytes_between(log_, first, first + 1);
    base_term_ = term_of(first - 1);
    log_.drop_before(first);
    // A node that leads no longer keeps a state that it was sending: it may lead again, and a large one takes time to
    // make.
    if (role_ != raft_role::leader && leaving_.index + 1 < first) leaving_ = {};
}

// --- to a follower ---------------------------------------------------------------------------------

template <replicable C, class E, class M>
void basic_raft<C, E, M>::begin_snapshot(std::size_t peer, output& out) {
    peer_progress& p = peers_[peer];
    if (!p.was_heard) return;  // who is not there needs none
    p.state = progress_state::snapshot;
    p.part_at = 0;
    p.window.clear();
    if (leaving_.index != 0 && leaving_.index + 1 >= log_.first()) {
        send_part(peer, 0, out);
    } else if (!std::exchange(is_state_wanted_, true)) {
        tell({.what = raft_event::kind::snapshot_wanted}, out);
    }
}

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::send_snapshot(std::span<const std::byte> state, steady_time /*now*/,
                                        output& out) -> result<void> {
    is_state_wanted_ = false;
    if (role_ != raft_role::leader) return std::unexpected(raft_errc::not_leader);
    if (state.size() > options_.max_snapshot_bytes) {
        ++too_large_snapshots_;
        return std::unexpected(raft_errc::too_large);
    }
    leaving_ = {.index = applied_, .log_term = term_of(applied_), .bytes = {}};
    writer w(leaving_.bytes);
    codec<configuration>::encode(
        w, M::has(raft_mistake::snapshot_without_members) ? configuration() : members_);
    w.raw(state);
    leaving_.sum = crc32c(leaving_.bytes);
    for (std::size_t i = 0; i < peers_.size(); ++i)
        if (peers_[i].state == progress_state::snapshot) send_part(i, 0, out);
    return {};
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::send_part(std::size_t peer, std::uint64_t at, output& out) {
    peer_progress& p = peers_[peer];
    p.part_at = at;
    p.part_round = round_;
    message& m = send(p.name, raft_kind::snapshot, out);
    m.index = leaving_.index;
    m.log_term = leaving_.log_term;
    m.offset = at;
    m.size = leaving_.bytes.size();
    m.sum = leaving_.sum;
    const auto rest = std::span(leaving_.bytes).subspan(static_cast<std::size_t>(at));
    const auto part = rest.first(std::min(rest.size(), options_.snapshot_part_bytes));
    m.part.assign(part.begin(), part.end());
}

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::take_snapshot_answer(std::size_t peer, const message& m, steady_time now,
                                               output& out) -> result<void> {
    peer_progress& p = peers_[peer];
    const bool is_it = p.state == progress_state::snapshot && m.index == leaving_.index &&
                       m.sum == leaving_.sum && m.offset < leaving_.bytes.size();
    if (is_it && m.offset > p.part_at) p.moved_at = now;
    // An answer that comes twice must not send everything after it twice.
    if (is_it && m.offset != p.part_at) send_part(peer, m.offset, out);
    return {};
}

// --- from a leader ---------------------------------------------------------------------------------

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::check_part(const message& m) const -> result<void> {
    if (m.index <= commit_) return {};
    if (m.size > options_.max_snapshot_bytes + max_members_bytes)
        return std::unexpected(raft_errc::too_large);
    // Entries have to follow. Nobody who counts gets there.
    if (m.index > max_index / 2 || m.offset > m.size || m.part.size() > m.size - m.offset)
        return std::unexpected(raft_errc::contradiction);
    return {};
}

template <replicable C, class E, class M>
auto basic_raft<C, E, M>::take_snapshot(const std::string& from, const message& m,
                                        steady_time /*now*/, output& out) -> result<void> {
    if (m.index <= commit_ && !M::has(raft_mistake::old_snapshot_installed)) {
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
    if (!is_same && !(M::has(raft_mistake::parts_mixed) && a.index != 0))
        a = {.index = m.index,
             .log_term = m.log_term,
             .size = m.size,
             .sum = m.sum,
             .bytes = {},
             .members = {}};
    if (m.offset == a.bytes.size()) a.bytes.insert(a.bytes.end(), m.part.begin(), m.part.end());
    if (a.bytes.size() < m.size) {
        message& answer = send(from, raft_kind::snapshot_answer, out);
        answer.index = m.index;
        answer.offset = a.bytes.size();
        answer.sum = m.sum;
        return {};
    }
    reader r(std::span(a.bytes).first(std::min(a.bytes.size(), max_members_bytes)));
    auto members = codec<configuration>::decode(r);
    const bool is_whole = crc32c(a.bytes) == m.sum || M::has(raft_mistake::parts_mixed);
    if (!is_whole || !members.has_value()) {
        // Its last part is no worse than the others: the leader will send all again.
        ++refused_messages_;
        a = {};
        return {};
    }
    a.members = *std::move(members);
    a.state_at = r.offset();
    a.is_ready = true;
    tell({.what = raft_event::kind::snapshot_ready, .index = a.index}, out);
    return {};
}

template <replicable C, class E, class M>
void basic_raft<C, E, M>::install_snapshot(steady_time now, output& out) {
    arriving_snapshot a = std::exchange(arriving_, {});
    if (!a.is_ready) return;
    // Meanwhile the log may have got there. Then what comes after stays: others may count on it.
    const bool is_known =
        a.index <= commit_ || (a.index <= last_index() && term_of(a.index) == a.log_term);
    if (is_known && !M::has(raft_mistake::old_snapshot_installed)) {
        set_commit(a.index, out);
        if (applied_ < a.index) set_applied(a.index, now, out);
        return;
    }
    if (M::has(raft_mistake::snapshot_keeps_log) && a.index <= last_index())
        log_.drop_before(a.index + 1);
    else
        log_.begin_at(a.index + 1);
    COTERIE_ASSERT(is_mutant || role_ != raft_role::leader);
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
    std::vector<std::byte> state(a.bytes.begin() + static_cast<std::ptrdiff_t>(a.state_at),
                                 a.bytes.end());
    out.snapshot = {.covers = last_token_,
                    .snapshot = {.disk = disk_,
                                 .term = term_,
                                 .vote = vote_,
                                 .index = a.index,
                                 .log_term = a.log_term,
                                 .members = a.members,
                                 .state = std::move(state),
                                 .cluster_id = cluster_id_,
                                 .promise = cluster_id_ == 0 ? nanoseconds() : stored_promise_}};
    members_ = std::move(a.members);
    use_members(now);
    tell({.what = raft_event::kind::members_changed, .index = a.index}, out);
    if (!leader_.empty() && leader_ != identity_.name) answer_append(leader_, a.index, out);
    release_reads(out);
}

}  // namespace coterie::inline v0::consensus
