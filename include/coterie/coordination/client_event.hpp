// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events of a client of a store (coordination/client.hpp).

#include <cstdint>
#include <string>
#include <vector>

#include <coterie/coordination/fencing_token.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// What a client of a store tells its application.
enum class client_event_kind : std::uint8_t {
    acquired,   ///< this client has the lock, the leadership or the worker id; see `token`
    lost,       ///< the lease or the key is gone, and with it the lock or the wait; stop at once
    released,   ///< the lock was given back, or the wait for it was ended
    timed_out,  ///< others had the lock for all of `wait`; try later
    committed,  ///< the transaction was done, once, and made `revision`
    /// A condition does not hold; `keys` has the keys of the conditions; read and decide again.
    refused,
    listed,  ///< `keys` has all keys of the range, as of `revision`
    /// `keys` has the keys that changed since the last event, in order, as of `revision`. Empty: nothing has changed.
    changed,
    extended,  ///< the worker id may make ids until `until`
    failed,    ///< the call failed; see `error`
};

[[nodiscard]] constexpr const char* describe(client_event_kind what) noexcept {
    switch (what) {
        case client_event_kind::acquired: return "acquired";
        case client_event_kind::lost: return "lost";
        case client_event_kind::released: return "released";
        case client_event_kind::timed_out: return "timed out";
        case client_event_kind::committed: return "committed";
        case client_event_kind::refused: return "refused";
        case client_event_kind::listed: return "listed";
        case client_event_kind::changed: return "changed";
        case client_event_kind::extended: return "extended";
        case client_event_kind::failed: return "failed";
    }
    return "unknown event";
}

/// An event of a client: `if (e.what == e.acquired)`.
struct client_event {
    using kind = client_event_kind;
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind acquired = kind::acquired;
    static constexpr kind lost = kind::lost;
    static constexpr kind released = kind::released;
    static constexpr kind timed_out = kind::timed_out;
    static constexpr kind committed = kind::committed;
    static constexpr kind refused = kind::refused;
    static constexpr kind listed = kind::listed;
    static constexpr kind changed = kind::changed;
    static constexpr kind extended = kind::extended;
    static constexpr kind failed = kind::failed;

    kind what{};
    std::uint64_t number = 0;  ///< the number that the call has returned
    bool is_last = false;      ///< whether this is the last event of the call
    store_errc error{};
    std::uint64_t revision = 0;
    fencing_token token{};
    std::uint64_t worker = 0;  ///< of acquired: the worker id
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    wall_time from{};   ///< of acquired: the first time that ids of this worker may have
    wall_time until{};  ///< of acquired and extended: the end of the time that ids may have
    std::vector<key_value> keys{};
    std::string reason{};  ///< of failed and lost: the text of the server or the client, if any
    // NOLINTEND(readability-redundant-member-init)
    /// Of listed and acquired: the store was restored from a backup, so keys or tokens have gone back.
    bool is_restored = false;

    friend bool operator==(const client_event&, const client_event&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
