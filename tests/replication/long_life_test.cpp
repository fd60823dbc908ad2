// SPDX-License-Identifier: BSL-1.0

// SWIM, the split-brain resolver, the ring and the map together. Nodes are replaced under new names, the network splits
// in between, and one wall clock at a time is wrong.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/replication/clustered_map.hpp>

#include "replication/clustered_world.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using test::clustered_world;
using test::membership_by;

namespace {

/// Five nodes under load. The first two stay for good, and the others are replaced in turn.
class aging_cluster {
public:
    aging_cluster(std::uint64_t seed, membership_by members)
        : nodes(founders(), 3, seed, options(), members),
          random_(seed, "replacements"),
          has_resolver_(members == membership_by::resolver) {
        if (has_resolver_) wait_for_roster();
        nodes.write_all("a");
        nodes.start_load(milliseconds(250));
    }

    void replace(int count) {
        for (int i = 0; i < count; ++i) {
            split_for_a_while();
            replace_one();
            if (has_resolver_) wait_for_roster();
        }
    }
    /// Waits until all nodes of the ring are active, and the roster has no others.
    void wait_for_roster() {
        const auto is_settled = [this](const std::string& name) {
            const membership::resolver_status status = nodes.resolver_of(name).status();
            return status.state == membership::resolver_state::active &&
                   status.counted == ring_.size() && status.down == 0;
        };
        REQUIRE(nodes.world.run_until([&] { return std::ranges::all_of(ring_, is_settled); },
                                      minutes(5)));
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
        CHECK(nodes.failures < nodes.reads + nodes.writes);
    }

    clustered_world nodes;

private:
    static clustered_world::names founders() { return {"a", "b", "c", "d", "e"}; }
    static replication::clustered_map_options options() {
        // SWIM remembers dead members for a day by default, which is longer than this whole run.
        return {.members = {.contacts = {"a", "b"}, .forget_after = minutes(10)}};
    }
    const std::string& any_node() { return ring_[uniform_below(random_, ring_.size())]; }

    /// Corrects the wrong clock, and then sets that of another node wrong.
    void spoil_clock(const std::string& name) {
        const wall_time now = nodes.world.wall_now();
        const hours years(5 * 365 * 24);
        const std::array times{now + seconds(5), now - seconds(5), now + years, now - years,
                               wall_time()};
        nodes.world.set_clock(nodes.id(wrong_clock_), now);
        wrong_clock_ = name;
        nodes.world.set_clock(nodes.id(name), times[uniform_below(random_, times.size())]);
    }
    void split_for_a_while() {
        spoil_clock(any_node());
        clustered_world::names side{any_node()};
        if (const std::string& other = any_node(); other != side.front()) side.push_back(other);
        nodes.isolate(side);
        // The resolver stops nobody within 20 s, and two of these partitions may follow each other.
        nodes.world.run_for(seconds(uniform_between(random_, 1, has_resolver_ ? 9 : 30)));
        nodes.world.heal();
    }
    /// Cuts a node off until its resolver stops it and the others have removed it.
    void cut_off(const std::string& name) {
        nodes.isolate({name});
        const auto is_removed = [&] {
            return nodes.resolver_of("a").roster().find(name) == nullptr;
        };
        REQUIRE(nodes.world.run_until(is_removed, minutes(5)));
        CHECK(nodes.resolver_of(name).status().state == membership::resolver_state::cut_off);
        nodes.world.heal();
    }
    void replace_one() {
        std::string& place = ring_[2 + replaced_ % 3];
        const std::string old = place;
        place = "n" + std::to_string(++replaced_);
        const bool is_dead = bernoulli(random_, 0.5);
        if (is_dead && has_resolver_) cut_off(old);
        if (is_dead) nodes.wipe(old);
        nodes.start(place);
        if (bernoulli(random_, 0.3)) spoil_clock(place);
        std::optional<clustered_world::change_result> change;
        nodes.begin_change("a", ring_, change);
        REQUIRE(
            nodes.world.run_until([&] { return nodes["a"].view().next() != nullptr; }, minutes(1)));
        if (bernoulli(random_, 0.3)) split_for_a_while();
        REQUIRE(nodes.wait_for(change).has_value());
        if (is_dead) return;
        REQUIRE(nodes.world.run_until([&] { return nodes[old].is_drained(); }, minutes(5)));
        nodes.wipe(old);
    }

    clustered_world::names ring_ = founders();
    rng random_;
    bool has_resolver_;
    std::string wrong_clock_ = "a";
    std::size_t replaced_ = 0;
};

}  // namespace

TEST_CASE("a clustered map outlives six replacements", "[clustered_map]") {
    aging_cluster cluster(test::seed(), GENERATE(membership_by::swim, membership_by::resolver));
    cluster.replace(6);
    cluster.check_keys();
}

#if COTERIE_COUNTS_ALLOCATIONS
TEST_CASE("a clustered map outlives 200 replacements in bounded memory", "[clustered_map][slow]") {
    const membership_by members = GENERATE(membership_by::swim, membership_by::resolver);
    aging_cluster cluster(test::seed(), members);
    // The simulation keeps each machine that ever ran, so a node's memory is measured as what its crash frees.
    const auto memory_of = [&cluster, members](const std::string& name) {
        // A node keeps the memory for its most requests in flight, so both nodes get the same peak.
        cluster.nodes.read_all(name);
        const std::ptrdiff_t freed = -test::allocations_of([&] { cluster.nodes.crash(name); }).live;
        cluster.nodes.start(name);
        if (members == membership_by::resolver) cluster.wait_for_roster();
        return freed;
    };
    cluster.replace(50);
    const std::ptrdiff_t after_50 = memory_of("b");
    cluster.replace(150);
    cluster.check_keys();
    CHECK(cluster.nodes["a"].members().size() < 100);
    const std::ptrdiff_t after_200 = memory_of("a");
    // The simulated host keeps a few numbers for each peer that it has met, and so does a real one up to its limit.
    CAPTURE(after_50, after_200);
    CHECK(after_200 < after_50 + after_50 / 4);
}
#endif

TEST_CASE("a clustered map outlives 20 replacements in 200 seeds", "[.sweep]") {
    for (std::uint64_t i = 0; i < test::seeds_or(200); ++i) {
        CAPTURE(test::seed() + i);
        aging_cluster cluster(test::seed() + i,
                              i % 2 == 0 ? membership_by::swim : membership_by::resolver);
        cluster.replace(20);
        cluster.check_keys();
    }
}
