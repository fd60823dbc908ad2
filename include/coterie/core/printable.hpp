// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes text from strangers fit to print. A name that a peer chose may hold anything: invalid UTF-8, line breaks,
// markup. These functions put it on one line of a terminal, and into XML and JSON.
//
//   append_printable(out, "a\nb\xFF");      // a\nb and U+FFFD, on one line
//   append_xml(out, "a < b");               // a &lt; b
//   append_json(out, "say \"no\"");         // "say \"no\"", with its quotes

#include <cstddef>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/utf8.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Calls `use(code, bytes)` for each character, as it is to be printed.
template <class Use>
constexpr void for_each_printable(std::string_view text, Use use) {
    while (!text.empty()) {
        const detail::character c = detail::first_character(text);
        if (!c.is_valid) {
            use(c.code, std::string_view("\xEF\xBF\xBD"));
        } else if (detail::must_be_escaped(c.code)) {
            std::string escape;
            detail::append_escape(escape, c.code);
            use(c.code, std::string_view(escape));
        } else {
            use(c.code, text.substr(0, c.size));
        }
        text.remove_prefix(c.size);
    }
}

/// Appends a text as one line of UTF-8.
constexpr void append_printable(std::string& out, std::string_view text) {
    for_each_printable(text, [&out](char32_t, std::string_view bytes) { out.append(bytes); });
}

/// Returns the columns that a character takes in a terminal. Characters of East Asia and pictographs take two.
constexpr std::size_t columns(char32_t c) noexcept {
    if (c < 0x1100) return 1;
    const bool is_wide = c <= 0x115F || (c >= 0x2E80 && c <= 0xA4CF) ||
                         (c >= 0xAC00 && c <= 0xD7A3) || (c >= 0xF900 && c <= 0xFAFF) ||
                         (c >= 0xFE30 && c <= 0xFE6F) || (c >= 0xFF00 && c <= 0xFF60) ||
                         (c >= 0x1F300 && c <= 0x1FAFF) || (c >= 0x20000 && c <= 0x3FFFD);
    return is_wide ? 2 : 1;
}

/// Returns the columns of a character that is printed as these bytes.
constexpr std::size_t columns(char32_t code, std::string_view bytes) noexcept {
    return detail::must_be_escaped(code) ? bytes.size() : columns(code);
}

/// Returns the columns that a text takes in a terminal, once it is printable.
constexpr std::size_t columns(std::string_view text) {
    std::size_t count = 0;
    for_each_printable(
        text, [&count](char32_t code, std::string_view bytes) { count += columns(code, bytes); });
    return count;
}

/// Cuts a text to `most` columns, with an ellipsis if something is missing.
/// Requires: most > 0.
COTERIE_DETAIL_CONSTEXPR std::string clipped(std::string_view text, std::size_t most) {
    std::string out;
    const bool is_cut = columns(text) > most;
    std::size_t left = is_cut ? most - 1 : most;
    for_each_printable(text, [&](char32_t code, std::string_view bytes) {
        const std::size_t width = columns(code, bytes);
        if (width <= left) out.append(bytes);
        left = width <= left ? left - width : 0;
    });
    if (is_cut) out.append("\xE2\x80\xA6");
    return out;
}

/// Appends a text as content of an XML element or attribute.
constexpr void append_xml(std::string& out, std::string_view text) {
    for_each_printable(text, [&out](char32_t code, std::string_view bytes) {
        switch (code) {
            case '&': out.append("&amp;"); break;
            case '<': out.append("&lt;"); break;
            case '>': out.append("&gt;"); break;
            case '"': out.append("&quot;"); break;
            default: out.append(bytes);
        }
    });
}

/// Appends a text as a JSON string, with its quotes.
COTERIE_DETAIL_CONSTEXPR void append_json(std::string& out, std::string_view text) {
    out.push_back('"');
    for_each_printable(text, [&out](char32_t, std::string_view bytes) {
        for (const char c : bytes) {
            if (c == '"' || c == '\\') out.push_back('\\');
            out.push_back(c);
        }
    });
    out.push_back('"');
}

/// Appends spaces until the text since `start` takes `width` columns.
COTERIE_DETAIL_CONSTEXPR void pad_to(std::string& out, std::size_t start, std::size_t width) {
    const std::size_t has = columns(std::string_view(out).substr(start));
    if (has < width) out.append(width - has, ' ');
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
