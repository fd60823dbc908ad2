// SPDX-License-Identifier: BSL-1.0
#pragma once

// The steps of the systematic search (search.hpp), and the bounds that make it finite.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>

namespace coterie::test::search {

/// What can happen to a node. A message that is never delivered is lost.
enum class action : std::uint8_t {
    timeout,    ///< its timer fires; time passes first unless the deadline of a follower is due
    election,   ///< in a coarse step: a timeout after which it leads, and then its first heartbeat
    heartbeat,  ///< a heartbeat interval passes, and the timer of a leader fires
    submit,
    read,
    transfer,   ///< a leader hands over to any other node
    change,     ///< a leader removes any member, or adds any other node as a voter
    reshape,    ///< a leader demotes any node, or removes any node and adds or removes another
    restart,    ///< it crashes, loses its pending writes, and starts again
    wipe,       ///< it starts again with an empty disk
    duplicate,  ///< a message arrives and also stays in flight
    deliver,    ///< any message in flight arrives
    sync,       ///< its oldest pending write becomes durable
};
inline constexpr std::array action_names{"timeout",   "election", "heartbeat", "submit",  "read",
                                         "transfer",  "change",   "reshape",   "restart", "wipe",
                                         "duplicate", "deliver",  "sync"};

/// A count for each action before `deliver`. Deliveries and syncs are not limited.
using counts = std::array<std::uint8_t, static_cast<std::size_t>(action::deliver)>;

/// How the network runs after the action of a coarse step. Messages that it does not deliver are lost.
enum class network : std::uint8_t {
    quiet,           ///< until no message is left
    elected,         ///< until an election is won
    one_way,         ///< as `quiet`, but nothing reaches the node that has acted
    datagrams,       ///< as `quiet`, but the streams are down, so no entries travel
    unacknowledged,  ///< as `quiet`, but the responses to appends are lost
};
inline constexpr std::array network_names{"until quiet", "until elected", "one way",
                                          "without streams", "without acknowledgements"};

/// The cluster, and how much may happen to it.
struct bounds {
    /// One limit.
    struct limit {
        action what;
        std::uint8_t most;
    };

    std::size_t voters = 3;
    std::size_t learners = 0;
    std::size_t spares = 0;     ///< nodes that run and are no members yet
    bool is_founded = true;     ///< whether `a` leads at first; if not, nobody does
    bool is_restored = false;   ///< whether the voters begin with a backup, or with empty disks
    bool slow_disks = false;    ///< whether a write waits for the action `sync`
    bool repeats_boot = false;  ///< whether all starts of all nodes have the same boot number
    int patience_of_a = 1;  ///< the election timeout of `a`, as a multiple of that of the others
    consensus::replicated_options options{};
    /// Empty: each delivery is a step. Otherwise a step is an action, any partition, and one of these runs.
    std::vector<network> coarse{};
    std::vector<limit> limits;  ///< an action that is not listed does not happen
    std::size_t depth = 255;    ///< the most steps in a trace
    bool loses_probes = false;  ///< whether the network drops the pre-votes for the term 0

    [[nodiscard]] std::size_t nodes() const { return voters + learners + spares; }

    /// Returns the bounds in words, without the options.
    [[nodiscard]] std::string text() const {
        std::string s = std::to_string(voters) + " voters";
        if (learners > 0) s += ", " + std::to_string(learners) + " learner";
        if (spares > 0) s += ", " + std::to_string(spares) + " spare";
        s += coarse.empty() ? "; fine steps" : "; coarse steps";
        for (const network n : coarse) (s += ", ") += network_names[static_cast<std::size_t>(n)];
        if (loses_probes) s += "; no probes";
        s += "; at most " + std::to_string(depth) + " steps";
        for (const limit& l : limits)
            s += ", " + std::to_string(l.most) + ' ' +
                 action_names[static_cast<std::size_t>(l.what)];
        return s;
    }
};

}  // namespace coterie::test::search
