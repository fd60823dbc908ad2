// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds connections that have failed silently. Both ends send a keepalive while they have nothing else to send. TCP's own
// keepalive would not do, since a proxy acknowledges it after it has lost its backend.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// When to look for what takes too long. A check that comes late tells that this node itself was asleep, which is no
/// fault of its peers: that time does not count.
struct regular_check {
    steady_time next = steady_time::min();
    std::chrono::nanoseconds late{};

    /// Whether it is time.
    bool is_due(steady_time now, std::chrono::nanoseconds interval) noexcept {
        if (now < next) return false;
        late = next == steady_time::min() ? std::chrono::nanoseconds::zero() : now - next;
        next = saturating_add(now, interval);
        return true;
    }
    /// Moves an earlier time by what does not count.
    void forgive(steady_time& t, steady_time now) const noexcept { t = std::min(now, t + late); }
};

/// What a check of a connection has found.
enum class connection_health : std::uint8_t {
    alive,
    needs_keepalive,
    dead,
};

/// Follows the progress of one open connection.
class liveness {
public:
    /// Checks it against the `silence` and the `message_timeout` of `times`.
    template <class Times>
    connection_health examine(frame_socket& socket, const Times& times, const regular_check& by,
                              steady_time now) {
        by.forgive(heard_at_, now);
        by.forgive(sent_at_, now);
        has_heard_ = socket.take_has_received();
        if (has_heard_) heard_at_ = now;
        if (std::exchange(sent_bytes_, socket.sent()) != socket.sent()) sent_at_ = now;
        std::optional<steady_time> begun = socket.frame_since();
        if (begun.has_value()) by.forgive(*begun, now);

        const bool is_silent = now - heard_at_ >= times.silence;
        const bool is_blocked = !socket.is_idle() && now - sent_at_ >= times.silence;
        const bool is_slow = begun.has_value() && now - *begun >= times.message_timeout;
        if (is_silent || is_blocked || is_slow || !socket.is_still_trusted())
            return connection_health::dead;
        const bool is_quiet = socket.is_idle() && now - sent_at_ >= times.silence / 3;
        return is_quiet ? connection_health::needs_keepalive : connection_health::alive;
    }

    /// Returns whether anything has arrived between the last two checks.
    [[nodiscard]] bool has_heard() const noexcept { return has_heard_; }

private:
    steady_time heard_at_ = boottime_clock::now();
    steady_time sent_at_ = heard_at_;
    std::uint64_t sent_bytes_ = 0;
    bool has_heard_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
