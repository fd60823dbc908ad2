// SPDX-License-Identifier: BSL-1.0

#include "quorum/columns.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "common/pandas_labels.hpp"
#include "quorum/cell.hpp"
#include "quorum/table.hpp"

namespace quorum_tool {
namespace {

std::size_t column_count(const text_table& table) {
    std::size_t count = table.header.width();
    for (const table_row& row : table.rows) count = std::max(count, row.width());
    return count;
}

/// Lists the columns for a message, each with its name or its first cell.
std::string list_columns(const text_table& table) {
    constexpr std::size_t most_listed = 20;
    const std::size_t count = column_count(table);
    std::string list;
    for (std::size_t i = 0; i < std::min(count, most_listed); ++i) {
        const std::string_view name = table.header[i];
        list += fmt::format("{}{} ({})",
                            i == 0           ? ""
                            : i + 1 == count ? " or "
                                             : ", ",
                            i + 1, in_quotes(name.empty() ? table.rows.front()[i] : name));
    }
    return count > most_listed ? fmt::format("{}, up to {}", list, count) : list;
}

/// A number is a position, although pandas also uses numbers as names. Adds a warning if the two differ.
void check_position(const text_table& table, const char* option, std::size_t number,
                    std::vector<std::string>& warnings) {
    const std::vector<std::string>& names = table.header.cells;
    const auto named = std::ranges::find(names, std::to_string(number));
    if (named == names.end() || table.header[number - 1] == *named) return;
    const bool is_index = number <= examples::index_width(table.header);
    const std::string message = fmt::format(
        "{0} {1}: a position, which selects {2}; column {3} is named \"{1}\"", option, number,
        is_index ? "the index" : in_quotes(table.header[number - 1]), named - names.begin() + 1);
    if (is_index) throw std::runtime_error(message + "; pass its position");
    warnings.push_back(message);
}

std::size_t find_column(const text_table& table, const char* option, const std::string& wanted,
                        std::vector<std::string>& warnings) {
    const std::size_t count = column_count(table);
    if (wanted.size() < 10 && std::ranges::all_of(wanted, is_digit)) {
        if (const std::size_t number = std::stoul(wanted); number >= 1 && number <= count) {
            check_position(table, option, number, warnings);
            return number - 1;
        }
    }
    std::vector<std::size_t> named;
    for (std::size_t i = 0; i < count; ++i)
        if (lower_case(table.header[i]) == lower_case(trimmed(wanted))) named.push_back(i);
    if (named.size() == 1) return named.front();
    throw std::runtime_error(fmt::format(
        "{} {}: {}; expected {}", option, wanted,
        named.empty() ? "no such column" : "several columns have this name", list_columns(table)));
}

template <class Predicate>
bool any_cell(const text_table& table, std::size_t column, Predicate holds) {
    return std::ranges::any_of(table.rows,
                               [&](const table_row& row) { return holds(row[column]); });
}

bool has_fraction_or_unit(std::string_view cell) {
    return read_quantity(cell).has_value() && !std::ranges::all_of(cell, is_digit);
}

/// Returns whether a column numbers the rows from 0 or 1. An index begins again in each of joined tables.
bool has_row_numbers(const text_table& table, std::size_t column) {
    const std::size_t start = table.rows.front()[column] == "0" ? 0 : 1;
    const bool may_restart = column < examples::index_width(table.header);
    std::size_t next = start;
    for (const table_row& row : table.rows) {
        if (may_restart && next > start + 1 && row[column] == std::to_string(start)) next = start;
        if (row[column] != std::to_string(next++)) return false;
    }
    return table.rows.size() > 1;
}

/// Returns whether a column is an unnamed index. Other numbers than row numbers may be the delays of a histogram.
bool is_index(const text_table& table, std::size_t column) {
    const std::size_t width = examples::index_width(table.header);
    return column < width && !meaning_of(table.header[width]).is_count &&
           (has_row_numbers(table, column) || !any_cell(table, column, looks_like_value));
}

/// Returns the column of the delays if no other column can have them.
std::optional<std::size_t> infer_column(const text_table& table) {
    std::vector<std::size_t> filled, numeric, named;
    for (std::size_t i = 0, count = column_count(table); i < count; ++i) {
        if (is_index(table, i)) continue;
        if (any_cell(table, i, [](auto cell) { return !cell.empty(); })) filled.push_back(i);
        if (any_cell(table, i, looks_like_value)) numeric.push_back(i);
        if (meaning_of(table.header[i]).may_be_delay) named.push_back(i);
    }
    if (named.size() == 1) {
        // Between spaces, the words of the title "latency measurements" look like two names.
        const column_meaning meaning = meaning_of(table.header[named.front()]);
        const bool is_beside_row_numbers = meaning.unit != nullptr && !meaning.is_unit_unclear &&
                                           numeric == std::vector<std::size_t>{0, named.front()} &&
                                           has_row_numbers(table, 0);
        if (numeric == named || is_beside_row_numbers ||
            (meaning.is_delay && (table.separator != ' ' || meaning.unit != nullptr)))
            return named.front();
    }
    if (filled.size() == 1) return filled.front();
    // Whole numbers without a name may be ids or status codes.
    if (named.empty() && numeric.size() == 1 &&
        any_cell(table, numeric.front(), has_fraction_or_unit))
        return numeric.front();
    return std::nullopt;
}

/// Returns whether ascending delays are followed by one column of whole numbers that are no ids and no constant.
bool has_shape_of_histogram(const text_table& table, std::size_t column) {
    if (column != 0 || column_count(table) != 2 || any_cell(table, 1, has_fraction_or_unit))
        return false;
    const auto value = [&](std::size_t row, std::size_t at) {
        return read_quantity(table.rows[row][at]).value_or(quantity{}).value;
    };
    bool count_falls = false;
    for (std::size_t i = 1; i < table.rows.size(); ++i) {
        if (value(i, 0) <= value(i - 1, 0)) return false;
        count_falls |= value(i, 1) < value(i - 1, 1);
    }
    return count_falls;
}

/// A cell more or less moves the later cells into other columns. An unquoted "1,250.5" does that.
void require_equal_widths(const text_table& table) {
    const bool has_header = !table.header.cells.empty();
    const table_row& model = has_header ? table.header : table.rows.front();
    for (const table_row& row : table.rows) {
        if (row.width() == model.width() || row.cells.size() == model.cells.size() ||
            (has_header && table.separator != ' ' && row.width() < model.width()))
            continue;
        refuse_row(row, row.text,
                   fmt::format("expected {} {} as in line {}; correct the row, or pass --column "
                               "all if every cell is a delay",
                               model.width(), model.width() == 1 ? "cell" : "cells", model.line));
    }
}

/// Refuses a row that has a label such as "Total", or that is at an end and alone lacks its id or time.
void require_no_summary(const text_table& table, std::size_t column) {
    const auto has_id = [](const table_row& row) { return !row[0].empty() && is_digit(row[0][0]); };
    const std::size_t count = table.rows.size();
    const bool one_lacks_id =
        column > 0 && count > 2 &&
        static_cast<std::size_t>(std::ranges::count_if(table.rows, has_id)) + 1 == count;
    for (std::size_t i = 0; i < count; ++i) {
        const table_row& row = table.rows[i];
        const auto label =
            std::ranges::find_if(row.cells, [](std::string_view c) { return !c.empty(); });
        if (is_summary_label(*label) ||
            (one_lacks_id && !has_id(row) && (i == 0 || i + 1 == count)))
            refuse_row(row, row.text,
                       "this looks like a summary, not a measurement; remove the row, or put # "
                       "before it");
    }
}

}  // namespace

chosen_columns choose_columns(const text_table& table, const std::string& column,
                              const std::string& counts) {
    std::vector<std::string> warnings;
    const auto found =
        column.empty() ? infer_column(table) : find_column(table, "--column", column, warnings);
    require_no_summary(table, found.value_or(0));
    require_equal_widths(table);
    if (!found.has_value()) {
        throw std::runtime_error(fmt::format(
            "the column of the delays is ambiguous; pass --column {}, or --column all for every "
            "cell; add --counts for a histogram",
            list_columns(table)));
    }
    if (counts == "none") return {*found, std::nullopt, warnings};
    if (!counts.empty()) {
        const std::size_t counted = find_column(table, "--counts", counts, warnings);
        if (counted == *found)
            throw std::runtime_error("--counts: expected another column than that of the delays");
        return {*found, counted, warnings};
    }
    for (std::size_t i = 0; i < table.header.width(); ++i) {
        if (i == *found || !(meaning_of(table.header[i]).is_count ||
                             (i > *found && lower_case(table.header[i]) == "n") ||
                             (column.empty() && has_shape_of_histogram(table, *found))))
            continue;
        refuse_row(
            table.header, table.header[i],
            fmt::format("this may be a histogram; pass --counts {} if the column says how "
                        "often each delay occurred, or --counts none if each row is one delay",
                        i + 1));
    }
    return {*found, std::nullopt, warnings};
}

void require_uniform_commas(const text_table& table, const table_options& given) {
    if (table.separator != ',' || !given.separator.empty() || table.header.width() > 1) return;
    const std::string_view text = table.rows.front().text;
    if (!text.contains(", ") || text.contains('"')) return;
    for (std::size_t i = 1; i + 1 < text.size(); ++i) {
        if (text[i] != ',' || !is_digit(text[i - 1]) || !is_digit(text[i + 1])) continue;
        refuse_row(
            table.rows.front(), text,
            "the commas are ambiguous; put ; between the cells, or pass --separator comma if "
            "every comma separates");
    }
}

void refuse_row(const table_row& row, std::string_view text, std::string_view why) {
    throw std::runtime_error(fmt::format("line {}: {}: {}", row.line, in_quotes(text), why));
}

}  // namespace quorum_tool
