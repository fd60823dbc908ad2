// SPDX-License-Identifier: BSL-1.0
#pragma once

// SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. An engine lists a page of keys, and the command filters it.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"

namespace kv {

/// The arguments of one step of a scan.
struct scan_command {
    /// A larger COUNT counts as this one, since a node does nothing else during a step.
    static constexpr std::size_t max_count = 10'000;
    /// In bytes. A match may take this many steps for each byte of a key.
    static constexpr std::size_t max_pattern = 1'024;

    std::uint64_t cursor = 0;
    std::size_t count = 10;
    std::string pattern = "*";
    std::optional<std::string> type;
};

/// Reads a SCAN. Requires: at least two words. Errors: the text of an error reply.
[[nodiscard]] std::expected<scan_command, std::string> parse_scan(const words& command);

/// Appends the reply: the next cursor, and those keys of the page that the command asks for.
void append_page(std::string& out, const scan_command& scan, key_page page);

}  // namespace kv
