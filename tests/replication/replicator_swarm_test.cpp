// SPDX-License-Identifier: BSL-1.0

// Replicators under stops, crashes, partitions, lost disks, restored backups, copied directories and changing peers.
// A node may also run in memory for a while, or with another type.
// Each replica equals the model at each update and in the end, and nothing that some disk has kept is lost.
//
//   COTERIE_FIRST_SEED=42 COTERIE_TEST_SEEDS=1 replication_fault_tests "replicators equal*"    # one seed again

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/replicator_cluster.hpp"
#include "replication/shop_model.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

using namespace coterie;
using test::shop;
using test::shop_cluster;
using test::shop_model;

namespace {

using tally = std::map<std::string, std::uint64_t>;

/// While it has only visits, its bytes decode as a `shop`.
struct museum {
    crdt::pn_counter<> visits;
    crdt::g_set<int> rooms;
    COTERIE_CRDT_FIELDS(visits, rooms)
};

class faulty_run {
public:
    faulty_run(std::uint64_t seed, tally& counts)
        : random_(seed), counts_(&counts), cluster_(0, {}, seed) {
        if (below(4) != 0) cluster_.options.snapshot_after_bytes = std::size_t{100} << below(10);
        cluster_.options.exchange.max_deltas = below(2) == 0 ? 4 : 1024;
        if (below(4) == 0) cluster_.options.exchange.max_part_bytes = 500;
        for (unsigned n = 0; n < nodes_; ++n) names_.push_back(shop_cluster::name_of(n));
        if (!follows_swim_) cluster_.options.peers = names_;
        cluster_.on_start = [this](unsigned n, host& node, auto& replica) {
            on_start(n, node, replica);
        };
        for (unsigned n = 0; n < nodes_; ++n) cluster_.add_node();
        cluster_.settle();
    }

    void run() {
        const std::chrono::milliseconds slowest(2 + below(80));
        const double loss = below(3) * 0.1;
        cluster_.world.links().set_profile(
            {.delay = sim::latency::uniform(std::chrono::milliseconds(1), slowest),
             .loss = loss,
             .duplication = loss});
        for (int step = 0; step < 120; ++step) {
            below(4) == 0 ? inject_fault(below(nodes_)) : operate(below(nodes_));
            // Short pauses let faults hit writes in flight, and long ones let SWIM and the timeouts act.
            cluster_.world.run_for(std::chrono::microseconds(std::int64_t{200} << below(15)));
        }
        check_end();
    }

private:
    using kind = shop_model::kind;
    using numbers = shop_model::numbers;

    unsigned below(unsigned bound) { return static_cast<unsigned>(uniform_below(random_, bound)); }
    bool is_up(unsigned n) {
        return cluster_.world.program<sim::host>(n) != nullptr && !stopping_.contains(n) &&
               !guests_.contains(n);
    }
    void count(const char* what) { ++(*counts_)[what]; }

    void on_start(unsigned n, host& node, shop_cluster::replica& replica) {
        const numbers recovered = shop_model::seen_by(replica.state());
        if (!std::exchange(is_disk_replaced_, false))
            REQUIRE(std::ranges::includes(recovered, on_disk_[n]));
        start_of_[n] = ++starts_;
        stopping_.erase(n);
        guests_.erase(n);
        on_disk_[n] = recovered;
        note_durable(n, replica.state());
        replica.on_change([this, n](const shop&, const shop& delta) { note_durable(n, delta); });
        if (follows_swim_)
            REQUIRE(replication::follow_members(node, replica, {.contacts = names_}));
    }

    void note_durable(unsigned n, const shop& s) {
        for (const std::uint64_t number : s.orders) {
            on_disk_[n].insert(number);
            holders_[number].insert(n);
        }
    }

    void compare(const shop& s) {
        const std::string difference = model_.difference(s);
        CAPTURE(difference);
        REQUIRE(difference.empty());
    }

    void operate(unsigned n) {
        if (!is_up(n)) return;
        compare(cluster_.state(n));
        const auto exchanged = cluster_.status(n).exchange;
        REQUIRE(exchanged.refused_old_release == 0);
        if (exchanged.refused_other_type > 0) count("updates after a refusal");
        const int key = static_cast<int>(below(shop_model::keys));
        const bool is_removable = key >= shop_model::first_removable;
        kind what = below(2) == 0 ? kind::count : static_cast<kind>(below(4));
        if (what == kind::reset && !is_removable) what = kind::count;
        const std::int64_t amount =
            std::int64_t{1 + below(1'000'000)} - (is_removable ? 0 : 300'000);
        const std::uint64_t number =
            model_.record(what, start_of_[n], key, amount, shop_model::seen_by(cluster_.state(n)));

        const auto change = [=](shop& s, causality::replica_id me) {
            const auto increment = [&](auto& counter) { return counter.increment(me, amount); };
            s.orders.add(number);
            if (what == kind::add) REQUIRE(s.items.add(me, key));
            if (what == kind::remove) s.items.remove(me, key);
            if (what == kind::reset) s.views.remove_unless_concurrently_updated(me, key);
            if (what != kind::count) return;
            REQUIRE(increment(s.visits));
            REQUIRE((number % 2 == 0 ? s.views.increment(me, key, amount)
                                     : s.views.update(me, key, increment)));
        };
        const std::size_t replicas = 1 + below(nodes_);
        const auto done = [this, n, number, replicas](const shop_cluster::result& result) {
            if (!result.has_value()) {
                if (result.error().reason.ends_with("1 in memory")) count("timeouts for a disk");
                return count("timeouts");
            }
            count("acknowledged updates");
            REQUIRE(on_disk_[n].contains(number));
            REQUIRE(holders_[number].size() >= replicas);
        };
        cluster_.at(n).update(change, {.replicas = replicas}, shop_cluster::timeout, done);
    }

    void inject_fault(unsigned n) {
        const unsigned other = (n + 1 + below(nodes_ - 1)) % nodes_;
        switch (below(18)) {
            case 0: count("crashes"); return cluster_.world.crash(n);
            case 1: count("restarts of all"); return cluster_.restart_all();
            case 2: return cluster_.world.restart(n);
            case 3: return partition();
            case 4: return cluster_.world.cut(n, other);
            case 5: backups_[n] = cluster_.back_up(n); return;
            case 6:
                return replace_disk(n, backups_[n],
                                    backups_[n].empty() ? "lost disks" : "restored backups");
            case 7: return replace_disk(n, cluster_.back_up(other), "copied directories");
            case 8: return change_peers(n, other);
            case 9:
            case 10:
            case 11: return stop(n);
            case 12: return run_other_type(n);
            case 13: return run_in_memory(n);
            default: return cluster_.world.heal();
        }
    }

    /// Starts a replicator that takes the name of a node, but leaves its directory alone.
    template <class State, class Prepare>
    void run_guest(unsigned n, Prepare prepare) {
        guests_.insert(n);
        cluster_.run_guest(n, [this, prepare](host& node) {
            replication::replicator_options options = cluster_.options;
            options.is_durable = false;
            auto& replica = *node.add("value", replication::replicator<State>(options)).value();
            if (follows_swim_)
                REQUIRE(replication::follow_members(node, replica, {.contacts = names_}));
            prepare(replica);
        });
    }

    /// It passes updates on, but is no holder of any.
    void run_in_memory(unsigned n) {
        run_guest<shop>(n, [](const auto& /*replica*/) {});
    }

    /// Its visit is in no model, and nothing of a shop may reach it.
    void run_other_type(unsigned n) {
        // Two of them would be peers of each other.
        if (!guests_.empty()) return;
        run_guest<museum>(n, [](auto& replica) {
            replica.on_change([](const museum& m) { REQUIRE(m.visits.value() == 1); });
            replica.update(
                [](museum& m, causality::replica_id me) { return m.visits.increment(me); },
                {.replicas = 2}, shop_cluster::timeout,
                [](const shop_cluster::result& result) { REQUIRE_FALSE(result.has_value()); });
        });
    }

    /// The node restarts after its stop, unless a fault comes first.
    void stop(unsigned n) {
        if (!is_up(n)) return;
        stopping_.insert(n);
        model_.note_stop(start_of_[n]);
        const auto done = [this, n, id = cluster_.at(n).protocol().own_id()](bool /*is_clean*/) {
            if (cluster_.at(n).protocol().own_id() != id) count("handoffs");
            cluster_.world.after({}, [this, n] { cluster_.world.restart(n); });
        };
        host& node = *cluster_.world.program<sim::host>(n);
        below(2) == 0 ? node.stop(shop_cluster::timeout, done)
                      : node.leave(shop_cluster::timeout, done);
    }

    void partition() {
        std::vector<std::vector<trace::node_id>> sides(2);
        for (unsigned n = 0; n < nodes_; ++n) sides[below(2)].push_back(n);
        cluster_.world.partition(sides);
        count("partitions");
    }

    void replace_disk(unsigned n, const test::disk_image& image, const char* what) {
        is_disk_replaced_ = true;
        cluster_.restore(n, image);
        count(what);
    }

    void change_peers(unsigned n, unsigned other) {
        if (!is_up(n)) return;
        below(3) == 0 ? cluster_.at(n).add_peer(names_[other])
                      : cluster_.at(n).remove_peer(names_[other]);
        count("changes of peers");
    }

    void check_end() {
        cluster_.world.heal();
        cluster_.world.links().set_profile({});
        for (unsigned n = 0; n < nodes_; ++n) {
            if (!is_up(n)) cluster_.world.restart(n);
            // A ring is enough, whatever other peers were removed.
            cluster_.at(n).add_peer(names_[(n + 1) % nodes_]);
            cluster_.at(n).add_peer(names_[(n + nodes_ - 1) % nodes_]);
        }
        if (follows_swim_) cluster_.world.run_for(std::chrono::minutes(2));
        const shop& all = cluster_.converged();
        compare(all);
        for (unsigned n = 0; n < nodes_; ++n) REQUIRE(on_disk_[n] == shop_model::seen_by(all));
    }

    rng random_;
    tally* counts_;
    unsigned nodes_ = 2 + below(4);
    bool follows_swim_ = below(3) == 0;
    std::vector<std::string> names_;
    shop_model model_;
    std::map<unsigned, numbers> on_disk_;
    std::map<std::uint64_t, std::set<unsigned>>
        holders_;  // the nodes that have ever stored an operation
    std::map<unsigned, test::disk_image> backups_;
    bool is_disk_replaced_ = false;
    unsigned starts_ = 0;
    std::map<unsigned, unsigned> start_of_;
    std::set<unsigned> stopping_;
    std::set<unsigned> guests_;
    shop_cluster cluster_;
};

}  // namespace

TEST_CASE("replicators equal a plain model under faults") {
    const std::uint64_t seeds = test::seeds_or(2000);
    tally counts;
    for (std::uint64_t seed = test::first_seed(); seed < test::first_seed() + seeds; ++seed) {
        CAPTURE(seed);
        faulty_run(seed, counts).run();
    }
    for (const auto& [what, times] : counts)
        std::printf("%s: %s\n", what.c_str(), std::to_string(times).c_str());
    CHECK(counts["acknowledged updates"] >= 10 * seeds);
    CHECK(counts["handoffs"] >= seeds / 2);
    CHECK(counts["restored backups"] >= seeds / 4);
    CHECK(counts["updates after a refusal"] >= seeds / 4);
    CHECK(counts["timeouts for a disk"] >= seeds / 4);
}
