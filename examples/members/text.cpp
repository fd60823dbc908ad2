// SPDX-License-Identifier: BSL-1.0
#include "members/text.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/printable.hpp>
#include <coterie/membership/member_state.hpp>

namespace examples {

namespace {

using coterie::membership::member_state;

constexpr std::size_t columns = 7;
constexpr std::size_t state_column = 1;
constexpr std::size_t widest = 40;  // what a peer has to say of itself may be longer

using line = std::array<std::string, columns>;

constexpr std::array<std::string_view, columns> titles{
    "name", "state", "incarnation", "phi", "round trip", "not reached by", "metadata"};

constexpr bool is_number(std::size_t column) { return column >= 2 && column <= 4; }

std::string phi_text(std::optional<double> phi) {
    if (!phi.has_value()) return "";
    return *phi > 99 ? "> 99" : fmt::format("{:.1f}", *phi);
}

line line_of(const member_row& row) {
    std::string unreached_by;
    for (const std::string& name : row.unreached_by)
        (unreached_by += unreached_by.empty() ? "" : ", ") += name;
    const double milliseconds = static_cast<double>(row.round_trip.count()) / 1000;
    return {coterie::clipped(row.name, widest),
            describe(row.state),
            fmt::format("{}", row.incarnation),
            phi_text(row.phi),
            row.round_trip.count() == 0 ? "" : fmt::format("{:.1f} ms", milliseconds),
            coterie::clipped(unreached_by, widest),
            coterie::clipped(row.metadata, widest)};
}

std::string_view colour_of(member_state s) {
    switch (s) {
        case member_state::alive: return "\x1b[32m";
        case member_state::suspect: return "\x1b[33m";
        case member_state::dead: return "\x1b[31m";
        case member_state::left: return "\x1b[2m";
    }
    return "";
}

}  // namespace

std::string event_text(const happening& h) {
    std::string text;
    coterie::append_printable(text, h.member);
    (text += ' ') += h.what;
    if (!h.detail.empty()) coterie::append_printable(text += ' ', h.detail);
    if (h.phi.has_value() && *h.phi >= 0.1) text += fmt::format(" (phi {})", phi_text(h.phi));
    return text;
}

std::string table_text(const std::vector<member_row>& rows, colours colour) {
    std::vector<line> lines;
    for (const member_row& row : rows) lines.push_back(line_of(row));
    std::array<std::size_t, columns> widths{};
    for (std::size_t c = 0; c < columns; ++c) {
        widths[c] = titles[c].size();
        for (const line& l : lines) widths[c] = std::max(widths[c], coterie::columns(l[c]));
    }
    std::string text;
    const auto add_line = [&](const auto& cells, std::string_view paint) {
        const std::size_t start = text.size();
        for (std::size_t c = 0; c < columns; ++c) {
            const std::string gap(widths[c] - coterie::columns(cells[c]), ' ');
            const bool is_painted = c == state_column && !paint.empty();
            if (c > 0) text += "  ";
            if (is_number(c)) text += gap;
            if (is_painted) text += paint;
            text += cells[c];
            if (is_painted) text += "\x1b[0m";
            if (!is_number(c)) text += gap;
        }
        text.resize(std::max(start, text.find_last_not_of(' ') + 1));
        text += '\n';
    };
    add_line(titles, "");
    for (std::size_t i = 0; i < rows.size(); ++i)
        add_line(lines[i], colour == colours::ansi ? colour_of(rows[i].state) : "");
    return text;
}

}  // namespace examples
