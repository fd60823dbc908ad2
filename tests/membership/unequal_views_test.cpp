// SPDX-License-Identifier: BSL-1.0

// What can happen where the two sides of a split know different things.

#include <coterie/membership/split_brain.hpp>

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "membership/two_sides.hpp"
#include "membership/written_view.hpp"
#include "support/catch.hpp"

using namespace coterie::membership;
using coterie::test::for_each_split;
using coterie::test::is_kept;
using coterie::test::role3;
using coterie::test::sight;
using coterie::test::two_sides;
using coterie::test::written_view;

namespace {

using enum member_status;

template <class First, class Second>
std::string_view left_of(const First& first, std::string_view first_view, const Second& second,
                         std::string_view second_view) {
    const auto is_left = [](const auto& strategy, std::string_view members) {
        const written_view seen(members);
        for (const cluster_member& m : seen.view().members)
            if (m.is_reachable && survives(strategy, seen.view(), m.name)) return true;
        return false;
    };
    const bool has_first = is_left(first, first_view);
    const bool has_second = is_left(second, second_view);
    if (has_first && has_second) return "both";
    return has_first ? "first" : has_second ? "second" : "none";
}

template <class Strategy>
std::string_view left_of(const Strategy& strategy, std::string_view first_view,
                         std::string_view second_view) {
    return left_of(strategy, first_view, strategy, second_view);
}

/// What both sides see, and which is left by each strategy. The first side has the lease; E is the referee, and the
/// oldest.
struct row {
    std::string_view first;
    std::string_view second;
    std::string_view quorum_of_3;
    std::string_view majority;
    std::string_view oldest;
    std::string_view referee;
    std::string_view lease;
};

constexpr row rows[] = {
    // Nothing differs. F and G could be up on the second side, so that it would have the majority.
    {"B C E | A Fj Gj", "A Fj Gj | B C E", "first", "none", "first", "first", "first"},
    // F and G are up, and the second side has not seen it.
    {"A F G | B C E", "B C E | A Fj Gj", "second", "first", "second", "second", "first"},
    // E is exiting, and the second side has not seen it.
    {"A B | C Ex", "C El | A B", "none", "first", "first", "second", "first"},
    // A and B have joined and are up; the second side knows nothing of them.
    {"A B E | C D", "C D | E", "first", "both", "both", "first", "first"},
    // The first side has removed D and E by hand; the second side has not seen it.
    {"A B | C", "C D E | A B", "second", "both", "both", "second", "first"},
    // The second side knows nobody of the first one: it sees no split.
    {"A B E | C D", "C D", "both", "both", "both", "both", "both"},
    // Both sides reach E, and no broken links are known.
    {"A B E | C D", "C D E | A B", "both", "both", "both", "both", "first"},
};

bool is_any(const two_sides&) { return true; }

bool is_seen_by_both(const two_sides& split) {
    return split.first.view().is_split() && split.second.view().is_split();
}

/// Whether both sides can survive with a strategy where each member is one of the sights.
template <class MakeStrategy>
bool can_leave_both(std::size_t most, const auto& sights, MakeStrategy make,
                    bool (*is_tried)(const two_sides&) = is_any) {
    std::string found;
    for (std::size_t size = 2; size <= most; ++size) {
        for_each_split(size, sights, [&](const two_sides& split) {
            const auto strategy = make(size);
            if (found.empty() && is_tried(split) && is_kept(strategy, split.first) &&
                is_kept(strategy, split.second))
                found = split.text();
        });
    }
    if (!found.empty()) UNSCOPED_INFO(found);
    return !found.empty();
}

}  // namespace

TEST_CASE("the rows of unequal views") {
    for (const row& r : rows) {
        INFO("first " << r.first << ", second " << r.second);
        CHECK(left_of(static_quorum{.size = 3}, r.first, r.second) == r.quorum_of_3);
        CHECK(left_of(keep_majority{}, r.first, r.second) == r.majority);
        CHECK(left_of(keep_oldest{}, r.first, r.second) == r.oldest);
        CHECK(left_of(keep_referee{.referee = "E"}, r.first, r.second) == r.referee);
        CHECK(left_of(lease_majority{.has_lease = true}, r.first, lease_majority{}, r.second) ==
              r.lease);
    }
}

TEST_CASE("sides with different settings can both survive") {
    constexpr std::string_view first = "A B | C D E";
    constexpr std::string_view second = "C D E | A B";
    CHECK(left_of(keep_majority{.role = role3}, first, keep_majority{}, second) == "both");
    CHECK(left_of(static_quorum{.size = 2, .role = role3}, first, static_quorum{.size = 3},
                  second) == "both");
    CHECK(left_of(keep_oldest{.role = role3}, first, keep_oldest{}, second) == "both");
    CHECK(left_of(keep_referee{.referee = "A"}, first, keep_referee{.referee = "E"}, second) ==
          "both");
}

TEST_CASE("a member that is the oldest only once it is up lets both sides survive") {
    // A got its number when it joined, before B became up. The second side has not seen it up.
    const cluster_member first[] = {{.name = "A", .up_number = 1},
                                    {.name = "B", .is_reachable = false, .up_number = 2}};
    const cluster_member second[] = {
        {.name = "A", .status = joining, .is_reachable = false, .up_number = 1},
        {.name = "B", .up_number = 2}};
    CHECK(survives(keep_oldest{}, {.members = first}, "A"));
    CHECK(survives(keep_oldest{}, {.members = second}, "B"));
}

// One side has seen the last step of any number of members, and the other one has not.
TEST_CASE("views that are one step apart never leave two sides") {
    const std::array sights{sight::same(joining),    sight::same(up),
                            sight::same(leaving),    sight{joining, std::nullopt},
                            sight{up, joining},      sight{leaving, up},
                            sight{exiting, leaving}, sight{std::nullopt, exiting}};
    for (const std::size_t quorum : {1U, 2U, 3U})
        CHECK_FALSE(can_leave_both(
            4, sights, [quorum](std::size_t) { return static_quorum{.size = quorum}; }));
    CHECK_FALSE(can_leave_both(5, sights, [](std::size_t) { return keep_majority{}; }));
    CHECK_FALSE(can_leave_both(5, sights, [](std::size_t) { return keep_oldest{}; }));
    CHECK_FALSE(
        can_leave_both(5, sights, [](std::size_t) { return keep_oldest{.down_if_alone = false}; }));
    CHECK_FALSE(
        can_leave_both(5, sights, [](std::size_t) { return keep_referee{.referee = "a"}; }));
}

// Two steps, or more, were seen by one side alone. Where a side sees no split, it decides nothing: a row of the table.
TEST_CASE("views that are further apart leave two sides with some strategies") {
    const std::array joined_and_up{sight::same(joining), sight::same(up), sight::same(leaving),
                                   sight{up, std::nullopt}};
    const std::array removed{sight::same(joining), sight::same(up), sight::same(leaving),
                             sight{std::nullopt, up}, sight{down, up}};
    const auto check = [](const auto& sights) {
        const auto can = [&sights](auto make) {
            return can_leave_both(4, sights, make, is_seen_by_both);
        };
        CHECK(can([](std::size_t) { return keep_majority{}; }));
        CHECK(can([](std::size_t) { return keep_oldest{}; }));
        // The sides have no member in common, and too few together for two quorums.
        CHECK_FALSE(can([](std::size_t size) { return static_quorum{.size = size / 2 + 1}; }));
        CHECK_FALSE(can([](std::size_t) { return keep_referee{.referee = "a"}; }));
    };
    check(joined_and_up);
    check(removed);
}
