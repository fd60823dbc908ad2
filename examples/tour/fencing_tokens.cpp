// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/fencing_token.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;
using coordination::client;
using coordination::client_event;
using coordination::fencing_token;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds lock_lease{3};

/// The same counter in two stores. Only the second store checks fencing tokens.
struct stored_counters {
    std::uint64_t unfenced = 0;
    std::uint64_t fenced = 0;
};

/// Three lock servers, and two clients that increment the counters while they hold the lock.
class lock_cluster {
public:
    lock_cluster() {
        for (const std::string& name : servers_)
            net_.add(name, [this](host& node) { start_server(node); });
        // Bob asks late, so that Alice gets the lock first.
        alice_ = net_.add("Alice", [this](host& node) { start_client(node, seconds(0)); });
        net_.add("Bob", [this](host& node) { start_client(node, seconds(2)); });
    }

    [[nodiscard]] const std::string& table() const noexcept { return table_; }
    [[nodiscard]] const stored_counters& counters() const noexcept { return counters_; }
    [[nodiscard]] std::uint64_t writes() const noexcept { return writes_; }
    [[nodiscard]] std::uint64_t rejected() const noexcept { return rejected_; }

    void run_for(std::chrono::nanoseconds duration) { world_.run_for(duration); }

    void pause_alice(seconds duration) {
        add_row(fmt::format("Alice pauses for {} s between a read and a write", duration.count()));
        world_.pause(alice_);
        world_.run_for(duration);
        world_.resume(alice_);
    }

private:
    static constexpr std::string_view columns = "{:>5}  {:<52}{:>9}{:>8}\n";

    void start_server(host& node) {
        coordination::add_replicated_server(
            node, "coordination",
            {.name = node.name(), .boot = node.boot(), .first_voters = servers_})
            .value();
    }

    void start_client(host& node, seconds lock_after) {
        auto& locks =
            *node.add("coordination", client({.servers = servers_, .lease = {.ttl = lock_lease}},
                                             rng(node.random()())))
                 .value();
        locks.on_event([this, &node, &locks](const client_event& event) {
            if (event.what != event.acquired) return;
            add_row(
                fmt::format("{} acquires the lock with token {}", node.name(), event.token.value));
            keep_incrementing(node, locks, event.number, event.token);
        });
        node.after(lock_after, [&locks] {
            locks.call([](client& protocol, steady_time now, client::output& out) {
                protocol.lock("counters", {}, now, out);
            });
        });
    }

    /// Checks the lock and reads the counters, then writes them half a second later. A pause can fall in between.
    void keep_incrementing(host& node, hosted<client>& locks, std::uint64_t lock,
                           fencing_token token) {
        if (!locks.protocol().holds(lock, node.now())) return;
        const stored_counters next{.unfenced = counters_.unfenced + 1,
                                   .fenced = counters_.fenced + 1};
        node.after(milliseconds(500), [this, &node, &locks, lock, token, next] {
            write(node.name(), token, next);
            node.after(milliseconds(500), [this, &node, &locks, lock, token] {
                keep_incrementing(node, locks, lock, token);
            });
        });
    }

    void write(const std::string& name, fencing_token token, const stored_counters& next) {
        ++writes_;
        counters_.unfenced = next.unfenced;
        std::string event =
            fmt::format("{} writes {} with token {}", name, next.fenced, token.value);
        if (fence_.admit(token)) {
            counters_.fenced = next.fenced;
        } else {
            ++rejected_;
            event += "; the fence rejects it";
        }
        add_row(event);
    }

    void add_row(std::string_view event) {
        const std::chrono::duration<double> time = world_.now().time_since_epoch();
        table_ += fmt::format(columns, fmt::format("{:.1f} s", time.count()), event,
                              counters_.unfenced, counters_.fenced);
    }

    const std::vector<std::string> servers_{"k1", "k2", "k3"};
    sim::world world_{1};
    sim::host_network net_{world_};
    trace::node_id alice_ = 0;
    stored_counters counters_;
    coordination::fence fence_;
    std::uint64_t writes_ = 0;
    std::uint64_t rejected_ = 0;
    std::string table_ = fmt::format(columns, "time", "event", "unfenced", "fenced");
};

}  // namespace

report fencing_tokens(const run_options& /*options*/) {
    lock_cluster cluster;
    // Alice has made her second read by this time, and has not written yet.
    cluster.run_for(milliseconds(2300));
    cluster.pause_alice(seconds(5));
    cluster.run_for(milliseconds(100));

    return {
        .setup = fmt::format("Two clients increment a counter under a lock. The lock is a lease, "
                             "which expires unless its holder renews it within {} seconds. Each "
                             "new holder gets a larger fencing token. The counter is stored twice, "
                             "and only the fenced store rejects an outdated token.",
                             lock_lease.count()),
        .table = cluster.table(),
        .result = fmt::format("The fenced store rejected {} of {} writes, and its counter is {}. "
                              "The unfenced store accepted them all, and its counter is {}.",
                              cluster.rejected(), cluster.writes(), cluster.counters().fenced,
                              cluster.counters().unfenced)};
}

}  // namespace tour
