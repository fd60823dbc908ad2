// SPDX-License-Identifier: BSL-1.0
// Two simulated workers take turns under a lock. docs/coordination.md does it on etcd.
#include <chrono>
#include <iostream>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

using namespace coterie;
using namespace coterie::coordination;

void run_server(host& node) {
    add_replicated_server(node, "locks", {.name = node.name(), .first_voters = {"a"}}).value();
}

void run_worker(host& node) {
    auto& locks = *node.add("locks", client({.servers = {"a"}}, rng(node.random()()))).value();
    locks.on_event([&](const client_event& e) {
        std::cout << node.name() << ": " << describe(e.what) << '\n';
        if (e.what != e.acquired) return;  // On the event `lost`, stop the work at once.
        // Put your work here. Send the fencing token with each write, and refuse smaller ones.
        std::cout << node.name() << ": works with token " << e.token.value << '\n';
        node.after(std::chrono::seconds(1), [&locks, number = e.number] {
            locks.call([&](auto& c, auto now, auto& out) { c.end(number, now, out); });
        });
    });
    locks.call([](auto& c, auto now, auto& out) { c.lock("jobs/nightly", {}, now, out); });
}

int main() {
    sim::world world(1);
    sim::host_network net(world);
    net.add("a", run_server);  // With three voters and servers, the lock survives the loss of one.
    for (const char* name : {"x", "y"}) net.add(name, run_worker);
    world.run_for(std::chrono::seconds(10));
}
