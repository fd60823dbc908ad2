// SPDX-License-Identifier: BSL-1.0
#pragma once

// A word that threads share. Unlike std::atomic, it can be copied, and works in constant expressions.

#include <type_traits>

#ifndef __GNUC__
#include <atomic>
#endif

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
class atomic_value {
public:
    atomic_value() = default;
    explicit constexpr atomic_value(T value) noexcept : value_(value) {}

    /// Replaces the value by `change(value)` in one step, which may take several calls. Returns: the old value.
    template <class Change>
    constexpr T update(Change change) noexcept {
        T old = load();
        while (!compare_exchange(old, change(old))) {
        }
        return old;
    }

    constexpr void store(T value) noexcept {
        update([value](T) { return value; });
    }

    // libc++ has std::atomic_ref only from version 19 on.
    [[nodiscard]] constexpr T load() noexcept {
        if (std::is_constant_evaluated()) return value_;
#ifdef __GNUC__
        T loaded{};
        __atomic_load(&value_, &loaded, __ATOMIC_SEQ_CST);
        return loaded;
#else
        return std::atomic_ref(value_).load();
#endif
    }

private:
    constexpr bool compare_exchange(T& old, T next) noexcept {
        if (std::is_constant_evaluated()) {
            value_ = next;
            return true;
        }
#ifdef __GNUC__
        return __atomic_compare_exchange(&value_, &old, &next, false, __ATOMIC_SEQ_CST,
                                         __ATOMIC_SEQ_CST);
#else
        return std::atomic_ref(value_).compare_exchange_strong(old, next);
#endif
    }

    alignas(sizeof(T)) T value_{};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
