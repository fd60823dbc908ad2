// SPDX-License-Identifier: BSL-1.0
#pragma once

// The total order and the std::hash of the partially ordered clocks.

#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hashable.hpp>  // IWYU pragma: keep (std::hash)

namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail {

/// The header of each partially ordered clock specialises it, with the functions `is_less` and `hash`.
template <class Clock>
struct clock_as_key {};

template <class Clock>
concept keyable_clock = requires(const Clock& clock) { clock_as_key<Clock>::hash(clock); };

/// Adds a value to a hash.
template <class T>
constexpr std::uint64_t with_hash_of(std::uint64_t hash, const T& value) {
    return coterie::detail::mix64(hash + 0x9E3779B97F4A7C15U + std::hash<T>()(value));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail

// A program may have its own std::hash for one of the clock templates. That one is more specialised, and wins.
template <coterie::causality::detail::keyable_clock Clock>
struct std::hash<Clock> {
    /// Lets keyed_hash go on hashing a struct with a clock by its encoding, which needs the secret key.
    using compares_all_bytes = void;

    constexpr std::size_t operator()(const Clock& clock) const {
        return static_cast<std::size_t>(
            coterie::causality::detail::clock_as_key<Clock>::hash(clock));
    }
};
