// SPDX-License-Identifier: BSL-1.0
#pragma once

// The concept of types that a hash table can hold.

#include <concepts>
#include <cstddef>
#include <optional>  // std::hash

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// A type with a std::hash, whose equal values have equal hashes.
template <class T>
concept hashable = std::equality_comparable<T> && requires(const T& x) {
    { std::hash<T>()(x) } -> std::convertible_to<std::size_t>;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
