// SPDX-License-Identifier: BSL-1.0

// SWIM, the ring and the map together, while nodes are replaced under new names and the network splits in between.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/core/random.hpp>
#include <coterie/replication/clustered_map.hpp>

#include "replication/clustered_world.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::minutes;
using test::clustered_world;

namespace {

/// Five nodes under load. The first two stay for good, and the others are replaced in turn.
class aging_cluster {
public:
    explicit aging_cluster(std::uint64_t seed)
        : nodes(founders(), 3, seed, options()), random_(seed, "replacements") {
        nodes.write_all("a");
        nodes.start_load(milliseconds(250));
    }

    void replace(int count) {
        for (int i = 0; i < count; ++i) {
            split_for_a_while();
            replace_one();
        }
    }
    void check_keys() {
        nodes.world.run_for(minutes(1));
        nodes.stop_load();
        for (const std::string& name : ring_) {
            CHECK(nodes.read_all(name) == clustered_world::key_count);
            CHECK(nodes[name].view() == nodes["a"].view());
        }
        CHECK(nodes["a"].view().now() == nodes.ring(ring_));
        CHECK(nodes.stale_reads == 0);
    }

    clustered_world nodes;

private:
    static clustered_world::names founders() { return {"a", "b", "c", "d", "e"}; }
    static replication::clustered_map_options options() {
        // SWIM remembers dead members for a day by default, which is longer than this whole run.
        return {.members = {.contacts = {"a", "b"}, .forget_after = minutes(10)}};
    }
    const std::string& any_node() { return ring_[uniform_below(random_, ring_.size())]; }

    void split_for_a_while() {
        clustered_world::names side{any_node()};
        if (const std::string& other = any_node(); other != side.front()) side.push_back(other);
        nodes.isolate(side);
        nodes.world.run_for(std::chrono::seconds(uniform_between(random_, 1, 30)));
        nodes.world.heal();
    }
    void replace_one() {
        std::string& place = ring_[2 + replaced_ % 3];
        const std::string old = place;
        place = "n" + std::to_string(++replaced_);
        const bool is_dead = bernoulli(random_, 0.5);
        if (is_dead) nodes.wipe(old);
        nodes.start(place);
        std::optional<clustered_world::change_result> change;
        nodes.begin_change("a", ring_, change);
        if (bernoulli(random_, 0.3)) split_for_a_while();
        REQUIRE(nodes.wait_for(change).has_value());
        if (is_dead) return;
        REQUIRE(nodes.world.run_until([&] { return nodes[old].is_drained(); }, minutes(5)));
        nodes.wipe(old);
    }

    clustered_world::names ring_ = founders();
    rng random_;
    std::size_t replaced_ = 0;
};

}  // namespace

TEST_CASE("a clustered map outlives six replacements", "[clustered_map]") {
    aging_cluster cluster(test::seed());
    cluster.replace(6);
    cluster.check_keys();
}

#if COTERIE_COUNTS_ALLOCATIONS
TEST_CASE("a clustered map outlives 200 replacements in bounded memory", "[clustered_map][slow]") {
    aging_cluster cluster(test::seed());
    // The simulation keeps each machine that ever ran, so a node's memory is measured as what its crash frees.
    const auto memory_of = [&cluster](const std::string& name) {
        // A node keeps the memory for its most requests in flight, so both nodes get the same peak.
        cluster.nodes.read_all(name);
        const std::ptrdiff_t freed = -test::allocations_of([&] { cluster.nodes.crash(name); }).live;
        cluster.nodes.start(name);
        return freed;
    };
    cluster.replace(50);
    const std::ptrdiff_t after_50 = memory_of("b");
    cluster.replace(150);
    cluster.check_keys();
    CHECK(cluster.nodes["a"].members().protocol().members().size() < 100);
    const std::ptrdiff_t after_200 = memory_of("a");
    // The simulated host keeps a few numbers for each peer that it has met, and so does a real one up to its limit.
    CAPTURE(after_50, after_200);
    CHECK(after_200 < after_50 + after_50 / 4);
}
#endif

TEST_CASE("a clustered map outlives 20 replacements in 200 seeds", "[.sweep]") {
    for (std::uint64_t i = 0; i < test::seeds_or(200); ++i) {
        CAPTURE(test::seed() + i);
        aging_cluster cluster(test::seed() + i);
        cluster.replace(20);
        cluster.check_keys();
    }
}
