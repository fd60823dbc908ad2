// SPDX-License-Identifier: BSL-1.0

#include "quorum/json_table.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/table_reader.hpp"
#include "common/table_row.hpp"
#include "common/text_input.hpp"
#include "quorum/cell.hpp"
#include "quorum/columns.hpp"
#include "quorum/table.hpp"

namespace quorum_tool {
namespace {

/// If each object had names of its own, the cells would grow with the square of the file's size.
constexpr std::size_t most_later_columns = 1000;

/// Moves the values of an object into the columns of their names, and adds new names to the header.
void add_object(text_table& table, std::map<std::string, std::size_t>& columns, table_row row) {
    const auto names = std::exchange(row.names, {});
    const auto values = std::exchange(row.cells, {});
    for (std::size_t i = 0; i < names.size(); ++i) {
        const auto [named, is_new] = columns.try_emplace(names[i], columns.size());
        if (is_new) table.header.cells.push_back(names[i]);
        const std::size_t column = named->second;
        if (!row[column].empty())
            refuse_row(row, row.text, "expected one member named " + in_quotes(names[i]));
        row.cells.resize(std::max(row.cells.size(), column + 1));
        row.cells[column] = examples::trimmed(values[i]);
    }
    if (row.width() == 0) refuse_row(row, row.text, "expected a delay; add it or remove the row");
    if (table.rows.empty()) table.header.line = row.line;
    table.rows.push_back(std::move(row));
    if (columns.size() > table.rows.front().cells.size() + most_later_columns)
        refuse_row(table.rows.back(), table.rows.back().text,
                   "expected objects with the same members");
}

}  // namespace

std::optional<text_table> read_json_table(std::string_view text) {
    using examples::row_kind;
    text_table table;
    std::map<std::string, std::size_t> columns;
    examples::table_reader reader(text, /*has_comments=*/true);
    while (std::optional<table_row> row = reader.next()) {
        switch (row->kind) {
            case row_kind::comment: table.notes.push_back(*std::move(row)); break;
            case row_kind::json_object: add_object(table, columns, *std::move(row)); break;
            case row_kind::invalid_json: refuse_row(*row, row->text, row->error);
            case row_kind::cells:
                // One object above delimited text is its title.
                if (table.rows.size() < 2) return std::nullopt;
                refuse_row(*row, row->text, "expected a JSON object, as in the rows before");
        }
    }
    if (table.rows.empty()) return std::nullopt;
    for (const std::string& name : table.header.cells) table.header.text += name + ' ';
    return table;
}

}  // namespace quorum_tool
