// SPDX-License-Identifier: BSL-1.0
#include "id/id_lines.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/pandas_labels.hpp"
#include "common/table_reader.hpp"
#include "common/table_row.hpp"
#include "common/text_input.hpp"
#include "id/title.hpp"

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

/// Splits a list at the separators outside double quotes. Unlike a table, a list may mix its separators.
std::vector<std::string> items_of(std::string_view list) {
    std::vector<std::string> items(1);
    bool is_quoted = false;
    for (const char c : examples::with_plain_spaces(list)) {
        if (c == '"') is_quoted = !is_quoted;
        if (!is_quoted && any_separator.contains(c))
            items.emplace_back();
        else
            items.back() += c;
    }
    for (std::string& item : items) item = unwrapped(item);
    return items;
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

bool names_ids(std::string name) {
    // A NanoID has 21 characters, and may end in "Id" by chance.
    if (name.size() == 21 || std::ranges::any_of(name, is_decimal)) return false;
    if (name.ends_with('s')) name.pop_back();
    const bool is_camel_case = name.size() > 2 && name[name.size() - 3] >= 'a';
    if (is_camel_case && (name.ends_with("Id") || name.ends_with("ID"))) return true;
    const std::string word = examples::lower_case(name.substr(name.find_last_of("_-. ") + 1));
    return word == "id" || word == "uuid" || word == "guid" || word == "ulid" ||
           word == "snowflake";
}

/// A line with a number or an id in it is no header, unless the numbers are the labels of pandas. Neither is JSON.
bool is_header(const examples::table_row& row, bool may_have_labels) {
    const auto is_data = [](const std::string& cell) {
        return (!cell.empty() && is_decimal(cell.front())) ||
               std::ranges::count_if(cell, is_decimal) > 4;
    };
    if (row.text.starts_with('{') || row.text.starts_with('[')) return false;
    const auto labels =
        may_have_labels ? examples::numeric_header_of(row) : examples::numeric_header::no;
    if (labels == examples::numeric_header::certain) return true;
    return std::ranges::any_of(row.cells, names_ids) &&
           (labels == examples::numeric_header::possible ||
            std::ranges::none_of(row.cells, is_data));
}

/// Returns whether a list begins with a short number and goes on with an id, as "4,01ARZ3NDEKTSV4RRFFQ69G5FAV" does.
bool may_begin_with_index(const std::vector<std::string>& items) {
    constexpr std::size_t longest_index = 9;
    const auto is_long = [](const std::string& item) { return item.size() > longest_index; };
    return !is_long(items.front()) && std::ranges::all_of(items.front(), is_decimal) &&
           std::ranges::any_of(items, is_long);
}

/// Returns whether a cell of an index may be an id, and is no row number, date or short name.
bool may_be_id(std::string_view cell) {
    constexpr std::size_t shortest = 13;  // a TSID
    return cell.size() >= shortest && cell.find_first_of(" :.") == cell.npos &&
           std::ranges::any_of(cell, is_decimal);
}

/// A line such as "not-an-id" or "invalid_id" ends as the name of a column does.
bool may_be_bad_id(const std::string& name) {
    constexpr auto words = std::to_array<std::string_view>(
        {"no", "not", "bad", "invalid", "missing", "unknown", "null"});
    const std::string lower = examples::lower_case(name);
    return name.contains('-') || std::ranges::any_of(words, [&](std::string_view word) {
               return lower.starts_with(word) &&
                      (name[word.size()] < 'a' || name[word.size()] > 'z');
           });
}

/// A line outside a table, read as a header would be.
struct possible_header {
    examples::table_row names;
    char separator = examples::no_separator;
    bool has_labels = false;  ///< whether it may have the column labels of pandas
    bool is_one_name = false;
    bool is_header = false;
};

/// `items` are those of ids_in(). Requires: there is one at least.
possible_header read_as_header(std::string_view line, const std::vector<std::string>& items,
                               bool has_data) {
    possible_header read;
    std::size_t at = line.find_first_of(any_separator);
    if (at == line.npos) at = line.find('|');
    if (at != line.npos) read.separator = line[at];
    read.names.text = examples::trimmed(line);
    for (const std::string& cell : examples::split_first_row(line, {read.separator}).cells)
        read.names.cells.push_back(unwrapped(cell));
    read.has_labels =
        !has_data && examples::numeric_header_of(read.names) != examples::numeric_header::no;
    read.is_one_name = items.size() == 1 && read.separator != '|' && !read.has_labels;
    read.is_header = is_header(read.names, read.has_labels) &&
                     !(read.is_one_name && (has_data || may_be_bad_id(items.front())));
    return read;
}

/// Returns the number of lines above the header at the start of the input, or 0 if one of them can be no title.
std::size_t count_title_lines(examples::table_reader& reader) {
    constexpr std::size_t most_title_lines = 20;
    std::size_t count = 0;
    bool has_title = false;
    for (std::size_t above = 0; above <= most_title_lines; ++above) {
        const std::optional<std::string_view> line = reader.peek_line(above);
        if (!line.has_value()) break;
        const bool may_be_skipped = may_be_title(*line, has_title);
        if (!may_be_skipped && !has_title) break;
        const std::vector<std::string> items = ids_in(*line);
        if (items.empty() || examples::stated_separator(*line) != 0) continue;
        if (const possible_header read = read_as_header(*line, items, false); read.is_header) {
            if (has_title) count = above;
            // A phrase such as "Order IDs" is a title if another header follows.
            if (!read.is_one_name || !items.front().contains(' ')) break;
        }
        if (!may_be_skipped) break;
        has_title = true;
    }
    return count;
}

/// Takes the members of a JSON object that are named like ids, in the order of their names.
void read_object(const examples::table_row& row, line_content& found) {
    std::multimap<std::string_view, std::string_view> members;
    for (std::size_t i = 0; i < row.names.size(); ++i)
        if (names_ids(row.names[i])) members.emplace(row.names[i], row[i]);
    for (const auto& member : members) found.ids.emplace_back(member.second);
    if (members.empty()) found.error = "expected a member named like id, uuid or order_id";
}

}  // namespace

std::vector<std::string> ids_in(std::string_view text) {
    std::vector<std::string> ids;
    for (std::string& part : items_of(text))
        if (!part.empty()) ids.push_back(std::move(part));
    std::string joined;
    for (const std::string& id : ids) (joined += joined.empty() ? "" : ",") += id;
    if (is_formatted_number(joined) && text.contains(joined)) return {joined};
    return ids;
}

// A row such as "#general,<id>" is data, so the input has no comments.
id_lines::id_lines(std::function<std::string()> more_lines)
    : reader_(std::move(more_lines), /*has_comments=*/false) {}

std::optional<line_content> id_lines::next() {
    if (!title_lines_.has_value()) title_lines_ = count_title_lines(reader_);
    const std::optional<examples::table_row> row = reader_.next();
    if (!row.has_value()) return std::nullopt;
    line_content found;
    found.text = row->text;
    found.error = row->error;
    if (row->kind == examples::row_kind::json_object) read_object(*row, found);
    if (row->kind != examples::row_kind::cells) return found;
    if (row->line <= *title_lines_) {
        if (!ids_in(row->text).empty()) found.warning = "skipped as a title";
        return found;
    }
    if (header_.empty())
        read_list_or_header((*row)[0], found);
    else
        read_row(*row, found);
    return found;
}

void id_lines::read_list_or_header(std::string_view line, line_content& found) {
    found.ids = ids_in(line);
    if (found.ids.empty()) return;
    const auto [names, separator, has_labels, is_one_name, names_columns] =
        read_as_header(line, found.ids, has_data_);
    if (!names_columns) {
        if (has_labels || may_begin_with_index(found.ids)) warn_of_index(found);
        has_data_ = has_data_ || std::ranges::any_of(line, is_decimal);
        return;
    }
    header_ = std::exchange(found.ids, {});
    has_data_ = false;
    width_ = names.cells.size();
    if (is_one_name && header_.front().size() > std::string_view("uuids").size())
        found.warning = "skipped as a header";
    if (width_ == 1) return;

    reader_.set_separator(separator);
    for (std::size_t i = 0; i < width_; ++i)
        if (names_ids(names.cells[i])) columns_.push_back(i);
    if (!columns_.empty()) return;
    index_width_ = examples::index_width(names);
    for (std::size_t i = index_width_; i < names.width(); ++i) columns_.push_back(i);
    if (columns_.size() > 1)
        found.warning = "no column is named like id, so all but the index are read as ids";
}

void id_lines::read_row(const examples::table_row& row, line_content& found) {
    std::vector<std::string> items = ids_in(row.text);
    if (items == header_) return;  // Joined tables repeat their header.
    // The ruler is as wide as the name, so that of "id" has only two characters.
    if (!has_data_ && (examples::is_ruler(row.text) || row.text == "--")) return;
    const auto is_blank = [](const std::string& cell) { return unwrapped(cell).empty(); };
    if (items.empty() && std::ranges::all_of(row.cells, is_blank)) return;
    has_data_ = true;
    if (columns_.empty()) found.ids = std::move(items);
    // The index holds the ids if pandas has counted them or has grouped by them.
    for (std::size_t i = 0; i < index_width_; ++i) {
        if (!may_be_id(row[i])) continue;
        found.ids.push_back(unwrapped(row[i]));
        warn_of_index(found);
    }
    for (const std::size_t column : columns_) {
        std::string cell = unwrapped(row[column]);
        // The cells of such a row may have moved, and any number would pass for a Snowflake.
        if (column >= row.cells.size() ||
            (row.cells.size() != width_ && std::ranges::all_of(cell, is_decimal))) {
            found.ids.clear();
            found.error = "expected as many cells as the header has";
            return;
        }
        if (!cell.empty()) found.ids.push_back(std::move(cell));
    }
}

void id_lines::warn_of_index(line_content& found) {
    if (std::exchange(has_warned_of_index_, true)) return;
    found.warning =
        "read as ids, but a cell may be a header or an index; give the column of the ids the "
        "header id";
}

}  // namespace id_tool
