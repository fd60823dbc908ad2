// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a search holds, in bytes, so that it can stop at a limit. For the library's own headers.

#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// Bytes of a vector, while it grows by some elements: then the old ones are there twice.
template <class T>
std::size_t bytes_to_grow(const std::vector<T>& v, std::size_t more = 1) noexcept {
    const std::size_t bytes = v.capacity() * sizeof(T);
    return v.size() + more <= v.capacity() ? bytes : 3 * bytes + more * sizeof(T);
}

/// Bytes that a value holds on the heap: of strings, optionals, containers, and those in each other. Others count
/// for nothing.
template <class T>
std::size_t heap_bytes_of(const T& x) {
    constexpr std::size_t of_allocation = 16;  // what malloc keeps, and half of what it rounds up
    if constexpr (requires { x.has_value(), *x; }) {
        return x.has_value() ? heap_bytes_of(*x) : 0;
    } else if constexpr (requires { x.first, x.second; }) {
        return heap_bytes_of(x.first) + heap_bytes_of(x.second);
    } else if constexpr (requires { x.begin(), x.end(), x.size(); }) {
        std::size_t bytes = 0;
        for (const auto& element : x) bytes += heap_bytes_of(element);
        if constexpr (requires { x.data(), x.capacity(); }) {
            // A short string is inside of its object.
            const auto at = reinterpret_cast<std::uintptr_t>(x.data()),
                       self = reinterpret_cast<std::uintptr_t>(&x);
            const bool is_inside = at >= self && at < self + sizeof(T);
            if (x.capacity() != 0 && !is_inside)
                bytes += x.capacity() * sizeof(*x.data()) + of_allocation;
        } else {
            // A node each, with up to three pointers and a colour.
            bytes += x.size() * (sizeof(*x.begin()) + 4 * sizeof(void*) + of_allocation);
        }
        return bytes;
    } else {
        return 0;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
