// SPDX-License-Identifier: BSL-1.0
#pragma once

// The functions of `basic_replicated` (consensus/basic_replicated.hpp). consensus/replicated.hpp includes this header.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft.hpp>  // IWYU pragma: keep
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline v0::consensus {

// --- calls -----------------------------------------------------------------------------------------

template <replicable_machine S, class M>
basic_replicated<S, M>::basic_replicated(const raft_identity& identity, replicated_options options,
                                         S machine)
    : options_(options),
      raft_(identity, options.raft),
      name_(identity.name),
      boot_(identity.boot),
      machine_(std::move(machine)) {
    COTERIE_DETAIL_REQUIRE_VALID(options_);
    COTERIE_ASSERT(encodable<S> || is_on_disk());
    patience_ = options_.raft.election_timeout;
}

template <replicable_machine S, class M>
replicated_status basic_replicated<S, M>::status() const {
    const auto open = std::count_if(requests_.begin() + static_cast<std::ptrdiff_t>(begin_),
                                    requests_.end(), [](const request& r) { return !r.is_done; });
    return {.raft = raft_.status(),
            .under_way = static_cast<std::size_t>(open),
            .sessions = sessions_.size(),
            .unreadable_snapshots = unreadable_snapshots_,
            .state_bytes = snapshot_bytes_};
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::run_on(const host_traits& host) {
    if (boot_ == 0) boot_ = host.boot;
    check_.run_on(host, options_.raft);
    raft_.run_on(host);
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::start(steady_time now, output& out) {
    if (stopped_by_) return;
    random_ =
        rng(coterie::detail::start_number(name_, boot_, now), "replicated", raft_.log().next());
    if constexpr (is_stored)
        if (is_on_disk() && !disk_.open(*this, out)) return;
    raft_.start(now, out);
    raft_.install_snapshot(now, out);  // `restore` has loaded it
    if constexpr (is_stored)
        if (is_on_disk()) disk_.start(*this, now, out);
    settle(now, out);
}

template <replicable_machine S, class M>
auto basic_replicated<S, M>::receive(const std::string& from, const message& m, steady_time now,
                                     output& out) -> result<void> {
    if (stopped_by_) return std::unexpected(*stopped_by_);
    if constexpr (is_stored)
        if (disk_.must_refuse(m)) return std::unexpected(raft_errc::busy);
    const result<void> taken = raft_.receive(from, m, now, out);
    if constexpr (is_stored)
        if (taken.has_value() && is_on_disk()) disk_.receive(*this, from, m, now, out);
    settle(now, out);
    return taken;
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::tick(steady_time now, output& out) {
    if (stopped_by_) return;
    if (now >= raft_.next_deadline().value_or(steady_time::max())) raft_.tick(now, out);
    if (now >= retry_at_) retry(now);
    if (now >= time_at_) pass_time(now, out);
    settle(now, out);
}

template <replicable_machine S, class M>
std::optional<steady_time> basic_replicated<S, M>::next_deadline() const noexcept {
    if (stopped_by_) return std::nullopt;
    steady_time next =
        std::min({raft_.next_deadline().value_or(steady_time::max()), retry_at_, time_at_});
    if constexpr (is_stored) next = std::min(next, disk_.next_deadline());
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::restore(persist_token token, const snapshot& s) {
    if (try_restore(token, s).has_value()) return;
    stopped_by_ = raft_errc::unreadable;
    ++unreadable_snapshots_;
    raft_.restore(token, s);
}

template <replicable_machine S, class M>
auto basic_replicated<S, M>::try_restore(persist_token token, const snapshot& s)
    -> std::expected<void, decode_error> {
    std::expected<void, decode_error> loaded;
    if constexpr (is_stored)
        if (is_on_disk()) loaded = disk_.restore(*this, s);
    if constexpr (encodable<S>)
        if (!is_on_disk()) loaded = load_state(s.state);
    if (loaded.has_value()) raft_.restore(token, s);
    return loaded;
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::persisted(persist_token token, steady_time now, output& out) {
    if (stopped_by_) return;
    raft_.persisted(token, now, out);
    settle(now, out);
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::stream_changed(const std::string& peer, stream_state state,
                                            steady_time now, output& out) {
    if (stopped_by_) return;
    raft_.stream_changed(peer, state, now, out);
    settle(now, out);
}

template <replicable_machine S, class M>
auto basic_replicated<S, M>::read(steady_time now, output& out) -> result<std::uint64_t> {
    if (stopped_by_) return std::unexpected(*stopped_by_);
    const result<std::uint64_t> number = raft_.read(now, out);
    settle(now, out);
    return number;
}

// --- the state -------------------------------------------------------------------------------------

// Does what follows from the last call: loads a state that has arrived, applies what is committed, and sends what
// waits.
template <replicable_machine S, class M>
void basic_replicated<S, M>::settle(steady_time now, output& out) {
    if (stopped_by_) return;
    const std::uint64_t applied = raft_.applied();
    if constexpr (is_stored) {
        if (is_on_disk()) disk_.settle(*this, now, out);
        if (stopped_by_) return;
    }
    if constexpr (encodable<S>)
        if (!is_on_disk()) settle_in_memory(now, out);
    if (options_.tells_applied && raft_.applied() != applied)
        out.events.push_back({event(event::applied, raft_.applied())});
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

template <replicable_machine S, class M>
void basic_replicated<S, M>::settle_in_memory(steady_time now, output& out) {
    if (raft_.has_arrived_state()) {
        if (load_state(raft_.arrived_state()).has_value()) {
            raft_.install_snapshot(now, out);
            finish_known(out);
        } else {
            ++unreadable_snapshots_;
            raft_.refuse_snapshot();
        }
    }
    if (raft_.applied() < raft_.committed()) {
        raft_.apply(now, out, [&](std::uint64_t index, const entry& e) { take(index, e, out); });
        if (is_snapshot_due()) save_state(now, out);
    }
    if (!raft_.is_state_wanted()) return;
    const std::vector<std::byte> state = encode_state();
    if (is_readable(state))
        (void)raft_.send_snapshot(state, now, out);
    else
        raft_.decline_snapshot(now, out);
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::take(std::uint64_t index, const entry& e, output& out) {
    applied_bytes_ += detail::command_bytes(e);
    if (e.client != 0) return take_command(e, out);
    // An entry of ec43dc4 names no limit. A snapshot then keeps its result, whatever the options are at the next start.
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

template <replicable_machine S, class M>
void basic_replicated<S, M>::take_command(const entry& e, output& out) {
    // Each client keeps to its own `max_under_way`, which need not be this node's.
    const session_verdict verdict =
        sessions_.judge(e.client, e.sequence, e.acknowledged, ~std::uint64_t{0});
    if (verdict == session_verdict::apply) {
        answer a = machine_.apply(e.command);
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

template <replicable_machine S, class M>
std::vector<std::byte> basic_replicated<S, M>::encode_state() const {
    std::vector<std::byte> bytes;
    bytes.reserve(snapshot_bytes_ + applied_bytes_);  // each growth would copy it while all wait
    writer w(bytes);
    codec<session_table<answer>>::encode(w, sessions_);
    codec<S>::encode(w, machine_);
    return bytes;
}

template <replicable_machine S, class M>
template <class State>
auto basic_replicated<S, M>::decode_state(std::span<const std::byte> state)
    -> std::expected<std::pair<session_table<answer>, State>, decode_error> {
    constexpr std::size_t any = ~std::size_t{0};
    reader r(state, {.max_bytes = any, .max_elements = any, .max_memory = any});
    auto sessions = r.read<session_table<answer>>();
    auto machine = r.read<State>();
    if (!r.finish() || !sessions.has_value() || !machine.has_value())
        return std::unexpected(r.error());
    return std::pair(*std::move(sessions), *std::move(machine));
}

template <replicable_machine S, class M>
auto basic_replicated<S, M>::load_state(std::span<const std::byte> state)
    -> std::expected<void, decode_error> {
    auto decoded = decode_state<S>(state);
    if (!decoded.has_value()) return std::unexpected(decoded.error());
    sessions_ = std::move(decoded->first);
    machine_ = std::move(decoded->second);
    snapshot_bytes_ = state.size();
    return {};
}

template <replicable_machine S, class M>
bool basic_replicated<S, M>::is_readable(std::span<const std::byte> own_state) {
    if (decode_state<S>(own_state).has_value()) return true;
    ++unreadable_snapshots_;
    return false;
}

// Only a snapshot measures the state, so one comes early when the state may have crossed its limit.
template <replicable_machine S, class M>
bool basic_replicated<S, M>::is_snapshot_due() const noexcept {
    const std::size_t most = options_.max_state_bytes;
    return has_used_options_ ||
           applied_bytes_ >= std::max(options_.snapshot_after_bytes, snapshot_bytes_) ||
           (snapshot_bytes_ <= most && applied_bytes_ > std::max(most - snapshot_bytes_, most / 4));
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::save_state(steady_time now, output& out) {
    std::vector<std::byte> state = encode_state();
    if (snapshot_bytes_ <= options_.max_state_bytes && state.size() > options_.max_state_bytes)
        out.events.push_back({event(event::state_too_large, state.size())});
    snapshot_bytes_ = state.size();
    applied_bytes_ = 0;
    has_used_options_ = false;
    measure_at_ = saturating_add(now, 10 * options_.raft.election_timeout);
    // The entries are the only other copy of the state.
    if (is_readable(state)) raft_.save_snapshot(std::move(state), now, out);
}

// Requires: the state was above its limit at the last snapshot.
template <replicable_machine S, class M>
bool basic_replicated<S, M>::has_room_for(std::span<const typename S::command> commands,
                                          steady_time now, output& out) {
    if constexpr (requires { std::as_const(machine_).may_grow(commands.front()); }) {
        if (std::none_of(commands.begin(), commands.end(),
                         [this](const auto& c) { return std::as_const(machine_).may_grow(c); }))
            return true;
    }
    // The commands since then may have made room. The output has one place for a snapshot.
    if constexpr (encodable<S>)
        if (applied_bytes_ > 0 && now >= measure_at_ && !out.snapshot) save_state(now, out);
    return snapshot_bytes_ <= options_.max_state_bytes;
}

// --- this node as a client -------------------------------------------------------------------------

template <replicable_machine S, class M>
auto basic_replicated<S, M>::submit(std::span<const typename S::command> commands, steady_time now,
                                    output& out) -> result<std::uint64_t> {
    if (stopped_by_) return std::unexpected(*stopped_by_);
    const std::size_t before = requests_.size();
    if (commands.size() > options_.max_under_way) return std::unexpected(raft_errc::too_large);
    if (snapshot_bytes_ > options_.max_state_bytes && !has_room_for(commands, now, out))
        return std::unexpected(raft_errc::state_too_large);
    std::size_t bytes = under_way_bytes_;
    for (const auto& c : commands) {
        const std::size_t size = bytes_of(c);
        if (size > options_.raft.max_command_bytes) return std::unexpected(raft_errc::too_large);
        if (const result<void> good = check_(c); !good.has_value())
            return std::unexpected(good.error());
        bytes += size;
    }
    if (before - begin_ + commands.size() > options_.max_under_way ||
        (under_way_bytes_ > 0 && bytes > options_.raft.max_uncommitted_bytes))
        return std::unexpected(raft_errc::busy);
    const std::uint64_t number = first_ + (before - begin_);
    for (const auto& c : commands) requests_.push_back({c});
    const auto take_back = [&](raft_errc why) {
        requests_.resize(before, request{{}, true});
        return std::unexpected(why);
    };
    if (session_ == 0) {
        must_send_ = must_send_ || asked_by_ == 0;
    } else if (!must_send_) {
        sent_.clear();
        for (std::size_t i = 0; i < commands.size(); ++i)
            sent_.push_back(entry_of(number + i, commands[i]));
        const std::optional<raft_errc> refused = pass_on(sent_, now, out);
        if (refused && (*refused == raft_errc::busy || *refused == raft_errc::too_large))
            return take_back(*refused);
    }
    under_way_bytes_ = bytes;
    settle(now, out);
    return number;
}

template <replicable_machine S, class M>
auto basic_replicated<S, M>::pass_on(std::span<const entry> entries, steady_time now, output& out)
    -> std::optional<raft_errc> {
    if (retry_at_ == steady_time::max()) wait_for_answers(now);
    if (raft_.role() != raft_role::leader) {
        const auto done = raft_.forward(entries, now, out);
        return done.has_value() ? std::nullopt : std::optional(done.error());
    }
    const auto done = raft_.propose(entries, now, out);
    return done.has_value() ? std::nullopt : std::optional(done.error());
}

// All that have no answer. What the leader has no room for comes later.
template <replicable_machine S, class M>
void basic_replicated<S, M>::send_requests(steady_time now, output& out) {
    must_send_ = false;
    if (session_ == 0) return open_session(now, out);
    sent_.clear();
    const std::size_t most =
        std::min(options_.raft.max_message_bytes, options_.raft.max_uncommitted_bytes);
    std::size_t bytes = 0;
    for (std::uint64_t n = first_; n < first_ + (requests_.size() - begin_); ++n) {
        const request& r = *find(n);
        if (r.is_done) continue;
        const std::size_t size = bytes_of(r.command);
        if (!sent_.empty() && bytes + size > most) {
            if (pass_on(sent_, now, out).has_value()) return;
            sent_.clear();
            bytes = 0;
        }
        sent_.push_back(entry_of(n, r.command));
        bytes += size;
    }
    if (!sent_.empty()) pass_on(sent_, now, out);
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::wait_for_answers(steady_time now) noexcept {
    retry_at_ = saturating_add(now, patience_);
    waited_for_ = first_;
}

// While the oldest command gets its answer each time, none is sent again. If it does not, all are, and then there is
// more and more time: on a slow network they would only stand in the way of each other.
template <replicable_machine S, class M>
void basic_replicated<S, M>::retry(steady_time now) noexcept {
    if (begin_ == requests_.size()) {
        retry_at_ = steady_time::max();
    } else if (first_ > waited_for_) {
        patience_ = options_.raft.election_timeout;
        wait_for_answers(now);
    } else {
        must_send_ = true;
        patience_ = std::min(2 * patience_, 8 * options_.raft.election_timeout);
        wait_for_answers(now);
    }
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::open_session(steady_time now, output& out) {
    if (asked_by_ == 0) asked_by_ = random_() | 1;
    const entry e{.sequence = asked_by_, .acknowledged = options_.max_sessions};
    pass_on(std::span(&e, 1), now, out);
}

template <replicable_machine S, class M>
auto basic_replicated<S, M>::find(std::uint64_t number) noexcept -> request* {
    const bool is_there = number >= first_ && number - first_ < requests_.size() - begin_;
    return is_there ? &requests_[begin_ + static_cast<std::size_t>(number - first_)] : nullptr;
}

template <replicable_machine S, class M>
void basic_replicated<S, M>::finish(std::uint64_t number, const answer* a, output& out) {
    request* const r = find(number);
    if (r == nullptr || r->is_done) return;
    r->is_done = true;
    under_way_bytes_ -= bytes_of(r->command);
    out.events.push_back({a != nullptr ? event(event::kind::answered, number, *a)
                                       : event(event::kind::lost, number)});
    while (begin_ < requests_.size() && requests_[begin_].is_done) {
        ++begin_;
        ++first_;
    }
    if (2 * begin_ >= requests_.size()) {
        requests_.erase(requests_.begin(),
                        requests_.begin() + static_cast<std::ptrdiff_t>(std::exchange(begin_, 0)));
    }
    if (!requests_.empty()) return;
    retry_at_ = steady_time::max();
    patience_ = options_.raft.election_timeout;
}

// After a state from elsewhere: this node has not seen the entries in which its commands were applied.
template <replicable_machine S, class M>
void basic_replicated<S, M>::finish_known(output& out) {
    if (session_ == 0) return;
    const bool is_open = sessions_.contains(session_);
    const std::uint64_t end = first_ + (requests_.size() - begin_);
    for (std::uint64_t n = first_; n < end; ++n) {
        const answer* const a = sessions_.find_answer(session_, n - session_base_);
        if (a != nullptr || !is_open) finish(n, a, out);
    }
    if (!is_open) session_ = 0;
}

// --- time ------------------------------------------------------------------------------------------

// The leader's clock moves the time of the log, while there are sessions that could end.
template <replicable_machine S, class M>
void basic_replicated<S, M>::pass_time(steady_time now, output& out) {
    time_at_ = saturating_add(now, options_.session_timeout / 8);
    // Until the cluster has an id, a member may run ec43dc4, which cannot read an entry that names the timeout.
    if (raft_.role() != raft_role::leader || sessions_.size() == 0 || raft_.cluster_id() == 0)
        return;
    const nanoseconds time = led_from_time_ + (now - led_from_);
    const auto timeout = static_cast<std::uint64_t>(options_.session_timeout.count());
    const entry e{.sequence = 2 * timeout,
                  .acknowledged = static_cast<std::uint64_t>(time.count())};
    (void)raft_.propose(e, now, out);
}

}  // namespace coterie::inline v0::consensus
