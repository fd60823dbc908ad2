// SPDX-License-Identifier: BSL-1.0

// Apart from main.cpp: this unit alone depends on where the sources lie.

#include "support/data.hpp"

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <stdexcept>

#include "support/skip.hpp"

namespace coterie::test {

std::filesystem::path data_dir() {
    const char* const given = std::getenv("COTERIE_TEST_DATA");
    return given != nullptr ? given : project_data_dir();
}

std::filesystem::path project_data_dir() { return COTERIE_TEST_DATA_DIR; }

std::optional<std::filesystem::path> external_data(const std::filesystem::path& name) {
    const char* const folder = std::getenv("COTERIE_EXTERNAL_DATA");
    if (folder == nullptr || *folder == '\0') {
        skip("COTERIE_EXTERNAL_DATA does not name a folder with " + name.string());
        return std::nullopt;
    }
    const std::filesystem::path path = folder / name;
    if (!std::filesystem::exists(path))
        throw std::runtime_error("COTERIE_EXTERNAL_DATA is set, but there is no " + path.string());
    return path;
}

}  // namespace coterie::test
