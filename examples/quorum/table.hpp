// SPDX-License-Identifier: BSL-1.0
#pragma once

// Splits a text into the titles, the header and the rows of a table of numbers, and finds its separator.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace quorum_tool {

/// What the command line says about a file of delays. An empty field is found from the file.
struct table_options {
    std::string column;     ///< a name, a number from 1, or "all"
    std::string counts;     ///< the column that says how often each delay occurred, or "none"
    std::string unit;       ///< of numbers that have none
    std::string separator;  ///< one of separator_names()
    std::string decimal;    ///< "point" or "comma"

    /// Returns '.' or ',', or 0 if the option was not given.
    [[nodiscard]] char decimal_mark() const {
        return decimal.empty() ? '\0' : decimal == "point" ? '.' : ',';
    }
};

[[nodiscard]] std::vector<std::string> separator_names();

/// A row, or a line outside the table. The views point into the text that was split.
struct table_row {
    std::size_t line = 0;
    std::string_view text;
    std::vector<std::string_view> cells;

    /// Returns a cell, which is empty beyond the end of the row.
    [[nodiscard]] std::string_view operator[](std::size_t column) const {
        return column < cells.size() ? cells[column] : std::string_view();
    }
    /// Returns the number of cells without the empty ones at the end.
    [[nodiscard]] std::size_t width() const;
};

struct text_table {
    char separator = '\n';         ///< '\n' if each line is one cell
    std::vector<table_row> notes;  ///< titles, repeated headers, and comments, which have no cells
    table_row header;              ///< has no cells if there is none
    table_row units;               ///< a second header that has only units, or no cells
    std::vector<table_row> rows;   ///< without empty ones
};

/// Reads a text with "\n" at the end of its lines. Throws: std::runtime_error if the separator is ambiguous.
[[nodiscard]] text_table read_table(std::string_view text, const table_options& given);

}  // namespace quorum_tool
