// SPDX-License-Identifier: BSL-1.0
#pragma once

// The nodes of a fingerprint_tree, and where they live.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/replication/fingerprint.hpp>
#include <coterie/replication/item_position.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Nodes by number. They stay where they are in memory.
template <class Node>
class node_pool {
public:
    [[nodiscard]] Node& operator[](std::uint32_t n) noexcept {
        return chunks_[n / chunk][n % chunk];
    }
    [[nodiscard]] const Node& operator[](std::uint32_t n) const noexcept {
        return chunks_[n / chunk][n % chunk];
    }
    std::uint32_t add() {
        if (free_.empty()) {
            const auto first = static_cast<std::uint32_t>(chunks_.size() * chunk);
            chunks_.emplace_back(chunk);
            for (std::uint32_t i = chunk; i > 0; --i) free_.push_back(first + i - 1);
        }
        const std::uint32_t n = free_.back();
        free_.pop_back();
        return n;
    }
    void remove(std::uint32_t n) {
        (*this)[n].size = 0;
        free_.push_back(n);
    }
    void clear() noexcept {
        chunks_.clear();
        free_.clear();
    }

private:
    static constexpr std::uint32_t chunk = 16;
    std::vector<std::vector<Node>> chunks_;
    std::vector<std::uint32_t> free_;
};

inline constexpr std::size_t max_in_node = 64;

/// Puts an element before the one at `at`, of `size`.
template <class T, std::size_t N>
void put_in(std::array<T, N>& all, std::size_t size, std::size_t at, const T& x) {
    std::move_backward(all.data() + at, all.data() + size, all.data() + size + 1);
    all[at] = x;
}
template <class T, std::size_t N>
void take_out(std::array<T, N>& all, std::size_t size, std::size_t at) {
    std::move(all.data() + at + 1, all.data() + size, all.data() + at);
}
/// Copies the elements from `begin` to `end`.
template <class T, std::size_t N>
void copy_to(std::array<T, N>& to, std::size_t at, const std::array<T, N>& from, std::size_t begin,
             std::size_t end) {
    std::copy(from.data() + begin, from.data() + end, to.data() + at);
}

/// The sorted positions of a node. Tokens stand together: most searches need nothing else.
struct node_positions {
    std::array<std::uint64_t, max_in_node> tokens;
    std::array<std::uint64_t, max_in_node> hashes;

    [[nodiscard]] item_position operator[](std::size_t i) const noexcept {
        return {tokens[i], hashes[i]};
    }
    void set(std::size_t i, const item_position& p) noexcept {
        tokens[i] = p.token;
        hashes[i] = p.hash;
    }
    void insert(std::size_t size, std::size_t i, const item_position& p) noexcept {
        put_in(tokens, size, i, p.token);
        put_in(hashes, size, i, p.hash);
    }
    void erase(std::size_t size, std::size_t i) noexcept {
        take_out(tokens, size, i);
        take_out(hashes, size, i);
    }
    void copy(std::size_t at, const node_positions& from, std::size_t begin,
              std::size_t end) noexcept {
        copy_to(tokens, at, from.tokens, begin, end);
        copy_to(hashes, at, from.hashes, begin, end);
    }
    /// How many of the first `size` are before a position.
    [[nodiscard]] std::size_t count_before(std::size_t size,
                                           const item_position& p) const noexcept {
        // Without branches, so that the memory of all eighths is fetched at once.
        constexpr std::size_t part = max_in_node / 8;
        std::size_t begin = 0;
        for (std::size_t i = part; i < max_in_node; i += part)
            begin += part * (std::size_t{i <= size} & std::size_t{tokens[i - 1] < p.token});
        std::size_t count = begin;
        for (std::size_t i = begin; i < begin + part; ++i)
            count += std::size_t{i < size} & std::size_t{tokens[i] < p.token};
        while (count < size && tokens[count] == p.token && hashes[count] < p.hash) ++count;
        return count;
    }
    /// Where to divide a full node: in its middle half, between the two that differ in the highest bit.
    [[nodiscard]] std::size_t division() const noexcept {
        std::size_t best = max_in_node / 4;
        for (std::size_t i = best + 1; i <= max_in_node * 3 / 4; ++i)
            if (shared_bits((*this)[i - 1], (*this)[i]) <
                shared_bits((*this)[best - 1], (*this)[best]))
                best = i;
        return best;
    }
};

/// Items in the order of their positions.
template <std::size_t IdSize>
struct tree_leaf {
    std::size_t size = 0;
    node_positions at;
    std::array<std::array<std::byte, IdSize>, max_in_node> ids;

    [[nodiscard]] fingerprint before(std::size_t place) const noexcept {
        fingerprint f{.count = place};
        for (std::size_t i = 0; i < place; ++i) f.sum += at.hashes[i];
        return f;
    }
    [[nodiscard]] fingerprint total() const noexcept { return before(size); }
    [[nodiscard]] reconciled_item<IdSize> item(std::size_t i) const noexcept {
        return {at.tokens[i], ids[i]};
    }
    void insert(std::size_t place, const item_position& p,
                const std::array<std::byte, IdSize>& id) noexcept {
        at.insert(size, place, p);
        put_in(ids, size, place, id);
        ++size;
    }
    void erase(std::size_t place) noexcept {
        at.erase(size, place);
        take_out(ids, size, place);
        --size;
    }
    /// Moves what is from `place` on to an empty leaf. Returns: the roundest position between both.
    item_position part(std::size_t place, tree_leaf& to) noexcept {
        to.at.copy(0, at, place, size);
        copy_to(to.ids, 0, ids, place, size);
        to.size = size - place;
        size = place;
        return position_cell::of(to.at[0], shared_bits(at[place - 1], to.at[0]) + 1).first;
    }
    void append(const tree_leaf& next, const item_position& /*low*/) noexcept {
        at.copy(size, next.at, 0, next.size);
        copy_to(ids, size, next.ids, 0, next.size);
        size += next.size;
    }
};

/// Children in order, and what is before each of them and after the last.
struct tree_branch {
    std::size_t size = 0;
    node_positions at;  // nothing of a child is before; that of the first child is zero
    std::array<fingerprint, max_in_node + 1> sums;
    std::array<std::uint32_t, max_in_node> children;

    [[nodiscard]] std::size_t child_of(const item_position& p) const noexcept {
        const std::size_t before = at.count_before(size, p);
        return before < size && at[before] == p ? before : before - 1;
    }
    /// Has the memory fetched that a search reads first.
    void prefetch() const noexcept {
        for (std::size_t i = 0; i < max_in_node; i += 8) coterie::detail::prefetch(&at.tokens[i]);
        coterie::detail::prefetch(&sums[max_in_node * 3 / 8]);
    }
    [[nodiscard]] fingerprint total() const noexcept { return sums[size]; }
    void change(std::size_t child, const fingerprint& by) noexcept {
        for (std::size_t i = child + 1; i <= size; ++i) sums[i] += by;
    }
    /// Makes this the branch of one child.
    void begin(std::uint32_t child, const fingerprint& of) noexcept {
        size = 1;
        at.set(0, {});
        children[0] = child;
        sums[0] = {};
        sums[1] = of;
    }
    /// Adds a child that was parted from another one.
    void insert_after(std::size_t child, const item_position& low, const fingerprint& of,
                      std::uint32_t node) noexcept {
        at.insert(size, child + 1, low);
        put_in(children, size, child + 1, node);
        put_in(sums, size + 1, child + 1, sums[child + 1] - of);
        ++size;
    }
    /// Removes a child. What it had belongs to the one before it, or to nobody.
    void remove(std::size_t child) noexcept {
        take_out(children, size, child);
        take_out(sums, size + 1, child);
        at.erase(size, child);
        at.set(0, {});
        --size;
    }
    item_position part(std::size_t place, tree_branch& to) noexcept {
        const item_position low = at[place];
        to.at.copy(0, at, place, size);
        to.at.set(0, {});
        copy_to(to.children, 0, children, place, size);
        for (std::size_t i = place; i <= size; ++i) to.sums[i - place] = sums[i] - sums[place];
        to.size = size - place;
        size = place;
        return low;
    }
    void append(const tree_branch& next, const item_position& low) noexcept {
        at.copy(size, next.at, 0, next.size);
        at.set(size, low);
        copy_to(children, size, next.children, 0, next.size);
        const fingerprint before = total();
        for (std::size_t i = 0; i <= next.size; ++i) (sums[size + i] = next.sums[i]) += before;
        size += next.size;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
