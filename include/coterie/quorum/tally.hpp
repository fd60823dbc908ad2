// SPDX-License-Identifier: BSL-1.0
#pragma once

// Counts the answers and failures of one request, and says whether they are enough. It says `reached` with the answer
// that completes a quorum. It says `impossible` with the failure after which no quorum is left. Both are final.
//
//   const auto replicas = quorum::node_set::of({1, 2, 3});
//   quorum::tally votes(quorum::majority_of(replicas), replicas);
//   switch (votes.answered(from)) { case quorum::verdict::reached: ... }
//
// A rule says which sets of nodes are quorums. It is any type with a monotone `is_quorum(node_set)`. This header has
// rules that count nodes, add weights, or ask for two quorums at once, as while members change (Ongaro, "Consensus:
// Bridging Theory and Practice", 2014, section 4.3). Consistency levels and expressions are rules too.

#include <array>
#include <concepts>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/quorum/detail/braced_span.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// A type that says which sets of nodes are quorums.
///
/// It must be monotone: a set that contains a quorum is a quorum.
template <class Q>
concept quorum_rule = requires(const Q& rule, node_set nodes) {
    { rule.is_quorum(nodes) } -> std::same_as<bool>;
};

namespace detail {

template <class Rule>
concept knows_its_nodes = requires(const Rule& rule) {
    { rule.known_nodes() } -> std::same_as<node_set>;
};

/// A rule whose numbers its caller has not chosen. A node that it lacks then shows that the two count differently.
/// With any other rule, that is only a node without a vote.
template <class Rule>
concept numbers_its_nodes = Rule::numbers_its_nodes;

}  // namespace detail

/// A rule: any `needed` of `nodes` are a quorum.
struct count_of {
    unsigned needed = 1;
    node_set nodes;

    /// Returns whether these nodes are a quorum.
    [[nodiscard]] constexpr bool is_quorum(node_set s) const noexcept {
        return (s & nodes).size() >= needed;
    }
    /// Returns the nodes of the rule.
    [[nodiscard]] constexpr node_set known_nodes() const noexcept { return nodes; }

    friend constexpr bool operator==(const count_of&, const count_of&) noexcept = default;
};

/// Returns the rule of a majority: more than half of `nodes`.
///
/// Any two majorities have a node in common.
[[nodiscard]] constexpr count_of majority_of(node_set nodes) noexcept {
    return {nodes.size() / 2 + 1, nodes};
}

/// A node's number, and its weight.
struct node_weight {
    unsigned node = 0;
    std::uint32_t weight = 1;
};

/// A rule: nodes whose weights add up to `needed` are a quorum.
///
/// Any two quorums meet if `needed` is more than half of the sum.
class weight_of {
public:
    /// Makes the rule: `weight_of(3, {{.node = 1, .weight = 2}, {.node = 2}, {.node = 3}})`.
    ///
    /// Requires: each node is below 64, and is listed once.
    constexpr weight_of(std::uint64_t needed, detail::braced_span<node_weight> weights)
        : needed_(needed) {
        for (const auto& [node, weight] : weights) {
            COTERIE_ASSERT(!nodes_.contains(node) && "weights: expected each node once");
            nodes_.insert(node);
            weights_[node] = weight;
        }
    }

    /// Returns whether these nodes are a quorum. Complexity: linear in the size of the set.
    [[nodiscard]] constexpr bool is_quorum(node_set s) const noexcept {
        std::uint64_t sum = 0;
        for (const unsigned node : s) sum += weights_[node];
        return sum >= needed_;
    }
    /// Returns the nodes of the rule.
    [[nodiscard]] constexpr node_set known_nodes() const noexcept { return nodes_; }

private:
    std::uint64_t needed_;
    node_set nodes_;
    std::array<std::uint32_t, node_set::max_nodes> weights_{};
};

/// A rule that refers to another one, so that a tally makes no copy.
///
/// Use it for an expression. The other rule must outlive it.
template <quorum_rule Rule>
class rule_ref {
public:
    /// Whether the numbers of the nodes are the rule's own.
    static constexpr bool numbers_its_nodes = detail::numbers_its_nodes<Rule>;

    constexpr explicit rule_ref(const Rule& rule) noexcept : rule_(&rule) {}

    /// Returns whether these nodes are a quorum.
    [[nodiscard]] constexpr bool is_quorum(node_set s) const { return rule_->is_quorum(s); }
    /// Returns the nodes of the rule.
    [[nodiscard]] constexpr node_set known_nodes() const
        requires detail::knows_its_nodes<Rule>
    {
        return rule_->known_nodes();
    }

private:
    const Rule* rule_;
};

/// A rule that asks for a quorum of each of two rules.
///
/// Use it for the old and the new members while members change.
template <quorum_rule First, quorum_rule Second>
struct both_of {
    /// Whether the numbers of the nodes are the rules' own.
    static constexpr bool numbers_its_nodes =
        detail::numbers_its_nodes<First> && detail::numbers_its_nodes<Second>;

    First first;
    Second second;

    /// Returns whether these nodes are a quorum.
    [[nodiscard]] constexpr bool is_quorum(node_set s) const {
        return first.is_quorum(s) && second.is_quorum(s);
    }
    /// Returns the nodes of either rule.
    [[nodiscard]] constexpr node_set known_nodes() const
        requires detail::knows_its_nodes<First> && detail::knows_its_nodes<Second>
    {
        return first.known_nodes() | second.known_nodes();
    }
};

/// Deduces the types of the two rules.
template <class First, class Second>
both_of(First, Second) -> both_of<First, Second>;

/// What a tally says of a request.
enum class verdict : std::uint8_t {
    possible,    ///< there is no quorum yet, but one is still possible; wait
    reached,     ///< a quorum has answered; the request has succeeded
    impossible,  ///< too many nodes have failed for a quorum; the request has failed
};

[[nodiscard]] constexpr const char* describe(verdict v) noexcept {
    switch (v) {
        case verdict::possible: return "still possible";
        case verdict::reached: return "reached";
        case verdict::impossible: return "impossible";
    }
    return "unknown verdict";
}

/// Counts the answers and failures of one request.
///
/// Only the first report for a node counts. Late, repeated and forged messages, and those of nodes that were not
/// asked, change nothing. Report a node as failed only if you no longer want its answer. For a time-out of the whole
/// request, report nothing.
///
/// A regular type of three words and the rule; allocates nothing. Thread safety: only concurrent reads are safe.
template <quorum_rule Rule>
class tally {
public:
    /// Begins to count for a request that was sent to the nodes `asked`. An empty quorum is reached at once.
    ///
    /// Requires: if the rule is an expression, it has a name for each of these nodes.
    constexpr tally(Rule rule, node_set asked) : rule_(rule), asked_(asked), pending_(asked) {
        if constexpr (detail::numbers_its_nodes<Rule>)
            COTERIE_ASSERT(asked.is_subset_of(rule_.known_nodes()) &&
                           "asked: expected positions in the names of the expression; see over");
    }

    /// Reports that a node has answered. Returns: the verdict now. Complexity: two questions to the rule.
    constexpr verdict answered(unsigned node) {
        if (pending_.contains(node)) {
            pending_.erase(node);
            answers_.insert(node);
        }
        return state();
    }

    /// Reports that a node has failed: it will not answer, or its answer is not wanted any more. Returns: the verdict
    /// now.
    constexpr verdict failed(unsigned node) {
        pending_.erase(node);
        return state();
    }

    /// Returns the verdict now.
    [[nodiscard]] constexpr verdict state() const {
        if (rule_.is_quorum(answers_)) return verdict::reached;
        return rule_.is_quorum(answers_ | pending_) ? verdict::possible : verdict::impossible;
    }

    /// Returns the nodes that have answered.
    [[nodiscard]] constexpr node_set answers() const noexcept { return answers_; }
    /// Returns the nodes that have failed.
    [[nodiscard]] constexpr node_set failures() const noexcept {
        return asked_ - answers_ - pending_;
    }
    /// Returns the nodes that have neither answered nor failed.
    [[nodiscard]] constexpr node_set pending() const noexcept { return pending_; }

    /// Returns the rule.
    [[nodiscard]] constexpr const Rule& rule() const noexcept { return rule_; }

private:
    Rule rule_;
    node_set asked_;
    node_set pending_;
    node_set answers_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum

// --- details ---------------------------------------------------------------------------------------

template <>
struct coterie::detail::printer<coterie::quorum::count_of> {
    static void write(auto& out, const quorum::count_of& x) { out(x.needed, " of ", x.nodes); }
};

template <class Rule>
struct coterie::detail::printer<coterie::quorum::tally<Rule>> {
    static void write(auto& out, const quorum::tally<Rule>& x) {
        out(x.state(), ": answered ", x.answers(), ", failed ", x.failures(), ", pending ",
            x.pending());
    }
};
