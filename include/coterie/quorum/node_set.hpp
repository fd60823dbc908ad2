// SPDX-License-Identifier: BSL-1.0
#pragma once

// A set of up to 64 nodes, by number, in one word. It holds the nodes that have answered or failed, a quorum, or one
// side of a partition.
//
//   quorum::node_set up = quorum::node_set::below(5);
//   up.erase(3);
//   for (unsigned node : up) ...              // 0, 1, 2, 4

#include <bit>
#include <cstddef>
#include <cstdint>
#include <initializer_list>

#include <coterie/core/assert.hpp>
#include <coterie/core/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// A set of nodes with the numbers 0 to 63.
///
/// A regular type. Every operation takes a few instructions.
class node_set {
public:
    /// The largest number of nodes.
    static constexpr unsigned max_nodes = 64;

    class iterator;
    using const_iterator = iterator;
    using value_type = unsigned;

    /// Makes an empty set.
    constexpr node_set() noexcept = default;

    /// Refuses a number, which could mean one node, a count or a mask.
    // clang-format off: compilers quote this line in their error
    explicit node_set(std::uint64_t) = delete;  // Write node_set::of({3}), node_set::below(3) or node_set::from_word(mask).
    // clang-format on

    /// Returns the set of the bits of `word` that are set.
    [[nodiscard]] static constexpr node_set from_word(std::uint64_t word) noexcept {
        node_set set;
        set.word_ = word;
        return set;
    }

    /// Returns the nodes 0 to n - 1. Requires: n <= 64.
    [[nodiscard]] static constexpr node_set below(unsigned n) {
        COTERIE_ASSERT(n <= max_nodes);
        return n == 0 ? node_set() : from_word(~std::uint64_t{0} >> (max_nodes - n));
    }

    /// Returns the nodes with these numbers: `node_set::of({1, 2, 3})`. Requires: each is below 64.
    [[nodiscard]] static constexpr node_set of(std::initializer_list<unsigned> nodes) {
        node_set set;
        for (const unsigned node : nodes) set.insert(node);
        return set;
    }

    /// Returns the members as bits. Node 0 is the least significant bit.
    [[nodiscard]] constexpr std::uint64_t word() const noexcept { return word_; }

    /// Returns whether a node is in the set. Numbers from 64 up never are.
    [[nodiscard]] constexpr bool contains(unsigned node) const noexcept {
        return node < max_nodes && (word_ >> node & 1) != 0;
    }

    /// Adds a node. Requires: node < 64.
    constexpr void insert(unsigned node) {
        COTERIE_ASSERT(node < max_nodes);
        word_ |= std::uint64_t{1} << node;
    }

    /// Removes a node, if it is in the set.
    constexpr void erase(unsigned node) noexcept {
        if (contains(node)) word_ ^= std::uint64_t{1} << node;
    }

    /// Returns the number of members.
    [[nodiscard]] constexpr unsigned size() const noexcept {
        return static_cast<unsigned>(std::popcount(word_));
    }
    [[nodiscard]] constexpr bool empty() const noexcept { return word_ == 0; }

    /// Returns whether the other set has all members of this one.
    [[nodiscard]] constexpr bool is_subset_of(node_set other) const noexcept {
        return (word_ & ~other.word_) == 0;
    }

    /// Returns an iterator over the members in ascending order.
    [[nodiscard]] constexpr iterator begin() const noexcept;
    /// \copydoc begin
    [[nodiscard]] constexpr iterator end() const noexcept;

    /// Returns the nodes in either set (|), in both (&), or only in the first (-).
    friend constexpr node_set operator|(node_set a, node_set b) noexcept {
        return from_word(a.word_ | b.word_);
    }
    friend constexpr node_set operator&(node_set a, node_set b) noexcept {
        return from_word(a.word_ & b.word_);
    }
    friend constexpr node_set operator-(node_set a, node_set b) noexcept {
        return from_word(a.word_ & ~b.word_);
    }

    friend constexpr bool operator==(node_set, node_set) noexcept = default;

    /// Appends "{0, 2, 5}".
    template <class Out>
    constexpr void append_to(Out& out) const;

private:
    std::uint64_t word_ = 0;
};

/// Goes through the members of a set in ascending order.
class node_set::iterator {
public:
    using value_type = unsigned;
    using difference_type = std::ptrdiff_t;

    constexpr iterator() noexcept = default;

    /// Makes an iterator that goes through the members of `rest`.
    constexpr explicit iterator(std::uint64_t rest) noexcept : rest_(rest) {}

    /// Returns the present member. Requires: not the end.
    constexpr unsigned operator*() const noexcept {
        return static_cast<unsigned>(std::countr_zero(rest_));
    }
    constexpr iterator& operator++() noexcept {
        rest_ &= rest_ - 1;
        return *this;
    }
    constexpr iterator operator++(int) noexcept {
        const iterator before = *this;
        ++*this;
        return before;
    }

    friend constexpr bool operator==(iterator, iterator) noexcept = default;

private:
    std::uint64_t rest_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

constexpr node_set::iterator node_set::begin() const noexcept { return iterator(word_); }
constexpr node_set::iterator node_set::end() const noexcept { return iterator(); }

template <class Out>
constexpr void node_set::append_to(Out& out) const {
    out.push_back('{');
    const char* separator = "";
    for (const unsigned node : *this) {
        out.append(separator);
        coterie::detail::append_decimal(out, node);
        separator = ", ";
    }
    out.push_back('}');
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
