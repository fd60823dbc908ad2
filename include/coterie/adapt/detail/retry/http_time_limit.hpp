// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits the whole time of one request of cpp-httplib, whose own timeouts each limit a single read or write.

#include <chrono>
#include <future>
#include <utility>

#include <httplib.h>

#include <coterie/adapt/detail/retry/http_sockets.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/try_catch.hpp>

#ifndef _WIN32
#include <coterie/adapt/detail/posix/broken_pipe.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// While it lives, it stops the request of a client at a given time, from a thread of its own.
class http_time_limit {
public:
    /// If no thread can start, only the client's timeouts and the hooks of the request are left to end it.
    http_time_limit(httplib::Client& client, std::chrono::steady_clock::time_point end) {
        if (client.is_socket_open() != 0) sockets_.add(client.socket());
        auto stop_at_end = [this, &client, end, done = done_.get_future()] {
            // A stop misses a request that has no connection at that moment, so it is repeated.
            auto next = end;
            while (done.wait_until(next) == std::future_status::timeout) {
                // This comes first, because stop() of older versions waits for a connect to end.
                sockets_.shut_down();
                client.stop();
                next = std::chrono::steady_clock::now() + std::chrono::milliseconds(10);
            }
        };
        coterie::detail::try_catch(
            [&] { thread_ = std::async(std::launch::async, std::move(stop_at_end)); }, [] {});
    }
    http_time_limit(const http_time_limit&) = delete;
    http_time_limit& operator=(const http_time_limit&) = delete;
    ~http_time_limit() {
        done_.set_value();
        if (thread_.valid()) thread_.wait();
    }

    /// Takes each socket that the client opens.
    void watch(socket_t socket) { sockets_.add(socket); }

private:
#ifndef _WIN32
    without_broken_pipe guard_;  // The library may still write to the socket that was shut down.
#endif
    http_sockets sockets_;
    std::promise<void> done_;
    std::future<void> thread_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
