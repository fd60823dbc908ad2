// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a leader knows of each follower's log, and how much it may send. For consensus/raft.hpp.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/transfer_window.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/small_vector.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// How a leader sends entries to a follower.
enum class progress_state : std::uint8_t {
    probe,      ///< one message at a time, until the follower accepts one
    replicate,  ///< one message after another, without waiting for answers
    snapshot,   ///< the follower needs deleted entries, so it gets the whole state
};

[[nodiscard]] constexpr const char* describe(progress_state state) noexcept {
    switch (state) {
        case progress_state::probe: return "probe";
        case progress_state::replicate: return "replicate";
        case progress_state::snapshot: return "snapshot";
    }
    return "unknown progress";
}

/// Messages with entries that one follower has not answered, oldest first. It keeps its memory.
class append_window {
public:
    /// Returns the number of messages under way.
    [[nodiscard]] std::size_t size() const noexcept { return sent_.size() - begin_; }
    /// Returns the bytes of the messages under way.
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
    /// Forgets all messages.
    void clear() noexcept {
        sent_.clear();
        begin_ = bytes_ = 0;
    }
    /// Adds a message whose last entry is `last`.
    void add(std::uint64_t last, std::size_t bytes) {
        if (begin_ > 0 && sent_.size() == sent_.capacity()) {
            sent_.erase(sent_.begin(), sent_.begin() + static_cast<std::ptrdiff_t>(begin_));
            begin_ = 0;
        }
        sent_.push_back({last, bytes});
        bytes_ += bytes;
    }
    /// Extends the last message. Requires: size() > 0.
    void extend(std::uint64_t last, std::size_t bytes) noexcept {
        sent_.back().last = last;
        sent_.back().bytes += bytes;
        bytes_ += bytes;
    }
    /// Removes the messages that `last` answers: the follower has all entries up to it.
    void answered(std::uint64_t last) noexcept {
        while (begin_ < sent_.size() && sent_[begin_].last <= last) bytes_ -= sent_[begin_++].bytes;
        if (begin_ == sent_.size()) clear();
    }

private:
    struct append {
        std::uint64_t last;
        std::size_t bytes;
    };
    coterie::detail::heap_vector<append> sent_;
    std::size_t begin_ = 0;
    std::size_t bytes_ = 0;
};

namespace detail {

/// The response of a member to this node's latest inquiry.
struct member_report {
    steady_time asked_at = steady_time::min();
    std::uint64_t disk = 0;
    std::uint64_t term = 0;
    std::uint64_t ticket = 0;
    std::uint32_t machine_version = 0;
    std::uint32_t cluster_version = 0;
};

/// What a leader knows of a follower that offers to lead.
struct leadership_offer {
    std::uint32_t priority = 0;
    std::uint64_t start = 0;  // of the follower's process
    steady_time heard_at = steady_time::min();
    std::uint64_t target = 0;  // the commit index at `target_at`
    steady_time target_at = steady_time::min();
    steady_time due_at = steady_time::max();  // when its probation ends
};

}  // namespace detail

/// The state of a follower, as its leader sees it.
struct peer_progress {
    std::string name{};
    std::uint64_t disk = 0;   ///< the number of its disk; 0: not known
    bool is_learner = false;  ///< whether it is a learner, or its vote does not count yet
    progress_state state = progress_state::probe;
    bool is_paused = false;        ///< whether a probe is under way, or the stream to it is full
    std::uint64_t match = 0;       ///< the last entry that it certainly has
    std::uint64_t next = 1;        ///< the first entry that was not sent
    std::uint64_t told = 0;        ///< the last commit index that it was sent
    std::uint64_t part_at = 0;     ///< the offset of the last part of the snapshot that was sent
    std::uint64_t part_round = 0;  ///< the round of heartbeats before that part was sent
    std::size_t message_at = 0;    ///< the place of the last message to it in the output
    bool was_heard = false;      ///< whether it has answered in this term, and since a hibernation
    std::uint64_t new_disk = 0;  ///< the number of a new disk that it has come back with; 0: none
    append_window window{};
    steady_time heard_at{};           ///< when it has last answered
    std::uint64_t clock = 0;          ///< the latest time of its own clock that it has sent
    std::uint64_t asked_clock = 0;    ///< its clock when the current round began
    std::uint64_t proven_clock = 0;   ///< its clock in the last round that a majority has answered
    std::uint64_t proven_commit = 0;  ///< the commit index when that round began
    std::uint64_t match_round = 0;    ///< the round of heartbeats in which `match` has last grown
    std::uint64_t arrived = 0;        ///< the last entry that it has said it has, durable or not
    steady_time moved_at = heard_at;  ///< when it last had all entries, or got more
    steady_time retry_at = heard_at;  ///< when an append without an answer may be sent again
    steady_time report_at = steady_time::min();  ///< when it may be reported as another cluster's
    bool reads_version_2 = false;                ///< whether it reads messages with a cluster id
    steady_time stored_at = heard_at;  ///< when it last had all entries on disk, or stored more
    /// The first entry after the snapshot that it gets, until it has caught up; otherwise 0.
    std::uint64_t catch_up_from = 0;
    detail::transfer_window transfer{};  ///< the parts of a snapshot in flight
    detail::transfer_backoff backoff{};  ///< the wait after a snapshot that has failed
    std::uint64_t rows_received = 0;     ///< bytes of a state on disk that it has acknowledged
    detail::member_report report{};      ///< what it has said of itself
    detail::leadership_offer offer{};    ///< whether it should lead
    std::uint64_t short_terms = 0;       ///< its terms and handovers since it has last led for long

    /// Sends one message at a time from now on.
    void probe() noexcept { begin(progress_state::probe); }
    /// Sends without waiting for answers from now on.
    void replicate() noexcept { begin(progress_state::replicate); }

private:
    void begin(progress_state s) noexcept {
        state = s;
        next = match + 1;
        is_paused = false;
        window.clear();
    }
};

/// Updates a list of followers to the members of a configuration, sorted by name. Members that stay keep their state.
/// New members get the entries from `next` on.
COTERIE_DETAIL_DECL void update_members(std::vector<peer_progress>& peers,
                                        const configuration& members, std::uint64_t next,
                                        steady_time now);

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void update_members(std::vector<peer_progress>& peers,
                                        const configuration& members, std::uint64_t next,
                                        steady_time now) {
    std::vector<peer_progress> updated;
    for (const std::string& name : members.members()) {
        const auto known = std::find_if(peers.begin(), peers.end(),
                                        [&](const peer_progress& p) { return p.name == name; });
        if (known != peers.end()) {
            updated.push_back(std::move(*known));
        } else {
            updated.push_back({.name = name, .next = next, .heard_at = now});
        }
        const std::uint64_t disk = detail::disk_number(members, name);
        if (disk == 0) {
            updated.back().new_disk = 0;
        } else if (disk != updated.back().disk) {
            // With another disk it has nothing of what it had.
            if (updated.back().disk != 0)
                updated.back() = {.name = name, .next = next, .heard_at = now};
            updated.back().disk = disk;
        }
        updated.back().is_learner = !members.counts(name);
    }
    peers = std::move(updated);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
