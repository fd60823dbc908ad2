// SPDX-License-Identifier: BSL-1.0
#pragma once

// Recognises a failure in the result of a user's function, whose return type is free.

#include <expected>
#include <system_error>
#include <type_traits>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::detail {

template <class Result>
inline constexpr bool is_std_expected = false;
template <class T, class Error>
inline constexpr bool is_std_expected<std::expected<T, Error>> = true;

/// Calls `call()`. Returns: false for a std::expected without a value, and for a std::error_code or std::errc that is set.
///
/// Every other result counts as success, also a bool, which may mean "was new".
template <class Call>
constexpr bool succeeds(Call&& call) {
    using result = std::remove_cvref_t<decltype(call())>;
    if constexpr (is_std_expected<result>) {
        return call().has_value();
    } else if constexpr (std::is_same_v<result, std::error_code>) {
        return !call();
    } else if constexpr (std::is_same_v<result, std::errc>) {
        return call() == std::errc{};
    } else {
        static_cast<void>(call());
        return true;
    }
}

}  // namespace coterie::inline v0::detail
