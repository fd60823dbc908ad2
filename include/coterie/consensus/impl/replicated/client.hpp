// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replicated` submits the commands of its own node, and retries them until they are applied.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/detail/machine_versions.hpp>
#include <coterie/consensus/raft.hpp>  // IWYU pragma: keep
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

template <replicable_machine S>
auto basic_replicated<S>::submit(std::span<const typename S::command> commands, steady_time now,
                                 output& out) -> result<std::uint64_t> {
    if (stopped_by_) return unexpected(*stopped_by_);
    if (raft_.is_removed()) return unexpected(raft_errc::removed);
    if (commands.size() > options_.max_under_way) return unexpected(raft_errc::too_large);
    std::size_t bytes = under_way_bytes_;
    for (const auto& c : commands) {
        if constexpr (detail::has_versions<S>) {
            if (std::cmp_greater(machine().required_version(c), raft_.members().version))
                return unexpected(raft_errc::needs_version);
        }
        const std::size_t size = bytes_of(c);
        if (size > options_.raft.max_command_bytes) return unexpected(raft_errc::too_large);
        if (const result<void> good = check_(c); !good.has_value()) return unexpected(good.error());
        bytes += size;
    }
    if (const result<void> room = check_room(commands, bytes, now, out); !room.has_value())
        return unexpected(room.error());
    if (requests_.size() - begin_ + commands.size() > options_.max_under_way ||
        (under_way_bytes_ > 0 && bytes > options_.raft.max_uncommitted_bytes))
        return unexpected(raft_errc::busy);
    // Nothing has changed so far, so a codec that throws for a bad command costs only this call.
    return stop_on_exception([&] { return enqueue(commands, bytes, now, out); });
}

// `bytes` counts these commands and those that are in flight.
template <replicable_machine S>
auto basic_replicated<S>::enqueue(std::span<const typename S::command> commands, std::size_t bytes,
                                  steady_time now, output& out) -> result<std::uint64_t> {
    const std::size_t before = requests_.size();
    const std::uint64_t number = first_ + (before - begin_);
    for (const auto& c : commands) requests_.push_back({c});
    const auto take_back = [&](raft_errc why) {
        while (requests_.size() > before) requests_.pop_back();
        return unexpected(why);
    };
    if (session_ == 0) {
        // An earlier request for the session is repeated only while a command waits, so it may have been given up.
        must_send_ = must_send_ || asked_by_ == 0 || before == begin_;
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

template <replicable_machine S>
auto basic_replicated<S>::pass_on(std::span<const entry> entries, steady_time now, output& out)
    -> std::optional<raft_errc> {
    if (retry_at_ == steady_time::max()) wait_for_answers(now);
    if (raft_.role() != raft_role::leader) {
        if (const auto done = raft_.forward(entries, now, out); !done) return done.error();
    } else {
        if (const auto done = raft_.propose(entries, now, out); !done) return done.error();
    }
    // The entry that opens a session has no client, and is no command.
    if (!entries.empty() && entries.back().client != 0)
        last_sent_ = std::max(last_sent_, session_base_ + entries.back().sequence);
    return std::nullopt;
}

// All that have no answer. What the leader has no room for comes later.
template <replicable_machine S>
void basic_replicated<S>::send_requests(steady_time now, output& out) {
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

template <replicable_machine S>
void basic_replicated<S>::wait_for_answers(steady_time now) noexcept {
    retry_at_ = saturating_add(now, patience_);
    waited_for_ = first_;
}

// While the oldest command gets its answer each time, none is sent again. If it does not, all are, and then there is
// more and more time: on a slow network they would only stand in the way of each other.
template <replicable_machine S>
void basic_replicated<S>::retry(steady_time now) noexcept {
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

template <replicable_machine S>
void basic_replicated<S>::open_session(steady_time now, output& out) {
    if (asked_by_ == 0) asked_by_ = random_() | 1;
    const entry e{.sequence = asked_by_, .acknowledged = options_.max_sessions};
    pass_on(std::span(&e, 1), now, out);
}

template <replicable_machine S>
auto basic_replicated<S>::find(std::uint64_t number) noexcept -> request* {
    const bool is_there = number >= first_ && number - first_ < requests_.size() - begin_;
    return is_there ? &requests_[begin_ + static_cast<std::size_t>(number - first_)] : nullptr;
}

template <replicable_machine S>
void basic_replicated<S>::finish(std::uint64_t number, const answer* a, output& out) {
    request* const r = find(number);
    if (r == nullptr || r->is_done) return;
    out.events.push_back({a != nullptr ? event(event::kind::answered, number, *a)
                                       : event(event::kind::lost, number)});
    forget(*r);
}

// A copy that is still in flight is applied at most once: later commands acknowledge its number, and then it counts as repeated.
template <replicable_machine S>
coterie::detail::abandoned basic_replicated<S>::withdraw(std::uint64_t number) {
    using enum coterie::detail::abandoned;
    request* const r = find(number);
    if (r == nullptr || r->is_done) return in_flight;  // Its event is in the output.
    forget(*r);
    return number > last_sent_ ? never_sent : forgotten;
}

template <replicable_machine S>
void basic_replicated<S>::forget(request& r) {
    r.is_done = true;
    under_way_bytes_ -= bytes_of(r.command);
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
template <replicable_machine S>
void basic_replicated<S>::finish_known(output& out) {
    for (const auto& task : tasks_.all) task->is_state_replaced = true;
    if (session_ == 0) return;
    const bool is_open = sessions_.contains(session_);
    const std::uint64_t end = first_ + (requests_.size() - begin_);
    for (std::uint64_t n = first_; n < end; ++n) {
        const answer* const a = sessions_.find_answer(session_, n - session_base_);
        if (a != nullptr || !is_open) finish(n, a, out);
    }
    if (!is_open) session_ = 0;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
