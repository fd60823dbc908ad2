// SPDX-License-Identifier: BSL-1.0
//
// Sells one stock of tickets from several processes, and never too many. Each
// process may have a new name and an empty disk. See docs/replicator.md.
//
// It reads "add N", "sell N", "give N NODE", "reclaim NODE" and "list" from its
// input. At the end of that, it leaves and hands its quota to a peer.

#include <chrono>
#include <cstdint>
#include <exception>
#include <iostream>
#include <string>

#include <asio/use_future.hpp>

#include <coterie/adapt/host_thread.hpp>
#include <coterie/adapt/print.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/replication/follow_members.hpp>

using namespace coterie;

using tickets = crdt::bounded_counter<>;
using shared_tickets = replication::replicator<tickets>;

constexpr std::chrono::seconds timeout(20);

std::string outcome(auto future) {
    const auto result = future.get();
    return result ? "ok" : to_string(result.error());
}

std::string list(const adapt::asio_handle<shared_tickets>& shared) {
    const auto whole = [](const tickets& stock) {
        return stock;
    };
    const auto holders = shared.quota_holders(whole, timeout, asio::use_future).get();
    std::string line;
    for (const auto& [node, quota, is_usable] : holders.value()) {
        line += node + (is_usable ? "=" : "(ended)=") + std::to_string(quota) + ' ';
    }
    return line;
}

std::string run(const adapt::asio_handle<shared_tickets>& shared,
                const std::string& command) {
    std::int64_t count = 0;
    std::string node;
    if (command == "add" && std::cin >> count) {
        const auto add = [count](tickets& stock, auto me) {
            return stock.increment(me, count);
        };
        return outcome(shared.update(add, timeout, asio::use_future));
    }
    if (command == "sell" && std::cin >> count) {
        const auto sell = [count](tickets& stock, auto me) {
            return stock.decrement(me, count);
        };
        // A sale that is on two disks still counts if this node is lost.
        return outcome(shared.update(sell, {.replicas = 2}, timeout, asio::use_future));
    }
    if (command == "give" && std::cin >> count >> node) {
        const auto give = [count](tickets& stock, auto me, auto peer) {
            return stock.transfer(me, peer, count);
        };
        return outcome(shared.transfer_quota(node, give, timeout, asio::use_future));
    }
    if (command == "reclaim" && std::cin >> node) {
        return outcome(shared.reclaim_quota(node, timeout, asio::use_future));
    }
    return command == "list" ? list(shared) : "cannot read " + command;
}

int fail(const std::string& why) {
    std::cerr << why << '\n';
    return 1;
}

int main(int argc, char** argv) try {
    if (argc < 3) {
        std::cout << "usage: quota NAME IP:PORT [SEED_IP:PORT]...\n";
        return argc == 1 ? 0 : 1;
    }
    const auto opened = adapt::host_thread::open({
        .name = argv[1],
        .cluster = "tickets",
        .listen = argv[2],
        .seeds = {argv + 3, argv + argc},
        .directory = argv[1],
    });
    if (!opened) {
        return fail("cannot open: " + to_string(opened.error()));
    }
    adapt::host_thread& node = **opened;
    const auto added = node.host().add("tickets", shared_tickets());
    if (!added) {
        return fail("cannot start: " + to_string(added.error()));
    }
    replication::follow_members(node.host(), **added).value();
    const auto shared = node.host().handle(**added);
    node.start();

    std::cout << "ready: "
              << outcome(shared.wait_until_ready(timeout, asio::use_future)) << '\n';
    for (std::string command; std::cin >> command;) {
        std::cout << run(shared, command) << '\n';
    }
    return node.leave(timeout)
               ? 0
               : fail("keep the directory: " + node.host().left_behind());
} catch (const std::exception& error) {
    return fail(error.what());
}
