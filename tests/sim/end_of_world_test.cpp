// SPDX-License-Identifier: BSL-1.0

// A world destroys its users' objects while its nodes still exist, because their destructors may use the nodes.

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include <coterie/sim/network.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

/// Records how many nodes its world has when it is destroyed.
class node_census {
public:
    node_census(const sim::world& world, std::vector<trace::node_id>& counts)
        : world_(&world), counts_(&counts) {}
    node_census(const node_census&) = delete;
    node_census& operator=(const node_census&) = delete;
    ~node_census() { counts_->push_back(world_->node_count()); }

private:
    const sim::world* world_;
    std::vector<trace::node_id>* counts_;
};

}  // namespace

TEST_CASE("programs, timers, callbacks and handlers end before the nodes of their world") {
    std::vector<trace::node_id> counts;
    std::optional<sim::network<int>> outliving;
    {
        sim::world world(1);
        outliving.emplace(world);
        const auto census = [&] { return std::make_unique<node_census>(world, counts); };
        world.add("first", [](sim::node& /*self*/) {});
        world.add("second", [&](sim::node& self) {
            self.after(std::chrono::hours(1), [held = census()] {});
            outliving->on_message(self, [held = census()](trace::node_id, int) {});
            return census();
        });
        world.after(std::chrono::hours(1), [held = census()] {});
        world.run_for(std::chrono::seconds(1));
        REQUIRE(counts.empty());
    }
    CHECK(counts == std::vector<trace::node_id>{2, 2, 2, 2});
}
