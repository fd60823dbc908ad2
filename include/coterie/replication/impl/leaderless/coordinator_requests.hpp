// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `coordinator` (replication/coordinator.hpp) works. For that header alone.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/life_number.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/requirement.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline v0::replication {

template <class Key, replicated_value Value, class Mistakes>
basic_coordinator<Key, Value, Mistakes>::basic_coordinator(store_identity<Key> identity,
                                                           ring_view view,
                                                           const coordinator_options& options,
                                                           any_wall_clock clock)
    : identity_(std::move(identity)),
      options_(coterie::detail::checked(options)),
      made_at_(clock.now()),
      clock_({}, std::move(clock)),
      view_(std::move(view)),
      slow_(options.speculate_at == 0 ? 990 : options.speculate_at, std::chrono::milliseconds(10)) {
    COTERIE_ASSERT(identity_.token_of != nullptr);
    set_ring(ring_view(view_));
}

// --- details: nodes and rings ------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::set_ring(const ring_view& view) {
    if (view.number() < view_.number()) return;
    view_ = view;
    zones_.clear();
    for (peer& p : peers_) p.zone = no_zone;
    now_peers_ = know(view_.now());
    next_peers_.clear();
    if (view_.next() != nullptr) next_peers_ = know(*view_.next());
    const auto own = numbers_.find(identity_.name);
    for (peer& p : peers_) {
        const bool is_near =
            own != numbers_.end() && p.zone != no_zone && p.zone == peers_[own->second].zone;
        p.distance = p.name == identity_.name ? 0 : is_near ? 1 : 2;
    }
}

template <class Key, replicated_value Value, class Mistakes>
std::vector<std::uint32_t> basic_coordinator<Key, Value, Mistakes>::know(
    const placement::hash_ring& ring) {
    std::vector<std::uint32_t> numbers;
    for (const placement::node& n : ring.nodes()) {
        const auto [known, is_new] =
            numbers_.emplace(n.name, static_cast<std::uint32_t>(peers_.size()));
        if (is_new) peers_.push_back({.name = n.name});
        auto zone = std::ranges::find(zones_, n.zone);
        if (zone == zones_.end()) zone = zones_.insert(zone, n.zone);
        peers_[known->second].zone = static_cast<std::uint32_t>(zone - zones_.begin());
        numbers.push_back(known->second);
    }
    return numbers;
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::set_reachable(std::string_view node,
                                                            bool is_reachable, steady_time now) {
    const auto known = numbers_.find(node);
    if (known == numbers_.end() || peers_[known->second].is_reachable == is_reachable) return;
    peers_[known->second].is_reachable = is_reachable;
    if (is_reachable) return;
    // Who waits for it looks for somebody else.
    for (request& q : requests_) {
        if (q.id == 0) continue;
        for (const unsigned slot : q.asked)
            if (q.nodes[slot] == known->second) q.due = now;
        wake(q.due);
    }
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::locate(request& q) {
    q.size = 0;
    q.ring = view_.number();
    q.now = q.next = q.reserved = q.asked = q.tried = q.holders = q.behind = q.stood_in_for = {};
    q.candidates.clear();
    q.has_candidates = false;
    for (const placement::node_index n : view_.now().replicas(q.token))
        q.now.insert(add_node(q, now_peers_[n]));
    if (view_.next() == nullptr) return;
    for (const placement::node_index n : view_.next()->replicas(q.token)) {
        const std::uint32_t node = next_peers_[n];
        const auto end = q.nodes.begin() + q.size;
        const auto known = std::find(q.nodes.begin(), end, node);
        q.next.insert(known == end ? add_node(q, node)
                                   : static_cast<unsigned>(known - q.nodes.begin()));
    }
}

/// Leaves this node alone among the replicas. Returns: false where it is none.
template <class Key, replicated_value Value, class Mistakes>
bool basic_coordinator<Key, Value, Mistakes>::keep_own(request& q) const {
    unsigned own = 0;
    while (own < q.size && at(q, own).name != identity_.name) ++own;
    if (own == q.size) return false;
    q.nodes[0] = q.nodes[own];
    q.size = 1;
    q.now = slot_set::all(1);
    q.next = {};
    return true;
}

/// The nodes on the ring after the replicas, as far as they are in reach.
template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::find_candidates(request& q) {
    q.has_candidates = true;
    const std::size_t most = q.size + max_slots / 3;
    for (const placement::node_index n : view_.now().preference_list(q.token, most)) {
        const std::uint32_t node = now_peers_[n];
        const auto end = q.nodes.begin() + q.size;
        if (peers_[node].is_reachable && std::find(q.nodes.begin(), end, node) == end)
            q.candidates.push_back(node);
    }
    std::ranges::reverse(q.candidates);
    // What is reserved for nodes that do not exist cannot answer.
    for (const unsigned slot : q.reserved) {
        if (slot < q.size + q.candidates.size()) continue;
        if (q.votes.has_value()) q.votes->failed(slot);
        if (q.disks.has_value()) q.disks->failed(slot);
    }
}

template <class Key, replicated_value Value, class Mistakes>
std::optional<unsigned> basic_coordinator<Key, Value, Mistakes>::take_stand_in(request& q) {
    if (!q.has_candidates) find_candidates(q);
    if (q.candidates.empty() || q.size == max_slots) return std::nullopt;
    const std::uint32_t node = q.candidates.back();
    q.candidates.pop_back();
    return add_node(q, node);
}

// --- details: what is asked for ----------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
bool basic_coordinator<Key, Value, Mistakes>::demand(const request& q, requirement& needs,
                                                     unsigned count, unsigned primaries,
                                                     quorum::consistency_level level,
                                                     bool is_write) const {
    needs.clear();
    for (const slot_set ring : {q.now, q.next}) {
        if (ring.empty()) continue;
        if (count > ring.size() || primaries > ring.size()) return false;
        const slot_set all = ring | q.reserved;
        if (count > 0)
            needs.add(all, count);
        else if (!demand_by_level(q, needs, ring, level, is_write))
            return false;
        needs.add(ring, primaries);
    }
    return true;
}

template <class Key, replicated_value Value, class Mistakes>
bool basic_coordinator<Key, Value, Mistakes>::demand_by_level(const request& q, requirement& needs,
                                                              slot_set ring,
                                                              quorum::consistency_level level,
                                                              bool is_write) const {
    using quorum::consistency_level;
    using quorum::level_rule;
    if (quorum::is_serial(level)) return false;
    if (level == consistency_level::any) {
        // One node that stands in is enough.
        needs.add(ring | q.reserved, 1);
        return is_write;
    }
    const bool is_local =
        level == consistency_level::local_one || level == consistency_level::local_quorum;
    // For other levels all replicas are in one place: there may be many zones.
    const bool is_by_zone = is_local || level == consistency_level::each_quorum;
    std::array<slot_set, level_rule::max_datacenters> sites{};
    std::array<unsigned, level_rule::max_datacenters> sizes{};
    for (const unsigned slot : ring) {
        const std::uint32_t zone = is_by_zone ? at(q, slot).zone : 0;
        if (zone >= sites.size()) return false;
        sites[zone].insert(slot);
        ++sizes[zone];
    }
    const auto own = numbers_.find(identity_.name);
    if (is_local && (own == numbers_.end() || peers_[own->second].zone == no_zone)) return false;
    const auto rule =
        level_rule::of(std::span(sizes).first(std::min(zones_.size(), sizes.size())),
                       {.level = level, .datacenter = is_local ? peers_[own->second].zone : 0});
    if (!rule.has_value()) return false;
    unsigned by_site = 0;
    for (std::size_t zone = 0; zone < rule->datacenters(); ++zone) {
        needs.add(sites[zone], rule->needed(zone));
        by_site += rule->needed(zone);
    }
    // Nodes that stand in belong to no data centre.
    if (by_site > 0 && !q.reserved.empty()) return false;
    if (rule->needed() > by_site) needs.add(ring | q.reserved, rule->needed());
    return true;
}

/// Returns: whether a quorum is possible.
template <class Key, replicated_value Value, class Mistakes>
bool basic_coordinator<Key, Value, Mistakes>::begin_votes(request& q, std::optional<vote>& votes,
                                                          const requirement& needs) {
    const slot_set replicas = q.now | q.next;
    votes.emplace(quorum::rule_ref(needs), replicas | q.reserved);
    for (const unsigned slot : replicas)
        if (!is_reachable(q, slot)) votes->failed(slot);
    return votes->state() != quorum::verdict::impossible;
}

// --- details: beginning ------------------------------------------------------------------------------

/// Refuses what no replica could receive: the request would only time out.
template <class Key, replicated_value Value, class Mistakes>
template <class T>
std::expected<void, not_sent> basic_coordinator<Key, Value, Mistakes>::check_payload(const Key& key,
                                                                                     const T& x) {
    const auto checked = detail::read_back(key, x, limits_, scratch_);
    if (checked.has_value()) return {};
    const bool is_large = checked.error() == decode_errc::limit_exceeded ||
                          checked.error() == decode_errc::memory_exceeded;
    return std::unexpected(is_large ? not_sent::too_large : not_sent::unreadable);
}

/// Returns: a request, or null where there are too many.
template <class Key, replicated_value Value, class Mistakes>
auto basic_coordinator<Key, Value, Mistakes>::open(const Key& key, std::chrono::nanoseconds timeout,
                                                   steady_time now) -> request* {
    if (requests_.empty()) {
        writer_ = {.id = number_of(identity_.name),
                   .incarnation = detail::life_number(identity_, made_at_, now)};
        // Answers to an earlier life of this node have other numbers.
        sequence_ = writer_.incarnation >> 18;
    }
    if (free_.empty()) {
        if (requests_.size() == options_.max_requests) {
            ++counts_.unavailable;
            return nullptr;
        }
        free_.push_back(static_cast<std::uint32_t>(requests_.size()));
        requests_.emplace_back();
    }
    request& q = requests_[free_.back()];
    // 46 bits, and 16 for its place.
    sequence_ = (sequence_ + 1) & ((std::uint64_t{1} << 46) - 1);
    q.id = (sequence_ + 1) << 16 | free_.back();
    free_.pop_back();
    q.key = key;
    q.token = identity_.token_of(key);
    q.began = now;
    q.due = q.deadline = saturating_add(now, timeout.count() > 0 ? timeout : options_.timeout);
    q.has_state = q.has_seen = q.by_fingerprint = false;
    q.on_disk.clear();
    q.to_hold.clear();
    q.disks.reset();
    locate(q);
    return &q;
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::close(request& q) {
    free_.push_back(static_cast<std::uint32_t>(q.id & 0xFFFF));
    q.id = 0;
    q.value = q.seen = Value();
    q.update.reset();
    q.fingerprints.clear();
}

template <class Key, replicated_value Value, class Mistakes>
std::unexpected<not_sent> basic_coordinator<Key, Value, Mistakes>::refuse(request& q,
                                                                          not_sent why) {
    ++counts_.unavailable;
    close(q);
    return std::unexpected(why);
}

template <class Key, replicated_value Value, class Mistakes>
std::expected<std::uint64_t, not_sent> basic_coordinator<Key, Value, Mistakes>::begin_read(
    const Key& key, const Value* seen, const read_options& options, steady_time now, output& out) {
    request* const opened = open(key, options.timeout, now);
    if (opened == nullptr) return std::unexpected(not_sent::overloaded);
    request& q = *opened;
    if (const auto fits = check_payload(key, nothing()); !fits.has_value())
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
    if (q.is_sloppy) q.reserved = slot_set::all(2 * q.size) - slot_set::all(q.size);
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
    if (options_.speculate_at != 0)
        q.due = std::min(q.deadline, saturating_add(now, slow_.estimate()));
    wake(q.due);
    return q.id;
}

template <class Key, replicated_value Value, class Mistakes>
std::expected<std::uint64_t, not_sent> basic_coordinator<Key, Value, Mistakes>::write(
    const Key& key, const typename Value::update& update, const write_options& options,
    steady_time now, output& out) {
    request* const opened = open(key, options.timeout, now);
    if (opened == nullptr) return std::unexpected(not_sent::overloaded);
    request& q = *opened;
    const auto begun = begin_write(q, update, options, out);
    if (!begun.has_value()) return refuse(q, begun.error());
    ++counts_.writes;
    if (options_.hint_after.count() > 0)
        q.due = std::min(q.deadline, saturating_add(now, options_.hint_after));
    wake(q.due);
    return begun;
}

template <class Key, replicated_value Value, class Mistakes>
std::expected<std::uint64_t, not_sent> basic_coordinator<Key, Value, Mistakes>::begin_write(
    request& q, const typename Value::update& update, const write_options& options, output& out) {
    q.is_read = false;
    q.is_sloppy = options.is_sloppy || options.level == quorum::consistency_level::any;
    q.is_atomic = false;
    q.repair = read_repair::none;
    if (options.find_bad() != nullptr) return std::unexpected(not_sent::invalid_option);
    if (q.is_sloppy) q.reserved = slot_set::all(2 * q.size) - slot_set::all(q.size);
    if (!demand(q, q.needs, options.w, options.pw, options.level, true))
        return std::unexpected(not_sent::invalid_option);
    const unsigned dw = options.dw;
    if (dw > 0 && !demand(q, q.on_disk, dw, 0, options.level, true))
        return std::unexpected(not_sent::invalid_option);
    q.answers = {.applied = options.w == 0 || dw < options.w, .durable = dw > 0};
    (void)begin_votes(q, q.votes, q.needs);
    if (dw > 0) (void)begin_votes(q, q.disks, q.on_disk);
    if (q.is_sloppy && !q.votes->failures().empty()) find_candidates(q);
    const auto is_impossible = [](const std::optional<vote>& v) {
        return v.has_value() && v->state() == quorum::verdict::impossible;
    };
    if (is_impossible(q.votes) || is_impossible(q.disks))
        return std::unexpected(not_sent::unavailable);
    const bool needs_state = detail::needs_state<Value>(update);
    if (needs_state || options.is_atomic) {
        if (const auto fits = check_payload(q.key, update); !fits.has_value())
            return std::unexpected(fits.error());
        q.update = update;
    }
    if (needs_state) {
        if (!ask_for_update(q, out)) return std::unexpected(not_sent::unavailable);
    } else if (options.is_atomic) {
        // First it asks so many that one of them knows of each write that has ended.
        q.at = phase::timing;
        q.to_hold = q.needs;
        q.needs = q.needs.meeting_all();
        if (!begin_votes(q, q.votes, q.needs)) return std::unexpected(not_sent::unavailable);
        ask_enough(q, out);
    } else if (const auto made = make_write(q, update, out); !made.has_value()) {
        return std::unexpected(made.error());
    }
    return q.id;
}

/// Stamps a write and sends it. Errors: why it has sent nothing.
template <class Key, replicated_value Value, class Mistakes>
std::expected<void, not_sent> basic_coordinator<Key, Value, Mistakes>::make_write(
    request& q, const typename Value::update& update, output& out) {
    const auto time = clock_.now();
    if (!time.has_value()) return std::unexpected(not_sent::clock_failed);
    auto made = Value().apply(update, {.time = *time, .writer = writer_});
    if (!made.has_value()) return std::unexpected(not_sent::refused);
    if (const auto fits = check_payload(q.key, *made); !fits.has_value()) return fits;
    q.value = *std::move(made);
    send_to_all(q, out);
    return {};
}

// --- details: sending --------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
template <class What>
void basic_coordinator<Key, Value, Mistakes>::send(request& q, unsigned slot, What&& what,
                                                   output& out) {
    auto& sent = out.messages.emplace_back();
    sent.via = options_.via;
    sent.to = at(q, slot).name;
    sent.message.request = q.id;
    sent.message.ring = q.ring;
    sent.message.what = std::forward<What>(what);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::ask_for_value(request& q, unsigned slot,
                                                            output& out) {
    const bool only_fingerprint = q.by_fingerprint && !(q.asked | q.votes->answers()).empty();
    q.asked.insert(slot);
    send(q, slot, read_request<Key>{q.key, only_fingerprint, q.max_age.count() > 0}, out);
}

/// The nearest of some nodes that are in reach.
template <class Key, replicated_value Value, class Mistakes>
std::optional<unsigned> basic_coordinator<Key, Value, Mistakes>::nearest(const request& q,
                                                                         slot_set some) const {
    std::optional<unsigned> best;
    for (const unsigned slot : some)
        if (is_reachable(q, slot) &&
            (!best.has_value() || at(q, slot).distance < at(q, *best).distance))
            best = slot;
    return best;
}

/// Asks the nearest ones, until a quorum could answer.
template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::ask_enough(request& q, output& out) {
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
template <class Key, replicated_value Value, class Mistakes>
bool basic_coordinator<Key, Value, Mistakes>::ask_one_more(request& q, output& out) {
    std::optional<unsigned> next =
        nearest(q, slot_set::all(q.size) - q.votes->answers() - q.asked - q.votes->failures());
    if (!next.has_value() && q.is_sloppy) next = take_stand_in(q);
    if (!next.has_value()) return false;
    q.by_fingerprint = false;  // the one that should send the value may be the slow one
    ask_for_value(q, *next, out);
    return true;
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::send_value(request& q, unsigned slot,
                                                         wanted_answers answers,
                                                         std::string hinted_for, output& out) {
    if (answers != wanted_answers()) q.asked.insert(slot);
    send(q, slot, write_request<Key, Value>{q.key, q.value, answers, std::move(hinted_for)}, out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::send_to_all(request& q, output& out) {
    q.at = phase::writing;
    const slot_set all = q.now | q.next;
    for (const unsigned slot : all - q.holders) {
        if (is_reachable(q, slot))
            send_value(q, slot, q.answers, {}, out);
        else
            hint(q, slot, out);
    }
}

/// Asks one replica that has the data to make the update. Returns: false where there is none left.
template <class Key, replicated_value Value, class Mistakes>
bool basic_coordinator<Key, Value, Mistakes>::ask_for_update(request& q, output& out) {
    q.at = phase::updating;
    std::optional<unsigned> best = nearest(q, q.now - q.tried);
    if (!best.has_value() && q.is_sloppy) best = take_stand_in(q);
    if (!best.has_value()) return false;
    q.tried.insert(*best);
    q.asked.insert(*best);
    send(q, *best, update_request<Key, Value>{q.key, *q.update}, out);
    return true;
}

/// Gives a replica's write to a node that stands in for it.
template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::hint(request& q, unsigned slot, output& out) {
    if (options_.hint_after.count() == 0 && !q.is_sloppy) return;
    if (q.stood_in_for.contains(slot)) return;
    const std::optional<unsigned> other = take_stand_in(q);
    if (!other.has_value()) return;
    q.stood_in_for.insert(slot);
    ++counts_.hints;
    send_value(q, *other, q.is_sloppy ? q.answers : wanted_answers(), at(q, slot).name, out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::hint_missing(request& q, bool only_unreachable,
                                                           output& out) {
    for (const unsigned slot : (q.now | q.next) & q.asked)
        if (!only_unreachable || !is_reachable(q, slot)) hint(q, slot, out);
}

// --- details: answers --------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
auto basic_coordinator<Key, Value, Mistakes>::find(std::uint64_t id) -> request* {
    const std::size_t place = id & 0xFFFF;
    if (place >= requests_.size() || requests_[place].id == 0) return nullptr;
    request& q = requests_[place];
    return q.id == id ? &q : nullptr;
}

template <class Key, replicated_value Value, class Mistakes>
std::optional<unsigned> basic_coordinator<Key, Value, Mistakes>::slot_of(
    const request& q, const address& node) const {
    for (unsigned slot = 0; slot < q.size; ++slot)
        if (at(q, slot).name == node) return slot;
    return std::nullopt;
}

template <class Key, replicated_value Value, class Mistakes>
std::expected<void, store_message_errc> basic_coordinator<Key, Value, Mistakes>::receive(
    const address& from, const message& m, steady_time now, output& out) {
    request* const q = find(m.request);
    if (q == nullptr) {
        ++counts_.late;
        return {};
    }
    const std::optional<unsigned> slot = slot_of(*q, from);
    if (!slot.has_value()) return std::unexpected(error::not_asked);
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
        on_written(*q, *slot, written->is_durable);
    } else if (const auto* no = std::get_if<refusal_answer>(&m.what)) {
        on_refusal(*q, *slot, no->why, out);
    } else {
        return std::unexpected(error::not_asked);
    }
    advance(*q, out);
    return {};
}

/// Merges what a replica has, and remembers who lacks something of it.
template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::absorb(request& q, unsigned slot, const Value& value,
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

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::on_state(request& q, unsigned slot,
                                                       const state_answer<Value>& state,
                                                       steady_time now, output& out) {
    if (q.at == phase::updating) {
        // The replica that has made the update has it on disk.
        q.asked = {};
        q.value = state.value;
        q.update.reset();
        q.holders.insert(slot);
        q.votes->answered(slot);
        if (q.disks.has_value()) q.disks->answered(slot);
        send_to_all(q, out);
    } else if (q.at == phase::timing) {
        if (is_far_ahead(state.value)) return on_refusal(q, slot, refusal::clock_ahead, out);
        q.asked.erase(slot);
        q.votes->answered(slot);
    } else if (q.is_read && (q.at == phase::reading || q.at == phase::settled)) {
        if (is_far_ahead(state.value)) return on_refusal(q, slot, refusal::clock_ahead, out);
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
template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::match_fingerprints(request& q, output& out) {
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

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::on_written(request& q, unsigned slot,
                                                         bool is_durable) {
    if (q.at == phase::reading || q.at == phase::updating || q.at == phase::timing) return;
    // Who has it on disk has it; the other answer may come later, or not at all.
    if (is_durable || !q.answers.durable || q.is_read) q.asked.erase(slot);
    if (q.at == phase::settled) return;
    q.votes->answered(slot);
    if (is_durable && q.disks.has_value()) q.disks->answered(slot);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::on_refusal(request& q, unsigned slot, refusal why,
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
    q.votes->failed(slot);
    if (q.disks.has_value()) q.disks->failed(slot);
    if (q.at == phase::reading || q.at == phase::timing) {
        if (q.is_sloppy) (void)take_stand_in(q);
        q.by_fingerprint = false;  // it may be the one that should have sent the value
        ask_enough(q, out);
    } else if (q.at == phase::writing && is_replica) {
        hint(q, slot, out);
    }
}

// --- details: ending ---------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::advance(request& q, output& out) {
    using quorum::verdict;
    switch (q.at) {
        case phase::reading: advance_read(q, out); break;
        case phase::updating: break;
        case phase::timing:
            if (q.votes->state() == verdict::impossible) {
                finish(q, outcome::refused, out);
            } else if (q.votes->state() == verdict::reached) {
                q.needs = q.to_hold;
                q.asked = {};
                (void)begin_votes(q, q.votes, q.needs);
                if (!make_write(q, *std::exchange(q.update, std::nullopt), out))
                    finish(q, outcome::refused, out);
            }
            break;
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

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::advance_read(request& q, output& out) {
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

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::write_back(request& q, output& out) {
    q.at = phase::writing_back;
    q.needs = q.to_hold;
    q.reserved = {};
    (void)begin_votes(q, q.votes, q.needs);
    for (const unsigned slot : q.holders) q.votes->answered(slot);
    q.asked = q.behind = {};
    for (const unsigned slot : (q.now | q.next) - q.holders) {
        if (!is_reachable(q, slot)) continue;
        ++counts_.repairs;
        send_value(q, slot, {.applied = !q.is_atomic, .durable = q.is_atomic}, {}, out);
    }
    advance(q, out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::finish(request& q, outcome result, output& out) {
    const requirement& lacking =
        q.disks.has_value() && q.votes->state() == quorum::verdict::reached ? q.on_disk : q.needs;
    const auto [needed, got] =
        lacking.missing(&lacking == &q.on_disk ? q.disks->answers() : q.votes->answers());
    counts_.timeouts += result == outcome::timeout ? 1 : 0;
    counts_.partial += result == outcome::partial ? 1 : 0;
    out.events.push_back(
        {.event = answered<Value>{
             .request = q.id, .result = result, .needed = needed, .got = got, .value = q.value}});
    q.at = phase::settled;
}

/// After the answer: brings replicas up to date, and closes the request when nothing is left to do.
template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::settle(request& q, output& out) {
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

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::on_due(request& q, steady_time now, output& out) {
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

template <class Key, replicated_value Value, class Mistakes>
void basic_coordinator<Key, Value, Mistakes>::tick(steady_time now, output& out) {
    if (!due_.has_value() || now < *due_) return;
    parts_.tick(now);
    due_ = parts_.next_deadline();
    for (request& q : requests_) {
        if (q.id != 0 && q.due <= now) on_due(q, now, out);
        if (q.id != 0) wake(q.due);
    }
}

}  // namespace coterie::inline v0::replication
