// SPDX-License-Identifier: BSL-1.0
#pragma once

// Every version of a cart that is replicated as a whole. A copy of the cart for each edit would make a script
// quadratic, so the versions are persistent binary tries that share what they have in common.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

namespace examples {

/// Immutable carts whose items are numbered from 0. Reading or changing an amount is logarithmic in the items.
class cart_versions {
public:
    /// A version is the index of its root node. At the lowest level of a trie, the same type holds an amount.
    using version = std::uint64_t;
    static constexpr version empty = 0;

    explicit cart_versions(std::size_t items) : top_(std::bit_ceil(items) / 2) {}

    [[nodiscard]] std::uint64_t amount(version cart, std::size_t item) const {
        for (std::size_t bit = top_; bit != 0; bit /= 2) cart = nodes_[cart][side(item, bit)];
        return cart;
    }

    /// Returns a version with another amount of one item.
    [[nodiscard]] version with(version cart, std::size_t item, std::uint64_t count) {
        return with(cart, item, count, top_);
    }

    /// Returns a version with the larger amount of each item. It skips the parts that it has merged before.
    [[nodiscard]] version larger(version a, version b) { return larger(a, b, top_); }

private:
    using node = std::array<version, 2>;

    static std::size_t side(std::size_t item, std::size_t bit) { return (item & bit) != 0 ? 1 : 0; }

    version add(const node& n) {
        nodes_.push_back(n);
        return nodes_.size() - 1;
    }

    version with(version cart, std::size_t item, std::uint64_t count, std::size_t bit) {
        if (bit == 0) return count;
        node n = nodes_[cart];
        n[side(item, bit)] = with(n[side(item, bit)], item, count, bit / 2);
        return add(n);
    }

    version larger(version a, version b, std::size_t bit) {
        if (bit == 0 || a == b || a == empty || b == empty) return std::max(a, b);
        const std::uint64_t pair = a << 32 | b;
        if (const auto known = merged_.find(pair); known != merged_.end()) return known->second;
        const node x = nodes_[a], y = nodes_[b];
        const node n{larger(x[0], y[0], bit / 2), larger(x[1], y[1], bit / 2)};
        return merged_[pair] = n == x ? a : n == y ? b : add(n);
    }

    std::size_t top_;                  // the highest bit of an item's number
    std::vector<node> nodes_{node{}};  // The first node is the empty trie of every height.
    std::unordered_map<std::uint64_t, version> merged_;
};

}  // namespace examples
