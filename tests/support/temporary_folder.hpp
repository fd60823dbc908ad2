// SPDX-License-Identifier: BSL-1.0
#pragma once

// A folder for the files of one test. Its name is unique, since tests run side by side.

#include <filesystem>
#include <random>
#include <string>
#include <system_error>

namespace coterie::test {

/// A new folder, which goes with all that is in it.
class temporary_folder {
public:
    temporary_folder() {
        std::random_device random;
        do path_ = std::filesystem::temp_directory_path() / ("coterie-" + std::to_string(random()));
        while (!std::filesystem::create_directory(path_));
        std::filesystem::permissions(path_, std::filesystem::perms::owner_all);
    }
    temporary_folder(const temporary_folder&) = delete;
    temporary_folder& operator=(const temporary_folder&) = delete;
    ~temporary_folder() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }

    [[nodiscard]] const std::filesystem::path& path() const noexcept { return path_; }

private:
    std::filesystem::path path_;
};

}  // namespace coterie::test
