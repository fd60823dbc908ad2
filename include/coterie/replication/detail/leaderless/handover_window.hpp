// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys that a replica has sent to one other node, and for which it awaits the acknowledgement. A node that responds
// gets many keys in one round trip. Any other node gets one key at a time, as a probe.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/same_value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <class Key, class Value>
struct handover {
    std::pair<std::uint64_t, Key> key;  // with its token
    Value value;
    std::uint64_t request = 0;
    std::size_t bytes = 0;  // of the value
    steady_time expires{};
};

template <class Key, class Value>
class handover_window {
public:
    using entry = handover<Key, Value>;
    using place = std::pair<std::uint64_t, Key>;

    void add(entry h) {
        retry_at_ = h.expires;
        in_flight_.push_back(std::move(h));
    }
    /// Delays the next key by the time that a value takes at the permitted rate.
    void pace(std::chrono::nanoseconds transfer, steady_time now) {
        paced_until_ = saturating_add(std::max(paced_until_, now), transfer);
    }

    /// Ends the handover that a response belongs to, and returns it.
    std::optional<entry> finish(std::uint64_t request, bool is_taken) {
        const auto at = std::ranges::find(in_flight_, request, &entry::request);
        if (at == in_flight_.end()) return std::nullopt;
        std::optional<entry> finished(std::move(*at));
        in_flight_.erase(at);
        is_responding_ = is_taken;
        failures_ = is_taken ? 0 : failures_ + 1;
        return finished;
    }
    /// Gives up the handovers whose response is overdue.
    void expire(steady_time now) {
        if (std::erase_if(in_flight_, [now](const entry& h) { return h.expires <= now; }) == 0)
            return;
        is_responding_ = false;
        ++failures_;
    }
    /// Ignores the response for a key, because its value has changed since it was sent.
    void cancel(const place& key) {
        std::erase_if(in_flight_, [&key](const entry& h) { return is_for(h, key); });
    }

    [[nodiscard]] bool has(const place& key) const {
        return std::ranges::any_of(in_flight_, [&key](const entry& h) { return is_for(h, key); });
    }
    /// Returns the number of attempts in a row that the node has refused or left unanswered.
    [[nodiscard]] unsigned failures() const noexcept { return failures_; }
    /// Returns when the next key may be sent.
    [[nodiscard]] steady_time next_turn(steady_time now) const noexcept {
        std::size_t bytes = 0;
        for (const entry& h : in_flight_) bytes += h.bytes;
        const bool has_room = in_flight_.size() < max_keys && bytes < max_bytes;
        return is_responding_ && has_room ? std::max(paced_until_, now) : retry_at_;
    }

private:
    // So many datagrams still fit the default receive buffer of a socket on Linux.
    static constexpr std::size_t max_keys = 64;
    static constexpr std::size_t max_bytes = std::size_t{1} << 20;

    static bool is_for(const entry& h, const place& key) {
        return coterie::detail::is_same_value(h.key, key);
    }

    std::vector<entry> in_flight_;
    steady_time retry_at_;
    steady_time paced_until_ = steady_time::min();
    unsigned failures_ = 0;
    bool is_responding_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
