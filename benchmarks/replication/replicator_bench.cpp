// SPDX-License-Identifier: BSL-1.0

// What the CRDT replicator costs on simulated hosts: the time of a burst of updates, the deltas of one update, the whole
// states under load, and the size of a map of counters after restarts.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <benchmark/benchmark.h>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/measure.hpp"

namespace {

using namespace coterie;

using number_set = crdt::or_set<int>;
using counter_map = crdt::or_map<int, crdt::pn_counter<>>;

constexpr int counters = 1000;
constexpr int long_burst = 100'000;
constexpr std::chrono::seconds patience(10);

auto change(number_set& set, const causality::replica_id& me, int i) { return set.add(me, i); }
auto change(counter_map& map, const causality::replica_id& me, int i) {
    return map.update(me, i % counters, [&](auto& count) { return count.increment(me); });
}

/// A full mesh with default options, whose first node writes.
template <class State>
class replicator_mesh {
public:
    using protocol = replication::replicator<State>;

    explicit replicator_mesh(unsigned nodes) {
        replication::replicator_options options;
        for (unsigned n = 0; n < nodes; ++n) options.peers.push_back(std::to_string(n));
        const auto run_node = [options](host& node) {
            bench::require(node.add("value", protocol(options)).has_value(), "a replicator starts");
        };
        for (const std::string& name : options.peers) net_.add(name, run_node);
        world.run_for(patience);
    }

    hosted<protocol>& at(unsigned n) {
        return *world.program<sim::host>(n)->template find<protocol>("value");
    }

    /// Makes updates with a pause after each, and runs until each is durable on all nodes.
    void write(int updates, std::chrono::microseconds pause = {}) {
        int acknowledged = 0;
        const auto count = [&acknowledged](const auto& result) {
            acknowledged += result.has_value() ? 1 : 0;
        };
        for (int i = 0; i < updates; ++i) {
            const auto apply = [i](State& value, causality::replica_id me) {
                return change(value, me, i);
            };
            at(0).update(apply, {.replicas = world.node_count()}, patience, count);
            if (pause.count() > 0) world.run_for(pause);
        }
        bench::require(world.run_until([&] { return acknowledged == updates; }, patience),
                       "all updates are acknowledged");
    }

    /// Stops the first node gracefully, which hands off its shares, and starts it again.
    void restart_writer() {
        bool has_stopped = false;
        world.program<sim::host>(0)->stop(patience, [&](bool is_clean) { has_stopped = is_clean; });
        bench::require(world.run_until([&] { return has_stopped; }, patience), "the writer stops");
        world.restart(0);
        world.run_for(patience);
    }

    /// Returns the sum of a counter over all nodes, once they are quiet.
    double total(std::uint64_t crdt::anti_entropy_status::* counter) {
        world.run_for(patience);
        std::uint64_t sum = 0;
        for (unsigned n = 0; n < world.node_count(); ++n)
            sum += at(n).protocol().status().exchange.*counter;
        return static_cast<double>(sum);
    }

    sim::world world{1};

private:
    sim::host_network net_{world, {.max_calls = long_burst}};
};

template <class State>
void measure_bursts(const std::string& name) {
    const auto burst_of = [](int updates) {
        return [updates](benchmark::State& state) {
            while (state.KeepRunning()) replicator_mesh<State>(3).write(updates);
        };
    };
    const std::string shorter = "replicator_burst_10000_" + name;
    const std::string longer = "replicator_burst_100000_" + name;
    bench::measure(shorter.c_str(), {}, burst_of(long_burst / 10));
    bench::measure(longer.c_str(), bench::at_most(shorter.c_str(), 12), burst_of(long_burst));
}

void count_deltas(benchmark::UserCounters& counted) {
    for (const unsigned nodes : {3U, 10U, 30U, 50U}) {
        replicator_mesh<number_set> mesh(nodes);
        const double before = mesh.total(&crdt::anti_entropy_status::deltas_sent);
        mesh.write(1);
        counted[std::to_string(nodes) + " nodes"] =
            mesh.total(&crdt::anti_entropy_status::deltas_sent) - before;
    }
}

void count_states(benchmark::UserCounters& counted) {
    replicator_mesh<number_set> mesh(3);
    const double before = mesh.total(&crdt::anti_entropy_status::states_sent);
    mesh.write(250'000, std::chrono::microseconds(20));
    counted["whole states"] = mesh.total(&crdt::anti_entropy_status::states_sent) - before;
}

void count_bytes(benchmark::UserCounters& counted) {
    replicator_mesh<counter_map> mesh(3);
    mesh.write(counters);
    for (int restarts = 1; restarts <= 1000; ++restarts) {
        mesh.restart_writer();
        mesh.write(counters);
        if (restarts != 1 && restarts != 1000) continue;
        const std::size_t bytes = encode(mesh.at(0).state()).size();
        counted["bytes after " + std::to_string(restarts)] = static_cast<double>(bytes);
    }
}

[[maybe_unused]] const bool replicator_registered = [] {
    bench::keep_memory();
    measure_bursts<number_set>("or_set");
    measure_bursts<counter_map>("counter_map");
    bench::count("replicator_deltas_of_one_update", count_deltas);
    bench::count("replicator_at_50000_updates_a_second", count_states);
    bench::count("replicator_restarts_with_1000_counters", count_bytes);
    return true;
}();

}  // namespace
