// SPDX-License-Identifier: BSL-1.0
#include "common/table_row.hpp"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <optional>
#include <string_view>

#include "common/text_input.hpp"

namespace examples {
namespace {

/// Takes cells from the front of a text. Each call leaves the text at the separator or the newline after the cell.
struct cell_scanner {
    std::string_view text;
    char separator;
    bool has_open_quote = false;

    std::string_view take_cell() {
        text.remove_prefix(skip_padding(0));
        const std::optional<std::string_view> quoted = take_quoted_cell();
        return trimmed(quoted.has_value() ? *quoted : take_plain_cell());
    }

private:
    [[nodiscard]] bool ends_cell(std::size_t at) const {
        return at == text.size() || text[at] == separator || text[at] == '\n' ||
               (separator == ' ' && text[at] == '\t');
    }

    [[nodiscard]] std::size_t skip_padding(std::size_t at) const {
        return std::min(text.find_first_not_of(separator == '\t' ? " " : " \t", at), text.size());
    }

    std::optional<std::string_view> take_quoted_cell() {
        if (!text.starts_with('"') && !text.starts_with('\'')) return std::nullopt;
        const char quote = text.front();
        std::size_t close = text.find(quote, 1);
        while (close < text.size() - 1 && text[close + 1] == quote)
            close = text.find(quote, close + 2);
        if (close == text.npos) {
            has_open_quote |= quote == '"';
            return std::nullopt;
        }
        const std::string_view inside = text.substr(1, close - 1);
        // A spreadsheet writes '123 to keep all digits, so single quotes do not span lines.
        if (quote == '\'' && inside.contains('\n')) return std::nullopt;
        const std::size_t end = separator == ' ' ? close + 1 : skip_padding(close + 1);
        if (!ends_cell(end)) return std::nullopt;
        text.remove_prefix(end);
        return inside;
    }

    std::string_view take_plain_cell() {
        std::size_t end = 0;
        for (; !ends_cell(end); ++end) {
            // The quotes of ="1,5" and f("a,b") protect a separator. The inch mark of 5" does not.
            if (text[end] != '"' || end == 0 || separator == ' ' ||
                std::isalnum(static_cast<unsigned char>(text[end - 1])) != 0)
                continue;
            const std::size_t close = text.find_first_of("\"\n", end + 1);
            if (close != text.npos && text[close] == '"') end = close;
        }
        const std::string_view cell = text.substr(0, end);
        text.remove_prefix(end);
        return cell;
    }
};

}  // namespace

std::size_t table_row::width() const {
    std::size_t count = cells.size();
    while (count > 0 && cells[count - 1].empty()) --count;
    return count;
}

split_row split_first_row(std::string_view text, table_dialect dialect) {
    cell_scanner scanner{text, dialect.separator};
    std::string_view& rest = scanner.text;
    const bool is_spaced = dialect.separator == ' ';
    split_row row;
    for (;; rest.remove_prefix(1)) {
        std::string_view cell = scanner.take_cell();
        const bool is_last = rest.empty() || rest.front() == '\n';
        if (dialect.has_comments && is_spaced && cell == "#" && !row.cells.empty()) {
            rest.remove_prefix(std::min(rest.find('\n'), rest.size()));
            break;
        }
        if (dialect.has_comments && is_last) cell = trimmed(cell.substr(0, cell.find(" # ")));
        if (!is_spaced || !cell.empty()) row.cells.emplace_back(cell);
        if (is_last) break;
    }
    row.size = text.size() - rest.size();
    row.has_open_quote = scanner.has_open_quote;
    return row;
}

bool is_comment(std::string_view line, table_dialect dialect) {
    if (is_table_frame(line) || line.starts_with("```")) return true;
    if (!dialect.has_comments) return false;
    if (!line.starts_with('#')) return line.starts_with("//");
    // A row that begins with the id "#7" and a spreadsheet's "#N/A" are no comments.
    if (line.find_first_of("0123456789") == 1) return line.find_first_of(",;\t") == line.npos;
    const std::string_view word = line.substr(0, line.find_first_of(" ,;\t"));
    return word != "#N/A" && word != "#NV" && !word.ends_with('!') && !word.ends_with('?');
}

bool is_ruler(std::string_view line) {
    return line.size() > 2 && line.find_first_not_of("-=|+: ") == line.npos;
}

char stated_separator(std::string_view text) {
    if (text.starts_with('"')) text.remove_prefix(1);
    return text.size() > 4 && lower_case(text.substr(0, 4)) == "sep=" ? text[4] : '\0';
}

}  // namespace examples
