// SPDX-License-Identifier: BSL-1.0
// Tests with 100 seeds that a server counts each request once, although the client
// retries over a lossy network. docs/sim.md has the rest.
#include <chrono>
#include <cstdio>
#include <set>

#include <coterie/sim/network.hpp>
#include <coterie/sim/task.hpp>
#include <coterie/sim/world.hpp>

using namespace coterie;

constexpr int request_count = 10;
constexpr std::chrono::milliseconds reply_timeout(100);

// A run depends only on its seed, so a failure can be replayed.
bool passes(unsigned seed) {
    sim::world world(seed);
    world.links().set_profile({.loss = 0.3});

    // A request is a number, and its acknowledgement is the same number.
    sim::network<int> net(world);

    int count = 0;
    std::set<int> seen;
    const auto server = world.add("server", [&](sim::node& self) {
        net.on_message(self, [&](auto client, int request) {
            // Without this check, a retry counts twice and the test fails.
            if (!seen.contains(request)) {
                seen.insert(request);
                ++count;
            }
            net.send(self, client, request);
        });
    });

    // The client repeats each request until the server acknowledges it.
    world.add("client", [&](sim::node& self) -> sim::task<> {
        int request = 0;
        while (request < request_count) {
            net.send(self, server, request);
            const auto reply = co_await net.receive(self, reply_timeout);
            if (reply && reply->message == request) {
                ++request;
            }
        }
    });

    world.run_for(std::chrono::minutes(1));
    return count == request_count;
}

int main() {
    for (unsigned seed = 1; seed <= 100; ++seed) {
        if (!passes(seed)) {
            std::fprintf(stderr, "seed %u fails\n", seed);
            return 1;
        }
    }
    std::puts("100 seeds pass");
}
