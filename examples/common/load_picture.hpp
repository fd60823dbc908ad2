// SPDX-License-Identifier: BSL-1.0
#pragma once

// The requests that reach a server over time, for several runs: as bars in the terminal, and as SVG.

#include <chrono>
#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace examples {

struct load_row {
    std::string name;
    /// The requests in each slice of time.
    std::span<const unsigned> requests;
    std::string result;
};

struct load_picture {
    std::string title;
    std::string caption;
    std::chrono::milliseconds slice{};
    /// The first slice of the outage, and the first one after it.
    std::size_t outage_begins = 0;
    std::size_t outage_ends = 0;
    /// The requests that the server can handle in one slice.
    double capacity = 0;
    /// At least one row. All have the same number of slices.
    std::vector<load_row> rows;

    /// Returns the most requests in one slice of any row, and at least 1.
    [[nodiscard]] unsigned peak() const;
};

/// Returns the character whose height shows `requests`. Only zero is blank.
[[nodiscard]] const char* load_bar(unsigned requests, unsigned peak);

/// Returns the heading over the bars of an outage, as wide as these are.
[[nodiscard]] std::string outage_heading(std::size_t bars);

/// Draws all rows to one scale. The time counts from the start of the outage.
[[nodiscard]] std::string load_svg(const load_picture& picture);

}  // namespace examples
