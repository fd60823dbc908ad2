// SPDX-License-Identifier: BSL-1.0
#pragma once

// Files as texts.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace examples {

/// All of a file, or its first `most` bytes; nothing where it cannot be read.
[[nodiscard]] std::optional<std::string> read_file(const std::string& path,
                                                   std::size_t most = std::string::npos);

/// Why a file cannot be written: "No such file or directory". Changes no file. Returns: nothing where it can.
[[nodiscard]] std::optional<std::string> why_not_writable(const std::string& path);

/// Makes a text all of a file. Returns: whether it could.
[[nodiscard]] bool try_write_file(const std::string& path, std::string_view text);

/// The same for users' data: other users cannot read the file, also if it was there before.
[[nodiscard]] bool try_write_private_file(const std::string& path, std::string_view text);

/// Like try_write_file. Throws: std::runtime_error, which says why it cannot.
void write_file(const std::string& path, std::string_view text);

}  // namespace examples
