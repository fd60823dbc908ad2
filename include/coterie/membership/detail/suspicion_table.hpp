// SPDX-License-Identifier: BSL-1.0
#pragma once

// The suspected members, their accusers, and the time that each has to object. For the library's own headers.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/membership/detail/deadline_heap.hpp>
#include <coterie/membership/swim_timing.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

/// How long a suspicion lasts. See `suspicion_time`.
struct suspicion_terms {
    std::size_t expected = 0;  // others that must confirm it, for the shortest time
    std::chrono::nanoseconds least{};
    std::chrono::nanoseconds most{};
};

/// The suspicions against some members, one for each. Complexity: logarithmic in their number.
class suspicion_table {
public:
    using place = deadline_heap::row;
    static constexpr std::size_t max_expected = 7;

    /// Begins the suspicion of a member, raised by a process. Returns: its place.
    place begin(std::uint32_t member, std::uint32_t accuser, const suspicion_terms& terms,
                steady_time now) {
        suspicion s{.terms = terms, .begun = now, .member = member};
        s.accusers[0] = accuser;
        all_.push_back(s);
        deadlines_.push(deadline_of(s));
        return static_cast<place>(all_.size() - 1);
    }

    /// Adds another process that suspects the member. A process that has done so before does not count.
    /// Returns: whether others should hear of it.
    bool confirm(place at, std::uint32_t accuser) {
        suspicion& s = all_[at];
        const auto end = s.accusers.begin() + s.count;
        const bool is_known = std::find(s.accusers.begin(), end, accuser) != end;
        if (s.count > s.terms.expected || is_known) return false;
        s.accusers[s.count++] = accuser;
        deadlines_.set(at, deadline_of(s));
        return true;
    }

    /// Returns the last process that has raised or confirmed the suspicion.
    [[nodiscard]] std::uint32_t last_accuser(place at) const {
        return all_[at].accusers[all_[at].count - std::size_t{1}];
    }

    /// Ends a suspicion. Returns: the member whose suspicion has its place now, if there is one.
    std::optional<std::uint32_t> end(place at) {
        deadlines_.erase(at);
        all_[at] = all_.back();
        all_.pop_back();
        if (at == all_.size()) return std::nullopt;
        return all_[at].member;
    }

    /// Returns when the first suspicion is due.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept {
        if (all_.empty()) return std::nullopt;
        return deadlines_.due(deadlines_.first());
    }
    /// Returns the member that must object first. Requires: there is one.
    [[nodiscard]] std::uint32_t first() const noexcept { return all_[deadlines_.first()].member; }

private:
    struct suspicion {
        suspicion_terms terms;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        steady_time begun{};
        std::uint32_t member = 0;
        std::array<std::uint32_t, max_expected + 1> accusers{};
        std::uint8_t count = 1;
    };

    [[nodiscard]] static steady_time deadline_of(const suspicion& s) {
        return saturating_add(s.begun, suspicion_time(s.count - std::size_t{1}, s.terms.expected,
                                                      s.terms.least, s.terms.most));
    }

    std::vector<suspicion> all_;
    deadline_heap deadlines_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
