// SPDX-License-Identifier: BSL-1.0
#pragma once

// The buffering and padding that MD5 and SHA-1 share. Both hashes are broken as cryptography. The library uses them
// only where a format prescribes them.

#include <array>
#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Hashes a message in blocks of 64 bytes. `Algorithm` has the byte `order`, the `initial` state and `compress`.
template <class Algorithm>
class block_hash {
public:
    /// Appends a range of char or std::byte to the message.
    template <class Bytes>
    constexpr void append(const Bytes& bytes) noexcept {
        for (const auto byte : bytes) push(static_cast<std::byte>(byte));
    }

    /// Returns the digest as 32-bit words. Call it once.
    [[nodiscard]] constexpr auto finish() noexcept {
        std::array<std::byte, 8> bit_count{};
        store<Algorithm::order>(size_ * 8, bit_count.data());
        push(std::byte{0x80});
        while (size_ % 64 != 56) push(std::byte{0});
        append(bit_count);
        return state_;
    }

private:
    constexpr void push(std::byte byte) noexcept {
        block_[static_cast<std::size_t>(size_ % 64)] = byte;
        if (++size_ % 64 != 0) return;
        std::array<std::uint32_t, 16> words{};
        for (std::size_t i = 0; i < words.size(); ++i)
            words[i] = load<std::uint32_t, Algorithm::order>(block_.data() + 4 * i);
        const auto compressed = Algorithm::compress(state_, words);
        for (std::size_t i = 0; i < state_.size(); ++i) state_[i] += compressed[i];
    }

    std::array<std::uint32_t, Algorithm::initial.size()> state_ = Algorithm::initial;
    std::array<std::byte, 64> block_{};
    std::uint64_t size_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
