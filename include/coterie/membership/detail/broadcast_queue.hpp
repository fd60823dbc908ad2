// SPDX-License-Identifier: BSL-1.0
#pragma once

// The broadcasts that a node has to pass on, and those that it has heard before. For the library's own headers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/retry/replay_window.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

/// A broadcast that is passed on.
struct queued_broadcast {
    std::string member;        // that sent it first
    std::uint32_t origin = 0;  // its process
    std::uint64_t number = 0;
    std::string payload;
    std::size_t sent = 0;

    /// Returns the largest number of bytes that the broadcast takes in a message.
    [[nodiscard]] std::size_t size() const noexcept { return member.size() + payload.size() + 18; }
};

/// Broadcasts that are still to be sent. Those that were sent least often come first. At most `max_queued`.
class broadcast_queue {
public:
    static constexpr std::size_t max_queued = 64;
    static constexpr std::size_t max_origins = 1024;

    [[nodiscard]] bool is_empty() const noexcept { return queue_.empty(); }
    [[nodiscard]] std::size_t size() const noexcept { return queue_.size(); }
    /// Returns whether another broadcast would replace one that was never sent.
    [[nodiscard]] bool is_full() const noexcept {
        return queue_.size() == max_queued && queue_.back().sent == 0;
    }
    /// Returns the next broadcast to send. Requires: !is_empty().
    [[nodiscard]] const queued_broadcast& front() const noexcept { return queue_.front(); }

    /// Removes all broadcasts.
    void clear() noexcept { queue_.clear(); }

    /// Adds a broadcast. If there is no room, it replaces the one that was sent most often.
    void add(queued_broadcast b) {
        if (queue_.size() == max_queued) queue_.pop_back();
        queue_.insert(queue_.begin(), std::move(b));
    }

    /// Calls `send(const queued_broadcast&)` for each broadcast until it returns false. Removes those that were sent
    /// `limit` times.
    template <class Send>
    void send(std::size_t limit, Send&& send) {
        std::size_t count = 0;
        while (count < queue_.size() && send(queue_[count])) ++queue_[count++].sent;
        if (count == 0) return;
        std::erase_if(queue_, [&](const queued_broadcast& b) { return b.sent >= limit; });
        // An insertion sort: it allocates nothing, and there are few.
        for (auto at = queue_.begin(); at != queue_.end(); ++at) {
            const auto place = std::upper_bound(
                queue_.begin(), at, at->sent,
                [](std::size_t sent, const queued_broadcast& b) { return sent < b.sent; });
            std::rotate(place, at, at + 1);
        }
    }

    /// Returns whether a broadcast has come for the first time. Remembers the last 64 of each origin, and the last
    /// 1,024 origins.
    [[nodiscard]] bool is_news(std::uint32_t origin, std::uint64_t number, steady_time now) {
        auto place = place_of(origin);
        if (place == heard_.end() || place->origin != origin) {
            if (heard_.size() == max_origins) {
                heard_.erase(std::ranges::min_element(heard_, {}, &heard::last));
                place = place_of(origin);
            }
            place = heard_.insert(place, {.origin = origin});
        }
        place->last = now;
        return place->numbers.accept(number) == retry::replay_verdict::accepted;
    }

private:
    struct heard {
        std::uint32_t origin = 0;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        steady_time last{};
        retry::replay_window<64> numbers{};
    };

    [[nodiscard]] std::vector<heard>::iterator place_of(std::uint32_t origin) {
        return std::lower_bound(heard_.begin(), heard_.end(), origin,
                                [](const heard& h, std::uint32_t o) { return h.origin < o; });
    }

    std::vector<queued_broadcast> queue_;
    std::vector<heard> heard_;  // by origin
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
