// SPDX-License-Identifier: BSL-1.0
#pragma once

// The links of a simulated network: what each does to messages, and which are cut or held. Each link has one direction,
// so that a partition can be one-way.
//
//   links all;
//   all.set_profile({.delay = latency::uniform(1ms, 3ms), .loss = 0.01});
//   all.set_profile(n1, n2, {.delay = latency::constant(200ms)});
//   all.partition({{n1, n2}});                     // those two, and all others
//   all.heal();

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/trace/node_id.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The behaviour of a link: delay, loss, duplicates, corruption, bandwidth.
struct link_profile {
    latency delay =
        latency::uniform(std::chrono::microseconds(200), std::chrono::microseconds(800));
    /// The probabilities that a message is lost, arrives twice, or has a flipped bit.
    double loss = 0;
    /// The probability that a message arrives twice.
    double duplication = 0;
    /// The probability that a message has a flipped bit.
    double corruption = 0;
    /// The bandwidth in bytes a second; 0: no limit.
    std::uint64_t bytes_per_second = 0;
    /// Whether messages arrive in the order of their sends, as on a TCP connection.
    bool in_order = false;

    friend constexpr bool operator==(const link_profile&, const link_profile&) = default;
};

/// The links between all nodes, in each direction.
///
/// Complexity: constant for a question and for a change of one link. The first change allocates a table of all links,
/// quadratic in the nodes. Memory: that table, and a profile for each link that has its own. Thread safety: none.
class links {
public:
    /// The state of a link in one direction.
    enum class state : std::uint8_t {
        open,
        held,  ///< messages wait until the link is released
        cut    ///< messages are lost
    };

    /// Sets the profile of all links, also of those that had their own.
    void set_profile(const link_profile& profile);

    /// Sets the profile of a link in one direction.
    void set_profile(trace::node_id from, trace::node_id to, const link_profile& profile);

    /// Returns the profile of a link in one direction.
    [[nodiscard]] const link_profile& profile(trace::node_id from,
                                              trace::node_id to) const noexcept {
        return profiles_[find(from, to).profile];
    }

    /// Returns whether a link is open, held or cut.
    [[nodiscard]] state state_of(trace::node_id from, trace::node_id to) const noexcept {
        if (deaf_.contains(to) || mute_.contains(from)) return state::cut;
        return find(from, to).is;
    }

    /// Cuts, holds or opens a link in one direction. Held messages stay held until released.
    void set_state(trace::node_id from, trace::node_id to, state s) { at(from, to).is = s; }

    /// Cuts all links to a node for good, also those of later nodes. Unless it `may_send`, those from it are cut too.
    void cut_for_good(trace::node_id node, bool may_send) {
        deaf_.insert(node);
        if (!may_send) mute_.insert(node);
    }

    /// Opens every link within a group, and cuts every other. Nodes in no group are one more group. Returns: the group
    /// of each node.
    std::vector<std::uint32_t> partition(std::span<const std::vector<trace::node_id>> groups);
    std::vector<std::uint32_t> partition(
        std::initializer_list<std::vector<trace::node_id>> groups) {
        return partition(std::span(groups.begin(), groups.size()));
    }

    /// Opens every link.
    void heal() noexcept {
        for (link& l : table_) l.is = state::open;
    }

    /// Sets the number of nodes. A new node has open links to all.
    void set_node_count(trace::node_id count);

private:
    struct link {
        std::uint32_t profile = 0;
        state is = state::open;
    };

    [[nodiscard]] link find(trace::node_id from, trace::node_id to) const noexcept {
        return table_.empty() ? link{} : table_[std::size_t{from} * nodes_ + to];
    }

    link& at(trace::node_id from, trace::node_id to) {
        COTERIE_ASSERT(from < nodes_ && to < nodes_);
        if (table_.empty()) table_.resize(std::size_t{nodes_} * nodes_);
        return table_[std::size_t{from} * nodes_ + to];
    }

    trace::node_id nodes_ = 0;
    /// The first is that of all links without one of their own; each other one is of one link.
    std::vector<link_profile> profiles_{link_profile{}};
    /// By from and to; empty as long as all are alike.
    std::vector<link> table_;
    std::set<trace::node_id> deaf_;
    std::set<trace::node_id> mute_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A table by from and to, for more nodes.
template <class T>
void widen(std::vector<T>& table, trace::node_id nodes, trace::node_id wanted) {
    std::vector<T> wider(std::size_t{wanted} * wanted);
    for (trace::node_id from = 0; from < nodes; ++from)
        for (trace::node_id to = 0; to < nodes; ++to)
            wider[std::size_t{from} * wanted + to] = table[std::size_t{from} * nodes + to];
    table = std::move(wider);
}

}  // namespace detail

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL std::vector<std::uint32_t> links::partition(
    std::span<const std::vector<trace::node_id>> groups) {
    std::vector<std::uint32_t> group_of(nodes_, static_cast<std::uint32_t>(groups.size()));
    for (std::uint32_t g = 0; g < groups.size(); ++g)
        for (const trace::node_id node : groups[g]) {
            COTERIE_ASSERT(node < nodes_);
            group_of[node] = g;
        }
    for (trace::node_id from = 0; from < nodes_; ++from)
        for (trace::node_id to = 0; to < nodes_; ++to)
            at(from, to).is = group_of[from] == group_of[to] ? state::open : state::cut;
    return group_of;
}

COTERIE_DETAIL_DECL void links::set_node_count(trace::node_id count) {
    COTERIE_ASSERT(count >= nodes_);
    if (!table_.empty()) detail::widen(table_, nodes_, count);
    nodes_ = count;
}

COTERIE_DETAIL_DECL void links::set_profile(const link_profile& profile) {
    profiles_.assign(1, profile);
    for (link& l : table_) l.profile = 0;
}

COTERIE_DETAIL_DECL void links::set_profile(trace::node_id from, trace::node_id to,
                                            const link_profile& profile) {
    link& l = at(from, to);
    if (l.profile != 0) return void(profiles_[l.profile] = profile);
    l.profile = static_cast<std::uint32_t>(profiles_.size());
    profiles_.push_back(profile);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
