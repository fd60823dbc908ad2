// SPDX-License-Identifier: BSL-1.0

// Awkward types as keys and values of a replicated map, while one node misses writes.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/codec.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "core/bytes.hpp"
#include "support/awkward_types.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::seconds;
using test::awkward;

namespace {

template <class Key, class Value>
class three_nodes {
public:
    using map = replication::replicated_map<Key, Value>;

    three_nodes() {
        for (const char* name : {"a", "b", "c"}) net_.add(name, run_node);
        world.run_for(seconds(5));
    }

    void write(const Key& key, const Value::update& update) {
        bool is_written = false;
        node(0).write(key, update, {}, [&](const auto& done) { is_written = done.has_value(); });
        world.run_for(milliseconds(200));
        REQUIRE(is_written);
    }

    /// Reads with R = 1 at the last node.
    Value read_last_copy(const Key& key) {
        replication::read_options options;
        options.r = 1;
        std::optional<Value> value;
        node(2).read(key, options, [&](const auto& got) { value = got.value(); });
        world.run_for(milliseconds(200));
        return value.value();
    }

    sim::world world{1};

private:
    static void run_node(host& h) {
        const std::vector<placement::node> nodes{{.name = "a"}, {.name = "b"}, {.name = "c"}};
        const auto ring = placement::hash_ring::make(nodes, {.copies = 3}).value();
        auto& m = *h.add("map", map(h, ring)).value();
        m.on_event(replication::store_driver(m, replication::memory_store<Key, Value>()));
    }
    hosted<map>& node(std::uint32_t i) {
        return *world.program<sim::host>(i)->template find<map>("map");
    }

    sim::host_network net_{world};
};

/// One field of each awkward type. A map of each type alone would take minutes to compile.
struct all_awkward {  // NOLINT(bugprone-exception-escape): its move is meant to throw
    test::equal_by_id event;
    test::any_case name;
    test::constant_hash constant;
    test::two_reals reals;
    test::copy_only copied;
    test::recursive tree;
    COTERIE_FIELDS(event, name, constant, reals, copied, tree)

    static all_awkward make(int n) {
        return {.event = awkward<test::equal_by_id>::make(n, 0),
                .name = awkward<test::any_case>::make(n, 0),
                .constant = {n},
                .reals = awkward<test::two_reals>::make(n, 1),
                .copied = test::copy_only(n),
                .tree = awkward<test::recursive>::make(n, 0)};
    }
    auto operator<=>(const all_awkward&) const = default;
};

using visits = crdt::or_map<std::string, crdt::g_counter<>>;

struct visit {
    std::string page;
    COTERIE_FIELDS(page)

    bool operator==(const visit&) const = default;
    auto operator()(visits& all, const causality::replica_id& me) const {
        return all.update(me, page, [&](auto& count) { return count.increment(me); });
    }
};

/// Its default is a constant, but no compiler can tell.
struct shard_key {
    shard_key() noexcept {}  // NOLINT(modernize-use-equals-default): that would be constexpr

    std::string name = "ann";
    int shard = 3;
    COTERIE_FIELDS(name, shard)
};

}  // namespace

TEST_CASE("a replicated map holds awkward keys and values") {
    using value = replication::siblings<all_awkward>;
    three_nodes<all_awkward, value> cluster;
    constexpr int keys = 8;
    for (int n = 0; n < keys; ++n) {
        if (n == 1) cluster.world.partition({{0, 1}, {2}});
        // The second write has not seen the first, and the third has the value of the second.
        for (const int written : {0, 1, 1})
            cluster.write(all_awkward::make(n), {.value = all_awkward::make(written)});
    }
    cluster.world.heal();
    cluster.world.run_for(seconds(300));
    for (int n = 0; n < keys; ++n) {
        CAPTURE(n);
        const value found = cluster.read_last_copy(all_awkward::make(n));
        REQUIRE(found.values().size() == 2);
        CHECK(found.values()[0].event.id + found.values()[1].event.id == 1);
        CHECK(found == decode<value>(encode(found)));
    }
}

TEMPLATE_LIST_TEST_CASE("a memory store replaces the value of an awkward key", "",
                        test::awkward_types) {
    using T = TestType;
    using value = replication::siblings<T>;
    replication::memory_store<T, value> store;
    for (const int form : {0, 1}) {
        for (int n = 0; n < 8; ++n) {
            const T key = awkward<T>::make(n, form);
            replication::stored<value> row;
            REQUIRE(row.value.apply({.value = awkward<T>::make(n + form, 0)}, {}).has_value());
            test::despite_failed_copies([&] { (void)store.put(1, key, row); }, [] {});
        }
    }
    CHECK(store.size() == 8);
    for (int n = 0; n < 8; ++n) {
        replication::stored<value> row;
        REQUIRE(store.get(1, awkward<T>::make(n, 0), row).value());
        CHECK(awkward<T>::number(row.value.values().at(0)) == n + 1);
    }
}

TEMPLATE_LIST_TEST_CASE("the receiver of an awkward key finds the sender's place on the ring", "",
                        test::awkward_types) {
    std::vector<placement::node> nodes;
    nodes.reserve(20);
    for (int i = 0; i < 20; ++i) nodes.push_back({.name = std::to_string(i)});
    const auto ring = placement::hash_ring::make(nodes).value();
    for (int n = 0; n < 16; ++n) {
        const auto sent = encode(awkward<TestType>::make(n / 2, n % 2));
        const TestType received = decode<TestType>(sent).value();
        CHECK(ring.owner_of_key(encode(received)) == ring.owner_of_key(sent));
    }
}

TEST_CASE("a replica that has missed a write never reads more than was counted") {
    three_nodes<std::string, replication::lattice_value<visits, visit>> cluster;
    for (std::uint64_t added = 1; added <= 20; ++added) {
        if (added == 10) cluster.world.partition({{0, 1}, {2}});
        cluster.write("site", {"home"});
        if (added == 10) {
            cluster.world.run_for(seconds(1));
            cluster.world.heal();
        } else {
            const visits copy = cluster.read_last_copy("site").state();
            REQUIRE(copy.find_or_default("home").value() <= added);
        }
    }
    CHECK(cluster.read_last_copy("site").state().find_or_default("home").value() == 20);
}

TEST_CASE("a key keeps the token of 0.2.0, whatever its equality and its defaults") {
    using replication::store_identity;
    const auto token_of_bytes = [](const char* hex) {
        return hash_of(hash_key{}, test::from_hex(hex));
    };
    CHECK(store_identity<test::equal_by_id>{}.token_of({1, 2}) == token_of_bytes("02 02 04"));
    CHECK(store_identity<test::any_case>{}.token_of({"Ann"}) ==
          hash_of(hash_key{}, std::string("Ann")));

    // 0.2.0 omitted both fields.
    CHECK(store_identity<shard_key>{}.token_of({}) == token_of_bytes("00"));
    const store_identity<shard_key> by_encoding{.name = "a", .token_of = [](const shard_key& key) {
                                                    return hash_of(hash_key{}, encode(key));
                                                }};
    CHECK(replication::detail::token_for(by_encoding, shard_key()) == token_of_bytes("00"));
}
