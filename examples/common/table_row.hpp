// SPDX-License-Identifier: BSL-1.0
#pragma once

// One row of a user's table, and the rules that split delimited text into cells.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace examples {

enum class row_kind : std::uint8_t {
    cells,        ///< a row of delimited text
    comment,      ///< a comment, or a line that a program prints around a table; it has no cells
    json_object,  ///< the cells are the values of its members
    invalid_json
};

struct table_row {
    std::size_t line = 0;  ///< from 1
    std::string text;      ///< for messages: the row's first line, or its JSON object
    std::vector<std::string> cells;
    std::vector<std::string> names;  ///< of the members of a JSON object
    row_kind kind = row_kind::cells;
    std::string error;  ///< what is wrong with invalid JSON

    /// Returns a cell, which is empty beyond the end of the row.
    [[nodiscard]] std::string_view operator[](std::size_t column) const {
        return column < cells.size() ? cells[column] : std::string_view();
    }
    /// Returns the number of cells without the empty ones at the end.
    [[nodiscard]] std::size_t width() const;
};

/// The separator of a table with one column.
inline constexpr char no_separator = '\n';

struct table_dialect {
    char separator = no_separator;  ///< ' ' stands for any run of spaces and tabs
    bool has_comments = false;      ///< whether "#" and "//" begin a comment
};

struct split_row {
    std::vector<std::string> cells;  ///< without their quotes and padding
    std::size_t size = 0;            ///< of the row in the text, without its last newline
    bool has_open_quote = false;     ///< More text could close it, and would change the cells.
};

/// Splits the first row of a text. A cell in double quotes may span lines; a quote that is never closed is text.
[[nodiscard]] split_row split_first_row(std::string_view text, table_dialect dialect);

/// Returns whether a trimmed line is a comment of the dialect, the frame of a table, or a Markdown fence.
[[nodiscard]] bool is_comment(std::string_view line, table_dialect dialect);

/// Returns whether a trimmed line may underline a header, as "---+---" does.
[[nodiscard]] bool is_ruler(std::string_view line);

/// Returns the separator that Excel names in a first line such as "sep=;", or 0.
[[nodiscard]] char stated_separator(std::string_view text);

}  // namespace examples
