// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a node awaits from other nodes, as data. `host::waits` lists it for all protocols, and core/host.hpp includes this header.
//
//   for (const peer_wait& wait : node.waits())
//       if (wait.cause == wait_cause::contact && is_gone(wait.peer)) node.give_up_on(wait.peer);
//
// A protocol takes part by its optional functions `waits` and `give_up_on`, which docs/hosts.md lists.

#include <compare>
#include <cstdint>
#include <string>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep
#include <coterie/core/text.hpp>             // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Why a node waits. A wait for a node that is down also ends when that node is started.
enum class wait_cause : std::uint8_t {
    /// A seed, a contact or a peer has not responded. If it is gone, call `host::give_up_on`.
    contact,
    /// Too few nodes serve, and this one does not. Repair it or the network. If a majority is gone, recover from the disaster.
    quorum,
    /// A new or restored cluster needs all its first members. To go on without one, force the members, which can lose data.
    /// A resolver needs any `founders` nodes, and leaves the name empty.
    founder,
    /// The named node, which is this one, is not in its cluster's configuration. Add it. A resolver is admitted by itself.
    not_member,
    /// The named node, which is this one, was removed from its cluster. Stop it, or add it again.
    removed,
    /// A member has come back with an empty disk. Remove it and add it again.
    lost_disk,
    /// A member has the data of another cluster than this node. Find out which of the two is wrong, and replace its disk.
    other_cluster,
    /// The leader lacks entries that this node has committed. Recover from this node or fail over to it, or replace its disk.
    log_reverted,
    /// A node that responds has yet to send its data. If that lasts, see the waits and the log of that node.
    catching_up,
    /// The leader does not respond, or none was chosen and the name is empty. Repair the network, or choose a leader.
    leader,
    /// A replica may have writes that this node lacks. If it is gone, call `accept_loss`, which can lose them.
    replica,
    /// A node may have spent quota that this node has claimed. If it is gone, call `reclaim_quota`.
    quota_witness,
    /// The named node, which is this one, has lost entries that it had acknowledged, and votes only for a node that has them.
    /// Start such a node, or else recover from the disaster. Do not restart this node, because it would forget the loss.
    lost_entries,
};

/// Returns the name of the enumerator.
[[nodiscard]] constexpr const char* describe(wait_cause cause) noexcept {
    switch (cause) {
        case wait_cause::contact: return "contact";
        case wait_cause::quorum: return "quorum";
        case wait_cause::founder: return "founder";
        case wait_cause::not_member: return "not_member";
        case wait_cause::removed: return "removed";
        case wait_cause::lost_disk: return "lost_disk";
        case wait_cause::other_cluster: return "other_cluster";
        case wait_cause::log_reverted: return "log_reverted";
        case wait_cause::catching_up: return "catching_up";
        case wait_cause::leader: return "leader";
        case wait_cause::replica: return "replica";
        case wait_cause::quota_witness: return "quota_witness";
        case wait_cause::lost_entries: return "lost_entries";
    }
    return "unknown";
}

/// One thing that a node awaits.
struct peer_wait {
    std::string protocol{};  ///< empty for the host's own wait for a seed
    std::string peer{};      ///< the name of a node, or the address of a seed
    wait_cause cause{};

    /// Appends "log: c was removed; stop it, or add it again". The wording is for people, and may change.
    void append_to(std::string& out) const;

    friend auto operator<=>(const peer_wait&, const peer_wait&) = default;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

[[nodiscard]] constexpr const char* explain(wait_cause cause) noexcept {
    using enum wait_cause;
    switch (cause) {
        case contact: return "has not responded; start it, or call give_up_on";
        case quorum: return "is needed for a quorum; start it, or see its waits and the network";
        case founder: return "has not responded, and a new cluster needs all its first members";
        case not_member: return "is not a member yet, and has to be added";
        case removed: return "was removed; stop it, or add it again";
        case lost_disk: return "has lost its disk; remove and add it, which takes a quorum";
        case other_cluster: return "belongs to another cluster than this node";
        case log_reverted: return "leads, but lacks entries that this node has committed";
        case catching_up: return "has yet to send its data";
        case leader: return "leads, but does not respond; repair that, or choose another leader";
        case replica: return "may have writes that this node lacks; start it, or call accept_loss";
        case quota_witness: return "may have spent quota; start it, or call reclaim_quota";
        case lost_entries:
            return "has lost committed entries, which its restart would hide; start a node that "
                   "has them, or recover from the disaster";
    }
    return "is awaited";
}

}  // namespace detail

inline void peer_wait::append_to(std::string& out) const {
    if (!protocol.empty()) out.append(protocol).append(": ");
    if (peer.empty() && cause == wait_cause::leader)
        out.append("no leader is known; choose one");
    else if (peer.empty() && cause == wait_cause::founder)
        out.append(
            "too few founders have met; start more, correct the contacts, or lower founders");
    else
        out.append(peer).append(" ").append(detail::explain(cause));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
