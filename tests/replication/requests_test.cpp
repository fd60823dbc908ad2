// SPDX-License-Identifier: BSL-1.0
// Reads and writes with callbacks, on the simulated host.
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/map_requests.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

using text = replication::last_writer_wins<std::string>;
using text_map = replication::replicated_map<std::string, text>;
using result = hosted<text_map>::request_result;

struct cluster {
    cluster() {
        const auto ring =
            placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.copies = 3})
                .value();
        for (const char* name : {"a", "b", "c"}) {
            net.add(name, [this, ring](host& node) {
                auto& map = *node.add("map", text_map(node, ring)).value();
                map.on_event(
                    replication::store_driver(map, replication::memory_store<std::string, text>(),
                                              [this](const auto&) { ++events; }));
            });
        }
        world.run_for(std::chrono::seconds(5));  // New replicas refuse reads until all have met.
    }
    hosted<text_map>& on(const std::string& name) {
        return *world.program<sim::host>(*world.find(name))->find<text_map>("map");
    }
    auto keep() {
        return [this](const result& r) {
            CHECK(!came.has_value());
            came = r;
        };
    }
    /// Runs the cluster, and returns the one result that came meanwhile.
    result wait() {
        REQUIRE(!came.has_value());  // No callback runs within the call that began its request.
        world.run_for(std::chrono::seconds(5));
        REQUIRE(came.has_value());
        CHECK(events == 0);
        const result r = *came;
        came.reset();
        return r;
    }

    std::optional<result> came;
    int events = 0;
    sim::world world{1};
    sim::host_network net{world};
};

}  // namespace

TEST_CASE("a write and a read pass their value to a callback") {
    cluster c;
    c.on("b").read("sky", c.keep());
    CHECK_FALSE(c.wait().value().has_value());
    c.on("a").write("sky", "blue", c.keep());
    const text written = c.wait().value();
    c.on("b").read("sky", c.keep());
    CHECK(c.wait().value().value_or("nothing") == "blue");
    c.on("c").read_since("sky", written, {.r = 1}, c.keep());
    CHECK(c.wait().value().value_or("nothing") == "blue");
}

TEST_CASE("a write in a minority fails, and may have taken effect") {
    cluster c;
    c.world.partition({{0}, {1, 2}});
    c.on("a").write("sky", "grey", c.keep());
    const result written = c.wait();
    REQUIRE(!written.has_value());
    CHECK(written.error().result == replication::outcome::timeout);
    CHECK(written.error().is_indeterminate());
    CHECK(to_string(written.error()) == "too few replicas responded in time (1 of 2 responses)");
    c.on("a").read("sky", {.r = 1}, c.keep());
    CHECK(c.wait().value().value_or("nothing") == "grey");
}

TEST_CASE("a request that is not sent passes the reason to its callback") {
    cluster c;
    c.on("a").write("sky", "grey", {.w = 4}, c.keep());
    const result written = c.wait();
    REQUIRE(!written.has_value());
    CHECK(written.error().refusal.value() == replication::not_sent::invalid_option);
    CHECK(!written.error().is_indeterminate());
    CHECK(std::string(describe(written.error())) ==
          describe(replication::not_sent::invalid_option));
}

TEST_CASE("a host that stops completes the requests of a map") {
    cluster c;
    c.on("a").write("sky", "blue", c.keep());
    c.world.program<sim::host>(0)->stop();
    REQUIRE(c.came.has_value());
    const result in_flight = *std::exchange(c.came, std::nullopt);
    CHECK(in_flight.error().is_indeterminate());
    CHECK(to_string(in_flight.error()) == "this node has stopped");
    c.on("a").write("sky", "red", c.keep());
    const result late = c.wait();
    CHECK(late.error().is_stopped);
    CHECK(!late.error().is_indeterminate());
}

TEST_CASE("a read with a timeout gets the value, and is never indeterminate") {
    cluster c;
    c.on("a").write("sky", "blue", c.keep());
    const text written = c.wait().value();
    std::vector<std::string> seen;
    const auto note = [&](const auto& r) {
        seen.push_back(r.has_value() ? *r->get_if() : to_string(r.error()));
    };
    c.on("b").read("sky", std::chrono::seconds(1), note);
    c.on("c").read_since("sky", written, {}, std::chrono::seconds(1), note);
    c.world.run_for(std::chrono::seconds(2));
    c.world.partition({{0}, {1, 2}});
    c.on("a").read("sky", std::chrono::milliseconds(100), note);
    c.world.run_for(std::chrono::minutes(1));
    CHECK(seen == std::vector<std::string>{"blue", "blue", "timed out (not applied)"});
    CHECK(c.events == 0);  // The late response to a call that was given up goes nowhere.
}
