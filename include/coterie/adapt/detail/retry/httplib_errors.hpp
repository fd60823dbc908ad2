// SPDX-License-Identifier: BSL-1.0
#pragma once

// What each error of cpp-httplib shows: whether the request was sent, and whether another attempt could end otherwise.
//
// Source: httplib.h, versions 0.11.4 to 0.73.0; Stripe, "Advanced error handling".

#include <httplib.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/classify.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

// Versions of cpp-httplib differ in their errors, and only a template can ask whether one exists.
#define COTERIE_DETAIL_IS_ERROR(error, name)       \
    []<class Error>([[maybe_unused]] Error e) {    \
        if constexpr (requires { Error::name; }) { \
            return e == Error::name;               \
        } else {                                   \
            return false;                          \
        }                                          \
    }(error)

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Whether a proxy has opened no tunnel. A response that comes with this error is the proxy's.
inline bool is_tunnel_refusal(httplib::Error error) noexcept {
    return COTERIE_DETAIL_IS_ERROR(error, ProxyConnection);
}

/// Whether the client got no connection, and so has sent nothing.
inline bool is_connection_failure(httplib::Error error) noexcept {
    using enum httplib::Error;
    return error == Connection || error == ConnectionTimeout || error == SSLConnection ||
           is_tunnel_refusal(error);
}

/// Whether the client's settings or the request keep every attempt from being sent.
inline bool is_misconfiguration(httplib::Error error) noexcept {
    using enum httplib::Error;
    return error == BindIPAddress || error == SSLLoadingCerts || error == SSLServerVerification ||
           error == UnsupportedMultipartBoundaryChars ||
           COTERIE_DETAIL_IS_ERROR(error, SSLServerHostnameVerification) ||
           COTERIE_DETAIL_IS_ERROR(error, InvalidHeaders);
}

/// Whether the client cannot use the server's response, and would get the same one again.
inline bool is_unusable_response(httplib::Error error) noexcept {
    using enum httplib::Error;
    // Compression is also the error of a request that cannot be compressed, which would fail again too.
    return error == ExceedRedirectCount || error == Compression ||
           COTERIE_DETAIL_IS_ERROR(error, ExceedMaxPayloadSize) ||
           COTERIE_DETAIL_IS_ERROR(error, UnsupportedContentEncoding);
}

/// Returns the failure of a request without a response.
inline retry::failure failure_of_httplib_error(httplib::Error error) noexcept {
    if (is_connection_failure(error)) return retry::error_class::transient;
    if (is_misconfiguration(error)) return retry::error_class::permanent;
    // `permanent` would report that the request had no effect.
    if (is_unusable_response(error)) return {retry::error_class::ambiguous, retry::no_retry};
    if (error == httplib::Error::Canceled) return retry::error_class::cancelled;
    return retry::error_class::ambiguous;
}

/// Whether the response is the one that the server has stored for the request's key.
inline bool is_replayed(const httplib::Result& result) {
    return result && result.has_request_header("Idempotency-Key") &&
           result->get_header_value("Idempotent-Replayed") == "true";
}

/// Whether the server says that another attempt would get the same response.
inline bool is_final(const httplib::Result& result) {
    return is_replayed(result) || result->get_header_value("Stripe-Should-Retry") == "false";
}

/// Returns the failure of a request with a response.
inline retry::failure failure_of_httplib_response(const httplib::Result& result, wall_time now) {
    retry::failure failure =
        retry::classify_http_status(result->status, result->get_header_value("Retry-After"), now,
                                    result->get_header_value("Date"));
    if (is_tunnel_refusal(result.error())) {
        if (failure.what == retry::error_class::ambiguous)
            failure.what = retry::error_class::transient;
    } else if (is_final(result)) {
        // A stored 500 keeps its class, because it does not tell whether the request took effect.
        if (is_retryable(failure.what)) failure.retry_after = retry::no_retry;
    } else if (result->status == 409 && result.has_request_header("Idempotency-Key")) {
        // The first request with this key may still be in progress.
        failure.what = retry::error_class::ambiguous;
    }
    // The request that led to a redirect may have been carried out.
    if (!result->location.empty() && is_retryable(failure.what))
        failure.what = retry::error_class::ambiguous;
    return failure;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

#undef COTERIE_DETAIL_IS_ERROR
