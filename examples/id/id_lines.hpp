// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the ids in what people paste or export: quoted ids, lists, JSON arrays and CSV tables.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace id_tool {

/// Returns the items of a list, without the quotes, brackets and spaces around them. Commas, semicolons, tabs and line
/// breaks separate items. A number with thousands separators stays one item, so that no part of it passes for an id.
[[nodiscard]] std::vector<std::string> ids_in(std::string_view text);

/// Reads the lines of one input. After a header with columns such as `id` or `order_id`, it takes only
/// those columns.
class id_lines {
public:
    /// Returns the ids of the next line.
    [[nodiscard]] std::vector<std::string> read(std::string_view line);

private:
    std::vector<std::string> header_;
    std::string separator_;             // of a table with several columns
    std::vector<std::size_t> columns_;  // those of its columns that hold ids
};

}  // namespace id_tool
