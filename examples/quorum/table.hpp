// SPDX-License-Identifier: BSL-1.0
#pragma once

// Splits a text into the titles, the header and the rows of a table of numbers, and finds its separator.

#include <string>
#include <string_view>
#include <vector>

#include "common/table_row.hpp"

namespace quorum_tool {

using examples::table_row;

/// What the command line says about a file of delays. An empty field is found from the file.
struct table_options {
    std::string column;          ///< a name, a number from 1, or "all"
    std::string counts;          ///< the column that says how often each delay occurred, or "none"
    std::string unit;            ///< of numbers that have none
    std::string separator;       ///< one of separator_names()
    std::string decimal;         ///< "point" or "comma"
    std::string numeric_header;  ///< "yes" if the first row with numbers names the columns, or "no"

    /// Returns '.' or ',', or 0 if the option was not given.
    [[nodiscard]] char decimal_mark() const {
        return decimal.empty() ? '\0' : decimal == "point" ? '.' : ',';
    }
};

[[nodiscard]] std::vector<std::string> separator_names();

struct text_table {
    char separator = '\n';         ///< '\n' if each line is one cell
    std::vector<table_row> notes;  ///< titles, repeated headers, and comments, which have no cells
    table_row header;              ///< has no cells if there is none
    table_row units;               ///< a second header that has only units, or no cells
    std::vector<table_row> rows;   ///< without empty ones
    std::vector<std::string> warnings;  ///< how an ambiguous row was read
};

/// Reads a text with "\n" at the end of its lines. Throws: std::runtime_error if the separator is ambiguous.
[[nodiscard]] text_table read_table(std::string_view text, const table_options& given);

/// Reads the first two rows of a text that has only numbers, to find whether it has a numeric header.
[[nodiscard]] text_table read_head_of_list(std::string_view text, const table_options& given);

}  // namespace quorum_tool
