// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_coordinator` counts and merges the responses of replicas.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
auto basic_coordinator<Key, Value>::find(std::uint64_t id) -> request* {
    const std::size_t place = id & 0xFFFF;
    if (place >= requests_.size() || requests_[place].id == 0) return nullptr;
    request& q = requests_[place];
    return q.id == id ? &q : nullptr;
}

template <class Key, replicated_value Value>
std::optional<unsigned> basic_coordinator<Key, Value>::slot_of(const request& q,
                                                               const address& node) const {
    for (unsigned slot = 0; slot < q.size; ++slot)
        if (at(q, slot).name == node) return slot;
    return std::nullopt;
}

template <class Key, replicated_value Value>
expected<void, store_message_errc> basic_coordinator<Key, Value>::receive(const address& from,
                                                                          const message& m,
                                                                          steady_time now,
                                                                          output& out) {
    if (const clock_answer* const time = m.told_time()) {
        clock_->take(from, m.request, *time, now);
        resume_writes(now, out);
        return {};
    }
    request* const q = find(m.request);
    if (q == nullptr) {
        ++counts_.late;
        return {};
    }
    const std::optional<unsigned> slot = slot_of(*q, from);
    if (!slot.has_value()) return unexpected(error::not_asked);
    if (!q->asked.contains(*slot)) {
        ++counts_.late;
        return {};
    }
    if (std::holds_alternative<message_part>(m.what)) {
        auto next = parts_.take(from, m, limits_, now);
        if (const auto due = parts_.next_deadline()) wake(*due);
        if (!next.has_value()) return {};
        if (!std::holds_alternative<message_part>(next->what))
            return receive(from, *next, now, out);
        send(*q, *slot, std::move(next->what), out);
        return {};
    }
    if (const auto* state = std::get_if<state_answer<Value>>(&m.what)) {
        if (q->at == phase::reading) slow_.add(now - q->began);
        on_state(*q, *slot, *state, now, out);
    } else if (const auto* print = std::get_if<fingerprint_answer>(&m.what)) {
        if (!q->is_read || q->at == phase::writing_back) return {};
        q->fingerprints.emplace_back(*slot, *print);
        match_fingerprints(*q, out);
    } else if (const auto* written = std::get_if<write_answer>(&m.what)) {
        on_written(*q, *slot, written->is_durable, out);
    } else if (const auto* no = std::get_if<refusal_answer>(&m.what)) {
        on_refusal(*q, *slot, no->why, out);
    } else {
        return unexpected(error::not_asked);
    }
    if (q->at == phase::timing) advance_first_read(*q, now, out);
    advance(*q, out);
    return {};
}

/// Merges what a replica has, and remembers who lacks something of it.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::absorb(request& q, unsigned slot, const Value& value,
                                           bool is_durable) {
    q.has_state = true;
    const bool lacks_some = !(q.value <= value);
    if (!(value <= q.value)) {
        q.behind = q.behind | q.holders;
        q.holders = {};
        q.value.merge(value);
    }
    if (lacks_some)
        q.behind.insert(slot);
    else if (is_durable || !q.is_atomic)
        q.holders.insert(slot);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::on_state(request& q, unsigned slot,
                                             const state_answer<Value>& state, steady_time now,
                                             output& out) {
    if (q.at == phase::updating) {
        // The replica that has made the update has it on disk.
        q.asked = {};
        q.value = state.value;
        q.update.reset();
        // A late acknowledgement of the value that the read has found must not count for this one.
        if (q.has_state) renumber(q, q.id);
        q.holders = {};
        q.holders.insert(slot);
        q.votes->answered(slot);
        if (q.disks.has_value()) q.disks->answered(slot);
        send_to_all(q, out);
    } else if (q.at == phase::timing) {
        if (is_far_ahead(state.value, now)) return on_refusal(q, slot, refusal::clock_ahead, out);
        q.asked.erase(slot);
        q.votes->answered(slot);
        q.latest = std::max(q.latest, state.value.changed());
        if (detail::needs_state<Value>(*q.update)) {
            absorb(q, slot, state.value, state.is_durable);
            // Another node may restart before it gets the update, and lose what it has not synced.
            if (!state.is_durable && at(q, slot).distance != 0) q.holders.erase(slot);
        }
    } else if (q.is_read && (q.at == phase::reading || q.at == phase::settled)) {
        if (is_far_ahead(state.value, now)) return on_refusal(q, slot, refusal::clock_ahead, out);
        q.asked.erase(slot);
        absorb(q, slot, state.value, state.is_durable);
        if (q.at == phase::reading) q.votes->answered(slot);
        if (const auto max_age = std::exchange(q.max_age, {}); max_age.count() > 0) {
            const auto spent = static_cast<std::uint64_t>((now - q.began).count());
            const auto most = static_cast<std::uint64_t>(max_age.count());
            const bool is_known = q.at == phase::reading && state.age.has_value();
            if (is_known && spent <= most && *state.age <= most - spent &&
                (!q.has_seen || q.seen <= q.value))
                return finish(q, outcome::ok, out);
            ask_enough(q, out);
        }
        match_fingerprints(q, out);
    }
}

/// Who has the same as somebody who has sent it needs not send it.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::match_fingerprints(request& q, output& out) {
    if (!q.has_state || q.fingerprints.empty()) return;
    const std::uint64_t print = q.value.fingerprint(identity_.secret);
    for (const auto& [slot, theirs] : q.fingerprints) {
        if (theirs.fingerprint == print) {
            q.asked.erase(slot);
            if (theirs.is_durable || !q.is_atomic) q.holders.insert(slot);
            q.votes->answered(slot);
        } else {
            send(q, slot, read_request<Key>{q.key, false}, out);
        }
    }
    q.fingerprints.clear();
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::on_written(request& q, unsigned slot, bool is_durable,
                                               output& out) {
    if (q.at == phase::updating && !q.holders.contains(slot)) send_update(q, slot, out);
    if (q.at == phase::reading || q.at == phase::updating || q.at == phase::timing) return;
    // Who has it on disk has it; the other answer may come later, or not at all.
    if (is_durable || !q.answers.durable || q.is_read) q.asked.erase(slot);
    if (q.at == phase::settled) return;
    q.votes->answered(slot);
    if (is_durable && q.disks.has_value()) q.disks->answered(slot);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::on_refusal(request& q, unsigned slot, refusal why,
                                               output& out) {
    q.asked.erase(slot);
    const bool is_replica = slot < (q.now | q.next).size();
    if (q.at == phase::settled) {
        // The client has its answer. This replica lacks the write all the same.
        if (!q.is_read && !q.update.has_value() && is_replica) hint(q, slot, out);
        return;
    }
    if (q.at == phase::updating) {
        if (why == refusal::not_possible) return finish(q, outcome::refused, out);
        // It may be in that store, and be read there: made elsewhere it would count twice.
        if (why == refusal::store_failed) return finish(q, outcome::timeout, out);
        // Nothing has happened there.
        if (q.asked.empty() && !ask_for_update(q, out)) finish(q, outcome::partial, out);
        return;
    }
    if (q.at == phase::writing && why == refusal::clock_ahead && q.update.has_value()) {
        // The stored value is later than the clock, and no peer can say which is wrong. The write must follow it.
        q.to_read = q.needs;
        if (!read_first(q, out)) finish(q, outcome::partial, out);
        return;
    }
    q.votes->failed(slot);
    if (q.disks.has_value()) q.disks->failed(slot);
    if (q.at == phase::reading || q.at == phase::timing) {
        if (q.is_sloppy && q.is_read) (void)take_stand_in(q);
        q.by_fingerprint = false;  // it may be the one that should have sent the value
        ask_enough(q, out);
    } else if (q.at == phase::writing && is_replica) {
        hint(q, slot, out);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
