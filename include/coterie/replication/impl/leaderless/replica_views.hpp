// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` follows the views of the ring, and what its store remembers of them.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/store_mark.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::set_ring(const ring_view& view) {
    if (view.number() < view_.number() || view == view_) return;
    // A node that has missed a whole change may be complete for its old ring only because it had no peers in it.
    const bool is_next = view_.next() != nullptr && view.now() == *view_.next();
    if (!is_next && view.now() != view_.now())
        ranges_ = held_ranges(identity_.name, options_.least_w);
    view_ = view;
    // What is under way begins anew. Little of it is lost: what has been copied does not differ any more.
    for (const comparison& c : comparisons_) items_.cancel(c.search);
    comparisons_.clear();
    readiness_.forget_responses();
    adopt_view();
    release_tokens();
    blocked_.retry_all();
    if (is_indexed_ && compares()) next_comparison_ = steady_time::min();
    // Who has come for them gets these keys when their page is read.
    hints_.remove_if(
        [&](const std::string& node, const auto& key) { return !is_replica(node, key.first); });
    std::erase_if(handovers_, [&](const auto& window) { return !view_.has_node(window.first); });
    // The current pass has begun by the earlier view, so the next one must end too.
    if (view_.next() == nullptr) cleanup_passes_ = counts_.passes + 2;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::adopt_view() {
    ranges_.set_view(view_);
    clock_->set_view(identity_.name, view_);
    if (!compares()) ranges_.trust_store();
    if (!compares()) readiness_.trust_store();
    marks_ = detail::view_marks(identity_.secret, identity_.name, view_);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_mark(std::uint64_t mark) {
    marked_ = mark;
    has_run_before_ = mark != 0;
    // A backup may be restored into a new cluster, which numbers its views anew.
    if (compares() && !options_.is_restored) needed_ring_ = marks_.later_view(mark);
}

/// Decides once whether the store is complete. Returns: false as long as the index or the right view is missing.
template <class Key, replicated_value Value>
bool basic_replica<Key, Value>::judge_mark(steady_time now, output& out) {
    if (!compares() || !is_indexed_ || is_paused()) return false;
    if (std::exchange(is_mark_judged_, true)) return true;
    next_comparison_ = now;
    const bool is_complete = marked_ == 0 ? options_.is_new_cluster : marks_.is_complete(marked_);
    if (is_complete && !options_.is_restored) {
        ranges_.trust_store();
        rejoin_at_ = steady_time::min();
        if (marked_ == 0) return true;
        readiness_.trust_store();
        // The disk may have lost its latest writes, or have gone back in time.
        compare_now(now);
    } else {
        // A later start with other options must not believe the old mark either.
        update_mark(false, out);
    }
    return true;
}

/// Records the current view in the store. Operations end in order, so this precedes all that the view removes from it.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::update_mark(bool is_complete, output& out) {
    // No view is older than the first, and a store without a mark may still be started with `is_new_cluster`.
    if (marked_ == 0 && !is_complete && view_.number() <= 1) return;
    const std::uint64_t mark = marks_.make(is_complete);
    if (std::exchange(marked_, mark) == mark && !is_mark_unwritten_) return;
    is_mark_unwritten_ = false;
    ask({.action = store_action::set_mark, .token = mark}, {.what = purpose::other}, out);
    unsynced_.push_back({.to = {}, .what = {}});
    begin_sync(out);
}

/// When all ranges are complete, the store remembers it, and the application hears of it while the ring changes.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::tell_ready(output& out) {
    const bool is_ready = ranges_.is_ready() && !blocked_.has_missing();
    const bool is_changing = view_.next() != nullptr;
    if (is_ready) readiness_.set_stuck(false);
    // A node that was empty at its start may serve for a long time before anybody asks whether it is ready.
    if (is_ready && ranges_.size() > 0 &&
        std::ranges::all_of(ranges_.all(), &held_range::is_complete_on_majority))
        readiness_.trust_store();
    update_mark(marks_.is_complete(marked_) || (is_ready && !is_changing), out);
    if (is_ready && is_changing && std::exchange(told_ready_, view_.number()) != view_.number()) {
        unsynced_.push_back({.to = {}, .what = {}, .ready_for = view_.number()});
        begin_sync(out);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
