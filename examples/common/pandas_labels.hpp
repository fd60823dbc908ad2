// SPDX-License-Identifier: BSL-1.0
#pragma once

// Recognizes what pandas writes around data without names: the column labels 0, 1, ... and the index.

#include <cstddef>
#include <cstdint>

#include "common/table_row.hpp"

namespace examples {

enum class numeric_header : std::uint8_t {
    no,
    possible,  ///< "0", "0,1", "host,0" or ",3", which may also be data
    certain    ///< ",0,1": an unnamed index, and the labels from 0 at the end
};

/// Returns whether the first row of a table is a header although it has numbers.
[[nodiscard]] numeric_header numeric_header_of(const table_row& row);

/// Returns the number of columns before the first one that has a name. They hold the index.
[[nodiscard]] std::size_t index_width(const table_row& header);

}  // namespace examples
