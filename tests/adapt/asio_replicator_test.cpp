// SPDX-License-Identifier: BSL-1.0

// Replicators on sockets without a directory, whose peers come from SWIM, called from other threads.

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/use_future.hpp>

#include <coterie/adapt/asio_handle.hpp>
#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/host_thread.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/replicator.hpp>

#include "support/catch.hpp"
#include "support/ports.hpp"

using namespace coterie;

TEST_CASE("threads update replicators in memory, which find each other through a seed") {
    using counter = crdt::pn_counter<>;
    using shared_counter = replication::replicator<counter>;
    static constexpr std::chrono::seconds patience(60);

    std::vector<std::unique_ptr<adapt::host_thread>> nodes;
    std::vector<adapt::asio_handle<shared_counter>> handles;
    std::vector<std::string> seeds;
    for (const char* name : {"a", "b", "c"}) {
        nodes.push_back(
            adapt::host_thread::open(
                {.name = name, .cluster = "test", .listen = "127.0.0.1:0", .seeds = seeds})
                .value());
        auto& node = nodes.back()->host();
        auto& replica = *node.add("count", shared_counter()).value();
        REQUIRE(replication::follow_members(node, replica).has_value());
        CHECK_FALSE(replica.protocol().status().is_durable);
        handles.push_back(node.handle(replica));
        if (seeds.empty()) seeds.push_back(node.address());
        nodes.back()->start();
    }

    const auto count_to_50 = [](const adapt::asio_handle<shared_counter>& shared) {
        const auto increment = [](counter& count, causality::replica_id me) {
            return count.increment(me);
        };
        for (int i = 0; i < 50; ++i) {
            if (!shared.update(increment, {.replicas = 3}, patience, asio::use_future).get())
                return;
        }
    };
    std::vector<std::thread> writers;
    writers.reserve(handles.size());
    for (const auto& shared : handles) writers.emplace_back(count_to_50, shared);
    for (std::thread& writer : writers) writer.join();

    const auto value_of = [](const counter& count) { return count.value(); };
    for (const auto& shared : handles)
        CHECK(shared.read(value_of, patience, asio::use_future).get().value() == 150);

    // A clean stop hands over what only this node has.
    const auto add = [](counter& count, causality::replica_id me) {
        return count.increment(me, 1000);
    };
    std::promise<bool> stopped;
    auto& first = nodes[0]->host();
    // The callback runs on the host's thread, so no tick comes between its two calls.
    handles[0].read(value_of, patience, [&](const auto& /*count*/) {
        first.find<shared_counter>("count")->update(add, patience, [](const auto& /*stored*/) {});
        first.stop(patience, [&](bool is_in_time) { stopped.set_value(is_in_time); });
    });
    REQUIRE(stopped.get_future().get());
    const auto at_b = handles[1].read(value_of, patience, asio::use_future).get().value();
    const auto at_c = handles[2].read(value_of, patience, asio::use_future).get().value();
    CHECK(std::max(at_b, at_c) == 1150);
}

TEST_CASE("new replicators are not ready while the seed with the data is silent") {
    using counter = crdt::pn_counter<>;
    using shared_counter = replication::replicator<counter>;
    std::vector<std::unique_ptr<adapt::host_thread>> nodes;
    std::vector<adapt::asio_handle<shared_counter>> handles;
    std::vector<std::string> seeds;
    for (const char* name : {"old", "b", "c"}) {
        nodes.push_back(
            adapt::host_thread::open(
                {.name = name, .cluster = "test", .listen = "127.0.0.1:0", .seeds = seeds})
                .value());
        auto& node = nodes.back()->host();
        auto& replica = *node.add("count", shared_counter()).value();
        REQUIRE(replication::follow_members(node, replica).has_value());
        handles.push_back(node.handle(replica));
        seeds = {node.address()};
    }
    const std::chrono::seconds patience(60);
    const auto add = [](counter& count, causality::replica_id me) { return count.increment(me); };
    nodes[0]->host().find<shared_counter>("count")->update(add, patience, [](const auto&) {});
    nodes[1]->start();
    nodes[2]->start();
    REQUIRE(handles[2].update(add, {.replicas = 2}, patience, asio::use_future).get());
    CHECK_FALSE(handles[2].wait_until_ready(std::chrono::seconds(1), asio::use_future).get());

    nodes[0]->start();
    const auto value_of = [](const counter& count) { return count.value(); };
    CHECK(handles[2].read(value_of, 1, patience, asio::use_future).get().value() == 2);
}

// With equal names, the merge is the documented limit.
TEST_CASE(
    "a node at a dead member's address merges its count only if the cluster names are equal") {
    using counter = crdt::pn_counter<>;
    using shared_counter = replication::replicator<counter>;
    const bool has_own_name = GENERATE(false, true);
    CAPTURE(has_own_name);
    asio::io_context io;
    const auto start = [&](adapt::asio_host_options options, const char* cluster, unsigned amount) {
        options.cluster = has_own_name ? cluster : "orders";
        auto node = adapt::asio_host::open(io, options).value();
        auto& replica = *node->add("count", shared_counter()).value();
        REQUIRE(replication::follow_members(*node, replica).has_value());
        const auto add = [amount](counter& count, causality::replica_id me) {
            return count.increment(me, amount);
        };
        replica.update(add, std::chrono::seconds(60), [](const auto& /*stored*/) {});
        return node;
    };
    const auto count_on = [](adapt::asio_host& node) {
        return node.find<shared_counter>("count")->protocol().state().value();
    };
    const auto run_until = [&](const auto& is_done) {
        for (int i = 0; i < 6'000 && !is_done(); ++i) io.run_for(std::chrono::milliseconds(10));
        return is_done();
    };

    const std::string address = test::reserve_address();
    auto b = start({.name = "b", .listen = address}, "orders", 1);
    const auto a = start({.name = "a", .listen = "127.0.0.1:0", .seeds = {address}}, "orders", 10);
    REQUIRE(run_until([&] { return count_on(*a) == 11; }));
    b.reset();
    const auto x = start({.name = "x", .listen = address}, "visits", 100);

    if (has_own_name) {
        REQUIRE(run_until([&] { return x->network().foreign_handshakes >= 2; }));
        CHECK(count_on(*a) == 11);
        CHECK(count_on(*x) == 100);
    } else {
        CHECK(run_until([&] { return count_on(*a) == 111 && count_on(*x) == 111; }));
    }
}
