// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` learns the time from its peers, and decides which deletions are old enough to forget.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/label_keeper.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::probe_clocks(steady_time now, output& out) {
    clock_->probe(message::replica_request, options_.via, now, out);
    resume_deferred(now, out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_clock_message(const address& from, const message& m,
                                                 steady_time now, output& out) {
    const clock_answer* const time = m.told_time();
    if (time == nullptr) return answer(from, m.request, clock_->respond(now), out);
    const bool awaited_time = clock_->awaits_time();
    clock_->take(from, m.request, *time, now);
    // The store was judged by this node's own clock so far.
    if (awaited_time) review_store(now, out);
    resume_deferred(now, out);
}

/// Keeps a message back for a moment if its effect depends on the time, and that is not known yet. Returns: whether it
/// has. A deletion that the other replicas have forgotten could otherwise take along what they have made without it.
/// Messages also wait for the label of the store, so that none changes a store that is then refused.
template <class Key, replicated_value Value>
bool basic_replica<Key, Value>::defer(const address& from, const message& m, steady_time now) {
    const bool is_unread = label_.standing() == standing::unread;
    if (!(is_unread || clock_->awaits_time()) || deferred_.size() >= options_.max_waiting)
        return false;
    // A node that is cut off from its start on does not keep its own clients waiting.
    if (!is_unread && clock_->is_overdue(now) && from == identity_.name) return false;
    const bool needs_time = std::holds_alternative<read_request<Key>>(m.what) ||
                            std::holds_alternative<write_request<Key, Value>>(m.what) ||
                            std::holds_alternative<update_request<Key, Value>>(m.what) ||
                            std::holds_alternative<fetch_answer<Key, Value>>(m.what);
    if (!needs_time) return false;
    deferred_.emplace_back(from, m);
    if (!deferred_until_.has_value())
        deferred_until_ = saturating_add(now, detail::cluster_clock::patience);
    return true;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::resume_deferred(steady_time now, output& out) {
    const bool must_wait = label_.standing() == standing::unread || clock_->awaits_time();
    if (!deferred_until_.has_value() || (now < *deferred_until_ && must_wait)) return;
    deferred_until_.reset();
    for (const auto& [from, m] : std::exchange(deferred_, {})) handle(from, m, now, out);
}

/// Deletions before this time are forgotten.
template <class Key, replicated_value Value>
causality::hybrid_timestamp basic_replica<Key, Value>::forgotten_before(steady_time now) {
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has ceil
    return clock_->before(std::chrono::ceil<std::chrono::milliseconds>(options_.grace), now);
}

/// Deletions before this time are forgotten by the clocks of all replicas. What is made without them is safe everywhere.
template <class Key, replicated_value Value>
causality::hybrid_timestamp basic_replica<Key, Value>::surely_forgotten_before(steady_time now) {
    const std::uint64_t limit = forgotten_before(now).word();
    constexpr auto tolerance = static_cast<std::uint64_t>(detail::clock_tolerance.count());
    return causality::hybrid_timestamp::from_word(limit - std::min(limit, tolerance << 16));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
