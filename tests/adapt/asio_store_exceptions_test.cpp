// SPDX-License-Identifier: BSL-1.0
//
// An exception on the thread of a store fails its operation, and comes out of the host's io_context.
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/store_thread.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

#include "adapt/asio_peers.hpp"
#include "support/catch.hpp"
#include "support/fragile.hpp"

using namespace coterie;

namespace {

using fragile_register = replication::last_writer_wins<test::fragile>;
using fragile_map = replication::replicated_map<int, fragile_register>;

/// The only node of a cluster. It counts the exceptions that come out of its driver or its io_context.
struct fragile_node {
    fragile_node() {
        host = adapt::asio_host::open(io, {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"})
                   .value();
        const auto ring = placement::hash_ring::make({{.name = "a"}}, {.copies = 1}).value();
        // The store is called only for the requests of the test.
        replication::replicated_map_options options;
        options.copies.compare_interval = {};
        options.copies.sync_interval = {};
        map = host->add("map", fragile_map(*host, ring, options)).value();
        adapt::store_thread driver(*map, host->executor(),
                                   test::fragile_store<int, fragile_register>(store_calls));
        map->on_event([this, driver = std::move(driver)](const fragile_map::event& e) mutable {
            const auto* const asked = std::get_if<1>(&e);
            if (asked != nullptr && asked->action == replication::store_action::merge)
                test::fragile::calls.arm(std::exchange(throwing_copy, 0));
            try {
                driver(e);
            } catch (const test::blown_fuse&) {
                ++exceptions;
            }
        });
    }
    void run_until(auto condition) {
        for (;;) {
            try {
                const bool has_come = test::run_until(io, condition);
                REQUIRE(has_come);
                return;
            } catch (const test::blown_fuse&) {
                ++exceptions;
            }
        }
    }
    replication::outcome write(int number) {
        std::optional<replication::outcome> ended;
        map->write(1, test::fragile(number), {.w = 1, .dw = 1}, [&](const auto& written) {
            ended = written.has_value() ? replication::outcome::ok : written.error().result;
        });
        run_until([&] { return ended.has_value(); });
        return *ended;
    }
    void check_that_one_write_fails() {
        CHECK(write(2) == replication::outcome::partial);
        run_until([this] { return exceptions > 0; });
        CHECK(write(3) == replication::outcome::ok);
        CHECK(exceptions == 1);
        CHECK(map->protocol().is_intact());
    }

    test::fuse store_calls;
    int throwing_copy = 0;  // of the next operation that merges a value; 0: none
    int exceptions = 0;
    asio::io_context io;
    std::unique_ptr<adapt::asio_host> host;
    hosted<fragile_map>* map = nullptr;
};

}  // namespace

TEST_CASE("an exception of a store reaches the host's thread, and the node goes on",
          "[store_thread][concurrent]") {
    // A durable write calls get, put, commit and sync.
    const int n = GENERATE(1, 2, 3, 4);
    CAPTURE(n);
    fragile_node node;
    REQUIRE(node.write(1) == replication::outcome::ok);
    node.store_calls.arm(n);
    node.check_that_one_write_fails();
    CHECK(node.host->status().exceptions == 1);
}

TEST_CASE("an operation that cannot be copied for the store's thread fails",
          "[store_thread][concurrent]") {
    fragile_node node;
    REQUIRE(node.write(1) == replication::outcome::ok);
    node.throwing_copy = 1;
    node.check_that_one_write_fails();
}

TEST_CASE("the last sync of a store's thread may throw", "[store_thread][concurrent]") {
    fragile_node node;
    REQUIRE(node.write(1) == replication::outcome::ok);
    node.store_calls.arm(1);
    node.host.reset();
    CHECK(node.store_calls.disarm() == 0);
}
