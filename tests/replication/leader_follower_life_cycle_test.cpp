// SPDX-License-Identifier: BSL-1.0

// What `stop`, `leave` and `wait_until_ready` of a host do for `leader_follower`.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <coterie/core/host.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/sim/host.hpp>

#include "support/catch.hpp"
#include "support/operated_hosts.hpp"
#include "support/seed.hpp"

namespace coterie::test {

namespace {

using replication::leader_follower;
using replication::shipping_mode;
using std::chrono::seconds;

class shipping_hosts final : public operated_hosts<leader_follower> {
public:
    explicit shipping_hosts(shipping_mode mode, const node_names& members = {"a", "b", "c"})
        : operated_hosts(seed()), mode_(mode), members_(members) {
        is_writing = false;
        for (const std::string& name : members) start(name);
    }

    void lead(const std::string& name, std::uint64_t epoch) {
        on(name).call([&](auto& log, auto now, auto& out) { log.lead(epoch, now, out).value(); });
        world.run_for(seconds(1));
    }
    void write(const std::string& name, std::uint64_t number) override {
        on(name).append(std::vector<std::byte>(8), seconds(10), [this, number](const auto& index) {
            if (index.has_value()) acknowledged.insert(number);
        });
    }
    void isolate_a() { world.partition({{id_of("a")}, {id_of("b"), id_of("c")}}); }
    void stop(const std::string& name, bool is_leaving = false) {
        const auto done = [this, name](bool is_clean) {
            stops[name] = is_clean ? "clean" : host_of(name).left_behind();
        };
        if (is_leaving) return host_of(name).leave(seconds(5), done);
        host_of(name).stop(seconds(5), done);
    }
    std::string readiness(const std::string& name) {
        std::string text;
        host_of(name).wait_until_ready(seconds(1), [&](const auto& result) {
            text = result.has_value() ? "ready" : result.error().reason;
        });
        world.run_for(seconds(2));
        return text;
    }

    std::map<std::string, std::string> stops;
    bool is_applying = true;

private:
    sim::host& host_of(const std::string& name) { return *world.program<sim::host>(id_of(name)); }
    void run_node(host& node) override {
        const leader_follower made({.name = node.name(), .members = members_}, {.mode = mode_});
        auto& log = *node.add("log", made).value();
        log.on_event([this, &log](const auto&) {
            if (is_applying) log.call([](auto& p, auto, auto&) { p.apply([](auto, auto) {}); });
        });
    }

    shipping_mode mode_;
    node_names members_;
};

}  // namespace

TEST_CASE("a stopping leader finishes its appends and ships its log, also if all stop at once") {
    shipping_hosts c(GENERATE(shipping_mode::asynchronous, shipping_mode::semi_synchronous,
                              shipping_mode::synchronous));
    const node_names stopped = GENERATE(node_names{"a"}, node_names{"c", "b", "a"});
    c.lead("a", 1);
    for (std::uint64_t number = 0; number < 50; ++number) c.write("a", number);
    for (const std::string& name : stopped) c.stop(name);
    CHECK_FALSE(c.on("a").call(
        [](auto& log, auto now, auto& out) { return log.append({}, now, out).has_value(); }));
    c.world.run_for(std::chrono::milliseconds(300));

    CHECK(c.acknowledged.size() == 50);
    for (const std::string& name : stopped) CHECK(c.stops[name] == "clean");
    for (const char* name : {"b", "c"}) {
        c.restart(name);
        CHECK(c.on(name).protocol().position().index == 51);
    }
}

TEST_CASE("a leader that stops last does not wait for its followers") {
    shipping_hosts c(GENERATE(shipping_mode::asynchronous, shipping_mode::semi_synchronous));
    c.lead("a", 1);
    for (const std::string name : {"c", "b", "a"}) {
        if (name != "a") c.write("a", 0);
        c.stop(name);
        c.world.run_for(seconds(1));
        CHECK(c.stops[name] == "clean");
    }
}

TEST_CASE("a stop reports acknowledged entries that no peer has") {
    const std::string meanwhile = GENERATE("nothing", "heal", "fence");
    shipping_hosts c(shipping_mode::asynchronous);
    c.lead("a", 1);
    c.isolate_a();
    c.write("a", 0);
    c.stop("a");
    c.world.run_for(seconds(2));
    if (meanwhile == "heal") c.world.heal();
    if (meanwhile == "fence")
        c.on("a").call([](auto& log, auto now, auto& out) { log.follow(2, "", now, out).value(); });
    c.world.run_for(seconds(4));
    const std::string report = "log: no peer is known to have the log up to entry 2";
    CHECK(c.stops["a"] == (meanwhile == "heal" ? "clean" : report));
}

TEST_CASE("the only node with the log may stop, but its leave fails") {
    const bool is_leaving = GENERATE(false, true);
    const node_names members = GENERATE(node_names{"a"}, node_names{"a", "b"});
    shipping_hosts c(shipping_mode::synchronous, members);
    c.lead("a", 1);
    c.write("a", 0);
    c.world.run_for(seconds(1));
    if (members.size() > 1) {
        c.restart("a");
        c.wipe("b");
        c.start("b");
        c.lead("b", 2);
    }
    c.stop("a", is_leaving);
    c.world.run_for(seconds(6));
    CHECK((c.stops.at("a") == "clean") == !is_leaving);
}

TEST_CASE("a member of leader_follower cannot leave before it is removed") {
    shipping_hosts c(shipping_mode::semi_synchronous);
    c.lead("a", 1);
    const std::string name = GENERATE("a", "b");
    if (GENERATE(false, true)) c.restart(name);
    c.stop(name, true);
    c.world.run_for(seconds(1));
    CHECK(c.stops[name] == "log: this node is a member, as far as it knows");

    c.on("c").call([](auto& log, auto, auto&) { log.set_members({"a", "b"}); });
    c.stop("c", true);
    c.world.run_for(seconds(1));
    CHECK(c.stops["c"] == "clean");
}

TEST_CASE("a leader or follower that is not ready names what it waits for") {
    shipping_hosts c(shipping_mode::semi_synchronous);
    CHECK(c.readiness("b") == "log: no leader is known");
    c.crash("c");
    c.lead("a", 1);
    CHECK(c.readiness("a") == "log: c has not confirmed that the cluster is new");
    CHECK(c.readiness("b") == "log: waiting for the committed entries of the leader a");
    c.start("c");
    for (const char* name : {"a", "b", "c"}) CHECK(c.readiness(name) == "ready");

    c.is_applying = false;
    c.write("a", 0);
    c.world.run_for(seconds(1));
    CHECK(c.readiness("b") == "log: committed entries are not applied");

    c.isolate_a();
    c.world.run_for(seconds(1));
    CHECK(c.readiness("a") == "log: too few followers acknowledge; waiting for b; waiting for c");
    CHECK(c.readiness("b") == "log: the leader a is silent");
}

}  // namespace coterie::test
