// SPDX-License-Identifier: BSL-1.0
#pragma once

// Words and numbers as they stand in recorded histories.

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

constexpr bool is_digit(char c) noexcept { return c >= '0' && c <= '9'; }

/// Takes the digits at the front of a text.
constexpr std::string_view take_digits(std::string_view& text) noexcept {
    std::size_t size = 0;
    while (size < text.size() && is_digit(text[size])) ++size;
    const std::string_view digits = text.substr(0, size);
    text.remove_prefix(size);
    return digits;
}

/// Takes the first character of a text if it is one of these.
constexpr bool take_one_of(std::string_view& text, std::string_view characters) noexcept {
    if (text.empty() || characters.find(text[0]) == std::string_view::npos) return false;
    text.remove_prefix(1);
    return true;
}

/// Takes the next word of a line. Returns: an empty one at the end.
constexpr std::string_view take_word(std::string_view& line,
                                     std::string_view blanks = " \t\r") noexcept {
    line.remove_prefix(std::min(line.find_first_not_of(blanks), line.size()));
    const std::string_view word = line.substr(0, line.find_first_of(blanks));
    line.remove_prefix(word.size());
    return word;
}

/// Returns whether a word is in a list that has a space before and after each word.
constexpr bool is_one_of(std::string_view word, std::string_view list) noexcept {
    if (word.empty() || word.find(' ') != std::string_view::npos) return false;
    for (std::size_t at = list.find(word); at != std::string_view::npos;
         at = list.find(word, at + 1))
        if (list[at - 1] == ' ' && list[at + word.size()] == ' ') return true;
    return false;
}

/// Returns the bytes of the Unicode space or byte-order mark at the front of a text; 0 if there is none.
constexpr std::size_t unicode_space_size(std::string_view text) noexcept {
    if (text.empty() || static_cast<unsigned char>(text[0]) < 0xc2) return 0;
    if (text.starts_with("\xc2\xa0")) return 2;
    const std::string_view c = text.substr(0, 3);
    const bool is_space = (c >= "\xe2\x80\x80" && c <= "\xe2\x80\x8b") || c == "\xe2\x80\xaf" ||
                          c == "\xe2\x81\xa0" || c == "\xe3\x80\x80" || c == "\xef\xbb\xbf";
    return is_space && c.size() == 3 ? 3 : 0;
}

/// Returns a name in lower case, without spaces, quotes, colons, hyphens and underscores.
inline std::string plain_name(std::string_view name) {
    std::string plain;
    while (!name.empty()) {
        const std::size_t space = unicode_space_size(name);
        const char c = name[0];
        if (space == 0 && c != ' ' && c != '"' && c != '\'' && c != ':' && c != '-' && c != '_')
            plain.push_back(c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c);
        name.remove_prefix(std::max<std::size_t>(space, 1));
    }
    return plain;
}

/// The plain names of the calls of all models.
inline constexpr std::string_view all_calls =
    " read write cas get put append add remove broadcast enqueue dequeue drain increment inc incr "
    "decrement dec decr acquire release lock unlock expire use txn ";

/// Appends a decimal number in one spelling, without rounding: 1.0 and 1e0 are 1, and 2.50 is 2.5.
///
/// Returns: false, and appends nothing, for other words. 007 and 0e12 are none, because they may be ids.
inline bool append_decimal_number(std::string& out, std::string_view word) {
    const bool is_negative = word.starts_with('-');
    take_one_of(word, "+-");
    const std::string_view whole = take_digits(word);
    if (whole.empty() || (whole.size() > 1 && whole[0] == '0')) return false;
    std::string digits(whole);
    if (take_one_of(word, ".")) digits.append(take_digits(word));
    const std::size_t zeros = std::min(digits.find_first_not_of('0'), digits.size());
    auto point = static_cast<std::ptrdiff_t>(whole.size()) - static_cast<std::ptrdiff_t>(zeros);
    if (take_one_of(word, "eE")) {
        const bool is_below_one = word.starts_with('-');
        take_one_of(word, "+-");
        const std::string_view power = take_digits(word);
        std::ptrdiff_t exponent = 0;
        for (const char c : power.substr(0, 3)) exponent = 10 * exponent + (c - '0');
        if (power.empty() || power.size() > 3 || (zeros == digits.size() && exponent != 0))
            return false;
        point += is_below_one ? -exponent : exponent;
    }
    take_one_of(word, "NM");  // Clojure marks big numbers so.
    if (!word.empty()) return false;
    if (zeros == digits.size()) return out.push_back('0'), true;
    digits.erase(digits.find_last_not_of('0') + 1).erase(0, zeros);
    if (is_negative) out.push_back('-');
    if (point <= 0) {
        out.append("0.").append(static_cast<std::size_t>(-point), '0');
    } else if (const auto at = static_cast<std::size_t>(point); at < digits.size()) {
        digits.insert(at, 1, '.');
    } else {
        digits.resize(at, '0');
    }
    out.append(digits);
    return true;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
