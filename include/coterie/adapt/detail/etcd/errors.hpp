// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the errors of etcd mean. Each has a gRPC code and a message, in one of these shapes:
//
//   3.4, 3.5   {"error": "...", "message": "...", "code": 7}  streams: {"error": {"grpc_code": 7, "message": "..."}}
//   3.6        {"code": 7, "message": "..."}                  streams: {"error": {"code": 7, "message": "..."}}
//   a watch    "cancel_reason": "rpc error: code = PermissionDenied desc = ..."
//
// The code decides, except for the known messages that share a code with errors of another meaning.
//
// Source: api/v3rpc/rpctypes/error.go and server/etcdserver/api/v3rpc/watch.go of etcd 3.4.23 and 3.6.6.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/coordination/request.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The errors that the client acts on by itself.
enum class etcd_cause : std::uint8_t {
    other,
    old_token,
    no_users,
    no_space,
    compacted,
    too_long,  ///< the response is above the client's limit
    late,      ///< the request was sent, and `patience` has passed
};

/// The error of an HTTP request to etcd, or none.
struct etcd_error {
    coordination::store_errc what{};
    etcd_cause cause{};
    std::string reason{};

    explicit operator bool() const noexcept { return what != coordination::store_errc::none; }
    [[nodiscard]] coordination::reply as_reply() const { return {.error = what, .reason = reason}; }
};

/// The names of gRPC's codes, in the order of their numbers.
inline constexpr std::array<std::string_view, 17> grpc_codes{
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

/// Returns `no_answer` for all that may have been done: a request that timed out, for example, or was interrupted by
/// the end of a server. Without a code, an unknown message is not etcd's and gives no error.
inline etcd_error etcd_error_of(std::uint64_t number, std::string_view message) {
    using enum coordination::store_errc;
    struct meaning {
        std::string_view message;
        coordination::store_errc what;
        etcd_cause cause{};
    };
    static constexpr auto known = std::to_array<meaning>({
        {"etcdserver: requested lease not found", no_lease},
        {"etcdserver: lease already exists", refused},
        {"etcdserver: no leader", unavailable},
        {"etcdserver: too many requests", unavailable},
        {"etcdserver: not capable", unavailable},
        {"etcdserver: rpc not supported for learner", unavailable},
        {"etcdserver: mvcc: required revision", unavailable, etcd_cause::compacted},
        {"etcdserver: revision of auth store is old", unavailable, etcd_cause::old_token},
        {"auth: revision in header is old", unavailable, etcd_cause::old_token},
        {"etcdserver: invalid auth token", denied, etcd_cause::old_token},
        {"etcdserver: user name is empty", denied, etcd_cause::old_token},
        {"etcdserver: permission denied", denied},
        {"etcdserver: authentication failed", denied},
        {"auth: authentication failed", denied},
        {"etcdserver: authentication is not enabled", denied, etcd_cause::no_users},
        {"etcdserver: too many operations", too_large},
        {"etcdserver: request is too large", too_large},
        {"etcdserver: too large lease TTL", too_large},
        {"etcdserver: mvcc: database space exceeded", too_large, etcd_cause::no_space},
        {"etcdserver: key is not provided", invalid},
        {"etcdserver: duplicate key", invalid},
    });
    const auto error = [message](coordination::store_errc what, etcd_cause cause = {}) {
        return etcd_error{
            .what = what, .cause = cause, .reason = std::string(message.substr(0, 1000))};
    };
    for (const meaning& m : known)
        if (message.starts_with(m.message)) return error(m.what, m.cause);
    if (number == 0 || number >= grpc_codes.size()) return {};
    const std::string_view code = grpc_codes[static_cast<std::size_t>(number)];
    if (code == "Unauthenticated") return error(denied, etcd_cause::old_token);
    // With the alarm CORRUPT, etcd refuses all requests until an operator has repaired it.
    if (code == "PermissionDenied" || code == "DataLoss") return error(denied);
    if (code == "ResourceExhausted") return error(too_large);
    if (code == "InvalidArgument" || code == "OutOfRange") return error(invalid);
    if (code == "FailedPrecondition") return error(unavailable);
    // A missing lease is known by its message, so it is the path that the gateway has not found.
    if (code == "NotFound" || code == "Unimplemented") return error(misconfigured);
    return error(no_answer);
}

/// Reads the error of a response, or of a line of a stream.
inline etcd_error etcd_error_in(const json& all) {
    const json& in = member(all, "error").is_object() ? member(all, "error") : all;
    const std::string_view message = text_in(in, "message");
    return etcd_error_of(number_in(in, in.contains("grpc_code") ? "grpc_code" : "code"),
                         message.empty() ? text_in(in, "error") : message);
}

/// Reads why etcd has cancelled a watch. There is always an error.
inline etcd_error etcd_cancel_error_in(const json& result) {
    using enum coordination::store_errc;
    if (number_in(result, "compact_revision") != 0)
        return {.what = unavailable, .cause = etcd_cause::compacted};
    constexpr std::string_view first = "rpc error: code = ";
    constexpr std::string_view second = " desc = ";
    std::string_view message = text_in(result, "cancel_reason");
    std::uint64_t number = 0;
    if (const std::size_t at = message.find(second);
        message.starts_with(first) && at != message.npos) {
        const std::string_view code = message.substr(first.size(), at - first.size());
        number =
            static_cast<std::uint64_t>(std::ranges::find(grpc_codes, code) - grpc_codes.begin());
        message.remove_prefix(at + second.size());
    }
    etcd_error error = etcd_error_of(number, message);
    if (!error)
        error = {.what = no_answer,
                 .reason = "the watch was cancelled: " + std::string(message.substr(0, 1000))};
    return error;
}

/// Judges a response that is neither a result nor an error of etcd. A proxy without a backend sends one for a while,
/// and a server of another kind for good.
inline etcd_error foreign_error_of(int status, std::string_view text, bool is_json) {
    using enum coordination::store_errc;
    const bool is_cut_short = status == 200 && !is_json && (text.empty() || text.starts_with('{'));
    if (status == 0 || is_cut_short)
        return {.what = no_answer, .reason = "the response is not whole, or not etcd's"};
    std::string reason = "HTTP " + std::to_string(status);
    // Only a short line of plain text is quoted, since markup or JSON may echo the request with its password.
    text.remove_prefix(std::min(text.find_first_not_of('\n'), text.size()));
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '{' && c != '<'; };
    if (!line.empty() && line.size() <= 200 && std::ranges::all_of(line, is_plain))
        reason.append(": ").append(line);
    if (status == 408 || status == 429 || (status >= 500 && status != 501))
        return {.what = no_answer, .reason = reason};
    if (status == 413) return {.what = too_large, .reason = reason};
    if (status == 401 || status == 403) return {.what = denied, .reason = reason};
    if (line.starts_with("CommonName"))
        reason += " (with users, etcd's gateway needs a client certificate without a CN)";
    else if (status != 400 && status != 421)
        reason += " (the server is not etcd, or runs with --enable-grpc-gateway=false)";
    return {.what = misconfigured, .reason = reason};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
