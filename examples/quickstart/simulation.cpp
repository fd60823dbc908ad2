// SPDX-License-Identifier: BSL-1.0
// Tests that retries over a lossy network count once, with 100 seeds. docs/sim.md has the rest.
#include <chrono>
#include <cstdio>
#include <set>

#include <coterie/sim/network.hpp>
#include <coterie/sim/task.hpp>
#include <coterie/sim/world.hpp>

using namespace coterie;

bool passes(unsigned seed) {
    sim::world world(seed);  // A run depends only on its seed, so a failure can be replayed.
    world.links().set_profile({.loss = 0.3});
    sim::network<int> net(world);
    int count = 0;
    const auto server = world.add("server", [&](sim::node& self) {
        net.on_message(self, [&, seen = std::set<int>()](auto from, int request) mutable {
            if (seen.insert(request).second) ++count;  // Without this check, the test fails.
            net.send(self, from, request);
        });
    });
    world.add("client", [&](sim::node& self) -> sim::task<> {
        for (int request = 0; request < 10;) {
            net.send(self, server, request);
            const auto reply = co_await net.receive(self, std::chrono::milliseconds(100));
            if (reply && reply->message == request) ++request;
        }
    });
    world.run_for(std::chrono::minutes(1));
    return count == 10;
}

int main() {
    for (unsigned seed = 1; seed <= 100; ++seed)
        if (!passes(seed)) return std::printf("seed %u fails\n", seed), 1;
    std::puts("100 seeds pass");
}
