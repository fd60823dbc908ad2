// SPDX-License-Identifier: BSL-1.0

// The store and its clients are correct whatever each process is started with: its limits, its random numbers, and the
// limits of its host.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "coordination/world_bench.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coordination::all_below;
using coordination::keyspace;
using coordination::put;
using coordination::request;
using coordination::store_errc;
using std::chrono::seconds;
using enum coordination::client_event_kind;

TEST_CASE("replicas agree, and keep acknowledged keys, whatever limits they restart with") {
    const std::string value(500, 'x');
    test::world_bench b(3);
    b.add("a");
    const auto write = [&](int i) {
        return b.commit("a", {.then = {put("k" + std::to_string(i), value)}});
    };
    for (int i = 0; i < 10; ++i) b.wait_for("a", write(i), committed);

    b.server_options().limits = {.max_bytes = 2'000, .max_history = 2, .max_ttl = seconds(5)};
    for (const std::string& name : b.servers()) {
        b.world().restart(b.id(name));
        b.run_for(seconds(5));
        CHECK(b.keys(name).read({.what = request::list, .keys = all_below("k")}).keys.size() == 10);
        for (const std::string& other : b.servers())
            CHECK((encode(b.keys(name)) == encode(b.keys(other))));
    }
    CHECK(b.wait_for("a", write(10), failed).error == store_errc::too_large);
}

TEST_CASE("new limits replace those of a snapshot") {
    auto keys = decode<keyspace>(encode(keyspace({.max_bytes = 100}))).value();
    const request write{.what = request::commit,
                        .changes = {.then = {put("k", std::string(500, 'x'))}}};
    CHECK(keys.apply(write).error == store_errc::too_large);
    CHECK(keys.apply(keyspace::set_limits({.max_bytes = 0})).error == store_errc::invalid);
    CHECK(keys.apply(keyspace::set_limits({})).error == store_errc::none);
    CHECK(keys.apply(write).error == store_errc::none);
}

TEST_CASE("a client cannot set the limits of a store") {
    coordination::server s;
    coordination::server::output out;
    s.ask(keyspace::set_limits({.max_bytes = 1}), steady_time(), out);
    CHECK(out.events.at(0).event.answer.error == store_errc::invalid);
    CHECK(s.keys().limits() == coordination::keyspace_limits());
}

TEST_CASE("clients with equal random numbers use different leases and request numbers") {
    std::set<std::uint64_t> leases;
    std::set<std::uint64_t> numbers;
    for (const std::uint64_t boot : {1U, 2U}) {
        for (const int start : {1, 2}) {
            coordination::client c({.servers = {"s"}}, rng(7));
            c.run_on({.boot = boot});
            coordination::client::output out;
            c.lock("door", {}, steady_time(seconds(start)), out);
            leases.insert(out.messages.at(0).message.asked.lease);
            numbers.insert(out.messages.at(0).message.number);
        }
    }
    CHECK(leases.size() == 4);
    CHECK(numbers.size() == 4);
}

TEST_CASE("a request or a response that the host cannot carry fails, and costs no lock") {
    test::world_bench b(GENERATE(std::size_t{1}, std::size_t{3}), test::seed(), {},
                        {.max_message = 8'000});
    b.add("a");
    const auto lock = b.lock("a", "door");
    b.wait_for("a", lock, acquired);
    const auto watch = [&](std::uint64_t after) {
        return b.begin("a", [&](auto& c, steady_time now, auto& out) {
            return c.watch(all_below("k"), after, now, out);
        });
    };
    const auto write = [&](const char* key, std::size_t size) {
        return b.commit("a", {.then = {put(key, std::string(size, 'x'))}});
    };
    const auto is_too_large = [&](std::uint64_t call) {
        return b.wait_for("a", call, failed).error == store_errc::too_large;
    };
    CHECK(is_too_large(write("k1", 9'000)));
    const std::uint64_t before = b.wait_for("a", write("k1", 5'000), committed).revision - 1;
    b.wait_for("a", write("k1", 5'001), committed);
    b.run_for(seconds(1));
    // The two changes do not fit one message, but the key does.
    CHECK(b.wait_for("a", watch(before), listed).keys.size() == 1);
    b.wait_for("a", write("k2", 5'000), committed);
    CHECK(is_too_large(watch(0)));
    CHECK(is_too_large(b.commit("a", {.when = {{.key = "k1"}, {.key = "k2"}}})));
    CHECK(is_too_large(b.begin("a", [](auto& c, steady_time now, auto& out) {
        return c.read({.key = std::string(9'000, 'k')}, now, out);
    })));
    CHECK(b.holds("a", lock));
}
