// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the column of a table that has the delays, and checks that each row is a measurement.
// Each function throws std::runtime_error for what it refuses.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorum/table.hpp"

namespace quorum_tool {

/// Indexes of columns, from 0.
struct chosen_columns {
    std::size_t delays = 0;
    std::optional<std::size_t> counts;
    std::vector<std::string> warnings;
};

/// Takes the values of --column and --counts, which may be empty. Requires: the table has a row.
[[nodiscard]] chosen_columns choose_columns(const text_table& table, const std::string& column,
                                            const std::string& counts);

/// Refuses "0,8, 1,2", where only the commas before a space seem to separate. Requires: the table has a row.
void require_uniform_commas(const text_table& table, const table_options& given);

/// Throws an error that names the line of a row, the text at fault, and the reason.
[[noreturn]] void refuse_row(const table_row& row, std::string_view text, std::string_view why);

}  // namespace quorum_tool
