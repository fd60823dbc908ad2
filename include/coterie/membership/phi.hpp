// SPDX-License-Identifier: BSL-1.0
#pragma once

// How improbable a silence is. Phi is -log10 of the probability that a living node stays silent for so long. At phi =
// 3, one silence in a thousand is longer. The probability comes from the earlier intervals between heartbeats, and from
// their assumed distribution.
//
//   const double now = membership::phi(1400, 1000, 100);      // silent for 1400 ms; heartbeats come every 1000 +- 100 ms
//   const double said = membership::phi<membership::akka_compatible>(1400, 1000, 100);
//
// Phi is finite for every silence, and a longer silence never has a smaller phi. It has the same bits on every machine,
// because it uses no function of <cmath>.
//
// Source: Hayashibara, Defago, Yared, Katayama, "The phi accrual failure detector", SRDS 2004.

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>

#include <coterie/core/detail/elementary.hpp>
#include <coterie/core/detail/unfused.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The position and the width of a distribution of intervals. `location + x * scale` is the interval that the
/// distribution calls x.
struct location_scale {
    double location = 0;
    double scale = 1;  ///< above 0

    friend bool operator==(const location_scale&, const location_scale&) = default;
};

/// A distribution of the intervals between heartbeats.
///
/// `fit` places it by their mean and standard deviation. `phi(x)` is -log10 of the share of intervals that are longer.
/// It is finite, at least 0, and never falls as x grows.
template <class D>
concept interval_distribution = requires(double x) {
    { D::fit(x, x) } -> std::same_as<location_scale>;
    { D::phi(x) } -> std::same_as<double>;
};

/// The exact normal distribution. Relative error: below 1e-10 for x above -10, so for any phi above 1e-23.
struct normal {
    static constexpr location_scale fit(double mean, double deviation) noexcept {
        return {mean, deviation};
    }
    static constexpr double phi(double x) noexcept;
};

/// The normal distribution as Akka approximates it. Its phi of a long silence is greater than that of `normal`: 4.7 for
/// 4.5, and 38 for 23. Use it if the threshold was tuned with Akka.
struct akka_compatible {
    static constexpr location_scale fit(double mean, double deviation) noexcept {
        return {mean, deviation};
    }
    static constexpr double phi(double x) noexcept;
};

/// The exponential distribution, as Cassandra uses it. It only uses the mean. Phi reaches 8 after 18 mean intervals.
struct exponential {
    static constexpr location_scale fit(double mean, double /*deviation*/) noexcept {
        return {0, mean};
    }
    static constexpr double phi(double x) noexcept;
};

/// Returns phi of a silence. All three times have the same unit. Requires: a mean and a deviation above 0.
template <interval_distribution Distribution = normal>
[[nodiscard]] constexpr double phi(double elapsed, double mean, double deviation) noexcept;

/// Returns the smallest x at which the distribution's phi reaches a threshold. It is infinity if phi never does, and
/// minus infinity if every silence does.
///
/// Complexity: 64 calls of `phi`. So call it once for each threshold.
template <interval_distribution Distribution = normal>
[[nodiscard]] constexpr double score_at(double threshold) noexcept;

/// Returns the number of whole units of time until a silence has the score `x`. After this time phi reaches the
/// threshold of `score_at`, and one unit earlier it does not. The result is at least 0, and the largest number if it
/// takes longer. Complexity: four divisions; up to 70 beyond 2^52 units.
[[nodiscard]] constexpr std::int64_t elapsed_at(double x, const location_scale& where) noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

using coterie::detail::exponential_of;
using coterie::detail::natural_log;
using coterie::detail::unfused;

inline constexpr double log10_of_e = 0x1.bcb7b1526e50ep-2;

/// x in steps of 2^-44 and more. What is computed from two neighbours then differs by a hundred times what it is rounded
/// by, so that no rounding can turn their order around. And at most 1e150, whose square is finite.
constexpr double in_steps(double x) noexcept {
    const double size = x < 0 ? -x : x;
    if (size > 1e150) return x < 0 ? -1e150 : 1e150;
    const double steps =
        std::bit_cast<double>(std::bit_cast<std::uint64_t>(size + 1) & ~std::uint64_t{0xFF}) - 1;
    return x < 0 ? -steps : steps;
}

/// ln(1 + x), also where x is tiny. Requires: x > -1.
constexpr double log_of_one_and(double x) noexcept {
    const double sum = 1 + x;
    return sum == 1 ? x : natural_log(sum) * (x / (sum - 1));
}

// (x + 5) e^(x*x/2) Q(x), where Q is the upper tail of the normal distribution, as a polynomial in (x - 5) / (x + 5):
// its Chebyshev series up to degree 15. That is one formula for all x from 0 to infinity. Its relative error is 2e-11.
inline constexpr std::array<double, 16> scaled_tail{
    0.7691930497430512,     -0.6653825028950658,    0.4953056168766024,
    -0.3135331564285022,    0.165020346879938,      -0.06911864214951884,
    0.02079522387137248,    -0.0029933547420026765, -0.0007985020696638853,
    0.0005448237242113491,  -5.797392588909553e-05, -4.9614442640996376e-05,
    1.4915696115506747e-05, 3.8091121805209585e-06, -1.5368773271918903e-06,
    -2.2197822021950563e-07};

/// -ln Q(x). Requires: 0 <= x <= 1e150.
constexpr double log_of_tail(double x) noexcept {
    const double inverse = 1 / (x + 5);
    const double t = 1 - unfused(10 * inverse);
    // Four sums of every fourth term, so that a processor adds to all at once.
    const double tt = t * t, tttt = tt * tt;
    const auto sum_from = [&](std::size_t i) {
        const double upper = unfused(scaled_tail[i + 12] * tttt) + scaled_tail[i + 8];
        return unfused((unfused(upper * tttt) + scaled_tail[i + 4]) * tttt) + scaled_tail[i];
    };
    const double scaled = sum_from(0) + unfused(t * sum_from(1)) +
                          unfused(tt * (sum_from(2) + unfused(t * sum_from(3))));
    return unfused(x * x / 2) - natural_log(scaled * inverse);
}

}  // namespace detail

constexpr double normal::phi(double x) noexcept {
    x = detail::in_steps(x);
    if (x >= 0) return detail::log_of_tail(x) * detail::log10_of_e;
    return -detail::log_of_one_and(-detail::exponential_of(-detail::log_of_tail(-x))) *
           detail::log10_of_e;
}

constexpr double akka_compatible::phi(double x) noexcept {
    x = detail::in_steps(x < -1e50 ? -1e50 : x > 1e50 ? 1e50 : x);
    // Akka: e^-power / (1 + e^-power) of the intervals are longer.
    const double power = detail::unfused(x * (1.5976 + detail::unfused(0.070566 * x * x)));
    const double rest = detail::log_of_one_and(detail::exponential_of(power < 0 ? power : -power));
    return (power < 0 ? rest : power + rest) * detail::log10_of_e;
}

constexpr double exponential::phi(double x) noexcept {
    return x <= 0 ? 0 : (x < 1e300 ? x : 1e300) * detail::log10_of_e;
}

namespace detail {

constexpr double score(double elapsed, const location_scale& where) noexcept {
    return (elapsed - where.location) / where.scale;
}

/// The doubles in their order, from minus infinity to infinity, as integers.
constexpr std::int64_t place_of(double x) noexcept {
    const auto bits = std::bit_cast<std::int64_t>(x);
    return bits < 0 ? std::numeric_limits<std::int64_t>::min() - bits : bits;
}
constexpr double at_place(std::int64_t place) noexcept {
    return std::bit_cast<double>(place < 0 ? std::numeric_limits<std::int64_t>::min() - place
                                           : place);
}

/// The least number above `low`, up to `high`, that has the property. Requires: `high` has it and `low` does not; so do all
/// above one that has it.
template <class Property>
constexpr std::int64_t least(std::int64_t low, std::int64_t high, Property&& has_it) {
    while (high - low > 1) {
        const std::int64_t middle = low + (high - low) / 2;
        (has_it(middle) ? high : low) = middle;
    }
    return high;
}

}  // namespace detail

template <interval_distribution Distribution>
constexpr double phi(double elapsed, double mean, double deviation) noexcept {
    return Distribution::phi(detail::score(elapsed, Distribution::fit(mean, deviation)));
}

template <interval_distribution Distribution>
constexpr double score_at(double threshold) noexcept {
    constexpr double infinity = std::numeric_limits<double>::infinity();
    const auto reaches = [&](std::int64_t place) {
        return Distribution::phi(detail::at_place(place)) >= threshold;
    };
    const std::int64_t last = detail::place_of(std::numeric_limits<double>::max());
    if (!reaches(last)) return infinity;
    if (reaches(-last)) return -infinity;
    if (reaches(0)) return detail::at_place(detail::least(-last, 0, reaches));
    return detail::at_place(detail::least(0, last, reaches));
}

constexpr std::int64_t elapsed_at(double x, const location_scale& where) noexcept {
    constexpr std::int64_t longest = std::numeric_limits<std::int64_t>::max();
    const auto reaches = [&](std::int64_t elapsed) {
        return detail::score(static_cast<double>(elapsed), where) >= x;
    };
    if (reaches(0)) return 0;
    if (!reaches(longest)) return longest;
    // The formula is right to a unit up to 2^52. Where it is not, more is left to search.
    const double guess = where.location + detail::unfused(x * where.scale);
    const auto rounded = guess < 0x1p62 ? static_cast<std::int64_t>(guess) : longest / 2;
    std::int64_t low = 0, high = longest;
    for (const std::int64_t end : {rounded + 1, rounded, rounded - 1})
        if (low < end && end < high) (reaches(end) ? high : low) = end;
    return detail::least(low, high, reaches);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
