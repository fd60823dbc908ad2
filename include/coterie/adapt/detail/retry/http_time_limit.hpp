// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits the whole time of one request of cpp-httplib, whose own timeouts each limit a single read or write.

#include <chrono>
#include <future>
#include <optional>

#include <httplib.h>

#include <coterie/core/detail/platform.hpp>

#ifndef _WIN32
#include <coterie/adapt/detail/posix/broken_pipe.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Whether stop() can make a client send its request twice.
///
/// cpp-httplib sends a request again if the peer seems to have closed its TLS connection just after the write. With
/// OpenSSL that takes the peer's close_notify. The other libraries also take a local shutdown for it.
#if defined(CPPHTTPLIB_MBEDTLS_SUPPORT) || defined(CPPHTTPLIB_WOLFSSL_SUPPORT)
inline constexpr bool stop_may_resend = true;
#else
inline constexpr bool stop_may_resend = false;
#endif

/// Stops the request of a client at a given time, from a thread of its own.
class http_watchdog {
public:
    template <class Client>
    http_watchdog(Client& client, std::chrono::steady_clock::time_point end) {
        thread_ = std::async(std::launch::async, [&client, end, done = done_.get_future()] {
            // A stop misses a request that has no connection at that moment, so it is repeated.
            auto next = end;
            while (done.wait_until(next) == std::future_status::timeout) {
                client.stop();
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
        if constexpr (requires { client.stop(); }) {
            if (is_idempotent || !stop_may_resend) watchdog_.emplace(client, end_);
        }

        // The watchdog must come first. After a timeout of its own, the library waits for the silent peer to end TLS,
        // and stop() cannot interrupt that wait.
        const auto after_watchdog = timeout + std::chrono::milliseconds(250);
        client.set_connection_timeout(timeout);
        client.set_read_timeout(after_watchdog);
        client.set_write_timeout(after_watchdog);
#ifdef CPPHTTPLIB_CLIENT_MAX_TIMEOUT_MSECOND
        client.set_max_timeout(after_watchdog);
#endif

        // A redirect to another host uses a client of its own, which only these hooks and the timeouts reach.
        const auto has_time = [this](auto /*bytes*/, auto /*total*/) { return !has_passed(); };
        if constexpr (requires { request.progress; }) {
            request.progress = has_time;
        } else {
            request.upload_progress = has_time;
            request.download_progress = has_time;
        }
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
