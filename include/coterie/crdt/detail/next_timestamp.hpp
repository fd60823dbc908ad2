// SPDX-License-Identifier: BSL-1.0
#pragma once

// The timestamp with which a last-writer-wins assignment replaces the one that its replica has seen.

#include <concepts>
#include <cstdint>
#include <limits>

#include <coterie/causality/hybrid_timestamp.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// A timestamp that has a successor.
template <class T>
concept countable_timestamp = std::integral<T> || std::same_as<T, causality::hybrid_timestamp>;

/// Returns `now`, or the successor of `seen` if that is later. The largest timestamp is its own successor.
template <countable_timestamp T>
[[nodiscard]] constexpr T next_timestamp(const T* seen, T now) noexcept {
    if (seen == nullptr || *seen < now) return now;
    if constexpr (std::integral<T>) {
        return *seen == std::numeric_limits<T>::max() ? *seen : static_cast<T>(*seen + 1);
    } else {
        const std::uint64_t word = seen->word();
        return T::from_word(next_timestamp(&word, now.word()));
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
