// SPDX-License-Identifier: BSL-1.0

#include "quorum/delays.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/measured.hpp>

#include "common/table_row.hpp"
#include "common/text_input.hpp"
#include "quorum/cell.hpp"
#include "quorum/columns.hpp"
#include "quorum/json_table.hpp"
#include "quorum/table.hpp"

namespace quorum_tool {
namespace {

using coterie::quorum::delay;

/// A larger histogram would fill the memory, since each delay is stored as often as it occurred.
constexpr double most_counted_delays = 1e7;

/// Returns the decimal separator of a column. "0.8" and "0,8" show it, but "1,250" does not.
char find_decimal_mark(const text_table& table, std::size_t column) {
    const table_row* unclear = nullptr;
    for (const table_row& row : table.rows) {
        const auto with_point = read_quantity(row[column], '.');
        const auto with_comma = read_quantity(row[column], ',');
        if (with_point.has_value() != with_comma.has_value())
            return with_point.has_value() ? '.' : ',';
        if (unclear == nullptr && with_point.has_value() && with_comma.has_value() &&
            with_point->value != with_comma->value)
            unclear = &row;
    }
    if (unclear == nullptr) return '.';
    // "1.250" has a decimal point, except where the table comes from a locale with decimal commas.
    const auto has_decimal_comma = [](const table_row& row) {
        return std::ranges::any_of(row.cells, [](std::string_view cell) {
            return !read_quantity(cell, '.').has_value() && read_quantity(cell, ',').has_value();
        });
    };
    const std::string_view cell = (*unclear)[column];
    if (!cell.contains(',') && table.separator != ';' &&
        std::ranges::none_of(table.rows, has_decimal_comma))
        return '.';
    refuse_row(*unclear, cell,
               fmt::format("ambiguous; pass --decimal point for {}, or --decimal comma for {}",
                           read_quantity(cell, '.').value_or(quantity{}).value,
                           read_quantity(cell, ',').value_or(quantity{}).value));
}

std::vector<quantity> read_column(const text_table& table, std::size_t column,
                                  const table_options& given) {
    const char mark =
        given.decimal.empty() ? find_decimal_mark(table, column) : given.decimal_mark();
    std::vector<quantity> numbers;
    for (const table_row& row : table.rows) {
        const auto number = read_quantity(row[column], mark);
        if (number.has_value() && number->value >= 0) {
            numbers.push_back(*number);
        } else if (row[column].empty()) {
            refuse_row(row, row.text,
                       fmt::format("column {} is empty; fill it in or remove the row", column + 1));
        } else if (!number.has_value() && read_quantity(row[column]).has_value()) {
            refuse_row(row, row[column],
                       fmt::format("expected a decimal {} in the whole column",
                                   mark == '.' ? "point" : "comma"));
        } else {
            refuse_row(row, row[column],
                       "expected a number from 0, such as 1.5; correct it or remove the row");
        }
    }
    return numbers;
}

constexpr std::string_view ask_for_unit = "the unit is ambiguous; pass --unit ns, us, ms, s or min";

/// Returns the unit that --unit or the header states, or null.
const time_unit* stated_unit(const text_table& table, std::size_t column,
                             const table_options& given) {
    const bool has_own_row = table.units[column].size() > 1 || table.units[column] == "s";
    const table_row& row = has_own_row ? table.units : table.header;
    const column_meaning meaning = meaning_of(row[column]);
    if (meaning.is_unit_unclear && has_own_row && given.unit.empty())
        refuse_row(row, row[column], ask_for_unit);
    const time_unit* const named = meaning.is_unit_unclear ? nullptr : meaning.unit;
    const time_unit* const asked = find_unit(given.unit);
    if (asked != nullptr && named != nullptr && asked != named) {
        refuse_row(row, row[column],
                   fmt::format("contradicts --unit {}; leave the option out", given.unit));
    }
    return asked != nullptr ? asked : named;
}

/// Gives the numbers their units from a column that has only units, as in "800,us".
void take_units_from_column(const text_table& table, bool has_stated_unit,
                            std::vector<quantity>& numbers) {
    for (std::size_t column = 0; column < table.rows.front().width(); ++column) {
        const auto all_are = [&](auto holds) {
            return std::ranges::all_of(table.rows, [&](const auto& r) { return holds(r[column]); });
        };
        if (!all_are(find_unit)) continue;
        const bool may_be_country = all_are([](auto cell) { return lower_case(cell) == "us"; }) &&
                                    !lower_case(table.header[column]).contains("unit");
        if (may_be_country && has_stated_unit) continue;
        if (may_be_country) refuse_row(table.rows.front(), table.rows.front().text, ask_for_unit);
        for (std::size_t i = 0; i < numbers.size(); ++i)
            if (numbers[i].unit == nullptr) numbers[i].unit = find_unit(table.rows[i][column]);
    }
}

/// Refuses to take numbers without a unit as milliseconds if anything in the file hints at another unit.
void require_no_other_unit(const text_table& table, std::size_t column,
                           const std::vector<quantity>& numbers) {
    const auto is_other = [](const time_unit* unit) {
        return unit != nullptr && unit->name != "ms";
    };
    if (const column_meaning name = meaning_of(table.header[column]);
        name.is_unit_unclear || name.has_unknown_word || name.has_other_script)
        refuse_row(table.header, table.header[column], ask_for_unit);
    for (std::size_t i = 0; i < numbers.size(); ++i) {
        if (!is_other(numbers[i].unit)) continue;
        refuse_row(table.rows[i], table.rows[i].text,
                   fmt::format("other rows have no unit, so {}", ask_for_unit));
    }
    for (const table_row& note : table.notes) {
        const column_meaning said = meaning_of(note.text);
        const bool stands_for_header = table.header.cells.empty() && !note.cells.empty();
        const bool is_unknown =
            said.has_other_script || (stands_for_header && said.has_unknown_word);
        if (names_other_unit(note.text) || (is_unknown && said.unit == nullptr))
            refuse_row(note, note.text, ask_for_unit);
    }
}

/// Returns how often the delay of each row occurred.
std::vector<std::size_t> read_counts(const text_table& table, std::optional<std::size_t> column,
                                     const table_options& given) {
    std::vector<std::size_t> counts(table.rows.size(), 1);
    if (!column.has_value()) return counts;
    const std::vector<quantity> numbers = read_column(table, *column, given);
    double total = 0;
    for (std::size_t i = 0; i < numbers.size(); ++i) {
        const auto [count, unit] = numbers[i];
        const table_row& row = table.rows[i];
        if (unit != nullptr || count != std::floor(count))
            refuse_row(row, row[*column], "expected a whole number as the count");
        total += count;
        if (total > most_counted_delays)
            refuse_row(row, row[*column], "expected counts of at most 10000000 in all");
        counts[i] = static_cast<std::size_t>(count);
    }
    return counts;
}

measured_delays summarize(std::vector<delay> delays, const std::string& how,
                          std::vector<std::string> warnings) {
    auto samples = coterie::quorum::empirical::from(std::move(delays));
    if (!samples.has_value())
        throw std::runtime_error("expected delays, one a line or in a column; there are none");
    const std::vector<delay>& sorted = samples->samples();
    std::string summary = fmt::format("{} {} from {:g} to {:g} ms{}", sorted.size(),
                                      sorted.size() == 1 ? "delay" : "delays",
                                      sorted.front().count(), sorted.back().count(), how);
    return {*std::move(samples), std::move(summary), std::move(warnings)};
}

/// Turns every cell into a row of its own.
void flatten(text_table& table) {
    std::vector<table_row> rows;
    for (const table_row& row : table.rows) {
        for (const std::string& cell : row.cells) {
            if (cell.empty()) continue;
            table_row& alone = rows.emplace_back();
            alone.line = row.line;
            alone.text = cell;
            alone.cells = {cell};
        }
    }
    table.rows = std::move(rows);
    if (table.header.line != 0) table.notes.push_back(table.header);
    if (table.units.line != 0) table.notes.push_back(table.units);
    table.header = table.units = {};
}

/// A header that is only a unit has the name of its column on the line above.
bool has_round_trips(const text_table& table, std::size_t column) {
    const std::string_view header = table.header[column];
    const bool is_named_above = find_unit(header) != nullptr && !table.notes.empty();
    return meaning_of(is_named_above ? table.notes.back()[column] : header).is_round_trip;
}

measured_delays delays_of_table(text_table table, const table_options& given) {
    if (table.rows.empty()) return summarize({}, "", {});
    require_uniform_commas(table, given);
    const bool is_list = table.rows.size() == 1 && table.rows[0].width() > 1 &&
                         table.header.cells.empty() && given.column.empty();
    const bool takes_all = is_list || given.column == "all";
    if (takes_all) flatten(table);
    const chosen_columns chosen =
        choose_columns(table, takes_all ? "1" : given.column, given.counts);

    std::vector<quantity> numbers = read_column(table, chosen.delays, given);
    const time_unit* unit = stated_unit(table, chosen.delays, given);
    take_units_from_column(table, unit != nullptr, numbers);
    const auto has_unit = [&](const time_unit* wanted) {
        return std::ranges::find(numbers, wanted, &quantity::unit) != numbers.end();
    };
    std::string how;
    if (!table.header[chosen.delays].empty())
        how = ", column " + in_quotes(table.header[chosen.delays]);
    else if (table.rows.front().width() > 1)
        how = fmt::format(", column {}", chosen.delays + 1);
    if (has_unit(nullptr)) {
        if (unit == nullptr) require_no_other_unit(table, chosen.delays, numbers);
        how += unit == nullptr ? ", unit assumed" : fmt::format(", read as {}", unit->name);
    } else if (!given.unit.empty() && !has_unit(unit)) {
        refuse_row(table.rows.front(), table.rows.front().text,
                   fmt::format("contradicts --unit {}; leave the option out", given.unit));
    }
    if (unit == nullptr) unit = find_unit("ms");
    const bool is_round_trip = has_round_trips(table, chosen.delays);
    if (is_round_trip) how += ", round trips halved";
    if (const std::size_t skipped = table.notes.size(); skipped > 0)
        how += fmt::format(", {} {} of text skipped", skipped, skipped == 1 ? "line" : "lines");

    const std::vector<std::size_t> counts = read_counts(table, chosen.counts, given);
    std::vector<delay> delays;
    for (std::size_t i = 0; i < numbers.size(); ++i) {
        const time_unit& own = numbers[i].unit != nullptr ? *numbers[i].unit : *unit;
        const double ms = std::abs(numbers[i].value) * own.times / own.over;
        if (!std::isfinite(ms))
            refuse_row(table.rows[i], table.rows[i][chosen.delays], "too large for a delay");
        delays.insert(delays.end(), counts[i], delay(is_round_trip ? ms / 2 : ms));
    }
    table.warnings.insert(table.warnings.end(), chosen.warnings.begin(), chosen.warnings.end());
    return summarize(std::move(delays), how, std::move(table.warnings));
}

/// A header that was taken for data may be the cause of a refusal, so the refusal includes the warning.
measured_delays delays_of_delimited_text(std::string_view text, const table_options& given) {
    text_table table = read_table(text, given);
    const std::string doubt = table.warnings.empty() ? "" : "; " + table.warnings.front();
    try {
        return delays_of_table(std::move(table), given);
    } catch (const std::runtime_error& error) {
        throw std::runtime_error(error.what() + doubt);
    }
}

/// Returns whether one of several lines may be a number with thousands separators, such as "1 250".
bool may_have_thousands(std::string_view text) {
    std::size_t lines = 0;
    bool has_groups = false;
    while (!text.empty()) {
        const std::string_view line = trimmed(text.substr(0, text.find('\n')));
        text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
        lines += line.empty() ? 0U : 1U;
        has_groups |= line.find_first_of(", ") != line.npos && read_quantity(line).has_value();
    }
    return has_groups && lines > 1;
}

/// Turns a flat JSON array into a list, and keeps the numbers of its lines. Returns whether the text was one.
bool remove_brackets(std::string& text) {
    const std::size_t first = text.find_first_not_of(" \t\n"),
                      last = text.find_last_not_of(" \t\n");
    if (first == text.npos || text.rfind('[') != first || text.find(']') != last) return false;
    text[first] = text[last] = ' ';
    return true;
}

measured_delays delays_of_text(std::string text, table_options given) {
    if (auto objects = read_json_table(text)) return delays_of_table(*std::move(objects), given);
    if (remove_brackets(text)) given.numeric_header = "no";
    const bool may_be_list = given.column.empty() && given.counts.empty() &&
                             given.separator.empty() && given.decimal != "comma";
    auto list = coterie::quorum::parse_delays(text);
    if (!may_be_list || !list.has_value() || may_have_thousands(text))
        return delays_of_delimited_text(text, given);
    const text_table head = read_head_of_list(text, given);
    const bool has_numeric_header =
        !head.header.cells.empty() && head.header.kind == examples::row_kind::cells;
    if (has_numeric_header) return delays_of_delimited_text(text, given);
    if (given.unit.empty()) return summarize(*std::move(list), ", unit assumed", head.warnings);
    const time_unit& unit = *find_unit(given.unit);
    for (delay& d : *list) {
        d = d * unit.times / unit.over;
        if (!std::isfinite(d.count()))
            throw std::runtime_error("a number is too large for a delay");
    }
    return summarize(*std::move(list), fmt::format(", read as {}", unit.name), head.warnings);
}

}  // namespace

measured_delays read_delays(const std::string& path, const table_options& given) {
    const std::string name = path == "-" ? "standard input" : path;
    std::string text = examples::read_text(path);
    try {
        measured_delays read = delays_of_text(std::move(text), given);
        for (std::string& warning : read.warnings) warning = fmt::format("{}: {}", name, warning);
        return read;
    } catch (const std::runtime_error& error) {
        throw std::runtime_error(fmt::format("{}: {}", name, error.what()));
    }
}

}  // namespace quorum_tool
