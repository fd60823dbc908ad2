// SPDX-License-Identifier: BSL-1.0

// Structs with COTERIE_FIELDS in a simulated Raft cluster.

#include <coterie/core/fields.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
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

struct branch {
    std::vector<branch> inside;
    COTERIE_FIELDS(inside)
};

/// Each command makes the state one level deeper.
struct growing_tree {
    using command = std::uint32_t;
    using answer = std::uint32_t;
    answer apply(command /*unused*/) {
        branch parent;
        parent.inside.push_back(std::move(root));
        root = std::move(parent);
        return ++levels;
    }

    branch root;
    std::uint32_t levels = 0;
    COTERIE_FIELDS(root, levels)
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

TEST_CASE("fields: a Raft state that nests deeper than a message is restored from its snapshot") {
    using shared_tree = coterie::consensus::replicated<growing_tree>;
    coterie::sim::world world(1);
    coterie::sim::host_network net(world);
    coterie::hosted<shared_tree>* shared = nullptr;
    net.add("a", [&shared](coterie::host& node) {
        shared_tree tree({.name = node.name(), .first_voters = {"a"}}, {.snapshot_after_bytes = 1});
        shared = node.add("tree", std::move(tree)).value();
    });
    world.run_for(std::chrono::seconds(5));
    for (int i = 0; i < 200; ++i) {
        const auto number = shared->call(
            [](auto& protocol, auto now, auto& out) { return protocol.submit(0, now, out); });
        REQUIRE(number.has_value());
        world.run_for(std::chrono::milliseconds(100));
    }
    world.crash(0);
    world.restart(0);
    world.run_for(std::chrono::seconds(5));
    CHECK(shared->protocol().machine().levels == 200);
}
