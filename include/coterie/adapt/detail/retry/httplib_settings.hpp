// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a program sees of the httplib::Client inside an http_client: all settings of the installed version, except those
// that each attempt overwrites. A request of the program's own is hidden too, because it would have no timeouts.

#include <mutex>
#include <utility>

#include <httplib.h>

#include <coterie/adapt/detail/retry/http_turn.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// An httplib::Client without its timeouts and requests.
class httplib_settings : public httplib::Client {
public:
    using httplib::Client::Client;

    /// Each attempt gives the library a function of its own, which calls this one.
    void set_socket_options(httplib::SocketOptions options) {
        socket_options_ = std::move(options);
    }
    [[nodiscard]] const httplib::SocketOptions& socket_options() const noexcept {
        return socket_options_;
    }

    // NOLINTBEGIN(readability-identifier-naming): the library's names
    // clang-format off
    void set_connection_timeout(auto&&...) = delete;  // Pass connection_timeout to the constructor.
    void set_read_timeout(auto&&...) = delete;  // Pass read_timeout to the constructor.
    void set_write_timeout(auto&&...) = delete;  // Pass write_timeout to the constructor.
    void set_max_timeout(auto&&...) = delete;  // Set attempt_timeout in the retry policy.
    void stop() = delete;  // Set attempt_timeout in the retry policy.
    void Get(auto&&...) = delete;  // Send it as an adapt::http_call.
    void Head(auto&&...) = delete;  // Send it as an adapt::http_call.
    void Post(auto&&...) = delete;  // Send it as an adapt::http_call.
    void Put(auto&&...) = delete;  // Send it as an adapt::http_call.
    void Patch(auto&&...) = delete;  // Send it as an adapt::http_call.
    void Delete(auto&&...) = delete;  // Send it as an adapt::http_call.
    void Options(auto&&...) = delete;  // Send it as an adapt::http_call.
    void send(auto&&...) = delete;  // Send it as an adapt::http_call.
    void open_stream(auto&&...) = delete;  // Use an httplib::Client for a stream.
    // clang-format on
    // NOLINTEND(readability-identifier-naming)

private:
    httplib::SocketOptions socket_options_;
};

/// Keeps attempts out while a setting changes.
class locked_httplib_settings {
public:
    locked_httplib_settings(httplib_settings& settings, http_turn& turn)
        : settings_(&settings), lock_(turn) {}

    httplib_settings* operator->() const noexcept { return settings_; }

private:
    httplib_settings* settings_;
    std::unique_lock<http_turn> lock_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
