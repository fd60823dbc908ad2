// SPDX-License-Identifier: BSL-1.0
#pragma once

// What one node knows of its cluster while the network may be split: the members, whether this side reaches them, and
// which members of one side do not reach each other. The view only points to memory of the caller.
//
//   const membership::cluster_member members[] = {{"a"}, {"b"}, {.name = "c", .is_reachable = false}};
//   const membership::cluster_view view{.members = members};
//
// split_brain.hpp decides from a view. split_brain_resolver.hpp builds views that are safe to decide from.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The stage of a member on its way through the cluster. It only moves forward.
enum class member_status : std::uint8_t {
    joining,  ///< known, but not yet a full member
    weakly_up,  ///< works already, but was admitted while some members were unreachable; counts as joining
    up,         ///< a full member
    leaving,  ///< wants to leave, but still counts
    exiting,  ///< will be removed soon; does not count any more
    down,     ///< removed by a decision; does not count any more
};

[[nodiscard]] constexpr const char* describe(member_status s) noexcept {
    switch (s) {
        case member_status::joining: return "joining";
        case member_status::weakly_up: return "weakly up";
        case member_status::up: return "up";
        case member_status::leaving: return "leaving";
        case member_status::exiting: return "exiting";
        case member_status::down: return "down";
    }
    return "unknown status";
}

/// A member, as one side of a split sees it.
struct cluster_member {
    /// The name or address of the member. All nodes must order the names in the same way: by their bytes.
    std::string_view name;
    member_status status = member_status::up;
    /// Whether news of the member arrives on this side, directly or through other members. The node itself is
    /// reachable.
    bool is_reachable = true;
    /// The position in the order in which members became `up`: the oldest has the smallest number. If two are equal,
    /// the first name is the older one. Set the number when the member becomes `up`, not when it joins.
    std::uint64_t up_number = 0;
    /// A bit for each role. The program chooses their meaning.
    std::uint64_t roles = 0;

    /// Returns whether the member can still be removed: it is neither exiting nor down. Decisions ignore all others.
    [[nodiscard]] constexpr bool is_present() const noexcept {
        return status < member_status::exiting;
    }

    /// Returns whether the member is present, but not yet a full member.
    [[nodiscard]] constexpr bool is_candidate() const noexcept {
        return status < member_status::up;
    }

    /// Returns whether the member has all of these roles. Every member has role 0.
    [[nodiscard]] constexpr bool has_role(std::uint64_t wanted) const noexcept {
        return (roles & wanted) == wanted;
    }

    friend constexpr bool operator==(const cluster_member&, const cluster_member&) = default;
};

/// All members, in any order, and the known broken links.
///
/// Every view has a decision. A name that is there twice counts twice. A link to a place that does not exist, or of a
/// member to itself, is ignored. Thread safety: only concurrent reads are safe. The memory that it points to must outlive it.
struct cluster_view {
    /// A member that does not reach another one, as positions in `members`.
    struct broken_link {
        std::size_t observer = 0;
        std::size_t subject = 0;

        friend constexpr bool operator==(const broken_link&, const broken_link&) = default;
    };

    std::span<const cluster_member> members;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out.
    std::span<const broken_link> broken_links = {};

    /// Returns whether any member is out of reach, whatever its status. So leave removed members out of the view.
    /// Complexity: linear in the members.
    [[nodiscard]] constexpr bool is_split() const noexcept {
        return !std::ranges::all_of(members, &cluster_member::is_reachable);
    }

    /// Returns whether there is nothing to decide: all members are reachable, and no link within this side is broken.
    /// Complexity: linear in members and links.
    [[nodiscard]] constexpr bool is_whole() const noexcept {
        bool is_found = is_split();
        for_each_indirectly_connected([&is_found](const cluster_member&) { is_found = true; });
        return !is_found;
    }

    /// Calls `use(member)` for both ends of each broken link within a side. A member with several such links comes up
    /// several times. Complexity: linear in the links.
    template <class Use>
    constexpr void for_each_indirectly_connected(Use use) const {
        for (const broken_link& link : broken_links) {
            if (link.observer >= members.size() || link.subject >= members.size()) continue;
            const cluster_member& observer = members[link.observer];
            const cluster_member& subject = members[link.subject];
            // A link between the sides is the split itself.
            const bool is_within_a_side = observer.is_reachable == subject.is_reachable;
            if (link.observer == link.subject || !is_within_a_side) continue;
            // A member that is on its way out stops to answer; nobody has to go for that.
            if (!observer.is_present() || !subject.is_present()) continue;
            use(observer);
            use(subject);
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
