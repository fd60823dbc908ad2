// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends one request through cpp-httplib, at most once, and gives it the error that tells what became of it.
//
// From version 0.12.1 on, the library sends a request again by itself if the server ends TLS in place of a response.
// That repeats a write, and if the second connect fails, its error says that nothing was sent. So an attempt refuses
// the second socket, and leaves the retry to the policy.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include <httplib.h>

#include <coterie/adapt/detail/retry/http_sockets.hpp>
#include <coterie/adapt/detail/retry/http_time_limit.hpp>
#include <coterie/adapt/detail/retry/httplib_errors.hpp>
#include <coterie/adapt/detail/retry/httplib_settings.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/retry/attempt.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns a duration in the range that the library can wait for.
constexpr std::chrono::milliseconds httplib_timeout(std::chrono::nanoseconds duration) noexcept {
    return retry::attempt{.number = 1, .until = {}, .remaining = duration}.timeout();
}

/// One attempt of an http_call.
class http_attempt {
public:
    using time_point = std::chrono::steady_clock::time_point;

    /// The request is a copy, because the client adds headers to it, and replaces it at a redirect.
    http_attempt(httplib::Request request, std::optional<time_point> end)
        : request_(std::move(request)), end_(end) {
        // The client writes this header anew, so that it always has one to add.
        request_.headers.erase("Content-Length");
        given_headers_ = request_.headers.size();
    }

    /// Sends the request. Requires: it is the first call, and no other thread uses the client.
    httplib::Result send(httplib_settings& client, const auto& options);

    /// Whether the client went on to a second request, after a redirect or a challenge. The result is then about that one.
    [[nodiscard]] bool has_follow_up() const noexcept { return has_follow_up_; }

private:
    // The versions of cpp-httplib differ in their members, which only a template can ask.
    void set_timeouts(auto& client, const auto& options) const;
    void set_hooks(auto& request);

    void on_socket(socket_t socket);
    [[nodiscard]] httplib::Error error_without_response(httplib::Error reported) const;

    [[nodiscard]] bool is_late() const noexcept {
        return end_ && std::chrono::steady_clock::now() >= *end_;
    }
    [[nodiscard]] bool has_status() const noexcept { return response_->status > 0; }
    /// The client adds its headers once it is connected, just before it writes.
    [[nodiscard]] bool has_written() const noexcept {
        return request_.headers.size() != given_headers_ || has_progressed_ || has_status();
    }

    httplib::Request request_;
    std::optional<time_point> end_;
    std::size_t given_headers_ = 0;
    std::unique_ptr<httplib::Response> response_ = std::make_unique<httplib::Response>();
    std::optional<http_time_limit> limit_;
    bool has_progressed_ = false;
    bool has_tried_to_resend_ = false;
    bool has_follow_up_ = false;
};

void http_attempt::set_timeouts(auto& client, const auto& options) const {
    const auto left = httplib_timeout(end_ ? *end_ - std::chrono::steady_clock::now()
                                           : std::chrono::nanoseconds::max());
    // The time limit must come first. After a timeout of its own, the library waits for the silent peer to end TLS, and
    // stop() cannot interrupt that wait.
    const auto after_limit = left + std::chrono::milliseconds(250);
    client.set_connection_timeout(std::min(left, httplib_timeout(options.connection_timeout)));
    client.set_read_timeout(std::min(after_limit, httplib_timeout(options.read_timeout)));
    client.set_write_timeout(std::min(after_limit, httplib_timeout(options.write_timeout)));
    if constexpr (requires { client.set_max_timeout(after_limit); })
        client.set_max_timeout(end_ ? after_limit : std::chrono::milliseconds::zero());
}

void http_attempt::set_hooks(auto& request) {
    // This is the clock of `set_max_timeout`, which the client's send() leaves to its caller.
    if constexpr (requires { request.start_time_; })
        request.start_time_ = std::chrono::steady_clock::now();
    if (!end_) return;

    // These end a slow body if no thread could start.
    const auto has_time = [this](const auto&... /*counts*/) {
        has_progressed_ = true;
        return !is_late();
    };
    if constexpr (requires { request.progress; }) request.progress = has_time;
    if constexpr (requires { request.upload_progress; }) request.upload_progress = has_time;
    if constexpr (requires { request.download_progress; }) request.download_progress = has_time;
    if constexpr (requires { request.progress_handler; }) request.progress_handler = has_time;
}

inline void http_attempt::on_socket(socket_t socket) {
    // A redirect and a challenge also open a socket, but only after a status.
    if (has_written() && !has_status()) has_tried_to_resend_ = true;
    // Before version 0.16.3, each address of a name gets the whole connection timeout.
    if (has_tried_to_resend_ || is_late()) return refuse_socket(socket);
    if (limit_) limit_->watch(socket);
}

inline httplib::Error http_attempt::error_without_response(httplib::Error reported) const {
    // The error of a second connect would say that nothing was sent.
    if (has_tried_to_resend_ || (has_follow_up_ && is_connection_failure(reported)))
        return httplib::Error::Read;
    // Only the time limit cancels a request, and it may have caused the failure of a connect.
    const bool is_timeout =
        reported == httplib::Error::Canceled || (is_late() && is_connection_failure(reported));
    if (!is_timeout) return reported;
    return has_written() ? httplib::Error::Read : httplib::Error::ConnectionTimeout;
}

httplib::Result http_attempt::send(httplib_settings& client, const auto& options) {
    // The library reports a certificate that it could not load as a failed connection, or as no error at all.
    if (!client.is_valid()) return {nullptr, httplib::Error::SSLLoadingCerts};

    httplib::Client& sender = client;
    set_timeouts(sender, options);
    set_hooks(request_);
    sender.set_socket_options([this, &client](socket_t socket) {
        if (client.socket_options()) client.socket_options()(socket);
        on_socket(socket);
    });
    const coterie::detail::scope_exit release_client([&] {
        limit_.reset();
        sender.set_socket_options(nullptr);
    });
    if (end_) limit_.emplace(sender, *end_);

    auto error = httplib::Error::Success;
    const bool has_response = sender.send(request_, *response_, error);
    has_follow_up_ = has_response ? !response_->location.empty()
                                  : response_->status / 100 == 3 || response_->status == 401;
    if (!has_response) return {nullptr, error_without_response(error), std::move(request_.headers)};
    // A body without a length may look whole although the limit has cut it off.
    if (is_late() && !response_->has_header("Content-Length"))
        return {nullptr, httplib::Error::Read, std::move(request_.headers)};
    return {std::move(response_), error, std::move(request_.headers)};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
