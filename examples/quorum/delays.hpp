// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads measured delays from a list of numbers, or from one column of a table.

#include <string>
#include <vector>

#include <coterie/quorum/delay.hpp>

#include "quorum/table.hpp"

namespace quorum_tool {

struct measured_delays {
    coterie::quorum::empirical samples;
    std::string summary;  ///< the count, the range, and how the file was read
    std::vector<std::string>
        warnings;  ///< where the file is ambiguous, and the option that decides
};

/// Reads a file, or standard input for "-".
/// Throws: std::runtime_error if a row is no measurement, or if the column, the unit or a number is ambiguous.
[[nodiscard]] measured_delays read_delays(const std::string& path, const table_options& given);

}  // namespace quorum_tool
