// SPDX-License-Identifier: BSL-1.0

// Structs with COTERIE_FIELDS in a simulated Raft cluster.

#include <coterie/core/fields.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

namespace {

struct order {
    std::string item = "tea";
    std::uint32_t amount = 1;
    COTERIE_FIELDS(item, amount)
    bool operator==(const order&) const = default;
};

struct stock {
    using command = order;
    using answer = std::uint32_t;
    answer apply(const order& x) { return amounts[x.item] += x.amount; }

    std::map<std::string, std::uint32_t> amounts;
    COTERIE_FIELDS(amounts)
};

}  // namespace

TEST_CASE("fields: structs are the command and the state of Raft") {
    using shared_stock = coterie::consensus::replicated<stock>;
    std::multiset<std::uint32_t> answers;
    coterie::sim::world world(1);
    coterie::sim::host_network net(world);
    const auto run_node = [&answers](coterie::host& node) {
        auto& shared =
            *node.add("stock", shared_stock({.name = node.name(), .first_voters = {"a", "b", "c"}}))
                 .value();
        shared.on_event([&answers](const shared_stock::event& e) {
            if (e.what == shared_stock::event::answered) answers.insert(e.answer);
        });
        node.after(std::chrono::seconds(2), [&shared] {
            const auto number = shared.call([](auto& protocol, auto now, auto& out) {
                return protocol.submit(order{.amount = 7}, now, out);
            });
            CHECK(number.has_value());
        });
    };
    for (const char* name : {"a", "b", "c"}) net.add(name, run_node);
    world.run_for(std::chrono::seconds(5));
    CHECK(answers == std::multiset<std::uint32_t>{7, 14, 21});
}
