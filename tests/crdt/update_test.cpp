// SPDX-License-Identifier: BSL-1.0

// The functions that users pass to `update`, as they write them, and a restart from an old file.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "crdt/replica_pair.hpp"
#include "support/catch.hpp"

using namespace coterie;
using coterie::crdt::crdt_errc;

namespace {

using tags = crdt::or_set<std::string>;
using tags_by_page = crdt::or_map<std::string, tags>;
using counts = crdt::or_map<std::string, crdt::pn_counter<>>;

constexpr causality::replica_id here{.id = 1, .incarnation = 1}, there{.id = 2, .incarnation = 1};

/// A CRDT of a user, in which one replica counts. It should declare that it is not removable.
struct own_count {
    int count = 0;
    bool is_read = false;

    void merge(const own_count& other) {
        count = std::max(count, other.count);
        is_read = is_read || other.is_read;
    }
    [[nodiscard]] own_count delta_since(const own_count& /*other*/) const { return *this; }
    friend bool operator<=(const own_count& a, const own_count& b) {
        return a.count <= b.count && (!a.is_read || b.is_read);
    }
    friend bool operator==(const own_count&, const own_count&) = default;
};

tags_by_page two_pages(const causality::replica_id& r = here) {
    tags_by_page m;
    for (const char* page : {"home", "news"})
        REQUIRE(m.update(r, page, [&](tags& t) { return t.add(r, page); }).has_value());
    return m;
}

tags page_of(const tags_by_page& m, const std::string& page) {
    return m.find(page).value_or(tags());
}

std::string listed(const tags_by_page& m) {
    std::string text;
    for (const std::string& page : m.keys()) {
        text += page + ":";
        for (const std::string& tag : page_of(m, page)) text += " " + tag;
        text += ";";
    }
    return text;
}

/// Updates the page "home". Returns: the map afterwards, or the error.
template <class F>
std::string after_update(tags_by_page& m, F f) {
    tags_by_page peer = m;
    const auto delta = m.update(here, "home", f);
    if (delta.has_value()) peer.merge(*delta);
    CHECK(peer == m);
    return delta.has_value() ? listed(m) : describe(delta.error());
}

/// A type of a user, made of two of the library.
struct article {
    crdt::g_set<int> readers;
    crdt::pn_counter<> votes;

    void merge(const article& other) {
        readers.merge(other.readers);
        votes.merge(other.votes);
    }
    [[nodiscard]] article delta_since(const article& other) const {
        return {readers.delta_since(other.readers), votes.delta_since(other.votes)};
    }
    friend bool operator<=(const article& a, const article& b) {
        return a.readers <= b.readers && a.votes <= b.votes;
    }
    friend bool operator==(const article&, const article&) = default;
};

}  // namespace

TEST_CASE("an update of a key keeps the other keys, whatever its function returns") {
    tags_by_page m = two_pages();
    CHECK(after_update(m, [](tags& t) { return t; }) == "home: home;news: news;");
    CHECK(after_update(m, [](tags& t) { REQUIRE(t.add(here, "a").has_value()); }) ==
          "home: home a;news: news;");
    CHECK(after_update(m, [](tags& t) { return t.remove(here, "a").empty(); }) ==
          "home: home;news: news;");
    tags copy = page_of(m, "home");
    REQUIRE(copy.add(here, "b").has_value());
    copy.remove(here, "home");
    SECTION("a changed copy is merged back") {
        CHECK(after_update(m, [&](tags& t) { t.merge(copy); }) == "home: b;news: news;");
    }
    SECTION("a changed copy is assigned") {
        CHECK(after_update(m, [&](tags& t) { t = copy; }) == "home: b;news: news;");
    }
    SECTION("an addition is removed again in a copy, and its delta is returned") {
        CHECK(after_update(m, [](tags& t) {
                  auto added = t.add(here, "c");
                  tags without = t;
                  without.remove(here, "c");
                  t = without;
                  return added;
              }) == "home: home;news: news;");
    }
    SECTION("an error is returned as an optional") {
        CHECK(after_update(m, [](tags&) { return std::optional(crdt_errc::dots_exhausted); }) ==
              describe(crdt_errc::dots_exhausted));
    }
    SECTION("a changed copy is returned") {
        CHECK(after_update(m, [&](tags&) { return copy; }) == "home: b;news: news;");
    }
}

TEST_CASE("an update is rolled back if its function returns an error code") {
    tags_by_page m = two_pages();
    const auto add_and_return = [&m](auto code) {
        return m.update(here, "home", [code](tags& t) {
            REQUIRE(t.add(here, "new").has_value());
            return code;
        });
    };
    for (const auto& failed : {add_and_return(std::make_error_code(std::errc::io_error)),
                               add_and_return(std::errc::io_error)})
        CHECK((!failed.has_value() && failed.error() == crdt_errc::function_failed));
    CHECK(listed(m) == "home: home;news: news;");
    CHECK(add_and_return(std::error_code()).has_value());
    CHECK(listed(m) == "home: home new;news: news;");
}

// The next five cases pin documented limits.
TEST_CASE("an update succeeds if its function discards an error") {
    crdt::or_map<int, crdt::bounded_counter<>> seats;
    const auto sell = [](crdt::bounded_counter<>& left) { return left.decrement(here); };
    CHECK_FALSE(seats.update(here, 1, sell).has_value());
    // NOLINTNEXTLINE(bugprone-unused-return-value): the fault under test
    CHECK(seats.update(here, 1, [&](crdt::bounded_counter<>& left) { (void)sell(left); })
              .has_value());
}

TEST_CASE("copies of the values of two keys remove each other's elements in a merge") {
    const tags_by_page m = two_pages();
    tags both = page_of(m, "home");
    both.merge(page_of(m, "news"));
    CHECK(both.empty());
    CHECK(listed(m) == "home: home;news: news;");
}

TEST_CASE("a write under an earlier timestamp is lost, although it comes later") {
    crdt::lww_register<std::string, int> name;
    name.assign_at(there, 10, "ahead");
    name.assign_at(here, 9, "later");
    CHECK(*name.get_if() == "ahead");
}

TEST_CASE("a count of a user's own type that restarts after a remove is hidden by an older one") {
    crdt::or_map<int, own_count> m;
    const auto count = [](own_count& n) { ++n.count; };
    for (int i = 0; i < 2; ++i) REQUIRE(m.update(here, 1, count).has_value());
    auto peer = m;
    REQUIRE(peer.update(there, 1, [](own_count& n) { n.is_read = true; }).has_value());
    m.remove(here, 1);
    REQUIRE(m.update(here, 1, count).has_value());
    m.merge(peer);
    // The two old counts have survived the remove, so with the new one there were three.
    CHECK(m.find_or_default(1).count == 2);
}

TEST_CASE("an update refuses a value that is no current copy of its own") {
    const std::string foreign = describe(crdt_errc::foreign_value);
    tags_by_page m = two_pages();
    const tags other_key = page_of(m, "news");
    CHECK(after_update(m, [&](tags& t) { t.merge(other_key); }) == foreign);
    CHECK(after_update(m, [&](tags& t) { t.merge(other_key.delta_since(t)); }) == foreign);
    CHECK(after_update(m, [&](tags& t) { t = page_of(m, "news"); }) == foreign);

    const tags_by_page peer = two_pages(there);
    CHECK(after_update(m, [&](tags&) { return page_of(peer, "news"); }) == foreign);
    CHECK(after_update(m, [&](tags& t) { return t.remove_observed(peer.context()); }) == foreign);

    tags made_apart;
    REQUIRE(made_apart.add(here, "a").has_value());
    CHECK(after_update(m, [&](tags&) { return made_apart; }) == describe(crdt_errc::reused_dot));

    // The copy and the map both use the next event, so the copy's element would be dropped.
    tags stale = page_of(m, "home");
    REQUIRE(stale.add(here, "a").has_value());
    REQUIRE(m.update(here, "news", [](tags& t) { return t.add(here, "b"); }).has_value());
    CHECK(after_update(m, [&](tags& t) { t.merge(stale); }) == foreign);
    CHECK(listed(m) == "home: home;news: news b;");
}

TEST_CASE("the function of an update may read other keys, but may not change the map") {
    tags_by_page m = two_pages();
    CHECK(after_update(m, [&](tags& t) {
              for (const std::string& tag : page_of(m, "news"))
                  REQUIRE(t.add(here, tag).has_value());
          }) == "home: home news;news: news;");

    const std::string busy = describe(crdt_errc::update_in_progress);
    CHECK(after_update(m, [&](tags&) { m.remove(here, "news"); }) == busy);
    CHECK(after_update(m, [&](tags&) { m = tags_by_page(); }) == busy);
    CHECK(after_update(m, [&](tags&) { m.merge(two_pages(there)); }) == busy);
    CHECK(after_update(m, [&](tags&) {
              CHECK_FALSE(m.update(here, "news", [](tags&) {}).has_value());
          }) == busy);

    counts c;
    const auto count = [](crdt::pn_counter<>& n) { return n.increment(here); };
    CHECK(c.update(here, "a", [&](auto&) {
        CHECK_FALSE(c.update(here, "b", count).has_value());
    }) == coterie::unexpected(crdt_errc::update_in_progress));
    CHECK((c.empty() && c.context().empty()));

    test::replica_pair<counts> net;
    auto& replica = net.nodes[0];
    CHECK(replica.update(net.now, [&](counts&) {
        return replica.update(net.now, [](counts&) {});
    }) == coterie::unexpected(crdt_errc::update_in_progress));
}

TEST_CASE("anti-entropy computes the delta of a user's own type, and restores it after a failure") {
    crdt::anti_entropy<article, int> replica(1, {2});
    decltype(replica)::output out;
    replica.start({}, out);
    const auto change = [](article& a) {
        a.readers.add(7);
        REQUIRE(a.votes.increment(here).has_value());
    };
    CHECK(replica.update({}, [&](article& a) {
        change(a);
        return crdt_errc::not_enough_quota;
    }) == coterie::unexpected(crdt_errc::not_enough_quota));
    CHECK(replica.state() == article());

    REQUIRE(replica.update({}, change).has_value());
    article more;
    more.readers.add(8);
    REQUIRE(replica.merge({}, more).has_value());
    replica.tick({}, out);
    CHECK(replica.state().readers.size() == 2);
    CHECK(out.messages.back().message.delta == replica.state());
}

TEST_CASE("a restart under own_id loses no change, however old the stored state is") {
    for (std::size_t saved = 0; saved <= 3; ++saved) {
        test::replica_pair<counts> net;
        std::vector<counts> files{counts()};
        const auto count_three_times = [&] {
            const causality::replica_id me = net.nodes[0].own_id(1);
            for (int i = 0; i < 3; ++i) {
                REQUIRE(net.nodes[0].update(net.now, [&](counts& c) {
                    return c.update(me, "visits", [&](auto& n) { return n.increment(me, 10); });
                }));
                files.push_back(net.nodes[0].state());
                net.run();
            }
        };
        count_three_times();
        net.restart(0, files[saved]);
        count_three_times();
        CHECK(net.has_converged());
        CHECK(net.nodes[1].state().find("visits").value_or(crdt::pn_counter<>()).value() == 60);
    }
}
