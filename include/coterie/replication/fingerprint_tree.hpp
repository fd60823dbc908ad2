// SPDX-License-Identifier: BSL-1.0
#pragma once

// A set of items that knows the number of items in any range, and a fingerprint of them. Two replicas compare these
// before they send each other items (replication/range_reconciler.hpp).
//
//   replication::fingerprint_tree<32> items(cluster_secret);
//   items.insert({.token = hash64(key), .id = digest_of(key, version)});
//   items.summary(first_token, last_token);                       // {count, sum}
//
// The fingerprint is the sum of the items' keyed hashes, modulo 2^64. Two different sets have the same sum by chance
// once in 2^64 comparisons. Somebody who knows the secret can make such sets. Clients who only choose keys and values
// cannot.
//
// It is a B+ tree. Each node knows the sums of everything before each of its children. A full leaf is divided where the
// positions of its halves differ in the highest bit. So a range with round limits ends between two nodes, and needs no
// leaf.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <coterie/core/assert.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/replication/detail/reconciliation/tree_nodes.hpp>
#include <coterie/replication/fingerprint.hpp>
#include <coterie/replication/item_position.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// An ordered set of items that knows the fingerprint of any range. A regular type, but without ==.
///
/// Complexity: logarithmic, if nothing else is said. Memory: 1.4 to 2.1 times that of the items and of 8 bytes for
/// each. Thread safety: as of a vector.
template <std::size_t IdSize = 32>
class fingerprint_tree {
public:
    using item = reconciled_item<IdSize>;

    /// Makes an empty set. The secret must be the same on all replicas, and unknown to clients.
    explicit fingerprint_tree(const hash_key& secret) : secret_(secret) { clear(); }

    /// Adds an item. Returns: whether it is new.
    bool insert(const item& x);
    /// Removes an item. Returns: whether it was there.
    bool erase(const item& x);
    /// Removes all items.
    void clear();

    /// Returns whether an item is in the set.
    [[nodiscard]] bool contains(const item& x) const noexcept;
    /// Returns the number of items.
    [[nodiscard]] std::uint64_t size() const noexcept { return total_.count; }
    /// Returns the fingerprint of all items.
    [[nodiscard]] const fingerprint& total() const noexcept { return total_; }
    /// Returns the fingerprint of the items with tokens from `first` to `last`.
    [[nodiscard]] fingerprint summary(std::uint64_t first, std::uint64_t last) const noexcept {
        if (first > last) return {};
        return (last == ~std::uint64_t{0} ? total_ : before({last + 1, 0})) - before({first, 0});
    }
    /// The place where a search has ended. It is valid until the tree changes.
    class finger;
    /// Returns the fingerprint of all items before a position.
    [[nodiscard]] fingerprint before(const item_position& p) const noexcept {
        finger f;
        return before(p, f);
    }
    /// Returns the same, but searches from where the last search has ended. Complexity: constant for the next position
    /// of many in order.
    [[nodiscard]] fingerprint before(const item_position& p, finger& f) const noexcept;

    /// Returns the item that has `rank` others before it. Requires: rank < size().
    [[nodiscard]] item select(std::uint64_t rank) const noexcept;

    /// Calls `f(const item_position&, const item&)` for all items between two positions, in order, until it returns
    /// false. Requires: f does not change the tree.
    template <std::predicate<const item_position&, const item&> F>
    void for_each(const item_position& first, const item_position& last, F&& f) const {
        if (first <= last) visit(root_, height_, first, last, f);
    }

    /// Returns the position of an item, whether it is in the set or not.
    [[nodiscard]] item_position position_of(const item& x) const noexcept {
        return replication::position_of(secret_, x);
    }
    /// Returns the secret of the set.
    [[nodiscard]] const hash_key& secret() const noexcept { return secret_; }

private:
    using leaf = detail::tree_leaf<IdSize>;
    using branch = detail::tree_branch;
    /// A node that was parted from the one before it.
    struct parted {
        item_position low;
        fingerprint of;
        std::uint32_t node;
    };

    [[nodiscard]] static std::size_t place_in(const leaf& l, const item_position& p) noexcept {
        return l.at.count_before(l.size, p);
    }
    template <class Node>
    std::optional<parted> part_if_full(detail::node_pool<Node>& pool, std::uint32_t node);
    bool add(std::uint32_t node, unsigned level, const item_position& p, const item& x,
             std::optional<parted>& right);
    bool remove(std::uint32_t node, unsigned level, const item_position& p, const item& x);
    template <class Node>
    void mend(detail::node_pool<Node>& pool, branch& parent, std::size_t slot);
    template <class F>
    bool visit(std::uint32_t node, unsigned level, const item_position& first,
               const item_position& last, F& f) const;

    hash_key secret_;
    detail::node_pool<leaf> leaves_;
    detail::node_pool<branch> branches_;
    fingerprint total_;
    std::uint32_t root_ = 0;
    unsigned height_ = 0;  // 0: the root is a leaf
};

// --- details ---------------------------------------------------------------------------------------

template <std::size_t IdSize>
void fingerprint_tree<IdSize>::clear() {
    leaves_.clear();
    branches_.clear();
    total_ = {};
    height_ = 0;
    root_ = leaves_.add();
}

/// A branch above leaves, and which positions are in it.
template <std::size_t IdSize>
class fingerprint_tree<IdSize>::finger {
    friend fingerprint_tree;
    static constexpr std::size_t unknown = ~std::size_t{0};

    const branch* node_ = nullptr;
    std::size_t child_ = unknown;  // the last one that was looked at
    item_position begin_;
    item_position end_;  // not in it
    fingerprint before_;
};

template <std::size_t IdSize>
fingerprint fingerprint_tree<IdSize>::before(const item_position& p, finger& f) const noexcept {
    if (height_ == 0) return leaves_[root_].before(place_in(leaves_[root_], p));
    if (f.node_ == nullptr || p < f.begin_ || !(p < f.end_)) {
        f = {};
        f.end_ = {~std::uint64_t{0}, ~std::uint64_t{0}};
        f.node_ = &branches_[root_];
        for (unsigned level = height_; level > 1; --level) {
            const std::size_t child = f.node_->child_of(p);
            if (child > 0) f.begin_ = f.node_->at[child];
            if (child + 1 < f.node_->size) f.end_ = f.node_->at[child + 1];
            f.before_ += f.node_->sums[child];
            if (level == 2 && child + 1 < f.node_->size)
                branches_[f.node_->children[child + 1]]
                    .prefetch();  // the next position may be there
            f.node_ = &branches_[f.node_->children[child]];
        }
    }
    if (p == f.begin_) return f.before_;  // without a look at the branch
    const branch& b = *f.node_;
    const auto is_in = [&](std::size_t child) {
        return child < b.size && !(p < b.at[child]) && (child + 1 == b.size || p < b.at[child + 1]);
    };
    if (f.child_ != finger::unknown && !is_in(f.child_)) ++f.child_;
    if (f.child_ == finger::unknown || !is_in(f.child_)) f.child_ = b.child_of(p);
    fingerprint sum = f.before_;
    sum += b.sums[f.child_];
    if (f.child_ > 0 && p == b.at[f.child_]) return sum;
    const leaf& l = leaves_[b.children[f.child_]];
    return sum += l.before(place_in(l, p));
}

template <std::size_t IdSize>
bool fingerprint_tree<IdSize>::contains(const item& x) const noexcept {
    const item_position p = position_of(x);
    bool is_there = false;
    for_each(p, p, [&](const item_position&, const item& found) { return is_there = found == x; });
    return is_there;
}

template <std::size_t IdSize>
auto fingerprint_tree<IdSize>::select(std::uint64_t rank) const noexcept -> item {
    COTERIE_ASSERT(rank < size());
    std::uint32_t node = root_;
    for (unsigned level = height_; level > 0; --level) {
        const branch& b = branches_[node];
        std::size_t child = 0;
        while (b.sums[child + 1].count <= rank) ++child;
        rank -= b.sums[child].count;
        node = b.children[child];
    }
    return leaves_[node].item(static_cast<std::size_t>(rank));
}

template <std::size_t IdSize>
template <class F>
bool fingerprint_tree<IdSize>::visit(std::uint32_t node, unsigned level, const item_position& first,
                                     const item_position& last, F& f) const {
    if (level > 0) {
        const branch& b = branches_[node];
        for (std::size_t i = b.child_of(first); i < b.size && (i == 0 || b.at[i] <= last); ++i)
            if (!visit(b.children[i], level - 1, first, last, f)) return false;
        return true;
    }
    const leaf& l = leaves_[node];
    for (std::size_t i = place_in(l, first); i < l.size && l.at[i] <= last; ++i)
        if (!f(l.at[i], l.item(i))) return false;
    return true;
}

template <std::size_t IdSize>
bool fingerprint_tree<IdSize>::insert(const item& x) {
    const item_position p = position_of(x);
    std::optional<parted> right;
    if (!add(root_, height_, p, x, right)) return false;
    total_ += {1, p.hash};
    if (!right.has_value()) return true;
    const std::uint32_t root = branches_.add();
    branch& b = branches_[root];
    b.begin(root_, total_);
    b.insert_after(0, right->low, right->of, right->node);
    root_ = root;
    ++height_;
    return true;
}

/// Divides a node that has no room for another element.
template <std::size_t IdSize>
template <class Node>
auto fingerprint_tree<IdSize>::part_if_full(detail::node_pool<Node>& pool, std::uint32_t node)
    -> std::optional<parted> {
    if (pool[node].size < detail::max_in_node) return std::nullopt;
    const std::uint32_t right = pool.add();
    const item_position low = pool[node].part(pool[node].at.division(), pool[right]);
    return parted{low, pool[right].total(), right};
}

template <std::size_t IdSize>
bool fingerprint_tree<IdSize>::add(std::uint32_t node, unsigned level, const item_position& p,
                                   const item& x, std::optional<parted>& right) {
    if (level == 0) {
        leaf* l = &leaves_[node];
        std::size_t place = place_in(*l, p);
        if (place < l->size && l->at[place] == p) return false;
        right = part_if_full(leaves_, node);
        if (right.has_value() && p >= right->low) {
            l = &leaves_[right->node];
            place = place_in(*l, p);
            right->of += {1, p.hash};
        }
        l->insert(place, p, x.id);
        return true;
    }
    branch& b = branches_[node];
    const std::size_t child = b.child_of(p);
    std::optional<parted> grandchild;
    if (!add(b.children[child], level - 1, p, x, grandchild)) return false;
    b.change(child, {1, p.hash});
    if (!grandchild.has_value()) return true;
    b.insert_after(child, grandchild->low, grandchild->of, grandchild->node);
    right = part_if_full(branches_, node);
    return true;
}

template <std::size_t IdSize>
bool fingerprint_tree<IdSize>::erase(const item& x) {
    const item_position p = position_of(x);
    if (!remove(root_, height_, p, x)) return false;
    total_ -= {1, p.hash};
    if (total_.count == 0) clear();
    while (height_ > 0 && branches_[root_].size == 1) {
        const std::uint32_t child = branches_[root_].children[0];
        branches_.remove(root_);
        root_ = child;
        --height_;
    }
    return true;
}

template <std::size_t IdSize>
bool fingerprint_tree<IdSize>::remove(std::uint32_t node, unsigned level, const item_position& p,
                                      const item& x) {
    if (level == 0) {
        leaf& l = leaves_[node];
        const std::size_t place = place_in(l, p);
        if (place == l.size || l.item(place) != x) return false;
        l.erase(place);
        return true;
    }
    branch& b = branches_[node];
    const std::size_t child = b.child_of(p);
    if (!remove(b.children[child], level - 1, p, x)) return false;
    b.change(child, fingerprint{} - fingerprint{1, p.hash});
    if (level == 1)
        mend(leaves_, b, child);
    else
        mend(branches_, b, child);
    return true;
}

/// Removes a child that is empty, or joins one that has become small with one beside it.
template <std::size_t IdSize>
template <class Node>
void fingerprint_tree<IdSize>::mend(detail::node_pool<Node>& pool, branch& parent,
                                    std::size_t slot) {
    const std::size_t size = pool[parent.children[slot]].size;
    if (size == 0) {
        pool.remove(parent.children[slot]);
        return parent.remove(slot);
    }
    if (size > detail::max_in_node / 4) return;
    for (const std::size_t left : {slot, slot - 1}) {
        if (left >= parent.size - 1) continue;  // also where there is none before the first
        Node& l = pool[parent.children[left]];
        const std::uint32_t right = parent.children[left + 1];
        if (l.size + pool[right].size > detail::max_in_node * 3 / 4) continue;
        l.append(pool[right], parent.at[left + 1]);
        pool.remove(right);
        return parent.remove(left + 1);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
