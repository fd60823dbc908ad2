// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` is constructed, keeps its timers, reports its status and its readiness, and stops.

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
#include <coterie/core/peer_wait.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/life_number.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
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
    options_.compare_interval =
        std::min<std::chrono::nanoseconds>(options_.compare_interval, longest_absence() / 4);
    name_cluster(std::exchange(options_.cluster, {}));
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
    s.store_refused = store_verdict().has_value() ? 0 : 1;
    const std::uint64_t passed = page_end_.has_value() && !is_verify_wanted_ ? page_end_->first : 0;
    if (is_verify_wanted_ || is_verifying_)
        s.to_verify = 1'000'000 - passed / (last_token / 1'000'000 + 1);
    return s;
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::tick(steady_time now, output& out) {
    probe_clocks(now, out);
    if (next_review_.has_value() && now >= *next_review_) review_store(now, out);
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
    add(next_review_);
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

template <class Key, replicated_value Value, class Mistakes>
std::string basic_replica<Key, Value, Mistakes>::sync_for_stop(bool is_last_stage, output& out) {
    // Under load, the store would never be synced if the replica went on taking writes.
    is_closed_ = is_last_stage;
    if (!is_closed_) return {};
    is_copying_paused_ = true;
    if (!unsynced_keys_.empty()) begin_sync(out);
    return is_syncing_ || !syncing_keys_.empty() ? "the store has not synced all writes" : "";
}

template <class Key, replicated_value Value, class Mistakes>
std::string basic_replica<Key, Value, Mistakes>::hand_off_all(const auto& is_reachable,
                                                              steady_time now) {
    const placement::hash_ring& ring = view_.now();
    if (next_redirect_ == steady_time::min()) {
        for (const placement::node& n : ring.nodes()) reach(n.name, now);
        if (has_keys_of_others()) verify_now(now);
    }
    // The live replicas take the hints for a dead one, which gets the keys from them by anti-entropy.
    const auto redirect = [&](const std::string& node, const auto& key) {
        if (is_reachable(node) || is_ours(key.first)) return false;
        bool is_redirected = false;
        for (const placement::node_index n : ring.replicas(key.first)) {
            const std::string& name = ring.nodes()[n].name;
            if (is_reachable(name))
                is_redirected |= hints_.add(name, key, {}, options_.max_hint_bytes, now);
        }
        return is_redirected;
    };
    if (now >= next_redirect_) {
        next_redirect_ = now + poll_interval;
        if (compares()) hints_.remove_if(redirect);
    }

    if (!has_keys_of_others()) return {};
    std::string awaited = "keys for other nodes are not handed off";
    if (clock_->awaits_time()) (awaited += ": ") += detail::cluster_clock::no_time_text;
    return awaited;
}

template <class Key, replicated_value Value, class Mistakes>
bool basic_replica<Key, Value, Mistakes>::has_keys_of_others() const {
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

// --- details: readiness ------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
std::string basic_replica<Key, Value, Mistakes>::why_not_ready(steady_time since, steady_time now,
                                                               output& out) {
    if (standing_ != standing::usable) return why_store_not_usable(now);
    if (may_have_old_view()) return "waits for the current view of the ring";
    if (compares() && !is_mark_judged_) return "has not read its store yet";
    if (probed_at_ < since || now >= probed_at_ + poll_interval) probe_replicas(since, now, out);
    if (errors_overcome_ < disk_errors()) return "the store is full or has failed";

    const auto responds = [&](const std::string& name) {
        return responded_at_.contains(name) && responded_at_.at(name) >= since;
    };
    if (ranges_.size() > 0 && !responds(identity_.name)) return "waits for its store";
    if (const std::vector<std::string> silent = missing_for_quorum(responds); !silent.empty())
        return "waits for a quorum: no response from " + silent.back();
    // Without the time, each write with W > 1 times out.
    if (clock_->awaits_time()) return detail::cluster_clock::no_time_text;

    // An operator may now destroy the disk from which the keys were copied.
    if (std::ranges::any_of(unsynced_, [](const held_answer& a) { return a.to.empty(); }))
        return "the store has not synced its ranges";

    // A change of the ring resets the comparisons, and must not make all nodes unready at once.
    const bool is_serving = was_ready_ && std::ranges::all_of(ranges_.all(), [](const auto& r) {
                                return r.is_complete || r.is_new;
                            });
    if (!compares() || is_serving) return {};
    if (blocked_.has_missing()) return "waits for keys that are blocked";
    const std::string awaited = ranges_.request_quorum(responds);
    was_ready_ = awaited.empty() && ranges_.size() > 0;
    if (awaited.empty()) return {};
    if (ranges_.waiting() > 0) next_comparison_ = now;
    return "waits to compare its ranges with " + awaited;
}

/// Returns the silent replicas of the first keys that lack a majority.
template <class Key, replicated_value Value, class Mistakes>
std::vector<std::string> basic_replica<Key, Value, Mistakes>::missing_for_quorum(
    const auto& responds) const {
    const placement::hash_ring& ring = view_.now();
    std::uint64_t token = 0;
    do {
        const auto replicas = ring.replicas(token);
        std::vector<std::string> silent;
        for (const placement::node_index n : replicas)
            if (!responds(ring.nodes()[n].name)) silent.push_back(ring.nodes()[n].name);
        if (!silent.empty() && 2 * silent.size() >= replicas.size()) return silent;
        token = ring.same_until(token) + 1;
    } while (token != 0);
    return {};
}

template <class Key, replicated_value Value, class Mistakes>
std::vector<peer_wait> basic_replica<Key, Value, Mistakes>::waits(const auto& is_reachable,
                                                                  steady_time now) const {
    if (standing_ == standing::awaiting_reports) {
        const std::string name = find_unreported_peer(now);
        if (!name.empty()) return {{.peer = name, .cause = wait_cause::replica}};
    }
    // Nobody else is to blame while this node's own view or store is the cause.
    if (standing_ != standing::usable || may_have_old_view() || errors_overcome_ < disk_errors())
        return {};

    // Only `why_not_ready` sends probes, so their outcome soon gets old.
    const bool has_probed = now < saturating_add(probed_at_, std::chrono::seconds(5));
    const auto responds = [&](const std::string& name) {
        const auto probed = responded_at_.find(name);
        if (!has_probed || probed == responded_at_.end()) return is_reachable(name);
        return probed->second >= probed_since_;
    };
    std::vector<peer_wait> all;
    if (!responds(identity_.name)) return all;
    for (const std::string& name : missing_for_quorum(responds))
        all.push_back({.peer = name, .cause = wait_cause::quorum});
    if (!compares()) return all;
    for (const held_range& r : ranges_.all()) {
        for (const range_peer& p : r.peers) {
            if (r.is_complete || p.compared.has_value() || ranges_.is_lost(p.name)) continue;
            const auto cause = responds(p.name) ? wait_cause::catching_up : wait_cause::replica;
            all.push_back({.peer = p.name, .cause = cause});
        }
    }
    return all;
}

/// A probe is a fetch without a number. It passes through the store, and every release responds to it.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::probe_replicas(steady_time since, steady_time now,
                                                         output& out) {
    probed_at_ = now;
    probed_since_ = since;
    const auto probe = [&](const std::string& name) {
        if (responded_at_.try_emplace(name, steady_time::min()).first->second < since)
            answer(name, message::replica_request, fetch_request{{0}}, out);
    };
    probe(identity_.name);
    for (const placement::node& n : view_.now().nodes())
        if (n.name != identity_.name) probe(n.name);

    // A node that is not ready may get no further write, which would show that its disk works again.
    if (errors_overcome_ == disk_errors() || is_syncing_) return;
    errors_before_probe_ = disk_errors();
    ask({.action = store_action::set_mark, .token = marked_}, {.what = purpose::other}, out);
    begin_sync(out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
