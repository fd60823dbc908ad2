// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits the whole time of one request of cpp-httplib, whose own timeouts each limit a single read or write.

#include <atomic>
#include <chrono>
#include <future>
#include <optional>

#include <httplib.h>

#include <coterie/core/detail/platform.hpp>

#ifndef _WIN32
#include <coterie/adapt/detail/posix/broken_pipe.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns whether the client sends a request again if it finds the connection closed just after the write.
///
/// cpp-httplib does so for TLS since 0.13, whatever the method.
template <class Client, class Error = httplib::Error>
bool may_resend([[maybe_unused]] const Client& client) {
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    if constexpr (requires { Error::SSLPeerCouldBeClosed_; }) {
        if constexpr (requires { client.ssl_context(); }) return client.ssl_context() != nullptr;
        return true;
    }
#endif
    return false;
}

/// Stops the request of a client at a given time, from a thread of its own.
///
/// If a stop could make the client repeat a request that is not idempotent, it waits until the response has begun.
class http_watchdog {
public:
    template <class Client>
    http_watchdog(Client& client, httplib::Request& request, bool is_idempotent,
                  std::chrono::steady_clock::time_point end)
        : may_stop_(is_idempotent || !detail::may_resend(client)) {
        request.response_handler = [this](const httplib::Response& response) {
            // The library responds to these two by sending the request with credentials.
            if (response.status != 401 && response.status != 407) may_stop_ = true;
            return true;
        };
        thread_ = std::async(std::launch::async, [this, &client, end, done = done_.get_future()] {
            // A stop misses a request that has no connection at that moment, so it is repeated.
            auto next = end;
            while (done.wait_until(next) == std::future_status::timeout) {
                if (may_stop_) client.stop();
                next = std::chrono::steady_clock::now() + std::chrono::milliseconds(10);
            }
        });
    }
    http_watchdog(const http_watchdog&) = delete;
    http_watchdog& operator=(const http_watchdog&) = delete;
    ~http_watchdog() {
        done_.set_value();
        thread_.wait();
    }

private:
#ifndef _WIN32
    without_broken_pipe guard_;  // The library may still write to the socket that was shut down.
#endif
    std::atomic<bool> may_stop_;
    std::promise<void> done_;
    std::future<void> thread_;
};

/// While it lives, a request that the client sends ends after `timeout`.
template <class Client>
class http_time_limit {
public:
    /// `Request` is a parameter because the versions of cpp-httplib differ in its members.
    template <class Request>
    http_time_limit(Client& client, Request& request, [[maybe_unused]] bool is_idempotent,
                    std::chrono::milliseconds timeout)
        : client_(&client), end_(std::chrono::steady_clock::now() + timeout) {
        // These hooks also run after a redirect to another host, which uses a client of its own.
        const auto has_time = [this](auto /*bytes*/, auto /*total*/) { return !has_passed(); };
        if constexpr (requires { request.upload_progress; }) {
            request.upload_progress = has_time;
            request.download_progress = has_time;
        } else {
            // Before 0.23, nothing else ends a slow upload. Before 0.19, the same holds for a slow response.
            request.progress = has_time;
            if constexpr (requires { client.stop(); })
                watchdog_.emplace(client, request, is_idempotent, end_);
        }
        client.set_connection_timeout(timeout);
        client.set_read_timeout(timeout);
        client.set_write_timeout(timeout);
#ifdef CPPHTTPLIB_CLIENT_MAX_TIMEOUT_MSECOND
        client.set_max_timeout(timeout);
#endif
    }
    http_time_limit(const http_time_limit&) = delete;
    http_time_limit& operator=(const http_time_limit&) = delete;

    /// The client does not tell its timeouts, and those of a last attempt may be too short for any later request.
    ~http_time_limit() {
        watchdog_.reset();
        client_->set_connection_timeout(CPPHTTPLIB_CONNECTION_TIMEOUT_SECOND,
                                        CPPHTTPLIB_CONNECTION_TIMEOUT_USECOND);
#ifdef CPPHTTPLIB_CLIENT_READ_TIMEOUT_SECOND
        client_->set_read_timeout(CPPHTTPLIB_CLIENT_READ_TIMEOUT_SECOND,
                                  CPPHTTPLIB_CLIENT_READ_TIMEOUT_USECOND);
        client_->set_write_timeout(CPPHTTPLIB_CLIENT_WRITE_TIMEOUT_SECOND,
                                   CPPHTTPLIB_CLIENT_WRITE_TIMEOUT_USECOND);
#else
        client_->set_read_timeout(CPPHTTPLIB_READ_TIMEOUT_SECOND, CPPHTTPLIB_READ_TIMEOUT_USECOND);
        client_->set_write_timeout(CPPHTTPLIB_WRITE_TIMEOUT_SECOND,
                                   CPPHTTPLIB_WRITE_TIMEOUT_USECOND);
#endif
#ifdef CPPHTTPLIB_CLIENT_MAX_TIMEOUT_MSECOND
        client_->set_max_timeout(CPPHTTPLIB_CLIENT_MAX_TIMEOUT_MSECOND);
#endif
    }

    [[nodiscard]] bool has_passed() const noexcept {
        return std::chrono::steady_clock::now() >= end_;
    }

private:
    Client* client_;
    std::chrono::steady_clock::time_point end_;
    std::optional<http_watchdog> watchdog_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
