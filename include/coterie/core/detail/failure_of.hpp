// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns the error that a user's function returns into a text, for the errors of the library that carry one.

#include <concepts>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>

#include <coterie/core/detail/succeeds.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Appends ": " and the text of an error, if its type has one.
template <class Error>
void append_cause(std::string& out, [[maybe_unused]] const Error& error) {
    if constexpr (text_form<Error>)
        out.append(": ").append(coterie::to_string(error));
    else if constexpr (std::convertible_to<const Error&, std::string_view>)
        out.append(": ").append(std::string_view(error));
    else if constexpr (std::same_as<Error, std::errc>)
        out.append(": ").append(std::make_error_code(error).message());
    else if constexpr (requires { out.append(error.message()); })
        out.append(": ").append(error.message());
}

/// Calls `call()`. Returns: "<name> failed: <cause>" if the result is a failure, as `is_success` defines it.
template <class Call>
[[nodiscard]] std::optional<std::string> failure_of([[maybe_unused]] const char* name, Call call) {
    if constexpr (std::is_void_v<decltype(call())>) {
        call();
        return std::nullopt;
    } else {
        const auto& result = call();
        if (detail::is_success(result)) return std::nullopt;
        std::string text = std::string(name).append(" failed");
        if constexpr (is_std_expected<std::remove_cvref_t<decltype(result)>>)
            detail::append_cause(text, result.error());
        else
            detail::append_cause(text, result);
        return text;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
