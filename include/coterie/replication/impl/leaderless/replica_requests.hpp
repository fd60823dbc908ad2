// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` admits a request, and turns it into an operation of its store.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>
#include <coterie/retry/dedup_window.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
template <class What>
void basic_replica<Key, Value>::answer(const std::string& to, std::uint64_t request, What&& what,
                                       output& out) {
    auto& sent = out.messages.emplace_back();
    sent.via = options_.via;
    sent.to = to;
    sent.message.request = request;
    sent.message.ring = view_.number();
    sent.message.what = std::forward<What>(what);
}

/// Replaces the last message of the output by its first part.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::send_in_parts(steady_time now, output& out) {
    auto& last = out.messages.back();
    auto part = sent_parts_.offer(last.to, ++last_request_, encode(last.message), limits_, now);
    if (part.has_value())
        last.message.what = *std::move(part);
    else if (std::holds_alternative<write_request<Key, Value>>(last.message.what))
        out.messages.pop_back();  // The handover is repeated later.
    else
        last.message.what = refusal_answer{refusal::overloaded};
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_part(const message& m, const message_part& part,
                                        const address& from, steady_time now, output& out) {
    if (part.bytes.empty()) {
        if (auto next = sent_parts_.next(from, part, limits_, now))
            answer(from, m.request, *std::move(next), out);
        return;
    }
    auto next = received_parts_.take(from, m, limits_, now);
    if (!next.has_value()) return;
    if (!std::holds_alternative<message_part>(next->what))
        return (void)receive(from, *next, now, out);
    answer(from, m.request, std::move(next->what), out);
    // A fetch whose parts arrive needs no retry.
    for (comparison& c : comparisons_)
        if (c.request == m.request)
            c.due = saturating_add(now, detail::doubled(options_.compare_retry, c.attempts, 5));
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::refuse(const std::string& to, std::uint64_t request, refusal why,
                                       output& out) {
    ++counts_.refused;
    answer(to, request, refusal_answer{why}, out);
}

/// Why a request is not carried out, if it is not.
template <class Key, replicated_value Value>
std::optional<refusal> basic_replica<Key, Value>::objection(const message& m) const {
    if (may_have_old_view()) return refusal::wrong_ring;
    if (label_.is_withheld()) return refusal::incomplete;
    if (is_closed_ || waiting_.size() >= options_.max_waiting) return refusal::overloaded;
    const auto* const write = std::get_if<write_request<Key, Value>>(&m.what);
    const bool needs_sync = write != nullptr
                                ? write->answers.durable
                                : std::holds_alternative<update_request<Key, Value>>(m.what);
    if (needs_sync && waiting_.size() + unsynced_.size() >= options_.max_waiting)
        return refusal::overloaded;
    // What a replica hands over is welcome at any time.
    if ((m.request & message::replica_request) != 0) return std::nullopt;
    if (label_.standing() == standing::catching_up) return refusal::incomplete;
    // Quorums of one ring and of the next meet, but not those of the one after, by which somebody may write already. And when a
    // new replica copies what is here, no write may come that it does not get itself.
    const std::uint64_t own = view_.number();
    const bool is_read = std::holds_alternative<read_request<Key>>(m.what);
    if (m.ring < own || m.ring > own + 1) return refusal::wrong_ring;
    const auto* const update = std::get_if<update_request<Key, Value>>(&m.what);
    if ((!is_read && update == nullptr) || !compares()) return std::nullopt;
    const std::uint64_t token = detail::token_for(
        identity_, is_read ? std::get<read_request<Key>>(m.what).key : update->key);
    if ((ranges_.is_complete(token) && !blocked_.is_missing(token, token)) || !is_ours(token))
        return std::nullopt;
    // While the ring changes, the old replicas answer as well. The new ones tell what is written to them alone.
    const bool is_half_of_it = is_read && ranges_.is_new(token) && m.ring <= own;
    return is_half_of_it ? std::nullopt : std::optional(refusal::incomplete);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::ask(operation o, task t, output& out) {
    waiting_.push_back(std::move(t));
    o.limits = limits_;
    o.purgeable = label_.purgeable();
    // Without other replicas, a damaged row is all that is left of its key.
    o.drops_damaged = compares() && ranges_.size() > 0 && !ranges_.all().front().peers.empty();
    out.events.emplace_back().event = std::move(o);
}

template <class Key, replicated_value Value>
expected<void, store_message_errc> basic_replica<Key, Value>::receive(const address& from,
                                                                      const message& m,
                                                                      steady_time now,
                                                                      output& out) {
    if (m.is_about_clocks()) {
        on_clock_message(from, m, now, out);
        return {};
    }
    // The first probe is sent by `start`.
    if (clock_->has_probed()) probe_clocks(now, out);
    if (!take_report(from, m, now, out) && admits(from, now, out) && !defer(from, m, now))
        handle(from, m, now, out);
    // A host logs these errors, which tell the operator what to do.
    if (label_.standing() == standing::awaiting_reports) return unexpected(error::awaits_peers);
    return label_.verdict();
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::handle(const address& from, const message& m, steady_time now,
                                       output& out) {
    if (const auto* const part = std::get_if<message_part>(&m.what))
        return on_part(m, *part, from, now, out);
    if (const auto* const comparing = std::get_if<range_comparison>(&m.what))
        return on_comparison(m, *comparing, from, now, out);
    if (const auto* const fetched = std::get_if<fetch_answer<Key, Value>>(&m.what))
        return on_fetched(m, *fetched, from, now, out);
    if (const auto* const refused = std::get_if<refusal_answer>(&m.what))
        return on_refusal(m, refused->why, from, now, out);
    const bool is_response = std::holds_alternative<write_answer>(m.what) ||
                             std::holds_alternative<fingerprint_answer>(m.what) ||
                             std::holds_alternative<state_answer<Value>>(m.what);
    if (is_response) return on_handed_over(m, from, now, out);

    if (const auto why = objection(m)) return refuse(from, m.request, *why, out);
    newest_ring_ = std::max(newest_ring_, m.ring);
    if (const auto* const read = std::get_if<read_request<Key>>(&m.what))
        return on_read(m, *read, from, now, out);
    if (const auto* const write = std::get_if<write_request<Key, Value>>(&m.what))
        return on_write(m, *write, from, now, out);
    if (const auto* const update = std::get_if<update_request<Key, Value>>(&m.what))
        return on_update(m, *update, from, now, out);
    if (const auto* const fetch = std::get_if<fetch_request>(&m.what))
        on_fetch(m, *fetch, from, out);
}

/// The refused request was a fetch or a handover.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_refusal(const message& m, refusal why, const address& from,
                                           steady_time now, output& out) {
    for (comparison& c : comparisons_)
        if (c.request == m.request && c.what.peer == from) on_fetch_refused(c, why, now, out);
    drop_ended();
    on_handed_over(m, from, now, out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_read(const message& m, const read_request<Key>& read,
                                        const address& from, steady_time now, output& out) {
    ++counts_.reads;
    const std::uint64_t token = detail::token_for(identity_, read.key);
    ask({.action = store_action::read,
         .token = token,
         .key = read.key,
         .forgotten = surely_forgotten_before(now)},
        {.what = read.only_fingerprint ? purpose::fingerprint : purpose::value,
         .request = m.request,
         .from = from,
         .key = {token, Key()},
         .age = read.wants_age ? age_of(read.key, now) : std::nullopt},
        out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_write(const message& m, const write_request<Key, Value>& write,
                                         const address& from, steady_time now, output& out) {
    ++counts_.writes;
    // What is stamped in the future would win for ever.
    const bool is_only_clock = clock_->is_alone() && from == identity_.name;
    if (!clock_->observe(write.value.changed(), now) && !is_only_clock) {
        refuse(from, m.request, refusal::clock_ahead, out);
        return;
    }
    if (!write.hinted_for.empty() && hints_.bytes() >= options_.max_hint_bytes) {
        refuse(from, m.request, refusal::overloaded, out);
        return;
    }
    const std::uint64_t token = detail::token_for(identity_, write.key);
    const bool is_handover = (m.request & message::replica_request) != 0;
    // A write that a wrong clock's value hides must not be acknowledged. No peer checks the clock of the only node
    // of a ring, so there the time of a writer outside the ring may be the right one. That node's own writes arrive
    // in order, so only a value from before a step of its clock can hide one.
    auto future = clock_->future(now);
    if (is_only_clock)
        future = std::min(future, write.value.changed());
    else if (clock_->is_alone())
        future = std::min(future, detail::cluster_clock::future_of(write.value.changed()));
    if (is_handover || write.answers == wanted_answers()) future = {};
    ask({.action = store_action::merge,
         .token = token,
         .key = write.key,
         .value = write.value,
         .forgotten = forgotten_before(now),
         .is_held = !write.hinted_for.empty() && !is_ours(token),
         .may_outgrow = is_handover,
         .future = future},
        {.what = purpose::write,
         .request = m.request,
         .from = from,
         .answers = write.answers,
         .key = {token, write.key},
         .hinted_for = write.hinted_for,
         .bytes =
             write.hinted_for.empty() ? 0 : encode(write.key).size() + encode(write.value).size()},
        out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_update(const message& m,
                                          const update_request<Key, Value>& update,
                                          const address& from, steady_time now, output& out) {
    // Coordinators of 0.3.0 and earlier send updates as datagrams, which may come twice.
    const auto verdict = updates_.insert(hash_of(identity_.secret, from, m.request), now);
    if (verdict == retry::dedup_verdict::duplicate) return;
    ++counts_.writes;
    const auto time = clock_->stamp(now);
    // Another node's coordinator can ask another replica, whose time is confirmed.
    if (!time.has_value() || (clock_->awaits_time() && from != identity_.name)) {
        refuse(from, m.request, refusal::clock_ahead, out);
        return;
    }
    // A number that no life of this replica has had: this start of the node, and a count.
    constexpr std::uint64_t low = 0xFFFF'FFFF;
    const std::uint64_t life = (life_ & ~low) | (++lives_ & low);
    const std::uint64_t token = detail::token_for(identity_, update.key);
    ask({.action = store_action::update,
         .token = token,
         .key = update.key,
         .update = update.update,
         .stamp = {.time = *time, .writer = {.id = number_of(identity_.name), .incarnation = life}},
         .forgotten = forgotten_before(now),
         .is_held = !is_ours(token)},
        {.what = purpose::update, .request = m.request, .from = from, .key = {token, update.key}},
        out);
}

/// So long ago or longer every acknowledged write of a key was made that is here.
template <class Key, replicated_value Value>
std::optional<std::uint64_t> basic_replica<Key, Value>::age_of(const Key& key,
                                                               steady_time now) const {
    // While the ring changes, some writes may go by the next one already.
    if (!compares() || view_.next() != nullptr) return std::nullopt;
    const std::uint64_t token = detail::token_for(identity_, key);
    const auto time = ranges_.current_as_of(token, now);
    if (!time.has_value() || blocked_.contains(token)) return std::nullopt;
    return static_cast<std::uint64_t>((now - *time).count());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
