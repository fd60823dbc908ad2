// SPDX-License-Identifier: BSL-1.0
#pragma once

// When the network splits a cluster, each side sees the other side fail. If both sides go on, there are two clusters: a
// split brain. A strategy lets each node decide alone, from its own view, which members must go. If both sides have the
// same view, at most one side is left.
//
//   constexpr membership::keep_majority strategy;
//   if (!survives(strategy, view, "a")) shut_down();
//   for (const std::string_view name : resolve(strategy, view).removed) remove(name);
//
// All nodes need the same strategy with the same settings. If the views differ, two sides can survive, and views from
// SWIM do differ. Give the strategy to split_brain_resolver.hpp, unless your nodes agree on their members already.
// Views may differ by one transition of some members. A side stops if such an unseen transition could make it the loser,
// which is stricter than Akka.
//
// Source: the rules of Akka's split brain resolver, from its documentation and SplitBrainResolverSpec.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include <coterie/core/detail/platform.hpp>
#include <coterie/membership/cluster_view.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The side of a split cluster that must go.
enum class decision : std::uint8_t {
    nothing,           ///< nobody must go: the view is whole
    down_unreachable,  ///< the other side must go; this side goes on
    down_reachable,    ///< this side must go: end the process
    down_all,          ///< both sides must go: end the process
    /// members with broken links within their side must go, and one or both sides if the cluster is split too
    down_indirectly_connected,
};

[[nodiscard]] constexpr const char* describe(decision d) noexcept {
    switch (d) {
        case decision::nothing: return "nothing";
        case decision::down_unreachable: return "down the unreachable members";
        case decision::down_reachable: return "down the reachable members";
        case decision::down_all: return "down all members";
        case decision::down_indirectly_connected: return "down the indirectly connected members";
    }
    return "unknown decision";
}

/// A rule that decides which side of a split cluster goes. It ignores broken links within a side; resolve() adds these.
template <class S>
concept split_brain_strategy = requires(const S& strategy, const cluster_view& view) {
    { strategy.decide(view) } noexcept -> std::same_as<decision>;
};

/// Keeps the side with at least `size` full members. For clusters of a fixed size.
///
/// If there are more than 2 * size - 1 members, both sides could have enough. Then all go.
struct static_quorum {
    std::size_t size = 1;
    /// Counts only members with these roles; 0 counts all. All members of the losing side go, whatever their roles.
    std::uint64_t role = 0;

    /// As split_brain_strategy asks. Complexity: linear in members and links.
    [[nodiscard]] constexpr decision decide(const cluster_view& view) const noexcept;
};

/// Keeps the side with more full members. For clusters that grow and shrink.
///
/// Of two equal sides, it keeps the one with the first name. If a change that only the other side has seen could turn
/// the majority, all go.
struct keep_majority {
    /// As static_quorum::role. If nobody has the role, all go.
    std::uint64_t role = 0;

    /// As split_brain_strategy asks. Complexity: linear in the members.
    [[nodiscard]] constexpr decision decide(const cluster_view& view) const noexcept;
};

/// Keeps the side with the oldest full member. For clusters in which the oldest member has a special task.
struct keep_oldest {
    /// Removes the oldest member if it is alone and the other side has two or more. If false, the cluster ends with its
    /// oldest member.
    bool down_if_alone = true;
    /// As static_quorum::role. If nobody has the role, all go.
    std::uint64_t role = 0;

    /// As split_brain_strategy asks. Complexity: linear in the members.
    [[nodiscard]] constexpr decision decide(const cluster_view& view) const noexcept;
};

/// Keeps the side that reaches one named member. The cluster ends with that member.
/// While that member has left, any failure stops the cluster.
struct keep_referee {
    std::string_view referee;
    /// All members go if the referee's side has fewer full members than this.
    std::size_t at_least = 1;

    /// As split_brain_strategy asks. Complexity: linear in the members.
    [[nodiscard]] constexpr decision decide(const cluster_view& view) const noexcept;
};

/// Keeps the side that gets a lease from an outside lock service.
///
/// The service gives the lease to one node at a time. One node of each side asks for it, the smaller side some seconds
/// later, and tells its side the result. Take a time-out for a refusal. The lease must stay taken until the other side
/// has removed its own members.
struct lease_majority {
    /// Whether this side has the lease.
    bool has_lease = false;
    /// As static_quorum::role, but only for asks_at_once().
    std::uint64_t role = 0;

    /// Returns whether this side asks for the lease without a delay. This is the larger side, or the one with the first
    /// name if both are equal, or a side with broken links of its own. Complexity: linear in members and links.
    [[nodiscard]] constexpr bool asks_at_once(const cluster_view& view) const noexcept;

    /// As split_brain_strategy asks. Complexity: linear in members and links.
    [[nodiscard]] constexpr decision decide(const cluster_view& view) const noexcept;
};

/// Removes all members. Use it if the view has not become stable in time.
struct down_everybody {
    /// As split_brain_strategy asks. Complexity: linear in members and links.
    [[nodiscard]] constexpr decision decide(const cluster_view& view) const noexcept;
};

/// The decision on a split, and the members that must go.
struct resolution {
    decision what = decision::nothing;
    /// The names of the members that must go, each once, in order. They point to memory of the view.
    std::vector<std::string_view> removed;

    /// Returns whether that member must go. Complexity: logarithmic.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR bool removes(std::string_view name) const {
        return std::binary_search(removed.begin(), removed.end(), name);
    }

    friend bool operator==(const resolution&, const resolution&) = default;
};

/// Returns which members must go. Members with broken links within their side always go. For the others, the strategy
/// decides as if these links were sound.
///
/// Complexity: linear in members and links, and n log n in the members that go.
template <split_brain_strategy Strategy>
[[nodiscard]] constexpr resolution resolve(const Strategy& strategy, const cluster_view& view);

/// Returns whether the member `self` may go on. A member that is not in the view, exiting or down may not.
///
/// Complexity: linear in members and links; allocates nothing.
template <split_brain_strategy Strategy>
[[nodiscard]] constexpr bool survives(const Strategy& strategy, const cluster_view& view,
                                      std::string_view self) noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

constexpr bool is_named_before(const cluster_member& a, const cluster_member& b) noexcept {
    return a.name < b.name;
}

constexpr bool is_older(const cluster_member& a, const cluster_member& b) noexcept {
    return a.up_number != b.up_number ? a.up_number < b.up_number : a.name < b.name;
}

/// The members that count on both sides, and the first of all in some order.
struct side_counts {
    std::size_t here = 0;
    std::size_t there = 0;
    const cluster_member* first = nullptr;

    [[nodiscard]] constexpr bool has_first_here() const noexcept {
        return first != nullptr && first->is_reachable;
    }
};

/// Counts the present members with the role for which `counts(member)`.
template <class Counts, class Comes>
constexpr side_counts count_sides(const cluster_view& view, std::uint64_t role, Counts counts,
                                  Comes comes_before) noexcept {
    side_counts sides;
    for (const cluster_member& m : view.members) {
        if (!m.is_present() || !m.has_role(role) || !counts(m)) continue;
        (m.is_reachable ? sides.here : sides.there) += 1;
        if (sides.first == nullptr || comes_before(m, *sides.first)) sides.first = &m;
    }
    return sides;
}

constexpr bool is_full(const cluster_member& m) noexcept { return !m.is_candidate(); }

constexpr bool is_up(const cluster_member& m) noexcept { return m.status == member_status::up; }

// The other side may have seen one more step of each member: a candidate is up there, and who was leaving is exiting. A
// side survives only if it would be kept whichever of these steps were taken. The worst case for it: of its own members
// only those that are up count, and of the other side's all that are present.
constexpr bool counts_at_worst(const cluster_member& m) noexcept {
    return !m.is_reachable || is_up(m);
}

constexpr bool has_majority(const side_counts& sides) noexcept {
    return sides.here != sides.there ? sides.here > sides.there : sides.has_first_here();
}

/// Whether this side is kept.
constexpr bool has_oldest(const side_counts& sides, bool down_if_alone) noexcept {
    if (sides.has_first_here()) return !(down_if_alone && sides.here == 1 && sides.there >= 2);
    return down_if_alone && sides.there == 1 && sides.here >= 2;
}

/// Whether this side is kept whichever steps the other side has seen. Who is leaving may be gone there, so that the
/// oldest is the oldest that is up, or anybody before it.
constexpr bool has_oldest_at_worst(const cluster_view& view, std::uint64_t role,
                                   bool down_if_alone) noexcept {
    const cluster_member* const last = count_sides(view, role, is_up, is_older).first;
    if (last == nullptr) return false;
    const auto can_be_oldest = [last](const cluster_member& m) {
        return is_full(m) && !is_older(*last, m);
    };
    const side_counts oldest = count_sides(view, role, can_be_oldest, is_older);
    side_counts sides = count_sides(view, role, counts_at_worst, is_older);
    sides.first = last;
    if (oldest.there == 0) return has_oldest(sides, down_if_alone);
    return down_if_alone && sides.there == 1 && sides.here >= 2;
}

/// What goes once the strategy has decided on the sides, without the indirectly connected.
constexpr bool goes(decision split, const cluster_member& m) noexcept {
    if (!m.is_present()) return false;
    switch (split) {
        case decision::down_unreachable: return !m.is_reachable;
        case decision::down_reachable: return m.is_reachable;
        case decision::down_all: return true;
        default: return false;
    }
}

}  // namespace detail

constexpr decision static_quorum::decide(const cluster_view& view) const noexcept {
    using detail::is_named_before;
    if (view.is_whole()) return decision::nothing;
    const auto seen = detail::count_sides(view, role, detail::is_full, is_named_before);
    if ((seen.here + seen.there) / 2 >= size) return decision::down_all;
    if (!view.is_split()) return decision::nothing;
    if (seen.here < size) return decision::down_reachable;
    const auto worst = detail::count_sides(view, role, detail::counts_at_worst, is_named_before);
    const bool can_both_have_it = worst.here < size && worst.there >= size;
    return can_both_have_it ? decision::down_all : decision::down_unreachable;
}

constexpr decision keep_majority::decide(const cluster_view& view) const noexcept {
    using detail::is_named_before;
    if (!view.is_split()) return decision::nothing;
    const auto seen = detail::count_sides(view, role, detail::is_full, is_named_before);
    if (seen.first == nullptr) return decision::down_all;
    if (!detail::has_majority(seen)) return decision::down_reachable;
    const auto worst = detail::count_sides(view, role, detail::counts_at_worst, is_named_before);
    return detail::has_majority(worst) ? decision::down_unreachable : decision::down_all;
}

constexpr decision keep_oldest::decide(const cluster_view& view) const noexcept {
    if (!view.is_split()) return decision::nothing;
    const auto seen = detail::count_sides(view, role, detail::is_full, detail::is_older);
    if (seen.first == nullptr) return decision::down_all;
    if (!detail::has_oldest(seen, down_if_alone)) return decision::down_reachable;
    return detail::has_oldest_at_worst(view, role, down_if_alone) ? decision::down_unreachable
                                                                  : decision::down_all;
}

constexpr decision keep_referee::decide(const cluster_view& view) const noexcept {
    if (!view.is_split()) return decision::nothing;
    bool is_here = false;
    for (const cluster_member& m : view.members)
        is_here = is_here || (m.name == referee && m.is_present() && m.is_reachable);
    if (!is_here) return decision::down_reachable;
    const auto sides = detail::count_sides(view, 0, detail::is_full, detail::is_named_before);
    return sides.here < at_least ? decision::down_all : decision::down_unreachable;
}

constexpr bool lease_majority::asks_at_once(const cluster_view& view) const noexcept {
    const auto sides = detail::count_sides(view, role, detail::is_full, detail::is_named_before);
    bool is_first = sides.first == nullptr || detail::has_majority(sides);
    view.for_each_indirectly_connected([&is_first](const cluster_member&) { is_first = true; });
    return is_first;
}

constexpr decision lease_majority::decide(const cluster_view& view) const noexcept {
    if (view.is_whole()) return decision::nothing;
    return has_lease ? decision::down_unreachable : decision::down_reachable;
}

constexpr decision down_everybody::decide(const cluster_view& view) const noexcept {
    return view.is_whole() ? decision::nothing : decision::down_all;
}

template <split_brain_strategy Strategy>
constexpr resolution resolve(const Strategy& strategy, const cluster_view& view) {
    const decision split = strategy.decide(view);
    resolution result{.what = split, .removed = {}};
    for (const cluster_member& m : view.members)
        if (detail::goes(split, m)) result.removed.push_back(m.name);
    if (split != decision::down_all) {
        view.for_each_indirectly_connected([&result](const cluster_member& m) {
            result.what = decision::down_indirectly_connected;
            result.removed.push_back(m.name);
        });
    }
    std::sort(result.removed.begin(), result.removed.end());
    result.removed.erase(std::unique(result.removed.begin(), result.removed.end()),
                         result.removed.end());
    return result;
}

template <split_brain_strategy Strategy>
constexpr bool survives(const Strategy& strategy, const cluster_view& view,
                        std::string_view self) noexcept {
    const decision split = strategy.decide(view);
    bool is_member = false;
    bool must_go = false;
    for (const cluster_member& m : view.members) {
        if (m.name != self) continue;
        is_member = is_member || m.is_present();
        must_go = must_go || detail::goes(split, m);
    }
    view.for_each_indirectly_connected(
        [&](const cluster_member& m) { must_go = must_go || m.name == self; });
    return is_member && !must_go;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
