// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the ids in what people paste or export: quoted ids, lists, JSON and tables.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/table_reader.hpp"
#include "common/table_row.hpp"

namespace id_tool {

/// Returns the items of a list, without the quotes, brackets and spaces around them. Commas, semicolons, tabs and line
/// breaks separate items. A number with thousands separators stays one item, so that no part of it passes for an id.
[[nodiscard]] std::vector<std::string> ids_in(std::string_view text);

/// What one row of the input has.
struct line_content {
    std::string text;
    std::vector<std::string> ids;
    std::string error;    ///< why the ids of the row cannot be found
    std::string warning;  ///< how an ambiguous row was read
};

/// Reads the rows of one input. After a header with columns such as `id` or `order_id`, it takes only
/// those columns. Lines of text above the first header are its title, and are skipped with a warning.
class id_lines {
public:
    /// `more_lines` is as for examples::table_reader.
    explicit id_lines(std::function<std::string()> more_lines);

    /// Returns the next row as soon as it has arrived, or nothing at the end. Only a line that may be a title waits for
    /// those after it. Throws: examples::text_error.
    [[nodiscard]] std::optional<line_content> next();

    /// Returns whether a header has named the columns.
    [[nodiscard]] bool has_header() const { return !header_.empty(); }

private:
    void read_list_or_header(std::string_view line, line_content& found);
    void read_row(const examples::table_row& row, line_content& found);
    void warn_of_index(line_content& found);

    examples::table_reader reader_;
    std::optional<std::size_t> title_lines_;  // is counted before the first row
    bool has_data_ = false;
    bool has_warned_of_index_ = false;
    std::vector<std::string> header_;
    std::size_t width_ = 0;             // the number of columns of a table
    std::size_t index_width_ = 0;       // of a table of pandas in which no column is named like ids
    std::vector<std::size_t> columns_;  // those that hold ids, if there are several columns
};

}  // namespace id_tool
