// SPDX-License-Identifier: BSL-1.0
#pragma once

// Eight doubles that are computed side by side, in four vector registers. Each operation rounds as it does on a
// double, so a formula gives the same bits in a lane as it does alone. Without such registers `lanes` is one double.

#include <cstddef>
#include <cstring>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail {

#if defined(__GNUC__) && (defined(__SSE2_MATH__) || defined(__aarch64__))

struct lanes {
    using two [[gnu::vector_size(16)]] = double;
    two a, b, c, d;

    lanes(two first, two second, two third, two fourth) noexcept
        : a(first), b(second), c(third), d(fourth) {}
    /// Converts implicitly, so that a formula can have constants.
    lanes(double x) noexcept : a{x, x}, b(a), c(a), d(a) {}  // NOLINT(google-explicit-constructor)

    friend lanes operator+(const lanes& x, const lanes& y) noexcept {
        return {x.a + y.a, x.b + y.b, x.c + y.c, x.d + y.d};
    }
    friend lanes operator-(const lanes& x, const lanes& y) noexcept {
        return {x.a - y.a, x.b - y.b, x.c - y.c, x.d - y.d};
    }
    friend lanes operator*(const lanes& x, const lanes& y) noexcept {
        return {x.a * y.a, x.b * y.b, x.c * y.c, x.d * y.d};
    }
    friend lanes operator/(const lanes& x, const lanes& y) noexcept {
        return {x.a / y.a, x.b / y.b, x.c / y.c, x.d / y.d};
    }
    friend lanes operator-(const lanes& x) noexcept { return {-x.a, -x.b, -x.c, -x.d}; }

    /// As in core/detail/unfused.hpp.
    friend lanes unfused(lanes x) noexcept {
#ifdef __aarch64__
        __asm__("" : "+w"(x.a), "+w"(x.b), "+w"(x.c), "+w"(x.d));
#else
        __asm__("" : "+x"(x.a), "+x"(x.b), "+x"(x.c), "+x"(x.d));
#endif
        return x;
    }
};

#else

using lanes = double;

#endif

/// The number of doubles in `Real`, which is `lanes` or double.
template <class Real>
inline constexpr std::size_t lane_count = 8;
template <>
inline constexpr std::size_t lane_count<double> = 1;

template <class Real>
constexpr Real load_lanes(const double* from) noexcept {
    if constexpr (lane_count<Real> == 1) {
        return *from;
    } else {
        using two = typename Real::two;
        return {two{from[0], from[1]}, two{from[2], from[3]}, two{from[4], from[5]},
                two{from[6], from[7]}};
    }
}

template <class Real>
constexpr void store_lanes(const Real& x, double* to) noexcept {
    if constexpr (lane_count<Real> == 1) {
        *to = x;
    } else {
        std::memcpy(to, &x, sizeof(x));
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail
