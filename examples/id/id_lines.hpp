// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the ids in what people paste or export: quoted ids, lists, JSON and tables.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace id_tool {

/// Returns the items of a list, without the quotes, brackets and spaces around them. Commas, semicolons, tabs and line
/// breaks separate items. A number with thousands separators stays one item, so that no part of it passes for an id.
[[nodiscard]] std::vector<std::string> ids_in(std::string_view text);

/// What one line of the input has.
struct line_content {
    std::vector<std::string> ids;
    bool is_bad_row = false;  ///< A cell too few or too many hides which cell is the id.
    bool is_doubtful_header =
        false;  ///< The line is one name, such as `order_id`, which may also be a bad id.
};

/// Reads the lines of one input. After a header with columns such as `id` or `order_id`, it takes only
/// those columns.
class id_lines {
public:
    [[nodiscard]] line_content read(std::string_view line);

private:
    [[nodiscard]] line_content read_row(std::string_view line) const;

    bool has_data_ = false;
    std::vector<std::string> header_;
    std::string separator_;             // of a table with several columns
    std::size_t width_ = 0;             // the number of its columns
    std::vector<std::size_t> columns_;  // those of its columns that hold ids
};

}  // namespace id_tool
