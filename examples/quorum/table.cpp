// SPDX-License-Identifier: BSL-1.0

#include "quorum/table.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <limits>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "common/pandas_labels.hpp"
#include "common/table_reader.hpp"
#include "common/table_row.hpp"
#include "quorum/cell.hpp"

namespace quorum_tool {
namespace {

using examples::no_separator;
using examples::numeric_header;

/// The order is that of preference, since a comma or a space also occurs inside cells.
constexpr std::array<std::pair<char, std::string_view>, 6> named_separators{
    {{'\t', "tab"},
     {';', "semicolon"},
     {'|', "pipe"},
     {',', "comma"},
     {' ', "space"},
     {no_separator, "none"}}};

/// Joins "0.8 ms" and "latency (ms)" again, which a space does not separate.
std::vector<std::string> with_units_joined(std::vector<std::string> words, char separator) {
    if (separator != ' ') return words;
    std::vector<std::string> cells;
    for (std::string& word : words) {
        if (!cells.empty() &&
            (find_unit(word) != nullptr ? read_quantity(cells.back()).has_value()
                                        : word.starts_with('(') && word.ends_with(')')))
            cells.back() += ' ' + word;
        else
            cells.push_back(std::move(word));
    }
    return cells;
}

std::vector<std::string> cells_of(std::string_view line, char separator) {
    return with_units_joined(
        examples::split_first_row(line, {separator, /*has_comments=*/true}).cells, separator);
}

bool has_number(const std::vector<std::string>& cells) {
    return std::ranges::any_of(
        cells, [](std::string_view cell) { return read_quantity(cell).has_value(); });
}

std::vector<bool> places_of_numbers(const table_row& row) {
    std::vector<bool> places(row.width());
    for (std::size_t i = 0; i < places.size(); ++i) places[i] = read_quantity(row[i]).has_value();
    return places;
}

/// Returns whether a row is surely a header, and no title or failed measurement.
bool names_columns(const table_row& row, const table_options& given) {
    if (has_number(row.cells)) return false;
    return std::ranges::any_of(row.cells, [&](std::string_view cell) {
        if (!cell.empty() && lower_case(cell) == lower_case(given.column)) return true;
        const column_meaning meaning = meaning_of(cell);
        return meaning.is_delay &&
               (row.width() > 1 || (meaning.unit != nullptr && !cell.contains(' ')));
    });
}

/// Returns whether rows[first], the first row with a number, is a header.
numeric_header judge_numeric_header(const std::vector<table_row>& rows, std::size_t first,
                                    const table_options& given) {
    if (first == rows.size() || given.numeric_header == "no") return numeric_header::no;
    if (given.numeric_header == "yes") return numeric_header::certain;
    if (first + 1 == rows.size()) return numeric_header::no;
    const numeric_header labels = examples::numeric_header_of(rows[first]);
    // An index has a value in each row. Without one, the table only has an empty first column.
    const std::size_t index = examples::index_width(rows[first]);
    if (labels == numeric_header::no || index == 0 || !rows[first + 1][index - 1].empty())
        return labels;
    return rows[first][index] == "0" ? numeric_header::possible : numeric_header::no;
}

/// Returns the number of rows that are titles or the header.
std::size_t count_leading_rows(const std::vector<table_row>& rows, char separator,
                               const table_options& given) {
    const auto index = [&](auto at) { return static_cast<std::size_t>(at - rows.begin()); };
    const auto is_data = [](const table_row& row) { return has_number(row.cells); };
    std::size_t first = index(std::ranges::find_if(rows, is_data));
    // Below "host,rtt", the row ",0" is a measurement without its host.
    const bool has_names_above =
        first > 0 && names_columns(rows[first - 1], given) &&
        rows[first - 1].width() >= rows[std::min(first, rows.size() - 1)].width();
    if ((!has_names_above || given.numeric_header == "yes") &&
        judge_numeric_header(rows, first, given) == numeric_header::certain)
        return first + 1;
    // A line such as "Samples;1000" is a title if a header follows, and the rows of that header differ from it.
    for (std::size_t i = first; i + 1 < rows.size() && !looks_like_value(rows[i][0]); ++i) {
        if (!names_columns(rows[i], given)) continue;
        const auto places = places_of_numbers(rows[i + 1]);
        if (is_data(rows[i + 1]) &&
            std::ranges::none_of(
                rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(i),
                [&](const table_row& r) { return places_of_numbers(r) == places; }))
            return i + 1;
        break;
    }
    if (first == rows.size()) return first;
    // The first measurements may have failed. Such rows have no number, but they are no titles.
    for (std::size_t i = first; i-- > 0;)
        if (separator != ' ' && rows[i].width() >= rows[first].width() &&
            names_columns(rows[i], given))
            return i + 1;
    const std::vector<bool> places = places_of_numbers(rows[first]);
    // An unknown message that stands twice is no header.
    std::string_view repeated = first > 0 ? rows[first - 1].text : std::string_view();
    if (const column_meaning meaning = meaning_of(repeated);
        meaning.may_be_delay || !meaning.has_unknown_word ||
        std::ranges::count(rows, repeated, &table_row::text) < 2)
        repeated = {};
    const auto has_failed = [&](const table_row& row) {
        for (std::size_t i = 0; i < places.size(); ++i)
            if ((places[i] || row.width() == 1) && looks_like_value(row[i])) return true;
        return row.width() == 1 && row.text == repeated;
    };
    while (first > 0 && has_failed(rows[first - 1]) && !names_columns(rows[first - 1], given) &&
           (separator != ' ' || rows[first - 1].width() == 1 ||
            rows[first - 1].width() == places.size()))
        --first;
    return first;
}

/// Returns whether a line can be the header of a row. Only the columns of an index may lack a name.
bool fits_as_header(const table_row& names, const table_row& row, char separator) {
    if (separator == ' ') return names.width() == row.width();
    const bool has_labels = examples::numeric_header_of(names) == numeric_header::certain;
    const std::size_t index = has_labels ? examples::index_width(names) : row.width() > 1 ? 1 : 0;
    for (std::size_t i = index; i < row.width(); ++i)
        if (names[i].empty() && read_quantity(row[i]).has_value()) return false;
    return names.cells.size() >= row.width();
}

/// Returns whether a row has only units, as in "-,[ms]".
bool has_only_units(const table_row& row) {
    const auto is_unit = [](std::string_view cell) {
        const bool is_bracketed = cell.size() > 2 && (cell[0] == '(' || cell[0] == '[');
        return find_unit(is_bracketed ? cell.substr(1, cell.size() - 2) : cell) != nullptr;
    };
    return std::ranges::any_of(row.cells, is_unit) &&
           std::ranges::all_of(row.cells, [&](std::string_view cell) {
               return cell.empty() || cell == "-" || is_unit(cell);
           });
}

text_table split_table(std::string_view text, char separator, const table_options& given,
                       std::size_t most_rows = std::numeric_limits<std::size_t>::max()) {
    text_table table;
    table.separator = separator;
    std::vector<table_row> comments;
    examples::table_reader reader(text, /*has_comments=*/true);
    reader.set_separator(separator);
    while (table.rows.size() < most_rows) {
        std::optional<table_row> row = reader.next();
        if (!row.has_value()) break;
        row->cells = with_units_joined(std::move(row->cells), separator);
        const bool is_ruler =
            examples::is_ruler(row->text) &&
            (table.rows.empty() || !has_number(table.rows.back().cells) ||
             examples::numeric_header_of(table.rows.back()) == numeric_header::certain);
        // The text "" is counted as skipped, since pandas writes it for a missing value.
        if (row->kind == examples::row_kind::comment || is_ruler || row->text == "\"\"") {
            row->cells.clear();
            comments.push_back(*std::move(row));
        } else if (row->width() > 0) {
            table.rows.push_back(*std::move(row));
        }
    }
    const auto data = table.rows.begin() +
                      static_cast<std::ptrdiff_t>(count_leading_rows(table.rows, separator, given));
    table.notes.assign(table.rows.begin(), data);
    table.rows.erase(table.rows.begin(), data);
    if (table.rows.empty()) return table;

    if (!table.notes.empty() && table.rows.size() > 1 && has_only_units(table.rows.front())) {
        table.units = table.rows.front();
        table.rows.erase(table.rows.begin());
    }
    // A header that is too narrow stays the header, so that the rows are refused.
    const table_row& first = table.rows.front();
    if (!table.notes.empty() && (fits_as_header(table.notes.back(), first, separator) ||
                                 (separator != ' ' && table.notes.back().width() > 1 &&
                                  names_columns(table.notes.back(), given)))) {
        table.header = table.notes.back();
        table.notes.pop_back();
    }
    for (const table_row& comment : comments) {
        // NumPy and gnuplot write the header as a comment.
        if (table.header.cells.empty() && comment.line + 1 == first.line) {
            table_row names = comment;
            names.cells = cells_of(comment.text.substr(1), separator);
            if (fits_as_header(names, first, separator) &&
                (names_columns(names, given) || meaning_of(names[0]).is_delay)) {
                table.header = names;
                continue;
            }
        }
        table.notes.push_back(comment);
    }
    if (table.header.cells.empty() &&
        judge_numeric_header(table.rows, 0, given) == numeric_header::possible) {
        table.warnings.push_back(fmt::format(
            "line {}: {}: read as data, but it may name the columns, as pandas does; pass "
            "--numeric-header yes or no",
            first.line, in_quotes(first.text)));
    }
    // A row that equals a header such as "0" is a measurement.
    if (has_number(table.header.cells) &&
        examples::numeric_header_of(table.header) != numeric_header::certain)
        return table;
    const auto repeats_header = [&](const table_row& r) { return r.cells == table.header.cells; };
    std::ranges::copy_if(table.rows, std::back_inserter(table.notes), repeats_header);
    std::erase_if(table.rows, repeats_header);
    return table;
}

/// What the first lines of a text say for one separator.
struct separator_evidence {
    std::size_t lines = 0;       ///< lines that it splits into cells, with a number among them
    std::size_t outside = 0;     ///< of these, the lines in which it stands outside a number
    table_row inside;            ///< the first of the other lines, such as "1,5" or "1 250"
    bool is_in_numbers = false;  ///< whether a line speaks against separate cells
};

separator_evidence weigh_separator(const std::vector<table_row>& lines, char separator,
                                   char decimal) {
    separator_evidence seen;
    const auto is_one_number = [&](std::string_view text) {
        return read_quantity(text, decimal).has_value();
    };
    const auto numbers =
        std::ranges::find_if(lines, [&](const table_row& row) { return is_one_number(row.text); });
    for (auto row = lines.begin(); row != lines.end(); ++row) {
        const auto cells = cells_of(row->text, separator);
        if (!has_number(cells)) continue;
        if (cells.size() == 1 && separator != no_separator) {
            // A table has its commas in every row, unless its last row was cut off.
            seen.is_in_numbers |= separator == ',' && row + 1 != lines.end();
            continue;
        }
        const bool is_title =
            numbers != lines.end() && row < numbers && !looks_like_value(cells[0]);
        if (is_title) continue;
        ++seen.lines;
        const bool is_inside =
            is_one_number(row->text) ||
            (separator == ',' &&
             std::ranges::all_of(cells_of(row->text, ' '), [&](std::string_view word) {
                 return !word.contains(',') || is_one_number(word);
             }));
        if (!is_inside) {
            ++seen.outside;
            continue;
        }
        if (seen.inside.line == 0) seen.inside = *row;
        // A cell does not begin as the second half of 1,05 does.
        for (std::size_t i = 1; i < cells.size(); ++i)
            seen.is_in_numbers |=
                cells[i].size() > 1 && cells[i][0] == '0' && is_digit(cells[i][1]);
    }
    return seen;
}

/// Splits a text in which `rival`, a comma or a space, may separate cells or be a part of the numbers.
text_table resolve_rival(std::string_view text, text_table plain, char rival,
                         const separator_evidence& seen, const table_options& given) {
    const bool is_one_column = plain.separator == no_separator;
    text_table split = split_table(text, rival, given);
    const bool has_split_header = split.header.width() > 1;
    // The title "Server A, latency" has a space after its comma, and the rows have none.
    if (rival == ',' && has_split_header && !split.header.text.contains(", ")) return split;
    const bool names_whole_line = lower_case(given.column) == lower_case(plain.header[0]);
    if (is_one_column && !given.column.empty() && given.column != "1" && !names_whole_line)
        return split;
    const std::string_view name = plain.header[0];
    const bool has_plain_header =
        !name.empty() && !has_split_header &&
        (!is_one_column || !name.contains(' ') || meaning_of(name).unit != nullptr);
    if (seen.is_in_numbers || has_plain_header) return plain;
    const char* const word = rival == ',' ? "comma" : "space";
    const bool is_decimal = rival == ',' && !read_quantity(seen.inside.text, '.').has_value();
    throw std::runtime_error(fmt::format(
        "line {}: {}: the {} is ambiguous; pass {} if it is a part of the number, or --separator "
        "{} and --column if it separates cells",
        seen.inside.line, in_quotes(seen.inside.text), word,
        is_decimal      ? "--decimal comma"
        : is_one_column ? "--separator none"
                        : "--separator space",
        word));
}

std::vector<table_row> first_lines(std::string_view text) {
    constexpr std::size_t enough = 500;
    std::vector<table_row> lines;
    for (std::size_t line = 1; !text.empty() && lines.size() < enough; ++line) {
        const std::string_view row = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(row.size() + 1, text.size()));
        if (examples::is_comment(trimmed(row), {.has_comments = true}) ||
            std::ranges::none_of(row, is_digit))
            continue;
        lines.emplace_back().line = line;
        lines.back().text = row;
    }
    return lines;
}

}  // namespace

std::vector<std::string> separator_names() {
    std::vector<std::string> names;
    names.reserve(named_separators.size());
    for (const auto& named : named_separators) names.emplace_back(named.second);
    return names;
}

text_table read_head_of_list(std::string_view text, const table_options& given) {
    const std::vector<table_row> lines = first_lines(text);
    const std::string_view first = lines.empty() ? std::string_view() : lines.front().text;
    const std::size_t at = first.find_first_of(",;\t");
    return split_table(text, at == first.npos ? no_separator : first[at], given, 2);
}

text_table read_table(std::string_view text, const table_options& given) {
    char stated = examples::stated_separator(text);
    for (const auto& [separator, name] : named_separators)
        if (name == given.separator) stated = separator;
    if (stated != 0) return split_table(text, stated, given);

    const std::vector<table_row> lines = first_lines(text);
    std::array<separator_evidence, named_separators.size()> seen;
    std::size_t most = 0;
    for (std::size_t i = 0; i < seen.size(); ++i) {
        seen[i] = weigh_separator(lines, named_separators[i].first, given.decimal_mark());
        most = std::max(most, seen[i].lines);
    }
    std::size_t best = 0;
    while (best + 1 < seen.size() && (seen[best].outside == 0 || seen[best].lines * 2 <= most))
        ++best;
    const char separator = named_separators[best].first;
    text_table table = split_table(text, separator, given);
    for (std::size_t i = 0; i < best && table.separator == separator; ++i) {
        const char rival = named_separators[i].first;
        if (seen[i].inside.line != 0 && rival != given.decimal_mark())
            table = resolve_rival(text, std::move(table), rival, seen[i], given);
    }
    return table;
}

}  // namespace quorum_tool
