// SPDX-License-Identifier: BSL-1.0
#pragma once

// A persistent sparse array: a copy costs constant time, and a change copies one path of a binary tree. A search keeps
// one state for each step, so large states must share what they have in common.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>  // IWYU pragma: keep (std::hash)
#include <utility>

#include <coterie/check/detail/held_bytes.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// Values by index. V: regular and hashable. Thread safety: an array and its copies belong to one thread.
template <class V>
class shared_array {
public:
    /// Returns the value at an index, or null. Complexity: logarithmic in the index.
    [[nodiscard]] const V* find(std::size_t at) const noexcept {
        const node* n = root_.to;
        for (std::size_t bit = first_bit(at); n != nullptr && bit != 0; bit /= 2)
            n = n->sides[side(at, bit)].to;
        return n != nullptr && n->value.has_value() ? &*n->value : nullptr;
    }

    /// Sets or removes the value at an index. Complexity: logarithmic in the index.
    void assign(std::size_t at, std::optional<V> value) {
        if (const V* const old = find(at)) hash_ -= hash_of(at, *old);
        if (value.has_value()) hash_ += hash_of(at, *value);
        bytes_ = 0;
        assign(root_, at, first_bit(at), value);
    }

    [[nodiscard]] std::size_t hash() const noexcept { return static_cast<std::size_t>(hash_); }
    /// Returns the bytes of the path that changed last. The rest is shared with the array before that change.
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

    friend bool operator==(const shared_array& a, const shared_array& b) {
        return a.hash_ == b.hash_ && are_equal(a.root_.to, b.root_.to);
    }

private:
    struct node;

    /// A counted pointer. With std::shared_ptr, a change of the array takes about a fifth longer.
    struct link {
        node* to = nullptr;

        link() = default;
        link(const link& other) noexcept : to(other.to) {
            if (to != nullptr) ++to->owners;
        }
        link& operator=(link other) noexcept {
            std::swap(to, other.to);
            return *this;
        }
        ~link() {
            if (to != nullptr && --to->owners == 0) delete to;
        }
    };

    struct node {
        std::optional<V> value;
        link sides[2];
        std::size_t owners = 1;
    };

    /// The bits of at + 1 below the highest one are the path from the root, as in a binary heap.
    static std::size_t first_bit(std::size_t at) noexcept { return std::bit_floor(at + 1) / 2; }
    static std::size_t side(std::size_t at, std::size_t bit) noexcept {
        return ((at + 1) & bit) != 0 ? 1 : 0;
    }

    static std::uint64_t hash_of(std::size_t at, const V& value) {
        return coterie::detail::mix64(coterie::detail::mix64(at + 1) + std::hash<V>()(value));
    }

    void assign(link& from, std::size_t at, std::size_t bit, std::optional<V>& value) {
        link fresh;
        fresh.to = from.to != nullptr ? new node(*from.to) : new node();
        node& n = *fresh.to;
        n.owners = 1;
        if (bit == 0)
            n.value = std::move(value);
        else
            assign(n.sides[side(at, bit)], at, bit / 2, value);
        bytes_ += sizeof(node) + 2 * sizeof(void*) + heap_bytes_of(n.value);
        // Empty nodes are removed, so that equal arrays have the same shape.
        const bool is_empty =
            !n.value.has_value() && n.sides[0].to == nullptr && n.sides[1].to == nullptr;
        from = is_empty ? link() : fresh;
    }

    static bool are_equal(const node* a, const node* b) {
        if (a == b || a == nullptr || b == nullptr) return a == b;
        return a->value == b->value && are_equal(a->sides[0].to, b->sides[0].to) &&
               are_equal(a->sides[1].to, b->sides[1].to);
    }

    link root_;
    std::uint64_t hash_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
