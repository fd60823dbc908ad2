// SPDX-License-Identifier: BSL-1.0
#pragma once

// The unit that follows the count of a duration, in text and in JSON.

#include <ratio>
#include <string>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Returns a unit such as "ms". Any other period is a multiple of a second, as the standard writes it: "[1/60]s".
template <class Period>
std::string unit_of() {
    if (std::ratio_equal_v<Period, std::nano>) return "ns";
    if (std::ratio_equal_v<Period, std::micro>) return "us";
    if (std::ratio_equal_v<Period, std::milli>) return "ms";
    if (std::ratio_equal_v<Period, std::ratio<1>>) return "s";
    if (std::ratio_equal_v<Period, std::ratio<60>>) return "min";
    if (std::ratio_equal_v<Period, std::ratio<3600>>) return "h";
    if (std::ratio_equal_v<Period, std::ratio<86400>>) return "d";
    std::string unit = "[";
    unit += std::to_string(Period::num);
    if (Period::den != 1) (unit += '/') += std::to_string(Period::den);
    return unit + "]s";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
