// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_coordinator` follows the ring, and finds the replicas and fallback nodes of a key.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
basic_coordinator<Key, Value>::basic_coordinator(store_identity<Key> identity, ring_view view,
                                                 const coordinator_options& options,
                                                 any_wall_clock clock)
    : identity_(std::move(identity)),
      options_(coterie::detail::checked(options)),
      made_at_(clock.now()),
      clock_(std::make_shared<detail::cluster_clock>(std::move(clock))),
      view_(std::move(view)),
      slow_(options.speculate_at == 0 ? 990 : options.speculate_at, std::chrono::milliseconds(10)) {
    COTERIE_ASSERT(identity_.token_of != nullptr);
    set_ring(ring_view(view_));
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::set_ring(const ring_view& view) {
    if (view.number() < view_.number()) return;
    view_ = view;
    clock_->set_view(identity_.name, view_);
    has_changed_members_ = true;
    zones_.clear();
    for (peer& p : peers_) p.zone = no_zone;
    now_peers_ = know(view_.now());
    next_peers_.clear();
    if (view_.next() != nullptr) next_peers_ = know(*view_.next());
    forget_former_peers();
    const auto own = numbers_.find(identity_.name);
    for (peer& p : peers_) {
        const bool is_near =
            own != numbers_.end() && p.zone != no_zone && p.zone == peers_[own->second].zone;
        p.distance = p.name == identity_.name ? 0 : is_near ? 1 : 2;
    }
}

template <class Key, replicated_value Value>
std::vector<std::uint32_t> basic_coordinator<Key, Value>::know(const placement::hash_ring& ring) {
    std::vector<std::uint32_t> numbers;
    for (const placement::node& n : ring.nodes()) {
        const auto [known, is_new] = numbers_.emplace(n.name, 0);
        if (is_new) known->second = add_peer(n.name);
        auto zone = std::ranges::find(zones_, n.zone);
        if (zone == zones_.end()) zone = zones_.insert(zone, n.zone);
        peers_[known->second].zone = static_cast<std::uint32_t>(zone - zones_.begin());
        numbers.push_back(known->second);
    }
    return numbers;
}

/// Returns the number of the new peer. A free place has no name.
template <class Key, replicated_value Value>
std::uint32_t basic_coordinator<Key, Value>::add_peer(const std::string& name) {
    auto place = std::ranges::find(peers_, std::string_view(), &peer::name);
    if (place == peers_.end()) place = peers_.emplace(place);
    place->name = name;
    return static_cast<std::uint32_t>(place - peers_.begin());
}

/// Frees the places of the nodes that have left the ring, unless a request in flight still refers to them.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::forget_former_peers() {
    std::vector<bool> is_used(peers_.size());
    for (const request& q : requests_) {
        if (q.id == 0) continue;
        for (unsigned slot = 0; slot < q.size; ++slot) is_used[q.nodes[slot]] = true;
        for (const std::uint32_t number : q.candidates) is_used[number] = true;
    }
    for (std::size_t number = 0; number < peers_.size(); ++number) {
        peer& p = peers_[number];
        if (is_used[number] || p.zone != no_zone) continue;
        numbers_.erase(p.name);
        p = {};
    }
}

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::set_reachable(std::string_view node, bool is_reachable,
                                                  steady_time now) {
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

template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::locate(request& q) {
    q.size = 0;
    q.ring = view_.number();
    q.now = q.next = q.reserved = q.asked = q.tried = q.holders = q.behind = q.stood_in_for = {};
    q.candidates.clear();
    q.has_candidates = false;
    const placement::hash_token token(q.token);
    for (const placement::node_index n : view_.now().replicas(token))
        q.now.insert(add_node(q, now_peers_[n.sorted_position()]));
    if (view_.next() == nullptr) return;
    for (const placement::node_index n : view_.next()->replicas(token)) {
        const std::uint32_t node = next_peers_[n.sorted_position()];
        const auto end = q.nodes.begin() + q.size;
        const auto known = std::find(q.nodes.begin(), end, node);
        q.next.insert(known == end ? add_node(q, node)
                                   : static_cast<unsigned>(known - q.nodes.begin()));
    }
}

/// Leaves this node alone among the replicas. Returns: false where it is none.
template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::keep_own(request& q) const {
    unsigned own = 0;
    while (own < q.size && at(q, own).name != identity_.name) ++own;
    if (own == q.size) return false;
    q.nodes[0] = q.nodes[own];
    q.size = 1;
    q.now = slot_set::below(1);
    q.next = {};
    return true;
}

/// The nodes on the ring after the replicas, as far as they are in reach.
template <class Key, replicated_value Value>
void basic_coordinator<Key, Value>::find_candidates(request& q) {
    q.has_candidates = true;
    const std::size_t most = q.size + max_slots / 3;
    for (const placement::node_index n :
         view_.now().preference_list(placement::hash_token(q.token), most)) {
        const std::uint32_t node = now_peers_[n.sorted_position()];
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

template <class Key, replicated_value Value>
std::optional<unsigned> basic_coordinator<Key, Value>::take_stand_in(request& q) {
    if (!q.has_candidates) find_candidates(q);
    if (q.candidates.empty() || q.size == max_slots) return std::nullopt;
    const std::uint32_t node = q.candidates.back();
    q.candidates.pop_back();
    return add_node(q, node);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
