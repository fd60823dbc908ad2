// SPDX-License-Identifier: BSL-1.0
#pragma once

// A causal context is faster with its parts on the heap: a map shares them, and many gaps are split into chunks. But it
// also returns references to these parts, which must follow all later changes. A part whose reference was asked for is
// therefore pinned: it stays inside its object from then on. The library itself pins nothing.

#include <atomic>
#include <cstdint>
#include <utility>

#include <coterie/core/detail/copy_on_write.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail {

/// A `T`, or a `Heap` that stands for it and converts to it. Thread safety: only concurrent reads are safe.
template <class T, class Heap = T>
class pinnable {
public:
    pinnable() = default;
    pinnable(const pinnable& other)
        : own(other.heap.has_value() ? T() : T(other.own)), heap(other.heap) {}
    pinnable(pinnable&& other) noexcept : own(std::move(other.own)), heap(std::move(other.heap)) {
        if (heap.has_value() && other.is_pinned()) heap = {};
    }
    pinnable& operator=(const pinnable& other) { return *this = pinnable(other); }
    pinnable& operator=(pinnable&& other) noexcept {
        own = std::move(other.own);
        heap = std::move(other.heap);
        if (heap.has_value() && (is_pinned() || other.is_pinned())) leave_heap(other.is_pinned());
        return *this;
    }

    [[nodiscard]] bool is_pinned() const noexcept { return state_.load() == state::pinned; }

    /// Returns the value at an address that never changes. The owner must drop `heap` before its next change.
    const T& pin() const {
        if (!is_pinned()) fill_once();
        return own;
    }

    // Beside a value on the heap, this is empty, or a copy if it is pinned. Only `pin` may touch it then.
    mutable T own;
    coterie::detail::copy_on_write<Heap> heap;

private:
    enum class state : std::uint8_t {
        loose,
        filling,
        pinned
    };

    /// Several readers may come here at once.
    [[gnu::noinline]] void fill_once() const noexcept {
        if (state before = state::loose; state_.compare_exchange_strong(before, state::filling)) {
            if (heap.has_value()) own = T(heap.read());
            state_.store(state::pinned);
        }
        while (!is_pinned()) continue;
    }
    [[gnu::noinline]] void leave_heap(bool has_copy) {
        if (!has_copy) own = T(std::move(heap.edit()));
        heap = {};
    }

    // It stays with the object, as the reference does.
    mutable std::atomic<state> state_ = state::loose;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail
