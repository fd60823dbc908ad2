// SPDX-License-Identifier: BSL-1.0
//
// Real servers: etcd does what every store must, with one server and with three, and what it has confirmed stands while servers end,
// stand still and come back.
#include <coterie/adapt/etcd.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/blocked_watches.hpp"
#include "adapt/etcd_proxy.hpp"
#include "adapt/etcd_servers.hpp"
#include "adapt/faulty_link.hpp"
#include "adapt/lasting_service.hpp"
#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/coordination_suite.hpp"
#include "support/seed.hpp"
#include "support/skip.hpp"
#include "support/thread_bench.hpp"

using namespace coterie;
using event = coordination::client_event;

namespace {

test::thread_bench clients_of(const test::etcd_servers& etcd, adapt::etcd_options options = {}) {
    return {[options = std::move(options)] { return std::make_unique<adapt::etcd_link>(options); },
            etcd.addresses()};
}

void check_all(std::size_t servers) {
    const test::etcd_servers etcd(servers);
    test::thread_bench b = clients_of(etcd);
    SECTION("locks") { check_lock(b); }
    SECTION("transactions") { check_transactions(b); }
    if (servers > 1) SECTION("lost holders") {
            check_lost_holder(b);
        }
}

adapt::etcd_options user(const char* name) {
    return {.protocol = {.user = name, .password = "word"}, .security = {}};
}

/// Puts the leader first.
std::vector<std::size_t> by_rank(const test::etcd_servers& etcd) {
    std::vector<std::size_t> all{0, 1, 2};
    std::ranges::partition(all, [&](std::size_t i) {
        const auto status =
            nlohmann::json::parse(etcd.ask(i, {.path = "/v3/maintenance/status", .text = "{}"}));
        return status.at("leader") == status.at("header").at("member_id");
    });
    return all;
}

/// Waits for what comes of a call.
event outcome(test::coordination_bench& b, const std::string& name, std::uint64_t number) {
    event found;
    REQUIRE(b.run_until([&] {
        const auto all = b.events(name);
        const auto at = std::ranges::find(all, number, &event::number);
        if (at != all.end()) found = *at;
        return at != all.end();
    }));
    return found;
}

}  // namespace

TEST_CASE("One etcd does what every store must", "[concurrent]") {
    if (test::has_programs({"etcd"})) check_all(1);
}

TEST_CASE("Three etcd do what every store must", "[concurrent]") {
    if (test::has_programs({"etcd"})) check_all(3);
}

TEST_CASE("Writes under a lock are counted right while servers end, stand still and come back",
          "[concurrent]") {
    if (!test::has_programs({"etcd"})) return;
    test::etcd_servers etcd(3);
    test::thread_bench b = clients_of(etcd);
    b.add("a");
    b.add("b");
    std::uint64_t done = 0;
    std::uint64_t unknown = 0;
    const auto count = [&](const std::string& name) {
        const auto read = b.begin(name, [](auto& c, steady_time now, auto& out) {
            return c.read({.key = "count"}, now, out);
        });
        const event found = b.wait_for(name, read, event::listed);
        return found.keys.empty() ? coordination::key_value{.key = "count", .value = "0"}
                                  : found.keys.front();
    };
    const auto trouble = [&](int round) {
        const auto i = static_cast<std::size_t>(round / 2 % 3);
        if (round % 2 == 1) {
            etcd.process(i).resume();
            if (!etcd.process(i).is_running()) etcd.start(i);
            etcd.wait_for(i);
        } else if (round % 4 == 0) {
            etcd.process(i).kill();
        } else {
            etcd.process(i).stop();
        }
    };
    for (int round = 0; round < 8; ++round) {
        for (const char* name : {"a", "b"}) {
            const auto lock = b.lock(name, "counter");
            if (outcome(b, name, lock).what != event::acquired) continue;
            const auto old = count(name);
            if (name == std::string("a")) trouble(round);
            const auto write = b.begin(name, [&](auto& c, steady_time now, auto& out) {
                const std::string next = std::to_string(std::stoi(old.value) + 1);
                return c.guarded(
                    lock, {.when = {unchanged(old)}, .then = {coordination::put("count", next)}},
                    now, out);
            });
            const event e = outcome(b, name, write);
            done += e.what == event::committed;
            unknown += e.error == coordination::store_errc::no_answer;
            b.end(name, lock);
        }
    }
    const auto counted = std::stoull(count("a").value);
    CHECK(done > 0);
    CHECK(counted >= done);
    CHECK(counted <= done + unknown);
}

TEST_CASE("A watch that etcd has no changes for any more is told of all keys", "[concurrent]") {
    if (!test::has_programs({"etcd"})) return;
    const test::etcd_servers etcd(1);
    test::thread_bench b = clients_of(etcd);
    b.add("a");
    std::uint64_t last = 0;
    for (const char* value : {"1", "2", "3"})
        last = b.wait_for("a", b.commit("a", {.then = {coordination::put("k", value)}}),
                          event::committed)
                   .revision;
    etcd.ask(0, {.path = "/v3/kv/compaction",
                 .text = R"({"revision":")" + std::to_string(last) + R"("})"});
    const auto watch = b.begin("a", [](auto& c, steady_time now, auto& out) {
        return c.watch({.key = "k"}, 2, now, out);
    });
    const event all = b.wait_for("a", watch, event::listed);
    REQUIRE(all.keys.size() == 1);
    CHECK(all.keys.front().value == "3");
}

TEST_CASE("Clients and servers of etcd prove by certificates who they are", "[concurrent]") {
    if (!test::has_programs({"etcd", "openssl"})) return;
    const test::temporary_folder folder;
    const adapt::http_security files = test::self_signed(folder.path() / "both");
    const test::etcd_servers etcd(1, files);

    test::thread_bench known = clients_of(etcd, {.protocol = {}, .security = files});
    check_transactions(known);
}

TEST_CASE("Users of etcd have tokens, and new ones when these are forgotten", "[concurrent]") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4"});
    etcd.add_user("mail", {"limits/", "coterie/clients/"});

    test::thread_bench b =
        clients_of(etcd, {.protocol = {.user = "mail", .password = "word"}, .security = {}});
    check_transactions(b);
    // It forgets its tokens, and the watch goes on.
    etcd.process(0).kill();
    etcd.start(0);
    // On a busy machine the lease may end before etcd is back. Then nobody knows of the first one.
    event done;
    for (int i = 0; i < 5 && done.what != event::committed; ++i)
        done = outcome(b, "a", b.commit("a", {.then = {coordination::put("limits/z", "9")}}));
    CHECK(done.what == event::committed);
    CHECK(b.run_until([&] {
        const auto all = b.events("b");
        return !all.empty() && !all.back().keys.empty() && all.back().keys.back().key == "limits/z";
    }));
    const auto other = b.commit("a", {.then = {coordination::put("other", "1")}});
    CHECK(b.wait_for("a", other, event::failed).error == coordination::store_errc::denied);

    test::thread_bench stranger =
        clients_of(etcd, {.protocol = {.user = "mail", .password = "wrong"}, .security = {}});
    stranger.add("a");
    const auto first = stranger.commit("a", {.then = {coordination::put("limits/x", "1")}});
    CHECK(stranger.wait_for("a", first, event::failed).error == coordination::store_errc::denied);
}

TEST_CASE("An etcd with users and short tokens does what every store must, beside etcdctl") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4", "--auth-token-ttl", "1"});
    etcd.add_user("app", {"coterie/clients/", "jobs/", "limits/", "door/", "window/", "workers/",
                          "other door/", "written"});
    const std::string version = GENERATE("3.4", "3.6");
    CAPTURE(version);
    const test::etcd_proxy proxy(etcd.addresses()[0], version);
    test::foreign_client etcdctl{
        .put = [&](const std::string& key,
                   const std::string& value) { etcd.etcdctl({"put", key, value}); },
        .erase_below =
            [&](const std::string& prefix) { etcd.etcdctl({"del", "--prefix", prefix}); }};
    const auto run = [&](auto check) {
        {
            test::thread_bench b([] { return std::make_unique<adapt::etcd_link>(user("app")); },
                                 {proxy.address()});
            check(b);
        }
        etcdctl.erase_below("");
    };
    run(test::check_lock);
    run(test::check_transactions);
    run([&](auto& b) { check_foreign_writer(b, etcdctl); });
    run([&](auto& b) { check_removed_keys(b, etcdctl); });
    if (version == "3.4") run(test::check_lost_holder);
}

TEST_CASE("Users with rights on their own prefixes share one etcd") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4"});
    etcd.add_user("mail", {"mail/"});
    etcd.add_user("shop", {"shop/"});
    test::thread_bench mail = clients_of(etcd, user("mail"));
    test::thread_bench shop = clients_of(etcd, user("shop"));
    mail.add("a", {.marks = "mail/clients/"});
    shop.add("a", {.marks = "shop/clients/"});
    const auto held = mail.lock("a", "mail/door");
    mail.wait_for("a", held, event::acquired);
    shop.wait_for("a", shop.lock("a", "shop/door"), event::acquired);
    const event other = mail.wait_for("a", mail.lock("a", "shop/door"), event::failed);
    CHECK(other.error == coordination::store_errc::denied);
    CHECK(other.reason.contains("permission denied"));
    CHECK(mail.holds("a", held));
    mail.add("default");
    CHECK(mail.wait_for("default", mail.lock("default", "mail/door"), event::failed)
              .reason.contains("coterie/clients/"));
}

TEST_CASE("Watches on etcd hold at most max_backlog_bytes each") {
    if (!test::has_programs({"etcd"})) return;
    const test::etcd_servers etcd(1);
    test::check_backlog_limit([] { return std::make_unique<adapt::etcd_link>(); },
                              {.servers = etcd.addresses()});
}

TEST_CASE("A service on etcd is current again after faults that pass", "[concurrent]") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4"});
    etcd.add_user("admin", {"app/", "coterie/"});
    etcd.add_user("app", {"app/", "coterie/"});
    adapt::coordinator admin(
        std::make_unique<adapt::etcd_link>(user("admin")),
        {.servers = etcd.addresses(), .lease = {.ttl = std::chrono::minutes(10)}});
    coordination::client_options options = test::impatient(std::chrono::seconds(2));
    options.servers = etcd.addresses();
    test::lasting_service service(admin, std::make_unique<adapt::etcd_link>(user("app")), options);

    etcd.etcdctl({"user", "revoke-role", "app", "app"});
    service.change_setting();
    service.update_key();
    CHECK(test::comes_true(
        [&] { return service.status().why_behind.contains("permission denied"); }));
    etcd.etcdctl({"user", "grant-role", "app", "app"});

    CHECK(test::comes_true([&] { return service.status().lease != 0; }));
    etcd.process(0).kill();
    CHECK(test::comes_true([&] { return service.status().lease == 0; }));
    etcd.start(0);
    test::check_drawn_faults(service, test::seed(), 3);
}

TEST_CASE("An updated registration on etcd has its last value", "[concurrent]") {
    if (!test::has_programs({"etcd"})) return;
    const test::etcd_servers etcd(1);
    adapt::coordinator c(std::make_unique<adapt::etcd_link>(), {.servers = etcd.addresses()});
    REQUIRE(c.commit({}).has_value());
    std::vector<adapt::holding> all;
    for (int i = 0; i < 100; ++i) {
        const std::string key = "services/" + std::to_string(i);
        auto here = c.keep(key, "starting");
        here = c.keep(key, "ready");
        all.push_back(std::move(here));
        REQUIRE(test::comes_true([&] { return c.status().waiting == 0; }));
    }
    const auto keys = c.read(coordination::all_below("services/")).value();
    CHECK(std::ranges::count(keys, "ready", &coordination::key_value::value) == 100);
}

TEST_CASE("Our locks and those of etcdctl exclude each other") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    const test::etcd_servers etcd(1);
    const auto words = GENERATE(std::vector<std::string>{"lock", "job"},
                                std::vector<std::string>{"elect", "job", "me"});
    test::thread_bench b = clients_of(etcd);
    b.add("a");
    const auto is_etcdctl_in = [&] { return test::text_of(etcd.file("place")).contains("job/"); };
    const auto first = b.lock("a", "job");
    b.wait_for("a", first, event::acquired);
    test::child_process etcdctl = etcd.start_etcdctl(words, etcd.file("place"));
    b.wait_for_queue("a", "job", 2);
    const auto third = b.lock("a", "job");
    b.wait_for_queue("a", "job", 3);
    CHECK_FALSE(is_etcdctl_in());
    b.end("a", first);
    REQUIRE(b.run_until([&] { return is_etcdctl_in(); }));
    b.wait_for("a", b.lock("a", "job", {.wait = std::chrono::milliseconds(300)}), event::timed_out);
    CHECK_FALSE(b.holds("a", third));
    const std::string place = test::text_of(etcd.file("place"));
    etcd.etcdctl({"lease", "revoke", place.substr(4, place.find('\n') - 4)});
    b.wait_for("a", third, event::acquired);
}

TEST_CASE("A watch and a holder are told that etcd was restored from a snapshot") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1);
    test::thread_bench b = clients_of(etcd);
    b.add("holder", {.lease = {.ttl = std::chrono::minutes(5)}});
    b.add("watcher");
    b.wait_for("holder", b.commit("holder", {.then = {coordination::put("s/a", "saved")}}),
               event::committed);
    etcd.etcdctl({"snapshot", "save", etcd.file("snapshot")});
    const auto held = b.lock("holder", "door");
    b.wait_for("holder", held, event::acquired);
    etcd.etcdctl({"put", "s/a", "later"});
    const auto watch = b.begin("watcher", [](auto& c, steady_time now, auto& out) {
        return c.watch(coordination::all_below("s/"), 0, now, out);
    });
    b.wait_for("watcher", watch, event::listed);
    etcd.restore(etcd.file("snapshot"));
    REQUIRE(
        b.run_until([&] { return std::ranges::any_of(b.events("watcher"), &event::is_restored); }));
    CHECK(b.watched("watcher", watch).keys().at("s/a").value == "saved");
    b.wait_for("holder", held, event::lost);
}

TEST_CASE("Tokens repeat after a restore of etcd, unless its revision is raised") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    const bool raises_revision = GENERATE(false, true);
    test::etcd_servers etcd(1);
    const auto next_token = [&etcd] {
        adapt::coordinator c(std::make_unique<adapt::etcd_link>(), {.servers = etcd.addresses()});
        return c.lock("door").value().token().value;
    };
    next_token();
    etcd.etcdctl({"snapshot", "save", etcd.file("snapshot")});
    next_token();
    const std::uint64_t last = next_token();
    etcd.restore(etcd.file("snapshot"));
    if (raises_revision) {
        // This is the step of docs/coordination-servers.md for versions without --bump-revision.
        for (std::uint64_t i = 0; i < last; ++i) etcd.etcdctl({"put", "restored", "x"});
        etcd.etcdctl({"compact", std::to_string(last)});
    }
    CHECK((next_token() > last) == raises_revision);
}

TEST_CASE("The first watch warns of a version of etcd that can miss changes", "[concurrent]") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4"});
    const std::string status = etcd.ask(0, {.path = "/v3/maintenance/status", .text = "{}"});
    if (!status.contains(R"("version":"3.4.2)")) return test::skip("it needs etcd 3.4.2x");
    etcd.add_user("app", {""});

    std::atomic<int> warnings = 0;
    auto link = std::make_unique<adapt::etcd_link>(user("app"));
    link->on_warning([&](const std::string& text) {
        if (text.starts_with(etcd.addresses()[0] + " runs etcd 3.4.2")) ++warnings;
    });
    adapt::coordinator c(std::move(link), {.servers = etcd.addresses()});
    REQUIRE(c.commit({.then = {coordination::put("a", "1")}}).has_value());
    CHECK(warnings == 0);
    const auto watch = c.watch({.key = "a"}, [](const auto&) {});
    CHECK(test::comes_true([&] { return warnings == 1; }));
}

TEST_CASE("A leader of etcd without a majority renews no lease", "[.sweep]") {
    if (!test::has_programs({"etcd", "strace"})) return;
    const std::string fault = GENERATE("stalled disk", "stopped leader", "stopped followers");
    CAPTURE(fault);
    test::etcd_servers etcd(3);
    const std::vector<std::size_t> rank = by_rank(etcd);
    const auto client_at = [&](std::size_t i) {
        return test::thread_bench([] { return std::make_unique<adapt::etcd_link>(); },
                                  {etcd.addresses()[rank[i]]});
    };
    test::thread_bench at_leader = client_at(0);
    test::thread_bench at_follower = client_at(1);
    at_leader.add("a", {.lease = {.ttl = std::chrono::seconds(3)}});
    at_follower.add("b");
    const auto old = at_leader.lock("a", "door");
    at_leader.wait_for("a", old, event::acquired);
    const auto next = at_follower.lock("b", "door");
    at_follower.wait_for_queue("b", "door", 2);

    std::optional<test::child_process> strace;
    if (fault == "stalled disk") {
        strace.emplace(std::vector<std::string>{"strace", "-f", "-p",
                                                std::to_string(etcd.process(rank[0]).id()), "-e",
                                                "trace=fdatasync", "-e",
                                                "inject=fdatasync:delay_enter=100000000"},
                       etcd.file("strace"));
        REQUIRE(at_leader.run_until(
            [&] { return test::text_of(etcd.file("strace")).contains("attached"); }));
        at_leader.commit("a", {.then = {coordination::put("k", "reaches the disk")}});
    } else if (fault == "stopped leader") {
        etcd.process(rank[0]).stop();
    } else {
        for (const std::size_t i : {rank[1], rank[2]}) etcd.process(i).stop();
        at_leader.wait_for("a", old, event::lost);
        for (const std::size_t i : {rank[1], rank[2]}) etcd.process(i).resume();
    }
    at_follower.wait_for("b", next, event::acquired);
    CHECK_FALSE(at_leader.holds("a", old));
}
