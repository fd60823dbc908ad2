// SPDX-License-Identifier: BSL-1.0

// A refusal by the store comes back at once with its reason, costs no lock, and is never taken for a held lock.

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "coordination/scripted_store.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"

using namespace coterie;
using coordination::client;
using coordination::erase;
using coordination::put;
using coordination::reply;
using coordination::request;
using coordination::store_errc;
using std::chrono::milliseconds;
using std::chrono::seconds;
using test::scripted_store;
using response = scripted_store::response;
using enum coordination::client_event_kind;

namespace {

/// Responds as an etcd with the alarm NOSPACE, which refuses grants and puts.
response full(const std::string& /*server*/, const request& q) {
    const auto is_put = [](const coordination::change& c) { return c.value.has_value(); };
    if (q.what != request::grant && std::ranges::none_of(q.changes.then, is_put)) return {};
    return reply{.error = store_errc::too_large, .reason = "no space"};
}

}  // namespace

TEST_CASE("each call reports a refusal at once with the reason, and held locks stay") {
    const store_errc error =
        GENERATE(store_errc::denied, store_errc::too_large, store_errc::invalid);
    scripted_store s;
    const auto held = s.lock("door");
    s.script = [error](const std::string&, const request& q) -> response {
        if (q.what == request::renew) return {};
        return reply{.error = error, .reason = "the server says no"};
    };
    for (const auto number :
         {s.commit({.then = {put("k", "v")}}), s.lock("window", {.wait = seconds(0)}),
          s.call(&client::keep, "here", ""), s.call(&client::read, coordination::all_below("k")),
          s.call(&client::watch, coordination::all_below("k"), 0U),
          s.call(&client::claim_worker, coordination::worker_options(), wall_time())}) {
        CAPTURE(number);
        CHECK(s.last(number).what == failed);
        CHECK(s.last(number).error == error);
        CHECK(s.last(number).reason.starts_with("the server says no"));
    }
    s.run_for(seconds(60));
    CHECK(s.client.holds(held, s.now));
}

TEST_CASE("a transaction that is denied names the marks, which need rights too") {
    scripted_store s;
    s.script = [](const std::string&, const request& q) -> response {
        if (q.what != request::commit) return {};
        return reply{.error = store_errc::denied};
    };
    CHECK(test::has_substring(s.last(s.commit({.then = {put("app/k", "v")}})).reason,
                              "coterie/clients/"));
}

TEST_CASE("a renewal that is refused is repeated while the lease lasts") {
    scripted_store s;
    const auto held = s.lock("door");
    s.script = [](const std::string&, const request&) {
        return reply{.error = store_errc::denied};
    };
    s.run_for(seconds(5));
    s.script = nullptr;
    s.run_for(seconds(20));
    CHECK(s.client.holds(held, s.now));
}

TEST_CASE("options that do not fit fail only when no server takes them") {
    const bool is_one_good = GENERATE(true, false);
    scripted_store s;
    s.script = [is_one_good](const std::string& server, const request&) -> response {
        if (is_one_good && server == "c") return {};
        return reply{.error = store_errc::misconfigured, .reason = "no gateway"};
    };
    const auto number = s.lock("door");
    s.run_for(seconds(1));
    CHECK(s.last(number).what == (is_one_good ? acquired : failed));
    CHECK(s.last(number).reason == (is_one_good ? "" : "no gateway"));
}

TEST_CASE("a store that stays silent is unavailable, with the last reason, and not a held lock") {
    scripted_store s;
    s.lock("lease");
    s.script = [](const std::string&, const request& q) -> response {
        if (q.what == request::renew) return {};
        return reply{.error = store_errc::unavailable, .reason = "no leader"};
    };
    const std::vector numbers{
        s.lock("door", {.wait = seconds(0)}), s.lock("window", {.wait = seconds(5)}),
        s.call(&client::claim_worker, coordination::worker_options{.wait = seconds(0)},
               wall_time())};
    s.run_for(seconds(6));
    for (const auto number : numbers) {
        CHECK(s.last(number).error == store_errc::unavailable);
        CHECK(s.last(number).reason == "no leader");
    }
}

TEST_CASE("a wait of 0 takes a free worker id, and does not wait for a held one") {
    scripted_store s;
    const coordination::worker_options one{.count = 1, .wait = seconds(0)};
    CHECK(s.last(s.call(&client::claim_worker, one, wall_time())).what == acquired);
    CHECK(s.last(s.call(&client::claim_worker, one, wall_time())).what == timed_out);
}

TEST_CASE("a lease that the server shortens too much for stop_time is refused at once") {
    const auto stop_time = GENERATE(seconds(10), seconds(20));
    scripted_store s({.lease = {.ttl = seconds(60), .stop_time = stop_time}});
    s.keys = coordination::keyspace({.max_ttl = seconds(26)});
    const auto e = s.last(s.lock("door"));
    const bool fits = stop_time == seconds(10);
    CHECK(e.error == (fits ? store_errc::none : store_errc::misconfigured));
    CHECK(test::has_substring(e.reason, "26000 ms") == !fits);
    CHECK(s.keys.leases().size() == (fits ? 1U : 0U));
}

TEST_CASE("keys can be erased in a full store, with or without a lease") {
    scripted_store s;
    s.change(put("big", "value"));
    if (GENERATE(true, false)) s.lock("door");
    s.script = full;
    CHECK(s.last(s.commit({.then = {put("k", "v")}})).reason == "no space");
    CHECK(s.last(s.commit({.when = {coordination::absent("big")}, .then = {erase("big")}})).what ==
          refused);
    CHECK(s.last(s.commit({.then = {erase("big")}})).what == committed);
    CHECK(s.count("big") == 0);
}

TEST_CASE("a transaction without a mark is not repeated once it may have been done") {
    scripted_store s;
    int copies = 0;
    s.script = [&copies](const std::string& server, const request& q) -> response {
        if (response r = full(server, q)) return r;
        return reply{.error = ++copies < 3 ? store_errc::unavailable : store_errc::no_answer};
    };
    const auto number = s.commit({.then = {erase("k")}});
    s.run_for(seconds(60));
    CHECK(s.last(number).error == store_errc::no_answer);
    CHECK(copies == 3);
}

TEST_CASE("a full store costs no lock and no worker id, even after a lost response") {
    scripted_store s;
    const auto held = s.lock("door");
    const auto worker = s.call(&client::claim_worker, coordination::worker_options(), wall_time());
    s.script = [](const std::string&, const request&) {
        return reply{.error = store_errc::no_answer};
    };
    const auto unsure = s.commit({.then = {put("k", "v")}});
    s.script = full;
    s.run_for(seconds(20));
    CHECK(s.last(unsure).error == store_errc::no_answer);
    CHECK(s.client.holds(held, s.now));
    s.script = nullptr;
    s.run_for(seconds(2));
    CHECK(s.last(worker).what == extended);
    CHECK(s.last(s.commit({.then = {put("k", "v")}})).what == committed);
}

TEST_CASE("a registration comes back when a full store grants leases again") {
    scripted_store s;
    s.call(&client::keep, "here", "");
    s.restart_with({});
    s.script = full;
    s.run_for(seconds(10));
    s.script = nullptr;
    s.run_for(seconds(2));
    CHECK(s.count("here") == 1);
}

TEST_CASE("a transaction takes 128 changes, and any number of locks can be given back") {
    scripted_store s;
    coordination::transaction t;
    for (int i = 0; i < 128; ++i) t.then.push_back(put("k/" + std::to_string(i), ""));
    CHECK(s.last(s.commit(t)).what == committed);
    t.then.push_back(put("k/last", ""));
    CHECK(s.last(s.commit(t)).error == store_errc::too_large);
    CHECK(s.count("k/") == 128);

    std::vector<std::string> names;
    names.reserve(t.then.size());
    for (const coordination::change& c : t.then) names.push_back("locks/" + c.key);
    const auto all = s.call(&client::lock_all, names, coordination::lock_options());
    CHECK(s.count("locks/") == names.size());
    s.end(all);
    CHECK(s.last(all).what == released);
    CHECK(s.count("locks/") == 0);
}

TEST_CASE("a holder has its stop_time before the client frees its other locks") {
    scripted_store s({.lease = {.stop_time = seconds(2)}, .timeout = seconds(1)});
    const auto both =
        s.call(&client::lock_all, std::vector<std::string>{"x", "y"}, coordination::lock_options());
    s.run_for(seconds(1));
    SECTION("after one was removed") {
        const auto x = s.keys.read({.what = request::list, .keys = coordination::queue_of("x")});
        s.change(erase(x.keys.at(0).key));
    }
    SECTION("after a transaction without a response") {
        s.script = [](const std::string&, const request& q) -> response {
            if (q.what != request::commit) return {};
            return reply{.error = store_errc::no_answer};
        };
        s.commit({});
        s.run_for(seconds(1));
    }
    CHECK(s.last(both).what == lost);
    s.run_for(milliseconds(1'900));
    CHECK(s.count("y/") == 1);
    s.run_for(milliseconds(200));
    CHECK(s.count("y/") == 0);
}

TEST_CASE("a large transaction is sent once, although the store takes seconds to refuse it") {
    client c({.servers = {"a", "b"}}, rng(1));
    client::output out;
    const auto respond = [&](const reply& a, steady_time now) {
        const auto number = std::exchange(out.messages, {}).at(0).message.number;
        REQUIRE(c.receive({}, {.number = number, .is_answer = true, .answer = a}, now, out)
                    .has_value());
    };
    c.commit({.then = {put("k", std::string(8'000'000, 'x'))}}, {}, out);
    respond({.lease = 1, .ttl = seconds(60)}, {});
    for (int second = 1; second <= 8; ++second) c.tick(steady_time(seconds(second)), out);
    CHECK(out.messages.size() == 1);
    respond({.error = store_errc::too_large}, steady_time(seconds(8)));
    CHECK(out.messages.empty());
    CHECK(out.events.size() == 1);
}

TEST_CASE("a holder removes its key if somebody has taken the lease off it") {
    scripted_store s;
    const bool is_lock = GENERATE(true, false);
    const coordination::worker_options one{.folder = "door", .count = 1};
    const auto held = is_lock ? s.lock("door") : s.call(&client::claim_worker, one, wall_time());
    const auto keys = s.keys.read({.what = request::list, .keys = coordination::all_below("door")});
    s.change(put(keys.keys.back().key, "a note"));
    s.run_for(seconds(1));
    CHECK(s.last(held).what == lost);
    CHECK(s.count(keys.keys.back().key) == 0);
}
