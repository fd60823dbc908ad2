// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/zookeeper.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

#include "adapt/blocked_watches.hpp"
#include "adapt/faulty_link.hpp"
#include "adapt/lasting_service.hpp"
#include "adapt/zookeeper_asker.hpp"
#include "adapt/zookeeper_nodes.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"
#include "support/coordination_suite.hpp"
#include "support/ports.hpp"
#include "support/seed.hpp"
#include "support/thread_bench.hpp"

namespace adapt = coterie::adapt;
namespace test = coterie::test;
using coterie::coordination::key_value;
using coterie::coordination::put;
using coterie::coordination::store_errc;

/// For the sanitizers. libzookeeper 3.8 does not free all requests that had no answer when a session is closed, and all its threads
/// write what they log to one buffer.
extern "C" {
const char* __lsan_default_suppressions();
const char* __lsan_default_suppressions() { return "leak:libzookeeper_mt"; }
const char* __tsan_default_suppressions();
const char* __tsan_default_suppressions() { return "race:vsprintf\nrace:__sprintf_chk"; }
}

namespace {

using enum coterie::coordination::client_event_kind;

/// Clients of some servers.
test::thread_bench bench_of(const std::string& names, const std::string& login = {}) {
    return {[names, login]() -> std::unique_ptr<adapt::store_link> {
                return std::make_unique<adapt::zookeeper_link>(
                    adapt::zookeeper_options{.servers = names, .login = login});
            },
            {"zookeeper"}};
}

/// The suite that every store passes, on servers that require a login and remove empty containers five times a second.
void check_all(std::size_t servers, const std::string& chroot) {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers all(servers, {.config = test::zookeeper_requires_login});
    const std::string login = "app:password";
    for (const auto check : {test::check_lock, test::check_lost_holder, test::check_transactions}) {
        auto b = bench_of(all.names() + chroot, login);
        check(b);
    }
    test::zookeeper_nodes other(all, login);
    const std::string root = chroot + "/foreign/";
    test::foreign_client foreign{
        .put = [&](const std::string& key,
                   const std::string& value) { other.create(root + key, value); },
        .erase_below =
            [&](const std::string& prefix) {
                other.remove(root + prefix.substr(0, prefix.size() - 1));
            }};
    for (const auto check : {test::check_foreign_writer, test::check_removed_keys}) {
        auto b = bench_of(all.names() + chroot + "/foreign", login);
        check(b, foreign);
    }
}

/// Each client takes a lock of its own name, with the default lease and the longest time to stop.
std::vector<std::uint64_t> take_locks(test::thread_bench& b, std::size_t clients) {
    std::vector<std::uint64_t> locks;
    for (std::size_t i = 0; i < clients; ++i) {
        const std::string name = std::to_string(i);
        b.add(name, {.lease = {.stop_time = std::chrono::seconds(i % 2 * 3)}});
        locks.push_back(b.lock(name, "door-" + name));
        b.wait_for(name, locks.back(), acquired);
    }
    return locks;
}

/// Waits for longer than a lease, and returns how many clients still hold their locks.
std::size_t count_kept(test::thread_bench& b, const std::vector<std::uint64_t>& locks) {
    b.run_for(std::chrono::seconds(11));
    std::size_t kept = 0;
    for (std::size_t i = 0; i < locks.size(); ++i)
        if (b.holds(std::to_string(i), locks[i])) ++kept;
    return kept;
}

/// Restores the servers under a watch. Its session is in the backup only if they get a new epoch.
void check_restore(test::zookeeper_servers& servers, int epoch) {
    auto b = bench_of(servers.names());
    const auto write = [&](const std::string& value) {
        b.add("writer");
        const auto lock = b.lock("writer", "door");
        const auto token = b.wait_for("writer", lock, acquired).token;
        b.wait_for("writer", b.commit("writer", {.then = {put("limit", value)}}), committed);
        b.kill("writer");
        return token;
    };
    write("old");
    if (epoch == 0) servers.back_up();
    b.add("reader");
    const auto watch = b.begin("reader", [](auto& c, auto now, auto& out) {
        return c.watch({.key = "limit"}, 0, now, out);
    });
    const auto sees = [&](const std::string& value) {
        return b.run_until([&] {
            const auto keys = b.watched("reader", watch);
            return keys.find("limit") != nullptr && keys.find("limit")->value == value;
        });
    };
    REQUIRE(sees("old"));
    if (epoch != 0) servers.back_up();
    write("lost");
    const auto last = write("new");
    REQUIRE(sees("new"));
    servers.restore(epoch);
    REQUIRE(sees("old"));
    CHECK(b.events("reader").back().is_restored);
    CHECK((write("next") > last) == (epoch != 0));
    CHECK(sees("next"));
}

}  // namespace

TEST_CASE("One server of ZooKeeper does what clients of a store rely on", "[concurrent]") {
    check_all(1, "");
}

TEST_CASE("Three servers of ZooKeeper do what clients of a store rely on", "[concurrent]") {
    check_all(3, "/apps/mail");
}

TEST_CASE("Each increment of a counter is there once, whichever server of three fails",
          "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(3);
    std::atomic<int> done = 0;
    std::atomic<int> unknown = 0;
    std::atomic<bool> ends = false;
    const auto connect = [&] {
        return std::make_unique<adapt::zookeeper_link>(
            adapt::zookeeper_options{.servers = servers.names()});
    };
    const auto count = [&] {
        adapt::coordinator c(connect(), {.lease = {.ttl = std::chrono::seconds(2)}});
        while (!ends) {
            const auto found = c.read({.key = "counter"});
            if (!found) continue;
            const auto was =
                found->empty() ? key_value{.key = "counter", .value = "0"} : found->front();
            const auto r =
                c.commit({.when = {unchanged(was)},
                          .then = {put("counter", std::to_string(std::stoi(was.value) + 1))}});
            if (r) ++done;
            if (!r && r.error() == store_errc::no_answer) ++unknown;
        }
    };
    std::vector<std::thread> clients;
    for (int i = 0; i < 3; ++i) clients.emplace_back(count);
    const auto go_on = [&] {
        const int before = done;
        while (done < before + 20) std::this_thread::sleep_for(std::chrono::milliseconds(5));
    };
    go_on();
    const std::size_t first = servers.leader();
    servers[first].stop();
    go_on();
    const std::size_t next = servers.leader();
    servers[first].resume();
    go_on();
    servers[next].kill();
    go_on();
    ends = true;
    for (std::thread& t : clients) t.join();
    adapt::coordinator c(connect());
    const auto found = c.read({.key = "counter"});
    REQUIRE(found.has_value());
    REQUIRE(found->size() == 1);
    CHECK(std::stoi(found->front().value) >= done);
    CHECK(std::stoi(found->front().value) <= done + unknown);
}

TEST_CASE("A holder is told when ZooKeeper has hung for too long, and can take its lock again",
          "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(1);
    auto b = bench_of(servers.names());
    b.add("a", {.lease = {.ttl = std::chrono::seconds(1)}});
    const auto first = b.lock("a", "door");
    const auto token = b.wait_for("a", first, acquired).token;
    servers[0].stop();
    b.wait_for("a", first, lost);
    CHECK_FALSE(b.holds("a", first));
    b.run_for(std::chrono::seconds(1));
    servers[0].resume();
    CHECK(b.wait_for("a", b.lock("a", "door"), acquired).token > token);
}

TEST_CASE("Worker ids, elections and registrations work in ZooKeeper", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1);
    const auto connect = [&] {
        return std::make_unique<adapt::zookeeper_link>(
            adapt::zookeeper_options{.servers = servers.names()});
    };
    adapt::coordinator a(connect());
    adapt::coordinator b(connect());
    const auto at_a = a.claim_worker({.count = 2});
    const auto at_b = b.claim_worker({.count = 2});
    REQUIRE(at_a.has_value());
    REQUIRE(at_b.has_value());
    CHECK(at_a->acquired().worker != at_b->acquired().worker);

    const auto names_of = [&](std::string folder) {
        std::string all;
        const auto keys = b.read(coterie::coordination::all_below(std::move(folder)));
        REQUIRE(keys.has_value());
        for (const key_value& k : *keys) all += k.key + '=' + k.value + ' ';
        return all;
    };
    {
        const auto kept = a.keep("services/mail/a", "10.0.0.1:25");
        while (names_of("services/mail/").empty()) std::this_thread::yield();
        CHECK(names_of("services/mail/") == "services/mail/a=10.0.0.1:25 ");
    }
    while (!names_of("services/mail/").empty()) std::this_thread::yield();

    auto lock = a.lock("leader", {.value = "a"});
    REQUIRE(lock.has_value());
    CHECK(a.commit_while(*lock, {.then = {put("written", "by a")}}).has_value());
    CHECK(lock->release().has_value());
    CHECK(b.lock("leader").has_value());
    CHECK_FALSE(a.commit_while(*lock, {.then = {put("written", "late")}}).has_value());
    CHECK(names_of("written") == "written=by a ");
}

TEST_CASE("Watches on ZooKeeper hold at most max_backlog_bytes each") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1);
    test::check_backlog_limit([&] {
        return std::make_unique<adapt::zookeeper_link>(
            adapt::zookeeper_options{.servers = servers.names()});
    });
}

TEST_CASE("A service on ZooKeeper is current again after faults that pass", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(1, {.config = "maxSessionTimeout=900000"});
    const auto connect = [&] {
        return std::make_unique<adapt::zookeeper_link>(
            adapt::zookeeper_options{.servers = servers.names()});
    };
    adapt::coordinator admin(connect(), {.lease = {.ttl = std::chrono::minutes(10)}});
    test::lasting_service service(admin, connect(), test::impatient(std::chrono::seconds(2)));
    service.change_setting();

    // The watch reads its keys again after the outage, and is refused then.
    servers.cli("setAcl /app/limits world:anyone:a");
    servers[0].kill();
    CHECK(test::comes_true([&] { return service.status().lease == 0; }));
    servers.restart(0);
    CHECK(test::comes_true([&] { return service.status().why_behind.contains("denied"); }));
    servers.cli("setAcl /app/limits world:anyone:cdrwa");
    test::check_drawn_faults(service, test::seed(), 3);
}

TEST_CASE("A watch on ZooKeeper gets the changes from a time when it could not read",
          "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1);
    test::zookeeper_nodes other(servers);
    other.create("/limits/mails", "old");
    other.create("/limits/by/user", "old");
    test::thread_bench b(
        [&] {
            return std::make_unique<adapt::zookeeper_link>(adapt::zookeeper_options{
                .servers = servers.names(), .poll_time = std::chrono::seconds(2)});
        },
        {"zookeeper"});
    b.add("a");
    const auto watch = b.begin("a", [](auto& c, auto now, auto& out) {
        return c.watch(coterie::coordination::all_below("limits/"), 0, now, out);
    });
    b.wait_for("a", watch, listed);
    // The server drops the event for a node that the watcher may not read, and with it the watch.
    INFO(
        servers.cli("setAcl /limits/mails world:anyone:wa\nset /limits/mails new\n"
                    "setAcl /limits/mails world:anyone:cdrwa\n"
                    "setAcl /limits/by world:anyone:ca\ncreate /limits/by/group new\n"
                    "setAcl /limits/by world:anyone:cdrwa"));
    CHECK(b.run_until([&] {
        const auto copy = b.watched("a", watch);
        return copy.keys().size() == 3 && copy.find("limits/mails")->value == "new";
    }));
}

TEST_CASE("A read on ZooKeeper that was denied trusts no node below its folder", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1);
    test::zookeeper_nodes other(servers);
    other.create("/limits/mails", "old");
    adapt::coordinator c(std::make_unique<adapt::zookeeper_link>(
        adapt::zookeeper_options{.servers = servers.names(), .poll_time = coterie::no_limit}));
    const auto read = [&c] { return c.read(coterie::coordination::all_below("limits/")); };
    CHECK(read().value().at(0).value == "old");
    other.set("/limits", "makes the client read the folder again");
    servers.cli(
        "setAcl /limits/mails world:anyone:wa\n"
        "setAcl /limits world:anyone:a\nset /limits/mails new");
    CHECK(read() == std::unexpected(store_errc::denied));
    servers.cli("setAcl /limits world:anyone:cdrwa\nsetAcl /limits/mails world:anyone:cdrwa");
    CHECK(read().value().at(0).value == "new");
}

TEST_CASE("A lock outlasts a restart of ZooKeeper, and can be given back afterwards",
          "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(1, {.config = "maxSessionTimeout=600000"});
    // Of two addresses, libzookeeper alone would try one for ever.
    auto b = bench_of(servers.names() + ",127.0.0.1:" + std::to_string(test::reserve_port()));
    for (const char* name : {"a", "b"}) b.add(name, {.lease = {.ttl = std::chrono::minutes(2)}});
    const auto held = b.lock("a", "door");
    b.wait_for("a", held, acquired);
    const auto next = b.lock("b", "door");
    b.wait_for_queue("b", "door", 2);
    servers[0].kill();
    servers.restart(0);
    b.wait_for("a", b.commit("a", {.then = {put("k", "1")}}), committed);
    CHECK(b.holds("a", held));
    b.end("a", held);
    b.wait_for("b", next, acquired);
}

TEST_CASE("A new lease leaves the locks of the last one their time to stop", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1, {.config = "maxSessionTimeout=600000"});
    using coterie::coordination::request;
    test::zookeeper_asker link(servers);
    const auto ask = [&](const request& q) {
        const auto a = link.ask(q);
        REQUIRE(a.error == store_errc::none);
        return a;
    };
    const auto first =
        ask({.what = request::grant, .lease = 1, .ttl = std::chrono::minutes(2)}).lease;
    ask({.what = request::commit, .changes = {.then = {put("k", "1", first)}}});
    ask({.what = request::grant, .lease = 2, .ttl = std::chrono::minutes(2)});
    CHECK(ask({.what = request::list, .keys = {.key = "k"}}).keys.size() == 1);
    ask({.what = request::revoke, .lease = first});
    CHECK(ask({.what = request::list, .keys = {.key = "k"}}).keys.empty());
}

TEST_CASE("A watch lists again after ZooKeeper was restored from a backup", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(1);
    check_restore(servers, 0);
}

TEST_CASE("Tokens keep growing if an ensemble is restored with a new epoch", "[.sweep]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(3, {.config = "maxSessionTimeout=40000"});
    check_restore(servers, 1000);
}

TEST_CASE("A leader of ZooKeeper that is cut off from its followers renews no lease", "[.sweep]") {
    if (!test::zookeeper_servers::are_installed()) return;
    // This leader takes ten minutes to notice.
    test::zookeeper_servers servers(3, {.config = "syncLimit=3000"});
    const std::size_t leader = servers.leader();
    auto b = bench_of(servers.name(leader) + "/open");
    auto denied = bench_of(servers.name(leader));
    const auto lock = take_locks(b, 1).front();
    const auto others = take_locks(denied, 1);
    // The transaction of a renewal now fails for the second client, which needs a quorum as well.
    servers.cli("setAcl / world:anyone:a");
    CHECK(count_kept(denied, others) == 1);
    CHECK(b.holds("0", lock));
    for (const std::size_t next : {leader + 1, leader + 2}) servers[next % 3].stop();
    b.wait_for("0", lock, lost);
    denied.wait_for("0", others.front(), lost);
}

TEST_CASE("No lock is lost if a follower of ZooKeeper hangs or the leader dies", "[.sweep]") {
    if (!test::zookeeper_servers::are_installed()) return;
    // These are the times of ZooKeeper's sample configuration.
    test::zookeeper_servers servers(3, {.config = "tickTime=2000\ninitLimit=10\nsyncLimit=5"});
    const std::size_t leader = servers.leader();
    auto b = bench_of(servers.names());
    const auto locks = take_locks(b, 9);
    for (const std::size_t next : {leader + 1, leader + 2}) {
        servers[next % 3].stop();
        CHECK(count_kept(b, locks) == 9);
        servers[next % 3].resume();
        CHECK(count_kept(b, locks) == 9);
    }
    servers[leader].kill();
    CHECK(count_kept(b, locks) == 9);
}
