// SPDX-License-Identifier: BSL-1.0
#pragma once

// Hinted handoff: how `basic_replica` delivers the keys that it holds for other nodes.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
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
bool basic_replica<Key, Value>::is_ours(std::uint64_t token) const {
    // Others know a ring by which any key may be.
    return newest_ring_ > view_.number() || is_paused() || is_replica(identity_.name, token);
}

/// Whether a node has a key, or is getting it.
template <class Key, replicated_value Value>
bool basic_replica<Key, Value>::is_replica(const std::string& node, std::uint64_t token) const {
    const auto has = [&](const placement::hash_ring& ring) {
        return std::ranges::any_of(
            ring.replicas(placement::hash_token(token)),
            [&](placement::node_index n) { return ring.nodes()[n].name == node; });
    };
    return has(view_.now()) || (view_.next() != nullptr && has(*view_.next()));
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::forget(std::uint64_t token, const Key& key, const Value& value,
                                       output& out) {
    ask({.action = store_action::forget, .token = token, .key = key, .value = value},
        {.what = purpose::forget, .key = {token, key}}, out);
}

/// The value of a key that a node should have: it is sent there now.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_hint_value(const task& t, const Value& value, bool is_held,
                                              steady_time now, output& out) {
    if (label_.is_withheld() || !admits(t.from, now, out))
        return hints_.call_again(t.from, saturating_add(now, options_.hint_retry));
    // Without the time, the age of a hint is unknown. It can be neither sent nor dropped.
    if (is_held && clock_->awaits_time())
        return hints_.call_again(t.from, saturating_add(now, clock_->patience));
    // A deletion may have been forgotten meanwhile. Then this value would come back.
    const bool is_too_old = value.changed() < forgotten_before(now) && is_held;
    if (is_too_old || value == Value()) {
        ++counts_.expired;
        hints_.call_again(t.from, now);
        if (hints_.remove(t.from, t.key) && !is_ours(t.key.first))
            forget(t.key.first, t.key.second, value, out);
        return;
    }
    auto& window = handovers_[t.from];
    window.expire(now);
    // The queue has come round to a key that is in flight. Its response or its expiry brings the next turn.
    if (window.has(t.key)) return;
    send_or_compare(t.from, {.key = t.key, .value = value}, t.is_likely_there, now, out);
}

/// After a change of the ring its new replicas have most keys already. Then they need not be sent once more.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::send_or_compare(const std::string& to, handover h,
                                                bool is_likely_there, steady_time now,
                                                output& out) {
    h.request = message::replica_request | ++last_request_;
    h.bytes = encode(h.value).size();
    const Key& key = h.key.second;
    if (is_likely_there) {
        answer(to, h.request, read_request<Key>{.key = key, .only_fingerprint = true}, out);
    } else {
        answer(to, h.request, write_request<Key, Value>{key, h.value, {.durable = true}, {}}, out);
        std::vector<std::byte> scratch;
        if (oversize_.contains(h.key.first) && !detail::read_back(key, h.value, limits_, scratch))
            send_in_parts(now, out);
    }
    auto& window = handovers_[to];
    const auto transfer = time_for(h.bytes, options_.hint_rate);
    // If this attempt fails too, a large value waits longer than `hint_retry`, and twice as long each time.
    const auto patience = detail::doubled(transfer, window.failures(), 8);
    h.expires = saturating_add(now, std::max(options_.hint_retry, patience));
    if (!is_likely_there) window.pace(transfer, now);
    window.add(std::move(h));
    hints_.call_again(to, window.next_turn(now));
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_handed_over(const message& m, const address& from,
                                               steady_time now, output& out) {
    const auto window = handovers_.find(from);
    if (window == handovers_.end()) return;
    const auto* const theirs = std::get_if<fingerprint_answer>(&m.what);
    const bool is_taken = theirs != nullptr || std::holds_alternative<write_answer>(m.what);
    std::optional<handover> h = window->second.finish(m.request, is_taken);
    if (!h.has_value()) return;
    // By a newer view the key may belong here, and the other node may be dropping it because this one has it.
    newest_ring_ = std::max(newest_ring_, m.ring);
    if (!is_taken) return;
    if (theirs != nullptr && theirs->fingerprint != h->value.fingerprint(identity_.secret))
        return send_or_compare(from, *std::move(h), false, now, out);
    ++counts_.handed_over;
    hints_.call_again(from, window->second.next_turn(now));
    if (hints_.remove(from, h->key) && !is_ours(h->key.first))
        forget(h->key.first, h->key.second, h->value, out);
}

/// A key that this node should not have any more, or has got for others before it was restarted.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::hand_over(const stored_entry<Key, Value>& e, steady_time now) {
    const std::pair key(e.token, e.key);
    if (hints_.is_wanted(key)) return;
    const std::size_t bytes = encode(e.key).size() + encode(e.value).size();
    // All get it or none: when the others have it, it is forgotten.
    const placement::hash_token token(e.token);
    std::size_t nodes = view_.now().replicas(token).size();
    if (view_.next() != nullptr) nodes += view_.next()->replicas(token).size();
    if (hints_.bytes() + nodes * bytes > options_.max_hint_bytes) return;
    const auto to_all = [&](const placement::hash_ring& ring) {
        for (const placement::node_index n : ring.replicas(token))
            (void)hints_.add(ring.nodes()[n].name, key, {bytes, true}, options_.max_hint_bytes,
                             now);
    };
    to_all(view_.now());
    if (view_.next() != nullptr) to_all(*view_.next());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
