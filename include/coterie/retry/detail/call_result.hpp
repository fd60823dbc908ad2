// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the loops around a call_state return. `Failed` is the type of the last error: the operation's own error, or a
// gate_error of it.

#include <optional>
#include <system_error>
#include <type_traits>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/gate_outcome.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

template <class Result>
using retried = expected<typename Result::value_type, retry_error<typename Result::error_type>>;

template <class Result>
using guarded = expected<typename Result::value_type, gate_error<typename Result::error_type>>;

template <class E>
inline constexpr bool is_gate_error = false;
template <class E>
inline constexpr bool is_gate_error<gate_error<E>> = true;

/// The value of a result, in another kind of result.
template <class To, class Result>
constexpr To succeeded(Result& result) {
    if constexpr (std::is_void_v<typename Result::value_type>) {
        return {};
    } else {
        return std::move(*result);
    }
}

template <class Failed>
constexpr unexpected<retry_error<Failed>> ended_with(const auto& call, Failed last) {
    return unexpected(retry_error<Failed>{std::move(last), *call.reason(), call.current().number,
                                          call.may_be_done()});
}

/// The error of a call whose last attempt was refused by a gate or the deadline.
template <class Failed>
constexpr unexpected<retry_error<Failed>> refusal(const auto& call) {
    // The default value of the first two means success.
    if constexpr (std::is_same_v<Failed, std::error_code>) {
        return detail::ended_with(call, std::make_error_code(std::errc::timed_out));
    } else if constexpr (std::is_same_v<Failed, std::errc>) {
        return detail::ended_with(call, std::errc::timed_out);
    } else if constexpr (is_gate_error<Failed>) {
        return detail::ended_with(call, Failed{std::nullopt, *call.refused_by()});
    } else {
        return detail::ended_with(call, Failed());
    }
}

/// The error of a call that has ended after the operation failed with `error`.
template <class Failed, class E>
constexpr unexpected<retry_error<Failed>> last_error(const auto& call, E error) {
    if constexpr (std::is_same_v<Failed, E>) {
        return detail::ended_with(call, std::move(error));
    } else {
        if (call.refused_by()) return detail::refusal<Failed>(call);
        return detail::ended_with(call, Failed{std::move(error)});
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
