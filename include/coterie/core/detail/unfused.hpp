// SPDX-License-Identifier: BSL-1.0
#pragma once

// Rounds a * b + c twice, on every processor. A processor that can fuse both operations rounds once, and the last
// digit differs. Compilers do that on every ARM, and on x86 with -march=x86-64-v3 or above. A seed would then give
// other results there. A header cannot set compiler flags. So write a product that something is added to like this:
//
//   unfused(a * b) + c
//
// For the library's own headers. It costs no instruction where nothing would be fused.

#include <cstddef>
#include <type_traits>

#include <coterie/core/detail/platform.hpp>

// Names a register for a value, so that the value has to be in it.
#if defined(__SSE2_MATH__)
#define COTERIE_ROUND(x) asm("" : "+x"(x))
#elif defined(__aarch64__)
#define COTERIE_ROUND(x) asm("" : "+w"(x))
#elif defined(__GNUC__) && !defined(__wasm__)
#define COTERIE_ROUND(x) asm("" : "+m"(x))
#else  // wasm fuses nothing, nor does MSVC with /fp:precise
#define COTERIE_ROUND(x) static_cast<void>(x)
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// True if the compiler keeps to the arithmetic as written. It does not with -ffast-math.
template <class...>
inline constexpr bool is_arithmetic_exact =
#if defined(__FAST_MATH__) || defined(__ASSOCIATIVE_MATH__) || defined(_M_FP_FAST) || \
    (defined(__FINITE_MATH_ONLY__) && __FINITE_MATH_ONLY__ > 0)
    false;
#else
    true;
#endif

/// The product as a double, whatever is done with it.
[[nodiscard]] constexpr double unfused(double product) noexcept {
    if (!std::is_constant_evaluated()) {
        COTERIE_ROUND(product);
    }
    return product;
}

/// target[i] += factor * row[i], for so many i.
inline void add_multiple(double* target, double factor, const double* row,
                         std::size_t count) noexcept {
    std::size_t i = 0;
#if defined(__SSE2_MATH__) || defined(__aarch64__)
    // Two at once: no compiler does that by itself to what is unfused.
    using two = double __attribute__((vector_size(16)));
    for (two products{}, sums{}; count - i >= 2; i += 2) {
        __builtin_memcpy(&products, row + i, sizeof products);
        __builtin_memcpy(&sums, target + i, sizeof sums);
        products *= factor;
        COTERIE_ROUND(products);
        sums += products;
        __builtin_memcpy(target + i, &sums, sizeof sums);
    }
#endif
    for (; i < count; ++i) target[i] += unfused(factor * row[i]);
}

#undef COTERIE_ROUND

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
