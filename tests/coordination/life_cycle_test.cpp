// SPDX-License-Identifier: BSL-1.0
// How the servers and the clients of a store stop, and when they are ready.
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/host.hpp>

#include "coordination/world_bench.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"

using namespace coterie;
using coordination::client_event;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

/// Three servers, and the clients x and y. The client x holds the lock "job".
struct stopping_store {
    stopping_store() {
        bench.add("x");
        bench.add("y");
        bench.run_for(seconds(5));
        client("x").lock("job", {}, seconds(5), [this](const auto& got) { held = got.value(); });
        bench.run_for(seconds(1));
        REQUIRE(queue_size() == 1);
    }

    host& node(const std::string& name) {
        return *bench.world().program<sim::host>(bench.id(name));
    }
    hosted<coordination::client>& client(const std::string& name) {
        return *node(name).find<coordination::client>("coordination");
    }
    std::size_t queue_size() {
        const coordination::request list{.what = coordination::request::list,
                                         .keys = coordination::queue_of("job")};
        return bench.keys("s0").read(list).keys.size();
    }
    auto note() {
        return [this](const auto& result) {
            results.push_back(result ? "ok" : to_string(result.error()));
        };
    }
    /// Checks that a stop succeeds. Returns: how long it takes.
    std::chrono::nanoseconds stop(const std::string& name) {
        const steady_time began = bench.world().now();
        node(name).stop(seconds(60));
        REQUIRE(bench.run_until([&] { return node(name).is_stopped(); }));
        CHECK(node(name).left_behind().empty());
        return bench.world().now() - began;
    }

    std::vector<std::string> results;
    client_event held;
    test::world_bench bench{3};
};

}  // namespace

TEST_CASE("a stop ends a wait for a lock at any step, and leaves no place in the queue") {
    stopping_store s;
    s.client("y").lock("job", {}, seconds(60), s.note());
    s.bench.run_for(milliseconds(GENERATE(0, 5, 10, 15, 20, 30, 500)));
    CHECK(s.stop("y") < milliseconds(200));
    CHECK(test::has_substring(s.results.at(0), "the host was stopped (not applied)"));
    s.bench.run_for(seconds(1));
    CHECK(s.queue_size() == 1);
}

TEST_CASE("handlers that always call again do not keep a client from stopping") {
    stopping_store s;
    const auto call_again = [&s](const client_event& last) {
        s.client("y").call(
            [&](coordination::client& c, steady_time now, coordination::client::output& out) {
                if (last.what == client_event::committed)
                    c.commit({.then = {coordination::put("key", "value")}}, now, out);
                else
                    c.lock("job", {}, now, out);
            });
    };
    s.client("y").on_event(call_again);
    call_again({.what = client_event::committed});
    call_again({.what = client_event::released});
    s.bench.run_for(seconds(1));
    REQUIRE(s.queue_size() == 2);
    CHECK(s.stop("y") < milliseconds(200));
    s.bench.run_for(seconds(1));
    CHECK(s.queue_size() == 1);
}

TEST_CASE("a stop finishes a commit and an unlock that are in flight") {
    stopping_store s;
    s.client("x").commit({.then = {coordination::put("key", "value")}}, seconds(5), s.note());
    s.client("x").unlock(s.held.number, seconds(5), s.note());
    CHECK(s.stop("x") < milliseconds(200));
    CHECK(s.results == std::vector<std::string>{"ok", "ok"});
    CHECK(s.queue_size() == 0);
}

TEST_CASE("a stop tells holders, and gives nothing back before the lease ends") {
    stopping_store s;
    s.client("x").call(
        [&](coordination::client& c, steady_time now, coordination::client::output& out) {
            c.claim_worker({}, s.node("x").wall_now(), now, out);
        });
    s.client("y").lock("job", {}, seconds(60), s.note());
    s.bench.run_for(seconds(1));
    REQUIRE(s.bench.take_events("x").at(0).what == client_event::acquired);
    const std::optional<steady_time> promised = s.client("x").protocol().held_until();
    CHECK(s.stop("x") < milliseconds(10));
    CHECK(s.bench.events("x").size() == 2);
    for (const client_event& e : s.bench.events("x")) {
        CHECK(e.what == client_event::lost);
        CHECK(e.reason == "the host was stopped");
    }
    REQUIRE(s.bench.run_until([&] { return !s.results.empty(); }));
    CHECK(s.results.at(0) == "ok");
    CHECK((s.node("x").now() > promised));
}

TEST_CASE("a stopping server finishes its requests, ends its polls and refuses new requests") {
    using coordination::request;

    stopping_store s;
    s.client("x").commit({.then = {coordination::put("key", "value")}}, seconds(5), s.note());
    const auto& server = s.node("s0").find<coordination::server>("coordination")->protocol();
    // The holder polls its own place, so the commit is the second request.
    REQUIRE(s.bench.run_until([&] { return server.status().waiting == 2; }));
    s.node("s0").stop(seconds(60));
    CHECK(server.status().waiting == 1);
    CHECK(s.stop("s0") < milliseconds(500));
    CHECK(server.keys().read({.what = request::list, .keys = {.key = "key"}}).keys.size() == 1);
    s.bench.run_for(seconds(30));
    CHECK(s.results.at(0) == "ok");
    CHECK(s.bench.events("x").empty());

    coordination::server alone;
    coordination::server::output out;
    CHECK(alone.continue_stop({}, {}, out).empty());
    alone.ask({.what = request::list}, {}, out);
    CHECK(out.events.at(0).event.answer.error == coordination::store_errc::unavailable);
}

TEST_CASE("all servers stop in turn while clients still use them, and then the clients stop") {
    stopping_store s;
    s.client("y").lock("job", {}, seconds(60), s.note());
    for (const std::string& name : s.bench.servers()) {
        s.client("x").commit({.then = {coordination::put("key", name)}}, seconds(1), s.note());
        s.bench.run_for(milliseconds(500));
        CHECK(s.stop(name) < seconds(3));
        s.bench.kill(name);
    }
    CHECK(s.stop("y") < seconds(10));
    CHECK(s.stop("x") < seconds(1));
}

TEST_CASE("clients and servers are ready only while the store has a majority") {
    stopping_store s;
    const std::string name = GENERATE("y", "s0");
    s.node(name).wait_until_ready(seconds(1), s.note());
    s.bench.run_for(seconds(2));
    s.bench.kill("s1");
    s.bench.kill("s2");
    s.node(name).wait_until_ready(seconds(1), s.note());
    s.node(name).wait_until_ready(seconds(20), s.note());
    s.bench.run_for(seconds(2));
    s.bench.world().restart(s.bench.id("s1"));
    s.bench.run_for(seconds(20));
    CHECK(s.results.at(0) == "ok");
    CHECK(test::has_substring(s.results.at(1), "timed out: coordination"));
    CHECK(s.results.at(2) == "ok");
    CHECK(s.bench.events("y").empty());
}

TEST_CASE("a watch leaves a server that still runs outside its cluster") {
    stopping_store s;
    s.client("y").call(
        [](coordination::client& c, steady_time now, coordination::client::output& out) {
            c.watch({.key = "key"}, 0, now, out);
        });
    s.bench.run_for(seconds(1));
    const auto keys_of = [&s](const std::string& name) {
        return s.node(name).find<coordination::replicated_keys>("coordination-keys");
    };
    const std::string leader = GENERATE("s0", "s1");
    keys_of(keys_of("s0")->protocol().log().leader())->transfer_to(leader, seconds(1), s.note());
    s.bench.run_for(seconds(1));
    SECTION("it is removed") {
        keys_of(leader)->change_member(consensus::change_kind::remove, "s0", seconds(5), s.note());
    }
    SECTION("it is cut off") {
        for (const char* peer : {"s1", "s2"})
            s.bench.world().cut(s.bench.id(peer), s.bench.id("s0"));
    }
    s.bench.run_for(seconds(5));
    s.client("x").commit({.then = {coordination::put("key", "value")}}, seconds(15), s.note());
    s.bench.run_for(seconds(20));
    CHECK(s.results.back() == "ok");
    CHECK(s.bench.events("y").back().keys.size() == 1);
}
