// SPDX-License-Identifier: BSL-1.0
#pragma once

// The replies that differ between the two versions of the Redis protocol. A client chooses its version by HELLO.
//
// Engines always reply in RESP2, because the engine `raft` keeps replies in its snapshots. A session translates them.

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kv/engines/reply.hpp"

namespace kv {

/// A version of the protocol.
enum class resp : std::uint8_t {
    v2 = 2,
    v3 = 3
};

/// Appends the reply for a missing value.
inline void append_null(std::string& out, resp version) {
    out += version == resp::v3 ? "_\r\n" : nil;
}

/// Appends the beginning of a map. A name and a value must follow for each entry.
inline void append_map(std::string& out, resp version, std::size_t size) {
    if (version == resp::v2) return append_array(out, 2 * size);
    detail::append_line(out, '%', static_cast<std::int64_t>(size));
}

/// Appends the beginning of a set. Its members must follow.
inline void append_set(std::string& out, resp version, std::size_t size) {
    detail::append_line(out, version == resp::v3 ? '~' : '*', static_cast<std::int64_t>(size));
}

/// Appends plain text that a client shows without quotes.
inline void append_verbatim(std::string& out, resp version, std::string_view text) {
    if (version == resp::v2) return append_bulk(out, text);
    constexpr std::string_view format = "txt:";
    detail::append_line(out, '=', static_cast<std::int64_t>(format.size() + text.size()));
    out.append(format).append(text).append("\r\n");
}

/// Takes the first of an engine's replies, and appends it in the given version. `is_set` says that an array stands for a set.
inline void translate_reply(std::string& out, resp version, std::string_view& replies,
                            bool is_set) {
    for (std::size_t left = 1; left > 0 && !replies.empty(); --left) {
        const char prefix = replies.front();
        const std::size_t line = std::min(replies.find('\n'), replies.size() - 1) + 1;
        std::int64_t length = 0;
        if (prefix == '$' || prefix == '*')
            std::from_chars(replies.data() + 1, replies.data() + line, length);
        const auto size = static_cast<std::size_t>(length);
        const std::string_view part =
            replies.substr(0, prefix == '$' && length >= 0 ? line + size + 2 : line);
        replies.remove_prefix(part.size());
        if (length < 0)
            append_null(out, version);
        else if (prefix == '*' && is_set)
            append_set(out, version, size);
        else
            out += part;
        if (prefix == '*' && length > 0) left += size;
    }
}

}  // namespace kv
