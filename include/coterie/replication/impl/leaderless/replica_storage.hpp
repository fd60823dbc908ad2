// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` takes the results of its store, and holds responses back until a sync.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::done(store_result<Key, Value>& result, steady_time now,
                                     output& out) {
    COTERIE_ASSERT(!waiting_.empty());
    // The task leaves the queue by splicing, since a move of its key may throw.
    std::list<task> finished;
    finished.splice(finished.end(), waiting_, waiting_.begin());
    const task& t = finished.front();
    if (t.what == purpose::question) return on_question(now, out);
    for (const std::uint64_t token : result.damaged) on_damaged(token, now, out);
    if (!result.outcome.has_value()) return on_failure(t, result, now, out);
    oversize_.insert(result.oversize.begin(), result.oversize.end());
    // The key may have been dropped as damaged while this read was waiting.
    if (t.what <= purpose::fingerprint && (t.request & message::replica_request) == 0 &&
        blocked_.is_missing(t.key.first, t.key.first) && !ranges_.is_new(t.key.first))
        return refuse(t.from, t.request, refusal::incomplete, out);
    note_change(t.key.first, result.before, result.after);
    // The request has come before the mark was read.
    if (t.what <= purpose::update && may_have_old_view())
        return refuse(t.from, t.request, refusal::wrong_ring, out);
    if (result.before != result.after) {
        unsynced_keys_.insert(t.key.first);
        if (options_.sync_interval.count() > 0 && !next_sync_.has_value())
            next_sync_ = saturating_add(now, options_.sync_interval);
    }
    const bool is_durable =
        !unsynced_keys_.contains(t.key.first) && !syncing_keys_.contains(t.key.first);
    switch (t.what) {
        case purpose::value: {
            std::vector<std::byte> scratch;
            const bool is_oversize =
                oversize_.contains(t.key.first) &&
                !detail::read_back(t.key.second, result.value, limits_, scratch);
            answer(t.from, t.request,
                   state_answer<Value>{std::move(result.value), t.age, is_durable}, out);
            if (is_oversize) send_in_parts(now, out);
            break;
        }
        case purpose::fingerprint:
            // Another replica forgets the key when this one has it.
            if ((t.request & message::replica_request) != 0)
                hold(t,
                     {.what = fingerprint_answer{result.value.fingerprint(identity_.secret), true}},
                     out);
            else
                answer(t.from, t.request,
                       fingerprint_answer{result.value.fingerprint(identity_.secret), is_durable},
                       out);
            break;
        case purpose::write:
            if (result.is_refused) return refuse(t.from, t.request, refusal::clock_ahead, out);
            // The last sync of a stopping node may be over.
            if (is_closed_) return refuse(t.from, t.request, refusal::store_failed, out);
            if (!t.hinted_for.empty() && t.hinted_for != identity_.name &&
                !hints_.add(t.hinted_for, t.key, {.bytes = t.bytes}, options_.max_hint_bytes, now))
                return refuse(t.from, t.request, refusal::overloaded, out);
            // What that node is getting now is older.
            if (const auto window = handovers_.find(t.hinted_for); window != handovers_.end())
                window->second.cancel(t.key);
            if (t.answers.applied) answer(t.from, t.request, write_answer{false}, out);
            if (t.answers.durable) hold(t, {.what = write_answer{true}}, out);
            break;
        case purpose::update:
            if (result.is_refused)
                refuse(t.from, t.request, refusal::not_possible, out);
            else
                hold(t, {.what = state_answer<Value>{std::move(result.value)}}, out);
            break;
        case purpose::hint: on_hint_value(t, result.value, result.is_held, now, out); break;
        case purpose::page: on_page(result, now, out); break;
        case purpose::forget: break;
        case purpose::mark:
            on_mark(result.mark);
            on_label(result.label, now, out);
            break;
        case purpose::copy: on_copied(t, std::nullopt, now, out); break;
        case purpose::fetch: on_looked_up(t, result, now, out); break;
        case purpose::reindex: reindex(t.key.first, result.entries); break;
        case purpose::scan: on_scanned(t, result, out); break;
        case purpose::question:
        case purpose::label:
        case purpose::other: break;
    }
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_failure(const task& t, store_result<Key, Value>& result,
                                           steady_time now, output& out) {
    const store_errc failure = result.outcome.error();
    if (result.damaged.empty()) count(failure);
    const refusal why = failure == store_errc::failed      ? refusal::store_failed
                        : failure == store_errc::too_large ? refusal::not_possible
                                                           : refusal::overloaded;
    if (t.what <= purpose::update || t.what == purpose::fetch) refuse(t.from, t.request, why, out);
    if (t.what == purpose::fetch) --deliveries_;
    if (t.what == purpose::page) on_page_failed(result, now);
    if (t.what == purpose::other) is_mark_unwritten_ = true;
    if (t.what == purpose::label) label_.note_failed_write();
    if (t.what == purpose::mark) {
        on_mark(detail::incomplete_mark);
        on_label(std::nullopt, now, out);
    }
    if (t.what == purpose::copy) on_copied(t, failure, now, out);
    if (t.what == purpose::scan) on_scanned(t, result, out);
}

/// Keeps an answer until what has been done so far is durable.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::hold(const task& t, message m, output& out) {
    m.request = t.request;
    unsynced_.push_back({.to = t.from, .what = std::move(m)});
    begin_sync(out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::begin_sync(output& out) {
    // The running sync may not cover the latest changes, so their deadline stays.
    if (is_syncing_) return;
    next_sync_.reset();
    is_syncing_ = true;
    covered_ = unsynced_.size();
    syncing_keys_.insert(unsynced_keys_);
    unsynced_keys_.clear();
    out.events.emplace_back().event = sync_request();
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::synced(expected<void, store_errc> result, steady_time now,
                                       output& out) {
    COTERIE_ASSERT(is_syncing_);
    if (!result.has_value()) count(result.error());
    const auto end = unsynced_.begin() + static_cast<std::ptrdiff_t>(covered_);
    for (auto a = unsynced_.begin(); a != end; ++a) {
        if (a->to.empty()) {
            if (!result.has_value()) {
                told_ready_ = 0;  // it tries once more
                is_mark_unwritten_ = true;
            } else if (a->ready_for == view_.number()) {
                counts_.ready_for = a->ready_for;
                out.events.emplace_back().event = ready_for_change{a->ready_for};
            }
        } else if (result.has_value())
            answer(a->to, a->what.request, std::move(a->what.what), out);
        else
            refuse(a->to, a->what.request, refusal::store_failed, out);
    }
    unsynced_.erase(unsynced_.begin(), end);
    if (result.has_value()) syncing_keys_.clear();
    errors_overcome_ = errors_before_probe_;
    is_syncing_ = false;
    if (!unsynced_.empty())
        begin_sync(out);
    else if (!result.has_value() && options_.sync_interval.count() > 0)  // once more, later
        next_sync_ = saturating_add(now, options_.sync_interval);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
