// SPDX-License-Identifier: BSL-1.0
#pragma once

// The mean and the deviation of the last intervals. The sums are whole numbers of nanoseconds, so they do not drift,
// however long the process runs.

#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/unfused.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The latest intervals, up to a fixed number. A value; it takes 8 bytes for each interval that it can hold.
class interval_window {
public:
    /// The largest number of intervals in a window, and the longest interval. A longer one counts as 39 hours.
    static constexpr std::size_t max_limit = 1 << 16;
    static constexpr std::chrono::nanoseconds longest{(std::int64_t{1} << 47) - 1};

    /// Makes an empty window of up to `limit` intervals. Requires: 1 <= limit <= max_limit.
    explicit interval_window(std::size_t limit) : limit_(limit) {
        COTERIE_ASSERT(1 <= limit && limit <= max_limit);
    }

    /// Adds an interval. The oldest interval leaves a full window. An interval above `longest` counts as `longest`.
    /// Requires: interval >= 0. Complexity: constant.
    void add(std::chrono::nanoseconds interval);

    /// Returns the number of intervals.
    [[nodiscard]] std::size_t size() const noexcept { return intervals_.size(); }

    /// Returns the mean and the standard deviation of these intervals, in nanoseconds. The deviation is that of the
    /// intervals themselves, not of a population. Requires: size() > 0.
    [[nodiscard]] double mean() const noexcept;
    [[nodiscard]] double deviation() const noexcept;

    friend bool operator==(const interval_window&, const interval_window&) = default;

private:
    std::size_t limit_;
    std::vector<std::uint64_t> intervals_;
    std::size_t oldest_ = 0;                            // once the window is full
    std::uint64_t sum_ = 0;                             // at most 2^16 times 2^47
    std::uint64_t squares_high_ = 0, squares_low_ = 0;  // the sum of the squares, in two words
};

// --- details ---------------------------------------------------------------------------------------

inline void interval_window::add(std::chrono::nanoseconds interval) {
    COTERIE_ASSERT(interval.count() >= 0);
    const auto added =
        static_cast<std::uint64_t>(interval < longest ? interval.count() : longest.count());
    if (intervals_.size() < limit_) {
        if (intervals_.size() == intervals_.capacity() && !intervals_.empty())
            intervals_.reserve(limit_);
        intervals_.push_back(added);
    } else {
        const std::uint64_t left = intervals_[oldest_];
        intervals_[oldest_] = added;
        oldest_ = oldest_ + 1 < limit_ ? oldest_ + 1 : 0;
        const auto square = coterie::detail::multiply(left, left);
        sum_ -= left;
        squares_high_ -= square.high + (squares_low_ < square.low ? 1 : 0);
        squares_low_ -= square.low;
    }
    const auto square = coterie::detail::multiply(added, added);
    sum_ += added;
    squares_low_ += square.low;
    squares_high_ += square.high + (squares_low_ < square.low ? 1 : 0);
}

inline double interval_window::mean() const noexcept {
    const std::uint64_t n = size();
    const std::uint64_t whole = sum_ / n, rest = sum_ % n;
    return static_cast<double>(whole) + static_cast<double>(rest) / static_cast<double>(n);
}

inline double interval_window::deviation() const noexcept {
    // The square root of (n * sum of squares - square of the sum) / n^2, where all but the root and the last quotient are
    // whole numbers below 2^127.
    const std::uint64_t n = size();
    auto all = coterie::detail::multiply(squares_low_, n);
    all.high += squares_high_ * n;
    const auto square = coterie::detail::multiply(sum_, sum_);
    const std::uint64_t high = all.high - square.high - (all.low < square.low ? 1 : 0);
    const std::uint64_t low = all.low - square.low;
    return std::sqrt(coterie::detail::unfused(static_cast<double>(high) * 0x1p64) +
                     static_cast<double>(low)) /
           static_cast<double>(n);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
