// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads one cell of a table of measurements: a number with its unit, or the name of a column.

#include <optional>
#include <string>
#include <string_view>

#include "common/text_input.hpp"

namespace quorum_tool {

using examples::lower_case;
using examples::trimmed;

/// A unit of time. A number in this unit is `number * times / over` milliseconds, so that 800 us is the double 0.8.
struct time_unit {
    std::string_view name;
    double times, over;
};

/// Returns the unit that a word such as "us", "msec" or "Seconds" names, or null.
[[nodiscard]] const time_unit* find_unit(std::string_view word);

/// A number, and its unit if the cell has one.
struct quantity {
    double value = 0;
    const time_unit* unit = nullptr;
};

/// Reads a cell such as "1,250.5", "8,0E-01" or "0.8 ms". `decimal` is '.' or ',', or 0 to try both in this order.
[[nodiscard]] std::optional<quantity> read_quantity(std::string_view cell, char decimal = 0);

/// Returns whether a cell is a number or stands in the place of one: "timeout", "NaN", ">1000".
[[nodiscard]] bool looks_like_value(std::string_view cell);

/// Returns whether a cell labels a row as a statistic of other rows: "Total", "mean", "p99".
[[nodiscard]] bool is_summary_label(std::string_view cell);

/// What the name of a column, or a title, says about the numbers.
struct column_meaning {
    bool is_delay = false;       ///< "rtt", "read latency (ms)"
    bool may_be_delay = false;   ///< also "latency_p99" and "read_ms"
    bool is_round_trip = false;  ///< "rtt_ms", "ping", "round trip"; not "half_rtt" or "rtt/2"
    bool is_count = false;       ///< "count", "percentile": a row is not one sample
    const time_unit* unit = nullptr;
    bool is_unit_unclear = false;   ///< "latency_us_east", "latency (ticks)"
    bool has_unknown_word = false;  ///< "latence en microsecondes": the word may be a unit
    bool has_other_script = false;  ///< a word is not in Latin letters
};

[[nodiscard]] column_meaning meaning_of(std::string_view name);

/// Returns whether a title or a comment says that numbers are in another unit than milliseconds.
[[nodiscard]] bool names_other_unit(std::string_view note);

/// Puts a cell in quotes for a message, and cuts a long one.
[[nodiscard]] std::string in_quotes(std::string_view cell);

[[nodiscard]] constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }

}  // namespace quorum_tool
