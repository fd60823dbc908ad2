// SPDX-License-Identifier: BSL-1.0
#pragma once

// The hash and the equality of the library's hash tables: `keyed_hash` and `==`, but also for keys with a NaN.

#include <cstddef>
#include <cstdint>
#include <type_traits>

#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/hash_key.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Returns a hash that is equal for all keys that are the same.
template <class T>
[[nodiscard]] std::uint64_t hash_in_table(const hash_key& key, const T& x) {
    // The type's own hash may see the sign of a NaN, which its encoding does not keep.
    if constexpr (!never_nan<T> && !std::is_floating_point_v<T> && has_encoding<T>) {
        if (detail::has_nan(x)) return hash_of(key, encoding<T>::of(x));
    }
    return detail::hash_by_equality(key, x);
}

template <class T>
[[nodiscard, gnu::noinline]] bool is_same_key_with_nan(const T& a, const T& b) {
    return detail::is_same_value(a, b) &&
           detail::hash_in_table({}, a) == detail::hash_in_table({}, b);
}

/// As `is_same_value`. Keys with a NaN may have neither an encoding nor an order, and then their hashes tell them apart.
template <class T>
[[nodiscard]] bool is_same_key(const T& a, const T& b) {
    return a == b || (detail::has_nan(a) && detail::is_same_key_with_nan(a, b));
}

/// These two are the arguments of a std::unordered_map.
template <class T>
struct key_hasher {
    hash_key key;

    std::size_t operator()(const T& x) const noexcept(hashes_fast<T>) {
        return static_cast<std::size_t>(detail::hash_in_table(key, x));
    }
};
template <class T>
struct key_equality {
    bool operator()(const T& a, const T& b) const { return detail::is_same_key(a, b); }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
