// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replicated` passes the calls of its host on to Raft.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/detail/machine_versions.hpp>
#include <coterie/consensus/raft.hpp>  // IWYU pragma: keep
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

template <replicable_machine S>
basic_replicated<S>::basic_replicated(const raft_identity& identity, replicated_options options,
                                      S machine)
    : options_(options),
      raft_(identity, options.raft),
      name_(identity.name),
      boot_(identity.boot),
      machine_(std::move(machine)) {
    COTERIE_DETAIL_REQUIRE_VALID(options_);
    COTERIE_ASSERT(encodable<S> || is_on_disk());
    patience_ = options_.raft.election_timeout;
    detail::version_gate::support(raft_, detail::machine_version_of<S>());
}

template <replicable_machine S>
replicated_status basic_replicated<S>::status() const {
    const auto open = std::count_if(requests_.begin() + static_cast<std::ptrdiff_t>(begin_),
                                    requests_.end(), [](const request& r) { return !r.is_done; });
    bool is_stalled = false;
    if constexpr (is_stored) is_stalled = disk_.is_stalled();
    return {.raft = raft_.status(),
            .under_way = static_cast<std::size_t>(open),
            .sessions = sessions_.size(),
            .unreadable_snapshots = unreadable_snapshots_,
            .state_bytes = state_bytes_,
            .is_storage_stalled = is_stalled};
}

template <replicable_machine S>
void basic_replicated<S>::run_on(const host_traits& host) {
    if (boot_ == 0) boot_ = host.boot;
    has_real_time_ = host.has_real_time;
    check_.run_on(host, options_.raft);
    raft_.run_on(host);
}

template <replicable_machine S>
void basic_replicated<S>::start(steady_time now, output& out) {
    if (stopped_by_) return;
    if (!detail::version_gate::problem(raft_).empty()) return stop_as_too_old(now, out);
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

template <replicable_machine S>
auto basic_replicated<S>::receive(const std::string& from, const message& m, steady_time now,
                                  output& out) -> result<void> {
    if (stopped_by_) return unexpected(*stopped_by_);
    if constexpr (is_stored)
        if (disk_.must_refuse(m)) return unexpected(raft_errc::busy);
    const result<void> taken = raft_.receive(from, m, now, out);
    if constexpr (is_stored)
        if (taken.has_value() && is_on_disk()) disk_.receive(*this, from, m, now, out);
    settle(now, out);
    return taken;
}

template <replicable_machine S>
void basic_replicated<S>::tick(steady_time now, output& out) {
    if (stopped_by_) return;
    if (now >= raft_.next_deadline().value_or(steady_time::max())) raft_.tick(now, out);
    if (now >= retry_at_) retry(now);
    if (now >= time_at_) pass_time(now, out);
    settle(now, out);
}

template <replicable_machine S>
std::optional<steady_time> basic_replicated<S>::next_deadline() const noexcept {
    if (stopped_by_) return std::nullopt;
    if (store_failures() > 0) return steady_time();  // A tick stops the node.
    steady_time next = std::min({raft_.next_deadline().value_or(steady_time::max()), retry_at_,
                                 time_at_, verifying_.due_at()});
    if constexpr (is_stored) next = std::min(next, disk_.next_deadline());
    for (const auto& task : tasks_.all) next = std::min(next, task->wake_at);
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

template <replicable_machine S>
void basic_replicated<S>::restore(persist_token token, const snapshot& s) {
    if (try_restore(token, s).has_value()) return;
    stopped_by_ = raft_errc::unreadable;
    ++unreadable_snapshots_;
    raft_.restore(token, s);
}

template <replicable_machine S>
auto basic_replicated<S>::try_restore(persist_token token, const snapshot& s)
    -> expected<void, decode_error> {
    // The state of a later version need not decode. `storage_problem` and `start` report the version instead.
    if (!detail::version_gate::admits(raft_, s.members.version)) {
        raft_.restore(token, s);
        return {};
    }
    expected<void, decode_error> loaded;
    if constexpr (is_stored)
        if (is_on_disk()) loaded = disk_.restore(*this, s);
    if constexpr (encodable<S>)
        if (!is_on_disk()) loaded = load_state(s.state);
    if (loaded.has_value()) raft_.restore(token, s);
    counted_ = token;
    return loaded;
}

template <replicable_machine S>
std::string basic_replicated<S>::explain_undecodable(reader& r) {
    (void)r.version(versioned_codec<record>::newest);
    detail::version_gate::admits(raft_, codec<record>::decode_machine_version(r));
    return detail::version_gate::problem(raft_);
}

template <replicable_machine S>
void basic_replicated<S>::stop_as_too_old(steady_time now, output& out) {
    stopped_by_ = raft_errc::old_program;
    detail::version_gate::fail_reads(raft_, out);
    lose_requests(out);
    tasks_.settle(*this, now, out);
    out.events.push_back({event(event::old_program, raft_.applied())});
}

template <replicable_machine S>
void basic_replicated<S>::persisted(persist_token token, steady_time now, output& out) {
    if (stopped_by_) return;
    // A record also has its frames, a term and a vote, which outweigh a small command. That matters only in a long log.
    constexpr persist_token least_records = 4'096;
    if (token >= counted_ + least_records) {
        const std::size_t overhead = 64 + name_.size();
        applied_bytes_ += static_cast<std::size_t>(token - counted_) * overhead;
        counted_ = token;
    }
    raft_.persisted(token, now, out);
    settle(now, out);
}

template <replicable_machine S>
void basic_replicated<S>::stream_changed(const std::string& peer, stream_state state,
                                         steady_time now, output& out) {
    if (stopped_by_) return;
    raft_.stream_changed(peer, state, now, out);
    settle(now, out);
}

template <replicable_machine S>
auto basic_replicated<S>::read(steady_time now, output& out) -> result<std::uint64_t> {
    if (stopped_by_) return unexpected(*stopped_by_);
    const result<std::uint64_t> number = raft_.read(now, out);
    settle(now, out);
    return number;
}

template <replicable_machine S>
std::string basic_replicated<S>::continue_stop(const stop_progress& stop, steady_time now,
                                               output& out) {
    if (stopped_by_) return {};
    std::string awaited = raft_.continue_stop(stop, now, out);
    settle(now, out);
    // The host waits for calls. It does not know of commands whose results are events.
    finish_by_ = std::min(finish_by_, saturating_add(now, 3 * options_.raft.heartbeat_interval));
    if (stop.stage == stop_stage::finishing && begin_ < requests_.size() && now < finish_by_)
        return "commands are in flight";
    return awaited;
}

template <replicable_machine S>
std::string basic_replicated<S>::why_not_ready(steady_time since, steady_time now, output& out) {
    if (std::string problem = storage_problem(); !problem.empty()) return problem;
    if (stopped_by_) return describe(*stopped_by_);
    if constexpr (is_stored)
        if (disk_.is_stalled()) return "the state store has stalled";
    return raft_.why_not_ready(since, now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
