// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `replica` (replication/replica.hpp) scans its store: in the background, and for its application. The background
// scan builds the index, forgets old deletions, finds keys that belong elsewhere, and finds damage.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// --- details: the background scan --------------------------------------------------------------------

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::verify_now(steady_time now) noexcept {
    // The pass that builds the index reads everything too, and must not begin again.
    (compares() && !is_indexed_ ? is_verifying_ : is_verify_wanted_) = true;
    if (!is_page_asked_) next_page_ = now;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::ask_for_page(output& out) {
    next_page_.reset();
    is_page_asked_ = true;
    if (std::exchange(is_verify_wanted_, false)) {
        is_verifying_ = true;
        page_end_.reset();
    }
    operation o{.action = store_action::scan,
                .last = last_token,
                .limit = options_.page,
                .max_bytes = options_.page_bytes};
    if (page_end_.has_value()) {
        std::tie(o.token, o.key) = *page_end_;
        o.is_after_key = true;
    }
    ask(std::move(o), {.what = purpose::page}, out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_page(store_result<Key, Value>& page, steady_time now,
                                        output& out) {
    page_failures_ = 0;
    is_page_asked_ = false;
    auto& entries = page.entries;
    const bool is_last = entries.size() < options_.page && page.bytes < options_.page_bytes;
    // A store without keys has nothing of another cluster, as after a first start with a mistyped name.
    if (label_.standing() == standing::of_other_cluster && entries.empty() && counts_.passes == 0 &&
        !page_end_.has_value()) {
        marked_ = detail::incomplete_mark;
        on_label(store_label(), now, out);
    }
    if (is_indexed_) find_vanished(entries, is_last, now, out);
    const causality::hybrid_timestamp limit = surely_forgotten_before(now);
    const causality::hybrid_timestamp future = clock_->future(now);
    for (const stored_entry<Key, Value>& e : entries) {
        if (!is_indexed_) note_change(e.token, 0, fingerprint_of(identity_.secret, e.key, e.value));
        if (detail::is_deleted_before(e.value, future)) label_.note_deletion(e.value.changed());
        if (detail::is_deleted_before(e.value, limit) && e.value.changed() <= label_.purgeable()) {
            ++counts_.forgotten;
            forget(e.token, e.key, e.value, out);
        } else if (!is_ours(e.token)) {
            hand_over(e, now);
        }
    }
    counts_.passes += is_last ? 1 : 0;
    page_end_.reset();
    if (!is_last) page_end_.emplace(entries.back().token, std::move(entries.back().key));
    is_verifying_ = is_verifying_ && !is_last;
    if (is_verify_wanted_ || is_verifying_ || (!is_indexed_ && !is_last)) return ask_for_page(out);
    is_indexed_ = true;
    judge_mark(now, out);
    if (options_.page_interval.count() <= 0) return;
    const auto pause =
        counts_.passes < cleanup_passes_
            ? time_for(page.bytes, options_.hint_rate)
            : std::max(options_.page_interval, time_for(page.bytes, options_.scan_rate));
    next_page_ = saturating_add(now, pause);
}

/// A page succeeds once its damaged rows are dropped. Any other failure is likely to come again.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_page_failed(const store_result<Key, Value>& page,
                                               steady_time now) {
    is_page_asked_ = false;
    const auto pause = std::max(options_.page_interval, options_.compare_retry);
    next_page_ = saturating_add(
        now, page.damaged.empty() ? detail::doubled(pause, page_failures_++, 6) : pause / 16);
}

// --- details: damage ---------------------------------------------------------------------------------

/// The index has a key that the store has not, for example because the token in its row has changed. Operations end in
/// order, so the index and the page show the same moment. Only tokens that lie wholly in the page can be checked.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::find_vanished(const std::vector<stored_entry<Key, Value>>& page,
                                              bool is_last, steady_time now, output& out) {
    std::vector<std::uint64_t> vanished;
    auto entry = page.begin();
    items_.items().for_each({.token = page_end_.has_value() ? page_end_->first : 0, .hash = 0},
                            {.token = is_last ? last_token : page.back().token, .hash = last_token},
                            [&](const item_position& at, const auto& /*item*/) {
                                while (entry != page.end() && entry->token < at.token) ++entry;
                                const bool is_there =
                                    (entry != page.end() && entry->token == at.token) ||
                                    (page_end_.has_value() && page_end_->first == at.token);
                                if (!is_there && (vanished.empty() || vanished.back() != at.token))
                                    vanished.push_back(at.token);
                                return true;
                            });
    for (const std::uint64_t token : vanished) on_damaged(token, now, out);
}

/// A key of this token is gone. Its reads are refused until comparisons have brought it back.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_damaged(std::uint64_t token, steady_time now, output& out) {
    ++counts_.damaged;
    reindex(token, {});
    // Other keys may have the same token.
    ask({.action = store_action::scan,
         .token = token,
         .last = token,
         .limit = std::numeric_limits<std::size_t>::max()},
        {.what = purpose::reindex, .key = {token, Key()}}, out);
    if (!ranges_.has_peers(token)) return;
    if (!blocked_.block(token, true, options_.compare_retry, now)) {
        ranges_.distrust(token);
        if (is_indexed_) next_comparison_ = now;
    }
    // The blocked tokens are only in memory, so a restart must not trust the store.
    marked_ = detail::incomplete_mark;
    if (!is_paused()) update_mark(false, out);
}

/// Replaces what the index has for a token.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::reindex(std::uint64_t token,
                                        const std::vector<stored_entry<Key, Value>>& entries) {
    std::vector<item_set::item> old;
    items_.items().for_each({.token = token, .hash = 0}, {.token = token, .hash = last_token},
                            [&](const item_position& /*at*/, const item_set::item& x) {
                                old.push_back(x);
                                return true;
                            });
    for (const item_set::item& x : old) (void)items_.erase(x);
    for (const auto& e : entries)
        note_change(token, 0, fingerprint_of(identity_.secret, e.key, e.value));
}

// --- details: scans of the application ---------------------------------------------------------------

template <class Key, replicated_value Value>
std::optional<std::uint64_t> basic_replica<Key, Value>::scan(std::uint64_t first,
                                                             std::size_t max_keys, output& out) {
    if (scans_.size() >= most_scans || waiting_.size() >= options_.max_waiting) return std::nullopt;
    const std::uint64_t request = message::replica_request | ++last_request_;
    scans_.push_back({request, {}});
    ask({.action = store_action::scan,
         .token = first,
         .last = last_token,
         .limit = max_keys,
         .max_bytes = options_.page_bytes,
         .keeps_tokens_whole = true},
        {.what = purpose::scan, .request = request, .key = {first, Key()}}, out);
    return request;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_scanned(const task& t, store_result<Key, Value>& page,
                                           output& out) {
    const auto at = std::ranges::find(scans_, t.request, &scan_slot::first);
    if (at == scans_.end()) return;
    const std::uint64_t last = page.has_more ? page.entries.back().token : last_token;
    const bool is_whole = page.outcome.has_value() && !may_have_old_view() && label_.is_usable() &&
                          ranges_.complete() == ranges_.size() &&
                          !blocked_.is_missing(t.key.first, last);
    if (is_whole) {
        std::erase_if(page.entries,
                      [this](const auto& e) { return !is_replica(identity_.name, e.token); });
        at->second = {.entries = std::move(page.entries), .last = last, .bytes = page.bytes};
    } else {
        scans_.erase(at);
    }
    out.events.push_back(
        {.event = answered<Value>{.request = t.request,
                                  .result = is_whole ? outcome::ok : outcome::partial}});
}

template <class Key, replicated_value Value>
scanned_page<Key, Value> basic_replica<Key, Value>::take_page(std::uint64_t request) {
    const auto at = std::ranges::find(scans_, request, &scan_slot::first);
    if (at == scans_.end()) return {};
    scanned_page<Key, Value> page = std::move(at->second);
    scans_.erase(at);
    return page;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
