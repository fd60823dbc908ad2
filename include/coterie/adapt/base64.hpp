// SPDX-License-Identifier: BSL-1.0
#pragma once

// Base64: bytes as text that JSON can carry, with '+', '/' and padding.
//
// Source: RFC 4648, section 4.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

namespace detail {

inline constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// The value of each digit, and 64 for what is none.
inline constexpr auto base64_values = [] {
    std::array<std::uint8_t, 256> values{};
    values.fill(64);
    for (std::size_t i = 0; i < 64; ++i)
        values[static_cast<std::uint8_t>(base64_digits[i])] = static_cast<std::uint8_t>(i);
    return values;
}();

}  // namespace detail

/// Returns bytes as base64 text.
[[nodiscard]] inline std::string to_base64(std::string_view bytes) {
    std::string text;
    text.reserve((bytes.size() + 2) / 3 * 4);
    for (std::size_t at = 0; at < bytes.size(); at += 3) {
        const std::string_view group = bytes.substr(at, 3);
        std::uint32_t bits = 0;
        for (std::size_t i = 0; i < 3; ++i)
            bits = bits << 8 | (i < group.size() ? static_cast<std::uint8_t>(group[i]) : 0U);
        for (std::size_t i = 0; i < 4; ++i)
            text += i > group.size() ? '=' : detail::base64_digits[bits >> (18 - 6 * i) & 63];
    }
    return text;
}

/// Returns the bytes of a base64 text, or nothing if it is invalid. Padding is required.
[[nodiscard]] inline std::optional<std::string> from_base64(std::string_view text) {
    if (text.size() % 4 != 0) return std::nullopt;
    const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
    std::string bytes;
    bytes.reserve(text.size() / 4 * 3);
    for (std::size_t at = 0; at < text.size(); at += 4) {
        const std::size_t digits = at + 4 == text.size() ? 4 - padding : 4;
        std::uint32_t bits = 0;
        for (std::size_t i = 0; i < 4; ++i) {
            const std::uint8_t value =
                i < digits ? detail::base64_values[static_cast<std::uint8_t>(text[at + i])]
                           : std::uint8_t{0};
            if (value == 64) return std::nullopt;
            bits = bits << 6 | value;
        }
        for (std::size_t i = 0; i + 1 < digits; ++i)
            bytes += static_cast<char>(bits >> (16 - 8 * i) & 255);
    }
    return bytes;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
