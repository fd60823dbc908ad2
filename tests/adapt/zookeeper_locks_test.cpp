// SPDX-License-Identifier: BSL-1.0
//
// Queues of locks that a link to ZooKeeper shares with kazoo, with Curator and with release ec43dc4.
#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/zookeeper_asker.hpp"
#include "adapt/zookeeper_nodes.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/data.hpp"
#include "support/skip.hpp"
#include "support/temporary_folder.hpp"

namespace adapt = coterie::adapt;
namespace coordination = coterie::coordination;
namespace test = coterie::test;
using namespace coterie::coordination;
using asker = test::zookeeper_asker;

namespace {

/// A place in a queue, with the requests that a client sends for it.
struct place {
    place(asker& of, const std::string& lock, const std::string& value)
        : link(&of),
          key(queue_of(lock).key + std::to_string(of.lease()) + ".1"),
          created(of.apply(put(key, value, of.lease()))) {}

    [[nodiscard]] reply preceding() const {
        reply a =
            link->ask({.what = request::preceding, .revision = created, .keys = {.key = key}});
        REQUIRE(a.error == store_errc::none);
        return a;
    }
    [[nodiscard]] std::string waits_for() const {
        const reply a = preceding();
        return a.keys.empty() ? "nobody" : a.keys.front().value;
    }
    void wait_until_gone(const std::string& other, std::uint64_t seen) const {
        for (reply a{.revision = seen}; !a.is_whole || !a.keys.empty();) {
            a = link->ask({.what = request::poll, .revision = a.revision, .keys = {.key = other}});
            REQUIRE(a.error == store_errc::none);
        }
    }

    asker* link;
    std::string key;
    std::uint64_t created;
};

std::string queue_text(asker& a, const std::string& lock) {
    reply queue = a.read(queue_of(lock));
    std::ranges::sort(queue.keys, {}, &key_value::created);
    std::string values;
    for (const key_value& k : queue.keys) values += k.value + ' ';
    return values;
}

/// The other program queues between a holder that it must wait for and a waiter with the default options.
void check_contender(const test::zookeeper_servers& servers, adapt::zookeeper_locks mode,
                     std::vector<std::string> command, const std::string& root) {
    const std::vector<std::string> locks{root + "/plain", root + "/leader", '/' + root + "/slash",
                                         root + "/a b"};
    const auto folder = [](const std::string& lock) { return lock[0] == '/' ? lock : '/' + lock; };
    test::zookeeper_nodes nodes(servers);
    asker a({.servers = servers.names(), .locks = mode});
    asker b(servers);
    std::vector<place> holders;
    command.push_back(servers.names());
    for (const std::string& lock : locks) {
        holders.emplace_back(a, lock, "first");
        command.insert(command.end(),
                       {lock.ends_with("leader") ? "election" : "lock", folder(lock)});
    }
    // A key on the folder gives it a keeper, which the other program must not take for a place.
    a.apply(put(locks.front(), "key"));
    const test::temporary_folder scratch;
    test::child_process contender(command, (scratch.path() / "log").string());
    for (const std::string& lock : locks)
        nodes.until([&] {
            INFO(test::text_of(scratch.path() / "log"));
            REQUIRE(contender.is_running());
            return queue_text(b, lock) == "first theirs ";
        });
    nodes.wait_for_sweep();  // This gives a contender that does not wait the time to show it.
    for (std::size_t i = 0; i < locks.size(); ++i) {
        INFO(locks[i]);
        const std::string held = folder(locks[i]) + "-held";
        const place last(b, locks[i], "last");
        CHECK(queue_text(b, locks[i]) == "first theirs last ");
        CHECK(holders[i].waits_for() == "nobody");
        CHECK(nodes.get(held) == "(no node)");
        a.apply(coordination::erase(holders[i].key));
        nodes.until([&] { return nodes.get(held) == "yes"; });
        const reply before = last.preceding();
        REQUIRE(before.keys.size() == 1);
        CHECK(before.keys.front().value == "theirs");
        nodes.remove(held);
        last.wait_until_gone(before.keys.front().key, before.revision);
        CHECK(last.waits_for() == "nobody");
    }
}

/// Release ec43dc4 knows only places with the mark "%-" in the folder with the escaped name.
void check_release(const test::zookeeper_servers& servers, adapt::zookeeper_locks mode) {
    test::zookeeper_nodes nodes(servers);
    asker a({.servers = servers.names(), .locks = mode, .natural_names = true});
    nodes.create("/%/old/a%20b/~1.1%-", "old", ZOO_EPHEMERAL | ZOO_SEQUENCE);
    const place own(a, "/old/a b", "new");
    CHECK(own.waits_for() == "old");
    CHECK(std::ranges::count_if(nodes.children("/%/old/a%20b"), [](const std::string& name) {
              const auto parsed = adapt::parse_zookeeper_name(name);
              return parsed && parsed->sequence;
          }) == 2);

    // An operator removes the folder that Curator or kazoo would use, and then the queue.
    if (mode != adapt::zookeeper_locks::own) {
        nodes.remove("/old");
        own.wait_until_gone(own.key, own.created);
        a.apply(coordination::erase(own.key));
        CHECK(queue_text(a, "/old/a b") == "old ");
    }
    nodes.remove("/%/old");
    own.wait_until_gone(own.key, own.created);
    CHECK(own.waits_for() == "nobody");
    CHECK(own.preceding().revision != own.created);
    CHECK(a.list({.key = own.key}).empty());
}

}  // namespace

TEST_CASE("Locks in ZooKeeper share their queues with other programs") {
    if (!test::zookeeper_servers::are_installed()) return;
    using enum adapt::zookeeper_locks;
    const test::zookeeper_servers servers(1, {.config = "maxSessionTimeout=90000"});
    for (const auto mode : {own, curator, kazoo}) check_release(servers, mode);

    // A Lock of kazoo creates its folder only once, so the server must not remove it.
    asker a({.servers = servers.names(), .locks = kazoo});
    a.apply(coordination::erase(place(a, "stays", "").key));
    test::zookeeper_nodes nodes(servers);
    nodes.wait_for_sweep();
    CHECK(nodes.get("/stays") == "(null)");

    const std::filesystem::path programs = test::project_data_dir() / "../adapt/contenders";
    if (std::filesystem::exists("/usr/lib/python3/dist-packages/kazoo"))
        check_contender(servers, kazoo,
                        {"/usr/bin/python3", (programs / "kazoo_contender.py").string()}, "kazoo");
    else
        test::skip_without("kazoo (python3-kazoo)");

    std::string jars;
    for (const char* jar :
         {"curator-recipes", "curator-framework", "curator-client", "guava", "zookeeper"})
        jars.append("/usr/share/java/").append(jar).append(".jar:");
    if (std::filesystem::exists(jars.substr(0, jars.find(':'))))
        check_contender(servers, curator,
                        {"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars,
                         (programs / "CuratorContender.java").string()},
                        "curator");
    else
        test::skip_without("Curator (libcurator-recipes-java)");
}
