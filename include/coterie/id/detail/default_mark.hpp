// SPDX-License-Identifier: BSL-1.0
#pragma once

// Says which Snowflake generators may omit their high-water mark.

#include <concepts>
#include <type_traits>

#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/id/lease.hpp>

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

/// Returns the mark of a generator that was given none. An expiring lease keeps its holders apart, but a static one has only the mark.
template <class Mark, class Lease, class Clock>
constexpr Mark default_mark() {
    static_assert(!std::same_as<Mark, no_mark> ||
                      !std::same_as<std::remove_cvref_t<Lease>, static_lease> ||
                      clock_of_test<Clock>,
                  "Without a high-water mark, a static worker id repeats ids. Write "
                  "snowflake_generator ids(layout{}, lease, adapt::file_mark(path)), or pass "
                  "no_mark() as the mark "
                  "to accept that risk");
    return Mark();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
