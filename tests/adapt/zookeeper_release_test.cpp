// SPDX-License-Identifier: BSL-1.0
//
// A ZooKeeper with the nodes that a release has made. compat/zookeeper_sample.hpp says what they hold.

#include <cstdint>
#include <map>
#include <string>

#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/zookeeper_asker.hpp"
#include "adapt/zookeeper_nodes.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "compat/library_files.hpp"
#include "compat/zookeeper_sample.hpp"
#include "support/catch.hpp"

namespace test = coterie::test;
using namespace coterie::coordination;

namespace {

using tree = std::map<std::string, std::string>;

/// Returns the data of all nodes below a folder, by their paths from there.
tree nodes_below(test::zookeeper_nodes& nodes, const std::string& folder) {
    tree all;
    for (const std::string& name : nodes.children(folder)) {
        const std::string child = '/' + name;
        all[child] = nodes.get(folder + child);
        for (const auto& [path, data] : nodes_below(nodes, folder + child))
            all[child + path] = data;
    }
    return all;
}

/// Returns the nodes that docs/formats.md specifies for the keys of the sample.
tree specified_nodes() {
    const std::string no_data = "(null)";
    return {
        {"/theirs", no_data},
        {"/theirs/x", "foreign"},
        {"/theirs/a b", "beside"},
        {"/keys", no_data},
        {"/keys/a%20b", "escaped"},
        {"/keys/c d", "natural"},
        {"/%", no_data},
        {"/%/both", no_data},
        {"/%/both/kept", "ours"},
        {"/%/both/erased", no_data},
        {"/both", no_data},
        {"/both/kept", "foreign"},
        {"/both/erased", "foreign"},
        {"/own", "kept"},
        {"/own/~%+", no_data},
        {"/own/~7.1%-0000000000", "holder"},
        {"/kazoo", no_data},
        {"/kazoo/~7.1%-0000000000", "holder"},
        {"/kazoo/~7.1%+__lock__0000000001", "holder"},
        {"/curator", no_data},
        {"/curator/~7.1%-0000000000", "holder"},
        {"/curator/~7.1%+lock-0000000001", "holder"},
        {"/curator/~7.1%+latch-0000000002", "holder"},
    };
}

void check_keys(test::zookeeper_asker& client) {
    CHECK(client.list(all_below("/theirs/")) == "/theirs/a b=beside /theirs/x=foreign");
    CHECK(client.list(all_below("keys/")) == "keys/a b=escaped keys/c d=natural");
    CHECK(client.list(all_below("/both/")) == "/both/kept=ours");
    CHECK(client.list({.key = "own"}) == "own=kept");
}

/// Checks that the client of the release is alone in the queue of a lock, and that a new client waits for it.
void check_lock(test::zookeeper_asker& client, const std::string& lock) {
    const std::string holder = lock + "/~7.1=holder";
    CHECK(client.list(queue_of(lock)) == holder);
    const std::string waiter = lock + "/~8.1";
    const std::uint64_t created = client.apply(put(waiter, "waiter", client.lease()));
    const reply before =
        client.ask({.what = request::preceding, .revision = created, .keys = {.key = waiter}});
    CHECK(test::zookeeper_asker::text(before) == holder);
}

}  // namespace

TEST_CASE("Keys and locks in ZooKeeper have the nodes of each release") {
    if (!test::zookeeper_servers::are_installed()) return;
    for (const auto& data : test::library::since_0_2("zookeeper")) {
        CAPTURE(data);
        const test::zookeeper_servers servers(
            1, {.config = test::library::long_sessions, .data = data});
        test::zookeeper_nodes nodes(servers);
        CHECK(nodes_below(nodes, "/released") == specified_nodes());

        test::zookeeper_asker client({.servers = servers.names() + "/released"});
        check_keys(client);
        for (const char* lock : {"own", "kazoo", "curator"}) check_lock(client, lock);

        const test::library::zookeeper_sample today(servers, "/today");
        CHECK(nodes_below(nodes, "/today") == specified_nodes());
    }
}
