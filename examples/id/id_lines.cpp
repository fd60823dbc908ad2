// SPDX-License-Identifier: BSL-1.0
#include "id/id_lines.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>

#include "common/text_input.hpp"

namespace id_tool {

namespace {

constexpr std::string_view any_separator = ",;\t\n";

/// Removes what surrounds an id. No id begins or ends with one of these. A spreadsheet writes ="123" or '123 to keep
/// all digits.
std::string unwrapped(std::string_view cell) {
    constexpr auto wrappers = std::to_array<std::string_view>(
        {" ", "\t", "\r", "=\"", "\\\"", "\"", "'", "`", "[",         "]",     "(",
         ")", "“",  "”",  "„",   "‘",    "’",  "«", "»", "ObjectId(", "UUID(", "ULID("});
    for (std::size_t before = 0; before != cell.size();) {
        before = cell.size();
        for (const std::string_view w : wrappers) {
            if (cell.starts_with(w)) cell.remove_prefix(w.size());
            if (cell.ends_with(w)) cell.remove_suffix(w.size());
        }
    }
    return std::string(cell);
}

/// Splits a text at the separators outside double quotes.
std::vector<std::string> cells_of(std::string_view text, std::string_view separators) {
    std::vector<std::string> cells(1);
    bool is_quoted = false;
    for (const char c : examples::with_plain_spaces(text)) {
        if (c == '"') is_quoted = !is_quoted;
        if (!is_quoted && separators.contains(c))
            cells.emplace_back();
        else
            cells.back() += c;
    }
    for (std::string& cell : cells) cell = unwrapped(cell);
    return cells;
}

/// Returns true for 1,541,815 and for 1,54182E+18, as spreadsheets show large numbers.
bool is_formatted_number(std::string_view text) {
    const std::size_t comma = text.find(',');
    if (comma == 0 || comma > 3 || text.find_first_not_of("0123456789,Ee+") != text.npos)
        return false;
    if (text.contains('+')) return true;
    for (std::size_t i = comma; i < text.size(); ++i)
        if ((text[i] == ',') != ((i - comma) % 4 == 0)) return false;
    return (text.size() - comma) % 4 == 0;
}

constexpr auto is_decimal = [](char c) { return c >= '0' && c <= '9'; };

std::string lowered(std::string text) {
    for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return text;
}

bool names_ids(std::string name) {
    // A NanoID has 21 characters, and may end in "Id" by chance.
    if (name.size() == 21 || std::ranges::any_of(name, is_decimal)) return false;
    if (name.ends_with('s')) name.pop_back();
    const bool is_camel_case = name.size() > 2 && name[name.size() - 3] >= 'a';
    if (is_camel_case && (name.ends_with("Id") || name.ends_with("ID"))) return true;
    const std::string word = lowered(name.substr(name.find_last_of("_-. ") + 1));
    return word == "id" || word == "uuid" || word == "guid" || word == "ulid" ||
           word == "snowflake";
}

/// A line with a number or an id in it is no header, and neither is JSON.
bool is_header(std::string_view line, const std::vector<std::string>& cells) {
    const auto is_data = [](const std::string& cell) {
        return (!cell.empty() && is_decimal(cell.front())) ||
               std::ranges::count_if(cell, is_decimal) > 4;
    };
    return !line.starts_with('{') && !line.starts_with('[') &&
           std::ranges::any_of(cells, names_ids) && std::ranges::none_of(cells, is_data);
}

/// A line such as "not-an-id" or "invalid_id" ends as the name of a column does.
bool may_be_bad_id(const std::string& name) {
    constexpr auto words = std::to_array<std::string_view>(
        {"no", "not", "bad", "invalid", "missing", "unknown", "null"});
    const std::string lower = lowered(name);
    return name.contains('-') || std::ranges::any_of(words, [&](std::string_view word) {
               return lower.starts_with(word) &&
                      (name[word.size()] < 'a' || name[word.size()] > 'z');
           });
}

/// Returns the members of a JSON object that are named like ids. A line without any is returned whole, to be refused.
std::vector<std::string> ids_of_object(std::string_view line) {
    const auto object = nlohmann::json::parse(line, nullptr, false);
    std::vector<std::string> ids;
    for (const auto& member : object.items()) {
        if (!names_ids(member.key())) continue;
        const nlohmann::json& value = member.value();
        if (value.is_structured()) return {std::string(line)};
        ids.push_back(value.is_string() ? value.get<std::string>() : value.dump());
    }
    if (ids.empty()) ids.emplace_back(line);
    return ids;
}

}  // namespace

std::vector<std::string> ids_in(std::string_view text) {
    std::vector<std::string> ids;
    for (std::string& part : cells_of(text, any_separator))
        if (!part.empty()) ids.push_back(std::move(part));
    std::string joined;
    for (const std::string& id : ids) (joined += joined.empty() ? "" : ",") += id;
    if (is_formatted_number(joined) && text.contains(joined)) return {joined};
    return ids;
}

line_content id_lines::read(std::string_view line) {
    // Excel names its separator in a first line, and Markdown puts fences around a list.
    if (line.starts_with("sep=") || line.starts_with("```") || examples::is_table_frame(line))
        return {};
    if (header_.empty() && line.starts_with("{\"")) return {ids_of_object(line)};
    std::vector<std::string> ids = ids_in(line);
    if (ids.empty() || ids == header_) return {};  // Joined tables repeat their header.
    if (!header_.empty()) {
        if (!has_data_ && line.contains("--") && line.find_first_not_of("-+|: ") == line.npos)
            return {};
        has_data_ = true;
        return columns_.empty() ? line_content{std::move(ids)} : read_row(line);
    }
    std::size_t at = line.find_first_of(any_separator);
    if (at == line.npos) at = line.find('|');
    const std::string separator(at == line.npos ? "" : line.substr(at, 1));
    const std::vector<std::string> names = cells_of(line, separator);
    const bool is_one_name = ids.size() == 1 && separator != "|";
    if (!is_header(line, names) || (is_one_name && (has_data_ || may_be_bad_id(ids.front())))) {
        has_data_ = has_data_ || std::ranges::any_of(line, is_decimal);
        return {std::move(ids)};
    }
    header_ = ids;
    has_data_ = false;
    separator_ = separator;
    width_ = names.size();
    for (std::size_t i = 0; width_ > 1 && i < width_; ++i)
        if (names_ids(names[i])) columns_.push_back(i);
    return {
        .ids = {},
        .is_doubtful_header = is_one_name && ids.front().size() > std::string_view("uuids").size()};
}

line_content id_lines::read_row(std::string_view line) const {
    const auto cells = cells_of(line, separator_);
    line_content row;
    for (const std::size_t column : columns_) {
        // The cells of such a row may have moved, and any number would pass for a Snowflake.
        if (column >= cells.size() ||
            (cells.size() != width_ && std::ranges::all_of(cells[column], is_decimal)))
            return {.ids = {}, .is_bad_row = true};
        if (!cells[column].empty()) row.ids.push_back(cells[column]);
    }
    return row;
}

}  // namespace id_tool
