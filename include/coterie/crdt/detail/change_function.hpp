// SPDX-License-Identifier: BSL-1.0
#pragma once

// Calls the function that a user passes to `update`, whatever it returns. The library computes the delta itself, so
// the result matters in two cases only: an error cancels the update, and a value of the same type is merged.

#include <concepts>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/succeeds.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

// libc++ 22 cannot be asked whether void converts to an optional.
template <class Result>
concept is_optional_error =
    !std::is_void_v<Result> && std::convertible_to<Result, std::optional<crdt_errc>>;

/// A lambda whose first parameter is a copy of the value. A deduced `auto&` or `auto&&` does not fit these signatures.
template <class F, class Result, class... Parameters>
concept takes_a_copy = requires {
    static_cast<Result (F::*)(Parameters...) const>(&F::operator());
} || requires { static_cast<Result (F::*)(Parameters...)>(&F::operator()); };

/// Calls `f(value)`, and `take(returned)` if f returns a value. Returns: the error that f returned.
template <class Value, class F, class Take>
std::optional<crdt_errc> call_change(F& f, Value& value, Take&& take) {
    using result = std::invoke_result_t<F&, Value&>;
    using plain = std::remove_cvref_t<result>;
    constexpr bool returns_value = std::convertible_to<result, expected<Value, crdt_errc>>;
    static_assert(returns_value || !takes_a_copy<std::remove_const_t<F>, result, Value>,
                  "the function of an update changes a copy of the value: take it by reference");
    if constexpr (returns_value) {
        expected<Value, crdt_errc> returned = f(value);
        if (!returned.has_value()) return returned.error();
        take(std::move(*returned));
        return {};
    } else if constexpr (coterie::detail::is_std_expected<plain>) {
        static_assert(std::same_as<typename plain::error_type, crdt_errc>,
                      "the function of an update reports a failure as a crdt_errc");
        const plain returned = f(value);
        if (!returned.has_value()) return returned.error();
        return {};
    } else if constexpr (is_optional_error<result>) {
        return f(value);
    } else if constexpr (coterie::detail::status_like<plain>) {
        if (coterie::detail::is_success(f(value))) return {};
        return crdt_errc::function_failed;
    } else {
        (void)f(value);
        return {};
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
