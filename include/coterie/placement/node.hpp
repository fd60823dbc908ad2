// SPDX-License-Identifier: BSL-1.0
#pragma once

// The nodes that hold keys, and errors, for the other headers of placement/.

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>             // IWYU pragma: export
#include <coterie/placement/node_index.hpp>  // IWYU pragma: export
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// A machine that holds keys: its name, weight, zone and rack.
struct node {
    std::string name;  ///< not empty, and different for each node
    /// Its share of the keys, beside those of the others: above 0, and best near 1.
    double weight = 1;
    /// Nodes that fail together, such as a data centre: copies go to several zones.
    std::string zone{};
    std::string rack{};  ///< the same within a zone

    friend bool operator==(const node&, const node&) = default;
};

/// Why a ring or a table could not be made.
enum class placement_errc : std::uint8_t {
    /// The list of nodes is empty. To do: name at least one node.
    no_nodes,
    /// A node has an empty name. To do: give it a name.
    invalid_name,
    /// Two nodes have the same name. To do: rename one of them.
    duplicate_name,
    /// A weight is outside 1e-100 to 1e100, or more than a million times another one. To do: keep weights near 1.
    invalid_weight,
    /// An option is outside its range. To do: call `find_bad()` of the options, which names it.
    invalid_option,
    /// There are more points or entries than can be counted. To do: use fewer points, or lower weights.
    too_large,
};

[[nodiscard]] constexpr const char* describe(placement_errc code) noexcept {
    switch (code) {
        case placement_errc::no_nodes: return "no nodes";
        case placement_errc::invalid_name: return "a node without a name";
        case placement_errc::duplicate_name: return "duplicate node name";
        case placement_errc::invalid_weight:
            return "a weight that is not above 0, or too far from another";
        case placement_errc::invalid_option: return "an option outside its range";
        case placement_errc::too_large: return "too many points";
    }
    return "unknown placement error";
}

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The same on every machine, whatever hash the keys have.
constexpr std::uint64_t hash_of_name(std::string_view name, std::uint64_t seed) noexcept {
    return stable_hash(name.data(), name.size(), seed);
}

/// The nodes by name.
[[nodiscard]] inline expected<node_table<node>, placement_errc> sorted(std::vector<node> nodes) {
    if (nodes.empty()) return unexpected(placement_errc::no_nodes);
    if (nodes.size() > std::numeric_limits<std::uint32_t>::max())
        return unexpected(placement_errc::too_large);
    std::ranges::sort(nodes, {}, &node::name);
    if (nodes.front().name.empty()) return unexpected(placement_errc::invalid_name);
    if (std::ranges::adjacent_find(nodes, {}, &node::name) != nodes.end())
        return unexpected(placement_errc::duplicate_name);
    double least = nodes.front().weight, most = least;
    for (const node& n : nodes) {
        // Within these, no quotient of weights and draws is 0 or infinite.
        if (!(n.weight >= 1e-100 && n.weight <= 1e100))
            return unexpected(placement_errc::invalid_weight);
        least = std::min(least, n.weight);
        most = std::max(most, n.weight);
    }
    if (!(most <= 1e6 * least)) return unexpected(placement_errc::invalid_weight);
    std::vector<node_index> indexes;
    indexes.reserve(nodes.size());
    for (std::uint32_t n = 0; n < nodes.size(); ++n) indexes.emplace_back(nodes[n].name, n);
    return node_table(std::move(indexes), std::move(nodes));
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement

template <>
struct coterie::detail::printer<coterie::placement::node> {
    static void write(auto& out, const placement::node& x) {
        out(x.name, " (weight ", x.weight);
        if (!x.zone.empty()) out(", zone ", x.zone);
        if (!x.rack.empty()) out(", rack ", x.rack);
        out(")");
    }
};
