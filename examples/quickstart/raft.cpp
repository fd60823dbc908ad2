// SPDX-License-Identifier: BSL-1.0
// Three simulated nodes share a counter by Raft.
// docs/consensus.md runs it on real machines.
#include <chrono>
#include <cstdio>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

using namespace coterie;

// Put your state here. The result of apply must depend only on the state and the
// command, because every replica runs it.
struct counter {
    using command = int;
    using answer = int;

    answer apply(const command& amount) {
        count += amount;
        return count;
    }

    int count = 0;

    // A snapshot holds these fields.
    COTERIE_FIELDS(count)
};

// The simulation calls this function at each start of a node.
void run_node(host& node) {
    const consensus::raft_identity identity{
        .name = node.name(),
        .first_voters = {"a", "b", "c"},
    };
    const auto added = node.add("counter", consensus::replicated<counter>(identity));
    if (!added) {
        std::fprintf(stderr, "cannot start: %s\n", to_string(added.error()).c_str());
        return;
    }
    auto& shared = **added;

    // The callback runs when a majority has the command on disk.
    shared.submit(1, [&node](const auto& count) {
        if (!count) {
            std::fprintf(stderr, "cannot add: %s\n", describe(count.error()));
            return;
        }
        std::printf("%s: the count is %d\n", node.name().c_str(), *count);
    });
}

int main() {
    // The argument is the seed. Equal seeds give equal runs.
    sim::world world(1);
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c"}) {
        net.add(name, run_node);
    }
    world.run_for(std::chrono::seconds(5));
}
