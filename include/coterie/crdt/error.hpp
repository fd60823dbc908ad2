// SPDX-License-Identifier: BSL-1.0
#pragma once

// Why a replicated value refuses an operation, or a state.

#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// Why a replicated value refuses a change. The value has not changed then.
enum class crdt_errc : std::uint8_t {
    /// The replica id has no more event numbers (causality::max_counter). To do: go on with a new
    /// incarnation.
    dots_exhausted,
    /// The sum does not fit the counter. To do: drop the increment.
    counter_overflow,
    /// The replica may not take so much. To do: ask another replica to transfer quota.
    not_enough_quota,
    /// Two replicas use one replica id. To do: give a new id to the replica that lost its state.
    reused_dot,
    /// The amount is no whole number of 64 bits, or is negative where the counter only grows. To do: check
    /// the amount.
    invalid_amount,
    /// The function of an or_map's update merged or returned a value that is not from its key of this map. To do:
    /// add the elements one by one, or merge whole maps.
    foreign_value,
    /// The function of an update changed the map or the replica that had called it, began another update of the same
    /// value, or copied or encoded a map whose value it had. To do: do that after the update.
    update_in_progress,
    /// The function of an update returned a std::error_code or a std::errc that is set. To do: keep that code in a
    /// variable, if you need it.
    function_failed,
    /// A replicator could not read back what the update wrote: a codec refuses its own value, or the value nests more
    /// than 1,024 deep. To do: check the value.
    unreadable_value,
};

[[nodiscard]] constexpr const char* describe(crdt_errc code) noexcept {
    switch (code) {
        case crdt_errc::dots_exhausted: return "dots of the replica are exhausted";
        case crdt_errc::counter_overflow: return "counter would overflow";
        case crdt_errc::not_enough_quota: return "replica has insufficient quota";
        case crdt_errc::reused_dot: return "one dot identifies two different updates";
        case crdt_errc::invalid_amount: return "amount is negative, fractional or too large";
        case crdt_errc::foreign_value: return "value is not from this key of this map";
        case crdt_errc::update_in_progress: return "changed from inside its own update";
        case crdt_errc::function_failed: return "the function of the update returned an error";
        case crdt_errc::unreadable_value: return "value does not decode from its own encoding";
    }
    return "unknown crdt error";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
