// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options, errors, events and counters of range_reconciler.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Why a message was refused, or a reconciliation did not begin.
enum class reconcile_errc : std::uint8_t {
    /// The records of a message are invalid, or respond to another request. To do: nothing, unless it comes often: then
    /// look for a node of another version.
    malformed,
    /// The sender has another secret, or ids of another size. To do: give all nodes the same secret and size.
    other_cluster,
    /// As many reconciliations run as the options allow. To do: wait for a `finished`, or raise `max_running`.
    too_many,
};

[[nodiscard]] constexpr const char* describe(reconcile_errc code) noexcept {
    switch (code) {
        case reconcile_errc::malformed: return "malformed message";
        case reconcile_errc::other_cluster: return "message from a node with another secret";
        case reconcile_errc::too_many: return "too many concurrent reconciliations";
    }
    return "unknown reconciliation error";
}

/// Times and limits of a reconciliation.
struct reconcile_options {
    /// How long to wait for an answer before the question is repeated. Requires: > 0.
    std::chrono::nanoseconds timeout = std::chrono::seconds(2);
    /// How many times a question is sent before the reconciliation fails. Requires: > 0.
    unsigned attempts = 5;
    /// The size at which a message ends, in bytes. It may be larger by one record and its answer, some 20 kB. Requires:
    /// > 0.
    std::size_t max_message = std::size_t{256} << 10;
    /// The largest number of items in one event. Requires: > 0.
    std::size_t max_items = 1024;
    /// The largest number of reconciliations that this node has begun and not finished.
    std::size_t max_running = 64;
    /// The length of the short hashes, in bytes: 1 to 8. With 4, one reconciliation in about a million takes one more
    /// round trip, because two items have the same short hash.
    unsigned hash_bytes = 4;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(timeout);
        if (timeout.count() <= 0) return "timeout: expected more than 0";
        if (attempts == 0) return "attempts: expected more than 0";
        if (max_message == 0) return "max_message: expected more than 0";
        if (max_items == 0) return "max_items: expected more than 0";
        if (hash_bytes == 0 || hash_bytes > 8) return "hash_bytes: expected 1 to 8";
        return nullptr;
    }
};

/// Counters of a range_reconciler since it was made, for operators.
struct reconcile_status {
    std::uint64_t items = 0;
    std::uint64_t running = 0;
    std::uint64_t finished = 0;
    std::uint64_t failed = 0;    ///< reconciliations that failed because the peer did not answer
    std::uint64_t asked = 0;     ///< questions that were sent, with the repeated ones
    std::uint64_t repeated = 0;  ///< questions that were sent again
    std::uint64_t answered = 0;  ///< questions of others that were answered
    std::uint64_t late = 0;      ///< answers that came too late
    std::uint64_t refused_malformed = 0;
    std::uint64_t refused_other_cluster = 0;

    /// Appends a line of name=value pairs.
    void append_to(std::string& out) const;

    friend bool operator==(const reconcile_status&, const reconcile_status&) = default;
};

/// What an event of a reconciliation tells.
enum class reconcile_news : std::uint8_t {
    missing_here,   ///< the peer has `items`, and this node does not
    missing_there,  ///< this node has `items`, and the peer does not
    finished,       ///< all differences were named
    failed,         ///< the peer does not answer, or sends nonsense; what was named before is right
};

[[nodiscard]] constexpr const char* describe(reconcile_news what) noexcept {
    switch (what) {
        case reconcile_news::missing_here: return "missing here";
        case reconcile_news::missing_there: return "missing there";
        case reconcile_news::finished: return "finished";
        case reconcile_news::failed: return "failed";
    }
    return "unknown event";
}

// --- details ---------------------------------------------------------------------------------------

inline void reconcile_status::append_to(std::string& out) const {
    COTERIE_DETAIL_APPEND_FIELDS(out, items, running, finished, failed, asked, repeated, answered,
                                 late, refused_malformed, refused_other_cluster);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
