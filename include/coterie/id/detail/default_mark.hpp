// SPDX-License-Identifier: BSL-1.0
#pragma once

// Says which Snowflake generators may omit their high-water mark.

#include <concepts>

#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/high_water_mark.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {
class test_environment;
}

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

/// A test_environment, its clock, or a filter of that. An any_environment is none, because a service runs the same code.
template <class Clock>
concept clock_of_test =
    coterie::detail::clock_of_environment<Clock> &&
    std::same_as<coterie::detail::resolved_part<coterie::detail::from_clock, Clock>,
                 test_environment>;

/// Returns the mark of a generator that was given none.
///
/// No lease stands in for a mark. Its type does not tell whether it expires, or whether a restarted process gets it again.
template <class Mark, class Clock>
constexpr Mark default_mark() {
    static_assert(!std::same_as<Mark, no_mark> || clock_of_test<Clock>,
                  "Without a high-water mark, a restart can repeat ids. "
                  "Write snowflake_generator ids(layout{}, lease, adapt::file_mark(path)), "
                  "or pass no_mark() as the mark to accept that risk");
    return Mark();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
