// SPDX-License-Identifier: BSL-1.0
#pragma once

// Where a search for a linearization has been: places on the line of calls and returns, with the state there and
// the open operations that had taken effect. For the library's own headers.
//
// Of two that differ in operations of unknown outcome alone, the one in which fewer of these have taken effect
// can do all that the other can: they may still happen, or never. So a configuration is known if one with a
// subset of them is. Those that differ in nothing else are one group. They are the leaves of a binary tree, which
// parts them by one operation at each node: for a configuration without that operation, half of them are out.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <coterie/check/detail/held_bytes.hpp>
#include <coterie/check/detail/timeline.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// A set of configurations. Requires: fewer than 2^31.
///
/// Memory: 16 bytes each with up to 64 slots, 8 more for every other 64; 12 more for each one of a group after the
/// first, and 8 to 16 a group.
class configurations {
public:
    explicit configurations(const timeline& line)
        : returning_(line.slot_count() / 64 + 1),
          stride_(1 + returning_.size()),
          groups_(64, none) {
        for (std::size_t slot = 0; slot < line.returning(); ++slot)
            returning_[slot / 64] |= std::uint64_t{1} << slot % 64;
    }

    /// Adds one. Returns: false if it was known. Complexity: constant if it is the first of its group. Else it is less
    /// than linear in the group in the mean, and linear at the worst.
    bool insert(index position, index state, std::span<const std::uint64_t> taken) {
        const std::uint64_t where = std::uint64_t{position} << 32 | state;
        index& group = groups_[place_of(where, taken.data())];
        if (group != none && covers(group, taken.data())) return false;
        const index leaf = 2 * static_cast<index>(size());
        words_.push_back(where);
        words_.insert(words_.end(), taken.begin(), taken.end());
        if (group != none) {
            join(group, leaf);
        } else {
            group = leaf;
            if (++group_count_ > groups_.size() / 2) grow();
        }
        return true;
    }

    void clear() {
        words_.clear();
        forks_.clear();
        groups_.assign(64, none);
        group_count_ = 0;
    }

    [[nodiscard]] std::size_t size() const noexcept { return words_.size() / stride_; }

    /// Bytes that it holds, while it takes one more.
    [[nodiscard]] std::size_t bytes() const noexcept {
        const std::size_t more_groups =
            2 * (group_count_ + 1) > groups_.size() ? groups_.size() : 0;
        return bytes_to_grow(words_, stride_) + bytes_to_grow(forks_) + bytes_to_grow(waiting_) +
               bytes_to_grow(groups_, more_groups);
    }

private:
    /// Where a tree parts: those without the operation of a slot, and those with it. Each is a node: 2 i is
    /// configuration i, and 2 i + 1 is fork i.
    struct fork {
        index slot;
        index sides[2];
    };

    [[nodiscard]] static bool is_fork(index node) noexcept { return node % 2 != 0; }
    /// The slots of a leaf.
    [[nodiscard]] const std::uint64_t* taken_of(index leaf) const noexcept {
        return &words_[leaf / 2 * stride_ + 1];
    }
    [[nodiscard]] static bool contains(const std::uint64_t* taken, index slot) noexcept {
        return (taken[slot / 64] >> slot % 64 & 1) != 0;
    }

    /// Whether a configuration of the group has a subset of these slots.
    [[nodiscard]] bool covers(index group, const std::uint64_t* taken) {
        waiting_.assign(1, group);
        while (!waiting_.empty()) {
            index node = waiting_.back();
            waiting_.pop_back();
            while (is_fork(node)) {
                const fork& f = forks_[node / 2];
                const bool has = contains(taken, f.slot);
                if (has) waiting_.push_back(f.sides[0]);
                node = f.sides[has ? 1 : 0];
            }
            if (is_subset(taken_of(node), taken)) return true;
        }
        return false;
    }

    [[nodiscard]] bool is_subset(const std::uint64_t* some,
                                 const std::uint64_t* all) const noexcept {
        for (std::size_t w = 0; w < returning_.size(); ++w)
            if ((some[w] & ~all[w]) != 0) return false;
        return true;
    }

    /// Adds a leaf to a group: where it first differs from the leaf that its slots lead to.
    void join(index& group, index leaf) {
        const std::uint64_t* const taken = taken_of(leaf);
        index closest = group;
        while (is_fork(closest)) closest = next(closest, taken);
        std::size_t w = 0;
        while (taken_of(closest)[w] == taken[w]) ++w;
        const auto slot = static_cast<index>(64 * w) +
                          static_cast<index>(std::countr_zero(taken_of(closest)[w] ^ taken[w]));
        index* at = &group;
        while (is_fork(*at) && forks_[*at / 2].slot < slot) at = &next(*at, taken);
        const bool has_it = contains(taken, slot);
        const fork f{slot, {has_it ? *at : leaf, has_it ? leaf : *at}};
        *at = 2 * static_cast<index>(forks_.size()) + 1;
        forks_.push_back(f);
    }

    /// The side of a fork on which these slots are.
    [[nodiscard]] index& next(index node, const std::uint64_t* taken) noexcept {
        fork& f = forks_[node / 2];
        return f.sides[contains(taken, f.slot) ? 1 : 0];
    }

    /// The place of the group of a configuration, or the one that is free for it.
    [[nodiscard]] std::size_t place_of(std::uint64_t where,
                                       const std::uint64_t* taken) const noexcept {
        std::uint64_t hash = coterie::detail::mix64(where);
        for (std::size_t w = 0; w < returning_.size(); ++w)
            hash = coterie::detail::mix64(hash ^ (taken[w] & returning_[w]));
        auto at = static_cast<std::size_t>(hash & (groups_.size() - 1));
        while (groups_[at] != none && !is_of(groups_[at], where, taken))
            at = (at + 1) & (groups_.size() - 1);
        return at;
    }

    [[nodiscard]] bool is_of(index group, std::uint64_t where,
                             const std::uint64_t* taken) const noexcept {
        const index leaf = leaf_of(group);
        if (taken_of(leaf)[-1] != where) return false;
        for (std::size_t w = 0; w < returning_.size(); ++w)
            if (((taken_of(leaf)[w] ^ taken[w]) & returning_[w]) != 0) return false;
        return true;
    }

    /// Any leaf of a group.
    [[nodiscard]] index leaf_of(index group) const noexcept {
        while (is_fork(group)) group = forks_[group / 2].sides[0];
        return group;
    }

    void grow() {
        std::vector<index> old(2 * groups_.size(), none);
        old.swap(groups_);
        for (const index group : old) {
            if (group == none) continue;
            const std::uint64_t* const taken = taken_of(leaf_of(group));
            groups_[place_of(taken[-1], taken)] = group;
        }
    }

    std::vector<std::uint64_t> returning_;  // the slots of operations that return
    std::size_t stride_;
    std::vector<std::uint64_t> words_;  // of each: position and state, then the slots
    std::vector<fork> forks_;
    std::vector<index> groups_;  // the root of each group, by a hash; a power of two of places
    std::size_t group_count_ = 0;
    std::vector<index> waiting_;  // sides that covers() has still to look at
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
