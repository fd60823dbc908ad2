// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events, errors and counters of `swim` (membership/swim.hpp).

#include <cstdint>
#include <string>

#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// What has happened to a member, or in the cluster.
enum class swim_event_kind : std::uint8_t {
    joined,     ///< a member is there that was unknown, dead or had left
    restarted,  ///< the member is a new process: what the earlier one had in memory is lost
    changed,    ///< the member has a new address, new metadata, or other nodes that it cannot reach
    suspected,  ///< the member did not answer some node; it may still object
    trusted,    ///< the suspected member has objected: it is alive
    failed,     ///< the cluster believes that the member is dead
    left,       ///< the member has said that it leaves
    unanswered,     ///< the member has not answered this node, neither directly nor through others
    name_conflict,  ///< another process uses the name of this node: end one of them
    broadcast,      ///< an application has sent `payload` to all members
    removed,        ///< some node has removed the member; if that is this node, end the process
};

[[nodiscard]] constexpr const char* describe(swim_event_kind kind) noexcept {
    switch (kind) {
        case swim_event_kind::joined: return "joined";
        case swim_event_kind::restarted: return "restarted";
        case swim_event_kind::changed: return "changed";
        case swim_event_kind::suspected: return "suspected";
        case swim_event_kind::trusted: return "trusted";
        case swim_event_kind::failed: return "failed";
        case swim_event_kind::left: return "left";
        case swim_event_kind::unanswered: return "unanswered";
        case swim_event_kind::name_conflict: return "name conflict";
        case swim_event_kind::broadcast: return "broadcast";
        case swim_event_kind::removed: return "removed";
    }
    return "unknown event";
}

/// An event for the application. The list of members says more.
struct swim_event {
    swim_event_kind what;
    std::string member;  ///< the member that the event is about, or that has sent the broadcast
    /// The payload of a broadcast, or the address of the other process of a name conflict.
    std::string payload{};

    friend bool operator==(const swim_event&, const swim_event&) = default;
};

/// Why a message or a call was refused. Only a counter of swim_status has changed.
enum class swim_errc : std::uint8_t {
    /// A request comes from a node that is no member here, or asks for one. To do: nothing. Nodes join by themselves.
    /// Or `remove` has got a name that this node does not know.
    unknown_member,
    /// Too many requests of other nodes, or broadcasts, are in flight. To do: try again after a second.
    busy,
    /// Metadata or a broadcast is above its limit. To do: send at most 512 bytes.
    too_large,
};

[[nodiscard]] constexpr const char* describe(swim_errc code) noexcept {
    switch (code) {
        case swim_errc::unknown_member: return "not a member";
        case swim_errc::busy: return "too many requests in flight";
        case swim_errc::too_large: return "too large";
    }
    return "unknown error";
}

/// The state of a node and its counters since the start, for operators.
struct swim_status {
    std::uint64_t alive = 0;  ///< members in this state, with this node
    std::uint64_t suspect = 0;
    std::uint64_t dead = 0;
    std::uint64_t left = 0;
    /// The incarnation of this node; after a restart, begin with one more.
    std::uint64_t incarnation = 0;
    std::uint64_t health = 0;      ///< 0: healthy; above: this node has trouble itself
    std::uint64_t news = 0;        ///< members of whom news waits to be sent
    std::uint64_t broadcasts = 0;  ///< broadcasts that wait to be sent
    std::uint64_t probes = 0;
    std::uint64_t unanswered = 0;    ///< probes without an answer
    std::uint64_t refuted = 0;       ///< how often this node had to object that it is alive
    std::uint64_t late_answers = 0;  ///< answers that came after the time-out
    std::uint64_t pauses = 0;        ///< how often this process stood still
    std::uint64_t refused_unknown_member = 0;  ///< messages that were refused with this swim_errc
    std::uint64_t refused_busy = 0;
    std::uint64_t refused_members = 0;  ///< members that were not added, because of max_members

    /// Appends a line of name=value pairs.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, alive, suspect, dead, left, incarnation, health, news,
                                     broadcasts, probes, unanswered, refuted, late_answers, pauses,
                                     refused_unknown_member, refused_busy, refused_members);
    }

    friend bool operator==(const swim_status&, const swim_status&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
