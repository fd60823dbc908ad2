// SPDX-License-Identifier: BSL-1.0
#include "common/file.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>

#include <fcntl.h>
#include <unistd.h>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/posix_files.hpp>

namespace examples {

namespace {

std::string text_of(int error) { return std::generic_category().message(error); }

}  // namespace

// The mode "e" is close-on-exec, which a std::fstream cannot have.
std::optional<std::string> read_file(const std::string& path, std::size_t most) {
    std::FILE* const file = std::fopen(path.c_str(), "rbe");
    if (file == nullptr) return std::nullopt;
    std::string text;
    std::array<char, 4096> block{};
    while (text.size() < most && std::feof(file) == 0 && std::ferror(file) == 0) {
        const std::size_t wanted = std::min(block.size(), most - text.size());
        text.append(block.data(), std::fread(block.data(), 1, wanted, file));
    }
    const bool is_read = std::ferror(file) == 0;
    std::fclose(file);
    if (!is_read) return std::nullopt;
    return text;
}

std::optional<std::string> why_not_writable(const std::string& path) {
    std::error_code error;
    const auto there = std::filesystem::status(path, error);
    if (std::filesystem::is_directory(there)) return text_of(EISDIR);
    if (std::filesystem::exists(there)) {
        if (::access(path.c_str(), W_OK) == 0) return std::nullopt;
        return text_of(errno);
    }
    // Whether a file can be made shows when one is.
    const int made = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (made < 0) return text_of(errno);
    ::close(made);
    ::unlink(path.c_str());
    return std::nullopt;
}

bool try_write_file(const std::string& path, std::string_view text) {
    errno = 0;
    std::FILE* const file = std::fopen(path.c_str(), "wbe");
    if (file == nullptr) return false;
    const bool is_written = std::fwrite(text.data(), 1, text.size(), file) == text.size();
    return std::fclose(file) == 0 && is_written;
}

bool try_write_private_file(const std::string& path, std::string_view text) {
    // The file keeps the mode with which it is created here.
    const coterie::adapt::detail::descriptor created(path, O_WRONLY | O_CREAT);
    coterie::adapt::posix_files::close_to_others(path);
    return created.is_open() && try_write_file(path, text);
}

void write_file(const std::string& path, std::string_view text) {
    if (try_write_file(path, text)) return;
    const int error = errno;
    throw std::runtime_error(path + ": cannot be written" +
                             (error != 0 ? ": " + text_of(error) : ""));
}

}  // namespace examples
