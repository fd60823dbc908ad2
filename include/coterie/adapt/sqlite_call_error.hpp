// SPDX-License-Identifier: BSL-1.0
#pragma once

// Why an idempotency table in an SQLite file (sqlite_idempotency_table.hpp) returns no response.

#include <cstdint>
#include <string>

#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Why a request to an sqlite_idempotency_table has no response.
enum class sqlite_call_errc : std::uint8_t {
    /// The key is empty, or has more than 1,024 bytes. To do: reject the request (HTTP 400).
    bad_key,
    /// Another thread runs the work of this key. To do: let the client retry (HTTP 409).
    in_progress,
    /// The key was used for another request. To do: reject the request (HTTP 422).
    mismatch,
    /// The disk is full, and the work did not run. To do: free some space, and let the client retry (HTTP 503).
    no_space,
    /// The disk failed or the file is damaged, and the work did not run. To do: check the machine, and let the client
    /// retry (HTTP 503).
    store_failed,
    /// The work ran, but its response is only in memory. To do: repair the disk before you restart, and let the client
    /// retry (HTTP 503).
    response_not_stored,
    /// The work ran earlier, and its response has another type or was too large to store. To do: report the error
    /// (HTTP 500).
    unreadable_response,
    /// The work ran for longer than `max_work_time`, and a retry has run it again. Its response was dropped. To do: let
    /// the client retry (HTTP 503).
    fenced,
};

[[nodiscard]] constexpr const char* describe(sqlite_call_errc code) noexcept {
    switch (code) {
        case sqlite_call_errc::bad_key: return "the idempotency key must have 1 to 1024 bytes";
        case sqlite_call_errc::in_progress: return "a request with this key is in progress";
        case sqlite_call_errc::mismatch: return "the key was used for another request";
        case sqlite_call_errc::no_space: return "the disk is full";
        case sqlite_call_errc::store_failed: return "the idempotency table failed";
        case sqlite_call_errc::response_not_stored: return "the response is not stored yet";
        case sqlite_call_errc::unreadable_response: return "the stored response cannot be read";
        case sqlite_call_errc::fenced: return "a retry has taken over the request";
    }
    return "unknown error of an idempotency table";
}

/// Why a request to an sqlite_idempotency_table has no response, with the cause.
struct sqlite_call_error {
    sqlite_call_errc code;
    /// What the file or the decoder reported, for your log. It may name the file, so do not send it to clients.
    std::string detail;

    /// Appends "the disk is full (calls.sqlite: database or disk is full)" to a string.
    template <class Out>
    void append_to(Out& out) const {
        out.append(describe(code));
        if (detail.empty()) return;
        out.append(" (");
        out.append(detail);
        out.append(")");
    }

    friend bool operator==(const sqlite_call_error&, const sqlite_call_error&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
