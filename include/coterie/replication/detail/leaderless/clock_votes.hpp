// SPDX-License-Identifier: BSL-1.0
#pragma once

// Decides from one round of responses which wall clock a node of a replicated map can believe.
//
// A clock is given as its offset from this node's steady clock, so that readings of different moments can be compared.
// No decision rests on one clock. A peer that knows its own clock to be wrong votes with the time that it uses instead.
// So a second node that boots with the same error finds no support.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// A wall time minus the steady time of this node.
using clock_offset = std::chrono::milliseconds;

/// Two clocks agree if they differ by no more than this.
inline constexpr std::chrono::milliseconds max_clock_skew{500};

/// Returns whether two clocks agree.
[[nodiscard]] constexpr bool clocks_agree(clock_offset a, clock_offset b) noexcept {
    return std::chrono::abs(a - b) <= max_clock_skew;
}

/// The responses to one round of clock probes.
class clock_votes {
public:
    /// The response of one peer.
    struct vote {
        std::string peer;
        clock_offset wall;                   ///< the reading of the peer's wall clock
        std::optional<clock_offset> agreed;  ///< the time that the peer has agreed on with others
    };

    /// Begins a new round.
    void clear() noexcept { votes_.clear(); }
    /// Adds a response, in place of an earlier one of that peer.
    void add(vote v) {
        std::erase_if(votes_, [&v](const vote& earlier) { return earlier.peer == v.peer; });
        votes_.push_back(std::move(v));
    }

    /// Returns the time of a majority, if there is one. It is `own` if that clock is right.
    ///
    /// `peers` is the number of other nodes in the ring.
    [[nodiscard]] std::optional<clock_offset> majority(clock_offset own, std::size_t peers) const {
        if (do_walls_agree(own, peers)) return own;
        const std::vector<clock_offset> times = candidates(own);
        for (const clock_offset time : times) {
            const auto support = std::ranges::count_if(
                times, [time](clock_offset other) { return clocks_agree(time, other); });
            if (2 * static_cast<std::size_t>(support) > times.size()) return time;
        }
        return std::nullopt;
    }
    /// Returns the clock that has kept pace with the steady clock since an earlier agreement, of this node or a peer.
    [[nodiscard]] std::optional<clock_offset> break_tie(clock_offset own,
                                                        std::optional<clock_offset> earlier) const {
        for (const vote& v : votes_)
            if (!earlier.has_value()) earlier = v.agreed;
        for (const clock_offset time : candidates(own))
            if (earlier.has_value() && clocks_agree(time, *earlier)) return time;
        return std::nullopt;
    }

private:
    /// Returns the times that this node and its peers use, or none if no peer has told one.
    [[nodiscard]] std::vector<clock_offset> candidates(clock_offset own) const {
        if (votes_.empty()) return {};
        std::vector<clock_offset> times{own};
        for (const vote& v : votes_) times.push_back(v.agreed.value_or(v.wall));
        return times;
    }

    /// Three wall clocks, or all of a smaller ring, overrule earlier agreements. Otherwise a cluster could never follow
    /// a correction of all its clocks.
    [[nodiscard]] bool do_walls_agree(clock_offset own, std::size_t peers) const {
        const auto agreeing = static_cast<std::size_t>(std::ranges::count_if(
            votes_, [own](const vote& v) { return clocks_agree(own, v.wall); }));
        return agreeing > 0 && agreeing >= std::min<std::size_t>(peers, 2);
    }

    std::vector<vote> votes_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
