// SPDX-License-Identifier: BSL-1.0
#pragma once

// Removes from a recorded history what editors, terminals and browsers have added.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <coterie/check/detail/edn_reader.hpp>
#include <coterie/check/detail/words.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// Converts UTF-16 with a byte-order mark to UTF-8. Half a unit at the end becomes NUL, which no reader takes.
inline std::string utf8_of_utf16(std::string_view text) {
    const std::size_t high = text.starts_with("\xfe\xff") ? 0 : 1;
    const auto unit = [&](std::size_t at) {
        const auto byte = [&](std::size_t i) {
            return std::uint32_t{static_cast<unsigned char>(text[i])};
        };
        return at + 1 < text.size() ? byte(at + high) << 8 | byte(at + 1 - high) : 0;
    };
    std::string all;
    for (std::size_t at = 2; at < text.size(); at += 2) {
        std::uint32_t code = unit(at);
        if (code >> 10 == 0x36 && unit(at + 2) >> 10 == 0x37) {
            at += 2;
            code = 0x10000 + ((code - 0xd800) << 10) + (unit(at) - 0xdc00);
        }
        append_utf8(all, code);
    }
    return all;
}

/// Removes colours and byte-order marks, and makes Unicode spaces plain. Strings in quotes are values, and stay as they are.
inline std::string without_markup(std::string_view text) {
    // Most texts have none of these, and a search for their first bytes is fast.
    bool may_have_any = false;
    for (const char* first : {"\x1b[", "\xc2\xa0", "\xe2\x80", "\xe2\x81", "\xe3\x80", "\xef\xbb"})
        may_have_any = may_have_any || text.find(first) != std::string_view::npos;
    if (!may_have_any) return std::string(text);
    std::string all;
    all.reserve(text.size());
    bool is_quoted = false, is_escaped = false;
    while (!text.empty()) {
        const char c = text[0];
        std::size_t size = is_quoted ? 0 : unicode_space_size(text);
        if (size != 0 && !text.starts_with("\xef\xbb\xbf")) all.push_back(' ');
        if (c == '\x1b' && !is_quoted && text.starts_with("\x1b[")) {
            const std::size_t end = text.find_first_not_of("0123456789;", 2);
            if (end != std::string_view::npos && text[end] >= 'A') size = end + 1;
        }
        if (size == 0) {
            all.push_back(c);
            // A line of a log may have a single quote, so each line begins outside of strings.
            is_quoted = c != '\n' && c != '\r' && is_quoted != (c == '"' && !is_escaped);
            is_escaped = c == '\\' && !is_escaped;
        }
        text.remove_prefix(size != 0 ? size : 1);
    }
    return all;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
