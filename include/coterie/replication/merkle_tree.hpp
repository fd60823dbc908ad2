// SPDX-License-Identifier: BSL-1.0
#pragma once

// A hash tree over ranges of tokens: 2^depth leaves of the same width, and above them one number for each pair.
//
//   replication::merkle_tree<32> tree(cluster_secret, 10);
//   tree.insert({.token = hash64(key), .id = digest_of(key, version)});       // with each put; erase(old version)
//   send(tree.hashes());                                                      // or the first levels of it
//   for (const auto& r : tree.differing(theirs).value()) compare_keys(r.first, r.last);
//
// It keeps no items, so it has the same size for any number of them: 16 bytes a leaf. Use it for data that is only on
// disk, or if the other side has such a tree. It names ranges, and all keys of these must then be compared. Otherwise
// take range_reconciler, which names the items and sends fewer bytes.
//
// Nodes are sums of keyed hashes and not hashes of hashes: so an update needs no other leaf.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/replication/item_position.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A range of tokens, with its first and its last one.
struct token_range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;

    friend constexpr bool operator==(const token_range&, const token_range&) = default;
};

/// A hash tree that tells in which ranges of tokens two replicas differ. A regular type. Thread safety: as of a vector.
template <std::size_t IdSize = 32>
class merkle_tree {
public:
    using item = reconciled_item<IdSize>;

    /// Makes an empty tree. The secret must be the same on all replicas, and unknown to clients. Requires: depth <= 30.
    explicit merkle_tree(const hash_key& secret, unsigned depth = 10)
        : secret_(secret), depth_(depth) {
        COTERIE_ASSERT(depth <= 30);
        hashes_.resize(level_begin(depth + 1));
    }

    /// Adds an item. Requires: it is not in the tree, which cannot check this. Complexity: linear in the depth.
    void insert(const item& x) noexcept { add(x.token, position_of(secret_, x).hash); }
    /// Removes an item. Requires: it is in the tree. Complexity: linear in the depth.
    void erase(const item& x) noexcept { add(x.token, 0 - position_of(secret_, x).hash); }

    /// Returns all nodes, level by level: the root, its two children, their four, and so on.
    [[nodiscard]] const std::vector<std::uint64_t>& hashes() const noexcept { return hashes_; }

    /// Returns the ranges in which another tree differs. `theirs` is its hashes(), or their first levels.
    ///
    /// The ranges are those of the last level of `theirs`, in order. The result is empty if `theirs` does not end with
    /// a level, or is deeper than this tree. Complexity: the depth, for each range.
    [[nodiscard]] std::optional<std::vector<token_range>> differing(
        std::span<const std::uint64_t> theirs) const {
        unsigned last = 0;
        while (last < depth_ && level_begin(last + 1) < theirs.size()) ++last;
        if (theirs.size() != level_begin(last + 1)) return std::nullopt;
        std::vector<token_range> ranges;
        add_differing(theirs, 0, 0, last, ranges);
        return ranges;
    }

    friend bool operator==(const merkle_tree&, const merkle_tree&) = default;

private:
    [[nodiscard]] static constexpr std::size_t level_begin(unsigned level) noexcept {
        return (std::size_t{1} << level) - 1;
    }
    void add(std::uint64_t token, std::uint64_t hash) noexcept {
        hashes_[0] += hash;
        for (unsigned level = 1; level <= depth_; ++level)
            hashes_[level_begin(level) + static_cast<std::size_t>(token >> (64 - level))] += hash;
    }
    void add_differing(std::span<const std::uint64_t> theirs, unsigned level, std::size_t place,
                       unsigned last, std::vector<token_range>& ranges) const {
        const std::size_t node = level_begin(level) + place;
        if (theirs[node] == hashes_[node]) return;
        if (level < last) {
            add_differing(theirs, level + 1, 2 * place, last, ranges);
            add_differing(theirs, level + 1, 2 * place + 1, last, ranges);
            return;
        }
        const std::uint64_t first = level == 0 ? 0 : std::uint64_t{place} << (64 - level);
        ranges.push_back({first, first + (~std::uint64_t{0} >> level)});
    }

    hash_key secret_;
    unsigned depth_;
    std::vector<std::uint64_t> hashes_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
