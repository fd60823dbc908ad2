// SPDX-License-Identifier: BSL-1.0

// libraries/grpc_test.cpp has the codes of gRPC by their names.

#include <chrono>
#include <ios>
#include <optional>
#include <system_error>

#include <coterie/core/clock.hpp>
#include <coterie/retry/classify.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;

TEST_CASE("a pushback is a 32-bit number of milliseconds, and anything else forbids a retry (A6)") {
    CHECK(retry::parse_grpc_pushback("0") == std::chrono::milliseconds(0));
    CHECK(retry::parse_grpc_pushback("2147483647") == std::chrono::milliseconds(2'147'483'647));
    for (const char* text : {"", "-1", "2147483648", "1.5", "1s", " 1", "soon"})
        CHECK(retry::parse_grpc_pushback(text) == retry::no_retry);
}

TEST_CASE("UNAVAILABLE and RESOURCE_EXHAUSTED are safe to retry only if the server asks for it") {
    for (const int code : {8, 14}) {
        CHECK(retry::classify_grpc_code(code).what == error_class::ambiguous);
        CHECK(retry::classify_grpc_code(code, retry::no_retry).what == error_class::ambiguous);
        CHECK(retry::classify_grpc_code(code, std::chrono::seconds(0)).what ==
              error_class::throttled);
    }
    CHECK(retry::classify_grpc_code(4, std::chrono::seconds(1)).what == error_class::ambiguous);
    CHECK(retry::classify_grpc_code(17).what == error_class::ambiguous);
}

TEST_CASE("the idempotent methods are those of RFC 9110, section 18.2") {
    for (const char* method : {"DELETE", "GET", "HEAD", "OPTIONS", "PUT", "TRACE"})
        CHECK(retry::is_idempotent_method(method));
    for (const char* method : {"CONNECT", "POST", "PATCH", "get", ""})
        CHECK_FALSE(retry::is_idempotent_method(method));
}

TEST_CASE("an HTTP status is safe to retry only if it says that the request was turned away") {
    const auto class_of = [](int status, const char* header) {
        return retry::classify_http_status(status, header, wall_time()).what;
    };
    for (const char* header : {"", "5"}) {
        // An unknown status counts as the first of its class (RFC 9110, section 15).
        for (const int status : {400, 401, 403, 404, 409, 412, 422, 471, 501, 505, 511})
            CHECK(class_of(status, header) == error_class::permanent);
        for (const int status : {408, 500, 502, 504, 599})
            CHECK(class_of(status, header) == error_class::ambiguous);
        CHECK(class_of(425, header) == error_class::transient);
        CHECK(class_of(429, header) == error_class::throttled);
    }
    CHECK(class_of(413, "") == error_class::permanent);
    CHECK(class_of(413, "5") == error_class::throttled);
    CHECK(class_of(503, "") == error_class::ambiguous);
    CHECK(class_of(503, "5") == error_class::throttled);
}

TEST_CASE("the failure of an HTTP status has the wait of Retry-After") {
    const auto wait_of = [](const char* header) {
        return retry::classify_http_status(429, header, wall_time(std::chrono::minutes(1)))
            .retry_after;
    };
    CHECK(wait_of("120") == std::chrono::minutes(2));
    CHECK(wait_of("Thu, 01 Jan 1970 00:05:00 GMT") == std::chrono::minutes(4));
    CHECK(wait_of("Thu, 01 Jan 1970 00:00:00 GMT") == std::chrono::minutes(0));
    CHECK(wait_of("-1") == std::nullopt);
}

TEST_CASE("a date in Retry-After is measured from the Date of the response") {
    using std::chrono::minutes;
    constexpr auto wait_of = [](const char* header, const char* date) {
        return retry::classify_http_status(429, header, wall_time(minutes(1)), date).retry_after;
    };
    constexpr const char* sent = "Sun, 06 Nov 1994 08:49:37 GMT";
    static_assert(wait_of("Sun, 06 Nov 1994 08:51:37 GMT", sent) == minutes(2));
    CHECK(wait_of("Sun, 06 Nov 1994 08:51:37 GMT", " Sun Nov  6 08:49:37 1994\r\n") == minutes(2));
    CHECK(wait_of("Sun, 06 Nov 1994 08:49:36 GMT", sent) == minutes(0));
    CHECK(wait_of("180", sent) == minutes(3));
    CHECK(wait_of("", sent) == std::nullopt);
    CHECK(wait_of("Thu, 01 Jan 1970 00:05:00 GMT", "yesterday") == minutes(4));

    // These dates are beyond the range of a wall_time.
    CHECK(wait_of("Fri, 31 Dec 9999 23:59:00 GMT", "Fri, 31 Dec 9999 23:58:00 GMT") == minutes(1));
    CHECK(wait_of(sent, "Fri, 31 Dec 9999 23:58:00 GMT") == minutes(0));
    CHECK(wait_of(sent, "Mon, 01 Jan 0001 00:00:00 GMT") == std::chrono::nanoseconds::max());
}

TEST_CASE("an error that can follow a sent request is ambiguous") {
    using enum std::errc;
    const auto class_of = [](std::errc e) {
        return retry::classify_error_code(std::make_error_code(e));
    };
    for (const auto e : {timed_out, resource_unavailable_try_again, interrupted, connection_reset,
                         connection_aborted, broken_pipe, not_connected, host_unreachable,
                         network_unreachable, io_error, no_buffer_space, no_space_on_device})
        CHECK(class_of(e) == error_class::ambiguous);
    for (const auto e : {connection_refused, address_not_available, too_many_files_open})
        CHECK(class_of(e) == error_class::transient);
    for (const auto e : {invalid_argument, permission_denied, no_such_file_or_directory})
        CHECK(class_of(e) == error_class::permanent);
    CHECK(class_of(operation_canceled) == error_class::cancelled);
    CHECK(retry::classify_error_code(std::io_errc::stream) == error_class::ambiguous);
}
