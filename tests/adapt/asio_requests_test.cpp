// SPDX-License-Identifier: BSL-1.0
// Requests with callbacks, on hosts with sockets and disks.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>

#include "adapt/observed_cluster.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

/// The hosts a, b and c, which know each other.
struct three_hosts {
    three_hosts() {
        for (const char* name : {"a", "b", "c"}) {
            nodes.push_back(
                adapt::asio_host::open(io, {.name = name,
                                            .cluster = "test",
                                            .listen = "127.0.0.1:0",
                                            .directory = (folder.path() / name).string()})
                    .value());
        }
        for (const auto& node : nodes) {
            for (const auto& peer : nodes)
                if (peer != node) REQUIRE(node->learn(peer->name(), peer->address()));
        }
    }

    test::temporary_folder folder;
    asio::io_context io;
    std::vector<std::unique_ptr<adapt::asio_host>> nodes;
};

}  // namespace

TEST_CASE("Raft on sockets passes the results of a command and a read to callbacks") {
    three_hosts c;
    for (const auto& node : c.nodes) test::add_sum(*node);
    std::vector<std::uint64_t> results;
    hosted<test::shared_sum>& shared = *c.nodes[1]->find<test::shared_sum>("sum");
    callback<void()> read = [&] {
        shared.read([&](auto state) {
            if (!state) return read();  // A slow machine may have another election.
            results.push_back((*state)->total);
            c.io.stop();
        });
    };
    shared.submit(7, [&](auto total) {
        results.push_back(total.value());
        read();
    });
    c.io.run_for(std::chrono::minutes(2));
    CHECK(results == std::vector<std::uint64_t>{7, 7});
}

TEST_CASE("a replicated map on sockets passes the results of a write and a read to callbacks") {
    using text = replication::last_writer_wins<std::string>;
    using text_map = replication::replicated_map<std::string, text>;
    three_hosts c;
    const auto ring =
        placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.copies = 3})
            .value();
    std::vector<hosted<text_map>*> maps;
    for (const auto& node : c.nodes) {
        auto& map = *maps.emplace_back(node->add("map", text_map(*node, ring)).value());
        map.on_event(
            replication::store_driver(map, replication::memory_store<std::string, text>()));
    }
    const std::chrono::minutes patience(1);
    std::string found;
    callback<void()> read = [&] {
        maps[2]->read("sky", [&](const auto& sky) {
            // New replicas refuse reads until all have met.
            if (!sky)
                return (void)c.nodes[2]->after(std::chrono::milliseconds(100), [&] { read(); });
            found = *sky->get_if();
            c.io.stop();
        });
    };
    maps[0]->write("sky", "blue", {.timeout = patience}, [&](const auto& written) {
        CHECK(written.has_value());
        read();
    });
    c.io.run_for(2 * patience);
    CHECK(found == "blue");
}
