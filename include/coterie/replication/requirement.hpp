// SPDX-License-Identifier: BSL-1.0
#pragma once

// How many replicas must answer, and where. It expresses R, W, PR, PW, DW and consistency levels for one request, as a
// rule for quorum::tally.

#include <array>
#include <cstddef>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The number of answers that a request needs from each set of nodes.
///
/// A regular type. Complexity: linear in the sets; it does not allocate.
class requirement {
public:
    /// The most sets: two rings with up to 8 data centres each, and what is asked of all and of primaries.
    static constexpr std::size_t max_parts = 20;

    /// Asks for `needed` answers of the nodes in `among`. Requires: there is room.
    constexpr void add(quorum::node_set among, unsigned needed) {
        if (needed == 0) return;
        COTERIE_ASSERT(size_ < max_parts);
        parts_[size_++] = {among, needed};
    }
    /// Removes all requirements.
    constexpr void clear() noexcept { size_ = 0; }

    /// As quorum::quorum_rule asks.
    [[nodiscard]] constexpr bool is_quorum(quorum::node_set s) const noexcept {
        for (std::size_t i = 0; i < size_; ++i)
            if ((s & parts_[i].among).size() < parts_[i].needed) return false;
        return true;
    }
    /// Returns whether a node brings a set nearer to a quorum.
    [[nodiscard]] constexpr bool is_wanted(quorum::node_set s, unsigned node) const noexcept {
        for (std::size_t i = 0; i < size_; ++i)
            if (parts_[i].among.contains(node) && (s & parts_[i].among).size() < parts_[i].needed)
                return true;
        return false;
    }
    /// Returns how many answers are needed and how many have come, for the set of nodes where most are missing.
    [[nodiscard]] constexpr std::pair<unsigned, unsigned> missing(
        quorum::node_set s) const noexcept {
        std::pair<unsigned, unsigned> worst{0, 0};
        for (std::size_t i = 0; i < size_; ++i) {
            const std::pair now{parts_[i].needed, (s & parts_[i].among).size()};
            const auto lack = [](const auto& p) {
                return p.first > p.second ? p.first - p.second : 0;
            };
            if (i == 0 || lack(now) > lack(worst)) worst = now;
        }
        return worst;
    }
    /// Returns the requirement of a set that meets every quorum.
    [[nodiscard]] constexpr requirement meeting_all() const {
        requirement dual;
        for (std::size_t i = 0; i < size_; ++i)
            dual.add(parts_[i].among, parts_[i].among.size() + 1 - parts_[i].needed);
        return dual;
    }
    /// Returns this requirement, but with more than half of each set where it asks for less.
    [[nodiscard]] constexpr requirement with_majorities() const {
        requirement raised = *this;
        for (std::size_t i = 0; i < size_; ++i)
            if (const unsigned half = parts_[i].among.size() / 2; parts_[i].needed <= half)
                raised.parts_[i].needed = half + 1;
        return raised;
    }
    [[nodiscard]] constexpr bool empty() const noexcept { return size_ == 0; }

    friend constexpr bool operator==(const requirement& a, const requirement& b) noexcept {
        if (a.size_ != b.size_) return false;
        for (std::size_t i = 0; i < a.size_; ++i)
            if (!(a.parts_[i] == b.parts_[i])) return false;
        return true;
    }

private:
    struct part {
        quorum::node_set among;
        unsigned needed = 0;

        friend constexpr bool operator==(const part&, const part&) noexcept = default;
    };

    std::array<part, max_parts> parts_{};
    std::size_t size_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
