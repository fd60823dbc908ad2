// SPDX-License-Identifier: BSL-1.0
#pragma once

// A cluster of the engine raft in a simulation.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/clock_faults.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/engine_raft.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "support/catch.hpp"

namespace coterie::test {

/// Nodes n1, n2 ... that each run the engine.
class raft_cluster {
public:
    static constexpr std::chrono::milliseconds election_timeout{500};

    raft_cluster(std::uint64_t seed, trace::node_id first, trace::node_id later = 0,
                 kv::read_mode reads = kv::read_mode::by_index)
        : world(seed), net_(world), engines_(first + later) {
        const std::vector<std::string> names = sim::node_names(first + later);
        const std::vector<std::string> voters(names.begin(), names.begin() + first);
        for (trace::node_id n = 0; n < names.size(); ++n) {
            kv::raft_engine_options options{
                .first_voters = n < first ? voters : std::vector<std::string>(),
                .reads = reads,
                .election_timeout = election_timeout,
                .timeout = std::chrono::seconds(2)};
            net_.add(names[n], [this, n, options, voters](host& node) mutable {
                options.founding = founding;
                options.max_state_bytes = max_state_bytes;
                engines_[n] = with_clock_guard(node, kv::start_raft_engine(node, options).value(),
                                               voters, false);
            });
        }
    }

    /// Sends commands that fit together to a node. Returns: whether it is up.
    bool send(trace::node_id to, const std::vector<kv::words>& commands, kv::reply_handler done,
              bool is_transaction = false) {
        return world.on<sim::host>(to, [&](const sim::host& node) {
            const auto kept = std::make_shared<std::vector<kv::operation>>();
            std::vector<kv::operation>& operations = *kept;
            operations.reserve(commands.size());
            for (const kv::words& c : commands)
                operations.push_back(kv::parse_operation(c, kv::milliseconds_of(node)).value());
            for (kv::operation& o : operations) o.is_in_transaction = is_transaction;
            const std::size_t begun = engines_[to]->execute(
                operations, [kept, done = std::move(done)](std::string replies) mutable {
                    done(std::move(replies));
                });
            REQUIRE(begun == commands.size());
        });
    }

    /// Sends commands, and waits for their replies. "nothing": there were none.
    std::string ask_all(trace::node_id to, const std::vector<kv::words>& commands) {
        return wait([&](kv::reply_handler done) { send(to, commands, std::move(done)); });
    }
    std::string ask(trace::node_id to, const kv::words& command) { return ask_all(to, {command}); }
    std::string transact(trace::node_id to, const std::vector<kv::words>& commands) {
        return wait([&](kv::reply_handler done) { send(to, commands, std::move(done), true); });
    }
    /// Takes one step of a scan, and waits for it.
    std::expected<kv::key_page, std::string> scan(trace::node_id at, std::uint64_t cursor) {
        const auto page =
            std::make_shared<std::expected<kv::key_page, std::string>>(std::unexpect, "nothing");
        wait([&](kv::reply_handler done) {
            world.on<sim::host>(at, [&](const sim::host&) {
                engines_[at]->scan(cursor, 3,
                                   [page, done = std::move(done)](
                                       std::expected<kv::key_page, std::string> p) mutable {
                                       *page = std::move(p);
                                       done("");
                                   });
            });
        });
        return *page;
    }
    /// Sends a command KV, and waits for its reply.
    std::string administer(trace::node_id to, const kv::words& command) {
        return wait([&](kv::reply_handler done) {
            world.on<sim::host>(
                to, [&](const sim::host&) { engines_[to]->administer(command, std::move(done)); });
        });
    }
    void meet(trace::node_id at, const std::string& name) {
        engines_[at]->set_reachable(name, true);
    }
    std::string field(trace::node_id of, std::string_view name) {
        for (const auto& [field, value] : engines_[of]->status())
            if (field == name) return value;
        return "?";
    }
    trace::node_id leader() {
        for (trace::node_id n = 0; n < engines_.size(); ++n)
            if (field(n, "role") == "leader") return n;
        FAIL("nobody leads");
        return 0;
    }

    sim::world world;
    kv::founding_state founding = kv::founding_state::settled;  ///< Nodes start in this state.
    std::size_t max_state_bytes = kv::raft_engine_options().max_state_bytes;

private:
    template <class Start>
    std::string wait(Start start) {
        // It may come when nobody waits any more.
        const auto reply = std::make_shared<std::optional<std::string>>();
        start([reply](std::string r) { *reply = std::move(r); });
        world.run_until([&] { return reply->has_value(); }, std::chrono::seconds(3));
        return reply->value_or("nothing");
    }

    sim::host_network net_;
    std::vector<std::unique_ptr<kv::engine>> engines_;
};

}  // namespace coterie::test
