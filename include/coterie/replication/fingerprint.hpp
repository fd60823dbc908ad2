// SPDX-License-Identifier: BSL-1.0
#pragma once

// The value that replicas compare instead of whole sets: two different sets have different fingerprints.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The number of items in a set, and the sum of their keyed hashes.
struct fingerprint {
    std::uint64_t count = 0;
    std::uint64_t sum = 0;

    constexpr fingerprint& operator+=(const fingerprint& x) noexcept {
        count += x.count;
        sum += x.sum;
        return *this;
    }
    constexpr fingerprint& operator-=(const fingerprint& x) noexcept {
        count -= x.count;
        sum -= x.sum;
        return *this;
    }
    friend constexpr fingerprint operator-(fingerprint a, const fingerprint& b) noexcept {
        return a -= b;
    }
    friend constexpr bool operator==(const fingerprint&, const fingerprint&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
