// SPDX-License-Identifier: BSL-1.0
// Two simulated workers take turns under a distributed lock with fencing tokens.
// docs/coordination.md does it on etcd.
#include <chrono>
#include <cstdint>
#include <iostream>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

using namespace coterie;
using namespace coterie::coordination;

// With three voters and servers, the lock would survive the loss of one.
void run_server(host& node) {
    const consensus::raft_identity identity{.name = node.name(), .first_voters = {"a"}};
    add_replicated_server(node, "locks", identity).value();
}

// Joins the lock's queue. The event `acquired` follows when it is this worker's turn.
void request_lock(hosted<client>& locks) {
    locks.call([](client& protocol, auto now, auto& out) {
        protocol.lock("jobs/nightly", {}, now, out);
    });
}

void release_lock(hosted<client>& locks, std::uint64_t request_number) {
    locks.call([&](client& protocol, auto now, auto& out) {
        protocol.end(request_number, now, out);
    });
}

void run_worker(host& node) {
    // Each client needs its own seed, from which it derives its lease id.
    const std::uint64_t seed = node.random()();
    auto& locks = *node.add("locks", client({.servers = {"a"}}, rng(seed))).value();

    locks.on_event([&](const client_event& event) {
        std::cout << node.name() << ": " << describe(event.what) << '\n';

        // A real worker must also stop its work at once on the event `lost`.
        if (event.what != client_event::acquired) {
            return;
        }

        // Put your work here. Send the fencing token with each write, and let the
        // receiver refuse a token that is smaller than one it has seen.
        std::cout << node.name() << ": works with token " << event.token.value << '\n';

        node.after(std::chrono::seconds(1), [&locks, request_number = event.number] {
            release_lock(locks, request_number);
        });
    });
    request_lock(locks);
}

int main() {
    // The argument is the seed of the simulation.
    sim::world world(1);
    sim::host_network net(world);
    net.add("a", run_server);
    net.add("x", run_worker);
    net.add("y", run_worker);
    world.run_for(std::chrono::seconds(10));
}
