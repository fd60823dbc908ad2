// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` is constructed, keeps its timers, reports its status, and stops.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/life_number.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
basic_replica<Key, Value>::basic_replica(store_identity<Key> identity, ring_view view,
                                         const replica_options& options, any_wall_clock clock)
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
    options_.compare_interval =
        std::min<std::chrono::nanoseconds>(options_.compare_interval, label_.longest_absence() / 4);
    label_.name_cluster(std::exchange(options_.cluster, {}));
    adopt_view();
    begin_life({});
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::begin_life(steady_time now) {
    life_ = detail::life_number(identity_, made_at_, now);
    // Answers to an earlier life of this node have other numbers.
    last_request_ = life_ >> 2;
    clock_->set_life(life_);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::count(store_errc failure) noexcept {
    switch (failure) {
        case store_errc::no_space: ++counts_.no_space; break;
        case store_errc::too_large: ++counts_.too_large; break;
        case store_errc::failed: ++counts_.store_failures; break;
    }
}

template <class Key, replicated_value Value>
replica_status basic_replica<Key, Value>::status() const {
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
    s.store_refused = label_.verdict().has_value() ? 0 : 1;
    const std::uint64_t passed = page_end_.has_value() && !is_verify_wanted_ ? page_end_->first : 0;
    if (is_verify_wanted_ || is_verifying_)
        s.to_verify = 1'000'000 - passed / (last_token / 1'000'000 + 1);
    return s;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::tick(steady_time now, output& out) {
    probe_clocks(now, out);
    review_store_if_due(now, out);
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

template <class Key, replicated_value Value>
std::optional<steady_time> basic_replica<Key, Value>::next_deadline() const {
    std::optional<steady_time> first;
    if (waiting_.size() < options_.max_waiting) first = hints_.next_due();
    const auto add = [&](const std::optional<steady_time>& t) {
        if (t.has_value() && (!first.has_value() || *t < *first)) first = t;
    };
    add(next_page_);
    add(deferred_until_);
    add(label_.next_review());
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

// --- details: stopping -------------------------------------------------------------------------------

template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::sync_for_stop(bool is_last_stage, output& out) {
    // Under load, the store would never be synced if the replica went on taking writes.
    is_closed_ = is_last_stage;
    if (!is_closed_) return {};
    is_copying_paused_ = true;
    if (!unsynced_keys_.empty()) begin_sync(out);
    return is_syncing_ || !syncing_keys_.empty() ? "the store has not synced all writes" : "";
}

template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::hand_off_all(const auto& is_reachable, steady_time now) {
    const placement::hash_ring& ring = view_.now();
    if (next_redirect_ == steady_time::min()) {
        for (const placement::node& n : ring.nodes()) reach(n.name, now);
        if (has_keys_of_others()) verify_now(now);
    }
    // The live replicas take the hints for a dead one, which gets the keys from them by anti-entropy.
    const auto redirect = [&](const std::string& node, const auto& key) {
        if (is_reachable(node) || is_ours(key.first)) return false;
        bool is_redirected = false;
        for (const placement::node_index n : ring.replicas(placement::hash_token(key.first))) {
            const std::string& name = ring.nodes()[n].name;
            if (is_reachable(name))
                is_redirected |= hints_.add(name, key, {}, options_.max_hint_bytes, now);
        }
        return is_redirected;
    };
    if (now >= next_redirect_) {
        next_redirect_ = now + redirect_interval;
        if (compares()) hints_.remove_if(redirect);
    }

    if (!has_keys_of_others()) return {};
    std::string awaited = "keys for other nodes are not handed off";
    if (clock_->awaits_time()) (awaited += ": ") += detail::cluster_clock::no_time_text;
    return awaited;
}

template <class Key, replicated_value Value>
bool basic_replica<Key, Value>::has_keys_of_others() const {
    if (!compares() || !is_indexed_) return counts_.passes == 0 || hints_.nodes() > 0;
    bool is_found = false;
    const auto check_first_from = [&](std::uint64_t token) {
        items_.items().for_each({.token = token, .hash = 0},
                                {.token = last_token, .hash = last_token},
                                [&](const auto& at, const auto& /*item*/) {
                                    is_found = is_found || !is_replica(identity_.name, at.token);
                                    return false;
                                });
    };
    check_first_from(0);
    for (const held_range& r : ranges_.all()) check_first_from(r.last + 1);
    return is_found;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
