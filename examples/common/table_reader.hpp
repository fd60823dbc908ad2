// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the rows of a user's table: delimited text, JSON Lines, or a JSON array of objects. A tool decides by itself
// which row is the header and which columns it needs, since that depends on what it looks for.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/table_row.hpp"

namespace examples {

/// The most lines of one row of a stream. A quoted cell and a JSON object may span lines.
inline constexpr std::size_t most_row_lines = 1'000'000;

/// Until set_separator() is called, a row is a JSON object, or else a line, which is the row's only cell.
class table_reader {
public:
    /// `more_lines` returns one or more whole lines that end in "\n", or "" at the end of the input. It is called only
    /// when a row is incomplete, so that a tool can answer each row of a pipe at once.
    table_reader(std::function<std::string()> more_lines, bool has_comments);
    table_reader(std::string_view text, bool has_comments);

    /// Reads all later rows as delimited text.
    void set_separator(char separator);

    /// Returns the next row, or nothing at the end. It skips empty lines and Excel's "sep=;".
    /// Invalid JSON inside an array is the last row, since the start of the next object is unknown.
    /// Throws: text_error if a row of `more_lines` does not end within most_row_lines and most_line_bytes.
    [[nodiscard]] std::optional<table_row> next();

    /// Returns an unread line without taking it, or nothing beyond the end. `ahead` counts from 0. It waits for the
    /// line if need be. The view is valid until the next call.
    [[nodiscard]] std::optional<std::string_view> peek_line(std::size_t ahead);

private:
    bool read_more();
    [[nodiscard]] int byte_at(std::size_t offset);
    [[nodiscard]] std::size_t skip(std::string_view bytes, std::size_t offset);
    [[nodiscard]] std::string_view unread() const;
    [[nodiscard]] std::string_view rest_of_line() const;
    void advance(std::size_t size);

    [[nodiscard]] bool starts_object(std::size_t offset);
    bool enter_array();
    [[nodiscard]] std::optional<table_row> next_in_array();
    [[nodiscard]] std::optional<table_row> take_object();
    [[nodiscard]] table_row take_line();

    std::function<std::string()> more_lines_;  // is empty after the end of the input
    std::string buffer_;
    std::size_t position_ = 0;   // of the first unread byte in the buffer
    std::size_t line_ = 1;       // of that byte
    std::size_t last_line_ = 0;  // the number of lines that more_lines_ has ended
    table_dialect dialect_;
    bool is_delimited_ = false;
    bool is_in_array_ = false;
};

}  // namespace examples
