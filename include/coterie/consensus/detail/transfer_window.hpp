// SPDX-License-Identifier: BSL-1.0
#pragma once

// Flow control for a state that a leader sends in parts: a sliding window with go-back-N. For consensus/raft.hpp.
//
// Parts travel on a stream, in order, and each response names the next byte that the follower needs. A part that is only
// slow must not be sent again, or the copies would fill the link. So after a silence the leader sends an empty part, a
// probe, behind all others. Only if a response then shows no progress was something lost.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline v0::consensus::detail {

class transfer_window {
public:
    /// Returns the first byte that the follower has not acknowledged.
    [[nodiscard]] std::uint64_t acknowledged() const noexcept { return acknowledged_; }
    /// Returns the first byte that was not sent.
    [[nodiscard]] std::uint64_t next() const noexcept { return next_; }

    /// The window is what the follower has acknowledged within half an election timeout. So it doubles with each round
    /// trip, and on a slow link no heartbeat waits for long behind it.
    [[nodiscard]] bool has_room(const raft_options& options) const noexcept {
        const std::uint64_t in_flight = next_ - acknowledged_;
        return in_flight == 0 || (in_flight < std::max(last_period_, this_period_) &&
                                  in_flight < options.max_in_flight_bytes &&
                                  in_flight / options.snapshot_part_bytes < options.max_in_flight);
    }
    void sent(std::size_t bytes, steady_time now) noexcept {
        next_ += bytes;
        active_at_ = now;
    }
    /// Returns whether to send a probe now.
    bool begin_probe(steady_time now, const raft_options& options) noexcept {
        if (next_ == 0 || now < saturating_add(active_at_, 2 * options.heartbeat_interval))
            return false;
        active_at_ = now;
        return is_probing_ = true;
    }
    /// Takes a response. Returns: whether the window has gone back to `offset`.
    bool take_response(std::uint64_t offset, steady_time now,
                       const raft_options& options) noexcept {
        const bool goes_back = offset <= acknowledged_;
        if (goes_back && !is_probing_) return false;
        if (now >= period_ends_at_) {
            last_period_ = std::exchange(this_period_, 0);
            period_ends_at_ = saturating_add(now, options.election_timeout / 2);
        }
        if (!goes_back) this_period_ += std::min(offset, next_) - acknowledged_;
        next_ = goes_back ? offset : std::max(next_, offset);
        acknowledged_ = offset;
        active_at_ = now;
        is_probing_ = false;
        return goes_back;
    }

private:
    std::uint64_t acknowledged_ = 0;
    std::uint64_t next_ = 0;
    std::uint64_t this_period_ = 0;  // Bytes that were acknowledged in it.
    std::uint64_t last_period_ = 0;
    steady_time period_ends_at_ = steady_time::min();
    steady_time active_at_;
    bool is_probing_ = false;
};

/// Exponential backoff between the attempts to bring one follower up to date by a snapshot.
class transfer_backoff {
public:
    [[nodiscard]] bool is_over(steady_time now) const noexcept { return now >= until_; }

    /// Waits for at least `least`. Returns: whether to report the failure, which is so once. A lost message or a restart
    /// can explain a short wait, so that is not reported.
    bool fail(steady_time now, std::chrono::nanoseconds least,
              const raft_options& options) noexcept {
        const bool was_reported = wait_ >= options.election_timeout;
        wait_ = std::min(std::max(2 * wait_, least), 64 * options.election_timeout);
        until_ = saturating_add(now, wait_);
        return !was_reported && wait_ >= options.election_timeout;
    }

private:
    std::chrono::nanoseconds wait_{};
    steady_time until_ = steady_time::min();
};

}  // namespace coterie::inline v0::consensus::detail
