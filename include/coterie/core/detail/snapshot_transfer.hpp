// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a leader sends a state in parts: a sliding window with go-back-N, and backoff between attempts. Raft uses it for states
// in memory and on disk, and so does `leader_follower`. Each of them has its own messages and its own log.
//
// Parts travel on a stream, in order, and each response names the next byte that the follower needs. A part that is only
// slow must not be sent again, or the copies would fill the link. So after a silence the leader sends an empty part, a
// probe, behind all others. Only if a response then shows no progress was something lost.
//
// A transfer resumes after a pause. Meanwhile the leader holds the state and retains the entries after it, so it gives up
// at two bounds: when those entries exceed a budget of bytes, and when nothing has moved for about a minute.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// What a transfer takes from the options of its protocol.
struct transfer_limits {
    std::size_t part_bytes = 0;
    std::size_t max_in_flight_bytes = 0;
    std::size_t max_in_flight_parts = 0;
    std::chrono::nanoseconds heartbeat_interval{};
    std::chrono::nanoseconds timeout{};  ///< for a response; at most a day
};

/// Why an attempt has failed.
enum class transfer_failure : std::uint8_t {
    absent,       ///< the follower was down from the start, which says nothing about snapshots
    interrupted,  ///< a lost message or a restart can explain it, so only a series is reported
    outrun,       ///< the entries after the state have exceeded their budget
    stuck,        ///< the follower takes no parts, or too few
    too_large,    ///< the state is above its limit, and costly to encode again
};

/// The sender's side of one attempt.
class transfer_window {
public:
    /// Returns the first byte that the follower has not acknowledged.
    [[nodiscard]] std::uint64_t acknowledged() const noexcept { return acknowledged_; }
    /// Returns the first byte that was not sent.
    [[nodiscard]] std::uint64_t next() const noexcept { return next_; }

    /// The window is what the follower has acknowledged within half a timeout. So it doubles with each round trip, and
    /// on a slow link no heartbeat waits for long behind it.
    [[nodiscard]] bool has_room(const transfer_limits& limits) const noexcept {
        const std::uint64_t in_flight = next_ - acknowledged_;
        return in_flight == 0 || (in_flight < std::max(last_period_, this_period_) &&
                                  in_flight < limits.max_in_flight_bytes &&
                                  in_flight / limits.part_bytes < limits.max_in_flight_parts);
    }
    /// Calls `send(offset, size)` for each part before `end` that the window has room for.
    template <class Send>
    void fill(std::uint64_t end, steady_time now, const transfer_limits& limits, Send send) {
        while (next_ < end && has_room(limits)) {
            const auto size =
                static_cast<std::size_t>(std::min<std::uint64_t>(end - next_, limits.part_bytes));
            send(next_, size);
            next_ += size;
            active_at_ = now;
            if (moved_at_ == never) moved_at_ = now;
        }
    }
    /// Calls `send(offset, 0)` if a probe is due. The follower has last sent any message at `heard_at`. A silent one gets
    /// no further probes, because they would only pile up in its stream.
    template <class Send>
    void probe(steady_time heard_at, steady_time now, const transfer_limits& limits, Send send) {
        // A follower that returns from a pause first works off the parts and probes that have waited for it.
        if (heard_at > saturating_add(std::exchange(heard_at_, heard_at), 2 * limits.timeout))
            active_at_ = heard_at;
        // A response does not say what it is for. On a slow link, that to a repeated part would pass for that to a probe,
        // and each retransmission would cause the next one. So the wait exceeds the time that a part takes.
        const auto wait =
            std::max(2 * limits.heartbeat_interval, 2 * std::min(pace_, 2 * limits.timeout));
        if (next_ == 0 || heard_at < active_at_ || now < saturating_add(active_at_, wait)) return;
        active_at_ = now;
        is_probing_ = true;
        send(next_, std::size_t{0});
    }
    /// Takes a response. Returns: whether the window has gone back to `offset`.
    bool take_response(std::uint64_t offset, steady_time now,
                       const transfer_limits& limits) noexcept {
        const bool goes_back = offset <= acknowledged_;
        active_at_ = now;
        if (goes_back && !is_probing_) return false;
        if (now >= period_ends_at_) {
            last_period_ = std::exchange(this_period_, 0);
            period_ends_at_ = saturating_add(now, limits.timeout / 2);
        }
        if (goes_back) {
            // The parts in flight may yet arrive, so the window starts again from one part.
            last_period_ = this_period_ = 0;
            went_back_at_ = now;
        } else {
            this_period_ += std::min(offset, next_) - acknowledged_;
            pace_ = now - std::min(now, std::max(moved_at_, went_back_at_));
            moved_at_ = now;
        }
        next_ = goes_back ? offset : std::max(next_, offset);
        acknowledged_ = offset;
        is_probing_ = false;
        return goes_back;
    }
    /// Returns whether the leader should give up. A follower may take long to install a large state, so after the last
    /// part any message from it counts as progress.
    [[nodiscard]] bool is_stuck(bool has_sent_all, steady_time heard_at, steady_time now,
                                const transfer_limits& limits) const noexcept {
        if (moved_at_ == never) return false;
        const bool may_install = has_sent_all && acknowledged_ > 0;
        const steady_time since = may_install ? std::max(moved_at_, heard_at) : moved_at_;
        return now >= saturating_add(since, std::max(64 * limits.timeout, least_patience));
    }
    /// Returns `why`, or `absent` if the follower has been silent since the first part left.
    [[nodiscard]] transfer_failure explain(transfer_failure why,
                                           steady_time heard_at) const noexcept {
        const bool is_absent = moved_at_ != never && acknowledged_ == 0 && heard_at <= moved_at_;
        return is_absent ? transfer_failure::absent : why;
    }

private:
    static constexpr steady_time never = steady_time::max();
    // Short timeouts make failover fast. They do not make the pauses of a follower any shorter.
    static constexpr std::chrono::nanoseconds least_patience = std::chrono::minutes(1);

    std::uint64_t acknowledged_ = 0;
    std::uint64_t next_ = 0;
    std::uint64_t this_period_ = 0;  // Bytes that were acknowledged in it.
    std::uint64_t last_period_ = 0;
    steady_time period_ends_at_ = steady_time::min();
    steady_time active_at_;
    steady_time heard_at_ = never;  // as `probe` has last seen it
    steady_time moved_at_ = never;  // when the first part left, or more was acknowledged
    steady_time went_back_at_ = steady_time::min();
    std::chrono::nanoseconds
        pace_{};  // how long the last move took, without the time to find a loss
    bool is_probing_ = false;
};

/// Exponential backoff between the attempts to bring one follower up to date by a snapshot.
class transfer_backoff {
public:
    [[nodiscard]] bool is_over(steady_time now) const noexcept { return now >= until_; }

    /// Begins the next wait. Returns: whether to report the failure, which is so once.
    bool fail(transfer_failure why, steady_time now, const transfer_limits& limits) noexcept {
        if (why == transfer_failure::absent) return false;
        std::chrono::nanoseconds least = limits.heartbeat_interval;
        if (why == transfer_failure::stuck) least = limits.timeout;
        if (why == transfer_failure::too_large) least = 4 * limits.timeout;
        wait_ = std::min(std::max(2 * wait_, least), 64 * limits.timeout);
        until_ = saturating_add(now, wait_);
        if (why == transfer_failure::interrupted && wait_ < limits.timeout) return false;
        return !std::exchange(is_reported_, true);
    }

private:
    std::chrono::nanoseconds wait_{};
    steady_time until_ = steady_time::min();
    bool is_reported_ = false;
};

/// Returns the first entry that a leader retains for a follower. `catch_up_from` is the entry after the state that the
/// follower gets, and `matched` the last one that it has.
[[nodiscard]] constexpr std::uint64_t first_needed(std::uint64_t catch_up_from,
                                                   std::uint64_t matched) noexcept {
    return std::max(catch_up_from, matched + 1);
}

/// Returns where a log begins after a compaction that would otherwise keep the entries from `first` on. The entries from
/// `needed` on stay if the log, which begins at `oldest`, still has them and `bytes_from(needed)` is within the budget.
/// Only some of them would not help the follower.
template <class BytesFrom>
[[nodiscard]] std::uint64_t retain(std::uint64_t needed, std::uint64_t oldest, std::uint64_t first,
                                   std::size_t budget, BytesFrom bytes_from) {
    return oldest <= needed && needed < first && bytes_from(needed) <= budget ? needed : first;
}

/// Returns what a part adds for a follower that has the bytes before `end`. A part that was sent again may overlap those,
/// and a part after a gap adds nothing.
[[nodiscard]] inline std::span<const std::byte> new_bytes_of(std::span<const std::byte> part,
                                                             std::uint64_t offset,
                                                             std::uint64_t end) noexcept {
    if (offset > end || end - offset >= part.size()) return {};
    return part.subspan(static_cast<std::size_t>(end - offset));
}

/// Adds a part to a state that arrives in memory.
COTERIE_DETAIL_DECL void add_part(std::vector<std::byte>& state, std::span<const std::byte> part,
                                  std::uint64_t offset);

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void add_part(std::vector<std::byte>& state, std::span<const std::byte> part,
                                  std::uint64_t offset) {
    const std::span<const std::byte> fresh = new_bytes_of(part, offset, state.size());
    state.insert(state.end(), fresh.data(), fresh.data() + fresh.size());
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
