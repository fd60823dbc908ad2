// SPDX-License-Identifier: BSL-1.0
#include "id/title.hpp"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <string_view>

#include "common/text_input.hpp"

namespace id_tool {

namespace {

bool has_digit(std::string_view text) { return text.find_first_of("0123456789") != text.npos; }

bool has_letter(std::string_view text) {
    return std::ranges::any_of(text, [](unsigned char c) { return std::isalpha(c) != 0; });
}

bool is_in_word(unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; }

/// The lengths are one less than those of a TSID, and of a NanoID, which may have no digit.
bool is_nearly_id(std::string_view word) {
    const auto characters =
        std::ranges::count_if(word, [](char c) { return c != '-' && c != '_'; });
    return (characters >= 12 && has_digit(word)) || word.size() >= 20;
}

/// A number with thousands separators differs from a date by its many digits, unless that has a time of day.
bool is_date_or_ruler(std::string_view line) {
    const auto digit_count =
        std::ranges::count_if(line, [](char c) { return c >= '0' && c <= '9'; });
    return !has_letter(line) && line.find_first_of("-./=") != line.npos &&
           (digit_count <= 8 || line.contains(':'));
}

}  // namespace

bool may_be_title(std::string_view line, bool is_below_title) {
    constexpr std::size_t longest_title = 10'000;
    line = examples::trimmed(line);
    if (line.size() > longest_title || line.starts_with('{') || line.starts_with('[')) return false;
    if (line.find_first_not_of(",;\t\" ") == line.npos) return true;
    const auto is_lower = [](unsigned char c) { return std::islower(c) != 0; };
    if (!is_below_title && std::ranges::all_of(line, is_lower)) return false;

    // A line that is mostly beyond ASCII has the words of another script.
    const auto beyond_ascii =
        std::ranges::count_if(line, [](unsigned char c) { return c >= 0x80; });
    bool has_plain_word = static_cast<std::size_t>(beyond_ascii) * 2 > line.size();
    for (std::string_view rest = line; !rest.empty();) {
        const std::string_view word(rest.begin(), std::ranges::find_if_not(rest, is_in_word));
        if (is_nearly_id(word)) return false;
        has_plain_word |= has_letter(word) && !has_digit(word);
        rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    }
    return has_plain_word || (is_below_title && is_date_or_ruler(line));
}

}  // namespace id_tool
