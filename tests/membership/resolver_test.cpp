// SPDX-License-Identifier: BSL-1.0
//
// `split_brain_resolver`: the timing and the procedures of docs/split-brain.md, its options and its messages.
#include <chrono>
#include <cstddef>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/detail/resolver_message.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/resolver_cluster.hpp"
#include "support/catch.hpp"
#include "support/option_rows.hpp"
#include "support/seed.hpp"

namespace coterie::test {
namespace {

using membership::keep_majority;
using membership::resolver_event_kind;
using membership::resolver_options;
using membership::resolver_state;
using membership::split_brain_resolver;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using trace::node_id;

void check_survivors(resolver_cluster& c, const node_ids& expected) {
    INFO(c.describe_nodes());
    CHECK(c.active() == expected);
    CHECK(c.is_settled());
    INFO(c.violations);
    CHECK(c.violations.empty());
}

void ask_to_leave(resolver_cluster& c, node_id id) {
    c.at(id).call([](split_brain_resolver& r, steady_time now, auto& out) { r.leave(now, out); });
}

TEST_CASE("losers stop within stop_after, and the survivors take over later") {
    resolver_cluster c(seed(), keep_majority{},
                       {.founders = 5, .stability = {seconds(0), seconds(0)}});
    REQUIRE(c.found());
    c.world.run_for(seconds(10));
    const steady_time cut = c.world.now();
    c.world.partition({{3, 4}});
    c.world.run_for(minutes(3));
    check_survivors(c, {0, 1, 2});
    const auto stops = c.events_of(resolver_event_kind::must_stop);
    CHECK(stops.size() == 2);
    for (const auto& stop : stops) CHECK(stop.when <= cut + seconds(30));
    std::size_t names = 0;
    for (const auto& removal : c.events_of(resolver_event_kind::removed)) {
        CHECK(removal.when >= cut + milliseconds(37500));
        names += removal.event.members.size();
    }
    CHECK(names == 6);
    CHECK(c.at(0).protocol().members().count_up() == 3);
    CHECK(c.at(0).protocol().members().count(membership::member_state::dead) == 0);
}

TEST_CASE("the survivors wait for the stop_after of the loser, at the extreme clock rates") {
    resolver_cluster c(
        seed(), keep_majority{},
        {.founders = 3, .stop_after = seconds(12), .stability = {seconds(0), seconds(0)}});
    REQUIRE(c.found());
    c.options.stop_after = minutes(4);
    c.add();
    REQUIRE(c.wait_for_active(4));
    for (node_id id = 0; id < 4; ++id) c.world.set_drift(id, sim::ppm(id < 3 ? 100'000 : -100'000));
    c.world.partition({{3}});
    c.world.run_for(minutes(6));
    check_survivors(c, {0, 1, 2});
}

TEST_CASE("a partition or a pause of two thirds of stop_after stops nobody") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 3});
    REQUIRE(c.found());
    c.world.partition({{2}});
    c.world.run_for(seconds(20));
    c.world.heal();
    c.world.run_for(minutes(1));
    c.world.pause(1);
    c.world.run_for(seconds(20));
    c.world.resume(1);
    c.world.run_for(minutes(1));
    check_survivors(c, {0, 1, 2});
}

TEST_CASE("a node that was paused for longer is inactive before it hears anything") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 3});
    c.ends_processes = false;
    REQUIRE(c.found());
    c.world.pause(2);
    c.world.run_for(seconds(30));
    CHECK_FALSE(c.is_active(2));
    CHECK(c.events_of(resolver_event_kind::must_stop).empty());
    c.world.resume(2);
    c.world.run_for(minutes(2));
    CHECK(c.events_of(resolver_event_kind::must_stop).size() == 1);
    CHECK(c.at(2).protocol().status().state == resolver_state::cut_off);
    check_survivors(c, {0, 1});
}

TEST_CASE("steps of the wall clocks change no event and no time") {
    const auto run = [](hours step) {
        resolver_cluster c(seed(), membership::keep_oldest{}, {.founders = 3});
        REQUIRE(c.found());
        c.world.partition({{2}});
        for (node_id i = 0; i < 30; ++i) {
            c.world.step_clock(i % 3, i % 2 == 0 ? -step : step);
            c.world.run_for(seconds(4));
        }
        check_survivors(c, {0, 1});
        std::vector<std::tuple<node_id, steady_time, membership::resolver_event>> events;
        events.reserve(c.history.size());
        for (const auto& r : c.history) events.emplace_back(r.node, r.when, r.event);
        return events;
    };
    const auto undisturbed = run(hours(0));
    CHECK((run(hours(1)) == undisturbed));
    CHECK((run(50 * 365 * hours(24)) == undisturbed));
}

TEST_CASE("only members with the role count") {
    resolver_cluster c(seed(), keep_majority{.role = 2}, {.founders = 2});
    REQUIRE(c.found());
    c.options.roles = 3;
    c.add();
    REQUIRE(c.wait_for_active(3));
    c.world.partition({{2}});
    c.world.run_for(minutes(3));
    check_survivors(c, {2});
}

TEST_CASE("a restarted node is the youngest member, whatever its name") {
    resolver_cluster c(seed(), membership::keep_oldest{}, {.founders = 4});
    REQUIRE(c.found());
    c.world.restart(0);
    REQUIRE(c.wait_for_active(4));
    c.world.run_for(seconds(5));
    c.world.partition({{0, 3}});
    c.world.run_for(minutes(3));
    check_survivors(c, {1, 2});
}

TEST_CASE("a static quorum admits no more members than it can decide on") {
    resolver_cluster c(seed(), membership::static_quorum{.size = 2}, {.founders = 3});
    REQUIRE(c.found());
    c.add();
    c.world.run_for(seconds(30));
    check_survivors(c, {0, 1, 2});
    c.world.crash(1);
    c.world.run_for(minutes(3));
    check_survivors(c, {0, 2, 3});
}

TEST_CASE("no side survives without a lease, or with one that comes too late") {
    resolver_cluster c(seed(), membership::lease_majority{.has_lease = true}, {.founders = 3});
    SECTION("no lock service") { c.has_lock_service = false; }
    SECTION("late") { c.lock_delay = seconds(15); }
    REQUIRE(c.found());
    c.world.partition({{2}});
    c.world.run_for(minutes(1));
    CHECK_FALSE(c.events_of(resolver_event_kind::lease_wanted).empty());
    check_survivors(c, {});
}

TEST_CASE("procedure: restart each node in turn") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 3});
    c.ends_processes = false;
    REQUIRE(c.found());
    for (node_id id = 0; id < 3; ++id) {
        c.history.clear();
        ask_to_leave(c, id);
        CHECK_FALSE(c.is_active(id));
        c.world.run_for(seconds(1));
        CHECK(c.events_of(resolver_event_kind::must_stop).size() == 1);
        CHECK(c.events_of(resolver_event_kind::removed).size() == 2);
        CHECK(c.at(id).protocol().status().state == resolver_state::left);
        c.world.restart(id);
        REQUIRE(c.wait_for_active(3));
    }
    check_survivors(c, {0, 1, 2});
}

TEST_CASE("procedure: shut the cluster down, and start it again") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 3});
    REQUIRE(c.found());
    for (node_id id = 0; id < 3; ++id) ask_to_leave(c, id);
    c.world.run_for(seconds(30));
    CHECK(c.events_of(resolver_event_kind::must_stop).size() == 3);
    for (node_id id = 0; id < 3; ++id) c.world.restart(id);
    REQUIRE(c.wait_for_active(3));
    check_survivors(c, {0, 1, 2});
}

TEST_CASE("procedure: restart the losers, which wait until the partition heals") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 5});
    REQUIRE(c.found());
    c.world.partition({{0, 1}});
    c.world.run_for(seconds(31));
    c.world.restart(0);
    c.world.restart(1);
    c.world.run_for(minutes(2));
    check_survivors(c, {2, 3, 4});
    c.world.heal();
    REQUIRE(c.wait_for_active(5));
    c.world.run_for(seconds(5));
    check_survivors(c, {0, 1, 2, 3, 4});
}

TEST_CASE("procedure: restart all nodes after no side has survived") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 3});
    REQUIRE(c.found());
    c.world.restart(0);
    c.world.restart(1);
    c.world.run_for(seconds(31));
    check_survivors(c, {});
    c.world.restart(2);
    REQUIRE(c.wait_for_active(3));
    check_survivors(c, {0, 1, 2});
}

TEST_CASE("a node with plain swim shares metadata and broadcasts, and is not counted") {
    resolver_cluster c(seed(), keep_majority{}, {.founders = 2});
    REQUIRE(c.found());
    std::string heard;
    hosted<membership::swim>* plain = nullptr;
    c.net.add("plain", [&](host& h) {
        plain = h.add("members", membership::swim({.name = h.name(), .address = h.address()},
                                                  {.contacts = {"n000"}}))
                    .value();
        plain->on_event([&](const membership::swim_event& e) { heard += e.payload; });
    });
    c.world.run_for(seconds(10));
    c.at(0).call([](split_brain_resolver& r, steady_time now, auto& out) {
        REQUIRE(r.set_metadata("zone=a", now, out).has_value());
        REQUIRE(r.broadcast("hello", now, out).has_value());
    });
    c.world.run_for(seconds(30));
    CHECK(heard == "hello");
    const auto first = plain->protocol().members().find("n000");
    CHECK((first.has_value() && first->metadata() == "zone=a"));
    CHECK(c.at(1).protocol().members().count_up() == 3);
    CHECK(c.at(1).protocol().status().counted == 2);
}

TEST_CASE("options of a split-brain resolver") {
    option_rows<resolver_options> good{.base = {.founders = 3}};
    option_rows<resolver_options> bad{.base = {.founders = 3}};
    SET_ALONE(good, founders) = 4;
    SET_ALONE(good, roles) = 1;
    SET_ALONE(good, stop_after) = seconds(4);
    SET_ALONE(good, stability) = {seconds(0), no_time_limit};
    SET_ALONE(good, swim) = membership::swim_options::loopback();
    check_good(good, [](const resolver_options& o) {
        resolver_cluster c(seed(), keep_majority{}, o);
        REQUIRE(c.found());
        c.world.crash(2);
        c.world.run_for(minutes(2));
        CHECK(c.active().size() == o.founders - 1);
        CHECK(c.is_settled());
    });

    SET_ALONE(bad, founders) = 0;
    SET_ALONE(bad, stop_after) = milliseconds(3999);
    SET_ALONE(bad, stop_after) = no_time_limit;
    SET_ALONE(bad, swim.probe_timeout) = seconds(0);
    check_aborts(bad, [](const resolver_options& o) {
        const split_brain_resolver refused({.name = "a", .address = "a"}, keep_majority{}, o);
    });
}

TEST_CASE("a message about the roster has these bytes, and a node takes any damaged copy") {
    using message = split_brain_resolver::message;
    const message chosen{membership::detail::roster_message{
        .kind = membership::detail::roster_kind::chosen,
        .cluster = 9,
        .epoch = 1,
        .value = {.cluster = 9,
                  .epoch = 2,
                  .members = {
                      {.name = "b", .process = 7, .up_number = 1, .stop_after = nanoseconds(1)}}}}};
    std::vector<std::byte> bytes;
    writer w(bytes);
    encode_newest(w, chosen);
    std::vector<int> numbers;
    numbers.reserve(bytes.size());
    for (const std::byte b : bytes) numbers.push_back(static_cast<int>(b));
    // The version, and then each struct as the number of its fields and these fields.
    CHECK(numbers == std::vector<int>{2, 7, 6, 9, 1, 0, 0, 0, 3, 9, 2, 1, 5, 1, 98, 7, 0, 1, 2});

    split_brain_resolver node({.name = "a", .address = "a", .boot = 1}, keep_majority{},
                              {.founders = 2});
    split_brain_resolver::output out;
    node.start(steady_time(), out);
    for (std::size_t size = 0; size <= bytes.size(); ++size) {
        const auto prefix = std::span(bytes).first(size);
        reader r(prefix);
        CHECK((decode_version<message>(r) == chosen) == (size == bytes.size()));
    }
    for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
        std::vector<std::byte> damaged = bytes;
        damaged[bit / 8] ^= std::byte{1} << (bit % 8);
        reader r(damaged);
        if (const auto m = decode_version<message>(r))
            CHECK(node.receive("b", *m, steady_time(), out).has_value());
    }
    CHECK(node.status().state == resolver_state::joining);
}

}  // namespace
}  // namespace coterie::test
