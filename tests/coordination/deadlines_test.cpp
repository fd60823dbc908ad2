// SPDX-License-Identifier: BSL-1.0

// Pending work has a deadline, and a tick leaves none in the past.

#include <chrono>
#include <cstddef>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"

using namespace coterie;
using coordination::request;
using coordination::store_errc;
using std::chrono::seconds;

TEST_CASE("a tick of a client whose servers fall silent leaves no deadline in the past") {
    // With room for two requests, the store is unavailable for the registration.
    coordination::client c(
        {.servers = {"s", "t"}, .max_waiting = GENERATE(std::size_t{2}, std::size_t{100})}, rng(1));
    steady_time now;
    coordination::client::output out;
    c.keep("service", "here", now, out);
    c.watch({.key = "a"}, 1, now, out);
    c.watch({.key = "b"}, 1, now, out);
    c.watch({.key = "c"}, 1, now, out);
    c.read({.key = "d"}, now, out);
    const coordination::store_message granted{.number = out.messages.at(0).message.number,
                                              .is_answer = true,
                                              .answer = {.lease = 1, .ttl = seconds(10)}};
    REQUIRE(c.receive("s", granted, now, out).has_value());
    c.watch({.key = "e"}, 1, now, out);
    while (now < steady_time(seconds(60))) {
        now = c.next_deadline().value_or(steady_time::max());
        c.tick(now, out);
        REQUIRE((c.next_deadline() > now));
    }
    CHECK(c.status().lost_leases == 1);
}

TEST_CASE("a server that is too busy to end a lease tries again at its next check") {
    coordination::keyspace keys;
    REQUIRE(keys.apply({.what = request::grant, .lease = 1, .ttl = seconds(10)}).lease == 1);
    const coordination::server_options options;
    coordination::server s(keys, options);
    coordination::server::output out;
    s.look_after_leases(true, steady_time());
    s.tick(steady_time(), out);
    const steady_time end(seconds(10));
    s.tick(end, out);
    REQUIRE(out.events.size() == 1);
    s.refuse(out.events[0].event.number, store_errc::unavailable, out);
    s.tick(end + options.lease_check, out);
    REQUIRE(out.events.size() == 2);
    CHECK(out.events[1].event.asked.what == request::expire);
}
