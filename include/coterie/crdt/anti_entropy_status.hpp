// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors and counters of `anti_entropy` (crdt/anti_entropy.hpp).

#include <cstdint>
#include <string>

#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// Why anti_entropy refuses a message.
///
/// The state has not changed then. Only a counter in anti_entropy_status has.
enum class anti_entropy_errc : std::uint8_t {
    /// The sender is no peer. To do: add the peer on both sides.
    unknown_peer,
    /// The peer confirms a message that this side did not send. To do: nothing: it is dropped.
    never_sent,
    /// The last number of a delta is before its first. To do: treat the sender as faulty.
    ends_too_early,
    /// Two states use one dot for different things. To do: find the replica id that is used twice.
    reused_dot,
    /// A peer's state is larger than max_state_bytes. To do: raise that option.
    too_large,
    /// The parts of a delta do not decode. To do: check that both sides use the same type.
    undecodable_parts,
    /// The sender replicates another type of value under this name. To do: give each type a name of its own.
    other_type,
    /// The sender is a replicator of coterie 0.3.0, which tells neither its type nor whether it has a disk. To do: upgrade
    /// that node.
    old_release,
};

[[nodiscard]] constexpr const char* describe(anti_entropy_errc code) noexcept {
    switch (code) {
        case anti_entropy_errc::unknown_peer: return "message from an unknown peer";
        case anti_entropy_errc::never_sent: return "acknowledgement of a delta that was never sent";
        case anti_entropy_errc::ends_too_early: return "delta ends before it begins";
        case anti_entropy_errc::reused_dot: return "one dot identifies two different updates";
        case anti_entropy_errc::too_large: return "state is larger than max_state_bytes";
        case anti_entropy_errc::undecodable_parts: return "parts of a delta do not decode";
        case anti_entropy_errc::other_type: return "peer has another type of value";
        case anti_entropy_errc::old_release: return "peer runs coterie 0.3.0; upgrade it";
    }
    return "unknown anti-entropy error";
}

/// The state of a replica, for monitoring. Messages are counted since the replica was made.
struct anti_entropy_status {
    std::uint64_t peers = 0;
    std::uint64_t peers_behind = 0;  ///< peers that lack something, or have not answered yet
    std::uint64_t buffered = 0;      ///< deltas that wait for an acknowledgement
    std::uint64_t early = 0;         ///< deltas from peers that wait for earlier ones
    std::uint64_t deltas_sent = 0;   ///< deltas that were sent, repetitions included
    /// whole states that were sent; it grows when peers join, restart or return
    std::uint64_t states_sent = 0;
    std::uint64_t questions_sent = 0;        ///< probes; more than deltas means message loss
    std::uint64_t refused_unknown_peer = 0;  ///< refused messages, for each anti_entropy_errc
    std::uint64_t refused_never_sent = 0;
    std::uint64_t refused_ends_too_early = 0;
    std::uint64_t refused_reused_dot = 0;
    std::uint64_t parts_sent = 0;     ///< parts of large states and deltas, repetitions included
    std::uint64_t refused_parts = 0;  ///< for too_large and undecodable_parts
    /// peers that respond but take no delta, as when their type lacks a field that is set here
    /// (large retransmissions to them back off to 256 intervals)
    std::uint64_t peers_refusing = 0;
    std::uint64_t refused_other_type = 0;   ///< messages of peers that have another type of value
    std::uint64_t refused_old_release = 0;  ///< messages of replicators of coterie 0.3.0

    /// Appends a line of name=value pairs. The last five are left out while they are 0.
    void append_to(std::string& out) const;

    friend bool operator==(const anti_entropy_status&, const anti_entropy_status&) = default;
};

// --- details ---------------------------------------------------------------------------------------

inline void anti_entropy_status::append_to(std::string& out) const {
    COTERIE_DETAIL_APPEND_FIELDS(out, peers, peers_behind, buffered, early, deltas_sent,
                                 states_sent, questions_sent, refused_unknown_peer,
                                 refused_never_sent, refused_ends_too_early, refused_reused_dot);
    if (parts_sent != 0) append_field(out, "parts_sent", parts_sent);
    if (refused_parts != 0) append_field(out, "refused_parts", refused_parts);
    if (peers_refusing != 0) append_field(out, "peers_refusing", peers_refusing);
    if (refused_other_type != 0) append_field(out, "refused_other_type", refused_other_type);
    if (refused_old_release != 0) append_field(out, "refused_old_release", refused_old_release);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
