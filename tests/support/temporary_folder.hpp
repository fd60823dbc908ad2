// SPDX-License-Identifier: BSL-1.0
#pragma once

// A folder for the files of one test. Its name is unique, since tests run side by side.

#include <stdlib.h>

#include <filesystem>
#include <string>
#include <system_error>

#include "support/catch.hpp"

namespace coterie::test {

/// A new folder, which goes with all that is in it.
class temporary_folder {
public:
    temporary_folder() {
        REQUIRE(::mkdtemp(name_.data()) != nullptr);
        path_ = name_;
    }
    temporary_folder(const temporary_folder&) = delete;
    temporary_folder& operator=(const temporary_folder&) = delete;
    ~temporary_folder() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }

    [[nodiscard]] const std::filesystem::path& path() const noexcept { return path_; }

private:
    std::string name_ = (std::filesystem::temp_directory_path() / "coterie-XXXXXX").string();
    std::filesystem::path path_;
};

}  // namespace coterie::test
