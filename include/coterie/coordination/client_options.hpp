// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of a client of a store.

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <coterie/coordination/lease.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// Where the store is, and how long a client waits for it.
struct client_options {
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::vector<std::string> servers{};  ///< "host:port" of each; if one fails, the next is asked
    lease_options lease{};
    /// After this time without an answer another server is asked. A MiB or 1,000 changes add a second.
    std::chrono::nanoseconds patience = std::chrono::seconds(2);
    /// The same for a watch. Must be longer than server_options::poll_time.
    std::chrono::nanoseconds poll_patience = std::chrono::seconds(25);
    /// After this time without an answer a read or a transaction fails. If a transaction may have been done, the client
    /// also gives up its lease.
    std::chrono::nanoseconds timeout = std::chrono::seconds(30);
    std::size_t max_transactions = 8;  ///< transactions under way at the same time; others wait
    std::size_t max_waiting =
        100'000;  ///< requests without an answer; each watch and each wait for a lock has one
    /// The beginning of the client's own keys. They show which of its transactions were done. If the store has no
    /// space for such a key, the client sends the transaction once without it.
    std::string marks = "coterie/clients/";
    /// For adapt::coordinator: the bytes of events that may wait for the handler of one watch. A handler that is further
    /// behind gets `listed` in their place. All watches together may hold one larger event besides.
    std::size_t max_backlog_bytes = std::size_t{4} << 20;

    /// Returns the name of the first option that makes no sense and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(patience);
        COTERIE_DETAIL_REFUSE_OVERFLOW(poll_patience);
        COTERIE_DETAIL_REFUSE_OVERFLOW(timeout);
        if (const char* bad = lease.find_bad()) return bad;
        if (servers.empty()) return "servers: expected one at least";
        if (patience.count() <= 0) return "patience: expected more than 0";
        if (poll_patience.count() <= 0) return "poll_patience: expected more than 0";
        if (timeout.count() <= 0) return "timeout: expected more than 0";
        if (max_transactions == 0) return "max_transactions: expected more than 0";
        if (max_waiting == 0) return "max_waiting: expected more than 0";
        if (marks.empty()) return "marks: expected the beginning of a key";
        if (max_backlog_bytes == 0) return "max_backlog_bytes: expected more than 0";
        return nullptr;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
