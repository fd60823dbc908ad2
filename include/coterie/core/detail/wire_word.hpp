// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the reader, the writer and the codecs share.

#include <concepts>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

struct wire_access;

/// An unsigned integer that has a fixed size on the wire. Not bool, whose bytes are 0 and 1 alone, and
/// nothing beyond 64 bits, which some compilers call integral as well.
template <class T>
concept wire_word = std::unsigned_integral<T> && sizeof(T) <= 8 && !std::same_as<T, bool>;

/// An integer that has a codec: a number, and no character.
template <class T>
concept wire_integer =
    (wire_word<T> || (std::signed_integral<T> && sizeof(T) <= 8)) && !std::same_as<T, char> &&
    !std::same_as<T, wchar_t> && !std::same_as<T, char8_t> && !std::same_as<T, char16_t> &&
    !std::same_as<T, char32_t>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
