// SPDX-License-Identifier: BSL-1.0
#pragma once

// The record of one call in an idempotency table (idempotency_table.hpp), and the ledger of the table. A call_store
// keeps both.

#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// What an idempotency table knows of one call.
///
/// The call is in flight, done with a result, or was given up before it ran. The codec is in idempotency_wire.hpp.
template <class Result>
struct call_record {
    std::uint64_t fingerprint = 0;
    std::uint64_t token = 0;
    /// The time when the call was claimed, renewed or done. It is `steady_time::min()` in a record of 0.1.0, which
    /// did not store that time.
    steady_time since = steady_time::min();
    /// The end of the lease. If the call is over: the time until which it is remembered. Both are times of the table.
    steady_time until;
    std::optional<Result> result;
    /// Whether the call was given up before it ran. The next request may run it. Such a call has no result.
    bool was_abandoned = false;

    /// Returns whether nobody runs the call now.
    [[nodiscard]] constexpr bool is_over() const noexcept {
        return result.has_value() || was_abandoned;
    }

    friend bool operator==(const call_record&, const call_record&) = default;
};

/// What an idempotency table must know after a restart, beside its records.
///
/// The codec is in idempotency_wire.hpp.
struct call_ledger {
    /// Calls that were issued up to this time and have no record may have run.
    steady_time horizon = steady_time::min();
    /// The table's time at the last change. It is ahead of the caller's clock if that has stepped back.
    steady_time latest = steady_time::min();
    /// The largest token that was ever given.
    std::uint64_t last_token = 0;

    friend constexpr bool operator==(const call_ledger&, const call_ledger&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
