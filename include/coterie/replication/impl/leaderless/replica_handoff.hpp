// SPDX-License-Identifier: BSL-1.0
#pragma once

// Hinted handoff: how `basic_replica` delivers the keys that it holds for other nodes.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline v0::replication {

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

}  // namespace coterie::inline v0::replication
