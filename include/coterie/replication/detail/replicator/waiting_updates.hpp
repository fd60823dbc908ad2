// SPDX-License-Identifier: BSL-1.0
#pragma once

// The updates of a replicator that wait for acknowledgements of peers.

#include <algorithm>  // IWYU pragma: keep
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

class waiting_updates {
public:
    [[nodiscard]] std::size_t size() const noexcept {
        std::size_t sum = 0;
        for (const auto& [peers, queue] : queues_) sum += queue.size();
        return sum;
    }

    /// Lets an update wait until so many peers have confirmed a position.
    /// Requires: peers > 0; numbers and positions do not decrease.
    void add(std::size_t peers, std::uint64_t number, std::uint64_t position) {
        queues_[peers].push_back({number, position});
    }

    /// Returns the position of the update, if it was waiting.
    std::optional<std::uint64_t> remove(std::uint64_t number) {
        for (auto& [peers, queue] : queues_) {
            // NOLINTNEXTLINE(misc-include-cleaner): <algorithm> has it
            const auto found = std::ranges::lower_bound(queue, number, {}, &update::number);
            if (found == queue.end() || found->number != number) continue;
            const std::uint64_t position = found->position;
            queue.erase(found);
            return position;
        }
        return std::nullopt;
    }

    /// Calls `done(number)` for each that enough peers have. `confirmed` has their positions, the largest first.
    template <class Done>
    void release(std::span<const std::uint64_t> confirmed, const Done& done) {
        for (auto& [peers, queue] : queues_) {
            if (peers > confirmed.size()) return;
            while (!queue.empty() && queue.front().position <= confirmed[peers - 1]) {
                done(queue.front().number);
                queue.pop_front();
            }
        }
    }

private:
    struct update {
        std::uint64_t number;
        std::uint64_t position;
    };

    // Updates that wait for the same number of peers complete in their order.
    std::map<std::size_t, std::deque<update>> queues_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
