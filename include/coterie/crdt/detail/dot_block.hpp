// SPDX-License-Identifier: BSL-1.0
#pragma once

// The values of one block of dots: a bitmap of the slots that are alive, and their values, side by side in the
// order of the slots. A value is found by counting the bits before its own, so a slot costs one bit, and a value
// its own size. For the library's own headers.
//
// Deltas in no order would each move half of the values. A block that gets such deltas therefore puts each value at the
// index of its slot, and leaves holes for the others. A full block looks the same in both layouts.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/crdt/detail/block_mask.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using coterie::detail::held;
using coterie::detail::value_in;

/// Values by slot. A regular type: equal where the same slots have equal values.
template <class T>
class dot_block {
public:
    using value_array = coterie::detail::small_vector<held<T>, 1>;
    /// A table scans no block of this size, so its scans never meet a hole.
    static constexpr std::size_t least_with_holes = 96;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr dot_block() noexcept {}

    /// The slots that have a value.
    [[nodiscard]] const block_mask& alive() const noexcept { return alive_; }
    /// The values, in the order of their slots. From `least_with_holes` values on, there may be holes between them.
    [[nodiscard]] const value_array& values() const noexcept { return values_; }
    [[nodiscard]] std::size_t size() const { return has_holes() ? alive_.count() : values_.size(); }
    /// Values that lie side by side.
    struct run {
        const held<T>* begin = nullptr;
        const held<T>* end = nullptr;
    };
    /// Returns the next run of values, which is empty at the end of the block.
    [[nodiscard]] run run_from(const held<T>* at) const noexcept {
        if (!has_holes()) return {at, values_.end()};
        for (auto slot = static_cast<std::size_t>(at - values_.begin()); slot < block_dots; ++slot)
            if (alive_.test(slot)) return {&values_[slot], &values_[slot] + 1};
        return {};
    }

    /// The value of a slot. Requires: it is alive.
    [[nodiscard]] const T& at(std::size_t slot) const { return value_in(values_[place_of(slot)]); }
    /// The same, to be moved from.
    [[nodiscard]] held<T>& held_at(std::size_t slot) { return values_[place_of(slot)]; }

    /// Calls `f(slot, value)` for each slot that is alive, in order.
    template <class F>
    void for_each(F&& f) const {
        const bool by_slot = is_by_slot();
        std::size_t i = 0;
        alive_.for_each(
            [&](std::size_t slot) { f(slot, value_in(values_[by_slot ? slot : i++])); });
    }

    /// Adds a value. Requires: the slot is not alive.
    void insert(std::size_t slot, held<T>&& x) {
        if (!is_by_slot() && !alive_.any_from(slot)) return append(slot, std::move(x));
        const std::size_t place = place_of(slot);
        if constexpr (may_have_holes)
            if (!is_by_slot() && values_.size() - place >= least_with_holes) open_holes();
        if (is_by_slot())
            values_[slot] = std::move(x);
        else
            values_.insert(values_.begin() + place, std::move(x));
        alive_.set(slot);
    }
    /// The same. Requires: there is no hole, and no later slot is alive.
    void append(std::size_t slot, held<T>&& x) {
        values_.push_back(std::move(x));
        alive_.set(slot);
    }

    /// Gives an empty block some slots, with the values that `next()` returns. Returns: how many there were.
    template <class F>
    std::size_t fill(const block_mask& mask, F&& next) {
        const std::size_t count = mask.count();
        values_.reserve(count);
        for (std::size_t i = 0; i < count; ++i) values_.push_back(next());
        alive_ = mask;
        return count;
    }

    /// Removes a value. Requires: the slot is alive.
    void erase(std::size_t slot) {
        if (has_holes()) {
            [[maybe_unused]] const held<T> freed = std::move(values_[slot]);
            alive_.reset(slot);
            if (size() < least_with_holes) close_holes();
            return;
        }
        values_.erase(values_.begin() + place_of(slot));
        alive_.reset(slot);
        trim();
    }
    void close_holes() {
        if (has_holes()) pack_without({});
    }

    /// Removes slots. Requires: all of them are alive. Returns: how many there were.
    std::size_t remove(const block_mask& removed);

    /// Adds slots of another block. Requires: they are alive there, and not here.
    void add(const block_mask& added, const dot_block& from);

    friend bool operator==(const dot_block& a, const dot_block& b) {
        if (!(a.alive_ == b.alive_)) return false;
        if (a.has_holes() || b.has_holes()) {
            bool is_same = true;
            a.for_each([&](std::size_t slot, const T& x) {
                is_same = is_same && coterie::detail::is_same_value(x, b.at(slot));
            });
            return is_same;
        }
        return std::ranges::equal(a.values_, b.values_, [](const auto& x, const auto& y) {
            return coterie::detail::is_same_value(value_in(x), value_in(y));
        });
    }

private:
    /// A hole is a default value, which is also copied. No code of a user's type may run for that.
    static constexpr bool may_have_holes =
        (std::is_trivially_default_constructible_v<held<T>> && std::is_trivially_copyable_v<T>) ||
        std::same_as<T, std::string>;

    [[nodiscard]] bool is_by_slot() const noexcept { return values_.size() == block_dots; }
    [[nodiscard]] bool has_holes() const noexcept {
        return may_have_holes && is_by_slot() && (~alive_).any();
    }
    [[nodiscard]] std::size_t place_of(std::size_t slot) const noexcept {
        return is_by_slot() ? slot : alive_.rank(slot);
    }

    [[gnu::noinline]] void open_holes() {
        value_array all;
        all.reserve(block_dots);
        for (std::size_t slot = 0; slot < block_dots; ++slot) all.emplace_back();
        std::size_t next = 0;
        alive_.for_each([&](std::size_t slot) { all[slot] = std::move(values_[next++]); });
        values_ = std::move(all);
    }
    void pack_without(const block_mask& removed);

    /// Gives memory back. New dots go to new blocks, so the room of removed ones is rarely used again.
    void trim() {
        if (2 * values_.size() < values_.capacity()) values_.shrink_to_fit();
    }

    block_mask alive_;
    value_array values_;
};

// --- details ---------------------------------------------------------------------------------------

template <class T>
std::size_t dot_block<T>::remove(const block_mask& removed) {
    const std::size_t count = removed.count();
    if (count < 8)
        removed.for_each([this](std::size_t slot) { erase(slot); });
    else
        pack_without(removed);
    return count;
}

template <class T>
void dot_block<T>::pack_without(const block_mask& removed) {
    std::size_t from = 0, to = 0;
    alive_.for_each([&](std::size_t slot) {
        if (is_by_slot()) from = slot;
        if (!removed.test(slot)) {
            if (from != to) values_[to] = std::move(values_[from]);
            ++to;
        }
        ++from;
    });
    values_.erase(values_.begin() + to, values_.end());
    alive_ = alive_ & ~removed;
    trim();
}

template <class T>
void dot_block<T>::add(const block_mask& added, const dot_block& from) {
    if (values_.empty() && added == from.alive_) {
        values_ = from.values_;
        alive_ = added;
        return;
    }
    const std::size_t count = added.count();
    if (count < 4 || is_by_slot())
        return added.for_each([&](std::size_t slot) { insert(slot, held<T>(from.at(slot))); });
    // What is added is copied before anything is moved.
    value_array news;
    news.reserve(count);
    from.for_each([&](std::size_t slot, const T& x) {
        if (added.test(slot)) news.emplace_back(x);
    });
    if (!values_.empty()) {
        value_array all;
        all.reserve(values_.size() + count);
        std::size_t mine = 0, next = 0;
        (alive_ | added).for_each([&](std::size_t slot) {
            all.push_back(std::move(added.test(slot) ? news[next++] : values_[mine++]));
        });
        news = std::move(all);
    }
    values_ = std::move(news);
    alive_ = alive_ | added;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
