// SPDX-License-Identifier: BSL-1.0
#pragma once

// The timestamp with which a last-writer-wins assignment replaces the one that its replica has seen.

#include <chrono>
#include <concepts>
#include <cstdint>
#include <limits>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// The timestamp that an update can make of the wall time.
template <class T>
concept hybrid = std::same_as<T, causality::hybrid_timestamp>;

/// A timestamp that has a successor.
template <class T>
concept countable_timestamp = std::integral<T> || hybrid<T>;

/// Returns the first timestamp of a millisecond. A time before 1970 counts as 1970.
[[nodiscard]] constexpr causality::hybrid_timestamp timestamp_of(wall_time now) noexcept {
    if (now < wall_time()) return {};
    const auto time = std::chrono::time_point_cast<std::chrono::milliseconds>(now);
    // A wall_time ends long before the 48 bits do.
    return *causality::hybrid_timestamp::compose(time, 0);
}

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
