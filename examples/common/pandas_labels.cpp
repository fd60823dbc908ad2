// SPDX-License-Identifier: BSL-1.0
#include "common/pandas_labels.hpp"

#include <cstddef>
#include <string>
#include <string_view>

#include "common/table_row.hpp"

namespace examples {

std::size_t index_width(const table_row& header) {
    // An index is called "Unnamed: 0" after pandas has read its own file and has written it again.
    std::size_t count = 0;
    while (count < header.width() &&
           (header[count].empty() || header[count].starts_with("Unnamed: ")))
        ++count;
    return count;
}

numeric_header numeric_header_of(const table_row& row) {
    constexpr std::string_view digits = "0123456789";
    const std::size_t first = index_width(row);
    // The empty cell before the left border of "| 0 |" is no index.
    const bool has_index = first > (row.text.starts_with('|') ? 1U : 0U);
    std::size_t labels = 0;
    bool counts_from_zero = true;
    bool has_name_after_label = false;
    for (std::size_t i = first; i < row.width(); ++i) {
        if (row[i].find_first_of(digits) == std::string_view::npos) {
            has_name_after_label |= labels > 0;
        } else if (row[i].find_first_not_of(digits) == std::string_view::npos) {
            counts_from_zero &= row[i] == std::to_string(labels);
            ++labels;
        } else {
            return numeric_header::no;
        }
    }
    if (labels == 0 || (!has_index && !counts_from_zero)) return numeric_header::no;
    return has_index && counts_from_zero && !has_name_after_label ? numeric_header::certain
                                                                  : numeric_header::possible;
}

}  // namespace examples
