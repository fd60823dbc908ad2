// SPDX-License-Identifier: BSL-1.0
#include <coterie/membership/split_brain.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "membership/two_sides.hpp"
#include "membership/written_view.hpp"
#include "support/catch.hpp"

using namespace coterie::membership;
using coterie::test::for_each_split;
using coterie::test::is_kept;
using coterie::test::joined;
using coterie::test::sight;
using coterie::test::two_sides;
using coterie::test::written_view;

namespace {

constexpr cluster_member three[] = {{"a"}, {"b"}, {.name = "c", .is_reachable = false}};
constexpr cluster_view one_is_away{.members = three};
static_assert(keep_majority{}.decide(one_is_away) == decision::down_unreachable);
static_assert(survives(keep_majority{}, one_is_away, "a"));
static_assert(!survives(keep_majority{}, one_is_away, "c"));
static_assert(resolve(keep_majority{}, one_is_away).removes("c"));

/// Counts the splits that a strategy was tried on, and remembers the first that both sides survive.
class trial {
public:
    template <class Strategy>
    void add(const two_sides& split, const Strategy& first, const Strategy& second) {
        ++tried_;
        if (failure_.empty() && is_kept(first, split.first) && is_kept(second, split.second))
            failure_ = split.text();
    }

    template <class Strategy>
    void add(const two_sides& split, const Strategy& both) {
        add(split, both, both);
    }

    void add_lease(const two_sides& split, std::uint64_t role) {
        const lease_majority refused{.role = role};
        const lease_majority granted{.has_lease = true, .role = role};
        add(split, refused, refused);
        add(split, granted, refused);
        add(split, refused, granted);
    }

    void check(std::size_t at_least) const {
        CHECK(failure_ == "");
        CHECK(tried_ >= at_least);
    }

private:
    std::string failure_;
    std::size_t tried_ = 0;
};

void try_all_strategies(trial& t, const two_sides& split, std::size_t size, std::uint64_t role) {
    for (std::size_t quorum = 0; quorum <= size + 1; ++quorum)
        t.add(split, static_quorum{.size = quorum, .role = role});
    t.add(split, keep_majority{.role = role});
    t.add(split, keep_oldest{.down_if_alone = true, .role = role});
    t.add(split, keep_oldest{.down_if_alone = false, .role = role});
    t.add_lease(split, role);
    // Names mean nothing to it, but that of the referee.
    for (std::size_t least = 0; least <= size; ++least)
        t.add(split, keep_referee{.referee = "a", .at_least = least});
}

}  // namespace

// Everything, without any symmetry: each status, and members with and without the role.
TEST_CASE("equal views never leave two sides: up to 4 members, all statuses and roles", "[slow]") {
    std::vector<sight> sights;
    for (int status = 0; status <= static_cast<int>(member_status::down); ++status)
        for (const std::uint64_t roles : {0U, 1U})
            sights.push_back(sight::same(static_cast<member_status>(status), roles));
    trial t;
    for (std::size_t size = 2; size <= 4; ++size)
        for_each_split(size, sights,
                       [&](const two_sides& split) { try_all_strategies(t, split, size, 1); });
    t.check(4'000'000);
}

// What stands for what: weakly up is the same as joining. A member without the role, exiting or down is in no count, so
// that it only matters where its side has nobody else.
TEST_CASE("equal views never leave two sides: up to 7 members", "[slow]") {
    const std::array sights{
        sight::same(member_status::joining, 1), sight::same(member_status::up, 1),
        sight::same(member_status::leaving, 1), sight::same(member_status::up, 0)};
    const auto stands_for_others = [](const two_sides& split) {
        std::array<std::size_t, 2> without_role{};
        std::array<std::size_t, 2> members{};
        for (const cluster_member& m : split.first.members()) {
            const std::size_t side = m.is_reachable ? 0 : 1;
            members[side] += 1;
            without_role[side] += m.roles == 0 ? 1 : 0;
        }
        return (without_role[0] == 0 || members[0] == 1) &&
               (without_role[1] == 0 || members[1] == 1);
    };
    trial t;
    for (std::size_t size = 2; size <= 7; ++size) {
        for_each_split(size, sights, [&](const two_sides& split) {
            if (stands_for_others(split)) try_all_strategies(t, split, size, 1);
        });
    }
    t.check(5'000'000);
}

TEST_CASE("where all members are up, one side is left") {
    const std::array sights{sight::same(member_status::up)};
    for (std::size_t size = 2; size <= 7; ++size) {
        for_each_split(size, sights, [&](const two_sides& split) {
            const auto is_one_left = [&split](const auto& first, const auto& second) {
                return is_kept(first, split.first) != is_kept(second, split.second);
            };
            const auto leaves_one = [&](const auto& s) { return is_one_left(s, s); };
            const bool all = leaves_one(keep_majority{}) && leaves_one(keep_oldest{}) &&
                             leaves_one(keep_oldest{.down_if_alone = false}) &&
                             leaves_one(keep_referee{.referee = "b"}) &&
                             (size % 2 == 0 || leaves_one(static_quorum{.size = size / 2 + 1})) &&
                             is_one_left(lease_majority{}, lease_majority{.has_lease = true});
            if (!all) FAIL(split.text());
        });
    }
}

TEST_CASE("a split into three sides leaves one at most") {
    constexpr std::size_t size = 5;
    constexpr std::array statuses{member_status::joining, member_status::up,
                                  member_status::leaving};
    constexpr std::string_view names = "abcde";
    std::string failure;
    for (std::size_t way = 0; way < 9 * 9 * 9 * 9 * 9; ++way) {
        std::array<coterie::test::known_members, 3> sides;
        std::size_t rest = way;
        for (std::size_t i = 0; i < size; ++i, rest /= 9)
            for (std::size_t side = 0; side < 3; ++side)
                sides[side].add(names.substr(i, 1), statuses[rest / 3 % 3], rest % 3 == side, i, 0);
        const auto check = [&](const auto& strategy) {
            int kept = 0;
            for (const auto& side : sides) kept += is_kept(strategy, side) ? 1 : 0;
            if (kept > 1) failure = two_sides{sides[0], sides[1]}.text();
        };
        check(static_quorum{.size = 2});
        check(static_quorum{.size = 3});
        check(keep_majority{});
        check(keep_oldest{});
        check(keep_oldest{.down_if_alone = false});
        check(keep_referee{.referee = "a"});
    }
    CHECK(failure == "");
}

// Each set of links between 4 members, in each split.
TEST_CASE("broken links never leave two sides, and never a member at their ends", "[slow]") {
    const std::array sights{sight::same(member_status::joining), sight::same(member_status::up),
                            sight::same(member_status::leaving)};
    std::vector<cluster_view::broken_link> all_links;
    for (std::size_t i = 0; i < 4; ++i)
        for (std::size_t j = 0; j < i; ++j) all_links.push_back({i, j});

    std::string failure;
    const auto check = [&](const two_sides& split,
                           const std::vector<cluster_view::broken_link>& links, const auto& first,
                           const auto& second) {
        const cluster_view views[] = {{split.first.members(), links},
                                      {split.second.members(), links}};
        const resolution found[] = {resolve(first, views[0]), resolve(second, views[1])};
        std::array<std::size_t, 2> left{};
        for (std::size_t side = 0; side < 2; ++side) {
            for (const cluster_member& m : views[side].members) {
                if (!m.is_reachable) continue;
                const bool stays = !found[side].removes(m.name);
                left[side] += stays ? 1 : 0;
                const bool says_so = side == 0 ? survives(first, views[0], m.name)
                                               : survives(second, views[1], m.name);
                if (stays != says_so) failure = "survives() differs: " + split.text();
            }
            for (const cluster_view::broken_link& link : links) {
                const cluster_member& a = views[side].members[link.observer];
                const cluster_member& b = views[side].members[link.subject];
                if (a.is_reachable == b.is_reachable && !found[side].removes(a.name))
                    failure = "an end is left: " + split.text();
            }
        }
        if (left[0] != 0 && left[1] != 0) failure = "two sides: " + split.text();
    };
    for_each_split(4, sights, [&](const two_sides& split) {
        for (unsigned chosen = 0; chosen < 1U << all_links.size(); ++chosen) {
            std::vector<cluster_view::broken_link> links;
            for (std::size_t i = 0; i < all_links.size(); ++i)
                if ((chosen >> i & 1) != 0) links.push_back(all_links[i]);
            const auto check_both = [&](const auto& s) { check(split, links, s, s); };
            check_both(static_quorum{.size = 2});
            check_both(keep_majority{});
            check_both(keep_oldest{});
            check_both(keep_referee{.referee = "a"});
            check(split, links, lease_majority{.has_lease = true}, lease_majority{});
        }
    });
    CHECK(failure == "");
}

TEST_CASE("two members that do not reach each other go, and the one that both reach stays") {
    const written_view seen("A B C", "AB");
    const resolution r = resolve(keep_majority{}, seen.view());
    CHECK(r.what == decision::down_indirectly_connected);
    CHECK(joined(r.removed) == "A B");
    CHECK(survives(keep_majority{}, seen.view(), "C"));
    CHECK_FALSE(survives(keep_majority{}, seen.view(), "A"));
    // Who is on its way out stops to answer: nobody goes for that.
    CHECK(resolve(keep_majority{}, written_view("A B Cx", "AC BC").view()) == resolution{});
}

TEST_CASE("a broken link between the sides is the split itself") {
    CHECK(joined(resolve(keep_majority{}, written_view("A B C | D", "AD DB").view()).removed) ==
          "D");
}

TEST_CASE("a member that is out of reach and exiting is a split until it is removed") {
    CHECK(joined(resolve(keep_majority{}, written_view("Aj | Bx").view()).removed) == "A");
    CHECK(joined(resolve(keep_majority{}, written_view("A | Bx").view()).removed) == "");
}

TEST_CASE("a decision says what it is") {
    const auto decided = [](const auto& strategy, std::string_view members) {
        return resolve(strategy, written_view(members).view()).what;
    };
    CHECK(decided(keep_majority{}, "A B C") == decision::nothing);
    CHECK(decided(keep_majority{}, "A B | C") == decision::down_unreachable);
    CHECK(decided(keep_majority{}, "A | B C") == decision::down_reachable);
    CHECK(decided(keep_majority{}, "C Dl | B") == decision::down_all);
    CHECK(describe(decision::down_all) == std::string_view("down all members"));
}

TEST_CASE("every view has a decision") {
    const auto check_all = [](const cluster_view& view, const auto& expected) {
        CHECK(joined(resolve(static_quorum{.size = 2}, view).removed) == expected);
        CHECK(joined(resolve(keep_majority{}, view).removed) == expected);
        CHECK(joined(resolve(keep_oldest{}, view).removed) == expected);
        CHECK(joined(resolve(keep_referee{.referee = "a"}, view).removed) == expected);
        CHECK(joined(resolve(lease_majority{.has_lease = true}, view).removed) == expected);
    };
    SECTION("no members") {
        check_all({}, "");
        CHECK_FALSE(survives(keep_majority{}, {}, "a"));
    }
    SECTION("the node itself is missing, exiting or down") {
        check_all(one_is_away, "c");
        CHECK_FALSE(survives(keep_majority{}, one_is_away, "d"));
        CHECK_FALSE(survives(keep_majority{}, written_view("A B Cx Dd").view(), "C"));
        CHECK_FALSE(survives(keep_majority{}, written_view("A B Cx Dd").view(), "D"));
        CHECK(survives(keep_majority{}, written_view("A B Cx Dd").view(), "A"));
    }
    SECTION("a name that is there twice counts twice, and is removed once") {
        const cluster_member twice[] = {{"a"},
                                        {"b"},
                                        {"b"},
                                        {.name = "c", .is_reachable = false},
                                        {.name = "c", .is_reachable = false}};
        const cluster_view view{.members = twice};
        CHECK(joined(resolve(keep_majority{}, view).removed) == "c");
        CHECK(joined(resolve(static_quorum{.size = 3}, view).removed) == "c");
        CHECK(joined(resolve(static_quorum{.size = 2}, view).removed) == "a b c");
    }
    SECTION("links that lead nowhere") {
        const cluster_view::broken_link links[] = {
            {0, 3}, {7, 0}, {1, 1}, {~std::size_t{0}, ~std::size_t{0}}};
        check_all({.members = three, .broken_links = links}, "c");
    }
    SECTION("sizes that make no sense") {
        CHECK(static_quorum{.size = 0}.decide(one_is_away) == decision::down_all);
        CHECK(static_quorum{.size = ~std::size_t{0}}.decide(one_is_away) ==
              decision::down_reachable);
    }
}
