// SPDX-License-Identifier: BSL-1.0

// `ring_manager` alone on simulated hosts: all nodes see the same views, whatever is proposed and whatever fails.

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>
#include <coterie/replication/ring_manager.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/option_rows.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::replication;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

/// Returns the ring of the nodes whose names are the letters of a text.
placement::hash_ring ring_of_letters(const std::string& letters) {
    std::vector<placement::node> nodes;
    for (const char letter : letters) nodes.push_back({.name = std::string(1, letter)});
    return placement::hash_ring::make(nodes, {.points = 1}).value();
}

/// The nodes a to e, of which a, b and c are the first ring. It checks each view that a node gets.
class managers {
public:
    static constexpr trace::node_id size = 5;

    explicit managers(std::uint64_t seed, ring_manager_options options = {})
        : world(seed), net_(world) {
        views.emplace(1, ring_of_letters("abc"));
        for (const char* name : {"a", "b", "c", "d", "e"})
            net_.add(name, [this, options](host& node) {
                const auto added =
                    node.add("ring", ring_manager(node.name(), views.at(1), options));
                REQUIRE(added.has_value());
                (*added)->on_event([this](const ring_view& view) { note(view); });
            });
        world.run_for(seconds(3));
    }

    [[nodiscard]] hosted<ring_manager>* find(trace::node_id id) {
        auto* const node = world.program<sim::host>(id);
        return node == nullptr ? nullptr : node->find<ring_manager>("ring");
    }
    [[nodiscard]] const ring_manager& at(trace::node_id id) { return find(id)->protocol(); }
    void change(trace::node_id through, const std::string& letters, seconds timeout) {
        hosted<ring_manager>* const manager = find(through);
        if (manager == nullptr) return;
        const placement::hash_ring next = ring_of_letters(letters);
        manager->change(next, timeout, [this, next](const auto& result) {
            if (!result.has_value()) return;
            ++changes;
            CHECK(result->now() == next);
            note(*result);
        });
    }
    void report_ready() {
        for (trace::node_id id = 0; id < size; ++id)
            if (hosted<ring_manager>* const manager = find(id))
                manager->call([](ring_manager& m, steady_time now, auto&) {
                    m.report(m.view().number(), 1, 1, true, now);
                });
    }
    void run_ready_for(seconds time) {
        for (auto passed = seconds(0); passed < time; ++passed) {
            report_ready();
            world.run_for(seconds(1));
        }
    }
    void lose_disk(trace::node_id id) {
        world.crash(id);
        world.at(id).disk().wipe();
        world.restart(id);
    }

    sim::world world;
    std::map<std::uint64_t, ring_view> views;
    int disagreements = 0;
    int changes = 0;

private:
    void note(const ring_view& view) {
        const auto [known, is_new] = views.emplace(view.number(), view);
        if (!is_new && known->second != view) ++disagreements;
    }

    sim::host_network net_;
};

/// One fault-injection run. Several nodes propose changes and aborts at once.
class manager_swarm {
public:
    manager_swarm(std::uint64_t seed, test::fault_counts& counts)
        : nodes_(seed), random_(seed, "ring swarm"), counts_(&counts) {}

    void run() {
        nodes_.world.links().set_profile(
            {.delay = sim::latency::uniform(milliseconds(1), milliseconds(200)),
             .loss = bernoulli(random_, 0.5) ? 0.2 : 0});
        for (int step = 0; step < 150; ++step) {
            act();
            if (bernoulli(random_, 0.3)) strike();
            nodes_.world.run_for(milliseconds(uniform_between(random_, 1, 400)));
        }
        heal();
        CHECK(nodes_.disagreements == 0);
        const ring_view& last = nodes_.views.rbegin()->second;
        CHECK(last.next() == nullptr);
        for (trace::node_id id = 0; id < managers::size; ++id) CHECK(nodes_.at(id).view() == last);
        (*counts_)["views"] += nodes_.views.size() - 1;
        (*counts_)["changes"] += static_cast<std::uint64_t>(nodes_.changes);
    }

private:
    trace::node_id any_node() {
        return static_cast<trace::node_id>(uniform_below(random_, managers::size));
    }
    void act() {
        if (bernoulli(random_, 0.5)) nodes_.report_ready();
        if (hosted<ring_manager>* const m = nodes_.find(any_node()); m && bernoulli(random_, 0.1))
            m->abort_change(seconds(2), [this](const auto& result) {
                (*counts_)["aborts"] += result.has_value();
            });
        if (!bernoulli(random_, 0.3)) return;
        std::string letters;
        while (letters.size() < 3) {
            letters = "abcde";
            std::erase_if(letters, [this](char) { return bernoulli(random_, 0.3); });
        }
        nodes_.change(any_node(), letters, seconds(uniform_between(random_, 1, 20)));
    }
    void strike() {
        sim::world& world = nodes_.world;
        const trace::node_id id = any_node();
        switch (uniform_below(random_, 8U)) {
            case 0: return world.crash(id);
            case 1: return world.partition({{id, any_node() == id ? next(id) : next(next(id))}});
            case 2: return world.cut(id, next(id));
            case 3:
                return world.step_clock(
                    id, std::chrono::hours(uniform_between(random_, -20'000, 20'000)));
            case 4: return lose_disk(id);
            case 5: return world.heal();
            default: return world.restart(id);
        }
    }
    static trace::node_id next(trace::node_id id) { return (id + 1) % managers::size; }
    // One disk is replaced at a time, as for the map itself.
    void lose_disk(trace::node_id id) {
        for (trace::node_id other = 0; other < managers::size; ++other)
            if (nodes_.find(other) == nullptr || nodes_.at(other).status().is_recovering) return;
        ++(*counts_)["lost disks"];
        nodes_.lose_disk(id);
    }
    void heal() {
        nodes_.world.heal();
        nodes_.world.links().set_profile({});
        for (trace::node_id id = 0; id < managers::size; ++id)
            if (nodes_.find(id) == nullptr) nodes_.world.restart(id);
        nodes_.run_ready_for(seconds(60));
    }

    managers nodes_;
    rng random_;
    test::fault_counts* counts_;
};

test::fault_counts run_manager_swarm(std::uint64_t seeds) {
    test::fault_counts counts;
    for (std::uint64_t i = 0; i < seeds; ++i) {
        CAPTURE(test::seed() + i);
        manager_swarm(test::seed() + i, counts).run();
    }
    return counts;
}

}  // namespace

TEST_CASE("of two changes that are proposed at once, one begins", "[ring_manager]") {
    managers nodes(test::seed());
    nodes.change(0, "abd", seconds(60));
    nodes.change(1, "abe", seconds(60));
    nodes.run_ready_for(seconds(30));
    CHECK(nodes.changes == 1);
    CHECK(nodes.views.size() == 3);
    CHECK(nodes.disagreements == 0);
}

TEST_CASE("a view that was chosen survives the loss of an acceptor's disk", "[ring_manager]") {
    managers nodes(1);
    // Only a and b accept the view, and only a and d learn that it is chosen.
    nodes.world.partition({{0, 1, 3}});
    nodes.change(0, "abd", seconds(60));
    REQUIRE(nodes.world.run_until([&] { return nodes.views.size() == 2; }, seconds(10)));
    nodes.world.partition({{0, 3}});
    nodes.lose_disk(1);
    nodes.change(2, "abe", seconds(60));
    nodes.world.run_for(seconds(30));
    CHECK(nodes.at(1).status().is_recovering);
    CHECK(nodes.at(2).view().number() == 1);
    nodes.world.heal();
    nodes.run_ready_for(seconds(30));
    CHECK(nodes.at(2).view() == ring_view(ring_of_letters("abd"), 3));
    CHECK(nodes.disagreements == 0);
}

TEST_CASE("a manager refuses a view that does not follow its own", "[ring_manager]") {
    const ring_view first(ring_of_letters("abc"));
    ring_manager manager("a", first, {.is_new_cluster = true});
    ring_manager::output out;
    ring_manager::message m{.kind = replication::detail::ring_message_kind::accept,
                            .cluster = manager.cluster(),
                            .number = 1,
                            .vote = {.promised = {.round = 1}}};
    CHECK(manager.receive("b", m, {}, out).error() == ring_errc::invalid_view);
    m.vote.value.emplace(ring_of_letters("abd"), 2);
    CHECK(manager.receive("b", m, {}, out).error() == ring_errc::invalid_view);
    ++m.cluster;
    CHECK(manager.receive("b", m, {}, out).error() == ring_errc::other_cluster);
    CHECK(out.records.empty());
    CHECK(out.messages.empty());
}

TEST_CASE("options of a ring manager") {
    test::option_rows<ring_manager_options> good;
    test::option_rows<ring_manager_options> bad;
    SET_ALONE(good, interval) = milliseconds(20);
    SET_ALONE(good, interval) = seconds(10);
    SET_ALONE(good, interval) = no_limit;
    SET_ALONE(good, is_new_cluster) = true;
    SET_ALONE(good, is_restored) = true;
    SET_ALONE(good, is_ring_fixed) = true;
    test::check_good(good, [](const ring_manager_options& options) {
        managers nodes(1, options);
        // Without a limit, the other nodes would wait for the turn of the crashed one for ever.
        if (options.interval != no_limit) nodes.world.crash(0);
        nodes.change(1, "bcd", seconds(100));
        nodes.run_ready_for(seconds(60));
        CHECK(nodes.changes == (options.is_ring_fixed ? 0 : 1));
    });

    SET_ALONE(bad, interval) = seconds(0);
    test::check_aborts(bad, [](const ring_manager_options& options) {
        const ring_manager manager("a", ring_of_letters("a"), options);
    });
}

TEST_CASE("ring managers agree through faults", "[ring_manager]") {
    test::fault_counts counts = run_manager_swarm(10);
    CHECK(counts["views"] >= 20);
}

TEST_CASE("ring managers agree in 5,000 seeds", "[.sweep]") {
    const std::uint64_t seeds = test::seeds_or(5'000);
    test::fault_counts counts = run_manager_swarm(seeds);
    test::print_counts(std::to_string(seeds) + " seeds from " + std::to_string(test::seed()),
                       counts);
    CHECK(counts["changes"] >= seeds);
    CHECK(counts["aborts"] > 0);
    CHECK(counts["lost disks"] > 0);
}
