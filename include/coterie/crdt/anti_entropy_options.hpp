// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of `anti_entropy` (crdt/anti_entropy.hpp).

#include <chrono>
#include <cstddef>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// Options of anti_entropy: the interval, the size of the buffer, and the sizes of messages.
struct anti_entropy_options {
    /// How long changes from peers are collected before they go on. A peer that does not answer for this time is
    /// asked what it has. Requires: > 0.
    std::chrono::nanoseconds interval = std::chrono::milliseconds(100);
    /// How many separate deltas are kept for peers; 1 counts as 2. Further ones are joined, and a peer that has been
    /// silent for 30 intervals then gets the whole state. As many early deltas are kept from each peer. Requires: > 0.
    std::size_t max_deltas = 1024;
    /// A state or delta whose encoding is larger goes in parts of this size, one in each round trip. So does one that
    /// nests too deeply for a message. Until a peer has shown that it reads parts, it gets up to 16 as one message.
    /// Requires: > 0.
    std::size_t max_part_bytes = std::size_t{1} << 20;
    /// The largest encoded state that is accepted in parts. Requires: > 0.
    std::size_t max_state_bytes = std::size_t{1} << 30;

    /// Returns the first option with an invalid value and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(interval);
        if (interval.count() <= 0) return "interval: expected more than 0";
        if (max_deltas == 0) return "max_deltas: expected more than 0";
        if (max_part_bytes == 0) return "max_part_bytes: expected more than 0";
        if (max_state_bytes == 0) return "max_state_bytes: expected more than 0";
        return nullptr;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
