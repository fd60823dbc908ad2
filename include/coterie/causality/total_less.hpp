// SPDX-License-Identifier: BSL-1.0
#pragma once

// A total order for the clocks whose `<` is partial. With `<`, a std::set or a std::map takes concurrent clocks for one
// key, and a sort may put an effect before its cause.
//
//   std::map<causality::vector_clock<>, std::string, causality::total_less> versions;
//   std::ranges::sort(log, causality::total_less(), &event::clock);
//
// These clocks also have a std::hash. std::less is not specialised, because the sets and maps of libc++ 22 ignore a
// specialisation: a program would be right with one standard library, and lose keys with the other.

#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hashable.hpp>  // IWYU pragma: keep (std::hash)

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

namespace detail {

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

}  // namespace detail

/// Orders clocks totally, with each cause before its effects.
///
/// It takes a version_vector, vector_clock, causal_context, dotted_version_vector_set or clock_interval. If `a < b`,
/// then `a` comes first. Of two concurrent clocks, the same one comes first on every node. Only equal clocks tie.
/// Complexity: linear in the size of the clocks.
struct total_less {
    /// Returns whether `a` comes before `b`.
    template <detail::keyable_clock Clock>
    [[nodiscard]] constexpr bool operator()(const Clock& a, const Clock& b) const {
        return detail::clock_as_key<Clock>::is_less(a, b);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

// --- details ---------------------------------------------------------------------------------------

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
