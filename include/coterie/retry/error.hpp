// SPDX-License-Identifier: BSL-1.0
#pragma once

// The classes of failures for retries, and the reasons why a call is not tried again.

#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The class of a failure. classify.hpp has the classes of common status codes.
enum class error_class : std::uint8_t {
    transient,  ///< nothing was done: connection refused; tried again
    /// nothing was done, the server has too much to do; tried again, perhaps more slowly
    throttled,
    /// nobody knows whether it was done: a timeout, a connection lost; tried again only if the call is idempotent
    ambiguous,
    permanent,  ///< it would fail again: bad request, forbidden; not tried again
    refused,    ///< this side refused the call: an open breaker, a throttle; not tried again
    /// the attempt was cut off, and may have been done; not tried again, but `ambiguous` once its own time has passed
    cancelled,
};

[[nodiscard]] constexpr const char* describe(error_class e) noexcept {
    switch (e) {
        case error_class::transient: return "transient";
        case error_class::throttled: return "throttled";
        case error_class::ambiguous: return "ambiguous";
        case error_class::permanent: return "permanent";
        case error_class::refused: return "refused";
        case error_class::cancelled: return "cancelled";
    }
    return "not an error class";
}

/// Returns whether a failure of this class may be tried again.
///
/// An ambiguous failure may be tried again only if the call may run twice.
[[nodiscard]] constexpr bool is_retryable(error_class e) noexcept {
    return e <= error_class::ambiguous;
}

namespace detail {

/// Returns whether an attempt that failed in this way may have taken effect.
constexpr bool has_unknown_outcome(error_class e) noexcept {
    return e == error_class::ambiguous || e == error_class::cancelled;
}

}  // namespace detail

/// Why a call is not tried again.
enum class stop_reason : std::uint8_t {
    /// The policy allows no more attempts. To do: report the error.
    attempts_exhausted,
    /// The next attempt could not end before the deadline. To do: report the error.
    deadline,
    /// All calls together have retried too much. To do: wait until the service is well again.
    budget,
    /// The call would fail again. To do: correct it.
    permanent_error,
    /// The call may have been done, and the policy does not say that it may be done twice. To do: find out
    /// what happened.
    not_idempotent,
    /// The server asked not to retry, or to wait longer than `max_retry_after`. To do: report the last error.
    pushback,
    /// A gate on this side refused the call. To do: call again later.
    refused,
    /// The caller no longer waits for the result. To do: nothing.
    cancelled,
};

[[nodiscard]] constexpr const char* describe(stop_reason r) noexcept {
    switch (r) {
        case stop_reason::attempts_exhausted: return "attempts exhausted";
        case stop_reason::deadline: return "deadline would be exceeded";
        case stop_reason::budget: return "retry budget spent";
        case stop_reason::permanent_error: return "permanent error";
        case stop_reason::not_idempotent: return "outcome unknown, and the call is not idempotent";
        case stop_reason::pushback: return "server asked not to retry";
        case stop_reason::refused: return "refused by the client";
        case stop_reason::cancelled: return "cancelled";
    }
    return "not a stop reason";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
