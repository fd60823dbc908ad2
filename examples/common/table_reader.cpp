// SPDX-License-Identifier: BSL-1.0
#include "common/table_reader.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "common/json_object.hpp"
#include "common/table_row.hpp"
#include "common/text_input.hpp"

namespace examples {
namespace {

constexpr std::string_view json_whitespace = " \t\n";

/// Joins the lines of indented JSON for a message.
std::string without_indentation(std::string_view json) {
    std::string joined;
    for (const char c : json) {
        if (!json_whitespace.contains(c))
            joined += c;
        else if (!joined.ends_with(' '))
            joined += ' ';
    }
    return joined;
}

}  // namespace

table_reader::table_reader(std::function<std::string()> more_lines, bool has_comments)
    : more_lines_(std::move(more_lines)), dialect_{.has_comments = has_comments} {}

table_reader::table_reader(std::string_view text, bool has_comments)
    : buffer_(text), dialect_{.has_comments = has_comments} {}

void table_reader::set_separator(char separator) {
    dialect_.separator = separator;
    is_delimited_ = true;
}

std::optional<table_row> table_reader::next() {
    while (is_in_array_ || byte_at(0) != EOF) {
        if (is_in_array_ || enter_array()) {
            if (auto row = next_in_array()) return row;
            continue;
        }
        if (starts_object(skip(" \t", 0))) {
            if (auto row = take_object()) return row;
        }
        const std::string_view line = rest_of_line();
        if (!trimmed(line).empty() && stated_separator(line) == 0) return take_line();
        advance(line.size() + 1);
    }
    return std::nullopt;
}

std::optional<std::string_view> table_reader::peek_line(std::size_t ahead) {
    for (std::size_t start = 0; byte_at(start) != EOF; --ahead) {
        const std::size_t end = std::min(unread().find('\n', start), unread().size());
        if (ahead == 0) return unread().substr(start, end - start);
        start = end + 1;
    }
    return std::nullopt;
}

/// Appends lines to the buffer, which invalidates views of it. Returns false at the end of the input.
bool table_reader::read_more() {
    const std::string lines = more_lines_ ? more_lines_() : std::string();
    if (lines.empty()) {
        more_lines_ = nullptr;
        return false;
    }
    if (unread().size() > most_line_bytes || last_line_ + 1 >= line_ + most_row_lines)
        throw text_error(
            fmt::format("line {}: the row is longer than the limit of {} lines or {} MiB; close "
                        "its quote or bracket",
                        line_, most_row_lines, most_line_bytes >> 20));
    last_line_ += static_cast<std::size_t>(std::ranges::count(lines, '\n'));
    buffer_.erase(0, std::exchange(position_, 0));
    buffer_ += lines;
    return true;
}

/// Returns an unread byte, or EOF. It waits for the byte if need be.
int table_reader::byte_at(std::size_t offset) {
    while (offset >= unread().size())
        if (!read_more()) return EOF;
    return static_cast<unsigned char>(unread()[offset]);
}

/// Returns the first offset from `offset` on that has none of the bytes.
std::size_t table_reader::skip(std::string_view bytes, std::size_t offset) {
    while (byte_at(offset) != EOF && bytes.contains(unread()[offset])) ++offset;
    return offset;
}

std::string_view table_reader::unread() const {
    return std::string_view(buffer_).substr(position_);
}

std::string_view table_reader::rest_of_line() const {
    return unread().substr(0, unread().find('\n'));
}

void table_reader::advance(std::size_t size) {
    const std::string_view passed = unread().substr(0, size);
    line_ += static_cast<std::size_t>(std::ranges::count(passed, '\n'));
    position_ += passed.size();
}

/// A UUID may stand in braces too, so an object shows by the quote of its first name.
bool table_reader::starts_object(std::size_t offset) {
    if (is_delimited_ || byte_at(offset) != '{') return false;
    const int first = byte_at(skip(json_whitespace, offset + 1));
    return first == '"' || first == '}';
}

/// Passes the "[" of an array of objects. An array of plain values is a list, which is left to the tool.
bool table_reader::enter_array() {
    const std::size_t bracket = skip(" \t", 0);
    is_in_array_ = !is_delimited_ && byte_at(bracket) == '[' &&
                   starts_object(skip(json_whitespace, bracket + 1));
    if (is_in_array_) advance(bracket + 1);
    return is_in_array_;
}

/// Returns the next element, or nothing after the closing bracket.
std::optional<table_row> table_reader::next_in_array() {
    advance(skip(", \t\n", 0));
    const int first = byte_at(0);
    if (first == ']') {
        advance(1);
        is_in_array_ = false;
        return std::nullopt;
    }
    std::optional<table_row> row = first == '{' ? take_object() : std::nullopt;
    if (!row.has_value()) {
        row = table_row{};
        row->line = line_;
        row->text = first == EOF ? "end of input" : trimmed(rest_of_line());
        row->kind = row_kind::invalid_json;
        row->error = first == EOF ? "the JSON array has no closing ]"
                                  : "expected an object, like the JSON array's first element";
    }
    if (row->kind == row_kind::invalid_json) {
        more_lines_ = nullptr;
        position_ = buffer_.size();
        is_in_array_ = false;
    }
    return row;
}

/// Returns nothing, and takes nothing, if the object is only the first cell of a line of delimited text.
std::optional<table_row> table_reader::take_object() {
    const std::size_t start = skip(" \t", 0);
    std::size_t end = start;
    table_row row = read_json_object([&] { return byte_at(end++); });
    row.line = line_;
    if (row.kind == row_kind::invalid_json) {
        // In JSON Lines, the next line is the next object, even if the parser has read into it.
        row.text = is_in_array_ ? without_indentation(unread().substr(0, end))
                                : std::string(trimmed(rest_of_line()));
        advance(rest_of_line().size());
        return row;
    }
    row.text = without_indentation(unread().substr(start, end - start));
    if (!is_in_array_) {
        end = skip(", \t", end);
        const int after = byte_at(end);
        if (after != '\n' && after != '{' && after != EOF) return std::nullopt;
    }
    advance(end);
    return row;
}

table_row table_reader::take_line() {
    table_row row;
    row.line = line_;
    row.text = trimmed(rest_of_line());
    std::size_t size = rest_of_line().size();
    if (is_comment(row.text, dialect_)) {
        row.kind = row_kind::comment;
    } else if (!is_delimited_) {
        row.cells.emplace_back(rest_of_line());
    } else {
        split_row split = split_first_row(unread(), dialect_);
        // Only a line with a quote can close the cell, so other lines need no new attempt.
        for (std::size_t seen = unread().size(); split.has_open_quote && read_more();
             seen = unread().size()) {
            if (unread().substr(seen).contains('"')) split = split_first_row(unread(), dialect_);
        }
        row.cells = std::move(split.cells);
        size = split.size;
    }
    advance(size + 1);
    return row;
}

}  // namespace examples
