// SPDX-License-Identifier: BSL-1.0
#pragma once

// The error classes of gRPC and Abseil codes, HTTP statuses and std::error_code, for any client library.
//
// One rule decides: an error is `transient` or `throttled` only if it shows that the request had no effect. If it can
// also follow a request that was carried out, it is `ambiguous`, and only an idempotent call is retried.
//
// Source: gRPC, "Status codes and their use in gRPC" and proposal A6; RFC 9110, sections 9.2.2 and 15; RFC 6585 (429);
// RFC 8470 (425); POSIX.1-2017, connect() and recv().

#include <charconv>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

#include <coterie/core/clock.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_after.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Reads the trailer `grpc-retry-pushback-ms`. Returns: the wait; or `no_retry` for a negative or malformed value.
[[nodiscard]] inline std::chrono::nanoseconds parse_grpc_pushback(std::string_view text) noexcept {
    std::int32_t count = 0;
    const char* const first = text.data();
    const auto [end, error] = std::from_chars(first, first + text.size(), count);
    if (error != std::errc() || end != first + text.size() || count < 0) return no_retry;
    return std::chrono::milliseconds(count);
}

/// Returns the failure that a status code of gRPC or Abseil is, with the server's pushback if there was one.
[[nodiscard]] constexpr failure classify_grpc_code(
    int code, std::optional<std::chrono::nanoseconds> pushback = std::nullopt) noexcept {
    switch (code) {
        case 1: return {error_class::cancelled, pushback};
        case 3:   // INVALID_ARGUMENT
        case 5:   // NOT_FOUND
        case 6:   // ALREADY_EXISTS
        case 7:   // PERMISSION_DENIED
        case 9:   // FAILED_PRECONDITION
        case 10:  // ABORTED asks to repeat the whole transaction, and not this call.
        case 11:  // OUT_OF_RANGE
        case 12:  // UNIMPLEMENTED
        case 16:  // UNAUTHENTICATED
            return {error_class::permanent, pushback};
        case 8:   // RESOURCE_EXHAUSTED also reports a response that is too large.
        case 14:  // UNAVAILABLE also reports a connection that broke after the request.
            if (pushback && pushback->count() >= 0) return {error_class::throttled, pushback};
            [[fallthrough]];
        default: return {error_class::ambiguous, pushback};
    }
}

/// Returns whether a request with this HTTP method may be sent twice. Methods are case-sensitive.
[[nodiscard]] constexpr bool is_idempotent_method(std::string_view method) noexcept {
    return method == "GET" || method == "HEAD" || method == "OPTIONS" || method == "TRACE" ||
           method == "PUT" || method == "DELETE";
}

/// Returns the failure that an HTTP status of 400 or more is.
///
/// `retry_after` and `date` are the texts of the headers Retry-After and Date, and each is ignored if it is empty or
/// malformed. A date in Retry-After is measured from `date`, or without one from `now`. A 409 is `permanent`. Make it
/// `ambiguous` if your request has an Idempotency-Key, as adapt/httplib.hpp does.
[[nodiscard]] constexpr failure classify_http_status(int status, std::string_view retry_after,
                                                     wall_time now,
                                                     std::string_view date = {}) noexcept {
    const auto parsed = parse_retry_after(retry_after, now, date);
    const auto wait = parsed.has_value() ? std::optional(*parsed) : std::nullopt;
    switch (status) {
        case 408: return {error_class::ambiguous, wait};
        case 413: return {wait ? error_class::throttled : error_class::permanent, wait};
        case 425: return {error_class::transient, wait};
        case 429: return {error_class::throttled, wait};
        // A proxy also responds 503 when it loses the server after it has passed the request on.
        case 503: return {wait ? error_class::throttled : error_class::ambiguous, wait};
        case 501:
        case 505:
        case 511: return {error_class::permanent, wait};
        default: return {status >= 500 ? error_class::ambiguous : error_class::permanent, wait};
    }
}

/// Returns the class of an error by its std::errc. An error that has none is `ambiguous`.
[[nodiscard]] inline error_class classify_error_code(std::error_code error) noexcept {
    // Asio has a category of its own for the errors of the system, which equal no std::errc there.
    if (std::string_view(error.category().name()) == "asio.system")
        error.assign(error.value(), std::system_category());
    using enum std::errc;
    const auto is_one_of = [&](auto... conditions) { return ((error == conditions) || ...); };
    if (is_one_of(operation_canceled)) return error_class::cancelled;
    // EAGAIN is missing because it also reports the timeout of a socket, and EHOSTUNREACH because it also ends an
    // established connection.
    if (is_one_of(connection_refused, address_in_use, address_not_available,
                  device_or_resource_busy, text_file_busy, no_lock_available, too_many_files_open,
                  too_many_files_open_in_system))
        return error_class::transient;
    if (is_one_of(invalid_argument, argument_list_too_long, argument_out_of_domain,
                  result_out_of_range, bad_address, bad_file_descriptor, not_a_socket, message_size,
                  permission_denied, operation_not_permitted, read_only_file_system, not_supported,
                  operation_not_supported, function_not_supported, protocol_not_supported,
                  address_family_not_supported, no_such_file_or_directory, no_such_device,
                  no_such_process, file_exists, filename_too_long, is_a_directory, not_a_directory,
                  directory_not_empty, cross_device_link, too_many_symbolic_link_levels))
        return error_class::permanent;
    return error_class::ambiguous;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
