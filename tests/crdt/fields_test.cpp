// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/crdt/fields.hpp>

#include <sstream>
#include <string>

#include <coterie/adapt/print.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

constexpr causality::replica_id ann{.id = 1, .incarnation = 1};

struct site {
    crdt::pn_counter<> visits;
    crdt::or_set<std::string> online;
    COTERIE_CRDT_FIELDS(visits, online)
};

struct later_site {
    crdt::pn_counter<> visits;
    crdt::or_set<std::string> online;
    crdt::or_map<std::string, crdt::pn_counter<>> views;
    COTERIE_CRDT_FIELDS(visits, online, views)
};

struct reordered_site {
    crdt::pn_counter<> visits;
    crdt::or_set<std::string> online;
    COTERIE_CRDT_FIELDS(online, visits)
};

template <class Crdt>
struct wrapped {
    Crdt inner;
    COTERIE_CRDT_FIELDS(inner)
};

site visited_by(const std::string& name) {
    site value;
    REQUIRE(value.visits.increment(ann, 3).has_value());
    REQUIRE(value.online.add(ann, name).has_value());
    return value;
}

}  // namespace

TEST_CASE("a struct of CRDTs is a CRDT, also as a template and inside another one") {
    STATIC_REQUIRE(crdt::delta_lattice<site>);
    const wrapped<site> value{visited_by("ann")};
    CHECK(crdt::open<wrapped<site>>(crdt::seal(value)) == value);

    crdt::anti_entropy<wrapped<site>, int> replica(1, {}, value);
    const auto leave = [](wrapped<site>& all) { all.inner.online.remove(ann, "ann"); };
    REQUIRE(replica.update(steady_time(), leave).has_value());
    CHECK(replica.state().inner.online.empty());
}

TEST_CASE("a struct of CRDTs prints the names and values of its fields") {
    std::ostringstream out;
    out << wrapped<site>{visited_by("ann")};
    CHECK(out.str() == R"({inner: {visits: 3, online: ["ann"]}})");
    CHECK(to_string(site()) == "{visits: 0, online: []}");
}

TEST_CASE("a field can be added to a struct of CRDTs, and an old program never drops it") {
    const site old = visited_by("ann");
    later_site later = crdt::open<later_site>(crdt::seal(old)).value();
    CHECK(later.visits == old.visits);
    CHECK(later.online == old.online);
    CHECK(crdt::open<site>(crdt::seal(later)) == old);

    const auto count = [](auto& views) { return views.increment(ann); };
    REQUIRE(later.views.update(ann, "home", count).has_value());
    const auto refused = crdt::open<site>(crdt::seal(later));
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error().code == decode_errc::unsupported_version);
}

TEST_CASE("a struct of CRDTs does not open with its fields in another order") {
    CHECK_FALSE(crdt::open<reordered_site>(crdt::seal(site())).has_value());
}

TEST_CASE("anti-entropy finds a reused dot in a field") {
    crdt::anti_entropy<site, int> replica(1, {}, visited_by("ann"));
    CHECK(replica.merge(steady_time(), visited_by("bob")) ==
          coterie::unexpected(crdt::crdt_errc::reused_dot));
}

TEST_CASE("a map removes no struct whose fields number their updates") {
    STATIC_REQUIRE(crdt::or_map<int, wrapped<crdt::g_set<int>>>::is_removable);
    STATIC_REQUIRE_FALSE(crdt::or_map<int, wrapped<crdt::pn_counter<>>>::is_removable);
    STATIC_REQUIRE_FALSE(crdt::or_map<int, wrapped<crdt::or_set<int>>>::is_removable);
    STATIC_REQUIRE_FALSE(crdt::or_map<int, wrapped<site>>::is_removable);
}
