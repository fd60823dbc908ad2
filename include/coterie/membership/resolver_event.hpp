// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events and the status of `split_brain_resolver` (membership/split_brain_resolver.hpp).

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/membership/swim_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// What a resolver tells its application.
enum class resolver_event_kind : std::uint8_t {
    activated,     ///< this node is admitted and may begin its work; comes once
    must_stop,     ///< this node must stop its work and end the process; comes once
    admitted,      ///< `members` are new in the roster
    removed,       ///< `members` have stopped and are out of the roster: it is safe to take over
    lease_wanted,  ///< with `lease_majority`: acquire `lease`, and then call `grant_lease`
    gossip,        ///< SWIM reports `gossip`
};

[[nodiscard]] constexpr const char* describe(resolver_event_kind kind) noexcept {
    switch (kind) {
        case resolver_event_kind::activated: return "activated";
        case resolver_event_kind::must_stop: return "must stop";
        case resolver_event_kind::admitted: return "admitted";
        case resolver_event_kind::removed: return "removed";
        case resolver_event_kind::lease_wanted: return "lease wanted";
        case resolver_event_kind::gossip: return "gossip";
    }
    return "unknown event";
}

/// The stage of a node. The last three say why it must stop, and are final.
enum class resolver_state : std::uint8_t {
    joining,  ///< waits to be admitted, or for enough founders
    active,   ///< may work
    leaving,  ///< has called `leave`, and waits until it is out of the roster
    left,     ///< has left
    cut_off,  ///< has not reached a surviving side for `stop_after`
    removed,  ///< was removed by the surviving side
};

[[nodiscard]] constexpr const char* describe(resolver_state state) noexcept {
    switch (state) {
        case resolver_state::joining: return "joining";
        case resolver_state::active: return "active";
        case resolver_state::leaving: return "leaving";
        case resolver_state::left: return "left";
        case resolver_state::cut_off: return "cut off";
        case resolver_state::removed: return "removed";
    }
    return "unknown state";
}

/// A request for the lease of `lease_majority`.
struct lease_request {
    steady_time asked_at;
    /// The lock service must refuse all other nodes for this long after it has granted the request.
    std::chrono::nanoseconds hold_for{};

    friend bool operator==(const lease_request&, const lease_request&) = default;
};

/// An event for the application. Its kind says which of the other fields is set.
struct resolver_event {
    resolver_event_kind what = resolver_event_kind::gossip;
    std::vector<std::string> members{};
    lease_request lease{};
    swim_event gossip{};
    /// With `must_stop`: two clusters were active, and that of this node has ended in favour of the other.
    bool has_yielded = false;

    friend bool operator==(const resolver_event&, const resolver_event&) = default;
};

/// The state of a node, for operators.
struct resolver_status {
    resolver_state state = resolver_state::joining;
    std::uint64_t epoch = 0;       ///< of the roster
    std::uint64_t counted = 0;     ///< members of the roster that are not down
    std::uint64_t down = 0;        ///< members that have lost, and are given time to stop
    std::uint64_t responding = 0;  ///< nodes that responded to the last roll call, with this one
    swim_status swim;

    /// Appends a line of name=value pairs.
    void append_to(std::string& out) const {
        append_field(out, "state", describe(state));
        COTERIE_DETAIL_APPEND_FIELDS(out, epoch, counted, down, responding);
        swim.append_to(out);
    }

    friend bool operator==(const resolver_status&, const resolver_status&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
