// SPDX-License-Identifier: BSL-1.0
#pragma once

// CRC-32C: a checksum that finds bytes that were damaged by accident. It does not protect against an attacker: sign
// the message for that.
//
// Source: Castagnoli, Bräuer and Herrmann, "Optimization of Cyclic Redundancy-Check Codes with 24 and 32 Parity Bits",
// IEEE Transactions on Communications 41(6), 1993; RFC 3720, appendix B.4.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Returns the CRC-32C checksum of some bytes.
///
/// For bytes in two parts: crc32c(second, crc32c(first)).
/// Complexity: linear, eight bytes at a time; by an instruction of x86-64 (SSE 4.2), or by tables.
[[nodiscard]] constexpr std::uint32_t crc32c(std::span<const std::byte> bytes,
                                             std::uint32_t before = 0) noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Built-in arrays, since a compiler evaluates each subscript of a std::array as a call.
struct crc32c_lookup {
    std::uint32_t tables[8][256];
};

/// Table k: what a byte does to the sum from k bytes before its end.
consteval crc32c_lookup make_crc32c_tables() {
    crc32c_lookup made{};
    auto& tables = made.tables;
    for (std::uint32_t byte = 0; byte < 256; ++byte) {
        std::uint32_t sum = byte;
        for (int bit = 0; bit < 8; ++bit) sum = sum >> 1 ^ ((sum & 1) != 0 ? 0x82F63B78U : 0U);
        tables[0][byte] = sum;
    }
    for (std::size_t k = 1; k < 8; ++k) {
        for (std::size_t byte = 0; byte < 256; ++byte) {
            const std::uint32_t before = tables[k - 1][byte];
            tables[k][byte] = before >> 8 ^ tables[0][before & 0xFF];
        }
    }
    return made;
}

inline constexpr auto crc32c_tables = make_crc32c_tables();

/// As any machine can compute it.
constexpr std::uint32_t crc32c_portable(std::span<const std::byte> bytes,
                                        std::uint32_t before) noexcept {
    const auto& tables = crc32c_tables.tables;
    std::uint32_t sum = ~before;
    while (bytes.size() >= 8) {
        const std::uint64_t word = load<std::uint64_t, std::endian::little>(bytes.data()) ^ sum;
        sum = 0;
        for (std::size_t k = 0; k < 8; ++k) sum ^= tables[7 - k][word >> 8 * k & 0xFF];
        bytes = bytes.subspan(8);
    }
    for (const std::byte b : bytes) {
        sum = sum >> 8 ^ tables[0][(sum ^ std::to_integer<std::uint32_t>(b)) & 0xFF];
    }
    return ~sum;
}

#if defined(__GNUC__) && defined(__x86_64__)

[[gnu::target("sse4.2,crc32")]] inline std::uint32_t crc32c_sse42(std::span<const std::byte> bytes,
                                                                  std::uint32_t before) noexcept {
    std::uint64_t sum = ~before;
    for (; bytes.size() >= 8; bytes = bytes.subspan(8)) {
        sum = __builtin_ia32_crc32di(sum, load<std::uint64_t, std::endian::little>(bytes.data()));
    }
    auto rest = static_cast<std::uint32_t>(sum);
    for (const std::byte b : bytes) {
        rest = __builtin_ia32_crc32qi(rest, std::to_integer<unsigned char>(b));
    }
    return ~rest;
}

#endif

}  // namespace detail

constexpr std::uint32_t crc32c(std::span<const std::byte> bytes, std::uint32_t before) noexcept {
#if defined(__GNUC__) && defined(__x86_64__)
    if (!std::is_constant_evaluated()) {
        if (__builtin_cpu_supports("sse4.2")) return detail::crc32c_sse42(bytes, before);
    }
#endif
    return detail::crc32c_portable(bytes, before);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
