// SPDX-License-Identifier: BSL-1.0
#pragma once

// The lines of a log that the reader does not take for events. Those of other loggers are skipped. But a line that
// resembles an event is an error: without a response, an operation has an unknown outcome and is never wrong.

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <coterie/check/detail/words.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

inline bool is_comment(std::string_view line) {
    std::string_view word = take_word(line);
    if (word.starts_with(';') || word.starts_with("//") || word.starts_with("```")) return true;
    return !word.empty() && word.find_first_not_of('#') == std::string_view::npos;
}

inline bool is_log_level(std::string_view word) {
    return is_one_of(plain_name(word), " trace debug info warn warning error fatal ");
}

/// Whether a word names a call, perhaps with its argument: `read`, `:read`, `write(1)`.
inline bool names_call(std::string_view word) {
    return is_one_of(plain_name(word.substr(0, word.find_first_of("(=]"))), all_calls);
}

/// Whether a line has an event as named values: "process=1 type=ok f=read", or "type: ok, f: read".
inline bool resembles_named_values(std::string_view line) {
    static constexpr std::string_view blanks = " \t\r,;|&{}()";
    if (line.find('=') == line.npos && line.find(": ") == line.npos) return false;
    bool has_call = false, has_process = false, has_type_name = false, has_type = false;
    for (auto word = take_word(line, blanks); !word.empty(); word = take_word(line, blanks)) {
        const std::size_t sign = word.find_first_of("=:");
        if (sign == 0 || sign == word.npos) continue;
        std::string_view rest = line, value = word.substr(sign + 1);
        if (value.empty()) value = take_word(rest, blanks);
        const std::string name = plain_name(word.substr(0, sign));
        has_call = has_call || names_call(value);
        has_process = has_process || is_one_of(name, " process proc p client worker thread ");
        has_type_name = has_type_name || is_one_of(name, " type event kind phase ");
        has_type = has_type || is_one_of(plain_name(value), " invoke ok fail ");
    }
    return has_call && (has_process ? has_type_name || has_type : has_type_name && has_type);
}

/// Whether a line has the words of an event, in a form that the reader does not know.
inline bool resembles_event(std::string_view line) {
    static constexpr std::string_view blanks = " \t\r,;|";
    std::string_view rest = line;
    const std::string_view first = take_word(rest, blanks), second = take_word(rest, blanks),
                           third = take_word(rest, blanks);
    // A process, an unknown type and a call: "c1 return read 1".
    const bool has_four = !take_word(rest, blanks).empty() && take_word(rest, blanks).empty();
    const bool may_be_process = line.starts_with(first) && !is_log_level(first) &&
                                (has_four || std::any_of(first.begin(), first.end(), is_digit));
    const bool is_prose = is_one_of(second, " a and by: for in no not of on the to ");
    if (may_be_process && !is_prose && !is_log_level(second) && names_call(third)) return true;
    // A type and a call anywhere: "client 1: OK read 1". The level INFO of a log is no type.
    rest = line;
    std::string_view before;
    for (auto word = take_word(rest, blanks); !word.empty(); word = take_word(rest, blanks)) {
        const bool is_type = before == ":info" || is_one_of(plain_name(before), " invoke ok fail ");
        if (is_type && names_call(word)) return true;
        before = word;
    }
    return resembles_named_values(line);
}

/// Whether a line has the fields of an event as a map.
inline bool resembles_map(std::string_view line) {
    const auto has = [&](std::string_view name) { return line.find(name) != line.npos; };
    return (has(":process ") && has(":type ")) || (has("\"process\"") && has("\"type\""));
}

/// Returns a text with each number as 0 and each run of blanks as a space. The events of a log begin with one shape.
inline std::string shape_of(std::string_view text) {
    std::string shape;
    for (char c : text) {
        c = is_digit(c) ? '0' : c == '\t' || c == '\r' ? ' ' : c;
        if (!shape.ends_with(c) || (c != '0' && c != ' ')) shape.push_back(c);
    }
    return shape;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
