// SPDX-License-Identifier: BSL-1.0
#pragma once

// A cluster of the engine dynamo in a simulation.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/clock_faults.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "support/catch.hpp"

namespace coterie::test {

/// Nodes that run the engine on simulated disks.
class dynamo_cluster {
public:
    using store = replication::logged_store<std::string, kv::entry, sim::disk>;

    /// The first node may have been told of another number of copies. Guarded nodes compare their clocks.
    dynamo_cluster(std::uint64_t seed, std::size_t size, unsigned first_n = 3,
                   bool is_guarded = false)
        : world(seed), first_n_(first_n), is_guarded_(is_guarded), net_(world), engines_(size) {
        for (std::size_t i = 0; i < size; ++i) names_.push_back("n" + std::to_string(i + 1));
        for (std::size_t i = 0; i < size; ++i)
            net_.add(names_[i], [this, i](host& node) { run_node(i, node); });
    }

    /// Carries out a command at a node. `then` gets the reply, or nothing, where there is none for long.
    void ask(std::size_t node, kv::words command, std::function<void(std::string)> then) {
        const auto told = std::make_shared<std::function<void(std::string)>>(std::move(then));
        const auto tell = [told](std::string reply) {
            if (auto f = std::exchange(*told, nullptr)) f(std::move(reply));
        };
        const bool is_up = world.on<sim::host>(static_cast<trace::node_id>(node), [&](host& h) {
            if (kv::is_word(command.front(), "KV"))
                return engines_[node]->administer(command, tell);
            std::vector<kv::operation> one{
                kv::parse_operation(command, kv::milliseconds_of(h)).value()};
            (void)engines_[node]->execute(one, tell);
        });
        if (is_up)
            world.after(std::chrono::seconds(5), [tell] { tell("-TIMEOUT no reply\r\n"); });
        else
            world.after(std::chrono::milliseconds(10),
                        [tell] { tell("-CLUSTERDOWN no such node\r\n"); });
    }
    /// The same, and waits.
    std::string reply_to(std::size_t node, kv::words command) {
        std::optional<std::string> reply;
        ask(node, std::move(command), [&](std::string r) { reply = std::move(r); });
        (void)world.run_until([&] { return reply.has_value(); }, std::chrono::seconds(10));
        return reply.value_or("nothing");
    }
    /// What one client gets for commands that it sends at once. Requires: they can be carried out together.
    std::string replies_to(std::size_t node, const std::vector<kv::words>& commands) {
        std::optional<std::string> replies;
        std::vector<kv::operation> all;
        world.on<sim::host>(static_cast<trace::node_id>(node), [&](host& h) {
            all.reserve(commands.size());
            for (const kv::words& c : commands)
                all.push_back(kv::parse_operation(c, kv::milliseconds_of(h)).value());
            const std::size_t begun =
                engines_[node]->execute(all, [&](std::string r) { replies = std::move(r); });
            REQUIRE(begun == commands.size());
        });
        (void)world.run_until([&] { return replies.has_value(); }, std::chrono::seconds(10));
        return replies.value_or("nothing");
    }
    /// Carries out one step of SCAN at a node, and waits.
    std::expected<kv::key_page, std::string> scan(std::size_t node, std::uint64_t cursor,
                                                  std::size_t count) {
        std::optional<std::expected<kv::key_page, std::string>> page;
        world.on<sim::host>(static_cast<trace::node_id>(node), [&](host&) {
            engines_[node]->scan(cursor, count, [&](auto found) { page = std::move(found); });
        });
        REQUIRE(world.run_until([&] { return page.has_value(); }, std::chrono::seconds(10)));
        return *std::move(page);
    }
    [[nodiscard]] std::string status_of(std::size_t node, const std::string& field) const {
        for (const auto& [name, value] : engines_[node]->status())
            if (name == field) return value;
        return "nothing";
    }
    [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
    [[nodiscard]] std::size_t size() const { return names_.size(); }

    sim::world world;
    bool is_new = true;

private:
    void run_node(std::size_t i, host& node) {
        sim::node& machine = static_cast<sim::host&>(node).machine();
        auto kept = store::open(machine.disk(), "copies");
        if (!kept.has_value()) std::abort();
        const auto connect = [&](hosted<kv::entry_map>& map,
                                 callback<void(const kv::entry_answer&)> on_answer)
            -> callback<void(const kv::entry_map::event&)> {
            return replication::store_driver<kv::entry_map, store>(
                map, *std::move(kept), std::move(on_answer), [&machine](callback<void()> then) {
                    machine.after(machine.disk().draw_sync_time(), std::move(then));
                });
        };
        const unsigned majority = size() == 1 ? 1 : 2;
        engines_[i] = kv::start_dynamo_engine(node,
                                              {.nodes = names_,
                                               .n = i == 0 ? first_n_ : 3,
                                               .r = majority,
                                               .w = majority,
                                               .is_new_cluster = is_new},
                                              connect)
                          .value();
        if (is_guarded_) engines_[i] = with_clock_guard(node, std::move(engines_[i]), names_, true);
    }

    unsigned first_n_;
    bool is_guarded_;
    sim::host_network net_;
    std::vector<std::string> names_;
    std::vector<std::unique_ptr<kv::engine>> engines_;
};

}  // namespace coterie::test
