// SPDX-License-Identifier: BSL-1.0
#include <chrono>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "consensus/extern_protocol/counter.hpp"
#include "support/catch.hpp"

using namespace coterie;

TEST_CASE("a protocol that another file instantiates commits and recovers") {
    sim::world world(1);
    sim::host_network net(world);
    int count = 0;
    const auto id = net.add("a", [&count](host& node) {
        const consensus::raft_identity identity{.name = "a", .first_voters = {"a"}};
        auto& shared = *node.add("counter", consensus::replicated<counter>(identity)).value();
        shared.submit(5, [&count](const auto& result) { count = result.value(); });
    });
    world.run_for(std::chrono::seconds(5));
    CHECK(count == 5);

    world.crash(id);
    world.restart(id);
    world.run_for(std::chrono::seconds(5));
    CHECK(count == 10);
}
