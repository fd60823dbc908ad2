// SPDX-License-Identifier: BSL-1.0
//
// Keys in a ZooKeeper that other programs use as well: names, containers, conditions, sizes and refusals.
#include <netinet/in.h>
#include <poll.h>  // IWYU pragma: keep
#include <sys/socket.h>
#include <zookeeper/zookeeper.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/link_asker.hpp"
#include "adapt/zookeeper_asker.hpp"
#include "adapt/zookeeper_nodes.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"
#include "support/ports.hpp"

namespace coordination = coterie::coordination;
namespace test = coterie::test;
using namespace coterie::coordination;
using asker = test::zookeeper_asker;
using test::check_refusal;
using names = std::vector<std::string>;

namespace {

void check_containers(const test::zookeeper_servers& servers, test::zookeeper_nodes& other) {
    asker a(servers);
    const std::uint64_t lease = a.lease();
    // These keys were first the folder of a lock, the parent of that, and the folder of a registration.
    const names leased{"c1/~1.1", "c2/lock/~1.2", "c3/service"};
    for (const std::string& key : leased) a.apply(put(key, "", lease));
    for (const char* key : {"c1", "c2", "c3"}) a.apply(put(key, "1"));
    a.apply(coordination::erase("c3"));
    a.apply(put("c3", "2"));
    // Curator gives its containers empty data. Release ec43dc4 wrote keys onto containers and did not protect them.
    for (const std::string path : {"/c4", "/c5", "/c6", "/c7"}) {
        other.make_folder(path, ZOO_CONTAINER);
        other.set(path, path == "/c4" ? "" : "old");
        if (path != "/c7") other.create(path + "/child", "");
    }
    a.apply(put("c4", "4"));
    a.apply(put("c5", "5"));
    a.apply(put("c6/~1.3", "", lease));
    a.apply(put("c7", "7"));
    a.apply(put("c7/deep/service", "", lease));
    for (const std::string path : {"/c4", "/c5", "/c6"}) other.remove(path + "/child");
    REQUIRE(a.ask({.what = request::revoke, .lease = lease}).error == store_errc::none);
    other.wait_for_sweep();
    other.wait_for_sweep();
    CHECK(a.list(all_below("c")) == "c1=1 c2=1 c3=2 c4=4 c5=5 c6=old c7=7");
}

void check_conditions(const test::zookeeper_servers& servers, test::zookeeper_nodes& other) {
    asker a(servers);
    asker b(servers);
    other.create("/swap", "first");
    const key_value first = a.read({.key = "swap"}).keys.at(0);
    other.remove("/swap");
    other.create("/swap", "second");
    CHECK(a.commit({.when = {unchanged(first)}, .then = {put("swap", "lost")}}).error ==
          store_errc::refused);
    CHECK(a.commit({.when = {unchanged(first)}, .then = {put("elsewhere", "")}}).error ==
          store_errc::refused);
    CHECK(other.get("/swap") == "second");

    // The first client releases a registration that the second has taken over.
    const std::uint64_t kept = a.apply(put("kept", "a", a.lease()));
    b.apply(put("kept", "b", b.lease()));
    CHECK(a.commit(
               {.when = {{.key = "kept", .modified = kept}}, .then = {coordination::erase("kept")}})
              .error == store_errc::refused);
    CHECK(a.list({.key = "kept"}) == "kept=b");
    a.apply(put("parent/child", ""));
    check_refusal(a.commit({.then = {put("parent", "", a.lease())}}), store_errc::invalid,
                  "/parent");
    check_refusal(a.commit({.then = {put("kept/deep/child", "")}}), store_errc::invalid, "/kept");
}

void check_foreign_names(const test::zookeeper_servers& servers, test::zookeeper_nodes& other) {
    asker a(servers);
    for (const std::string name : {"max size", "größe", "50%", "zookeeper", "5%-10", "a b/c%20d"}) {
        const std::string key = "app/" + name;
        INFO(key);
        const std::uint64_t before = a.read({.key = key}).revision;
        const auto wait = a.send({.what = request::poll, .revision = before, .keys = {.key = key}});
        other.create('/' + key, "1");
        const reply found = a.wait_for(wait);
        REQUIRE(asker::text(found) == key + "=1");
        CHECK(a.list(all_below("app/")) == key + "=1");
        CHECK(a.list(all_below(key)) == key + "=1");
        CHECK(a.list(all_below("/app/")) == '/' + key + "=1");
        CHECK(a.commit({.when = {absent(key)}, .then = {put(key, "2")}}).error ==
              store_errc::refused);
        CHECK(a.commit({.when = {unchanged(found.keys[0])}, .then = {put(key, "2")}}).error ==
              store_errc::none);
        CHECK(other.get('/' + key) == "2");
        const std::uint64_t changed = a.apply(put('/' + key, "3"));
        CHECK(other.get('/' + key) == "3");
        const auto removal =
            a.send({.what = request::poll, .revision = changed, .keys = all_below("app/")});
        a.apply(coordination::erase(key));
        const reply gone = a.wait_for(removal);
        CHECK((gone.is_whole && gone.keys.empty()));
    }
    other.create("/bare/folder", {});
    other.create("/bare/ephemeral", {}, ZOO_EPHEMERAL);
    CHECK(a.list(all_below("bare/")) == "bare/ephemeral=");
    CHECK(a.list(all_below("zookeeper/")).empty());
    other.create("/root/zookeeper", "1");
    asker inside({.servers = servers.names() + "/root"});
    CHECK(inside.list({.key = "zookeeper"}) == "zookeeper=1");
    CHECK(inside.list(all_below("/")) == "/zookeeper=1");
    check_refusal(inside.commit({.then = {put("zookeeper", "2"), put("/zookeeper", "3")}}),
                  store_errc::invalid, "/zookeeper");
}

void check_escaped_names(const test::zookeeper_servers& servers, test::zookeeper_nodes& other) {
    asker a(servers);
    // Release ec43dc4 stored "old/a b", "old/a%20b", "/old/x" and "old/x" in these nodes.
    other.create("/old/a%20b", "space");
    other.create("/old/a%2520b", "percent");
    other.create("/%/old/x", "slash");
    other.create("/old/x", "plain");
    CHECK(a.list(all_below("old/")) == "old/a b=space old/a%20b=percent old/x=plain");
    CHECK(a.list(all_below("/old/")) == "/old/a%20b=space /old/a%2520b=percent /old/x=slash");
    a.apply(put("old/a b", "1"));
    CHECK(other.get("/old/a%20b") == "1");
    a.apply(coordination::erase("/old/x"));
    CHECK(a.list({.key = "/old/x"}).empty());
    CHECK(a.list(all_below("/old/x")).empty());
    a.apply(put("/old/x", "2"));
    CHECK(other.get("/%/old/x") == "2");
    CHECK(other.get("/old/x") == "plain");

    // A new key gets the node that ec43dc4 reads, unless only other programs use its folder.
    other.create("/theirs/x", "");
    for (const char* key : {"old/n 1", "/old/n2", "/theirs/n 3"}) a.apply(put(key, "new"));
    CHECK(a.commit({.when = {absent("/theirs/n4")}, .then = {put("/theirs/n4", "new")}}).error ==
          store_errc::none);
    asker natural({.servers = servers.names(), .natural_names = true});
    for (const char* key : {"old/n 5", "/fresh/größe", "old/n\t6", "old/\U0001F600", "zookeeper/n"})
        natural.apply(put(key, "new"));
    for (const char* path : {"/old/n%201", "/%/old/n2", "/theirs/n 3", "/%/theirs/n4", "/old/n 5",
                             "/fresh/größe", "/old/n%096", "/old/%F0%9F%98%80", "/%7Aookeeper/n"}) {
        INFO(path);
        CHECK(other.get(path) == "new");
    }
}

void check_erased_keys(const test::zookeeper_servers& servers, test::zookeeper_nodes& other) {
    const auto churn = [](asker& a, const std::string& folder) {
        for (int i = 0; i < 70; ++i) {
            a.apply(put(folder + std::to_string(i), ""));
            a.apply(coordination::erase(folder + std::to_string(i)));
        }
    };
    asker a({.servers = servers.names(), .max_keys = 3});
    a.apply(put("young/empty", ""));
    churn(a, "young/");
    CHECK(a.list(all_below("young/")) == "young/empty=");
    CHECK(other.children("/young").size() == 71);
    asker b(
        {.servers = servers.names(), .max_keys = 3, .keep_erased = std::chrono::nanoseconds(1)});
    for (int i = 0; i < 2; ++i) b.apply(put("aged/empty", ""));
    churn(b, "aged/");
    CHECK(other.children("/aged").size() < 35);
    CHECK(b.list(all_below("aged/")) == "aged/empty=");
}

void check_sizes(const test::zookeeper_servers& servers) {
    asker a(servers);
    a.apply(put("large/value", std::string(990'000, 'x')));
    CHECK(a.read({.key = "large/value"}).keys.at(0).value.size() == 990'000);
    // Escapes make this path three times as long as its key.
    const std::string key = "large/" + std::string(400'000, '\n');
    check_refusal(a.commit({.then = {put(key, "")}}), store_errc::too_large, "max_request_bytes");
    check_refusal(a.ask({.what = request::list, .keys = {.key = key}}), store_errc::too_large,
                  "max_request_bytes");
    transaction many;
    for (int i = 0; i < 128; ++i) many.then.push_back(put(std::to_string(i), ""));
    check_refusal(asker({.servers = servers.names() + '/' + std::string(9'000, 'r')}).commit(many),
                  store_errc::too_large, "max_request_bytes");
}

void check_refusals(const test::zookeeper_servers& servers) {
    const std::string printed = servers.cli(
        "create /acl\ncreate /acl/hidden 1 world:anyone:w\ncreate /acl/fixed 1 world:anyone:r\n"
        "create /acl/leaf\nsetAcl /acl/leaf world:anyone:rw\n"
        "create /acl/shut\ncreate /acl/shut/x 1\nsetAcl /acl/shut world:anyone:r\n"
        "create /quota\nsetquota -B 100 /quota\ncreate /few\nsetquota -N 1 /few");
    INFO(printed);
    asker a(servers);
    const auto refused = [&](const std::string& key, store_errc error, const std::string& path) {
        check_refusal(a.commit({.then = {put("allowed", ""), put(key, std::string(200, 'x'))}}),
                      error, path);
    };
    refused("acl/hidden", store_errc::denied, "/acl/hidden");
    refused("acl/fixed", store_errc::denied, "/acl/fixed");
    refused("acl/fixed/new", store_errc::denied, "/acl/fixed/new");
    refused("acl/fixed/folder/new", store_errc::denied, "/acl/fixed/folder");
    refused("quota/new", store_errc::too_large, "/quota/new");
    refused("few/folder/new", store_errc::too_large, "/few/folder");
    CHECK(a.commit({.when = {absent("acl/shut/x")}, .then = {put("allowed", "")}}).error ==
          store_errc::refused);
    CHECK(a.list({.key = "allowed"}).empty());
    for (const auto what : {request::list, request::poll})
        for (const key_range& keys : {key_range{.key = "acl/hidden"}, all_below("acl/")})
            check_refusal(a.ask({.what = what, .keys = keys}), store_errc::denied, "/acl/hidden");
    a.apply(put("acl/leaf", "needs no right to create a child"));

    // The server tells no watcher that its right was withdrawn, and may hold back all later events.
    asker watcher({.servers = servers.names(), .poll_time = std::chrono::milliseconds(50)});
    a.apply(put("withdrawn/x", ""));
    const key_range folder = all_below("withdrawn/");
    const std::uint64_t seen = watcher.read(folder).revision;
    INFO(servers.cli("setAcl /withdrawn world:anyone:c"));
    check_refusal(watcher.ask({.what = request::poll, .revision = seen, .keys = folder}),
                  store_errc::denied, "/withdrawn");
}

void check_hidden_node(const test::zookeeper_servers& servers, test::zookeeper_nodes& other) {
    asker a(servers);
    a.apply(put("/hides/x", "ours"));
    other.create("/hides/x", "older");
    a.apply(coordination::erase("/hides/x"));
    CHECK(a.list({.key = "/hides/x"}).empty());
    other.set("/hides/x", "newer");
    CHECK(a.list({.key = "/hides/x"}) == "/hides/x=newer");
}

/// Carries one connection to a server, until the client has a response. Calls `inspect` before it passes a request on.
template <class Inspect>
void relay(int listener, const test::zookeeper_servers& servers, asker& client, Inspect inspect) {
    using coterie::adapt::detail::descriptor;
    const descriptor to_client(::accept(listener, nullptr, nullptr));
    const descriptor to_server = test::bind_loopback(SOCK_STREAM);
    const std::string server = servers.names();
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(static_cast<std::uint16_t>(std::stoi(server.substr(server.find(':') + 1))));
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::connect(to_server.get(), reinterpret_cast<sockaddr*>(&at), sizeof at) == 0);
    // NOLINTNEXTLINE(misc-include-cleaner): poll.h has them
    std::array<pollfd, 2> ends{{{to_client.get(), POLLIN, 0}, {to_server.get(), POLLIN, 0}}};
    while (client.count() == 0) {
        // NOLINTNEXTLINE(misc-include-cleaner): poll.h has it
        if (::poll(ends.data(), ends.size(), 10) <= 0) continue;
        const bool is_request = ends[0].revents != 0;
        std::string bytes(4'096, '\0');
        const auto size = ::recv(ends[is_request ? 0 : 1].fd, bytes.data(), bytes.size(), 0);
        REQUIRE(size > 0);
        bytes.resize(static_cast<std::size_t>(size));
        if (is_request) inspect(bytes);
        REQUIRE(::send(ends[is_request ? 1 : 0].fd, bytes.data(), bytes.size(), 0) == size);
    }
}

}  // namespace

// The lost update is the documented limit: a transaction of ZooKeeper can compare only versions.
TEST_CASE("A condition misses a znode that is recreated just before the transaction arrives") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1);
    test::zookeeper_nodes other(servers);
    other.create("/swap", "first");
    const key_value first = asker(servers).read({.key = "swap"}).keys.at(0);

    const auto listener = test::bind_loopback(SOCK_STREAM);
    REQUIRE(::listen(listener.get(), 1) == 0);
    asker a({.servers = test::loopback_address(listener)});
    const transaction swap{.when = {unchanged(first)}, .then = {put("swap", "late write")}};
    const std::uint64_t sent = a.send({.what = request::commit, .changes = swap});
    int recreations = 0;
    relay(listener.get(), servers, a, [&](const std::string& bytes) {
        if (!bytes.contains("late write")) return;
        other.remove("/swap");
        other.create("/swap", "second");
        ++recreations;
    });
    CHECK(recreations == 1);
    CHECK(a.wait_for(sent).error == store_errc::none);
    CHECK(other.get("/swap") == "late write");
}

TEST_CASE("Keys keep their meaning in a ZooKeeper that other programs use") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(
        1, {.config = "maxSessionTimeout=90000", .flags = {"-Dzookeeper.enforceQuota=true"}});
    test::zookeeper_nodes other(servers);
    check_containers(servers, other);
    check_conditions(servers, other);
    check_foreign_names(servers, other);
    check_escaped_names(servers, other);
    check_hidden_node(servers, other);
    check_erased_keys(servers, other);
    check_sizes(servers);
    check_refusals(servers);
}

TEST_CASE("A ZooKeeper with a small buffer refuses large requests and keeps the session") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(
        1, {.config = "maxSessionTimeout=90000", .flags = {"-Djute.maxbuffer=20000"}});
    asker a(servers);
    const std::uint64_t lease = a.lease();
    a.apply(put("held", "", lease));
    // The watches of these keys do not fit into the one request that sets them again after a reconnect.
    constexpr std::size_t watched = 30;
    for (std::size_t i = 0; i < watched; ++i)
        a.apply(put("watched/" + std::string(900, 'x') + std::to_string(i), ""));
    CHECK(a.read(all_below("watched/")).keys.size() == watched);
    reply last{.error = store_errc::unavailable};
    for (int i = 0; i < 5 && last.error == store_errc::unavailable; ++i)
        last = a.commit({.then = {put("large", std::string(30'000, 'x'))}});
    check_refusal(last, store_errc::too_large, "jute.maxbuffer");
    a.apply(put("fits", std::string(19'000, 'x')));
    CHECK(a.read(all_below("watched/")).keys.size() == watched);
    CHECK(a.read({.key = "held"}).keys.at(0).lease == lease);
}
