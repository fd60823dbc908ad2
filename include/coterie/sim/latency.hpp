// SPDX-License-Identifier: BSL-1.0
#pragma once

// Distributions of message delays. They use integers and comparisons alone, so they are the same on every machine.
//
//   latency::constant(1ms);
//   latency::uniform(200us, 800us);
//   latency::exponential(500us, 2ms);                       // at least 0.5 ms, 2.5 ms on average
//   latency::uniform(1ms, 2ms).with_tail(0.01, 200ms);      // and one in a hundred a good deal later

#include <chrono>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// Draws an exponential random duration with a given mean, in whole nanoseconds. A mean of `no_limit` gives that.
///
/// Complexity: about six draws. Source: von Neumann, "Various techniques used in connection with random digits", NBS
/// AMS 12, 1951: comparisons of uniform numbers, no logarithm.
template <random_bit_generator G>
[[nodiscard]] std::chrono::nanoseconds draw_exponential(G&& g, std::chrono::nanoseconds mean) {
    COTERIE_ASSERT(mean.count() >= 0);
    if (mean == no_limit) return mean;
    const auto unit = static_cast<std::uint64_t>(mean.count());
    for (std::int64_t whole = 0;; ++whole) {
        const std::uint64_t first = coterie::detail::draw64(g);
        std::uint64_t least = first;
        bool odd = true;
        for (std::uint64_t next = coterie::detail::draw64(g); next < least;
             next = coterie::detail::draw64(g)) {
            least = next;
            odd = !odd;
        }
        if (!odd) continue;
        const std::uint64_t part = coterie::detail::multiply(first, unit).high;
        return coterie::detail::saturating_sum(
            coterie::detail::saturating_product(mean, whole),
            std::chrono::nanoseconds(static_cast<std::int64_t>(part)));
    }
}

/// A distribution of delays.
class latency {
public:
    /// Makes a delay of zero.
    constexpr latency() = default;

    /// Makes a constant delay. Requires, here and below: no time is negative.
    [[nodiscard]] static constexpr latency constant(std::chrono::nanoseconds d) {
        return uniform(d, d);
    }

    /// Makes a uniform delay from `low` to `high`, both included. Requires: low <= high.
    [[nodiscard]] static constexpr latency uniform(std::chrono::nanoseconds low,
                                                   std::chrono::nanoseconds high) {
        COTERIE_ASSERT(low.count() >= 0 && low <= high);
        latency l;
        l.least_ = low;
        l.spread_ = high - low;
        return l;
    }

    /// Makes a delay of `least` and an exponential part.
    [[nodiscard]] static constexpr latency exponential(std::chrono::nanoseconds least,
                                                       std::chrono::nanoseconds mean_beyond) {
        latency l = constant(least);
        COTERIE_ASSERT(mean_beyond.count() >= 0);
        l.mean_beyond_ = mean_beyond;
        return l;
    }

    /// Returns this distribution with a tail: with probability `chance`, an exponential delay is added. Requires: 0 <=
    /// chance <= 1.
    [[nodiscard]] constexpr latency with_tail(double chance, std::chrono::nanoseconds mean) const {
        COTERIE_ASSERT(chance >= 0 && chance <= 1 && mean.count() >= 0);
        latency l = *this;
        l.tail_chance_ = chance;
        l.tail_mean_ = mean;
        return l;
    }

    /// Returns the shortest possible delay.
    [[nodiscard]] constexpr std::chrono::nanoseconds least() const noexcept { return least_; }

    /// Draws a delay.
    template <random_bit_generator G>
    [[nodiscard]] std::chrono::nanoseconds draw(G&& g) const {
        std::chrono::nanoseconds d = least_;
        if (spread_.count() > 0)
            d += std::chrono::nanoseconds(
                uniform_between(g, std::int64_t{0}, static_cast<std::int64_t>(spread_.count())));
        if (mean_beyond_.count() > 0)
            d = coterie::detail::saturating_sum(d, draw_exponential(g, mean_beyond_));
        if (tail_chance_ > 0 && bernoulli(g, tail_chance_))
            d = coterie::detail::saturating_sum(d, draw_exponential(g, tail_mean_));
        return d;
    }

    friend constexpr bool operator==(const latency&, const latency&) = default;

private:
    std::chrono::nanoseconds least_{0};
    std::chrono::nanoseconds spread_{0};
    std::chrono::nanoseconds mean_beyond_{0};
    double tail_chance_ = 0;
    std::chrono::nanoseconds tail_mean_{0};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
