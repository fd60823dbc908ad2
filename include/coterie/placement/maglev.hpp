// SPDX-License-Identifier: BSL-1.0
#pragma once

// Maglev hashing: a table from which a load balancer reads the node of a key. It shares keys more evenly than a ring,
// and is faster to read. But when a node comes or goes, a few keys also move between nodes that stay. So use it for
// connections and requests, not for data.
//
//   const auto table = placement::maglev::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}).value();
//   table.owner_of_key("session 17");
//
// Source: Eisenbud et al., "Maglev: A Fast and Reliable Software Network Load Balancer", NSDI 2016, section 3.4.

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// Spreads connections and requests over servers by a table. Thread safety: as of a vector.
class maglev {
public:
    /// Makes a table. Its size is the first prime number from `entries` on. About 100 entries for each node share keys
    /// to within 1 %.
    ///
    /// Errors: placement_errc; too_large, if there are more nodes than entries, or 2^31 entries.
    /// Complexity: entries * (ln(entries) + most / average weight) steps on average.
    [[nodiscard]] static expected<maglev, placement_errc> make(std::vector<node> nodes,
                                                               std::uint32_t entries = 65'537,
                                                               std::uint64_t seed = 0);

    /// Returns the nodes, sorted by name.
    [[nodiscard]] const node_table<node>& nodes() const noexcept { return nodes_; }
    /// Returns the node of each entry.
    [[nodiscard]] node_list entries() const noexcept { return {nodes_.indexes(), entries_}; }

    /// Returns the node of a key: a string, bytes or an integer.
    template <placement_key Key>
    [[nodiscard]] node_index owner_of_key(const Key& key) const noexcept {
        return owner(key_token(key));
    }
    /// Returns the node of a key with this hash.
    [[nodiscard]] node_index owner(hash_token hash) const noexcept {
        return entries()[static_cast<std::size_t>(
            coterie::detail::multiply(hash.value(), entries_.size()).high)];
    }

private:
    explicit maglev(node_table<node> nodes) : nodes_(std::move(nodes)) {}
    void fill(std::uint32_t entries, std::uint64_t seed);

    node_table<node> nodes_;
    std::vector<std::uint32_t> entries_;  // positions in nodes()
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

constexpr bool is_prime(std::uint64_t n) noexcept {
    for (std::uint64_t i = 2; i * i <= n; ++i)
        if (n % i == 0) return false;
    return n > 1;
}

}  // namespace detail

inline expected<maglev, placement_errc> maglev::make(std::vector<node> nodes, std::uint32_t entries,
                                                     std::uint64_t seed) {
    auto sorted = detail::sorted(std::move(nodes));
    if (!sorted.has_value()) return unexpected(sorted.error());
    if (sorted->size() > entries || entries >= std::uint32_t{1} << 31)
        return unexpected(placement_errc::too_large);
    while (!detail::is_prime(entries)) ++entries;
    maglev made(*std::move(sorted));
    made.fill(entries, seed);
    return made;
}

// The nodes take turns. Each takes the first entry that is free in an order of its own, which goes through all of them.
inline void maglev::fill(std::uint32_t entries, std::uint64_t seed) {
    constexpr std::uint32_t free = std::numeric_limits<std::uint32_t>::max();
    struct taker {
        std::size_t next, step;  // both below 2^31, so that their sum fits in 32 bits
        std::uint64_t weight;    // 2^52 or more for the heaviest
        std::uint64_t saved;     // from turns that were not taken
    };
    double most = 0;
    for (const node& n : nodes_) most = std::max(most, n.weight);
    // Whole numbers, so that no sum is rounded. A power of 2 as a factor is exact.
    const auto whole = [exponent = 52 - std::ilogb(most)](double weight) {
        return static_cast<std::uint64_t>(std::ldexp(weight, exponent));
    };
    const std::uint64_t turn = whole(most);
    std::vector<taker> takers;
    for (const node& n : nodes_) {
        const std::uint64_t hash = detail::hash_of_name(n.name, seed);
        // The first turn is everybody's, so that the smallest weight has an entry.
        takers.push_back(
            {.next = static_cast<std::size_t>(hash % entries),
             .step = 1 + static_cast<std::size_t>(coterie::detail::mix64(hash) % (entries - 1)),
             .weight = whole(n.weight),
             .saved = turn - whole(n.weight)});
    }
    entries_.assign(entries, free);
    for (std::uint32_t taken = 0;;) {
        for (std::uint32_t n = 0; n < nodes_.size(); ++n) {
            taker& t = takers[n];
            t.saved += t.weight;
            if (t.saved < turn) continue;
            t.saved -= turn;
            while (entries_[t.next] != free) t.next = (t.next + t.step) % entries;
            entries_[t.next] = n;
            if (++taken == entries) return;
        }
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
