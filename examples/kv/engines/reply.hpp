// SPDX-License-Identifier: BSL-1.0
#pragma once

// Replies in the Redis protocol, second edition (RESP2): redis.io/docs/latest/develop/reference/protocol-spec.

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kv {

inline constexpr std::string_view ok = "+OK\r\n";
inline constexpr std::string_view nil = "$-1\r\n";
inline constexpr std::string_view wrong_type =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view not_an_integer = "ERR value is not an integer or out of range";
inline constexpr std::string_view would_overflow = "ERR increment or decrement would overflow";

/// Bytes of the replies to commands that an engine carries out together. What does not fit is answered with an error.
inline constexpr std::size_t most_answer = std::size_t{64} << 20;
inline constexpr std::string_view too_large_answer =
    "ERR response too large: at most 64 MB; ask for fewer keys at a time";

/// With so many bytes of replies, a client's further commands wait until these are sent.
inline constexpr std::size_t enough_replies = std::size_t{1} << 20;

namespace detail {
inline void append_line(std::string& out, char kind, std::int64_t n) {
    char text[24];
    char* const end = std::to_chars(text, text + sizeof text, n).ptr;
    out += kind;
    out.append(text, end);
    out += "\r\n";
}
}  // namespace detail

/// Appends an integer.
inline void append_integer(std::string& out, std::int64_t n) { detail::append_line(out, ':', n); }
/// Appends a text of any bytes.
inline void append_bulk(std::string& out, std::string_view text) {
    detail::append_line(out, '$', static_cast<std::int64_t>(text.size()));
    out += text;
    out += "\r\n";
}
/// Returns the bytes that append_bulk() appends.
[[nodiscard]] inline std::size_t bulk_size(std::string_view text) noexcept {
    std::size_t digits = 1;
    for (std::size_t rest = text.size(); rest >= 10; rest /= 10) ++digits;
    return digits + text.size() + 5;
}
/// Appends the beginning of an array. So many replies must follow.
inline void append_array(std::string& out, std::size_t size) {
    detail::append_line(out, '*', static_cast<std::int64_t>(size));
}
/// Appends an error: its first word is its kind. What would end the line becomes a blank.
inline void append_error(std::string& out, std::string_view text) {
    out += '-';
    for (const char c : text) out += c == '\r' || c == '\n' ? ' ' : c;
    out += "\r\n";
}

}  // namespace kv
