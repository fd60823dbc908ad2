// SPDX-License-Identifier: BSL-1.0
#pragma once

// The idle connections of adapt/http_threads.hpp. A balancer may drop an idle connection without a FIN, and only a
// request that times out would show it. So a connection is reused only for a limited time after its last response.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Idle connections by server and IP address. Thread safety: none.
template <class Transport>
class http_pool {
public:
    http_pool(std::size_t max_size, std::chrono::nanoseconds max_idle_time)
        : max_size_(max_size), max_idle_time_(max_idle_time) {}

    /// Keeps a connection that has just carried a response.
    void put(std::string server, std::string address, std::unique_ptr<Transport> connection,
             steady_time now) {
        idle_.push_back({std::move(server), std::move(address), std::move(connection), now});
        if (idle_.size() > max_size_) idle_.erase(idle_.begin());
    }
    /// Removes and returns a connection, or returns null.
    [[nodiscard]] std::unique_ptr<Transport> take(const std::string& server,
                                                  const std::string& address, steady_time now) {
        std::erase_if(idle_, [&](const entry& e) { return now - e.since >= max_idle_time_; });
        const auto at = std::ranges::find_if(
            idle_, [&](const entry& e) { return e.server == server && e.address == address; });
        if (at == idle_.end()) return nullptr;
        std::unique_ptr<Transport> found = std::move(at->connection);
        idle_.erase(at);
        return found;
    }
    /// Closes all connections to a server.
    void close(const std::string& server) {
        std::erase_if(idle_, [&](const entry& e) { return e.server == server; });
    }

private:
    struct entry {
        std::string server;
        std::string address;
        std::unique_ptr<Transport> connection;
        steady_time since;
    };

    std::size_t max_size_;
    std::chrono::nanoseconds max_idle_time_;
    std::vector<entry> idle_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
