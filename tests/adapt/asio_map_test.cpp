// SPDX-License-Identifier: BSL-1.0

// Maps on sockets: nodes that know each other only by seeds, and the name of the cluster in a store.

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>

#include "support/catch.hpp"
#include "support/ports.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

TEST_CASE("the empty nodes of a first ring wait for a silent seed", "[slow]") {
    using value = replication::last_writer_wins<std::string>;
    using cluster = replication::clustered_map<std::string, value>;
    const bool is_tcp_only = GENERATE(false, true);
    const test::temporary_folder folder;
    std::map<std::string, std::string> ports;
    std::vector<std::string> seeds;
    for (const char* name : {"a", "b", "c"}) {
        ports[name] = std::to_string(test::reserve_port());
        seeds.push_back("localhost:" + ports[name]);
    }
    asio::io_context io;
    std::map<std::string, std::unique_ptr<adapt::asio_host>> nodes;
    const auto start = [&](const std::string& name) {
        nodes[name] = adapt::asio_host::open(io, {.name = name,
                                                  .cluster = "test",
                                                  .listen = "127.0.0.1:" + ports[name],
                                                  .seeds = seeds,
                                                  .directory = (folder.path() / name).string(),
                                                  .tcp_only = is_tcp_only})
                          .value();
        const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}}, {.copies = 2});
        const cluster added = cluster::add(*nodes[name], "map", ring.value()).value();
        added.map().on_event(replication::store_driver(
            added.map(), replication::memory_store<std::string, value>()));
    };
    const auto why_not_ready = [&](std::chrono::seconds timeout) {
        std::optional<std::string> reason;
        nodes["a"]->wait_until_ready(timeout, [&](const auto& result) {
            reason = result.has_value() ? "" : result.error().reason;
        });
        while (!reason.has_value()) io.run_one();
        return *reason;
    };

    start("a");
    start("b");
    const std::string awaited = "map ring: waits for the view of " + seeds.back();
    std::string reason;
    for (int attempt = 0; attempt < 20 && reason != awaited; ++attempt)
        reason = why_not_ready(std::chrono::seconds(3));
    CHECK(reason == awaited);
    start("c");
    CHECK(why_not_ready(std::chrono::seconds(60)).empty());
}

TEST_CASE("a store belongs to the cluster that its host is named after", "[slow]") {
    using value = replication::last_writer_wins<std::string>;
    using map = replication::replicated_map<std::string, value>;
    using store = replication::logged_store<std::string, value, adapt::posix_files>;
    const test::temporary_folder folder;
    const auto why_not_ready_in = [&folder](const std::string& cluster) {
        adapt::posix_files files;
        asio::io_context io;
        const auto node =
            adapt::asio_host::open(io, {.name = "a", .cluster = cluster, .listen = "127.0.0.1:0"})
                .value();
        const auto ring = placement::hash_ring::make({{.name = "a"}}, {.copies = 1});
        hosted<map>& added = *node->add("map", map(*node, ring.value())).value();
        const std::string path = (folder.path() / "store").string();
        added.on_event(replication::store_driver(added, store::open(files, path).value()));
        std::optional<std::string> reason;
        node->wait_until_ready(std::chrono::seconds(2), [&](const auto& result) {
            reason = result.has_value() ? "" : result.error().reason;
        });
        while (!reason.has_value()) io.run_one();
        // A store without keys belongs to no cluster.
        std::optional<bool> is_written;
        added.write("k", "v", [&](const auto& result) { is_written = result.has_value(); });
        while (!is_written.has_value()) io.run_one();
        CHECK(*is_written == reason->empty());
        return *reason;
    };

    CHECK(why_not_ready_in("orders").empty());
    // The former default is a name like any other.
    for (const char* const other : {"carts", "coterie"})
        CHECK(
            why_not_ready_in(other).starts_with("map: the store of this node belongs to another"));
    CHECK(why_not_ready_in("orders").empty());
}
