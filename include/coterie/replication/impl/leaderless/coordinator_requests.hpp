// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_coordinator` begins a read or a write, and sends it to the replicas.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/detail/leaderless/life_number.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Refuses what no replica could receive: the request would only time out.
template <class Key, replicated_value Value>
template <class T>
expected<void, not_sent> basic_coordinator<Key, Value>::check_payload(const Key& key, const T& x) {
    const auto checked = detail::read_back(key, x, limits_, scratch_);
    if (checked.has_value()) return {};
    const bool is_large = checked.error() == decode_errc::limit_exceeded ||
                          checked.error() == decode_errc::memory_exceeded;
    return unexpected(is_large ? not_sent::too_large : not_sent::unreadable);
}

/// Opens a request and returns `begin(request)`. Users' code runs up to the last message, which copies the key, so an
/// exception takes back the request with the messages that it has made so far.
template <class Key, replicated_value Value>
template <class Begin>
expected<std::uint64_t, not_sent> basic_coordinator<Key, Value>::begin_request(
    const Key& key, std::chrono::nanoseconds timeout, steady_time now, output& out, Begin begin) {
    request* const opened = open(key, timeout, now);
    if (opened == nullptr) return unexpected(not_sent::overloaded);
    const std::size_t sent = out.messages.size();
    const coordinator_status counted = counts_;
    const auto take_back = [&] {
        while (out.messages.size() > sent) out.messages.pop_back();
        counts_ = counted;
        if (opened->id != 0) release(*opened);
    };
    return coterie::detail::on_exception([&] { return begin(*opened); }, take_back);
}

/// Returns: a request, or null where there are too many.
template <class Key, replicated_value Value>
auto basic_coordinator<Key, Value>::open(const Key& key, std::chrono::nanoseconds timeout,
                                         steady_time now) -> request* {
    if (requests_.empty()) {
        writer_ = {.id = number_of(identity_.name),
                   .incarnation = detail::life_number(identity_, made_at_, now)};
        // Answers to an earlier life of this node have other numbers.
        sequence_ = writer_.incarnation >> 18;
        clock_->set_life(writer_.incarnation);
    }
    if (free_.empty()) {
        if (requests_.size() == options_.max_requests) {
            ++counts_.unavailable;
            return nullptr;
        }
        requests_.emplace_back();
        free_.push_back(static_cast<std::uint32_t>(requests_.size() - 1));
    }
    request& q = requests_[free_.back()];
    // Users' code may throw, so it runs while the request is still free.
    if (!q.is_cleared) clear(q);
    q.key = key;
    q.token = detail::token_for(identity_, key);
    q.is_cleared = false;
    renumber(q, free_.back());
    q.first_id = q.id;
    free_.pop_back();
    q.began = now;
    q.due = q.deadline = saturating_add(now, timeout.count() > 0 ? timeout : options_.timeout);
    q.has_state = q.has_seen = q.by_fingerprint = false;
    q.latest = {};
    q.on_disk.clear();
    q.to_hold.clear();
    q.disks.reset();
    locate(q);
    return &q;
}

/// Gives a request a new number, so that responses to its earlier messages no longer count.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::renumber(request& q, std::uint64_t place) {
    // 46 bits that are not all zero, and 16 for its place.
    sequence_ = sequence_ % ((std::uint64_t{1} << 46) - 1) + 1;
    q.id = sequence_ << 16 | (place & 0xFFFF);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::release(request& q) {
    free_.push_back(static_cast<std::uint32_t>(q.id & 0xFFFF));
    q.id = 0;
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::clear(request& q) {
    q.value = q.seen = Value();
    q.update.reset();
    q.fingerprints.clear();
    q.is_cleared = true;
}

template <class Key, replicated_value Value>
unexpected<not_sent> basic_coordinator<Key, Value>::refuse(request& q, not_sent why) {
    ++counts_.unavailable;
    close(q);
    return unexpected(why);
}

template <class Key, replicated_value Value>
expected<std::uint64_t, not_sent> basic_coordinator<Key, Value>::begin_read(
    request& q, const Value* seen, const read_options& options, steady_time now, output& out) {
    if (const auto fits = check_payload(q.key, nothing()); !fits.has_value())
        return refuse(q, fits.error());
    q.is_read = true;
    q.at = phase::reading;
    q.is_sloppy = options.is_sloppy;
    q.by_fingerprint = options.by_fingerprint;
    q.repair = options.repair;
    q.is_atomic = options.is_atomic;
    q.has_seen = seen != nullptr;
    if (q.has_seen) q.seen = *seen;
    if (options.is_own && !keep_own(q)) return refuse(q, not_sent::unavailable);
    if (q.is_sloppy) q.reserved = slot_set::below(2 * q.size) - slot_set::below(q.size);
    if (options.find_bad() != nullptr ||
        !demand(q, q.needs, options.r, options.pr, options.level, false) ||
        (options.max_age.count() > 0 && q.size > 1 && q.needs.missing({}).first == 1))
        return refuse(q, not_sent::invalid_option);
    // A new replica copies only what a majority has. A value on fewer replicas could vanish after it was read.
    if (options.is_atomic)
        q.to_hold = q.needs.meeting_all().with_majorities();
    else if (options.repair == read_repair::blocking && !options.is_sloppy)
        q.to_hold = q.needs;
    (void)begin_votes(q, q.votes, q.needs);
    if (q.is_sloppy && !q.votes->failures().empty()) {
        const unsigned missing = q.votes->failures().size();
        for (unsigned i = 0; i < missing; ++i) (void)take_stand_in(q);
    }
    if (q.votes->state() == quorum::verdict::impossible) return refuse(q, not_sent::unavailable);
    ++counts_.reads;
    q.max_age = options.max_age;
    if (q.max_age.count() > 0)
        (void)ask_one_more(q, out);
    else
        ask_enough(q, out);
    // A read needs no confirmed time, but a correction must end when the clock is set.
    if (clock_->error().count() != 0) clock_->probe(0, options_.via, now, out);
    if (options_.speculate_at != 0)
        q.due = std::min(q.deadline, saturating_add(now, slow_.estimate()));
    wake(q.due);
    return q.id;
}

template <class Key, replicated_value Value>
expected<std::uint64_t, not_sent> basic_coordinator<Key, Value>::write(
    const Key& key, const typename Value::update& update, const write_options& options,
    steady_time now, output& out) {
    return begin_request(key, options.timeout, now, out,
                         [&](request& q) -> expected<std::uint64_t, not_sent> {
                             const auto begun = begin_write(q, update, options, now, out);
                             if (!begun.has_value()) return refuse(q, begun.error());
                             ++counts_.writes;
                             clock_->probe(0, options_.via, now, out);
                             if (options_.hint_after.count() > 0)
                                 q.due = std::min(q.due, saturating_add(now, options_.hint_after));
                             wake(q.due);
                             return begun;
                         });
}

template <class Key, replicated_value Value>
expected<std::uint64_t, not_sent> basic_coordinator<Key, Value>::begin_write(
    request& q, const typename Value::update& update, const write_options& options, steady_time now,
    output& out) {
    q.is_read = false;
    q.is_sloppy = options.is_sloppy || options.level == quorum::consistency_level::any;
    q.is_atomic = false;
    q.repair = read_repair::none;
    if (options.find_bad() != nullptr) return unexpected(not_sent::invalid_option);
    if (q.is_sloppy) q.reserved = slot_set::below(2 * q.size) - slot_set::below(q.size);
    if (!demand(q, q.needs, options.w, options.pw, options.level, true))
        return unexpected(not_sent::invalid_option);
    const unsigned dw = options.dw;
    if (dw > 0 && !demand(q, q.on_disk, dw, 0, options.level, true))
        return unexpected(not_sent::invalid_option);
    if (dw > 0)
        q.answers = {.applied = options.w == 0 || dw < options.w, .durable = true};
    else
        q.answers = {.applied = !options.is_durable, .durable = options.is_durable};
    (void)begin_votes(q, q.votes, q.needs);
    if (dw > 0) (void)begin_votes(q, q.disks, q.on_disk);
    if (q.is_sloppy && !q.votes->failures().empty()) find_candidates(q);
    const auto is_impossible = [](const std::optional<vote>& v) {
        return v.has_value() && v->state() == quorum::verdict::impossible;
    };
    if (is_impossible(q.votes) || is_impossible(q.disks)) return unexpected(not_sent::unavailable);
    plan_read(q, update, options);
    const bool must_wait = !may_stamp(q, now);
    if (must_wait || q.reads_first || detail::needs_state<Value>(update)) {
        if (const auto fits = check_payload(q.key, update); !fits.has_value())
            return unexpected(fits.error());
        q.update = update;
    } else if (clock_->is_alone()) {
        q.update = update;  // The write may be repeated with a later timestamp: see on_refusal.
    }
    if (must_wait) {
        q.at = phase::awaiting_clock;
        q.due = std::min(q.deadline, saturating_add(now, clock_->patience));
    } else if (const auto sent = send_write(q, update, now, out); !sent.has_value()) {
        return unexpected(sent.error());
    }
    return q.id;
}

template <class Key, replicated_value Value>
template <class What>
void basic_coordinator<Key, Value>::send(request& q, unsigned slot, What&& what, output& out) {
    auto& sent = out.messages.emplace_back();
    // A datagram may arrive twice, and no replica remembers its requests for ever. A replica could also take one copy
    // and refuse the other, and a second replica would then apply the update again. A stream delivers at most once.
    sent.via = q.at == phase::updating ? channel::stream : options_.via;
    sent.to = at(q, slot).name;
    sent.message.request = q.id;
    sent.message.ring = q.ring;
    sent.message.what = std::forward<What>(what);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::ask_for_value(request& q, unsigned slot, output& out) {
    const bool only_fingerprint = q.by_fingerprint && !(q.asked | q.votes->answers()).empty();
    q.asked.insert(slot);
    send(q, slot, read_request<Key>{q.key, only_fingerprint, q.max_age.count() > 0}, out);
}

/// The nearest of some nodes that are in reach.
template <class Key, replicated_value Value>
std::optional<unsigned> basic_coordinator<Key, Value>::nearest(const request& q,
                                                               slot_set some) const {
    std::optional<unsigned> best;
    for (const unsigned slot : some)
        if (is_reachable(q, slot) &&
            (!best.has_value() || at(q, slot).distance < at(q, *best).distance))
            best = slot;
    return best;
}

/// Asks the nearest ones, until a quorum could answer.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::ask_enough(request& q, output& out) {
    slot_set chosen = q.votes->answers() | q.asked;
    for (std::uint8_t distance = 0; distance < 3; ++distance) {
        for (unsigned slot = 0; slot < q.size; ++slot) {
            if (at(q, slot).distance != distance || chosen.contains(slot) ||
                q.votes->failures().contains(slot) || !q.needs.is_wanted(chosen, slot))
                continue;
            chosen.insert(slot);
            ask_for_value(q, slot, out);
        }
    }
}

/// Returns: false where all were asked.
template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::ask_one_more(request& q, output& out) {
    std::optional<unsigned> next =
        nearest(q, slot_set::below(q.size) - q.votes->answers() - q.asked - q.votes->failures());
    if (!next.has_value() && q.is_sloppy && q.is_read) next = take_stand_in(q);
    if (!next.has_value()) return false;
    q.by_fingerprint = false;  // the one that should send the value may be the slow one
    ask_for_value(q, *next, out);
    return true;
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::send_value(request& q, unsigned slot, wanted_answers answers,
                                               std::string hinted_for, output& out) {
    if (answers != wanted_answers()) q.asked.insert(slot);
    send(q, slot, write_request<Key, Value>{q.key, q.value, answers, std::move(hinted_for)}, out);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::send_to_all(request& q, output& out) {
    q.at = phase::writing;
    const slot_set all = q.now | q.next;
    for (const unsigned slot : all - q.holders) {
        if (is_reachable(q, slot))
            send_value(q, slot, q.answers, {}, out);
        else
            hint(q, slot, out);
    }
}

/// Gives a replica's write to a node that stands in for it.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::hint(request& q, unsigned slot, output& out) {
    if (options_.hint_after.count() == 0 && !q.is_sloppy) return;
    if (q.stood_in_for.contains(slot)) return;
    const std::optional<unsigned> other = take_stand_in(q);
    if (!other.has_value()) return;
    q.stood_in_for.insert(slot);
    ++counts_.hints;
    send_value(q, *other, q.is_sloppy ? q.answers : wanted_answers(), at(q, slot).name, out);
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::hint_missing(request& q, bool only_unreachable, output& out) {
    for (const unsigned slot : (q.now | q.next) & q.asked)
        if (!only_unreachable || !is_reachable(q, slot)) hint(q, slot, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
