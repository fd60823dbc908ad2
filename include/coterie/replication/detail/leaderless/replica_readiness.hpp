// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a replica needs from the other nodes to be ready or healthy. impl/leaderless/replica_readiness.hpp sends the probes.
//
// A ready node can serve, so a load balancer may use it. It stays ready when peers fail, or the loss of some keys would take
// the whole service out. A healthy node also sees a majority of each key's replicas, so an operator may take the next step.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/held_ranges.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Returns the replicas for which `counts(name)` is false, of the first keys that lack a majority without them.
std::vector<std::string> missing_for_quorum(const placement::hash_ring& ring, const auto& counts) {
    std::uint64_t token = 0;
    do {
        const auto replicas = ring.replicas(placement::hash_token(token));
        std::vector<std::string> missing;
        for (const placement::node_index n : replicas)
            if (!counts(ring.nodes()[n].name)) missing.push_back(ring.nodes()[n].name);
        if (!missing.empty() && 2 * missing.size() >= replicas.size()) return missing;
        token = ring.same_until(placement::hash_token(token)) + 1;
    } while (token != 0);
    return {};
}

class replica_readiness {
public:
    static constexpr std::chrono::milliseconds probe_interval{100};

    /// Begins a round of probes, if one is due. Returns: whether it has.
    bool begin_probes(steady_time since, steady_time now) noexcept {
        if (probed_at_ >= since && now < probed_at_ + probe_interval) return false;
        probed_at_ = now;
        return true;
    }
    /// A replica that fails to copy a range probes by itself, so that its waits tell a dead peer from a slow one.
    void set_stuck(bool is_stuck) noexcept { is_stuck_ = is_stuck; }
    [[nodiscard]] bool needs_own_probes(steady_time now) const noexcept {
        return is_stuck_ && now >= probed_at_ + std::chrono::seconds(1);
    }
    /// Returns whether a node gets a probe of this round, and notes that.
    bool probe(const std::string& name, steady_time since) {
        probed_node& node = nodes_[name];
        if (node.responded_at >= since) return false;
        if (node.unanswered++ == 0) node.first_unanswered = probed_at_;
        return true;
    }
    void take_response(const std::string& from, bool has_newer_view, steady_time now) {
        const auto node = nodes_.find(from);
        if (node == nodes_.end()) return;
        node->second = {.responded_at = has_newer_view ? steady_time::min() : now,
                        .has_newer_view = has_newer_view};
    }
    void forget_responses() noexcept { nodes_.clear(); }
    /// The store has all that it had before this start, or has since been compared with a majority.
    void trust_store() noexcept { is_store_intact_ = true; }

    [[nodiscard]] bool has_responded(const std::string& name, steady_time since) const {
        return at(name).responded_at >= since;
    }
    /// Returns whether a node responds, as far as the probes or else the failure detector tell.
    [[nodiscard]] bool seems_up(const std::string& name, bool is_reachable, steady_time now) const {
        // Probes stop when nobody asks for readiness, so their outcome soon gets old.
        if (now >= saturating_add(probed_at_, std::chrono::seconds(15))) return is_reachable;
        const probed_node node = at(name);
        if (is_silent(node) || node.has_newer_view) return false;
        return is_reachable || (nodes_.contains(name) && node.unanswered == 0);
    }

    /// Returns whether `why_not_ready` decides. An empty or restored node must be healthy first, because it has to copy keys.
    [[nodiscard]] bool has_own_keys(const held_ranges& ranges) const {
        // A change of the ring adds ranges, and must not make all nodes unready at once.
        const bool has_old_range = !std::ranges::all_of(ranges.all(), &held_range::is_new);
        const auto is_served = [&](const held_range& r) {
            return r.is_complete || (r.is_new && has_old_range);
        };
        return (is_store_intact_ || was_ready_) && std::ranges::all_of(ranges.all(), is_served);
    }
    /// Returns the node that one with its own keys waits for, or an empty text. It does without the keys that lack a quorum.
    [[nodiscard]] std::string find_awaited(const placement::hash_ring& ring,
                                           const held_ranges& ranges, bool compares,
                                           steady_time since) const {
        const auto shares_view = [this](const std::string& name) {
            return !at(name).has_newer_view;
        };
        if (const auto ahead = missing_for_quorum(ring, shares_view); !ahead.empty())
            return "waits for the newer view of " + ahead.back();
        if (was_ready_) return {};

        const auto is_decided = [&](const std::string& name) {
            return has_responded(name, since) || is_silent(at(name));
        };
        if (const auto open = missing_for_quorum(ring, is_decided); !open.empty())
            return "waits for a quorum: no response from " + open.back();
        for (const held_range& r : ranges.all()) {
            if (!compares || r.is_complete_on_majority()) continue;
            for (const range_peer& p : r.peers)
                if (!p.compared.has_value() && !is_silent(at(p.name)))
                    return "waits to compare its ranges with " + p.name;
        }
        return {};
    }

    [[nodiscard]] bool was_ready() const noexcept { return was_ready_; }
    void note_ready() noexcept { was_ready_ = true; }
    /// Returns whether the ranges were once complete on a majority, and this node has lost none of them since.
    [[nodiscard]] bool has_compared(const held_ranges& ranges) const {
        return was_compared_ && std::ranges::all_of(ranges.all(), [](const held_range& r) {
                   return r.is_complete || r.is_new;
               });
    }
    void set_compared(bool is_compared) noexcept { was_compared_ = is_compared; }

private:
    struct probed_node {
        steady_time responded_at = steady_time::min();
        steady_time first_unanswered{};
        std::uint64_t unanswered = 0;
        bool has_newer_view = false;
    };

    [[nodiscard]] probed_node at(const std::string& name) const {
        const auto node = nodes_.find(name);
        return node == nodes_.end() ? probed_node() : node->second;
    }
    /// The count allows for lost datagrams, and the time for a slow connection. Both add up over calls with short timeouts.
    [[nodiscard]] bool is_silent(const probed_node& node) const noexcept {
        return node.unanswered > 3 && probed_at_ - node.first_unanswered >= std::chrono::seconds(1);
    }

    std::map<std::string, probed_node> nodes_;  // of the view
    steady_time probed_at_ = steady_time::min();
    bool is_stuck_ = false;
    bool is_store_intact_ = false;
    bool was_ready_ = false;
    bool was_compared_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
