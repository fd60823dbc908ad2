// SPDX-License-Identifier: BSL-1.0
#include "common/secret.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <expected>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/file.hpp"
#include "common/shell.hpp"
#include "common/text_input.hpp"

namespace examples {

namespace {

/// Undoes what an editor did to a secret. Unlike decode_text() it leaves 8-bit and binary secrets as they are, since
/// the other side compares bytes.
std::string decode_secret(std::string bytes) {
    if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) return decode_text(bytes);
    if (static_cast<std::size_t>(std::ranges::count(bytes, '\0')) * 3 > bytes.size()) {
        try {
            return decode_text(bytes);
        } catch (const text_error&) {
            return bytes;  // It is not UTF-16 without a BOM, so it is binary.
        }
    }
    constexpr std::string_view bom = "\xEF\xBB\xBF";
    std::string text;
    for (std::string_view rest = bytes; !rest.empty();) {
        if (rest.starts_with(bom) && (text.empty() || text.back() == '\n')) {
            rest.remove_prefix(bom.size());
            continue;
        }
        text += rest.front() == '\r' ? '\n' : rest.front();
        rest.remove_prefix(rest.starts_with("\r\n") ? 2 : 1);
    }
    return text;
}

constexpr std::size_t most_secret_bytes = 1 << 20;

constexpr const char* allow_readable = "COTERIE_ALLOW_READABLE_SECRETS";

/// Returns whether all users can read a file, and the operator has not accepted that. It takes a variable and no
/// option, so that one setting of a container covers the server, its readiness check and the operator's commands.
bool is_exposed(const std::string& path) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment
    const char* const accepted = std::getenv(allow_readable);
    if (accepted != nullptr && std::string_view(accepted) == "1") return false;
    std::error_code error;
    const auto allowed = std::filesystem::status(path, error).permissions();
    return !error &&
           (allowed & std::filesystem::perms::others_read) != std::filesystem::perms::none;
}

}  // namespace

std::expected<std::string, std::string> read_secret(const std::string& option,
                                                    const std::string& path) {
    const std::string name = option + ' ' + path;
    std::optional<std::string> text = read_file(path, most_secret_bytes + 1);
    if (!text.has_value()) return std::unexpected(name + ": expected a file that can be read");
    if (text->size() > most_secret_bytes)
        return std::unexpected(
            name + ": larger than the limit of 1 MiB; expected a file with only the secret");
    try {
        text = decode_secret(*std::move(text));
    } catch (const text_error& error) {
        return std::unexpected(name + ": " + error.what());
    }
    if (text->find_first_not_of(" \t\r\n") == std::string::npos)
        return std::unexpected(name + ": the file is empty; expected a secret");
    if (is_exposed(path))
        return std::unexpected(name + ": the file is world-readable; chmod 600 " +
                               shell_path(path) + ", mount it with defaultMode 0440, or set " +
                               allow_readable + "=1");
    return *std::move(text);
}

std::expected<std::string, std::string> read_password(const std::string& path) {
    if (path.empty()) return std::string();
    // With etcdctl and redis-cli, this option is the password itself. So an error repeats it only if it looks like a path.
    if (std::error_code error;
        !path.starts_with('/') && !std::filesystem::exists(path, error) &&
        !std::filesystem::exists(std::filesystem::path(path).parent_path(), error))
        return std::unexpected("--password: no such file; expected a file that has the password");
    auto text = read_secret("--password", path);
    if (!text.has_value()) return text;
    text->resize(std::min(text->find_first_of("\r\n"), text->size()));
    if (text->empty())
        return std::unexpected("--password " + path + ": expected a password in the first line");
    return text;
}

}  // namespace examples
