// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `disk_state` (detail/disk_state.hpp) sends its rows to followers, and installs those of a leader.
//
// The parts of a stream (detail/row_stream.hpp) travel in Raft's snapshot messages, with the index 0 and the number of the
// stream as their `sum`. Raft checks their cluster and their term, and takes them for a snapshot that it has already.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/disk_state.hpp>
#include <coterie/consensus/detail/row_stream.hpp>
#include <coterie/consensus/detail/transfer_window.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

template <class R>
void disk_state::receive(R& r, const std::string& from, const typename R::message& m,
                         steady_time now, typename R::output& out) {
    if (m.index != 0 || m.term != r.raft_.term()) return;
    if (m.kind == raft_kind::snapshot_answer) return take_response(r, from, m, now, out);
    if (m.kind != raft_kind::snapshot || r.raft_.has_arrived_state()) return;
    const std::pair stream(m.term, m.sum);
    if (stream < incoming_.term_and_number) return;
    if (stream > incoming_.term_and_number) {
        store_of(r).drop_copy();
        incoming_ = {.term_and_number = stream, .rows = row_receiver()};
    }
    if (!incoming_.rows) {
        // The stream has ended here. The offset 0 says that it has failed, unless Raft's response before it says more.
        r.raft_.send(from, raft_kind::snapshot_answer, out, r.raft_.last_token_).sum = m.sum;
        return;
    }
    // Only a leader that ignores its window comes to this limit.
    if (incoming_.rows->waiting() <= r.raft_.options_.max_snapshot_bytes + frame_head_bytes)
        incoming_.rows->add(m.offset, m.part);
    incoming_.owes_response = true;
}

// --- the leader ------------------------------------------------------------------------------------

template <class R>
void disk_state::send_rows(R& r, steady_time now, typename R::output& out) {
    auto& raft = r.raft_;
    if (raft.role() != raft_role::leader) return outgoing_.clear();
    for (peer_progress& p : raft.peers_) {
        if (p.state != progress_state::snapshot || !p.backoff.is_over(now) ||
            !raft.is_responding(p, now) ||
            std::any_of(outgoing_.begin(), outgoing_.end(),
                        [&](const outgoing& o) { return o.to == p.name; }))
            continue;
        p.catch_up_from = 0;
        p.rows_received = 0;
        outgoing_.push_back(
            {.to = p.name, .number = ++last_stream_, .began = now, .rows = {}, .window = {}});
    }
    for (auto o = outgoing_.begin(); o != outgoing_.end();)
        o = send_rows(r, *o, now, out) ? o + 1 : outgoing_.erase(o);
}

// Returns: whether the stream goes on.
template <class R>
bool disk_state::send_rows(R& r, outgoing& o, steady_time now, typename R::output& out) {
    auto& raft = r.raft_;
    const raft_options& options = raft.options_;
    const std::size_t peer = raft.find(o.to);
    if (peer == raft.nobody) return false;
    peer_progress& p = raft.peers_[peer];
    if (p.state != progress_state::snapshot || !p.backoff.is_over(now)) return false;
    const auto limits = transfer_limits_of(options);
    // A follower without a store never responds. One that is slower than the writes never gets to the end.
    const bool is_ignored = o.window.acknowledged() == 0 &&
                            now >= saturating_add(o.began, 16 * options.election_timeout);
    const bool is_too_slow = o.rows.end() - o.window.next() >
                             std::max(options.max_catch_up_bytes, options.max_uncommitted_bytes);
    const bool has_sent_all = o.rows.is_finished() && o.window.next() == o.rows.end();
    if (is_ignored || is_too_slow || o.window.is_stuck(has_sent_all, p.heard_at, now, limits)) {
        raft.fail_snapshot(peer, o.window.explain(transfer_failure::stuck, p.heard_at), now, out);
        return false;
    }
    const auto send = [&](std::uint64_t offset, std::size_t size) {
        const auto part = o.rows.part(offset, size);
        auto& m = raft.send(o.to, raft_kind::snapshot, out);
        m.sum = o.number;
        m.offset = offset;
        m.part.assign(part.begin(), part.end());
    };
    const bool wants_rows =
        !o.rows.is_finished() && o.window.next() == o.rows.end() && o.window.has_room(limits);
    // A follower refuses a frame above `max_snapshot_bytes`, and a frame may end with a large row.
    const std::size_t most = std::clamp(options.max_snapshot_bytes / 64, slice_bytes, scan_bytes);
    const std::size_t bytes = std::min(options.snapshot_part_bytes, most);
    state_store& store = store_of(r);
    if (wants_rows && o.prefetch != 0 && prefetched_ >= o.prefetch) {
        o.prefetch = 0;
        const bool has_more = o.rows.scan(store, bytes);
        // A scan that has failed ends early, and must not pass for the whole state.
        if (!store.failure().empty()) return false;
        if (!has_more) {
            o.rows.finish(encode_header(header_of(r)));
            p.catch_up_from = raft.applied() + 1;
        }
    }
    if (o.prefetch == 0 && !o.rows.is_finished()) {
        store.prefetch(o.rows.cursor(), bytes);
        o.prefetch = store.prefetches_;
    }
    o.window.fill(o.rows.end(), now, limits, send);
    if (!o.rows.is_finished() && o.window.has_room(limits))
        wake_at_ = saturating_add(now, scan_poll_interval);
    o.window.probe(p.heard_at, now, limits, send);
    return true;
}

template <class R>
void disk_state::take_response(R& r, const std::string& from, const typename R::message& m,
                               steady_time now, typename R::output& out) {
    auto& raft = r.raft_;
    const auto o = std::find_if(outgoing_.begin(), outgoing_.end(), [&](const outgoing& x) {
        return x.to == from && x.number == m.sum && m.offset <= x.rows.end();
    });
    const std::size_t peer = raft.find(from);
    if (o == outgoing_.end() || peer == raft.nobody || raft.role() != raft_role::leader) return;
    const std::uint64_t before = o->window.acknowledged();
    if (m.offset != 0 && m.offset < before) return;  // A later response has overtaken it.
    if (m.offset > before) raft.peers_[peer].moved_at = now;
    // A follower that asks for the first byte has restarted, or has refused the stream.
    if (o->window.take_response(m.offset, now, transfer_limits_of(raft.options_)) &&
        m.offset == 0) {
        outgoing_.erase(o);
        return raft.fail_snapshot(peer, transfer_failure::interrupted, now, out);
    }
    raft.peers_[peer].rows_received = o->window.acknowledged();
    o->rows.release(o->window.acknowledged());
}

// --- the follower ----------------------------------------------------------------------------------

// The response waits until the store has room. The leader's window is then the backpressure.
template <class R>
void disk_state::take_rows(R& r, typename R::output& out) {
    using kind = row_receiver::frame::kind;
    auto& raft = r.raft_;
    if (!incoming_.rows) return;
    row_receiver::frame next{kind::invalid};
    if (incoming_.term_and_number.first == raft.term()) {
        while ((next = incoming_.rows->next(raft.options_.max_snapshot_bytes)).what == kind::rows)
            store_of(r).add_to_copy(std::move(next.rows));
    }
    if (std::exchange(incoming_.owes_response, false) && next.what != kind::invalid &&
        !raft.leader().empty()) {
        auto& response = raft.send(raft.leader(), raft_kind::snapshot_answer, out);
        response.sum = incoming_.term_and_number.second;
        response.offset = incoming_.rows->end();
    }
    raft.rows_received_ = incoming_.rows->end();
    if (next.what == kind::incomplete) return;
    incoming_.rows.reset();
    if (next.what == kind::end) finish_copy(r, next.header);
    if (installing_) return;
    store_of(r).drop_copy();
    raft.rows_received_ = 0;
}

template <class R>
void disk_state::finish_copy(R& r, std::span<const std::byte> bytes) {
    auto& raft = r.raft_;
    std::optional<raft_snapshot> header = decode_header<R>(bytes);
    if (!header || header->index > max_index / 2 || header->log_term > raft.term()) {
        ++r.unreadable_snapshots_;
        return;
    }
    if (!raft.check_version(header->members.version)) return;
    // The log may have got there meanwhile.
    if (header->index <= raft.committed() || raft.has_arrived_state()) return;
    if (is_dirty_) commit(r);
    header->disk = raft.disk_;
    store_of(r).finish_copy(header->index, encode_header(*header));
    offer(r, *header);
    installing_ = std::move(header);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
