// SPDX-License-Identifier: BSL-1.0
#pragma once

// Where data-driven tests read their rows.

#include <filesystem>
#include <optional>

namespace coterie::test {

/// The folder that COTERIE_TEST_DATA names, else tests/data.
[[nodiscard]] std::filesystem::path data_dir();

/// The project's tests/data, whatever COTERIE_TEST_DATA names.
[[nodiscard]] std::filesystem::path project_data_dir();

/// A file or folder of another project's test data, below the folder that COTERIE_EXTERNAL_DATA names. Without that
/// variable the run is marked as skipped, and nothing is returned. Throws if the variable is set and the path is missing.
[[nodiscard]] std::optional<std::filesystem::path> external_data(const std::filesystem::path& name);

}  // namespace coterie::test
