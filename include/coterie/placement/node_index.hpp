// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a lookup returns: the index of a node, or a list of them. And the tables that such an index fits.

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// Names a node: `ring.nodes()[index]`. It stands for the node's name, so it fits each ring or table that has this node.
///
/// It is no number and has no order, because a node's position changes when others join or leave.
class node_index {
public:
    /// Names no node.
    constexpr node_index() = default;
    /// Names a node that has this position in `nodes()`.
    constexpr node_index(std::string_view name, std::uint32_t sorted_position) noexcept
        : name_hash_(key_token(name).value()), sorted_position_(sorted_position) {}

    /// Returns the position in `nodes()` of the ring or table that has returned this index.
    [[nodiscard]] constexpr std::uint32_t sorted_position() const noexcept {
        return sorted_position_;
    }

    /// Compares the names, by a hash of 64 bits. A ring cannot tell more, since it derives a node's points from such a hash.
    friend constexpr bool operator==(node_index a, node_index b) noexcept {
        return a.name_hash_ == b.name_hash_;
    }

    // clang-format off: compilers quote these lines in their errors
    /// Refuses the use as a position in another list.
    // NOLINTNEXTLINE(google-explicit-constructor): to be found in place of a conversion
    operator std::size_t() const = delete;  // An index fits only nodes(), which is sorted: find your own entry by ring.nodes()[index].name.
    /// Refuses a set, a map and a sort, which would mix up the nodes of two rings.
    friend std::strong_ordering operator<=>(node_index, node_index) = delete;  // Order by ring.nodes()[index].name, or use an unordered container.
    // clang-format on

private:
    friend class node_list;
    friend struct std::hash<node_index>;

    std::uint64_t name_hash_ = 0;
    std::uint32_t sorted_position_ = 0;
};

/// A list of nodes that a ring or table holds. Like a span, it and its iterators are valid as long as that one is.
class node_list {
public:
    /// A random-access iterator.
    class iterator;

    node_list() = default;
    /// Selects those of `all` that have these positions.
    node_list(std::span<const node_index> all, std::span<const std::uint32_t> positions) noexcept
        : all_(all.data()), positions_(positions) {}

    /// Returns an iterator over the nodes, in the order of the list.
    [[nodiscard]] iterator begin() const noexcept;
    [[nodiscard]] iterator end() const noexcept;
    /// Returns the number of nodes.
    [[nodiscard]] std::size_t size() const noexcept { return positions_.size(); }
    [[nodiscard]] bool empty() const noexcept { return positions_.empty(); }
    /// Returns the first node. Requires: there is one.
    [[nodiscard]] const node_index& front() const noexcept { return all_[positions_.front()]; }
    /// Returns the last node. Requires: there is one.
    [[nodiscard]] const node_index& back() const noexcept { return all_[positions_.back()]; }
    /// Returns a node. Requires: i < size().
    [[nodiscard]] node_index operator[](std::size_t i) const noexcept {
        node_index index = all_[positions_[i]];
        // It has this position already. But now the caller's next read need not wait for that of the index.
        index.sorted_position_ = positions_[i];
        return index;
    }
    /// Returns the first nodes. Requires: count <= size().
    [[nodiscard]] node_list first(std::size_t count) const noexcept {
        node_list shorter = *this;
        shorter.positions_ = positions_.first(count);
        return shorter;
    }

    /// Returns a copy, which can outlive the ring.
    operator std::vector<node_index>() const;  // NOLINT(google-explicit-constructor)

private:
    const node_index* all_ = nullptr;
    // A ring has many lists, so it stores only positions. They take a quarter of the memory of indexes.
    std::span<const std::uint32_t> positions_;
};

/// A value for each node, in the order of their names. Unlike a vector, it takes a `node_index`.
template <class T>
class node_table {
public:
    using value_type = T;
    using const_iterator = typename std::vector<T>::const_iterator;

    node_table() = default;
    /// Takes the `indexes()` of another table, and a value for each.
    node_table(std::vector<node_index> indexes, std::vector<T> values) noexcept
        : indexes_(std::move(indexes)), values_(std::move(values)) {
        COTERIE_ASSERT(indexes_.size() == values_.size());
    }

    /// Returns the value of a node. Requires: contains(n).
    ///
    /// Complexity: constant; linear if the index is of a ring in which the node has another position.
    [[nodiscard]] const T& operator[](node_index n) const noexcept {
        return values_[position_of(n)];
    }
    /// \copydoc operator[]
    [[nodiscard]] T& operator[](node_index n) noexcept { return values_[position_of(n)]; }
    /// Returns the value at a position. Requires: sorted_position < size().
    [[nodiscard]] const T& operator[](std::size_t sorted_position) const noexcept {
        return values_[sorted_position];
    }

    /// Returns true if the table has this node. One of another ring may have left, or not yet joined.
    [[nodiscard]] bool contains(node_index n) const noexcept {
        return is_in_place(n) || std::ranges::find(indexes_, n) != indexes_.end();
    }
    /// Returns the index of each node.
    [[nodiscard]] const std::vector<node_index>& indexes() const noexcept { return indexes_; }

    /// Returns the number of nodes.
    [[nodiscard]] std::size_t size() const noexcept { return values_.size(); }
    [[nodiscard]] bool empty() const noexcept { return values_.empty(); }
    [[nodiscard]] const_iterator begin() const noexcept { return values_.begin(); }
    [[nodiscard]] const_iterator end() const noexcept { return values_.end(); }

    /// Returns the values as a vector, whose copy can become the nodes of another ring.
    operator const std::vector<T>&() const noexcept {  // NOLINT(google-explicit-constructor)
        return values_;
    }

    friend bool operator==(const node_table&, const node_table&) = default;

private:
    [[nodiscard]] bool is_in_place(node_index n) const noexcept {
        return n.sorted_position() < indexes_.size() && indexes_[n.sorted_position()] == n;
    }
    [[nodiscard]] std::size_t position_of(node_index n) const noexcept {
        return is_in_place(n) ? n.sorted_position() : search(n);
    }
    [[nodiscard, gnu::cold, gnu::noinline]] std::size_t search(node_index n) const noexcept {
        const auto found = std::ranges::find(indexes_, n);
        COTERIE_ASSERT(found != indexes_.end() &&
                       "this ring lacks the node: ask nodes().contains(index) first");
        return static_cast<std::size_t>(found - indexes_.begin());
    }

    std::vector<node_index> indexes_;
    std::vector<T> values_;
};

// --- details ---------------------------------------------------------------------------------------

// That of std::views::transform would dangle once the list is gone, as in `ring.replicas(token).begin()`.
class node_list::iterator {
public:
    using iterator_category = std::random_access_iterator_tag;
    using value_type = node_index;
    using difference_type = std::ptrdiff_t;
    using pointer = const node_index*;
    using reference = const node_index&;

    iterator() = default;
    iterator(const node_index* all, const std::uint32_t* at) noexcept : at_(at), all_(all) {}

    reference operator*() const noexcept { return all_[*at_]; }
    pointer operator->() const noexcept { return &**this; }
    reference operator[](difference_type n) const noexcept { return *(*this + n); }

    iterator& operator+=(difference_type n) noexcept {
        at_ += n;
        return *this;
    }
    iterator& operator-=(difference_type n) noexcept { return *this += -n; }
    iterator& operator++() noexcept { return *this += 1; }
    iterator& operator--() noexcept { return *this -= 1; }
    iterator operator++(int) noexcept { return std::exchange(*this, *this + 1); }
    iterator operator--(int) noexcept { return std::exchange(*this, *this - 1); }

    friend iterator operator+(iterator i, difference_type n) noexcept { return i += n; }
    friend iterator operator+(difference_type n, iterator i) noexcept { return i += n; }
    friend iterator operator-(iterator i, difference_type n) noexcept { return i -= n; }
    friend difference_type operator-(iterator a, iterator b) noexcept { return a.at_ - b.at_; }
    friend bool operator==(iterator a, iterator b) noexcept { return a.at_ == b.at_; }
    friend std::strong_ordering operator<=>(iterator a, iterator b) noexcept {
        return a.at_ <=> b.at_;
    }

private:
    const std::uint32_t* at_ = nullptr;
    const node_index* all_ = nullptr;
};

inline node_list::iterator node_list::begin() const noexcept { return {all_, positions_.data()}; }
inline node_list::iterator node_list::end() const noexcept {
    return {all_, positions_.data() + positions_.size()};
}
inline node_list::operator std::vector<node_index>() const { return {begin(), end()}; }

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement

template <>
// NOLINTNEXTLINE(misc-include-cleaner): <span> has it, at a fraction of the cost of <ranges>
inline constexpr bool std::ranges::enable_borrowed_range<coterie::placement::node_list> = true;

template <>
struct coterie::detail::printer<coterie::placement::node_index> {
    static void write(auto& out, placement::node_index x) { out(x.sorted_position()); }
};

template <>
struct coterie::detail::printer<coterie::placement::node_list>
    : printed_as_range<printed_shape::list> {};

template <class T>
struct coterie::detail::printer<coterie::placement::node_table<T>>
    : printed_as_range<printed_shape::list> {};

template <>
struct std::hash<coterie::placement::node_index> {
    constexpr std::size_t operator()(coterie::placement::node_index x) const noexcept {
        return static_cast<std::size_t>(x.name_hash_);
    }
};
