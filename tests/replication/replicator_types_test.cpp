// SPDX-License-Identifier: BSL-1.0

// A replicator of users' own types.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <expected>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using causality::replica_id;
using test::shop;

namespace {

/// A CRDT of a user, whose decoder refuses some values.
struct last_word {
    std::string word;

    void merge(const last_word& other) { word = std::max(word, other.word); }
    [[nodiscard]] last_word delta_since(const last_word& /*other*/) const { return *this; }
    friend bool operator<=(const last_word& a, const last_word& b) { return a.word <= b.word; }
    friend bool operator==(const last_word&, const last_word&) = default;
};

/// It is as small as a number, and its decoder refuses some values too.
struct grade {
    unsigned points = 0;
    auto operator<=>(const grade&) const = default;
};

struct earlier_shop {
    crdt::pn_counter<> visits;
    COTERIE_CRDT_FIELDS(visits)
};

struct nested_maps {
    crdt::or_map<int, crdt::or_map<int, crdt::pn_counter<>>> views;
    crdt::or_map<int, crdt::bounded_counter<>> seats;
    COTERIE_CRDT_FIELDS(views, seats)
};

/// Runs a replicator of another type in the place of the node n1.
template <class State>
hosted<replication::replicator<State>>& replace_second(auto& cluster) {
    using protocol = replication::replicator<State>;
    cluster.world.crash(1);
    cluster.world.at(1).disk().wipe();
    cluster.run_guest(
        1, [&cluster](host& node) { REQUIRE(node.add("value", protocol(cluster.options))); });
    return *cluster.world.template program<sim::host>(1)->template find<protocol>("value");
}

using shop_replicator = replication::replicator<shop>;

/// Starts a replicator without a host. It has stored its first record.
shop_replicator started(std::size_t max_record, shop_replicator::output& out) {
    shop_replicator replica({.peers = {"b"}});
    replica.run_on({.boot = 7, .max_record = max_record, .node = "a", .has_storage = true});
    replica.start({}, out);
    replica.tick({}, out);
    return replica;
}

}  // namespace

template <>
struct coterie::codec<last_word> {
    static void encode(writer& w, const last_word& x) { w.string(x.word); }
    static std::expected<last_word, decode_error> decode(reader& r) {
        last_word x{r.value<std::string>()};
        if (x.word.size() > 5) r.fail(decode_errc::invalid_value);
        return r.result(std::move(x));
    }
};

template <>
struct coterie::codec<grade> {
    static void encode(writer& w, const grade& x) { w.varint(x.points); }
    static std::expected<grade, decode_error> decode(reader& r) {
        const grade x{r.value<unsigned>()};
        if (x.points > 100) r.fail(decode_errc::invalid_value);
        return r.result(x);
    }
};

TEST_CASE("an update with a small value that its codec refuses is not stored") {
    using grades = crdt::g_set<grade>;
    test::replicator_cluster<grades> cluster(2);
    cluster.update(0, [](grades& x, replica_id) { return x.add({100}); });
    const auto refused = cluster.try_update(0, [](grades& x, replica_id) { return x.add({101}); });
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error().cause == crdt::crdt_errc::unreadable_value);
    cluster.restart_all();
    CHECK(cluster.converged().size() == 1);
}

TEST_CASE("a CRDT of a user replicates, and an update that could not be read back is refused") {
    test::replicator_cluster<last_word> cluster(2);
    cluster.update(0, [](last_word& x, replica_id) { x.word = "apple"; });
    const auto refused = cluster.try_update(0, [](last_word& x, replica_id) { x.word = "banana"; });
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error().cause == crdt::crdt_errc::unreadable_value);
    cluster.restart_all();
    CHECK(cluster.converged().word == "apple");
}

TEST_CASE("a handoff reaches into nested maps") {
    test::replicator_cluster<nested_maps> cluster(2);
    const auto view = [](nested_maps& all, replica_id me) {
        const auto count = [&](auto& counter) { return counter.increment(me); };
        REQUIRE(all.views.update(me, 1, [&](auto& inner) { return inner.update(me, 2, count); }));
        REQUIRE(all.seats.update(me, 1, count));
    };
    for (int start = 0; start < 5; ++start) {
        cluster.restart_gracefully(0);
        cluster.update(0, view, 2);
    }
    nested_maps all = cluster.converged();
    const replica_id me = cluster.at(0).protocol().own_id();
    CHECK(all.seats.find_or_default(1).quota(me) == 5);
    CHECK(all.views.find_or_default(1).find_or_default(2).value() == 5);
    all.views.clear_unless_concurrently_updated(me).context().for_each_range(
        [&](const auto& shares) { CHECK(shares.replica == me); });
}

TEST_CASE("a directory opens with added fields, and is refused untouched with another type") {
    test::replicator_cluster<earlier_shop> earlier(1);
    earlier.update(0, [](earlier_shop& s, replica_id me) { REQUIRE(s.visits.increment(me, 3)); });
    test::shop_cluster later(1);
    later.restore(0, earlier.back_up(0));
    later.update(0, test::view_pages(1));
    CHECK(later.state(0).visits.value() == 4);

    const test::disk_image image = later.back_up(0);
    std::vector<host_error> errors;
    sim::world world(1);
    sim::host_network net(world);
    net.add("n0", [&](host& node) {
        sim::disk& disk = world.at(0).disk();
        for (const auto& [file, bytes] : image) REQUIRE(disk.append(file, bytes));
        if (const auto added = node.add("value", replication::replicator<nested_maps>()); !added)
            errors.push_back(added.error());
        if (const auto added = node.add("value", replication::replicator<earlier_shop>()); !added)
            errors.push_back(added.error());
        for (const auto& [file, bytes] : image) CHECK(disk.read(file) == bytes);
    });
    REQUIRE(errors.size() == 2);
    CHECK(to_string(errors[0]).ends_with("it holds another type of value"));
    CHECK(errors[1].code == host_errc::bad_record);
}

TEST_CASE("a peer with another type is refused on both sides, and is no replica") {
    // The bytes of 7 in one of these sets are those of -4 in the other.
    using naturals = crdt::g_set<unsigned>;
    using integers = crdt::g_set<int>;
    test::replicator_cluster<naturals> cluster(2);
    cluster.update(0, [](naturals& set, replica_id) { set.add(7); }, 2);
    auto& other = replace_second<integers>(cluster);
    const auto update_other = [&](auto done) {
        other.update([](integers& set, replica_id) { set.add(1); }, {.replicas = 2},
                     std::chrono::seconds(5), done);
    };
    CHECK_FALSE(cluster.complete(update_other).has_value());
    const auto alone = cluster.try_update(0, [](naturals& set, replica_id) { set.add(9); }, 2);
    REQUIRE_FALSE(alone.has_value());
    CHECK(alone.error().reason == "peers that have the update: 0 on disk, 0 in memory");

    CHECK(std::ranges::equal(cluster.state(0), std::vector{7U, 9U}));
    CHECK(std::ranges::equal(other.state(), std::vector{1}));
    CHECK(cluster.status(0).exchange.refused_other_type > 0);
    CHECK(to_string(other.protocol().status()).find("refused_other_type=") != std::string::npos);
    CHECK_FALSE(other.protocol().status().is_caught_up);

    cluster.restore(1, {});
    CHECK(cluster.converged().size() == 2);
}

TEST_CASE("a peer with an added field is not refused") {
    test::replicator_cluster<earlier_shop> cluster(2);
    const auto& later = replace_second<shop>(cluster);
    cluster.update(
        0, [](earlier_shop& s, replica_id me) { REQUIRE(s.visits.increment(me, 3)); }, 2);
    CHECK(later.state().visits.value() == 3);
}

// This pins a documented limit. The set {0x61} has the bytes of the word "a".
TEST_CASE("a peer whose codec has no name on the wire matches any type") {
    using bytes = crdt::g_set<unsigned>;
    test::replicator_cluster<bytes> cluster(2);
    const auto& other = replace_second<last_word>(cluster);
    cluster.update(0, [](bytes& set, replica_id) { set.add(0x61); }, 2);
    CHECK(other.state().word == "a");
}

TEST_CASE("a delta above the limit of a record is stored as a snapshot") {
    shop_replicator::output out;
    shop_replicator replica = started(200, out);
    out.clear();
    REQUIRE(replica.update(test::view_pages(1, 100), {}, {}, out));
    replica.tick({}, out);
    REQUIRE(replica.update(test::add_item(1), {}, {}, out));
    replica.tick({}, out);
    CHECK(out.records.empty());
    const auto stored = out.snapshot.value_or(snapshot_request<shop_replicator::snapshot>());
    CHECK(stored.covers == 2);
    CHECK(out.events.back().after == 2);

    shop_replicator next;
    next.run_on({.boot = 8, .node = "a", .has_storage = true});
    REQUIRE(next.restore(stored.covers, stored.snapshot));
    CHECK((next.state() == replica.state()));
}

TEST_CASE("the peers of a replicator follow SWIM, and listed ones stay") {
    using names = std::vector<std::string>;
    test::shop_cluster cluster(0, {.peers = {"n0"}});
    cluster.on_start = [](auto, host& node, auto& replica) {
        REQUIRE(replication::follow_members(node, replica));
    };
    cluster.add_node();
    cluster.update(0, test::view_pages(1));
    cluster.add_node();
    cluster.add_node();
    cluster.update(2, test::view_pages(10), 3);
    CHECK(cluster.at(2).protocol().peers() == names{"n0", "n1"});

    cluster.world.partition({{0, 1}, {2}});
    cluster.world.run_for(std::chrono::minutes(2));
    CHECK(cluster.at(0).protocol().peers() == names{"n1"});
    CHECK(cluster.at(2).protocol().peers() == names{"n0"});
    cluster.update(2, test::view_pages(100));

    cluster.world.heal();
    cluster.world.run_for(std::chrono::minutes(2));
    CHECK(cluster.converged().views.find_or_default(0).value() == 111);
}
