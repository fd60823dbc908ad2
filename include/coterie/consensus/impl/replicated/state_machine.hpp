// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replicated` applies committed entries, expires sessions, and saves and loads snapshots.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/replica_digest.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft.hpp>  // IWYU pragma: keep
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// Does what follows from the last call: loads a state that has arrived, applies what is committed, and sends what
// waits.
template <replicable_machine S>
void basic_replicated<S>::settle_running(steady_time now, output& out) {
    const std::uint64_t applied = raft_.applied();
    if constexpr (is_stored)
        if (is_on_disk()) disk_.settle(*this, now, out);
    if constexpr (encodable<S>)
        if (!is_on_disk()) settle_in_memory(now, out);
    // The tasks also report that the node has just stopped.
    if (!tasks_.all.empty()) tasks_.settle(*this, now, out);
    if (stopped_by_) return;
    if (options_.tells_applied && raft_.applied() != applied)
        out.events.push_back({event(event::applied, raft_.applied())});
    if (raft_.is_removed() && raft_.applied() == raft_.committed()) lose_requests(out);
    if (raft_.leader() != leader_ || raft_.term() != term_) {
        leader_ = raft_.leader();
        term_ = raft_.term();
        must_send_ = !leader_.empty();
        const bool leads = raft_.role() == raft_role::leader;
        led_from_ = now;
        led_from_time_ = sessions_.now();
        time_at_ = leads ? saturating_add(now, options_.session_timeout / 8) : steady_time::max();
    }
    if (must_send_ && begin_ < requests_.size()) send_requests(now, out);
}

template <replicable_machine S>
void basic_replicated<S>::settle_in_memory(steady_time now, output& out) {
    if (raft_.has_arrived_state()) {
        if (load_state(raft_.arrived_state()).has_value()) {
            raft_.install_snapshot(now, out);
            finish_known(out);
        } else {
            ++unreadable_snapshots_;
            raft_.refuse_snapshot();
        }
    }
    // Under fast writes the log would grow to many times the state before this node's turn.
    if (verifying_.is_in_flight() && applied_bytes_ >= snapshot_bytes_) verifying_.hurry(now);
    if (now >= verifying_.due_at() && has_real_time_) verifying_.postpone_if_running(now);
    // The output has one place for a snapshot.
    if (now >= verifying_.due_at() && !out.snapshot && !verifying_.finish(raft_, now, out))
        ++unreadable_snapshots_;
    if (raft_.applied() < raft_.committed()) {
        raft_.apply(now, out, [&](std::uint64_t index, const entry& e) { take(index, e, out); });
        if (is_snapshot_due() && !verifying_.is_in_flight()) save_state(now, out);
    }
    if (!raft_.is_state_wanted()) return;
    const std::vector<std::byte> state = encode_state();
    // A large state is left for the follower to verify, since sending it replaces no entries here.
    if (is_verified_in_background(state.size()) || is_readable(state))
        (void)raft_.send_snapshot(state, now, out);
    else
        raft_.decline_snapshot(now, out);
}

template <replicable_machine S>
void basic_replicated<S>::take(std::uint64_t index, const entry& e, output& out) {
    const std::size_t bytes = detail::command_bytes(e);
    applied_bytes_ += bytes;
    unmeasured_bytes_ += bytes;
    if (e.client != 0) return take_command(e, out);
    if (detail::check_word::is_in(e))
        return detail::replica_digest<basic_replicated>::take_entry(*this, index, e.sequence);
    // An entry of 0.1.1 names no limit. A snapshot then keeps its result, whatever the options are at the next start.
    const bool is_time = e.sequence % 2 == 0;
    const std::uint64_t limit = is_time ? e.sequence / 2 : e.acknowledged;
    has_used_options_ = has_used_options_ || limit == 0;
    if (is_time) {
        const auto time = [](std::uint64_t count) {
            return nanoseconds(static_cast<nanoseconds::rep>(std::min(count, max_index)));
        };
        return sessions_.pass_time(time(e.acknowledged),
                                   limit == 0 ? options_.session_timeout : time(limit));
    }
    sessions_.open(index, limit == 0 ? options_.max_sessions
                                     : static_cast<std::size_t>(
                                           std::min<std::uint64_t>(limit, ~std::size_t{0})));
    if (e.sequence != asked_by_) return;
    asked_by_ = 0;
    session_ = index;
    session_base_ = first_ - 1;
    must_send_ = true;
}

template <replicable_machine S>
void basic_replicated<S>::take_command(const entry& e, output& out) {
    // Each client keeps to its own `max_under_way`, which need not be this node's.
    const session_verdict verdict =
        sessions_.judge(e.client, e.sequence, e.acknowledged, ~std::uint64_t{0});
    if (verdict == session_verdict::apply) {
        answer a = machine_.apply(e.command);
        if constexpr (is_stored) disk_.check_answer(*this, a);
        if (e.client == session_) finish(session_base_ + e.sequence, &a, out);
        sessions_.keep(e.client, e.sequence, std::move(a));
        return;
    }
    if (e.client != session_) return;
    if (verdict == session_verdict::repeated) {
        finish(session_base_ + e.sequence, sessions_.find_answer(e.client, e.sequence), out);
    } else if (verdict == session_verdict::unknown) {
        // The log has forgotten this node. Had it applied one of the commands that wait, this node would have seen the
        // answer.
        session_ = 0;
        must_send_ = true;
    }
}

template <replicable_machine S>
std::vector<std::byte> basic_replicated<S>::encode_state() const {
    std::vector<std::byte> bytes;
    bytes.reserve(snapshot_bytes_ + applied_bytes_);  // each growth would copy it while all wait
    writer w(bytes);
    codec<session_table<answer>>::encode(w, sessions_);
    codec<S>::encode(w, machine_);
    return bytes;
}

template <replicable_machine S>
template <class State>
auto basic_replicated<S>::decode_state(std::span<const std::byte> state)
    -> expected<std::pair<session_table<answer>, State>, decode_error> {
    reader r(state, coterie::detail::stored_limits());
    auto sessions = r.read<session_table<answer>>();
    auto machine = r.read<State>();
    if (!r.finish() || !sessions.has_value() || !machine.has_value()) return unexpected(r.error());
    return std::pair(*std::move(sessions), *std::move(machine));
}

template <replicable_machine S>
auto basic_replicated<S>::load_state(std::span<const std::byte> state)
    -> expected<void, decode_error> {
    auto decoded = decode_state<S>(state);
    if (!decoded.has_value()) return unexpected(decoded.error());
    sessions_ = std::move(decoded->first);
    machine_ = std::move(decoded->second);
    snapshot_bytes_ = state.size();
    state_bytes_ = state.size();
    unmeasured_bytes_ = 0;
    return {};
}

template <replicable_machine S>
bool basic_replicated<S>::is_readable(std::span<const std::byte> own_state) {
    if (decodes(own_state)) return true;
    ++unreadable_snapshots_;
    return false;
}

// A snapshot measures the state, so one comes early when the state may have crossed its limit.
template <replicable_machine S>
bool basic_replicated<S>::is_snapshot_due() const noexcept {
    const std::size_t most = options_.max_state_bytes;
    return has_used_options_ ||
           applied_bytes_ >= std::max(options_.snapshot_after_bytes, snapshot_bytes_) ||
           (snapshot_bytes_ <= most && applied_bytes_ > std::max(most - snapshot_bytes_, most / 4));
}

template <replicable_machine S>
void basic_replicated<S>::save_state(steady_time now, output& out) {
    has_used_options_ = false;
    measure_at_ = saturating_add(now, 10 * options_.raft.election_timeout);
    if (save_copy_of_state(now)) return note_state_size(snapshot_bytes_, out);
    std::vector<std::byte> state = encode_state();
    note_state_size(state.size(), out);
    snapshot_bytes_ = state.size();
    applied_bytes_ = 0;
    // The entries are the only other copy of the state.
    if (is_verified_in_background(state.size()))
        verifying_.begin(raft_, std::move(state), snapshot_bytes_, {}, decodes, now);
    else if (is_readable(state))
        raft_.save_snapshot(std::move(state), now, out);
}

// Returns: false if the state has to be encoded on this thread.
template <replicable_machine S>
bool basic_replicated<S>::save_copy_of_state([[maybe_unused]] steady_time now) {
    if constexpr (requires { requires S::copies_on_write; }) {
        std::vector<std::byte> sessions = coterie::encode(sessions_);
        const std::size_t size = sessions.size() + machine().encoded_size();
        // An estimate is no reason to refuse commands, so a state that may be too large is measured.
        if (!is_verified_in_background(size) || size > options_.max_state_bytes) return false;
        auto encode_machine = [copy = machine_, size](std::vector<std::byte>& state) {
            state.reserve(size + size / 8);
            writer w(state);
            codec<S>::encode(w, copy);
        };
        verifying_.begin(raft_, std::move(sessions), size, std::move(encode_machine), decodes, now);
        snapshot_bytes_ = size;
        applied_bytes_ = 0;
        return true;
    }
    return false;
}

template <replicable_machine S>
void basic_replicated<S>::note_state_size(std::size_t bytes, output& out) {
    if (state_bytes_ <= options_.max_state_bytes && bytes > options_.max_state_bytes)
        out.events.push_back({event(event::state_too_large, bytes)});
    state_bytes_ = bytes;
    unmeasured_bytes_ = 0;
}

// The limit cannot wait for the last snapshot, whose thread may take any time.
template <replicable_machine S>
void basic_replicated<S>::measure_state(steady_time now, output& out) {
    // The output has one place for a snapshot.
    if (!out.snapshot && !verifying_.is_in_flight()) return save_state(now, out);
    measure_at_ = saturating_add(now, 10 * options_.raft.election_timeout);
    if constexpr (requires { requires S::copies_on_write; }) {
        const std::size_t size = coterie::encode(sessions_).size() + machine().encoded_size();
        if (size <= options_.max_state_bytes) return note_state_size(size, out);
    }
    note_state_size(encode_state().size(), out);
}

// Returns whether the state may grow beyond five quarters of its limit. Each member may have as much in flight as this node.
template <replicable_machine S>
bool basic_replicated<S>::may_overshoot(std::size_t bytes_in_flight) const noexcept {
    const std::uint64_t members = raft_.members().voters.size() + raft_.members().learners.size();
    const std::uint64_t size =
        std::max<std::uint64_t>(members, 1) * bytes_in_flight + state_bytes_ + unmeasured_bytes_;
    const std::uint64_t most = options_.max_state_bytes;
    return size > most && size - most > most / 4;
}

// `bytes_in_flight` counts these commands too.
template <replicable_machine S>
auto basic_replicated<S>::check_room(std::span<const typename S::command> commands,
                                     std::size_t bytes_in_flight, [[maybe_unused]] steady_time now,
                                     [[maybe_unused]] output& out) -> result<void> {
    const std::size_t most = options_.max_state_bytes;
    if (is_on_disk() || (state_bytes_ <= most && !may_overshoot(bytes_in_flight))) return {};
    if constexpr (requires { std::as_const(machine_).may_grow(commands.front()); }) {
        if (std::none_of(commands.begin(), commands.end(),
                         [this](const auto& c) { return std::as_const(machine_).may_grow(c); }))
            return {};
    }
    // The commands since the last measurement may have made room, or taken less than their size.
    if constexpr (encodable<S>)
        if (state_bytes_ > most ? unmeasured_bytes_ > 0 && now >= measure_at_
                                : unmeasured_bytes_ > most / 8)
            measure_state(now, out);
    if (state_bytes_ > most) return unexpected(raft_errc::state_too_large);
    // Without a command in flight, no answer would end the wait.
    if (under_way_bytes_ > 0 && may_overshoot(bytes_in_flight)) return unexpected(raft_errc::busy);
    return {};
}

// The leader's clock moves the time of the log, while there are sessions that could end.
template <replicable_machine S>
void basic_replicated<S>::pass_time(steady_time now, output& out) {
    time_at_ = saturating_add(now, options_.session_timeout / 8);
    // Until the cluster has an id, a member may run 0.1.1, which cannot read an entry that names the timeout.
    if (raft_.role() != raft_role::leader || sessions_.size() == 0 || raft_.cluster_id() == 0)
        return;
    const nanoseconds time = led_from_time_ + (now - led_from_);
    const auto timeout = static_cast<std::uint64_t>(options_.session_timeout.count());
    const entry e{.sequence = 2 * timeout,
                  .acknowledged = static_cast<std::uint64_t>(time.count())};
    (void)raft_.propose(e, now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
