// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes retry_options without naming their template arguments, which clang 16 cannot deduce.

#include <type_traits>

#include <coterie/retry/attempt.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::test {

template <class Gates, class Budget, class Observer>
retry::retry_options<Gates, Budget, Observer> with_parts(const auto& options, const Gates& gates,
                                                         Budget& budget, Observer& observer) {
    return {options.until, gates, budget, observer, options.report};
}

inline retry::retry_options<> options_with() { return {}; }

/// Takes a deadline, a pipeline, a budget, an observer and a report, each if you like, in any order.
template <class Given>
auto options_with(Given&& given, auto&&... others) {
    using part = std::remove_cvref_t<Given>;
    auto options = options_with(others...);
    if constexpr (std::is_same_v<part, retry::deadline>) {
        options.until = given;
        return options;
    } else if constexpr (std::is_same_v<part, retry::call_report>) {
        options.report = &given;
        return options;
    } else if constexpr (retry::budget<part>) {
        return with_parts(options, options.gates, given, options.observer);
    } else if constexpr (retry::observer<part>) {
        return with_parts(options, options.gates, options.budget, given);
    } else {
        return with_parts(options, given, options.budget, options.observer);
    }
}

}  // namespace coterie::test
