// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads one JSON object as a row of a table.

#include <functional>

#include "common/table_row.hpp"

namespace examples {

/// Returns the names and cells of an object, or a row of the kind invalid_json. The caller sets its line and text.
///
/// A number keeps its digits, and a nested value becomes "{...}" or "[...]". `next_byte` returns a byte from 0 to 255,
/// or EOF. It is not called after the closing brace. Requires: the first byte is "{".
[[nodiscard]] table_row read_json_object(const std::function<int()>& next_byte);

}  // namespace examples
