// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys that have changed since the last sync, in a few words of memory. It may report a key that has not changed.

#include <array>
#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// A set of tokens that may report too many, but never too few. Complexity: constant.
class token_filter {
public:
    constexpr void insert(std::uint64_t token) noexcept {
        const std::uint64_t at = coterie::detail::mix64(token);
        words_[at % size] |= std::uint64_t{1} << (at >> 58);
    }
    [[nodiscard]] constexpr bool contains(std::uint64_t token) const noexcept {
        const std::uint64_t at = coterie::detail::mix64(token);
        return (words_[at % size] >> (at >> 58) & 1) != 0;
    }
    constexpr void insert(const token_filter& other) noexcept {
        for (std::size_t i = 0; i < size; ++i) words_[i] |= other.words_[i];
    }
    [[nodiscard]] constexpr bool empty() const noexcept { return words_ == decltype(words_){}; }
    constexpr void clear() noexcept { words_.fill(0); }

private:
    static constexpr std::size_t size = 64;

    std::array<std::uint64_t, size> words_{};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
