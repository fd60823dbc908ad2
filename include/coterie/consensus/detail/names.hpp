// SPDX-License-Identifier: BSL-1.0
#pragma once

// Compares and copies the names of nodes. Raft does so for each message, and a name is so short that a call of memcmp or
// memcpy costs more than the work.

#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// Returns a == b.
[[nodiscard, COTERIE_DETAIL_ALWAYS_INLINE]] inline bool same_name(std::string_view a,
                                                                  std::string_view b) noexcept {
    std::size_t left = a.size();
    if (left != b.size()) return false;
    // Names of one cluster mostly differ in their last letters, so the comparison runs backwards.
    if (left < 4) {
        for (; left > 0; --left)
            if (a[left - 1] != b[left - 1]) return false;
        return true;
    }
    if (left < 8)
        return std::memcmp(a.data() + left - 4, b.data() + left - 4, 4) == 0 &&
               std::memcmp(a.data(), b.data(), 4) == 0;
    for (; left > 8; left -= 8)
        if (std::memcmp(a.data() + left - 8, b.data() + left - 8, 8) != 0) return false;
    return std::memcmp(a.data(), b.data(), 8) == 0;
}

/// Assigns a name to a string that usually holds a name of the same length already.
[[COTERIE_DETAIL_ALWAYS_INLINE]] inline void copy_name(std::string& to, const std::string& name) {
    std::size_t left = name.size();
    if (left != to.size()) return void(to = name);
    char* const a = to.data();
    const char* const b = name.data();
    if (left < 4) {
        for (; left > 0; --left) a[left - 1] = b[left - 1];
    } else if (left < 8) {
        std::memmove(a + left - 4, b + left - 4, 4);
        std::memmove(a, b, 4);
    } else {
        for (; left > 8; left -= 8) std::memmove(a + left - 8, b + left - 8, 8);
        std::memmove(a, b, 8);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
