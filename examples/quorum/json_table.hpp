// SPDX-License-Identifier: BSL-1.0
#pragma once

// Arranges JSON objects as a table with a column for each member's name.

#include <optional>
#include <string_view>

#include "quorum/table.hpp"

namespace quorum_tool {

/// Returns nothing if the text is neither JSON Lines nor a JSON array of objects.
/// Throws: std::runtime_error for invalid JSON, and for an object that is empty or repeats a name.
[[nodiscard]] std::optional<text_table> read_json_table(std::string_view text);

}  // namespace quorum_tool
