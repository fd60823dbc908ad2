// SPDX-License-Identifier: BSL-1.0
#pragma once

// The user, the times and the limits of an etcd client: see adapt/etcd.hpp and adapt/etcd_protocol.hpp.

#include <chrono>
#include <cstddef>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Options of the etcd client.
struct etcd_protocol_options {
    std::string user{};  ///< the name of the user; empty if etcd asks for none
    /// The password of the user.
    std::string password{};
    std::size_t max_requests = 16;  ///< requests under way at the same time; others wait
    /// Connections for watches; each carries any number of ranges. With 0, ranges are read once in `look_time`.
    std::size_t max_watches = 16;
    /// After this time without an answer a request is given up. It should equal client_options::patience: then the
    /// client asks another server.
    std::chrono::nanoseconds patience = std::chrono::seconds(2);
    /// After this time without news a poll gets an empty answer, if etcd has a majority. The client then checks
    /// that the watch has missed no change.
    std::chrono::nanoseconds poll_time = std::chrono::seconds(15);
    /// The time between two looks at a range that has no watch.
    std::chrono::nanoseconds look_time = std::chrono::seconds(1);
    /// A watch that nobody polls is closed after this time.
    std::chrono::nanoseconds idle_time = std::chrono::seconds(5);
    /// Bytes of changes that each watch remembers.
    std::size_t max_history_bytes = std::size_t{1} << 20;
    /// Bytes of a transaction that is still sent; the default is the most that etcd recommends. The server's own limit,
    /// --max-request-bytes, is 1.5 MiB by default.
    std::size_t max_request_bytes = std::size_t{10} << 20;
    /// Bytes of keys and values in all pages of a read.
    std::size_t max_read_bytes = std::size_t{256} << 20;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(patience);
        COTERIE_DETAIL_REFUSE_OVERFLOW(poll_time);
        COTERIE_DETAIL_REFUSE_OVERFLOW(look_time);
        COTERIE_DETAIL_REFUSE_OVERFLOW(idle_time);
        if (max_requests == 0) return "max_requests: expected more than 0";
        if (patience.count() <= 0) return "patience: expected more than 0";
        if (poll_time.count() <= 0) return "poll_time: expected more than 0";
        if (look_time.count() <= 0) return "look_time: expected more than 0";
        if (max_request_bytes == 0) return "max_request_bytes: expected more than 0";
        if (max_read_bytes == 0) return "max_read_bytes: expected more than 0";
        return nullptr;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
