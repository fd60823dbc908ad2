// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads text as editors, shells and spreadsheets save it, and makes a user's text safe to print.

#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>

namespace examples {

/// Input that cannot be read as text. run_program() reports it as bad input.
struct text_error : std::runtime_error {
    using std::runtime_error::runtime_error;
};

// The limits on input refuse a wrong file or an endless stream before it fills the memory. The --help of the tools and
// docs/tools.md state them.

/// The most bytes of a text that is read as a whole. Parsing it takes about ten times as much memory.
inline constexpr std::size_t most_text_bytes = std::size_t{512} << 20;
/// The most bytes of a line. A whole JSON document is often one line.
inline constexpr std::size_t most_line_bytes = std::size_t{128} << 20;
/// The most bytes of a script of `cart` or `partition`.
inline constexpr std::size_t most_script_bytes = std::size_t{32} << 20;

/// Converts the bytes of a text file to UTF-8 with "\n" at the end of each line.
///
/// It reads UTF-8, and UTF-16 in both byte orders with or without a byte order mark (BOM). Text that has no UTF-8
/// character beyond ASCII is read as Windows-1252; in other text an invalid byte stays as it is. Every BOM is dropped,
/// also in the middle of joined files. CRLF and CR become LF.
/// Throws: text_error for binary data, UTF-32, broken UTF-16, and UTF-16 joined with another encoding.
[[nodiscard]] std::string decode_text(std::string bytes);

/// Reads a file, or standard input for "-", through decode_text().
/// Throws: text_error with the path and the reason: "a.txt: cannot be read: Is a directory". It stops reading as soon as
/// the text exceeds `most_bytes`, or a line exceeds most_line_bytes.
[[nodiscard]] std::string read_text(const std::string& path,
                                    std::size_t most_bytes = most_text_bytes);

/// Returns the next lines of standard input, decoded as by decode_text(), or "" at its end. It returns a line as soon as
/// that has arrived; only UTF-16 is read to its end first. Throws: text_error, as read_text() does.
[[nodiscard]] std::string read_input_lines();

/// Removes spaces, tabs and no-break spaces at both ends.
[[nodiscard]] std::string_view trimmed(std::string_view text);

/// Converts the ASCII letters to lower case.
[[nodiscard]] std::string lower_case(std::string_view text);

/// Replaces no-break spaces and the other spaces of Unicode by " ", and drops those without width. Text that was copied
/// from a web page or a spreadsheet has them.
[[nodiscard]] std::string with_plain_spaces(std::string_view text);

/// Returns whether a line is one that a database client prints around a table: "+----+", "(2 rows)", "2 rows in set".
[[nodiscard]] bool is_table_frame(std::string_view line);

/// Replaces control characters, bidirectional controls and invalid UTF-8 by visible escapes such as \x1B. Newlines, tabs
/// and all other text stay, so a second call changes nothing.
[[nodiscard]] std::string for_terminal(std::string_view text);

}  // namespace examples
