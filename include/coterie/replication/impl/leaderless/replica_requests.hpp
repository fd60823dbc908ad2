// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `replica` (replication/replica.hpp) works. For that header alone.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/life_number.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline v0::replication {

template <class Key, replicated_value Value, class Mistakes>
basic_replica<Key, Value, Mistakes>::basic_replica(store_identity<Key> identity, ring_view view,
                                                   const replica_options& options,
                                                   any_wall_clock clock)
    : identity_(std::move(identity)),
      options_(coterie::detail::checked(options)),
      made_at_(clock.now()),
      clock_({}, std::move(clock)),
      view_(std::move(view)),
      ranges_(identity_.name, options.least_w),
      items_(identity_.boot, identity_.secret, {.timeout = options.compare_retry}) {
    COTERIE_ASSERT(identity_.token_of != nullptr);
    // Each attempt doubles this time, which must not overflow.
    options_.compare_retry = std::min(options_.compare_retry, std::chrono::nanoseconds::max() / 64);
    adopt_view();
    begin_life({});
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::begin_life(steady_time now) {
    life_ = detail::life_number(identity_, made_at_, now);
    // Answers to an earlier life of this node have other numbers.
    last_request_ = life_ >> 2;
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
    const std::uint64_t passed = page_end_.has_value() && !is_verify_wanted_ ? page_end_->first : 0;
    if (is_verify_wanted_ || is_verifying_)
        s.to_verify = 1'000'000 - passed / (last_token / 1'000'000 + 1);
    return s;
}

// --- details: requests -------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
template <class What>
void basic_replica<Key, Value, Mistakes>::answer(const std::string& to, std::uint64_t request,
                                                 What&& what, output& out) {
    auto& sent = out.messages.emplace_back();
    sent.via = options_.via;
    sent.to = to;
    sent.message.request = request;
    sent.message.ring = view_.number();
    sent.message.what = std::forward<What>(what);
}

/// Replaces the last message of the output by its first part.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::send_in_parts(steady_time now, output& out) {
    auto& last = out.messages.back();
    auto part = sent_parts_.offer(last.to, ++last_request_, encode(last.message), limits_, now);
    if (part.has_value())
        last.message.what = *std::move(part);
    else if (std::holds_alternative<write_request<Key, Value>>(last.message.what))
        out.messages.pop_back();  // The handover is repeated later.
    else
        last.message.what = refusal_answer{refusal::overloaded};
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::on_part(const message& m, const message_part& part,
                                                  const address& from, steady_time now,
                                                  output& out) {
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

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::refuse(const std::string& to, std::uint64_t request,
                                                 refusal why, output& out) {
    ++counts_.refused;
    answer(to, request, refusal_answer{why}, out);
}

/// Why a request is not carried out, if it is not.
template <class Key, replicated_value Value, class Mistakes>
std::optional<refusal> basic_replica<Key, Value, Mistakes>::objection(const message& m) const {
    if (waiting_.size() >= options_.max_waiting) return refusal::overloaded;
    const auto* const write = std::get_if<write_request<Key, Value>>(&m.what);
    const bool needs_sync = write != nullptr
                                ? write->answers.durable
                                : std::holds_alternative<update_request<Key, Value>>(m.what);
    if (needs_sync && waiting_.size() + unsynced_.size() >= options_.max_waiting)
        return refusal::overloaded;
    // What a replica hands over is welcome at any time.
    if ((m.request & message::replica_request) != 0) return std::nullopt;
    // Quorums of one ring and of the next meet, but not those of the one after, by which somebody may write already. And when a
    // new replica copies what is here, no write may come that it does not get itself.
    const std::uint64_t own = view_.number();
    const bool is_read = std::holds_alternative<read_request<Key>>(m.what);
    if (m.ring < own || m.ring > own + 1) return refusal::wrong_ring;
    const auto* const update = std::get_if<update_request<Key, Value>>(&m.what);
    if ((!is_read && update == nullptr) || !compares()) return std::nullopt;
    const std::uint64_t token =
        identity_.token_of(is_read ? std::get<read_request<Key>>(m.what).key : update->key);
    if ((ranges_.is_complete(token) && !blocked_.is_missing(token, token)) || !is_ours(token))
        return std::nullopt;
    // While the ring changes, the old replicas answer as well. The new ones tell what is written to them alone.
    const bool is_half_of_it = is_read && ranges_.is_new(token) && m.ring <= own;
    return is_half_of_it ? std::nullopt : std::optional(refusal::incomplete);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::ask(operation o, task t, output& out) {
    waiting_.push(std::move(t));
    o.limits = limits_;
    // Without other replicas, a damaged row is all that is left of its key.
    o.drops_damaged = compares() && ranges_.size() > 0 && !ranges_.all().front().peers.empty();
    out.events.emplace_back().event = std::move(o);
}

template <class Key, replicated_value Value, class Mistakes>
std::expected<void, store_message_errc> basic_replica<Key, Value, Mistakes>::receive(
    const address& from, const message& m, steady_time now, output& out) {
    if (const auto* c = std::get_if<range_comparison>(&m.what)) {
        on_comparison(m, *c, from, now, out);
        return {};
    }
    if (const auto* f = std::get_if<fetch_answer<Key, Value>>(&m.what)) {
        on_fetched(m, *f, from, now, out);
        return {};
    }
    if (const auto* part = std::get_if<message_part>(&m.what)) {
        on_part(m, *part, from, now, out);
        return {};
    }
    if (const auto* no = std::get_if<refusal_answer>(&m.what)) {
        for (comparison& c : comparisons_)
            if (c.request == m.request && c.what.peer == from)
                on_fetch_refused(c, no->why, now, out);
        drop_ended();
    }
    if (m.what.index() > 4) {
        on_handed_over(m, from, now, out);
        return {};
    }
    if (const auto why = objection(m)) {
        refuse(from, m.request, *why, out);
        return {};
    }
    if ((m.request & message::replica_request) == 0) newest_ring_ = std::max(newest_ring_, m.ring);
    if (const auto* fetch = std::get_if<fetch_request>(&m.what)) {
        on_fetch(m, *fetch, from, out);
    } else if (const auto* read = std::get_if<read_request<Key>>(&m.what)) {
        ++counts_.reads;
        ask({.action = store_action::read,
             .token = identity_.token_of(read->key),
             .key = read->key,
             .forgotten = surely_forgotten_before(now)},
            {.what = read->only_fingerprint ? purpose::fingerprint : purpose::value,
             .request = m.request,
             .from = from,
             .key = {identity_.token_of(read->key), Key()},
             .age = read->wants_age ? age_of(read->key, now) : std::nullopt},
            out);
    } else if (const auto* write = std::get_if<write_request<Key, Value>>(&m.what)) {
        ++counts_.writes;
        // What is stamped in the future would win for ever.
        if (!clock_.receive(write->value.changed()).has_value()) {
            refuse(from, m.request, refusal::clock_ahead, out);
            return {};
        }
        if (!write->hinted_for.empty() && hints_.bytes() >= options_.max_hint_bytes) {
            refuse(from, m.request, refusal::overloaded, out);
            return {};
        }
        const std::uint64_t token = identity_.token_of(write->key);
        ask({.action = store_action::merge,
             .token = token,
             .key = write->key,
             .value = write->value,
             .forgotten = forgotten_before(now),
             .is_held = !write->hinted_for.empty() && !is_ours(token),
             .may_outgrow = (m.request & message::replica_request) != 0},
            {.what = purpose::write,
             .request = m.request,
             .from = from,
             .answers = write->answers,
             .key = {token, write->key},
             .hinted_for = write->hinted_for,
             .bytes = write->hinted_for.empty()
                          ? 0
                          : encode(write->key).size() + encode(write->value).size()},
            out);
    } else if (const auto* update = std::get_if<update_request<Key, Value>>(&m.what)) {
        // A message may come twice. An update must not be made twice.
        if (!updates_.insert(hash_of(identity_.secret, from, m.request), now)) return {};
        ++counts_.writes;
        const auto time = clock_.now();
        if (!time.has_value()) {
            refuse(from, m.request, refusal::clock_ahead, out);
            return {};
        }
        // A number that no life of this replica has had: this start of the node, and a count.
        constexpr std::uint64_t low = 0xFFFF'FFFF;
        const std::uint64_t life = (life_ & ~low) | (++lives_ & low);
        ask({.action = store_action::update,
             .token = identity_.token_of(update->key),
             .key = update->key,
             .update = update->update,
             .stamp = {.time = *time,
                       .writer = {.id = number_of(identity_.name), .incarnation = life}},
             .forgotten = forgotten_before(now),
             .is_held = !is_ours(identity_.token_of(update->key))},
            {.what = purpose::update,
             .request = m.request,
             .from = from,
             .key = {identity_.token_of(update->key), update->key}},
            out);
    }
    return {};
}

/// So long ago or longer every acknowledged write of a key was made that is here.
template <class Key, replicated_value Value, class Mistakes>
std::optional<std::uint64_t> basic_replica<Key, Value, Mistakes>::age_of(const Key& key,
                                                                         steady_time now) const {
    // While the ring changes, some writes may go by the next one already.
    if (!compares() || view_.next() != nullptr) return std::nullopt;
    const std::uint64_t token = identity_.token_of(key);
    const auto time = ranges_.current_as_of(token, now);
    if (!time.has_value() || blocked_.contains(token)) return std::nullopt;
    return static_cast<std::uint64_t>((now - *time).count());
}

/// Deletions before this time are forgotten.
template <class Key, replicated_value Value, class Mistakes>
causality::hybrid_timestamp basic_replica<Key, Value, Mistakes>::forgotten_before(steady_time now) {
    const auto wall = clock_.now();
    if (!wall.has_value()) return {};
    if (!first_wall_.has_value()) first_wall_.emplace(now, wall->word() >> 16);
    // NOLINTBEGIN(misc-include-cleaner): <chrono> it is
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(options_.grace).count();
    // A wall clock that steps ahead makes nothing old.
    const auto passed = std::chrono::floor<std::chrono::milliseconds>(now - first_wall_->first);
    // NOLINTEND(misc-include-cleaner)
    const std::uint64_t physical =
        std::min(wall->word() >> 16,
                 first_wall_->second + static_cast<std::uint64_t>(passed.count()) + tolerance);
    if (ms < 0 || physical <= static_cast<std::uint64_t>(ms)) return {};
    return causality::hybrid_timestamp::from_word((physical - static_cast<std::uint64_t>(ms))
                                                  << 16);
}

/// Deletions before this time are forgotten by the clocks of all replicas. What is made without them is safe everywhere.
template <class Key, replicated_value Value, class Mistakes>
causality::hybrid_timestamp basic_replica<Key, Value, Mistakes>::surely_forgotten_before(
    steady_time now) {
    const std::uint64_t limit = forgotten_before(now).word();
    return causality::hybrid_timestamp::from_word(limit - std::min(limit, tolerance << 16));
}

// --- details: the store ------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::done(store_result<Key, Value>& result, steady_time now,
                                               output& out) {
    COTERIE_ASSERT(!waiting_.empty());
    const task t = waiting_.pop();
    if (t.what == purpose::question) return on_question(now, out);
    for (const std::uint64_t token : result.damaged) on_damaged(token, now, out);
    if (!result.outcome.has_value()) return on_failure(t, result, now, out);
    oversize_.insert(result.oversize.begin(), result.oversize.end());
    // The key may have been dropped as damaged while this read was waiting.
    if (t.what <= purpose::fingerprint && (t.request & message::replica_request) == 0 &&
        blocked_.is_missing(t.key.first, t.key.first) && !ranges_.is_new(t.key.first))
        return refuse(t.from, t.request, refusal::incomplete, out);
    note_change(t.key.first, result.before, result.after);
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
            if (!t.hinted_for.empty() && t.hinted_for != identity_.name &&
                !hints_.add(t.hinted_for, t.key, {.bytes = t.bytes}, options_.max_hint_bytes, now))
                return refuse(t.from, t.request, refusal::overloaded, out);
            // What that node is getting now is older.
            std::erase_if(handovers_, [&](const handover& h) {
                return h.to == t.hinted_for && h.key == t.key;
            });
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
        case purpose::mark: on_mark(result.mark, now, out); break;
        case purpose::copy: on_copied(t, std::nullopt, now, out); break;
        case purpose::fetch: on_looked_up(t, result, now, out); break;
        case purpose::reindex: reindex(t.key.first, result.entries); break;
        case purpose::scan: on_scanned(t, result, out); break;
        case purpose::question:
        case purpose::other: break;
    }
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::on_failure(const task& t,
                                                     store_result<Key, Value>& result,
                                                     steady_time now, output& out) {
    const store_errc failure = result.outcome.error();
    if (result.damaged.empty()) count(failure);
    const refusal why = failure == store_errc::failed      ? refusal::store_failed
                        : failure == store_errc::too_large ? refusal::not_possible
                                                           : refusal::overloaded;
    if (t.what <= purpose::update || t.what == purpose::fetch) refuse(t.from, t.request, why, out);
    if (t.what == purpose::fetch) --deliveries_;
    if (t.what == purpose::page) on_page_failed(result, now);
    if (t.what == purpose::other) marked_ = 0;
    if (t.what == purpose::mark) next_comparison_ = now;  // then its store is not trusted
    if (t.what == purpose::copy) on_copied(t, failure, now, out);
    if (t.what == purpose::scan) on_scanned(t, result, out);
}

/// Keeps an answer until what has been done so far is durable.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::hold(const task& t, message m, output& out) {
    m.request = t.request;
    unsynced_.push_back({.to = t.from, .what = std::move(m)});
    begin_sync(out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::begin_sync(output& out) {
    // The running sync may not cover the latest changes, so their deadline stays.
    if (is_syncing_) return;
    next_sync_.reset();
    is_syncing_ = true;
    covered_ = unsynced_.size();
    syncing_keys_.insert(unsynced_keys_);
    unsynced_keys_.clear();
    out.events.push_back({.event = sync_request()});
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::synced(std::expected<void, store_errc> result,
                                                 steady_time now, output& out) {
    COTERIE_ASSERT(is_syncing_);
    if (!result.has_value()) count(result.error());
    const auto end = unsynced_.begin() + static_cast<std::ptrdiff_t>(covered_);
    for (auto a = unsynced_.begin(); a != end; ++a) {
        if (a->to.empty()) {
            if (!result.has_value())
                told_ready_ = marked_ = 0;  // it tries once more
            else if (a->ready_for == view_.number())
                out.events.push_back({.event = ready_for_change{a->ready_for}});
        } else if (result.has_value())
            answer(a->to, a->what.request, std::move(a->what.what), out);
        else
            refuse(a->to, a->what.request, refusal::store_failed, out);
    }
    unsynced_.erase(unsynced_.begin(), end);
    if (result.has_value()) syncing_keys_.clear();
    is_syncing_ = false;
    if (!unsynced_.empty())
        begin_sync(out);
    else if (!result.has_value() && options_.sync_interval.count() > 0)  // once more, later
        next_sync_ = saturating_add(now, options_.sync_interval);
}

// --- details: keys for others ------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
bool basic_replica<Key, Value, Mistakes>::is_ours(std::uint64_t token) const {
    // Others know a ring by which any key may be.
    return newest_ring_ > view_.number() || is_replica(identity_.name, token);
}

/// Whether a node has a key, or is getting it.
template <class Key, replicated_value Value, class Mistakes>
bool basic_replica<Key, Value, Mistakes>::is_replica(const std::string& node,
                                                     std::uint64_t token) const {
    const auto has = [&](const placement::hash_ring& ring) {
        return std::ranges::any_of(ring.replicas(token), [&](placement::node_index n) {
            return ring.nodes()[n].name == node;
        });
    };
    return has(view_.now()) || (view_.next() != nullptr && has(*view_.next()));
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::forget(std::uint64_t token, const Key& key,
                                                 const Value& value, output& out) {
    ask({.action = store_action::forget, .token = token, .key = key, .value = value},
        {.what = purpose::forget, .key = {token, key}}, out);
}

/// The value of a key that a node should have: it is sent there now.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::on_hint_value(const task& t, const Value& value,
                                                        bool is_held, steady_time now,
                                                        output& out) {
    // A deletion may have been forgotten meanwhile. Then this value would come back.
    const bool is_too_old = value.changed() < forgotten_before(now) && is_held;
    if (is_too_old || value == Value()) {
        ++counts_.expired;
        hints_.call_again(t.from, now);
        if (hints_.remove(t.from, t.key) && !is_ours(t.key.first))
            forget(t.key.first, t.key.second, value, out);
        return;
    }
    unsigned failures = 0;
    if (const auto last = std::ranges::find(handovers_, t.from, &handover::to);
        last != handovers_.end()) {
        failures = last->failures + 1;
        handovers_.erase(last);
    }
    // If this attempt fails too, a large value waits longer than `hint_retry`, and twice as long each time.
    const auto pause =
        detail::doubled(time_for(encode(value).size(), options_.hint_rate), failures, 8);
    hints_.call_again(t.from, saturating_add(now, std::max(options_.hint_retry, pause)));
    handovers_.push_back({.request = message::replica_request | ++last_request_,
                          .to = t.from,
                          .key = t.key,
                          .value = value,
                          .failures = failures});
    send_or_compare(handovers_.back(), t.is_likely_there, now, out);
}

/// After a change of the ring its new replicas have most keys already. Then they need not be sent once more.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::send_or_compare(const handover& h, bool is_likely_there,
                                                          steady_time now, output& out) {
    if (is_likely_there)
        return answer(h.to, h.request,
                      read_request<Key>{.key = h.key.second, .only_fingerprint = true}, out);
    answer(h.to, h.request, write_request<Key, Value>{h.key.second, h.value, {.durable = true}, {}},
           out);
    if (std::vector<std::byte> scratch; oversize_.contains(h.key.first) &&
                                        !detail::read_back(h.key.second, h.value, limits_, scratch))
        send_in_parts(now, out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::on_handed_over(const message& m, const address& from,
                                                         steady_time now, output& out) {
    const auto at = std::ranges::find(handovers_, m.request, &handover::request);
    if (at == handovers_.end() || at->to != from) return;
    const auto* const theirs = std::get_if<fingerprint_answer>(&m.what);
    const bool is_there =
        theirs != nullptr && theirs->fingerprint == at->value.fingerprint(identity_.secret);
    if (theirs != nullptr && !is_there) {
        at->request = message::replica_request | ++last_request_;
        return send_or_compare(*at, false, now, out);
    }
    if (!is_there && !std::holds_alternative<write_answer>(m.what)) {
        // Only the count of failures is needed until the next attempt.
        at->request = 0;
        at->value = Value();
        return;
    }
    const handover h = std::move(*at);
    handovers_.erase(at);
    ++counts_.handed_over;
    const std::uint64_t bytes = is_there ? 0 : encode(h.value).size();
    hints_.call_again(from, saturating_add(now, time_for(bytes, options_.hint_rate)));
    if (hints_.remove(from, h.key) && !is_ours(h.key.first))
        forget(h.key.first, h.key.second, h.value, out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::tick(steady_time now, output& out) {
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

/// A key that this node should not have any more, or has got for others before it was restarted.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::hand_over(const stored_entry<Key, Value>& e,
                                                    steady_time now) {
    const std::pair key(e.token, e.key);
    if (hints_.is_wanted(key)) return;
    const std::size_t bytes = encode(e.key).size() + encode(e.value).size();
    // All get it or none: when the others have it, it is forgotten.
    std::size_t nodes = view_.now().replicas(e.token).size();
    if (view_.next() != nullptr) nodes += view_.next()->replicas(e.token).size();
    if (hints_.bytes() + nodes * bytes > options_.max_hint_bytes) return;
    const auto to_all = [&](const placement::hash_ring& ring) {
        for (const placement::node_index n : ring.replicas(e.token))
            (void)hints_.add(ring.nodes()[n].name, key, {bytes, true}, options_.max_hint_bytes,
                             now);
    };
    to_all(view_.now());
    if (view_.next() != nullptr) to_all(*view_.next());
}

template <class Key, replicated_value Value, class Mistakes>
std::optional<steady_time> basic_replica<Key, Value, Mistakes>::next_deadline() const {
    std::optional<steady_time> first;
    if (waiting_.size() < options_.max_waiting) first = hints_.next_due();
    const auto add = [&](const std::optional<steady_time>& t) {
        if (t.has_value() && (!first.has_value() || *t < *first)) first = t;
    };
    add(next_page_);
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

}  // namespace coterie::inline v0::replication
