// SPDX-License-Identifier: BSL-1.0
#pragma once

// Times as people write them.

#include <chrono>
#include <string>

#include <fmt/format.h>

#include <coterie/id/bits128.hpp>

namespace examples {

/// A duration in the largest unit in which it is not below one: "15 ms", "1.75 s", "2 h".
inline std::string duration_text(std::chrono::duration<double> d) {
    struct unit {
        double seconds;
        const char* name;
    };
    constexpr unit units[] = {{3600, "h"}, {60, "min"}, {1, "s"}, {1e-3, "ms"}, {1e-6, "us"}};
    for (const unit& u : units)
        if (d.count() >= u.seconds) return fmt::format("{:.6g} {}", d.count() / u.seconds, u.name);
    return d.count() == 0 ? "0 s" : fmt::format("{:.6g} ns", d.count() * 1e9);
}

/// "2022-06-28T16:07:40.105Z"; years beyond 9999 get the sign that ISO 8601 wants before them.
inline std::string time_text(coterie::id::sys_milliseconds t) {
    const auto day = std::chrono::floor<std::chrono::days>(t);
    const std::chrono::year_month_day date(day);
    const std::chrono::hh_mm_ss time(t - day);
    const int year = static_cast<int>(date.year());
    return fmt::format("{}{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", year > 9999 ? "+" : "", year,
                       static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                       time.hours().count(), time.minutes().count(), time.seconds().count(),
                       time.subseconds().count());
}

}  // namespace examples
