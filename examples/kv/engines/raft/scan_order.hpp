// SPDX-License-Identifier: BSL-1.0
#pragma once

// The order in which SCAN lists the keys of the engine `raft`.
//
// Keys are ordered by a hash, and a cursor is a value of that hash. So no node keeps anything for a scan. A scan may continue at
// another node or after a restart, and writes cannot make it miss or repeat a key.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/hash.hpp>

namespace kv {

/// Returns the place of a key in a scan. It has 53 bits, so that a client may keep a cursor in a floating-point number.
[[nodiscard]] inline std::uint64_t scan_position(std::string_view key) noexcept {
    return coterie::hash64(key) >> 11;
}

/// A page of a scan ends early once it has read this many bytes.
inline constexpr std::size_t scan_page_bytes = std::size_t{1} << 20;

}  // namespace kv
