// SPDX-License-Identifier: BSL-1.0
#pragma once

// The tokens whose keys a replica could not copy, or has lost to damage. They are retried with exponential backoff, and
// the rest of their range does not wait for them.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <optional>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Returns a pause that has been doubled for each failure, up to `most` times. Requires: pause >= 0.
[[nodiscard]] constexpr std::chrono::nanoseconds doubled(std::chrono::nanoseconds pause,
                                                         unsigned failures,
                                                         unsigned most) noexcept {
    const std::int64_t factor = std::int64_t{1} << std::min(failures, most);
    return std::min(pause, std::chrono::nanoseconds::max() / factor) * factor;
}

/// The blocked tokens of one replica.
///
/// A token is missing if the replica may lack acknowledged writes of it. The replica then refuses to read its keys.
class blocked_tokens {
public:
    /// Records a failure. Returns: false if the table is full.
    bool block(std::uint64_t token, bool is_missing, std::chrono::nanoseconds first_pause,
               steady_time now) {
        if (all_.size() >= capacity && !all_.contains(token)) return false;
        state& s = all_[token];
        s.since = now;
        // Each peer of a range fails once in a round, which must double the pause only once.
        if (s.retry <= now) s.retry = saturating_add(now, doubled(first_pause, s.failures++, 10));
        if (is_missing || s.is_missing) want(s);
        return true;
    }
    /// Returns whether a comparison must leave out a token, because its retry is not due. It then stays blocked.
    bool skip(std::uint64_t token, bool is_missing, steady_time now) {
        const auto at = all_.find(token);
        if (at == all_.end() || at->second.retry <= now) return false;
        at->second.since = now;
        if (is_missing) want(at->second);
        return true;
    }
    /// Makes all retries due.
    void retry_all() {
        for (auto& [token, s] : all_) {
            s.retry = steady_time::min();
            if (s.is_missing) want(s);
        }
    }

    /// Calls `compare(token)` once for each missing token whose retry has become due.
    template <class F>
    void tick(steady_time now, F compare) {
        if (!due_.has_value() || now < *due_) return;
        due_.reset();
        for (auto& [token, s] : all_) {
            if (!s.is_scheduled) continue;
            s.is_scheduled = false;
            if (s.retry <= now)
                compare(token);
            else
                want(s);
        }
    }
    /// Returns when `tick` is due.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept { return due_; }

    /// Releases tokens by the comparisons that have begun after their last failure. `has_quorum(token, time)` tells
    /// whether these have brought all acknowledged writes, and `has_all(token, time)` whether they include every peer.
    template <class Quorum, class All>
    void release(Quorum has_quorum, All has_all) {
        for (auto at = all_.begin(); at != all_.end();) {
            state& s = at->second;
            s.is_missing = s.is_missing && !has_quorum(at->first, s.since);
            at = has_all(at->first, s.since) ? all_.erase(at) : std::next(at);
        }
    }

    /// Returns whether a token is blocked.
    [[nodiscard]] bool contains(std::uint64_t token) const { return all_.contains(token); }
    /// Returns whether a token from `first` to `last` is missing.
    [[nodiscard]] bool is_missing(std::uint64_t first, std::uint64_t last) const noexcept {
        for (auto at = all_.lower_bound(first); at != all_.end() && at->first <= last; ++at)
            if (at->second.is_missing) return true;
        return false;
    }
    /// Returns whether any token is missing.
    [[nodiscard]] bool has_missing() const noexcept {
        return is_missing(0, std::numeric_limits<std::uint64_t>::max());
    }
    /// Returns the number of blocked tokens.
    [[nodiscard]] std::size_t size() const noexcept { return all_.size(); }

private:
    static constexpr std::size_t capacity = 4096;

    struct state {
        steady_time since;  // the last failure
        steady_time retry = steady_time::min();
        unsigned failures = 0;
        bool is_missing = false;
        bool is_scheduled = false;
    };

    /// A missing token does not wait for the periodic comparison of its range.
    void want(state& s) noexcept {
        s.is_missing = s.is_scheduled = true;
        due_ = std::min(due_.value_or(s.retry), s.retry);
    }

    std::map<std::uint64_t, state> all_;
    std::optional<steady_time> due_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
