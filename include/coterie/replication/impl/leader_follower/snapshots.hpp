// SPDX-License-Identifier: BSL-1.0
#pragma once

// Snapshots of `basic_leader_follower` (replication/basic_leader_follower.hpp): on a node's own disk, and for followers that cannot
// catch up by the log. replication/leader_follower.hpp includes it.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline v0::replication {

// --- details: on the disk --------------------------------------------------------------------------

template <class M>
void basic_leader_follower<M>::save_snapshot(std::vector<std::byte> state, output& out) {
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
    log_.drop_until(base);
    saved_ = applied_;
    const std::uint64_t index = applied_;
    out.snapshot = {.covers = last_token_,
                    .snapshot = {.epoch = epoch_, .index = index, .log = log_, .state = {}}};
    out.snapshot->snapshot.state = std::move(state);
}

template <class M>
bool basic_leader_follower<M>::rewound(std::uint64_t index) noexcept {
    if (!is_state_lost_ || index < log_.base() || index > applied_) return false;
    applied_ = index;
    is_state_lost_ = is_unreadable_ = false;
    arriving_ = {};
    return true;
}

// --- details: to a follower ------------------------------------------------------------------------

template <class M>
void basic_leader_follower<M>::want_state(follower& f, std::uint64_t from, steady_time now,
                                          output& out) {
    f.state_from = f.wants_state ? std::max(f.state_from, from) : from;
    if (std::exchange(f.wants_state, true)) return;
    f.part_of = 0;
    serve_states(now, out);
}

template <class M>
void basic_leader_follower<M>::serve_states(steady_time now, output& out) {
    bool is_wanted = false;
    for (follower& f : followers_) {
        if (!f.wants_state) continue;
        is_wanted = true;
        // The entries after it have to be here.
        const std::uint64_t least = std::max(f.state_from, log_.base());
        if (leaving_.number != 0 && leaving_.starts.base() >= least) {
            if (f.part_of != leaving_.number) send_part(f, 0, now, out);
        } else if (applied_ >= least && !arriving_.is_own && !is_state_lost_ &&
                   (!state_asked_at_.has_value() ||
                    now >= saturating_add(*state_asked_at_, options_.answer_timeout))) {
            state_asked_at_ = now;
            tell({.what = kind::snapshot_wanted}, out);
        }
    }
    if (!is_wanted) leaving_ = {};
}

template <class M>
auto basic_leader_follower<M>::send_snapshot(std::vector<std::byte> state, steady_time now,
                                             output& out) -> result<void> {
    if (!is_leader_) return no(error::not_leader);
    if (arriving_.is_own || is_state_lost_) return no(error::no_state);
    if (state.size() > options_.max_snapshot_bytes) return no(error::too_large);
    state_asked_at_.reset();
    const std::uint64_t index = applied_;
    leaving_ = {.number = ++last_state_, .starts = log_.part(index, index, true), .bytes = {}};
    leaving_.bytes = std::move(state);
    serve_states(now, out);
    return {};
}

// The first message of a state has no bytes: its answer tells which part the follower needs.
template <class M>
void basic_leader_follower<M>::send_part(follower& f, std::uint64_t at, steady_time now,
                                         output& out) {
    if (f.is_full) return;
    const bool is_first = std::exchange(f.part_of, leaving_.number) != leaving_.number;
    f.part_at = is_first ? max_log_number : at;
    f.progress_at = now;
    message& m = send(f.name, shipping_kind::state, out);
    out.messages.back().via = channel::stream;
    m.number = leaving_.number;
    m.offset = at;
    m.size = leaving_.bytes.size();
    m.entries = leaving_.starts;
    const auto rest = std::span(leaving_.bytes).subspan(static_cast<std::size_t>(at));
    const std::size_t starts = m.entries.starts().size() * start_bytes;
    const std::size_t room = message_room_ > starts ? message_room_ - starts : 1;
    const auto part = rest.first(
        is_first ? 0 : std::min(std::min(rest.size(), options_.snapshot_part_bytes), room));
    m.part.assign(part.begin(), part.end());
}

template <class M>
void basic_leader_follower<M>::take_state_answer(follower& f, const message& m, steady_time now,
                                                 output& out) {
    // The follower asks for a tag (see asks_for_tag), and the host now knows that it reads one.
    if (m.number == 0 && !std::exchange(f.is_greeted, true))
        return stream_changed(f.name, stream_state::ready, now, out);
    const bool is_it = f.wants_state && f.part_of == m.number && m.number == leaving_.number;
    // An answer that comes twice must not send everything after it twice.
    if (!is_it || m.number == 0 || m.offset == f.part_at) return;
    f.progress_at = now;
    if (m.offset >= leaving_.bytes.size()) return void(f.has_all_of = m.number);
    for (const follower& x : followers_)
        if (x.wants_state && x.has_all_of != m.number) return send_part(f, m.offset, now, out);
    // All that want this state have had it whole and could not load it. The next one may be readable.
    leaving_ = {};
    serve_states(now, out);
}

// --- details: from a leader ------------------------------------------------------------------------

template <class M>
auto basic_leader_follower<M>::take_state(const std::string& from, const message& m, output& out)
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
        if (m.offset == a.bytes.size()) a.bytes.insert(a.bytes.end(), m.part.begin(), m.part.end());
    }
    if (a.bytes.size() >= a.size && !std::exchange(a.is_ready, true))
        tell({.what = kind::snapshot_ready, .index = a.starts.base()}, out);
    message& answer = send(from, shipping_kind::state_answer, out);
    answer.number = m.number;
    answer.offset = a.bytes.size();
    return {};
}

template <class M>
template <std::predicate<std::span<const std::byte>> F>
bool basic_leader_follower<M>::install_snapshot(output& out, F&& load) {
    if (!arriving_.is_ready) return false;
    const bool is_own = arriving_.is_own;
    const bool is_known = has(arriving_.starts);
    // The log has got there by itself.
    const bool is_needed = is_own || is_state_lost_ || !is_known;
    const bool is_loaded = is_needed && load(std::span<const std::byte>(arriving_.bytes));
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

template <class M>
void basic_leader_follower<M>::replace_log(arriving_state a, output& out) {
    const std::uint64_t equal = log_.common_with(a.starts);
    if (equal < log_.last()) {
        discarded_ += log_.last() - equal;
        tell({.what = kind::discarded, .first = equal + 1, .index = log_.last()}, out);
    }
    log_ = std::move(a.starts);
    saved_ = applied_ = commit_ = log_.base();
    is_length_told_ = false;
    ++snapshots_installed_;
    installed_token_ = ++last_token_;
    out.snapshot = {
        .covers = last_token_,
        .snapshot = {.epoch = epoch_, .index = saved_, .log = log_, .state = std::move(a.bytes)}};
    if (!leader_.empty()) answer(leader_, saved_, out);
}

}  // namespace coterie::inline v0::replication
