// SPDX-License-Identifier: BSL-1.0
#pragma once

// Which sets of members elect a leader and commit entries: a configuration in a form that a leader can check quickly.
//
//
//   const auto names = now.members();                               // {"a", "b", "c"}: a is 0, b is 1, c is 2
//   const auto quorums = consensus::quorum_config::of(now, names);
//   quorums->committed(std::array<std::uint64_t, 3>{12, 5, 9});     // 9
//
// The index that a majority has is the median of the voters' indexes.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/error.hpp>
#include <coterie/quorum/node_set.hpp>

#if COTERIE_DETAIL_DEFINITIONS
#include <coterie/quorum/expression.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {
class expression;
}

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

namespace detail {
struct flexible_quorums;
}

/// The state of an election.
enum class vote_result : std::uint8_t {
    pending,  ///< not decided: votes are missing
    won,
    lost,
};

[[nodiscard]] constexpr const char* describe(vote_result result) noexcept {
    switch (result) {
        case vote_result::pending: return "pending";
        case vote_result::won: return "won";
        case vote_result::lost: return "lost";
    }
    return "unknown result";
}

/// The quorums of a configuration, with numbers for nodes. Learners and strangers do not count.
///
/// Thread safety: as for a vector.
class quorum_config {
public:
    /// Makes the quorums of an empty configuration: every vote is won, and everything is committed.
    quorum_config() noexcept;
    quorum_config(const quorum_config& other);
    quorum_config(quorum_config&& other) noexcept;
    quorum_config& operator=(const quorum_config& other);
    quorum_config& operator=(quorum_config&& other) noexcept;
    ~quorum_config();

    /// Makes the quorums of a configuration. A node's number is its place in `names`.
    ///
    /// Requires: at most 64 names, sorted, with all voters among them. Errors: those of `configuration::validate`.
    [[nodiscard]] static expected<quorum_config, configuration_errc> of(
        const configuration& c, std::span<const std::string> names);

    /// Returns the state of an election. Requires: no node has both granted and refused.
    [[nodiscard]] vote_result votes(quorum::node_set granted, quorum::node_set refused) const;

    /// Returns whether these nodes can commit an entry. Each such set shares a voter with every quorum that elects. So
    /// a leader that hears from one knows that no other leader was elected before.
    [[nodiscard]] bool is_commit_quorum(quorum::node_set acknowledged) const;

    /// Returns the largest index that a commit quorum has. `acknowledged[i]` is the index of node i, and 0 if it has
    /// said nothing.
    ///
    /// Requires: an index for each name. Complexity: sorts the indexes of the voters. No allocation.
    [[nodiscard]] std::uint64_t committed(std::span<const std::uint64_t> acknowledged) const;

    /// Returns the quorums that elect, as an expression over the names: majority(...), and in a joint state
    /// majority(...) * majority(...). Requires: there are voters.
    [[nodiscard]] quorum::expression elections() const;
    /// Returns the quorums that commit, as an expression over the names.
    [[nodiscard]] quorum::expression commits() const;

    /// Returns the voters of both sets.
    [[nodiscard]] quorum::node_set voters() const noexcept { return incoming_ | outgoing_; }

private:
    [[nodiscard]] bool is_election_quorum(quorum::node_set nodes) const;
    [[nodiscard]] quorum::expression majorities() const;

    quorum::node_set incoming_;
    quorum::node_set outgoing_;
    quorum::node_set absent_;  // Their disks are being replaced.
    std::vector<std::string> names_;
    // Behind a pointer, so that with separate compilation no user of Raft compiles quorum expressions.
    coterie::detail::boxed<detail::flexible_quorums> rules_;
};

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_DEFINITIONS

namespace detail {

/// Whether more than half of the voters are among `nodes`, or there are no voters.
inline bool has_majority(quorum::node_set nodes, quorum::node_set voters) noexcept {
    return voters.empty() || (nodes & voters).size() > voters.size() / 2;
}

/// The largest index that a quorum of the voters has: takes them in, those that have most first, until they are one.
inline std::uint64_t rule_index(const quorum::expression& commits, quorum::node_set voters,
                                std::span<const std::uint64_t> acknowledged) {
    std::array<std::uint64_t, max_members> indexes;
    std::size_t size = 0;
    for (const unsigned node : voters) indexes[size++] = acknowledged[node];
    std::sort(indexes.data(), indexes.data() + size);
    // All voters have the smallest index, and together they are a quorum.
    for (; size > 1; --size) {
        quorum::node_set nodes;
        for (const unsigned node : voters)
            if (acknowledged[node] >= indexes[size - 1]) nodes.insert(node);
        if (commits.is_quorum(nodes)) break;
    }
    return indexes[size - 1];
}

/// The places of some names among others. Requires: they are there.
inline quorum::node_set places(const name_list& some, std::span<const std::string> names) {
    quorum::node_set set;
    for (const std::string& name : some) {
        const auto at = std::lower_bound(names.begin(), names.end(), name);
        COTERIE_ASSERT(at != names.end() && *at == name);
        set.insert(static_cast<unsigned>(at - names.begin()));
    }
    return set;
}

/// The largest index that more than half of the voters have; the largest there is where nobody votes.
inline std::uint64_t majority_index(quorum::node_set voters,
                                    std::span<const std::uint64_t> acknowledged) {
    if (voters.empty()) return std::numeric_limits<std::uint64_t>::max();
    std::array<std::uint64_t, max_members> indexes;
    std::size_t size = 0;
    for (const unsigned node : voters) indexes[size++] = acknowledged[node];
    std::sort(indexes.data(), indexes.data() + size);
    const std::size_t majority = size / 2 + 1;
    return indexes[size - majority];
}

}  // namespace detail

COTERIE_DETAIL_DECL quorum_config::quorum_config() noexcept = default;
COTERIE_DETAIL_DECL quorum_config::quorum_config(const quorum_config&) = default;
COTERIE_DETAIL_DECL quorum_config::quorum_config(quorum_config&&) noexcept = default;
COTERIE_DETAIL_DECL quorum_config& quorum_config::operator=(const quorum_config&) = default;
COTERIE_DETAIL_DECL quorum_config& quorum_config::operator=(quorum_config&&) noexcept = default;
COTERIE_DETAIL_DECL quorum_config::~quorum_config() = default;

COTERIE_DETAIL_DECL expected<quorum_config, configuration_errc> quorum_config::of(
    const configuration& c, std::span<const std::string> names) {
    const auto valid = detail::check_members(c);
    if (!valid.has_value()) return unexpected(valid.error());
    quorum_config made;
    for (const std::string& name : names) made.names_.push_back(name);
    if (detail::counts_new(c))
        made.incoming_ = detail::places(detail::heard_among(c, c.voters), names);
    made.outgoing_ = detail::places(detail::heard_among(c, c.outgoing), names);
    for (const member_disk& disk : c.disks)
        if (disk.number == 0) made.absent_ = made.absent_ | detail::places({disk.node}, names);
    if (!detail::has_rule(c)) return made;
    const auto rules = detail::read_rules(c);
    if (!rules.has_value()) return unexpected(rules.error());
    made.rules_ = coterie::detail::boxed<detail::flexible_quorums>(
        std::in_place, detail::flexible_quorums{rules->elections.over(made.names_),
                                                rules->commits.over(made.names_)});
    return made;
}

COTERIE_DETAIL_DECL bool quorum_config::is_election_quorum(quorum::node_set nodes) const {
    nodes = nodes - absent_;
    if (rules_.has_value()) return rules_->elections.is_quorum(nodes);
    return detail::has_majority(nodes, incoming_) && detail::has_majority(nodes, outgoing_);
}

COTERIE_DETAIL_DECL bool quorum_config::is_commit_quorum(quorum::node_set acknowledged) const {
    acknowledged = acknowledged - absent_;
    if (rules_.has_value()) return rules_->commits.is_quorum(acknowledged);
    return detail::has_majority(acknowledged, incoming_) &&
           detail::has_majority(acknowledged, outgoing_);
}

COTERIE_DETAIL_DECL vote_result quorum_config::votes(quorum::node_set granted,
                                                     quorum::node_set refused) const {
    if (is_election_quorum(granted)) return vote_result::won;
    return is_election_quorum(voters() - refused) ? vote_result::pending : vote_result::lost;
}

COTERIE_DETAIL_DECL std::uint64_t quorum_config::committed(
    std::span<const std::uint64_t> acknowledged) const {
    COTERIE_ASSERT(acknowledged.size() >= names_.size());
    std::array<std::uint64_t, max_members> present;
    if (!absent_.empty()) {
        for (const unsigned node : voters())
            present[node] = absent_.contains(node) ? 0 : acknowledged[node];
        acknowledged = present;
    }
    if (rules_.has_value()) return detail::rule_index(rules_->commits, incoming_, acknowledged);
    // In joint consensus, an entry needs a majority of the old voters and one of the new voters.
    return std::min(detail::majority_index(incoming_, acknowledged),
                    detail::majority_index(outgoing_, acknowledged));
}

COTERIE_DETAIL_DECL quorum::expression quorum_config::majorities() const {
    COTERIE_ASSERT(!voters().empty());
    const auto majority = [this](quorum::node_set nodes) {
        std::vector<std::string> names;
        for (const unsigned node : nodes) names.push_back(names_[node]);
        return detail::majority_of(names);
    };
    if (incoming_.empty() || outgoing_.empty()) return majority(voters()).over(names_);
    return (majority(incoming_) * majority(outgoing_)).over(names_);
}

COTERIE_DETAIL_DECL quorum::expression quorum_config::elections() const {
    return rules_.has_value() ? rules_->elections : majorities();
}

COTERIE_DETAIL_DECL quorum::expression quorum_config::commits() const {
    return rules_.has_value() ? rules_->commits : majorities();
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
