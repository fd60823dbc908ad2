// SPDX-License-Identifier: BSL-1.0
#pragma once

// Replicators on simulated hosts, with backups of their disks.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

namespace coterie::test {

/// One field of each kind that the replicator treats in its own way.
struct shop {
    crdt::pn_counter<> visits;
    crdt::or_set<int> items;
    crdt::or_map<int, crdt::pn_counter<>> views;
    crdt::bounded_counter<> seats;
    crdt::g_set<std::uint64_t> orders;
    COTERIE_CRDT_FIELDS(visits, items, views, seats, orders)
};

inline auto add_item(int item) {
    return [item](shop& s, causality::replica_id me) { REQUIRE(s.items.add(me, item)); };
}

/// Counts in the first `keys` keys of the map, and in the plain counter.
inline auto view_pages(int amount, int keys = 1) {
    return [amount, keys](shop& s, causality::replica_id me) {
        REQUIRE(s.visits.increment(me, amount));
        for (int key = 0; key < keys; ++key) REQUIRE(s.views.increment(me, key, amount));
    };
}

using disk_image = std::map<std::string, std::vector<std::byte>>;

template <class State>
class replicator_cluster {
public:
    using protocol = replication::replicator<State>;
    using replica = hosted<protocol>;
    using change = std::function<void(State&, causality::replica_id)>;
    using result = call_result<void, crdt::crdt_errc>;

    /// Starts a full mesh, and lets it settle.
    explicit replicator_cluster(trace::node_id count, replication::replicator_options chosen = {},
                                std::uint64_t seed = 1, const sim::host_limits& limits = {})
        : options(std::move(chosen)), world(seed), net_(world, limits) {
        for (trace::node_id n = 0; n < count; ++n) options.peers.push_back(name_of(n));
        for (trace::node_id n = 0; n < count; ++n) add_node();
        settle();
    }

    static std::string name_of(trace::node_id n) { return "n" + std::to_string(n); }

    void add_node() {
        const trace::node_id n = world.node_count();
        net_.add(name_of(n), [this, n](host& node) {
            if (guest_ != nullptr) return std::exchange(guest_, nullptr)(node);
            const auto added = node.add("value", protocol(options));
            REQUIRE(added.has_value());
            on_start(n, node, **added);
        });
    }

    /// Restarts a node with another program, which runs until the next restart.
    void run_guest(trace::node_id n, std::function<void(host&)> program) {
        guest_ = std::move(program);
        world.restart(n);
    }

    [[nodiscard]] replica& at(trace::node_id n) {
        return *world.program<sim::host>(n)->template find<protocol>("value");
    }
    [[nodiscard]] const State& state(trace::node_id n) { return at(n).state(); }
    [[nodiscard]] replication::replicator_status status(trace::node_id n) {
        return at(n).protocol().status();
    }

    /// Calls `begin(callback)`, and runs the simulation until that has its result.
    template <class Value = void, class Begin>
    call_result<Value, crdt::crdt_errc> complete(Begin begin) {
        std::vector<call_result<Value, crdt::crdt_errc>> outcomes;
        begin([&](auto outcome) { outcomes.push_back(std::move(outcome)); });
        REQUIRE(world.run_until([&] { return !outcomes.empty(); }, 2 * timeout));
        return outcomes.front();
    }
    /// Runs the simulation until an update has its result.
    template <class Change>
    result try_update(trace::node_id n, Change f, std::size_t replicas = 1) {
        return complete(
            [&](auto done) { at(n).update(std::move(f), {.replicas = replicas}, timeout, done); });
    }
    void update(trace::node_id n, const change& f, std::size_t replicas = 1) {
        REQUIRE(try_update(n, f, replicas).has_value());
    }

    void settle() { world.run_for(std::chrono::seconds(10)); }

    /// Stops a node and ends its process. Returns: what it has left behind.
    std::string stop(trace::node_id n, bool is_leaving = false) {
        host& node = *world.program<sim::host>(n);
        bool has_stopped = false;
        const auto done = [&](bool /*is_clean*/) { has_stopped = true; };
        is_leaving ? node.leave(timeout, done) : node.stop(timeout, done);
        REQUIRE(world.run_until([&] { return has_stopped; }, 2 * timeout));
        std::string left_behind = node.left_behind();
        world.crash(n);
        return left_behind;
    }
    std::string leave(trace::node_id n) { return stop(n, true); }
    void catch_up(trace::node_id n) {
        REQUIRE(world.run_until([&] { return status(n).is_caught_up; }, std::chrono::minutes(2)));
    }
    void restart_gracefully(trace::node_id n) {
        REQUIRE(stop(n).empty());
        world.restart(n);
        catch_up(n);
    }

    /// Adds nodes of which each has only its neighbours as peers.
    void add_chain(trace::node_id count) {
        on_start = [count](trace::node_id n, host& /*node*/, replica& value) {
            if (n > 0) value.add_peer(name_of(n - 1));
            if (n + 1 < count) value.add_peer(name_of(n + 1));
        };
        for (trace::node_id n = 0; n < count; ++n) add_node();
        settle();
    }
    /// Adds nodes that take their peers from SWIM. Each start has the other running nodes as its contacts.
    void add_members(int count) {
        on_start = [this](trace::node_id /*n*/, host& node, replica& value) {
            std::vector<std::string> contacts;
            for (trace::node_id other = 0; other < world.node_count(); ++other)
                if (world.program<sim::host>(other) != nullptr) contacts.push_back(name_of(other));
            REQUIRE(replication::follow_members(node, value, {.contacts = contacts}));
        };
        for (int i = 0; i < count; ++i) add_node();
        settle();
    }

    void restart_all() {
        for (trace::node_id n = 0; n < world.node_count(); ++n) world.crash(n);
        for (trace::node_id n = 0; n < world.node_count(); ++n) world.restart(n);
    }

    /// Heals the network. Returns: the state that all replicas then have.
    const State& converged() {
        world.heal();
        settle();
        for (trace::node_id n = 1; n < world.node_count(); ++n) REQUIRE((state(n) == state(0)));
        return state(0);
    }

    /// Copies the files of a node, as a snapshot of its file system does.
    [[nodiscard]] disk_image back_up(trace::node_id n) {
        disk_image image;
        const sim::disk& disk = world.at(n).disk();
        for (const std::string& file : disk.files()) image[file] = disk.read(file);
        return image;
    }
    /// Starts a node from other files.
    void restore(trace::node_id n, const disk_image& image) {
        world.crash(n);
        sim::disk& disk = world.at(n).disk();
        disk.wipe();
        for (const auto& [file, bytes] : image) {
            REQUIRE(disk.append(file, bytes));
            REQUIRE(disk.sync_now(file));
        }
        world.restart(n);
    }

    /// Returns the sum of a counter over all nodes.
    [[nodiscard]] std::uint64_t total(std::uint64_t crdt::anti_entropy_status::* counter) {
        std::uint64_t sum = 0;
        for (trace::node_id n = 0; n < world.node_count(); ++n) sum += status(n).exchange.*counter;
        return sum;
    }

    static constexpr std::chrono::seconds timeout{5};

    replication::replicator_options options;
    std::function<void(trace::node_id, host&, replica&)> on_start = [](auto&&...) {};
    sim::world world;

private:
    std::function<void(host&)> guest_;
    sim::host_network net_;
};

using shop_cluster = replicator_cluster<shop>;

}  // namespace coterie::test
