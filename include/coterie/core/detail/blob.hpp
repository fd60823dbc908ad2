// SPDX-License-Identifier: BSL-1.0
#pragma once

// Bytes in the types that transports, files and databases hand over.

#include <concepts>
#include <cstddef>
#include <span>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Contiguous bytes or characters.
template <class T>
concept blob = requires(const T& bytes) {
    requires sizeof(*std::data(bytes)) == 1;
    { std::size(bytes) } -> std::convertible_to<std::size_t>;
};

/// A blob that needs a cast to become a span of std::byte.
template <class T>
concept foreign_blob = blob<T> && !std::convertible_to<const T&, std::span<const std::byte>>;

/// What a pointer to bytes may point to.
template <class T>
concept blob_element = std::is_void_v<T> || sizeof(T) == 1;

std::span<const std::byte> blob_bytes(const void* data, std::integral auto size) noexcept {
    COTERIE_ASSERT(std::cmp_greater_equal(size, 0) &&
                   "check the result of a read for an error first");
    return {static_cast<const std::byte*>(data), static_cast<std::size_t>(size)};
}

std::span<const std::byte> blob_bytes(const blob auto& bytes) noexcept {
    return detail::blob_bytes(std::data(bytes), std::size(bytes));
}

inline std::string blob_string(std::span<const std::byte> bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
