// SPDX-License-Identifier: BSL-1.0
// Three simulated nodes share a counter by Raft. docs/consensus.md runs it on real machines.
#include <chrono>
#include <cstdio>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

using namespace coterie;

// Put your state here. The result of apply must depend only on the state and the command.
struct counter {
    using command = int;
    using answer = int;
    answer apply(const command& amount) { return count += amount; }
    int count = 0;
    COTERIE_FIELDS(count)
};
using shared_counter = consensus::replicated<counter>;

void run_node(host& node) {
    const auto shared =
        node.add("counter", shared_counter({.name = node.name(), .first_voters = {"a", "b", "c"}}));
    if (!shared) return (void)std::puts(to_string(shared.error()).c_str());
    // The callback comes when a majority has the command on disk.
    (*shared)->submit(1, [&node](auto count) {
        if (!count) return (void)std::puts(describe(count.error()));
        std::printf("%s: the count is %d\n", node.name().c_str(), *count);
    });
}

int main() {
    sim::world world(1);
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c"}) net.add(name, run_node);
    world.run_for(std::chrono::seconds(5));
}
