// SPDX-License-Identifier: BSL-1.0
#pragma once

// Snapshots of `basic_leader_follower` (replication/basic_leader_follower.hpp): on a node's own disk, and for followers that cannot
// catch up by the log. replication/leader_follower.hpp includes it.

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/snapshot_transfer.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// --- details: on the disk --------------------------------------------------------------------------

template <class Lazy>
void basic_leader_follower<Lazy>::save_snapshot(std::vector<std::byte> state, output& out) {
    is_length_told_ = false;
    // A state from elsewhere is still being written: then this one is too early.
    const bool is_installing = installed_token_ > durable_token_;
    if (is_state_lost_ || arriving_.is_own || is_installing || applied_ == 0) return;
    // The first entry after which no more is kept than the options say.
    std::uint64_t base = log_.base();
    for (std::uint64_t left = applied_ - base; left > 0; left /= 2) {
        const std::uint64_t middle = base + (left + 1) / 2;
        if (log_.memory(middle - 1, applied_) > options_.kept_bytes) base = middle;
    }
    log_.drop_until(retain_for_followers(base + 1) - 1);
    // The snapshot replaces the records with the commit index.
    stored_commit_ = applied_;
    saved_ = applied_;
    const std::uint64_t index = applied_;
    // No transfer outlives a restart, so what is retained for one stays off the disk.
    out.snapshot = {.covers = last_token_,
                    .snapshot = {.epoch = epoch_,
                                 .index = index,
                                 .log = log_.part(base, log_.last(), true),
                                 .state = {},
                                 .members = stored_members()}};
    saved_bytes_ = state.size();
    out.snapshot->snapshot.state = std::move(state);
}

// A follower that finds the entries after its state gone needs another state, and under steady writes it would never
// catch up. The budget leaves the log room to grow before `snapshot_due` comes again, at half of its limit.
// Returns: the first entry to keep, which is `first` unless a follower needs earlier ones.
template <class Lazy>
std::uint64_t basic_leader_follower<Lazy>::retain_for_followers(std::uint64_t first) {
    const auto bytes_from = [this](std::uint64_t index) {
        return log_.memory(index - 1, applied_);
    };
    std::uint64_t retained = first;
    for (follower& f : followers_) {
        if (f.catch_up_from == 0) continue;
        const std::uint64_t needed = coterie::detail::first_needed(f.catch_up_from, f.matched);
        retained = coterie::detail::retain(needed, log_.base() + 1, retained,
                                           options_.max_log_bytes / 4, bytes_from);
        // It has caught up once it needs nothing that is kept for its sake.
        if (f.wants_state || f.matched + 1 < first) continue;
        f.catch_up_from = 0;
        f.backoff = {};
    }
    return retained;
}

template <class Lazy>
bool basic_leader_follower<Lazy>::rewound(std::uint64_t index) noexcept {
    if (!is_state_lost_ || index < log_.base() || index > applied_) return false;
    applied_ = index;
    is_state_lost_ = is_unreadable_ = false;
    arriving_ = {};
    return true;
}

// --- details: to a follower ------------------------------------------------------------------------

template <class Lazy>
void basic_leader_follower<Lazy>::want_state(follower& f, std::uint64_t from, steady_time now,
                                             output& out) {
    f.state_from = f.wants_state ? std::max(f.state_from, from) : from;
    if (std::exchange(f.wants_state, true)) return;
    f.part_of = 0;
    serve_states(now, out);
}

template <class Lazy>
coterie::detail::transfer_limits basic_leader_follower<Lazy>::transfer_limits() const noexcept {
    constexpr std::chrono::nanoseconds day = std::chrono::hours(24);
    // Each part repeats where the epochs began.
    const std::size_t starts = leaving_.starts.starts().size() * start_bytes;
    const std::size_t room = message_room_ > starts ? message_room_ - starts : 1;
    return {.part_bytes = std::clamp(options_.snapshot_part_bytes, std::size_t{1}, room),
            .max_in_flight_bytes = options_.max_in_flight_bytes,
            .max_in_flight_parts = most_parts_in_flight,
            .heartbeat_interval = std::min(options_.heartbeat_interval, day),
            .timeout = std::min(options_.answer_timeout, day)};
}

template <class Lazy>
void basic_leader_follower<Lazy>::serve_states(steady_time now, output& out) {
    bool is_served_to_any = false;
    for (follower& f : followers_) {
        expire_transfer(f, now, out);
        if (!f.wants_state || !f.backoff.is_over(now)) continue;
        // The entries after the state have to be here, or at the follower.
        const std::uint64_t index = leaving_.starts.base();
        if (leaving_.number != 0 && index >= f.state_from &&
            std::max(index, f.matched) >= log_.base()) {
            is_served_to_any = true;
            send_parts(f, now, out);
        } else if (applied_ >= std::max(f.state_from, log_.base()) && !arriving_.is_own &&
                   !is_state_lost_ &&
                   (!state_asked_at_.has_value() ||
                    now >= saturating_add(*state_asked_at_, options_.answer_timeout))) {
            state_asked_at_ = now;
            tell({.what = kind::snapshot_wanted}, out);
        }
    }
    // So the attempt after a failure gets a new state, which the follower may be able to load.
    if (!is_served_to_any) leaving_ = {};
}

template <class Lazy>
void basic_leader_follower<Lazy>::expire_transfer(follower& f, steady_time now, output& out) {
    if (f.catch_up_from == 0) return;
    const bool has_sent_all = f.transfer.next() == leaving_.bytes.size();
    if (coterie::detail::first_needed(f.catch_up_from, f.matched) <= log_.base()) {
        // A follower that has loaded its state may just have stopped since.
        fail_transfer(f, is_served(f) ? transfer_failure::outrun : transfer_failure::interrupted,
                      now, out);
    } else if (is_served(f) &&
               f.transfer.is_stuck(has_sent_all, f.heard_at, now, transfer_limits())) {
        fail_transfer(f, transfer_failure::stuck, now, out);
    }
}

template <class Lazy>
void basic_leader_follower<Lazy>::fail_transfer(follower& f, transfer_failure why, steady_time now,
                                                output& out) {
    if (is_served(f)) why = f.transfer.explain(why, f.heard_at);
    f.part_of = 0;
    f.catch_up_from = 0;
    if (f.backoff.fail(why, now, transfer_limits()))
        tell({.what = kind::snapshot_failed, .node = f.name}, out);
}

template <class Lazy>
auto basic_leader_follower<Lazy>::send_snapshot(std::vector<std::byte> state, steady_time now,
                                                output& out) -> result<void> {
    if (!is_leader_) return no(error::not_leader);
    if (arriving_.is_own || is_state_lost_) return no(error::no_state);
    if (state.size() > options_.max_snapshot_bytes) {
        for (follower& f : followers_)
            if (f.wants_state && !is_served(f) && f.backoff.is_over(now))
                fail_transfer(f, transfer_failure::too_large, now, out);
        return no(error::too_large);
    }
    state_asked_at_.reset();
    const std::uint64_t index = applied_;
    leaving_ = {.number = ++last_state_, .starts = log_.part(index, index, true), .bytes = {}};
    leaving_.bytes = std::move(state);
    serve_states(now, out);
    return {};
}

template <class Lazy>
void basic_leader_follower<Lazy>::send_parts(follower& f, steady_time now, output& out) {
    if (std::exchange(f.part_of, leaving_.number) != leaving_.number) f.transfer = {};
    f.catch_up_from = leaving_.starts.base() + 1;
    if (f.is_full || f.lacks_members) return;
    const auto send_part = [&](std::uint64_t offset, std::size_t size) {
        message& m = send(f.name, shipping_kind::state, out);
        out.messages.back().via = channel::stream;
        m.number = leaving_.number;
        m.offset = offset;
        m.size = leaving_.bytes.size();
        m.entries = leaving_.starts;
        const auto part = std::span(leaving_.bytes).subspan(static_cast<std::size_t>(offset), size);
        m.part.assign(part.begin(), part.end());
    };
    // An empty state gives the window nothing to count, so it is repeated until it is loaded.
    if (leaving_.bytes.empty()) return send_part(0, 0);
    const coterie::detail::transfer_limits limits = transfer_limits();
    f.transfer.fill(leaving_.bytes.size(), now, limits, send_part);
    f.transfer.probe(f.heard_at, now, limits, send_part);
}

template <class Lazy>
void basic_leader_follower<Lazy>::take_state_answer(follower& f, const message& m, steady_time now,
                                                    output& out) {
    // The follower asks for a tag (see asks_for_tag), and the host now knows that it reads one.
    if (m.number == 0 && !std::exchange(f.is_greeted, true))
        return stream_changed(f.name, stream_state::ready, now, out);
    const std::size_t size = leaving_.bytes.size();
    if (!is_served(f) || m.number != leaving_.number || size == 0 || m.offset > size) return;
    const bool has_sent_all = f.transfer.next() == size;
    // A follower that cannot load a state drops it, and then asks for its first byte.
    if (f.transfer.take_response(m.offset, now, transfer_limits()) && m.offset == 0 && has_sent_all)
        fail_transfer(f, transfer_failure::interrupted, now, out);
    serve_states(now, out);
}

// --- details: from a leader ------------------------------------------------------------------------

template <class Lazy>
auto basic_leader_follower<Lazy>::take_state(const std::string& from, const message& m, output& out)
    -> result<void> {
    // The application has not tried to load even its own state.
    if (arriving_.is_own && !is_state_lost_) return {};
    if (has(m.entries) && (!is_state_lost_ || m.entries.base() < log_.base())) {
        answer(from, position().epoch == m.epoch ? log_.last() : m.entries.base(), out);
        return {};
    }
    arriving_state& a = arriving_;
    const bool is_same = !a.is_own && a.number == m.number && a.size == m.size;
    if (!is_same) a = {};
    if (!a.is_ready) {
        a.number = m.number;
        a.starts = m.entries;
        a.size = m.size;
        coterie::detail::add_part(a.bytes, m.part, m.offset);
    }
    if (a.bytes.size() >= a.size && !std::exchange(a.is_ready, true))
        tell({.what = kind::snapshot_ready, .index = a.starts.base()}, out);
    message& answer = send(from, shipping_kind::state_answer, out);
    answer.number = m.number;
    answer.offset = a.bytes.size();
    return {};
}

template <class Lazy>
template <std::predicate<std::span<const std::byte>> F>
bool basic_leader_follower<Lazy>::install_snapshot(output& out, F&& load) {
    if (!arriving_.is_ready) return false;
    const bool is_own = arriving_.is_own;
    const bool is_known = has(arriving_.starts);
    // The log has got there by itself.
    const bool is_needed = is_own || is_state_lost_ || !is_known;
    const bool is_loaded = is_needed && integrity_.guard([&] {
        return load(std::span<const std::byte>(arriving_.bytes));
    });
    if (is_needed && !is_loaded) ++unreadable_snapshots_;
    if (is_own && !is_loaded) {
        is_state_lost_ = is_unreadable_ = true;
        return false;
    }
    arriving_state a = std::exchange(arriving_, {});
    if (!is_loaded) return false;
    if (is_own) {
        // The state is that which the log continues.
    } else if (is_known) {
        applied_ = a.starts.base();
        commit_ = std::max(commit_, applied_);
        ++snapshots_installed_;
    } else {
        replace_log(std::move(a), out);
    }
    is_state_lost_ = is_unreadable_ = false;
    if (commit_ > applied_) tell({.what = kind::committed, .index = commit_}, out);
    return true;
}

template <class Lazy>
void basic_leader_follower<Lazy>::replace_log(arriving_state a, output& out) {
    const std::uint64_t equal = log_.common_with(a.starts);
    if (equal < log_.last()) {
        discarded_ += log_.last() - equal;
        tell({.what = kind::discarded, .first = equal + 1, .index = log_.last()}, out);
    }
    log_ = std::move(a.starts);
    saved_ = applied_ = commit_ = stored_commit_ = log_.base();
    recovered_commit_ = 0;
    saved_bytes_ = a.bytes.size();
    is_length_told_ = false;
    ++snapshots_installed_;
    installed_token_ = ++last_token_;
    out.snapshot = {.covers = last_token_,
                    .snapshot = {.epoch = epoch_,
                                 .index = saved_,
                                 .log = log_,
                                 .state = std::move(a.bytes),
                                 .members = stored_members()}};
    if (!leader_.empty()) answer(leader_, saved_, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
