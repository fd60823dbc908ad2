// SPDX-License-Identifier: BSL-1.0
#pragma once

// When to decide on a split. After the network has failed, a view changes for some seconds, but both sides must decide
// from the same view. So wait until the view has been quiet. If it never is, remove everybody, because sides that guess
// may both survive.
//
//   membership::stable_after waiting;             // 20 s of quiet, or 35 s in all
//   waiting.changed(view, now);                   // at each change of the view
//   switch (waiting.take(now)) {                  // at waiting.next_deadline()
//       case membership::split_step::decide:   return resolve(strategy, view);
//       case membership::split_step::down_all: return resolve(membership::down_everybody{}, view);
//       case membership::split_step::wait:     break;
//   }
//
// Source: Akka's documentation of its split brain resolver, "Stable after" and "Down all when unstable".

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/membership/cluster_view.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// How long a view must be quiet, and how long it may change. All nodes need the same limits.
struct stability_limits {
    /// The time without a change that a decision needs. It must be longer than news needs to reach every member. Akka
    /// recommends 7 s for 5 members, 10 s for 10, 20 s for 100, 30 s for 1000.
    std::chrono::nanoseconds quiet_for = std::chrono::seconds(20);
    /// How long changes may go on after the first one. The decision comes at most `quiet_for` later. Do not make it
    /// longer than `quiet_for`: this side could still run when the other one has replaced it. It may be `no_limit`.
    std::chrono::nanoseconds unstable_for = std::chrono::seconds(15);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(quiet_for);
        COTERIE_DETAIL_REFUSE_OVERFLOW(unstable_for);
        return nullptr;
    }

    friend constexpr bool operator==(const stability_limits&, const stability_limits&) = default;
};

/// What a node must do now about a split.
enum class split_step : std::uint8_t {
    wait,      ///< nothing: the view is whole, not yet quiet, or decided on
    decide,    ///< ask the strategy: the view has been quiet for long enough
    down_all,  ///< remove everybody: the view has changed for too long
};

[[nodiscard]] constexpr const char* describe(split_step s) noexcept {
    switch (s) {
        case split_step::wait: return "wait";
        case split_step::decide: return "decide";
        case split_step::down_all: return "down all members";
    }
    return "unknown step";
}

/// Tells when a decision on a split is due. Tell it of each change of the view.
///
/// A time before an earlier one counts as the earlier one. Complexity: constant, except for cluster_view::is_whole().
/// Thread safety: none.
class stable_after {
public:
    constexpr explicit stable_after(const stability_limits& limits = {}) noexcept
        : limits_(coterie::detail::checked(limits)) {}

    /// Takes note of a change of the view: a member became reachable or unreachable, or has another status. A whole
    /// view ends the wait. Do not report members that join during a split: they do not count, and would delay the
    /// decision.
    constexpr void changed(const cluster_view& view, steady_time now) noexcept {
        if (view.is_whole()) {
            is_waiting_ = false;
            return;
        }
        if (!is_waiting_) first_change_ = last_change_ = now;
        is_waiting_ = true;
        last_change_ = std::max(last_change_, now);
    }

    /// Returns when to call take(). It is empty if there is nothing to decide.
    [[nodiscard]] constexpr std::optional<steady_time> next_deadline() const noexcept {
        if (!is_waiting_) return std::nullopt;
        return saturating_add(is_unstable() ? last_allowed_change() : last_change_,
                              limits_.quiet_for);
    }

    /// Returns what to do at `now`. It returns `decide` or `down_all` once, and then waits for the next change.
    [[nodiscard]] constexpr split_step take(steady_time now) noexcept {
        const auto deadline = next_deadline();
        if (!deadline || now < *deadline) return split_step::wait;
        const split_step due = is_unstable() ? split_step::down_all : split_step::decide;
        is_waiting_ = false;
        return due;
    }

private:
    [[nodiscard]] constexpr steady_time last_allowed_change() const noexcept {
        return saturating_add(first_change_, limits_.unstable_for);
    }
    [[nodiscard]] constexpr bool is_unstable() const noexcept {
        return last_change_ > last_allowed_change();
    }

    stability_limits limits_;
    bool is_waiting_ = false;
    steady_time first_change_;  // since it waits
    steady_time last_change_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
