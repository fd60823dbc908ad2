// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads text as editors, shells and spreadsheets save it, and makes a user's text safe to print.

#include <string>
#include <string_view>

namespace examples {

/// Converts the bytes of a text file to UTF-8 with "\n" at the end of each line.
///
/// It reads UTF-8, and UTF-16 in both byte orders with or without a byte order mark (BOM). Text that has no UTF-8
/// character beyond ASCII is read as Windows-1252; in other text an invalid byte stays as it is. Every BOM is dropped,
/// also in the middle of joined files. CRLF and CR become LF.
/// Throws: std::runtime_error for binary data, UTF-32, broken UTF-16, and UTF-16 joined with another encoding.
[[nodiscard]] std::string decode_text(std::string bytes);

/// Reads a file, or standard input for "-", through decode_text().
/// Throws: std::runtime_error with the path and the reason: "a.txt: cannot be read: Is a directory".
[[nodiscard]] std::string read_text(const std::string& path);

/// Replaces control characters and invalid UTF-8 by visible escapes such as \x1B. Newlines, tabs and all other text
/// stay, so a second call changes nothing.
[[nodiscard]] std::string for_terminal(std::string_view text);

}  // namespace examples
