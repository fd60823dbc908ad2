// SPDX-License-Identifier: BSL-1.0
#include "kv/server/scan_command.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <system_error>
#include <vector>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"
#include "kv/server/glob.hpp"

namespace kv {

std::expected<scan_command, std::string> parse_scan(const words& command) {
    scan_command scan;
    const char* const end = command[1].data() + command[1].size();
    const auto [at, error] = std::from_chars(command[1].data(), end, scan.cursor);
    if (error != std::errc() || at != end) return std::unexpected("ERR invalid cursor");
    for (std::size_t i = 2; i < command.size(); i += 2) {
        if (i + 1 == command.size()) return std::unexpected("ERR syntax error");
        const std::string& value = command[i + 1];
        if (is_word(command[i], "COUNT")) {
            const auto count = parse_integer(value);
            if (!count.has_value()) return std::unexpected(std::string(not_an_integer));
            if (*count < 1) return std::unexpected("ERR syntax error");
            scan.count =
                static_cast<std::size_t>(std::min<std::int64_t>(*count, scan_command::max_count));
        } else if (is_word(command[i], "MATCH")) {
            if (value.size() > scan_command::max_pattern)
                return std::unexpected("ERR too long a pattern: at most " +
                                       std::to_string(scan_command::max_pattern) + " bytes");
            scan.pattern = value;
        } else if (is_word(command[i], "TYPE")) {
            scan.type = value;
        } else {
            return std::unexpected("ERR syntax error");
        }
    }
    return scan;
}

void append_page(std::string& out, const scan_command& scan, key_page page) {
    std::erase_if(page.keys, [&](const key_page::item& item) {
        return (scan.type.has_value() && !is_word(*scan.type, item.is_set ? "SET" : "STRING")) ||
               !matches_glob(scan.pattern, item.key);
    });
    append_array(out, 2);
    append_bulk(out, std::to_string(page.cursor));
    append_array(out, page.keys.size());
    for (const key_page::item& item : page.keys) append_bulk(out, item.key);
}

}  // namespace kv
