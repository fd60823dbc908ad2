// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages and records of `ring_manager`, and the id of its cluster.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/core/detail/paxos.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/ring_view_codec.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// What an acceptor has promised and accepted for the next view.
using ring_vote = coterie::detail::paxos_vote<std::optional<ring_view>>;

enum class ring_message_kind : std::uint8_t {
    status,     // the sender's number, and its progress in a change
    view,       // `vote.value` has been chosen
    prepare,    // phase 1, with the ballot in `vote.promised`
    promise,    // the acceptor's vote after it; a higher promise is a rejection
    accept,     // phase 2, with the ballot in `vote.promised` and the view in `vote.value`
    accepted,   // the acceptor's ballots after it
    ask_vote,   // from a node that has lost its own vote
    tell_vote,  // the response to that; `ranges` is 1 if the sender has lost its vote too
};

struct ring_message {
    ring_message_kind kind = ring_message_kind::status;
    std::uint64_t cluster = 0;
    std::uint64_t number = 0;  // of the sender's view
    std::uint64_t complete = 0;
    std::uint64_t ranges = 0;
    bool is_ready = false;
    ring_vote vote{};

    COTERIE_FIELDS(kind, cluster, number, complete, ranges, is_ready, vote)
    friend bool operator==(const ring_message&, const ring_message&) = default;

    /// Appends "prepare in view 3".
    void append_to(std::string& out) const {
        constexpr std::array names{"status", "view",     "prepare",  "promise",
                                   "accept", "accepted", "ask vote", "tell vote"};
        const auto index = static_cast<std::size_t>(kind);
        out += index < names.size() ? names[index] : "unknown message";
        out += " in view " + std::to_string(number);
    }
};

/// All that a node stores. Each record replaces the one before it.
struct ring_record {
    std::uint64_t cluster = 0;
    std::optional<ring_view> view{};  // It is optional only because a view has no default.
    bool is_recovering = false;
    ring_vote vote{};

    COTERIE_FIELDS(cluster, view, is_recovering, vote)
    friend bool operator==(const ring_record&, const ring_record&) = default;
};

/// Returns the id of the cluster that begins with a view. For plain nodes and options it hashes only the replication
/// factor and the names, because the released `kv` names its protocols by that hash.
[[nodiscard]] inline std::uint64_t cluster_of(const ring_view& first) {
    const placement::ring_options& options = first.now().options();
    const placement::ring_options defaults;
    bool is_plain = first.number() == 1 && first.next() == nullptr &&
                    options.points == defaults.points && options.seed == defaults.seed;
    std::string text = std::to_string(options.copies);
    for (const placement::node& n : first.now().nodes()) {
        text += ' ' + n.name;
        is_plain = is_plain && n == placement::node{.name = n.name};
    }
    if (!is_plain)
        for (const std::byte b : encode(std::optional(first))) text += static_cast<char>(b);
    return hash_of(hash_key(), text);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
