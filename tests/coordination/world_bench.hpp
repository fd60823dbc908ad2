// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stores of this library and their clients, in the simulated world.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"
#include "support/coordination_suite.hpp"
#include "support/seed.hpp"

namespace coterie::test {

/// One server in memory, or three nodes with Raft.
class world_bench final : public coordination_bench {
public:
    explicit world_bench(std::size_t servers, std::uint64_t seed = test::seed(),
                         const coordination::server_options& options = {},
                         const sim::host_limits& limits = {})
        : world_(seed), net_(world_, limits), options_(options) {
        for (std::size_t i = 0; i < servers; ++i) servers_.push_back("s" + std::to_string(i));
        for (const std::string& name : servers_)
            net_.add(name, [this](host& node) { run_server(node); });
    }

    void add(const std::string& name, coordination::client_options options = {}) override {
        options.servers = servers_;
        net_.add(name, [this, name, options](host& node) {
            auto* c = node.add("coordination", client(options, rng(node.random()()))).value();
            c->on_event([this, name](const event& e) { events_[name].push_back(e); });
        });
    }
    void call(const std::string& name, action f) override {
        hosted_client(name)->call(
            [&](client& c, steady_time now, client::output& out) { f(c, now, out); });
    }
    std::vector<event> events(const std::string& name) override { return events_[name]; }
    bool run_until(callback<bool()> condition) override {
        for (int i = 0; i < 100'000 && !condition(); ++i)
            world_.run_for(std::chrono::milliseconds(1));
        return condition();
    }
    void run_for(std::chrono::nanoseconds d) override { world_.run_for(d); }
    void pause(const std::string& name, std::chrono::nanoseconds d) override {
        world_.pause(id(name));
        world_.run_for(d);
        world_.resume(id(name));
    }
    void cut_off(const std::string& name, bool is_cut) override {
        if (!is_cut) return world_.heal();
        for (const std::string& server : servers_) {
            world_.cut(id(name), id(server));
            world_.cut(id(server), id(name));
        }
    }
    void kill(const std::string& name) override { world_.crash(id(name)); }

    /// Adds a client that changes keys as an operator does.
    foreign_client operator_client() {
        add("operator");
        const auto change = [this](const coordination::transaction& t) {
            wait_for("operator", commit("operator", t), event::kind::committed);
        };
        const auto erase_below = [this, change](const std::string& prefix) {
            const auto read = begin("operator", [&](client& c, steady_time now, auto& out) {
                return c.read(coordination::all_below(prefix), now, out);
            });
            coordination::transaction all;
            for (const auto& k : wait_for("operator", read, event::kind::listed).keys)
                all.then.push_back(coordination::erase(k.key));
            change(all);
        };
        return {.put =
                    [change](const std::string& key, const std::string& value) {
                        change({.then = {coordination::put(key, value)}});
                    },
                .erase_below = erase_below};
    }
    /// The same, and forgets them.
    std::vector<event> take_events(const std::string& name) {
        return std::exchange(events_[name], {});
    }
    [[nodiscard]] const client& client_of(const std::string& name) {
        return hosted_client(name)->protocol();
    }
    /// What a server has.
    [[nodiscard]] const coordination::keyspace& keys(const std::string& server) {
        return world_.program<sim::host>(id(server))
            ->find<coordination::server>("coordination")
            ->protocol()
            .keys();
    }
    /// The options that a server gets at its next start.
    [[nodiscard]] coordination::server_options& server_options() noexcept { return options_; }
    [[nodiscard]] sim::world& world() noexcept { return world_; }
    [[nodiscard]] const std::vector<std::string>& servers() const noexcept { return servers_; }
    [[nodiscard]] trace::node_id id(const std::string& name) const { return *world_.find(name); }

private:
    void run_server(host& node) const {
        if (servers_.size() == 1)
            REQUIRE(node.add("coordination", coordination::server(options_)).has_value());
        else
            REQUIRE(coordination::add_replicated_server(
                        node, "coordination",
                        {.name = node.name(), .boot = node.boot(), .first_voters = servers_},
                        options_)
                        .has_value());
    }
    [[nodiscard]] hosted<client>* hosted_client(const std::string& name) {
        return world_.program<sim::host>(id(name))->find<client>("coordination");
    }

    sim::world world_;
    sim::host_network net_;
    coordination::server_options options_;
    std::vector<std::string> servers_;
    std::map<std::string, std::vector<event>> events_;
};

}  // namespace coterie::test
