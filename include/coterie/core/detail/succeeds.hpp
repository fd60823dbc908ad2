// SPDX-License-Identifier: BSL-1.0
#pragma once

// Recognises a failure in the result of a user's function, whose return type is free.

#include <system_error>
#include <type_traits>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class Result>
inline constexpr bool is_std_expected = false;
template <class T, class Error>
inline constexpr bool is_std_expected<expected<T, Error>> = true;

/// A type that certainly says whether a call failed. A bool does not: it may mean "was new".
template <class Result>
concept status_like = is_std_expected<Result> || std::is_same_v<Result, std::error_code> ||
                      std::is_same_v<Result, std::errc>;

/// Returns false for a expected without a value, and for a std::error_code or std::errc that is set.
template <class Result>
constexpr bool is_success([[maybe_unused]] const Result& result) {
    if constexpr (is_std_expected<Result>) {
        return result.has_value();
    } else if constexpr (status_like<Result>) {
        return !static_cast<bool>(result);
    } else {
        return true;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
