// SPDX-License-Identifier: BSL-1.0
#pragma once

// One-way delays in milliseconds, as LinkedIn measured them with SSDs and with disks.
// Source: Bailis et al., PVLDB 5(8), 2012, table 3.

#include <coterie/quorum/delay.hpp>

namespace examples::published_delays {

using fit = coterie::quorum::mixture<coterie::quorum::pareto, coterie::quorum::exponential>;

inline constexpr fit ssd{.weight = .9122,
                         .first = {.minimum = coterie::quorum::delay(.235), .alpha = 10},
                         .second = {.rate = 1.66}};
inline constexpr fit disk{.weight = .38,
                          .first = {.minimum = coterie::quorum::delay(1.05), .alpha = 1.51},
                          .second = {.rate = .183}};

}  // namespace examples::published_delays
