// SPDX-License-Identifier: BSL-1.0
#pragma once

// The logarithm and the exponential function in plain double arithmetic. Those of <cmath> differ in the last digit
// between libraries, and a simulation with the same seed must give the same result everywhere. These do, and they are
// constexpr. For the library's own headers.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/unfused.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

// ln 2 in two parts: the first has so few digits that its multiples up to 1100 are exact.
inline constexpr double ln2_high = 0x1.62e42fee00000p-1;
inline constexpr double ln2_low = 0x1.a39ef35793c76p-33;

// artanh(s)/s - 1 = s^2/3 + s^4/5 + ..., and (e^x - 1)/x = 1 + x/2! + x^2/3! + ...
inline constexpr std::array<double, 10> artanh_series{
    1.0 / 3, 1.0 / 5, 1.0 / 7, 1.0 / 9, 1.0 / 11, 1.0 / 13, 1.0 / 15, 1.0 / 17, 1.0 / 19, 1.0 / 21};
inline constexpr std::array<double, 13> exponential_series{1,
                                                           1.0 / 2,
                                                           1.0 / 6,
                                                           1.0 / 24,
                                                           1.0 / 120,
                                                           1.0 / 720,
                                                           1.0 / 5040,
                                                           1.0 / 40320,
                                                           1.0 / 362880,
                                                           1.0 / 3628800,
                                                           1.0 / 39916800,
                                                           1.0 / 479001600,
                                                           1.0 / 6227020800};

// `Real` below is double, or a type that computes several doubles at once.

/// Returns coefficients[I] + coefficients[I + 2] y + coefficients[I + 4] y^2 + ..., by Horner's method. It is
/// recursive because g++ does not unroll a loop at -O2.
template <std::size_t I, class Real, std::size_t N>
constexpr Real every_second_term(const Real& y,
                                 const std::array<double, N>& coefficients) noexcept {
    if constexpr (I + 2 >= N) {
        return coefficients[I];
    } else {
        return unfused(every_second_term<I + 2>(y, coefficients) * y) + coefficients[I];
    }
}

/// Returns coefficients[0] + coefficients[1] x + ... It sums even and odd powers apart, so that a processor can do
/// both at once.
template <class Real, std::size_t N>
constexpr Real polynomial(const Real& x, const std::array<double, N>& coefficients) noexcept {
    const Real xx = x * x;
    return every_second_term<0>(xx, coefficients) +
           unfused(x * every_second_term<1>(xx, coefficients));
}

/// x = 2^exponent * m, with m between sqrt(1/2) and sqrt(2), so that the series of ln m is short.
template <class Real>
struct log_argument {
    Real exponent, m;
};

constexpr log_argument<double> reduce_for_log(double x) noexcept {
    constexpr std::uint64_t sqrt_half = 0x3FE6'A09E'667F'3BCD;
    constexpr std::uint64_t fraction_mask = 0x000F'FFFF'FFFF'FFFF;
    const auto bits = std::bit_cast<std::uint64_t>(x) - sqrt_half;
    return {static_cast<double>(static_cast<std::int64_t>(bits) >> 52),
            std::bit_cast<double>((bits & fraction_mask) + sqrt_half)};
}

template <class Real>
constexpr Real log_of_reduced(const log_argument<Real>& x) noexcept {
    // ln m = 2 artanh s = 2 (s + s^3/3 + s^5/5 + ...)
    const Real s = (x.m - 1) / (x.m + 1);
    const Real z = s * s;
    const Real series = z * polynomial(z, artanh_series);
    return unfused(x.exponent * ln2_high) +
           (s + s + (unfused(2 * s * series) + unfused(x.exponent * ln2_low)));
}

/// The natural logarithm, to within 2 units in the last place. Requires: x is positive, normal and finite.
constexpr double natural_log(double x) noexcept { return log_of_reduced(reduce_for_log(x)); }

/// x = k ln 2 + rest, with |rest| at most ln(2)/2, and power = 2^k.
template <class Real>
struct exponential_argument {
    Real x, k, power;
};

constexpr exponential_argument<double> reduce_for_exponential(double x) noexcept {
    if (x < -708) return {0, 0, 0};
    x = unfused(x > 709 ? 709 : x);
    const double scaled = unfused(x * 0x1.71547652b82fep+0);
    const auto k = static_cast<std::int64_t>(scaled + (scaled < 0 ? -0.5 : 0.5));
    return {x, static_cast<double>(k),
            std::bit_cast<double>(static_cast<std::uint64_t>(k + 1023) << 52)};
}

template <class Real>
constexpr Real exponential_of_reduced(const exponential_argument<Real>& a) noexcept {
    const Real rest = (a.x - unfused(a.k * ln2_high)) - unfused(a.k * ln2_low);
    const Real series = unfused(rest * polynomial(rest, exponential_series));
    return unfused((1 + series) * a.power);
}

/// e to the x, to within 2 units in the last place; 0 below -708, and e^709 above 709.
constexpr double exponential_of(double x) noexcept {
    return exponential_of_reduced(reduce_for_exponential(x));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
