// SPDX-License-Identifier: BSL-1.0
#pragma once

// A sorted index whose copies share their memory until they change, so that a snapshot can be encoded from a copy on
// another thread. It is a B-tree of two levels. A copy takes a step for each leaf, and a write then copies one leaf of
// pointers and one item.
//
// Items are ordered by a number, such as a hash, and then by their keys. So a search rarely reads another item than
// its own. Unlike a hash table it never pauses to grow, and keys that were chosen to collide do not slow it down much.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/copy_on_write.hpp>
#include <coterie/core/detail/count_leading.hpp>

namespace kv {

/// The most keys that are fetched into the cache together.
inline constexpr std::size_t most_prefetched = 16;

template <class T>
void prefetch_all(std::span<const T> objects) {
    constexpr std::size_t cache_line = 64;
    const std::span<const std::byte> bytes = std::as_bytes(objects);
    for (std::size_t i = 0; i < bytes.size(); i += cache_line) coterie::detail::prefetch(&bytes[i]);
    coterie::detail::prefetch(bytes.data() + bytes.size());
}

/// A value whose copies share it until one of them calls `edit`.
template <class T>
class shared_value {
public:
    explicit shared_value(T&& x) : value_(std::move(x)) {}
    shared_value(const shared_value& other) noexcept : value_(other.value_.share()) {}
    shared_value(shared_value&&) noexcept = default;
    shared_value& operator=(const shared_value& other) noexcept {
        return *this = shared_value(other);
    }
    shared_value& operator=(shared_value&&) noexcept = default;
    ~shared_value() = default;

    [[nodiscard]] const T& read() const noexcept { return value_.read(); }
    [[nodiscard]] T& edit() { return value_.edit(); }

private:
    coterie::detail::copy_on_write<T> value_;
};

/// Items by rank, then by their member `key`. Thread safety: that of a value.
template <class Item>
class shared_index {
public:
    struct slot {
        std::uint64_t rank;
        shared_value<Item> item;
    };

    shared_index() = default;
    /// Requires: the keys differ.
    explicit shared_index(std::vector<slot> all) : size_(all.size()) {
        std::ranges::sort(all, [](const slot& a, const slot& b) {
            return a.rank != b.rank ? a.rank < b.rank : a.item.read().key < b.item.read().key;
        });
        for (auto first = all.begin(); first != all.end();) {
            const auto end = first + std::min(most_in_leaf / 4 * 3, all.end() - first);
            leaves_.push_back(leaf_of(first, end));
            first = end;
        }
    }

    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] bool empty() const noexcept { return leaves_.empty(); }
    /// Requires: there is an item.
    [[nodiscard]] const slot& front() const { return leaves_.front().slots.read().front(); }

    [[nodiscard]] const Item* find(std::uint64_t rank, std::string_view key) const {
        const place at = place_of(rank, key);
        if (!at.is_found) return nullptr;
        return &leaves_.begin()[at.leaf].slots.read().begin()[at.slot].item.read();
    }

    /// Fetches the items of some ranks into the cache, and calls `visit(item)` for each. That may be a neighbour.
    ///
    /// A search waits for one cache miss after another. Here all searches take each step together, so their misses overlap.
    template <class Visit>
    void prefetch(std::span<const std::uint64_t> ranks, Visit visit) const {
        if (empty()) return;
        const std::size_t count = std::min(ranks.size(), most_prefetched);
        std::array<const slot_list*, most_prefetched> lists{};
        std::array<const Item*, most_prefetched> items{};
        for (std::size_t i = 0; i < count; ++i) {
            lists[i] = &first_leaf_of(ranks[i])->slots.read();
            coterie::detail::prefetch(lists[i]);
        }
        for (std::size_t i = 0; i < count; ++i) prefetch_all(std::span(*lists[i]));
        for (std::size_t i = 0; i < count; ++i) {
            items[i] = &first_slot_of(*lists[i], ranks[i])->item.read();
            prefetch_all(std::span(items[i], 1));
        }
        for (std::size_t i = 0; i < count; ++i) visit(*items[i]);
    }

    /// Returns the number of items with a lower rank. Complexity: a step for each of their leaves.
    [[nodiscard]] std::size_t count_below(std::uint64_t rank) const {
        const place at = place_of(rank, {});
        auto count = static_cast<std::size_t>(at.slot);
        for (auto before = leaves_.begin(); before != leaves_.begin() + at.leaf; ++before)
            count += before->slots.read().size();
        return count;
    }

    /// Calls `visit(rank, item)` in order from a rank on, until it returns false.
    template <class Visit>
    void visit_from(std::uint64_t rank, Visit visit) const {
        place at = place_of(rank, {});
        for (auto next = leaves_.begin() + at.leaf; next != leaves_.end(); ++next) {
            const slot_list& slots = next->slots.read();
            for (auto s = slots.begin() + std::exchange(at.slot, 0); s != slots.end(); ++s)
                if (!visit(s->rank, s->item.read())) return;
        }
    }
    /// Calls `visit(item)` for all items, in order.
    template <class Visit>
    void for_each(Visit visit) const {
        for (const leaf& next : leaves_) {
            for (const slot& s : next.slots.read()) coterie::detail::prefetch(&s.item.read());
            for (const slot& s : next.slots.read()) visit(s.item.read());
        }
    }

    /// Returns an item to be changed, and whether it is new. It may be changed until the index is copied.
    std::pair<Item&, bool> find_or_add(std::uint64_t rank, std::string_view key) {
        const place at = place_of(rank, key);
        if (empty()) leaves_.push_back({rank, shared_value(slot_list())});
        const auto own = leaves_.begin() + at.leaf;
        slot_list& slots = own->slots.edit();
        if (at.is_found) return {slots.begin()[at.slot].item.edit(), false};

        Item& added =
            slots.insert(slots.begin() + at.slot, {rank, shared_value(Item())})->item.edit();
        added.key = key;
        own->last_rank = slots.back().rank;
        ++size_;
        if (std::ssize(slots) == most_in_leaf) {
            const auto middle = slots.begin() + most_in_leaf / 2;
            leaves_.insert(own, leaf_of(slots.begin(), middle));
            slots.erase(slots.begin(), middle);
        }
        return {added, true};
    }

    /// Returns whether the item was there.
    bool erase(std::uint64_t rank, std::string_view key) {
        const place at = place_of(rank, key);
        if (!at.is_found) return false;
        const auto own = leaves_.begin() + at.leaf;
        slot_list& slots = own->slots.edit();
        slots.erase(slots.begin() + at.slot);
        --size_;
        // Leaves are never joined, so a sparse one gives its memory back.
        if (slots.size() < slots.capacity() / 4) slots.shrink_to_fit();
        if (slots.empty())
            leaves_.erase(own);
        else
            own->last_rank = slots.back().rank;
        return true;
    }

private:
    using slot_list = std::vector<slot>;
    static constexpr std::ptrdiff_t most_in_leaf = 64;

    struct leaf {
        std::uint64_t last_rank;
        shared_value<slot_list> slots;  // It is never empty.
    };
    struct place {
        std::ptrdiff_t leaf = 0;
        std::ptrdiff_t slot = 0;
        bool is_found = false;
    };

    static leaf leaf_of(slot_list::iterator first, slot_list::iterator end) {
        return {std::prev(end)->rank,
                shared_value(slot_list(std::move_iterator(first), std::move_iterator(end)))};
    }

    /// These return the first one that reaches a rank, or else the last one.
    [[nodiscard]] auto first_leaf_of(std::uint64_t rank) const {
        return first_not(leaves_, [rank](const leaf& x) { return x.last_rank < rank; });
    }
    static auto first_slot_of(const slot_list& slots, std::uint64_t rank) {
        return first_not(slots, [rank](const slot& s) { return s.rank < rank; });
    }
    static auto first_not(const auto& all, auto is_before) {
        const std::size_t count = coterie::detail::count_leading_branchless(
            std::span(all).first(all.size() - 1), is_before);
        return all.begin() + static_cast<std::ptrdiff_t>(count);
    }

    /// Returns where an item is or belongs.
    [[nodiscard]] place place_of(std::uint64_t rank, std::string_view key) const {
        if (empty()) return {};
        const auto is_before = [&](const slot& s) {
            return s.rank != rank ? s.rank < rank : s.item.read().key < key;
        };
        const auto ends_before = [&](const leaf& x) {
            return x.last_rank != rank ? x.last_rank < rank : is_before(x.slots.read().back());
        };
        // Hashes rarely tie, so the ranks alone nearly always find the place.
        auto own = first_leaf_of(rank);
        if (ends_before(*own)) own = std::partition_point(own, leaves_.end() - 1, ends_before);
        const slot_list& slots = own->slots.read();
        prefetch_all(std::span(slots));
        auto at = first_slot_of(slots, rank);
        if (is_before(*at)) at = std::partition_point(at, slots.end(), is_before);
        return {.leaf = own - leaves_.begin(),
                .slot = at - slots.begin(),
                .is_found = at != slots.end() && at->rank == rank && at->item.read().key == key};
    }

    std::vector<leaf> leaves_;
    std::size_t size_ = 0;
};

}  // namespace kv
