// SPDX-License-Identifier: BSL-1.0
#include "kv/server/folder_format.hpp"

#include <cstddef>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

#include <coterie/core/detail/record_frame.hpp>

#include "common/file.hpp"

namespace kv {

namespace {

std::string newer_format_message(const std::filesystem::path& file, std::string_view found,
                                 unsigned newest) {
    return fmt::format(
        "{}: unsupported format version {}; expected at most {}; start the release of kv that "
        "wrote it",
        file.string(), found, newest);
}

std::optional<std::string> check_folder_version(const std::filesystem::path& file) {
    constexpr std::string_view prefix = "format=";
    const std::string text = examples::read_file(file).value_or("");
    std::istringstream fields(text.substr(0, text.find('\n')));
    for (std::string field; fields >> field;) {
        if (!field.starts_with(prefix)) continue;
        const std::string version = field.substr(prefix.size());
        if (unsigned number = 0;
            !(std::istringstream(version) >> number) || number > newest_folder_format)
            return newer_format_message(file, version, newest_folder_format);
    }
    return std::nullopt;
}

// A damaged header is left to the record log, which reports it.
std::optional<std::string> check_log_version(const std::filesystem::path& file) {
    using header = coterie::detail::log_file_header;
    constexpr std::size_t version_offset = 7;
    header::bytes bytes{};
    const std::string text = examples::read_file(file, header::size).value_or("");
    text.copy(reinterpret_cast<char*>(bytes.data()), header::size);
    if (text.size() < header::size || !header::is_whole(bytes) ||
        bytes[version_offset] <= header::version)
        return std::nullopt;
    return newer_format_message(file,
                                std::to_string(std::to_integer<unsigned>(bytes[version_offset])),
                                std::to_integer<unsigned>(header::version));
}

}  // namespace

// The engine dynamo has one store, so the check of its version is left to adapt::sqlite_store.
std::optional<std::string> find_newer_format(const std::string& folder) {
    if (auto newer = check_folder_version(std::filesystem::path(folder) / "whose")) return newer;
    std::error_code error;
    std::filesystem::recursive_directory_iterator files(
        folder, std::filesystem::directory_options::skip_permission_denied, error);
    const std::filesystem::recursive_directory_iterator end;
    for (; !error && files != end; files.increment(error)) {
        const std::filesystem::path& file = files->path();
        if (file.extension() != ".log" && file.extension() != ".snapshot") continue;
        // Opening a pipe would wait for its writer.
        if (std::error_code ignored; !files->is_regular_file(ignored)) continue;
        if (auto newer = check_log_version(file)) return newer;
    }
    return std::nullopt;
}

}  // namespace kv
