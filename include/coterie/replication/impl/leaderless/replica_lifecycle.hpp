// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` is constructed, keeps its timers and reports its status.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/life_number.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value, class Mistakes>
basic_replica<Key, Value, Mistakes>::basic_replica(store_identity<Key> identity, ring_view view,
                                                   const replica_options& options,
                                                   any_wall_clock clock)
    : identity_(std::move(identity)),
      options_(coterie::detail::checked(options)),
      made_at_(clock.now()),
      clock_(std::make_shared<detail::cluster_clock>(std::move(clock))),
      view_(std::move(view)),
      ranges_(identity_.name, options.least_w),
      items_(identity_.boot, identity_.secret, {.timeout = options.compare_retry}) {
    COTERIE_ASSERT(identity_.token_of != nullptr);
    // Each attempt doubles this time, which must not overflow.
    options_.compare_retry = std::min(options_.compare_retry, std::chrono::nanoseconds::max() / 64);
    adopt_view();
    begin_life({});
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::begin_life(steady_time now) {
    life_ = detail::life_number(identity_, made_at_, now);
    // Answers to an earlier life of this node have other numbers.
    last_request_ = life_ >> 2;
    clock_->set_life(life_);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::count(store_errc failure) noexcept {
    switch (failure) {
        case store_errc::no_space: ++counts_.no_space; break;
        case store_errc::too_large: ++counts_.too_large; break;
        case store_errc::failed: ++counts_.store_failures; break;
    }
}

template <class Key, replicated_value Value, class Mistakes>
replica_status basic_replica<Key, Value, Mistakes>::status() const {
    replica_status s = counts_;
    s.ring = view_.number();
    s.needs_ring = view_.number() < needed_ring_ ? needed_ring_ : 0;
    s.waiting = waiting_.size();
    s.unsynced = unsynced_.size();
    s.hint_bytes = hints_.bytes();
    s.hint_nodes = hints_.nodes();
    s.ranges = ranges_.size();
    s.complete = ranges_.complete();
    s.keys = items_.status().items;
    s.to_compare = ranges_.waiting();
    s.other_cluster = items_.status().refused_other_cluster;
    s.blocked = blocked_.size();
    s.clock_error = static_cast<std::uint64_t>(std::chrono::abs(clock_->error()).count());
    const std::uint64_t passed = page_end_.has_value() && !is_verify_wanted_ ? page_end_->first : 0;
    if (is_verify_wanted_ || is_verifying_)
        s.to_verify = 1'000'000 - passed / (last_token / 1'000'000 + 1);
    return s;
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::tick(steady_time now, output& out) {
    probe_clocks(now, out);
    while (waiting_.size() < options_.max_waiting) {
        const auto next = hints_.take(now, saturating_add(now, options_.hint_retry));
        if (!next.has_value()) break;
        ask({.action = store_action::read, .token = next->key.first, .key = next->key.second},
            {.what = purpose::hint,
             .from = next->node,
             .key = next->key,
             .is_likely_there = next->is_likely_there},
            out);
    }
    sent_parts_.tick(now);
    received_parts_.tick(now);
    blocked_.tick(now, [&](std::uint64_t token) {
        ranges_.request_range(token);
        if (is_indexed_) next_comparison_ = now;
    });
    compare_next(now, out);
    if (next_page_.has_value() && now >= *next_page_) ask_for_page(out);
    if (next_sync_.has_value() && now >= *next_sync_) begin_sync(out);
}

template <class Key, replicated_value Value, class Mistakes>
std::optional<steady_time> basic_replica<Key, Value, Mistakes>::next_deadline() const {
    std::optional<steady_time> first;
    if (waiting_.size() < options_.max_waiting) first = hints_.next_due();
    const auto add = [&](const std::optional<steady_time>& t) {
        if (t.has_value() && (!first.has_value() || *t < *first)) first = t;
    };
    add(next_page_);
    add(deferred_until_);
    add(blocked_.next_deadline());
    add(sent_parts_.next_deadline());
    add(received_parts_.next_deadline());
    if (!is_syncing_) add(next_sync_);
    if (!is_copying_paused_) add(next_comparison_);
    add(items_.next_deadline());
    for (const comparison& c : comparisons_)
        if (c.request != 0) add(c.due);
    return first;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
