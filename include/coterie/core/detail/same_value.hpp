// SPDX-License-Identifier: BSL-1.0
#pragma once

// The equality and the order by which containers compare a user's values.
//
// A NaN is not equal to itself, and neither is a struct that holds one. A container that trusted `==` could never find
// such a value again, and replicas that hold it would never be equal. So these values are told apart by their
// encodings, and they come before all others. The remaining values keep their own `==` and `<`.

#include <compare>
#include <concepts>
#include <type_traits>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// See core/codec.hpp. A type can have a codec only where that header is included, and it costs too much to compile here.
template <class T>
struct encoding;

template <class T>
concept has_encoding = requires(const T& x) { encoding<T>::of(x); };

/// Whether a type is or holds a message that adapt/protobuf.hpp encodes. That header specialises it.
template <class T>
inline constexpr bool holds_protobuf = false;

template <class Key>
void refuse_protobuf() {
    static_assert(!holds_protobuf<Key>,
                  "a key or a set element cannot be or hold a protobuf message: its bytes are not "
                  "canonical, so nodes could take one key for two. Use a field of it as the key");
}

/// Refuses a key or a set element whose bytes are not canonical: `static_assert(check_key<Key>());`.
template <class Key>
constexpr bool check_key() {
    // That function is instantiated later, when the fields of a struct within a class are known.
    (void)&refuse_protobuf<Key>;
    return true;
}

/// Whether the type alone shows that no value has a NaN: integers, ids and strings.
template <class T>
concept never_nan =
    std::has_unique_object_representations_v<T> || requires { typename T::traits_type; };

/// Returns whether a value is NaN or holds one.
template <class T>
[[nodiscard]] constexpr bool has_nan(const T& x) {
    if constexpr (never_nan<T>) {
        return false;
    } else {
        return !(x == x);  // NOLINT(misc-redundant-expression)
    }
}

/// Orders two values that both have a NaN. Returns: a number below zero, zero, or above zero.
template <class T>
[[nodiscard, gnu::noinline]] int compare_with_nan(const T& a, const T& b) {
    // A plain NaN needs no codec, and a user's codec may keep its sign.
    if constexpr (!std::floating_point<T> && has_encoding<T>) {
        return encoding<T>::compare(a, b);
    } else if constexpr (std::totally_ordered<T>) {
        return a < b ? -1 : b < a ? 1 : 0;
    } else {
        return 0;
    }
}

/// As `a == b`, but each value is the same as itself.
template <class T>
[[nodiscard]] constexpr bool is_same_value(const T& a, const std::type_identity_t<T>& b) {
    // The test of the type keeps its codec out of a program that never encodes.
    if constexpr (never_nan<T>) {
        return a == b;
    } else {
        if (a == b) return true;
        return detail::has_nan(a) && detail::has_nan(b) && detail::compare_with_nan(a, b) == 0;
    }
}

/// As `a < b`, but a total order also with NaN. A type without `<` is ordered by its encoding.
template <class T>
[[nodiscard]] constexpr bool is_less_value(const T& a, const std::type_identity_t<T>& b) {
    if constexpr (!std::three_way_comparable<T, std::strong_ordering>) {
        if (detail::has_nan(b)) return detail::has_nan(a) && detail::compare_with_nan(a, b) < 0;
        if (detail::has_nan(a)) return true;
    }
    if constexpr (requires { a < b; })
        return a < b;
    else
        return encoding<T>::compare(a, b) < 0;
}

/// Returns whether another program may have stored `a` before `b`, although `is_less_value` says otherwise.
template <class T>
[[nodiscard]] constexpr bool may_be_stored_before(const T& a, const T& b) {
    // Earlier releases sorted by `<` alone, which can put a value with a NaN after others.
    if (a < b) return true;
    // These are sorted by their encodings, and the encoding of a struct depends on how it is declared.
    return detail::has_nan(a) && detail::has_nan(b);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
