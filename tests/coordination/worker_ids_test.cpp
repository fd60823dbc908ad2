// SPDX-License-Identifier: BSL-1.0
#include <coterie/coordination/worker_ids.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

#include "coordination/world_bench.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using enum coordination::client_event_kind;

namespace {

std::uint64_t claim(test::world_bench& b, const std::string& name,
                    const coordination::worker_options& options) {
    const wall_time wall = b.world().program<sim::host>(b.id(name))->wall_now();
    return b.begin(name, [&](auto& c, steady_time now, auto& out) {
        return c.claim_worker(options, wall, now, out);
    });
}

/// Steps a client's wall clock, and tells the client.
void step_wall(test::world_bench& b, const std::string& name, std::chrono::nanoseconds by) {
    b.world().step_clock(b.id(name), by);
    const wall_time wall = b.world().at(b.id(name)).wall_now();
    b.call(name, [&](auto& c, steady_time now, auto&) { c.set_wall(wall, now); });
}

constexpr std::chrono::hours worker_year(365 * 24);

}  // namespace

TEST_CASE(
    "a wait for a worker id ends in time, and an id that is given back rests before the next "
    "holder") {
    test::world_bench b(1);
    b.add("a");
    b.add("b", {.timeout = 5s});
    const coordination::worker_options one{.count = 1, .max_clock_error = 2s, .wait = 1s};
    const auto first = claim(b, "a", one);
    const auto held = b.wait_for("a", first, acquired);
    CHECK(held.worker == 0);
    b.wait_for("b", claim(b, "b", one), timed_out);

    const auto second = claim(b, "b", {.count = 1, .max_clock_error = 2s});
    b.run_for(100ms);
    const steady_time given_back = b.world().now();
    b.end("a", first);
    const auto next = b.wait_for("b", second, acquired);
    CHECK(b.world().now() - given_back >= 2s);
    CHECK(next.token > held.token);
    CHECK(next.from > held.from);

    b.cut_off("b", true);
    b.wait_for("b", second, lost);
    CHECK(b.wait_for("b", claim(b, "b", {}), failed).error ==
          coordination::store_errc::unavailable);
}

TEST_CASE("a claim with a wrong clock does not take the worker id from later claims") {
    const std::chrono::hours error = GENERATE(1h, 30 * worker_year, -1h, -60 * worker_year);
    const bool crashes = GENERATE(false, true);
    CAPTURE(error.count(), crashes);
    test::world_bench b(1);
    b.add("wrong");
    b.add("right");
    const coordination::worker_options one{.count = 1, .wait = 20s};
    step_wall(b, "wrong", error);
    const auto first = claim(b, "wrong", one);
    const auto held = b.wait_for("wrong", first, acquired);
    if (crashes)
        b.kill("wrong");
    else
        b.end("wrong", first);

    const auto next = b.wait_for("right", claim(b, "right", one), acquired);
    CHECK(std::chrono::abs(next.from - b.world().wall_now()) < 1s);
    CHECK((next.until <= held.from || next.from >= held.until));
}

TEST_CASE("a holder stops before the times that a clock ahead has used") {
    test::world_bench b(1);
    b.add("wrong");
    b.add("right");
    const coordination::worker_options one{.count = 1};
    step_wall(b, "wrong", 80s);
    const auto first = claim(b, "wrong", one);
    const auto ahead = b.wait_for("wrong", first, acquired);
    b.kill("wrong");

    const auto second = claim(b, "right", one);
    b.wait_for("right", second, lost);
    wall_time reserved;
    for (const auto& e : b.events("right")) reserved = std::max(reserved, e.until);
    CHECK(reserved > b.world().wall_now());
    CHECK(reserved <= ahead.from);
    const auto third = b.wait_for("right", claim(b, "right", one), acquired);
    CHECK(third.from >= reserved);
    CHECK((third.until <= ahead.from || third.from >= ahead.until));
}

TEST_CASE("a glitch of the holder's clock is not written to the store") {
    const std::chrono::hours error = GENERATE(as<std::chrono::hours>(), worker_year, -worker_year);
    test::world_bench b(1);
    b.add("a");
    const auto number = claim(b, "a", {.count = 1});
    b.wait_for("a", number, acquired);
    step_wall(b, "a", error);
    b.run_for(20s);
    step_wall(b, "a", -error);
    b.run_for(60s);
    const coordination::client_event last = b.events("a").back();
    CHECK(last.what == extended);
    CHECK(last.until > b.world().wall_now());
    CHECK(last.until <= b.world().wall_now() + 31s);
}

TEST_CASE("a holder whose clock is corrected gets a worker id for the right time") {
    const std::chrono::hours error =
        GENERATE(as<std::chrono::hours>(), worker_year, -56 * worker_year);
    test::world_bench b(1);
    b.add("a");
    step_wall(b, "a", error);
    const auto number = claim(b, "a", {.count = 1});
    b.wait_for("a", number, acquired);
    step_wall(b, "a", -error);
    b.run_for(31s);
    REQUIRE(b.events("a").back().what == lost);
    const auto next = b.wait_for("a", claim(b, "a", {.count = 1, .wait = 1s}), acquired);
    CHECK(std::chrono::abs(next.from - b.world().wall_now()) < 1s);
}

TEST_CASE("a release after a step back frees no time that ids may have") {
    const std::chrono::seconds step = GENERATE(5s, 3600s);
    test::world_bench b(1);
    b.add("a");
    const auto number = claim(b, "a", {.count = 1});
    const wall_time from = b.wait_for("a", number, acquired).from;
    b.run_for(10s);
    const wall_time last_id = b.world().wall_now();
    step_wall(b, "a", -step);
    b.end("a", number);
    b.wait_for("a", number, released);
    const auto next = b.wait_for("a", claim(b, "a", {.count = 1}), acquired);
    CHECK((next.from > last_id || next.until <= from));
}

TEST_CASE("a worker id that was just released is the last choice") {
    // Its holder may have made ids during a glitch that nobody was told of, up to the end of its reservation.
    test::world_bench b(1, GENERATE(range(1U, 9U)));
    b.add("a");
    const auto number = claim(b, "a", {.count = 2});
    const auto held = b.wait_for("a", number, acquired);
    b.end("a", number);
    b.run_for(5s);
    CHECK(b.wait_for("a", claim(b, "a", {.count = 2}), acquired).worker != held.worker);
}

TEST_CASE("a claim that waits with a clock in 1970 ends once the clock is right") {
    test::world_bench b(1);
    b.add("a");
    const auto mark = std::chrono::floor<std::chrono::milliseconds>(b.world().wall_now());
    b.operator_client().put("workers/0", std::to_string(mark.time_since_epoch().count()));
    step_wall(b, "a", -mark.time_since_epoch());
    claim(b, "a", {.count = 1});
    b.run_for(5s);
    CHECK(b.events("a").empty());
    step_wall(b, "a", mark.time_since_epoch());
    b.run_for(30s);
    REQUIRE(b.events("a").size() == 1);
    CHECK(b.events("a")[0].from >= mark);
}
