// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_coordinator` ends a request: by its quorum or its timeout, and with read repair.

#include <algorithm>
#include <chrono>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/requirement.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::advance(request& q, output& out) {
    using quorum::verdict;
    switch (q.at) {
        case phase::reading: advance_read(q, out); break;
        case phase::awaiting_clock:
        case phase::timing:
        case phase::updating: break;
        case phase::writing:
        case phase::writing_back: {
            const verdict applied = q.votes->state();
            const verdict durable = q.disks.has_value() ? q.disks->state() : verdict::reached;
            if (applied == verdict::impossible || durable == verdict::impossible)
                finish(q, outcome::partial, out);
            else if (applied == verdict::reached && durable == verdict::reached)
                finish(q, outcome::ok, out);
            break;
        }
        case phase::settled: break;
    }
    // A write-back may have ended it already.
    if (q.at == phase::settled && q.id != 0) settle(q, out);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::advance_read(request& q, output& out) {
    const quorum::verdict v = q.votes->state();
    if (v == quorum::verdict::impossible) return finish(q, outcome::partial, out);
    if (v != quorum::verdict::reached) return;
    // Where nothing is left of a key, a deletion that the client has seen may have been forgotten.
    const bool is_forgotten = q.seen.is_deleted() && q.value == Value();
    if (q.has_seen && !(q.seen <= q.value) && !is_forgotten) {
        // None of these has what the client has seen. Somebody must.
        if (q.asked.empty() && !ask_one_more(q, out)) finish(q, outcome::partial, out);
        return;
    }
    if (q.to_hold.is_quorum(q.holders)) return finish(q, outcome::ok, out);
    write_back(q, out);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::write_back(request& q, output& out) {
    q.at = phase::writing_back;
    q.needs = q.to_hold;
    q.reserved = {};
    (void)begin_votes(q, q.votes, q.needs);
    for (const unsigned slot : q.holders) q.votes->answered(slot);
    q.asked = q.behind = {};
    for (const unsigned slot : (q.now | q.next) - q.holders) {
        if (!is_reachable(q, slot)) continue;
        ++counts_.repairs;
        const wanted_answers answers{.applied = !q.is_atomic, .durable = q.is_atomic};
        if (clock_->is_alone() && q.ring == view_.number()) {
            // The only replica has the value, and needs only to sync. It would refuse a value that a later write hides.
            q.asked.insert(slot);
            send(q, slot, write_request<Key, Value>{q.key, Value(), answers, {}}, out);
        } else {
            send_value(q, slot, answers, {}, out);
        }
    }
    advance(q, out);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::finish(request& q, outcome result, output& out) {
    const requirement& lacking =
        q.disks.has_value() && q.votes->state() == quorum::verdict::reached ? q.on_disk : q.needs;
    const auto [needed, got] =
        lacking.missing(&lacking == &q.on_disk ? q.disks->answers() : q.votes->answers());
    counts_.timeouts += result == outcome::timeout ? 1 : 0;
    counts_.partial += result == outcome::partial ? 1 : 0;
    out.events.push_back({.event = answered<Value>{.request = q.first_id,
                                                   .result = result,
                                                   .needed = needed,
                                                   .got = got,
                                                   .value = q.value}});
    q.at = phase::settled;
}

/// After the answer: brings replicas up to date, and closes the request when nothing is left to do.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::settle(request& q, output& out) {
    if (q.is_read && q.repair != read_repair::none) {
        for (const unsigned slot : q.behind) {
            ++counts_.repairs;
            send_value(q, slot, {}, {}, out);
        }
        q.holders = q.holders | q.behind;
        q.behind = {};
    }
    const bool has_more_to_do =
        q.is_read ? q.repair != read_repair::none : options_.hint_after.count() > 0;
    if (q.asked.empty() || !has_more_to_do) close(q);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::on_due(request& q, steady_time now, output& out) {
    const bool is_late = now >= q.deadline;
    const bool is_slow = now >= saturating_add(q.began, options_.hint_after);
    q.due = q.deadline;
    if (!q.is_read && q.at != phase::updating && q.at != phase::timing &&
        options_.hint_after.count() > 0) {
        hint_missing(q, !is_slow && !is_late, out);
        if (!is_slow) q.due = std::min(q.deadline, saturating_add(q.began, options_.hint_after));
    }
    if (q.at == phase::settled) {
        if (is_late || (!q.is_read && is_slow)) close(q);
        return;
    }
    if (is_late) {
        finish(q, outcome::timeout, out);
        return close(q);
    }
    if (q.at == phase::awaiting_clock) {
        clock_->probe(0, options_.via, now, out);
        q.due = std::min(q.deadline, saturating_add(now, clock_->patience));
        return resume_write(q, now, out);
    }
    if ((q.at == phase::reading || q.at == phase::timing) && ask_one_more(q, out)) {
        ++counts_.speculative;
        // That one may be slow as well.
        if (options_.speculate_at != 0)
            q.due = std::min(q.deadline, saturating_add(now, slow_.estimate()));
    }
    if (q.at == phase::updating && detail::is_repeatable<Value>(*q.update) &&
        ask_for_update(q, out) && options_.hint_after.count() > 0)
        q.due = std::min(q.deadline, saturating_add(now, options_.hint_after));
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::tick(steady_time now, output& out) {
    if (!due_.has_value() || now < *due_) return;
    parts_.tick(now);
    due_ = parts_.next_deadline();
    for (request& q : requests_) {
        if (q.id != 0 && q.due <= now) on_due(q, now, out);
        if (q.id != 0) wake(q.due);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
