// SPDX-License-Identifier: BSL-1.0
#pragma once

// The steps of `basic_coordinator` before a value goes to the replicas. A write waits until peers have confirmed the
// time. It reads a quorum if it must follow earlier writes. Then the coordinator or one replica applies the update.

#include <algorithm>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// --- details: the clock ------------------------------------------------------------------------------

/// A wrong timestamp cannot be taken back once a replica has stored it, so a write waits for the peers' clocks. A write
/// that needs no peer must stay available in a partition, and waits only for a moment.
template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::may_stamp(const request& q, steady_time now) {
    if (clock_->is_confirmed(now)) return true;
    const bool needs_peer = q.needs.missing({}).first > 1 || q.on_disk.missing({}).first > 1;
    return !needs_peer && clock_->is_overdue(now);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::resume_writes(steady_time now, output& out) {
    for (request& q : requests_)
        if (q.id != 0 && q.at == phase::awaiting_clock) resume_write(q, now, out);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::resume_write(request& q, steady_time now, output& out) {
    if (!q.update.has_value() || !may_stamp(q, now)) return;
    if (const auto sent = send_write(q, *q.update, now, out); !sent.has_value()) {
        finish(q, sent.error() == not_sent::unavailable ? outcome::partial : outcome::refused, out);
        return close(q);
    }
    if (q.at == phase::writing && !clock_->is_alone()) q.update.reset();
    q.due = q.deadline;
    if (options_.hint_after.count() > 0)
        q.due = std::min(q.due, saturating_add(now, options_.hint_after));
    wake(q.due);
}

// --- details: the read before a write ----------------------------------------------------------------

/// Decides whether a write reads first, and from how many replicas.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::plan_read(request& q, const typename Value::update& update,
                                              const write_options& options) const {
    // So many replicas are asked that one of them knows of each write that has ended.
    q.reads_first = options.is_atomic && !detail::needs_state<Value>(update);
    if (q.reads_first) q.to_read = q.needs.meeting_all();
    if (!detail::needs_quorum<Value>(update)) return;
    // By default the read is as large as the write, so that it needs no node that the write does not need.
    q.to_read = options.is_atomic ? q.needs.meeting_all().with_majorities() : q.needs;
    if (q.is_sloppy) {
        q.to_read.clear();
        for (const slot_set ring : {q.now, q.next})
            if (!ring.empty()) q.to_read.add(ring, options.pw);
    }
    // The replica that applies the update is a quorum of one.
    q.reads_first = q.to_read.missing({}).first > 1;
}

/// Sends the first messages of a write. Errors: why it has sent nothing.
template <class Key, replicated_value Value>
expected<void, not_sent> basic_coordinator<Key, Value>::send_write(
    request& q, const typename Value::update& update, steady_time now, output& out) {
    if (!q.reads_first && !detail::needs_state<Value>(update))
        return make_write(q, update, now, out);
    if (q.reads_first ? read_first(q, out) : ask_for_update(q, out)) return {};
    return unexpected(not_sent::unavailable);
}

/// Returns: false if too few replicas are in reach.
template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::read_first(request& q, output& out) {
    q.at = phase::timing;
    q.to_hold = q.needs;
    q.needs = q.to_read;
    if (!begin_votes(q, q.votes, q.needs)) return false;
    if (q.update.has_value() && detail::needs_state<Value>(*q.update)) {
        // Like the write itself, this read must not wait for a slow replica.
        for (const unsigned slot : (q.now | q.next) - q.votes->failures())
            if (q.needs.is_wanted({}, slot)) ask_for_value(q, slot, out);
    } else {
        ask_enough(q, out);
    }
    return true;
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::advance_first_read(request& q, steady_time now, output& out) {
    const quorum::verdict verdict = q.votes->state();
    const bool needs_state = detail::needs_state<Value>(*q.update);
    if (verdict == quorum::verdict::impossible)
        return finish(q, needs_state ? outcome::partial : outcome::refused, out);
    if (verdict != quorum::verdict::reached) return;
    // A late response to the read would look like the result of the update.
    renumber(q, q.id);
    q.needs = q.to_hold;
    q.asked = {};
    (void)begin_votes(q, q.votes, q.needs);
    if (q.disks.has_value()) (void)begin_votes(q, q.disks, q.on_disk);
    if (needs_state) {
        if (!ask_for_update(q, out)) finish(q, outcome::partial, out);
    } else if (!make_write(q, *std::exchange(q.update, std::nullopt), now, out)) {
        finish(q, outcome::refused, out);
    }
}

// --- details: applying the update --------------------------------------------------------------------

/// Stamps a write and sends it. Errors: why it has sent nothing.
template <class Key, replicated_value Value>
expected<void, not_sent> basic_coordinator<Key, Value>::make_write(
    request& q, const typename Value::update& update, steady_time now, output& out) {
    const auto time = clock_->stamp(now, q.latest);
    if (!time.has_value()) return unexpected(not_sent::clock_failed);
    // A clock that has gone back can repeat a timestamp, and replicas would take two writes with one stamp for the same.
    auto author = writer_;
    author.incarnation += clock_->setbacks();
    auto made = Value().apply(update, {.time = *time, .writer = author});
    if (!made.has_value()) return unexpected(not_sent::refused);
    if (const auto fits = check_payload(q.key, *made); !fits.has_value()) return fits;
    q.value = *std::move(made);
    send_to_all(q, out);
    return {};
}

/// Asks one replica that has the data to make the update. Returns: false where there is none left.
template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::ask_for_update(request& q, output& out) {
    q.at = phase::updating;
    const slot_set untried = q.now - q.tried;
    std::optional<unsigned> best = nearest(q, untried & q.holders);
    // Bringing this node's own replica up to date costs no round trip.
    const std::optional<unsigned> any = nearest(q, untried);
    if (!best.has_value() || (any.has_value() && at(q, *any).distance == 0)) best = any;
    if (!best.has_value() && q.is_sloppy) best = take_stand_in(q);
    if (!best.has_value()) return false;
    q.tried.insert(*best);
    if (!q.has_state || q.holders.contains(*best) || q.value == Value()) {
        send_update(q, *best, out);
    } else {
        // It first gets what the read has found. Another node could restart before the update, so it must sync that.
        const bool is_own = at(q, *best).distance == 0;
        send_value(q, *best, {.applied = is_own, .durable = !is_own}, {}, out);
    }
    return true;
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::send_update(request& q, unsigned slot, output& out) {
    q.holders.insert(slot);
    q.asked.insert(slot);
    send(q, slot, update_request<Key, Value>{q.key, *q.update}, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
