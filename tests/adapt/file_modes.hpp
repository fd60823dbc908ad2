// SPDX-License-Identifier: BSL-1.0
#pragma once

// Who may use the files that a test has made.

#include <sys/stat.h>

#include <filesystem>
#include <map>
#include <string>

#include "support/temporary_folder.hpp"

namespace coterie::test {

/// A folder with the mode 0755, as Docker and systemd make them, and a umask that holds while it lives.
class open_folder {
public:
    explicit open_folder(mode_t mask) : usual_mask_(::umask(mask)) { set_mode(path(), 0755); }
    open_folder(const open_folder&) = delete;
    open_folder& operator=(const open_folder&) = delete;
    ~open_folder() { ::umask(usual_mask_); }

    static unsigned mode_of(const std::filesystem::path& file) {
        return static_cast<unsigned>(std::filesystem::status(file).permissions());
    }
    static void set_mode(const std::filesystem::path& file, unsigned mode) {
        std::filesystem::permissions(file, static_cast<std::filesystem::perms>(mode));
    }

    [[nodiscard]] std::string path() const { return folder_.path().string(); }
    [[nodiscard]] std::string path(const std::string& name) const { return path() + '/' + name; }

    /// Returns the mode of each file and folder below it, by its relative path.
    [[nodiscard]] std::map<std::string, unsigned> modes() const {
        std::map<std::string, unsigned> found;
        for (const auto& entry : std::filesystem::recursive_directory_iterator(path()))
            found[entry.path().lexically_relative(path()).string()] = mode_of(entry.path());
        return found;
    }

    /// Gives all files below it the mode that releases up to 0.5.0 gave them.
    void open_files_to_others() const {
        for (const auto& entry : std::filesystem::recursive_directory_iterator(path()))
            if (entry.is_regular_file()) set_mode(entry.path(), 0644);
    }

private:
    temporary_folder folder_;
    mode_t usual_mask_;
};

}  // namespace coterie::test
