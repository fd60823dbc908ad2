// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads an id from bytes whose length is known only at run time.

#include <cstddef>
#include <span>

#include <coterie/core/detail/blob.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/id/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

using coterie::detail::blob;

template <class Id, std::size_t Size>
[[nodiscard]] expected<Id, parse_error> id_of_blob(const void* data, std::size_t size) noexcept {
    if (size != Size) return wrong_length(size, Size);
    return Id::from_bytes(
        std::span<const std::byte, Size>(static_cast<const std::byte*>(data), Size));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
