// SPDX-License-Identifier: BSL-1.0
#pragma once

// Takes `asio::cancel_after` and `asio::cancel_at` apart, into a time and the token inside. Private to adapt/asio_handle.hpp.
//
// Asio would start a timer on the executor of the call, and needs the caller, the timer and the completion on one strand.
// A handle has no such executor: any thread may call it, also after its io_context is gone. So the host keeps the time.

#include <algorithm>
#include <chrono>
#include <utility>  // IWYU pragma: keep

#include <coterie/adapt/boottime_clock.hpp>       // IWYU pragma: keep
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/core/clock.hpp>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/cancellation_type.hpp>
#if COTERIE_DETAIL_ASIO_VERSION >= 103100
#include <boost/asio/cancel_after.hpp>
#include <boost/asio/cancel_at.hpp>
#include <boost/asio/deferred.hpp>
#endif
#else
#include <asio/cancellation_type.hpp>
#if COTERIE_DETAIL_ASIO_VERSION >= 103100
#include <asio/cancel_after.hpp>
#include <asio/cancel_at.hpp>
#include <asio/deferred.hpp>
#endif
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Total cancellation promises that nothing has happened, which a request that was sent cannot promise.
inline bool ends_call(asio::cancellation_type type) {
    using kind = asio::cancellation_type;
    return (type & (kind::terminal | kind::partial)) != kind::none;
}

/// When the token of a call cancels it.
struct cancel_time {
    std::chrono::nanoseconds after = std::chrono::nanoseconds::max();
    steady_time at = steady_time::max();

    [[nodiscard]] steady_time if_begun_at(steady_time begun) const {
        return std::min(at, saturating_add(begun, after));
    }
};

/// Each overload lowers `when` to the time of a token, and returns the token inside. This one declares the name for an Asio
/// without such tokens.
template <class>
void unwrap_timed_token() = delete;

#if COTERIE_DETAIL_ASIO_VERSION >= 103100

template <class Token, class Clock, class Traits>
Token unwrap_timed_token(asio::cancel_after_t<Token, Clock, Traits> timed, cancel_time& when) {
    const std::chrono::nanoseconds after = saturated_nanoseconds(timed.timeout_);
    if (ends_call(timed.cancel_type_)) when.after = std::min(when.after, after);
    return std::move(timed.token_);
}

template <class Token, class Clock, class Traits>
Token unwrap_timed_token(asio::cancel_at_t<Token, Clock, Traits> timed, cancel_time& when) {
    const auto now = Clock::now();
    const auto left = std::max(timed.expiry_, now) - now;
    if (ends_call(timed.cancel_type_))
        when.at = std::min(when.at, saturating_add(boottime_clock::now(), left));
    return std::move(timed.token_);
}

// These two have no token inside, and take Asio's default.

template <class Clock, class Traits>
auto unwrap_timed_token(asio::partial_cancel_after<Clock, Traits> timed, cancel_time& when) {
    return detail::unwrap_timed_token(timed(asio::deferred), when);
}

template <class Clock, class Traits>
auto unwrap_timed_token(asio::partial_cancel_at<Clock, Traits> timed, cancel_time& when) {
    return detail::unwrap_timed_token(timed(asio::deferred), when);
}

#endif

template <class Token>
concept timed_token = requires(Token&& token, cancel_time when) {
    detail::unwrap_timed_token(std::forward<Token>(token), when);
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
