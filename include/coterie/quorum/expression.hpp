// SPDX-License-Identifier: BSL-1.0
#pragma once

// Says which sets of nodes are quorums, as an expression. `+` means "one of" and `*` means "all of"; choose, majority
// and weighted are in between. A node has a name, and a number by the order of first appearance.
//
//   const quorum::expression a("a"), b("b"), c("c"), d("d");
//   const auto rows = a * b + c * d;                       // a two-by-two grid: a whole row
//   const auto columns = rows.dual();                      // meets every row: (a + b) * (c + d)
//   const auto two = quorum::choose(2, {a, b, c * d});     // expected: 2 may be out of range
//
// Every gate has members with weights, and a threshold. Its dual has the same members, and the threshold "total
// weight - threshold + 1".
// Source: Whittaker et al., "Read-Write Quorum Systems Made Practical", PaPoC 2021; for the dual Ibaraki, Kameda, "A
// theory of coteries", TPDS 4(7), 1993.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/quorum/detail/braced_span.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// Why an expression cannot be built, or a query about it cannot be evaluated.
enum class expression_errc : std::uint8_t {
    /// A gate has no members. To do: give it some.
    no_members,
    /// The threshold is below 1, or above the sum of all weights. To do: choose one in between.
    threshold_out_of_range,
    /// A weight is 0, or all weights exceed max_weight together. To do: choose smaller weights above 0.
    weight_out_of_range,
    /// The expression has more than max_leaves names. To do: make it smaller.
    too_large,
    /// Gates are nested deeper than max_depth. To do: make it flatter.
    too_deep,
    /// The result would need sets of more than 64 nodes. To do: ask about fewer nodes.
    too_many_nodes,
    /// Nodes stand in the expression twice, and there are too many cases to try. To do: allow more `effort`.
    too_complex,
};

[[nodiscard]] constexpr const char* describe(expression_errc code) noexcept {
    switch (code) {
        case expression_errc::no_members: return "no members to choose from";
        case expression_errc::threshold_out_of_range: return "threshold out of range";
        case expression_errc::weight_out_of_range: return "weight out of range";
        case expression_errc::too_large: return "expression too large";
        case expression_errc::too_deep: return "expression too deep";
        case expression_errc::too_many_nodes: return "more than 64 nodes";
        case expression_errc::too_complex: return "too complex to evaluate exactly";
    }
    return "unknown expression error";
}

/// The largest number of places at which nodes stand in an expression.
inline constexpr std::size_t max_leaves = 4096;
/// The largest number of gates in each other in an expression.
inline constexpr std::size_t max_depth = 64;
/// The largest sum of the weights in a gate.
inline constexpr std::uint32_t max_weight = 4096;

/// A node or a gate in the prefix order of an expression.
///
/// The members of a gate follow it, each with its own.
struct element {
    /// The number of a node, or the threshold of a gate.
    std::uint32_t value;
    /// The weight in the gate that it is a member of.
    std::uint32_t weight;
    /// The number of elements, with those below it: 1 for a node, more for a gate.
    std::uint32_t extent;

    /// Returns whether it is a node, not a gate.
    [[nodiscard]] constexpr bool is_node() const noexcept { return extent == 1; }
    friend constexpr bool operator==(const element&, const element&) = default;
};

/// An expression over named nodes that says which sets of them are quorums.
///
/// A regular type. Equal expressions have the same text; expressions with the same quorums may differ. Thread safety:
/// as of a vector.
class expression {
public:
    /// Makes an expression of one node.
    COTERIE_DETAIL_CONSTEXPR explicit expression(std::string_view name)
        : names_(1, std::string(name)), elements_(1, element{0, 1, 1}) {}

    /// Combines two expressions: a quorum of a or one of b is enough. Requires: the result keeps the limits above.
    friend COTERIE_DETAIL_CONSTEXPR expression operator+(const expression& a, const expression& b);
    /// Combines two expressions: it takes a quorum of a and one of b. Requires: the result keeps the limits above.
    friend COTERIE_DETAIL_CONSTEXPR expression operator*(const expression& a, const expression& b);

    /// Makes a gate of members with weights. Those at work must weigh at least `threshold`.
    ///
    /// Errors: no_members, threshold_out_of_range, weight_out_of_range, too_large, too_deep. Complexity: linear in
    /// the elements, plus a sort of the names.
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> gate(
        detail::braced_span<expression> members, detail::braced_span<std::uint32_t> weights,
        std::uint32_t threshold);

    /// Returns the name of each node, by its number.
    [[nodiscard]] constexpr const std::vector<std::string>& names() const noexcept {
        return names_;
    }
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR unsigned node_count() const noexcept {
        return static_cast<unsigned>(names_.size());
    }
    /// Returns the number of the node of that name; node_count() if there is none.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR unsigned find(std::string_view name) const noexcept;

    /// Returns the structure in prefix order. The first element is the whole.
    [[nodiscard]] constexpr std::span<const element> elements() const noexcept { return elements_; }
    /// Returns how many gates are nested.
    [[nodiscard]] constexpr std::size_t depth() const noexcept { return depth_; }

    /// Returns whether these nodes are a quorum, or contain one.
    ///
    /// Complexity: at most linear in the elements; no allocation.
    [[nodiscard]] constexpr bool is_quorum(node_set nodes) const {
        return holds(0, [nodes](unsigned node) { return nodes.contains(node); });
    }
    /// Returns the same for any number of nodes: node i is bit i % 64 of word i / 64.
    [[nodiscard]] constexpr bool is_quorum(std::span<const std::uint64_t> words) const;
    /// Makes a tally refuse other nodes than `known_nodes()`.
    static constexpr bool numbers_its_nodes = true;
    /// Returns the nodes that a tally may ask: the positions in `names()`. `over` gives them your own order.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR node_set known_nodes() const {
        return node_set::below(std::min(node_count(), node_set::max_nodes));
    }

    /// Returns the expression of the smallest quorums that meet every quorum of this one. The dual of the dual is the
    /// same expression again.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR expression dual() const;

    /// Returns the same expression over other nodes: those of `names`, numbered as there.
    ///
    /// Requires: every node of this expression is among them.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR expression over(std::vector<std::string> names) const;

    /// Returns the text, as `parse` reads it.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::string to_string() const;

    friend bool operator==(const expression&, const expression&) = default;

private:
    enum class operation : std::uint8_t {
        node,
        any,
        all,
        choose,
        weighted
    };

    COTERIE_DETAIL_CONSTEXPR expression() = default;

    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR expression join(const expression& a,
                                                                  const expression& b,
                                                                  std::uint32_t threshold);
    [[nodiscard]] constexpr unsigned member_count(std::size_t gate) const;
    [[nodiscard]] constexpr std::uint32_t total_weight(std::size_t gate) const;
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR operation operation_of(std::size_t at) const;
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::vector<std::uint32_t> take_names(
        std::span<const expression> members);
    COTERIE_DETAIL_CONSTEXPR void append_member(const expression& member,
                                                const std::uint32_t* numbers, std::uint32_t weight,
                                                operation outer);
    COTERIE_DETAIL_CONSTEXPR void append_text(std::string& out, std::size_t at,
                                              operation outer) const;
    template <class Up>
    [[nodiscard]] constexpr bool holds(std::size_t at, const Up& up) const;

    std::vector<std::string> names_;
    std::vector<element> elements_;
    std::size_t depth_ = 0;
};

/// Calls `visit(member)` with the place of each member of the gate at `gate`.
template <class Visit>
constexpr void for_each_member(std::span<const element> elements, std::size_t gate, Visit visit);

/// Makes a gate where any k of the members are enough. Errors: as of `expression::gate`.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> choose(
    std::uint32_t k, const std::vector<expression>& members);

/// Makes a gate where one of the members is enough. Error: as of `expression::gate`.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> any_of(
    const std::vector<expression>& members);
/// Makes a gate where all members are needed. Error: as of `expression::gate`.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> all_of(
    const std::vector<expression>& members);
/// Makes a gate where more than half of the members are needed. Error: as of `expression::gate`.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> majority(
    const std::vector<expression>& members);

/// A member of a weighted gate, and its weight.
struct weighted_member {
    expression member;
    std::uint32_t weight;
};

/// Makes a gate whose members must together weigh `threshold`.
///
/// Errors: as of `expression::gate`. Source: Gifford, "Weighted voting for replicated data", SOSP 1979.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> weighted(
    std::uint32_t threshold, const std::vector<weighted_member>& members);

/// Returns nodes named prefix0, prefix1, and so on.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::vector<expression> numbered_nodes(
    std::string_view prefix, unsigned count);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Where each of some names stands: the first place of one that is there twice. Does not own them.
class name_index {
public:
    explicit COTERIE_DETAIL_CONSTEXPR name_index(std::span<const std::string> names)
        : names_(names) {
        for (std::uint32_t i = 0; i < names.size(); ++i) order_.push_back(i);
        std::sort(order_.begin(), order_.end(), [names](std::uint32_t a, std::uint32_t b) {
            const int order = names[a].compare(names[b]);
            return order != 0 ? order < 0 : a < b;
        });
    }

    /// The number of names where there is none. Complexity: logarithmic.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::uint32_t find(std::string_view name) const {
        const auto at = std::lower_bound(
            order_.begin(), order_.end(), name,
            [&](std::uint32_t i, std::string_view wanted) { return names_[i] < wanted; });
        const bool is_there = at != order_.end() && names_[*at] == name;
        return is_there ? *at : static_cast<std::uint32_t>(names_.size());
    }

private:
    std::span<const std::string> names_;
    std::vector<std::uint32_t> order_;
};

}  // namespace detail

template <class Visit>
constexpr void for_each_member(std::span<const element> elements, std::size_t gate, Visit visit) {
    const std::size_t end = gate + elements[gate].extent;
    for (std::size_t at = gate + 1; at < end; at += elements[at].extent) visit(at);
}

COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> expression::gate(
    detail::braced_span<expression> members, detail::braced_span<std::uint32_t> weights,
    std::uint32_t threshold) {
    COTERIE_ASSERT(members.size() == weights.size());
    if (members.empty()) return unexpected(expression_errc::no_members);
    std::uint64_t total = 0;
    std::size_t leaves = 0;
    std::size_t depth = 0;
    bool unit = true;
    for (std::size_t i = 0; i < members.size(); ++i) {
        if (weights[i] == 0) return unexpected(expression_errc::weight_out_of_range);
        total += weights[i];
        unit = unit && weights[i] == 1;
        leaves += static_cast<std::size_t>(
            std::ranges::count_if(members[i].elements_, &element::is_node));
        depth = std::max(depth, members[i].depth_);
    }
    if (leaves > max_leaves) return unexpected(expression_errc::too_large);
    if (total > max_weight) return unexpected(expression_errc::weight_out_of_range);
    if (threshold == 0 || threshold > total)
        return unexpected(expression_errc::threshold_out_of_range);
    if (members.size() == 1) return members[0];
    if (depth >= max_depth) return unexpected(expression_errc::too_deep);

    operation kind = operation::choose;
    if (unit && threshold == 1) kind = operation::any;
    if (unit && threshold == total) kind = operation::all;
    expression result;
    result.elements_.push_back({threshold, 1, 1});
    const std::vector<std::uint32_t> numbers = result.take_names(members);
    const std::uint32_t* of_member = numbers.data();
    for (std::size_t i = 0; i < members.size(); ++i) {
        result.append_member(members[i], of_member, weights[i], kind);
        of_member += members[i].names_.size();
    }
    result.elements_[0].extent = static_cast<std::uint32_t>(result.elements_.size());
    if (kind == operation::any || kind == operation::all)
        result.elements_[0].value = kind == operation::any ? 1 : result.member_count(0);
    return result;
}

// The names of all members, numbered as they appear. Returns: the number of each name of each member.
COTERIE_DETAIL_CONSTEXPR std::vector<std::uint32_t> expression::take_names(
    std::span<const expression> members) {
    std::vector<std::string> all;
    for (const expression& member : members)
        for (const std::string& name : member.names_) all.push_back(name);
    const detail::name_index index(all);
    std::vector<std::uint32_t> numbers;
    for (std::uint32_t i = 0; i < all.size(); ++i) {
        const std::uint32_t first = index.find(all[i]);
        numbers.push_back(first < i ? numbers[first] : static_cast<std::uint32_t>(names_.size()));
        if (first == i) names_.push_back(all[i]);
    }
    return numbers;
}

// The members of an "any of" in an "any of" become its own, and so with "all of".
COTERIE_DETAIL_CONSTEXPR void expression::append_member(const expression& member,
                                                        const std::uint32_t* numbers,
                                                        std::uint32_t weight, operation outer) {
    const bool same =
        (outer == operation::any || outer == operation::all) && member.operation_of(0) == outer;
    const std::size_t start = elements_.size();
    elements_.insert(elements_.end(), member.elements_.begin() + (same ? 1 : 0),
                     member.elements_.end());
    elements_[start].weight = weight;
    for (std::size_t at = start; at < elements_.size(); ++at)
        if (elements_[at].is_node()) elements_[at].value = numbers[elements_[at].value];
    depth_ = std::max(depth_, member.depth_ + (same ? 0 : 1));
}

COTERIE_DETAIL_CONSTEXPR expression expression::join(const expression& a, const expression& b,
                                                     std::uint32_t threshold) {
    const expression members[] = {a, b};
    constexpr std::uint32_t weights[] = {1, 1};
    auto joined = gate(members, weights, threshold);
    COTERIE_ASSERT(joined.has_value());
    return *std::move(joined);
}

COTERIE_DETAIL_CONSTEXPR expression operator+(const expression& a, const expression& b) {
    return expression::join(a, b, 1);
}

COTERIE_DETAIL_CONSTEXPR expression operator*(const expression& a, const expression& b) {
    return expression::join(a, b, 2);
}

COTERIE_DETAIL_CONSTEXPR unsigned expression::find(std::string_view name) const noexcept {
    return static_cast<unsigned>(std::find(names_.begin(), names_.end(), name) - names_.begin());
}

constexpr unsigned expression::member_count(std::size_t gate) const {
    unsigned count = 0;
    for_each_member(elements_, gate, [&count](std::size_t) { ++count; });
    return count;
}

constexpr std::uint32_t expression::total_weight(std::size_t gate) const {
    std::uint32_t total = 0;
    for_each_member(elements_, gate, [&](std::size_t at) { total += elements_[at].weight; });
    return total;
}

COTERIE_DETAIL_CONSTEXPR expression::operation expression::operation_of(std::size_t at) const {
    if (elements_[at].is_node()) return operation::node;
    const unsigned members = member_count(at);
    bool unit = true;
    for_each_member(elements_, at,
                    [&](std::size_t member) { unit = unit && elements_[member].weight == 1; });
    if (!unit) return operation::weighted;
    if (elements_[at].value == 1) return operation::any;
    return elements_[at].value == members ? operation::all : operation::choose;
}

template <class Up>
constexpr bool expression::holds(std::size_t at, const Up& up) const {
    const element& whole = elements_[at];
    if (whole.is_node()) return up(whole.value);
    // Nodes are summed without a branch on whether they are up, which nobody can predict.
    std::uint32_t have = 0;
    const std::size_t end = at + whole.extent;
    for (std::size_t member = at + 1; member < end; member += elements_[member].extent) {
        const element& part = elements_[member];
        if (part.is_node()) {
            have += part.weight * static_cast<std::uint32_t>(up(part.value));
            continue;
        }
        if (have >= whole.value) return true;
        if (holds(member, up)) have += part.weight;
    }
    return have >= whole.value;
}

constexpr bool expression::is_quorum(std::span<const std::uint64_t> words) const {
    return holds(0, [words](unsigned node) {
        return node / 64 < words.size() && (words[node / 64] >> node % 64 & 1) != 0;
    });
}

COTERIE_DETAIL_CONSTEXPR expression expression::dual() const {
    expression result = *this;
    for (std::size_t at = 0; at < elements_.size(); ++at)
        if (!elements_[at].is_node())
            result.elements_[at].value = total_weight(at) - elements_[at].value + 1;
    return result;
}

COTERIE_DETAIL_CONSTEXPR expression expression::over(std::vector<std::string> names) const {
    expression result = *this;
    result.names_ = std::move(names);
    const detail::name_index index(result.names_);
    for (element& e : result.elements_) {
        if (!e.is_node()) continue;
        e.value = index.find(names_[e.value]);
        COTERIE_ASSERT(e.value < result.names_.size() &&
                       "names: expected each node of the expression");
    }
    return result;
}

COTERIE_DETAIL_CONSTEXPR std::string expression::to_string() const {
    std::string text;
    append_text(text, 0, operation::any);
    return text;
}

COTERIE_DETAIL_CONSTEXPR void expression::append_text(std::string& out, std::size_t at,
                                                      operation outer) const {
    const operation kind = operation_of(at);
    if (kind == operation::node) {
        out += names_[elements_[at].value];
        return;
    }
    const bool infix = kind == operation::any || kind == operation::all;
    const bool parentheses = !infix || (kind == operation::any && outer == operation::all);
    if (!infix) out += kind == operation::choose ? "choose" : "weighted";
    if (parentheses) out += '(';
    if (!infix) coterie::detail::append_decimal(out, elements_[at].value);
    const char* const between = infix ? (kind == operation::any ? " + " : " * ") : ", ";
    bool first = infix;
    for_each_member(elements_, at, [&](std::size_t member) {
        if (!std::exchange(first, false)) out += between;
        append_text(out, member, infix ? kind : operation::any);
        if (kind != operation::weighted) return;
        out += ": ";
        coterie::detail::append_decimal(out, elements_[member].weight);
    });
    if (parentheses) out += ')';
}

namespace detail {

/// Members of weight 1 each.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> unit_gate(
    std::span<const expression> members, std::uint32_t threshold) {
    return expression::gate(members, std::vector<std::uint32_t>(members.size(), 1), threshold);
}

}  // namespace detail

COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> choose(
    std::uint32_t k, const std::vector<expression>& members) {
    return detail::unit_gate(members, k);
}

COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> any_of(
    const std::vector<expression>& members) {
    return detail::unit_gate(members, 1);
}

COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> all_of(
    const std::vector<expression>& members) {
    return detail::unit_gate(members, static_cast<std::uint32_t>(members.size()));
}

COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> majority(
    const std::vector<expression>& members) {
    return detail::unit_gate(members, static_cast<std::uint32_t>(members.size() / 2 + 1));
}

COTERIE_DETAIL_CONSTEXPR expected<expression, expression_errc> weighted(
    std::uint32_t threshold, const std::vector<weighted_member>& members) {
    std::vector<expression> expressions;
    std::vector<std::uint32_t> weights;
    for (const auto& [member, weight] : members) {
        expressions.push_back(member);
        weights.push_back(weight);
    }
    return expression::gate(expressions, weights, threshold);
}

COTERIE_DETAIL_CONSTEXPR std::vector<expression> numbered_nodes(std::string_view prefix,
                                                                unsigned count) {
    std::vector<expression> nodes;
    for (unsigned i = 0; i < count; ++i) {
        std::string name(prefix);
        coterie::detail::append_decimal(name, i);
        nodes.emplace_back(name);
    }
    return nodes;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum

template <>
struct coterie::detail::printer<coterie::quorum::expression> {
    static void write(auto& out, const quorum::expression& x) { out(x.to_string()); }
};
