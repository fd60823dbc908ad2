// SPDX-License-Identifier: BSL-1.0

// Watches, registrations and waits outlast refusals and outages that pass, and the status says why they are behind.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/text.hpp>

#include "coordination/scripted_store.hpp"
#include "coordination/world_bench.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"

using namespace coterie;
using coordination::all_below;
using coordination::client;
using coordination::erase;
using coordination::put;
using coordination::reply;
using coordination::request;
using coordination::store_errc;
using std::chrono::minutes;
using std::chrono::seconds;
using test::has_substring;
using test::scripted_store;
using response = scripted_store::response;
using enum coordination::client_event_kind;

namespace {

constexpr std::uint64_t other_lease = 7;

store_errc any_refusal() {
    return GENERATE(store_errc::denied, store_errc::misconfigured, store_errc::too_large);
}

/// Makes the store refuse all requests, or all but renewals. Polls in flight break.
void refuse(scripted_store& s, store_errc error, bool renews = true) {
    s.script = [error, renews](const std::string&, const request& q) -> response {
        if (renews && q.what == request::renew) return {};
        return reply{.error = error, .reason = "the server says no"};
    };
    s.restart_with(s.keys);
}

void recover(scripted_store& s) {
    s.script = nullptr;
    s.run_for(seconds(25));
}

/// Another client holds the lock "door" and the only worker id.
void occupy(scripted_store& s) {
    s.keys.apply({.what = request::grant, .lease = other_lease, .ttl = seconds(10)});
    s.change(put("door/~other", "", other_lease));
    s.change(put("workers/0.holder", "", other_lease));
}

void vacate(scripted_store& s) {
    s.change(erase("door/~other"));
    s.change(erase("workers/0.holder"));
}

/// Ends the leases that the client has given up, as the store does after `ttl`.
void expire_old_leases(scripted_store& s) {
    std::vector<std::uint64_t> old;
    for (const auto& [number, lease] : s.keys.leases())
        if (number != other_lease && number != s.client.status().lease) old.push_back(number);
    for (const std::uint64_t number : old) s.keys.apply({.what = request::revoke, .lease = number});
}

std::uint64_t claim(scripted_store& s, std::chrono::nanoseconds wait = no_limit) {
    return s.call(&client::claim_worker, coordination::worker_options{.count = 1, .wait = wait},
                  wall_time());
}

std::string value_of(const scripted_store& s, const std::string& key) {
    const auto found = s.keys.read({.what = request::list, .keys = {.key = key}}).keys;
    return found.empty() ? "(none)" : found.front().value;
}

}  // namespace

TEST_CASE("a watch outlasts a refusal, says why it is behind, and misses no change") {
    const store_errc error = any_refusal();
    scripted_store s;
    const auto watch = s.call(&client::watch, all_below("limits/"), 0U);
    refuse(s, error);
    s.change(put("limits/mails", "1"));
    s.change(put("limits/mails", "2"));
    s.run_for(minutes(1));
    CHECK(s.client.status().behind == 1);
    CHECK(has_substring(to_string(s.client.status()), "the server says no"));

    // A backoff of one second or more allows 60 tries, each of which may go to three servers.
    const std::uint64_t before = s.client.status().requests;
    s.run_for(minutes(1));
    CHECK(s.client.status().requests - before <= 180);

    recover(s);
    std::string told;
    for (const auto& e : s.events(watch))
        for (const auto& k : e.keys) told += k.value;
    CHECK(told == "12");
    CHECK(s.client.status().behind == 0);
    CHECK(s.client.status().why_behind.empty());
}

TEST_CASE("a watch whose polls fail is behind once its keys have changed") {
    const store_errc error = GENERATE(store_errc::denied, store_errc::no_answer);
    scripted_store s;
    s.script = [error](const std::string&, const request& q) -> response {
        if (q.what != request::poll) return {};
        return reply{.error = error, .reason = "no streams"};
    };
    s.call(&client::watch, all_below("limits/"), 0U);
    s.change(put("limits/mails", "1"));
    s.run_for(seconds(5));
    for (int i = 0; i < 100; ++i) {
        s.run_for(std::chrono::milliseconds(100));
        REQUIRE(s.client.status().behind == 1);
    }
    recover(s);
    CHECK(s.client.status().behind == 0);
}

TEST_CASE("a watch that is behind can be ended") {
    scripted_store s;
    const auto watch = s.call(&client::watch, all_below("limits/"), 0U);
    refuse(s, store_errc::denied);
    s.run_for(seconds(10));
    CHECK(s.client.status().why_behind ==
          "limits/: permission denied by the store (the server says no)");
    s.end(watch);
    CHECK(s.last(watch).what == released);
    CHECK(s.client.status().behind == 0);
    const std::uint64_t requests = s.client.status().requests;
    s.run_for(seconds(10));
    CHECK(s.client.status().requests == requests);
}

TEST_CASE("a paused watch asks for nothing until it lists again") {
    scripted_store s;
    const auto watch = s.call(&client::watch, all_below("limits/"), std::uint64_t{0});
    s.pause_watch(watch);
    const std::uint64_t requests = s.client.status().requests;
    s.change(put("limits/calls", "7"));
    s.run_for(minutes(2));
    CHECK(s.client.status().requests == requests);
    CHECK(s.last(watch).keys.empty());

    s.list_again(watch);
    CHECK(s.last(watch).what == coordination::client_event::listed);
    CHECK(s.last(watch).keys.size() == 1);
    s.change(put("limits/mails", "1"));
    CHECK(s.last(watch).what == coordination::client_event::changed);
}

TEST_CASE("a configuration takes no change before it has all keys") {
    scripted_store s;
    s.change(put("limits/calls", "7"));
    const auto watch = s.call(&client::watch, all_below("limits/"), s.keys.revision());
    s.change(put("limits/mails", "1"));
    coordination::configuration limits;
    CHECK(s.last(watch).keys.size() == 1);
    CHECK_FALSE(limits.take(s.last(watch), s.now));
    CHECK(limits.keys().empty());
    CHECK(limits.revision() == 0);
    CHECK(limits.age(s.now) == std::chrono::nanoseconds::max());

    s.list_again(watch);
    CHECK(limits.take(s.last(watch), s.now));
    CHECK(limits.keys().size() == 2);
}

TEST_CASE("waits outlast a refusal, with or without their lease") {
    const store_errc error = GENERATE(store_errc::denied, store_errc::misconfigured,
                                      store_errc::too_large, store_errc::unavailable);
    const bool renews = GENERATE(true, false);
    CAPTURE(error, renews);
    scripted_store s;
    occupy(s);
    const std::vector waits{s.lock("door"), claim(s)};
    refuse(s, error, renews);
    s.run_for(minutes(2));
    CHECK(has_substring(s.client.status().why_behind, "the server says no"));
    expire_old_leases(s);
    recover(s);
    CHECK(s.client.status().behind == 0);
    CHECK(s.count("door/") == 2);
    for (const auto number : waits) CHECK(s.events(number).empty());
    vacate(s);
    for (const auto number : waits) CHECK(s.last(number).what == acquired);
}

TEST_CASE("a wait that is behind ends at its time limit with the cause, or when it is ended") {
    const store_errc error = GENERATE(store_errc::denied, store_errc::unavailable);
    const bool renews = GENERATE(true, false);
    CAPTURE(error, renews);
    scripted_store s;
    occupy(s);
    const std::vector limited{s.lock("door", {.wait = minutes(1)}), claim(s, minutes(1))};
    const std::vector unlimited{s.lock("door"), claim(s)};
    refuse(s, error, renews);
    s.run_for(seconds(59));
    for (const auto number : limited) CHECK(s.events(number).empty());
    s.run_for(seconds(2));
    // A store that renews the lease and fails only reads looks like one with a slow holder.
    const bool has_cause = error == store_errc::denied || !renews;
    for (const auto number : limited) {
        CHECK(s.last(number).what == (has_cause ? failed : timed_out));
        CHECK(s.last(number).error == (has_cause ? error : store_errc::none));
    }
    for (const auto number : unlimited) s.end(number);
    expire_old_leases(s);
    recover(s);
    for (const auto number : unlimited) CHECK(s.last(number).is_last);
    CHECK(s.count("door/") == 1);
    CHECK(s.client.status().tasks == 0);
}

TEST_CASE("a wait that has never been in the queue fails after the timeout") {
    scripted_store s;
    s.lock("lease");
    refuse(s, store_errc::unavailable, false);
    const std::vector waits{s.lock("door"), claim(s)};
    s.run_for(seconds(31));
    for (const auto number : waits) CHECK(s.last(number).error == store_errc::unavailable);
}

TEST_CASE("a wait for two locks does not keep the first if the second is refused") {
    scripted_store s;
    occupy(s);
    const auto both = s.call(&client::lock_all, std::vector<std::string>{"door", "window"},
                             coordination::lock_options());
    s.script = [](const std::string&, const request& q) -> response {
        if (q.changes.then.empty() || !q.changes.then[0].key.starts_with("window/")) return {};
        return reply{.error = store_errc::denied};
    };
    vacate(s);
    CHECK(s.last(both).error == store_errc::denied);
    CHECK(s.count("door/") == 0);
}

TEST_CASE("a waiter queues again if the store ends its lease early") {
    scripted_store s;
    occupy(s);
    const auto wait = s.lock("door");
    s.keys.apply({.what = request::revoke, .lease = s.client.status().lease});
    vacate(s);
    s.run_for(seconds(1));
    CHECK(s.last(wait).what == acquired);
    CHECK(s.count("door/") == 1);
}

TEST_CASE("a release that is refused says so, and takes effect once the refusal has passed") {
    const store_errc error = any_refusal();
    scripted_store s;
    const std::vector held{s.lock("door"), claim(s), s.call(&client::keep, "here", "")};
    refuse(s, error);
    for (const auto number : held) s.end(number);
    s.run_for(seconds(5));
    for (const auto number : held) CHECK(s.last(number).error == error);
    CHECK(s.client.status().behind >= held.size());
    CHECK(s.client.status().why_behind.starts_with("the release of door/~"));
    recover(s);
    CHECK(s.client.status().behind == 0);
    CHECK(s.client.status().lost_leases == 0);
    for (const char* key : {"door/", "workers/0.holder", "here"}) CHECK(s.count(key) == 0);
}

TEST_CASE("a worker id that was lost with its record can be claimed again") {
    const bool is_released_first = GENERATE(true, false);
    scripted_store s;
    const auto first = claim(s);
    s.change(put("workers/0", value_of(s, "workers/0")));
    if (is_released_first) s.end(first);
    s.run_for(seconds(16));
    CHECK(s.last(first).what == (is_released_first ? released : lost));
    const auto second = claim(s);
    s.run_for(seconds(31));
    CHECK(s.events(second).at(0).what == acquired);
}

TEST_CASE("the newest registration of a key sets its value, and the last one removes it") {
    scripted_store s;
    const auto older = s.call(&client::keep, "here", "older");
    const auto newer = s.call(&client::keep, "here", "newer");
    CHECK(value_of(s, "here") == "newer");
    s.restart_with({});
    s.run_for(seconds(5));
    CHECK(value_of(s, "here") == "newer");
    s.end(newer);
    CHECK(value_of(s, "here") == "older");
    s.end(older);
    CHECK(value_of(s, "here") == "(none)");
}

TEST_CASE("a registration that is updated during a refusal keeps its key") {
    const store_errc error = any_refusal();
    scripted_store s;
    const auto older = s.call(&client::keep, "here", "starting");
    refuse(s, error);
    s.call(&client::keep, "here", "ready");
    s.end(older);
    s.run_for(seconds(10));
    CHECK(value_of(s, "here") == "starting");
    recover(s);
    CHECK(value_of(s, "here") == "ready");
}

TEST_CASE("a late put of a lost lease does not take a registration with it") {
    scripted_store s;
    s.lock("lease");
    std::optional<request> late;
    s.script = [&late](const std::string&, const request& q) {
        if (q.what == request::commit && !late.has_value()) late = q;
        return reply{.error = store_errc::no_answer};
    };
    s.call(&client::keep, "here", "value");
    s.run_for(seconds(11));
    recover(s);
    s.keys.apply(late.value());
    expire_old_leases(s);
    CHECK(value_of(s, "here") == "value");
}

TEST_CASE("an updated registration has its last value, in whichever order requests arrive") {
    // Each retry goes to another server, so the requests of one client overtake each other.
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        CAPTURE(seed);
        test::world_bench b(3, seed);
        b.add("a");
        b.add("b");
        b.wait_for("a", b.commit("a", {}), committed);
        const auto watch = b.begin("b", [](auto& c, steady_time now, auto& out) {
            return c.watch({.key = "here"}, 0, now, out);
        });
        b.wait_for("b", watch, listed);
        std::uint64_t last = 0;
        for (int value = 1; value <= 9; ++value) {
            const auto next = b.begin("a", [value](auto& c, steady_time now, auto& out) {
                return c.keep("here", std::to_string(value), now, out);
            });
            b.end("a", last);
            last = next;
            if (value == 5) b.world().restart(b.id(b.servers()[seed % 3]));
            b.run_for(std::chrono::microseconds(seed * 100));
        }
        b.run_for(seconds(40));
        std::string newest = "0";
        for (const auto& e : b.events("b"))
            for (const auto& k : e.keys) {
                REQUIRE(k.value > newest);
                newest = k.value;
            }
        CHECK(newest == "9");
    }
}

// This is the documented limit: a client cannot tell another's release from an operator's removal.
TEST_CASE("a key that two clients keep ends with the one that has put it last") {
    test::world_bench b(1);
    const auto keep = [&b](const std::string& name) {
        b.add(name);
        const auto number = b.begin(name, [&](auto& c, steady_time now, auto& out) {
            return c.keep("here", name, now, out);
        });
        b.wait_for(name, number, committed);
        return number;
    };
    const auto older = keep("older");
    const auto newer = keep("newer");
    const bool is_newer_first = GENERATE(true, false);
    b.end(is_newer_first ? "newer" : "older", is_newer_first ? newer : older);
    b.run_for(seconds(30));
    const reply found = b.keys("s0").read({.what = request::list, .keys = {.key = "here"}});
    CHECK(found.keys.size() == (is_newer_first ? 0U : 1U));
}
