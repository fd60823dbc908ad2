// SPDX-License-Identifier: BSL-1.0
#pragma once

// Counts the steps that code takes, so that a test can tell what a cost grows like without a clock. A step is a
// basic block that is run, or 16 bytes that are copied, moved, set or compared at once. The count is the same in
// each run of one build. It works in the programs <room>_cost_tests alone, which are compiled to count; their files are
// <room>/*_cost_test.cpp.

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::test {

/// The steps of this thread so far.
[[nodiscard]] std::uint64_t steps() noexcept;

/// The steps that `f` takes.
template <class F>
[[nodiscard]] std::uint64_t steps_of(F&& f) {
    const std::uint64_t before = steps();
    f();
    return steps() - before;
}

/// One size of an input, and the steps that it took.
struct cost {
    std::size_t size;
    std::uint64_t steps;
};

/// How fast a cost grows: the exponent e of size^e between the smallest and the largest size. n log n is about 1.1
/// from 10^3 to 10^5, n^2 is 2. Requires: two sizes that differ.
[[nodiscard]] inline double exponent_of(const std::vector<cost>& costs) {
    const cost &a = costs.front(), &b = costs.back();
    return std::log(static_cast<double>(b.steps) / static_cast<double>(a.steps)) /
           std::log(static_cast<double>(b.size) / static_cast<double>(a.size));
}

/// How many times as much the dearest of some sizes costs as the cheapest.
[[nodiscard]] inline double spread_of(const std::vector<cost>& costs) {
    std::uint64_t least = costs.front().steps, most = least;
    for (const cost& c : costs) {
        if (c.steps < least) least = c.steps;
        if (c.steps > most) most = c.steps;
    }
    return static_cast<double>(most) / static_cast<double>(least);
}

}  // namespace coterie::test
