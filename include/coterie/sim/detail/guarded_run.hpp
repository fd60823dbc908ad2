// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns the exception of a run into its failure.

#include <utility>

#include <coterie/core/detail/try_catch.hpp>
#include <coterie/sim/detail/world_events.hpp>
#include <coterie/sim/scenario_setup.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

/// Returns `run()`, or a failure if that throws.
///
/// The text of the exception comes before any colon. So it is a part of the kind of failure, and shrinking does not
/// trade one exception for another.
template <class Run>
[[nodiscard]] scenario_result guarded_run(Run run) {
    scenario_result result;
    exception_site site;
    exception_site* const outer = std::exchange(exception_site::current, &site);
    const auto fail = [&] {
        result.passed = false;
        result.failure = "threw \"" + coterie::detail::current_exception_text() + '"';
        if (site.text.empty()) return;
        result.failure += ": " + site.text;
        result.failed_at = site.at;
    };
    coterie::detail::try_catch([&] { result = run(); }, fail);
    exception_site::current = outer;
    return result;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
