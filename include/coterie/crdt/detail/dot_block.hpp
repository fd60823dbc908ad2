// SPDX-License-Identifier: BSL-1.0
#pragma once

// The values of one block of dots: a bitmap of the slots that are alive, and their values, side by side in the
// order of the slots. A value is found by counting the bits before its own, so a slot costs one bit, and a value
// its own size. For the library's own headers.

#include <algorithm>
#include <cstddef>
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

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr dot_block() noexcept {}

    /// The slots that have a value.
    [[nodiscard]] const block_mask& alive() const noexcept { return alive_; }
    /// The values, in the order of their slots.
    [[nodiscard]] const value_array& values() const noexcept { return values_; }

    /// The value of a slot. Requires: it is alive.
    [[nodiscard]] const T& at(std::size_t slot) const { return value_in(values_[place_of(slot)]); }
    /// The same, to be moved from.
    [[nodiscard]] held<T>& held_at(std::size_t slot) { return values_[place_of(slot)]; }

    /// Calls `f(slot, value)` for each slot that is alive, in order.
    template <class F>
    void for_each(F&& f) const {
        std::size_t i = 0;
        alive_.for_each([&](std::size_t slot) { f(slot, value_in(values_[i++])); });
    }

    /// Adds a value. Requires: the slot is not alive.
    void insert(std::size_t slot, held<T>&& x) {
        if (!alive_.any_from(slot)) return append(slot, std::move(x));
        values_.insert(values_.begin() + place_of(slot), std::move(x));
        alive_.set(slot);
    }
    /// The same. Requires: no later slot is alive either.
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
        values_.erase(values_.begin() + place_of(slot));
        alive_.reset(slot);
        trim();
    }

    /// Removes slots. Requires: all of them are alive. Returns: how many there were.
    std::size_t remove(const block_mask& removed);

    /// Adds slots of another block. Requires: they are alive there, and not here. Returns: how many there were.
    std::size_t add(const block_mask& added, const dot_block& from);

    friend bool operator==(const dot_block& a, const dot_block& b) {
        if (!(a.alive_ == b.alive_)) return false;
        return std::ranges::equal(a.values_, b.values_, [](const auto& x, const auto& y) {
            return coterie::detail::is_same_value(value_in(x), value_in(y));
        });
    }

private:
    [[nodiscard]] std::size_t place_of(std::size_t slot) const noexcept {
        return values_.size() == block_dots ? slot : alive_.rank(slot);
    }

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
    if (count < 8) {
        removed.for_each([this](std::size_t slot) { erase(slot); });
        return count;
    }
    std::size_t from = 0, to = 0;
    alive_.for_each([&](std::size_t slot) {
        if (!removed.test(slot)) {
            if (from != to) values_[to] = std::move(values_[from]);
            ++to;
        }
        ++from;
    });
    values_.erase(values_.begin() + to, values_.end());
    alive_ = alive_ & ~removed;
    trim();
    return count;
}

template <class T>
std::size_t dot_block<T>::add(const block_mask& added, const dot_block& from) {
    if (values_.empty() && added == from.alive_) {
        values_ = from.values_;
        alive_ = added;
        return values_.size();
    }
    const std::size_t count = added.count();
    if (count < 4) {
        added.for_each([&](std::size_t slot) { insert(slot, held<T>(from.at(slot))); });
        return count;
    }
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
    return count;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
