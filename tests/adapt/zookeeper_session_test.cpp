// SPDX-License-Identifier: BSL-1.0
//
// What a link to ZooKeeper refuses and why, how users share a server, and what a program inherits from the link.
#include <fcntl.h>
#include <poll.h>  // IWYU pragma: keep
#include <sys/socket.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <expected>
#include <filesystem>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/adapt/detail/names/name_resolver.hpp>
#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/detail/zookeeper/addresses.hpp>
#include <coterie/adapt/detail/zookeeper/ensemble.hpp>
#include <coterie/adapt/zookeeper.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/detail/scope_exit.hpp>

#include "adapt/zookeeper_nodes.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"
#include "support/ports.hpp"

namespace adapt = coterie::adapt;
namespace test = coterie::test;
using coterie::coordination::client_options;
using coterie::coordination::put;
using coterie::coordination::store_errc;

namespace {

adapt::coordinator client_of(std::string servers, std::string login = {},
                             client_options options = {}) {
    return adapt::coordinator(std::make_unique<adapt::zookeeper_link>(adapt::zookeeper_options{
                                  .servers = std::move(servers), .login = std::move(login)}),
                              std::move(options));
}

template <class T>
void check_fails(const std::expected<T, store_errc>& result, store_errc error,
                 std::string_view words) {
    const std::string reason = adapt::coordinator::reason();
    CAPTURE(reason, words);
    REQUIRE_FALSE(result.has_value());
    CHECK(result.error() == error);
    CHECK(reason.contains(words));
    CHECK_FALSE(reason.contains("secret"));
}

void check_works(adapt::coordinator& c, const std::string& key) {
    CAPTURE(key);
    const auto lock = c.lock(key + "-lock");
    INFO(adapt::coordinator::reason());
    REQUIRE(lock.has_value());
    CHECK(c.commit_while(*lock, {.then = {put(key, "1")}}).has_value());
    const auto found = c.read({.key = key});
    CHECK((found.has_value() && found->size() == 1));
}

/// The open sockets that a started program would get.
std::set<int> inheritable() {
    std::set<int> all;
    for (int file = 0; file < 1024; ++file)
        if (::fcntl(file, F_GETFD) == 0 &&
            std::filesystem::is_socket("/dev/fd/" + std::to_string(file)))
            all.insert(file);
    return all;
}

// The resolver rejects a name with an empty label without asking a name server.
constexpr const char* unknown_host = "no..such:2181";

}  // namespace

TEST_CASE("A connection string of ZooKeeper has hosts and one chroot") {
    const auto parsed = [](std::string_view text) {
        const auto e = adapt::detail::parse_zookeeper_ensemble(text);
        return e ? e->hosts + ' ' + e->chroot : "malformed";
    };
    CHECK(parsed("a:1") == "a:1 ");
    CHECK(parsed("a:1/") == "a:1 ");
    CHECK(parsed("a:1, b:2,") == "a:1,b:2 ");
    CHECK(parsed("a:1,b:2/x/y") == "a:1,b:2 /x/y");
    CHECK(parsed("a:1/x,b:2/x") == "a:1,b:2 /x");
    CHECK(parsed("a:1/x,y") == "a:1 /x,y");
    CHECK(parsed("[::1]:1,::2:2") == "::1:1,::2:2 ");
    for (const char* text :
         {"", ",", "/x", "a", "a:", ":1", "a:0", "a:65536", "a:1x", "a:1,b", "zk://a:1",
          "a:1/x,b:2", "a:1/x,b:2/y", "a:1/x/", "a:1//x", "a:1/x/..", "a:1/./x", "a:1/x\n"}) {
        CAPTURE(text);
        CHECK(parsed(text) == "malformed");
    }
}

TEST_CASE("libzookeeper gets all known addresses, without waiting for a slow name",
          "[concurrent]") {
    using strings = std::vector<std::string>;
    std::promise<void> release;
    adapt::detail::name_resolver resolver(
        [slow = release.get_future().share()](const std::string& name) {
            if (name != "slow:1") return strings{"127.0.0.2:2", "[::1]:2"};
            slow.wait();
            return strings{"127.0.0.1:1"};
        });
    const strings names = adapt::detail::parse_zookeeper_ensemble("slow:1,fast:2,::1:3")->names;
    const auto known = [&] { return adapt::detail::known_addresses(names, resolver); };
    while (known().size < 3) std::this_thread::yield();
    CHECK(known().hosts == "127.0.0.2:2,::1:2,::1:3");
    CHECK_FALSE(known().is_complete);
    release.set_value();
    while (!known().is_complete) std::this_thread::yield();
    CHECK(known().hosts == "127.0.0.1:1,127.0.0.2:2,::1:2,::1:3");
}

TEST_CASE("A link says why it reaches no ZooKeeper", "[concurrent]") {
    check_fails(client_of("127.0.0.1").lock("a"), store_errc::misconfigured, "host:port");
    check_fails(client_of("").read({.key = "a"}), store_errc::misconfigured, "host:port");
    const client_options impatient{.timeout = std::chrono::seconds(2)};
    check_fails(client_of(unknown_host, "", impatient).read({.key = "a"}), store_errc::unavailable,
                "resolved");

    const auto bound = test::bind_loopback(SOCK_STREAM);
    const int listener = bound.get();
    const std::string address = test::loopback_address(bound);
    check_fails(client_of(address + "/x/").lock("a"), store_errc::misconfigured, "/x/");
    check_fails(client_of(address, "", {.timeout = std::chrono::seconds(3)}).read({.key = "a"}),
                store_errc::unavailable, "refused");

    REQUIRE(::listen(listener, 8) == 0);
    std::thread web([listener] {
        constexpr std::string_view page =
            "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
        for (int peer = 0; (peer = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
            std::array<char, 256> request{};
            if (::recv(peer, request.data(), request.size(), 0) > 0)
                ::send(peer, page.data(), page.size(), MSG_NOSIGNAL);
            ::close(peer);
        }
    });
    const auto found = client_of(address).read({.key = "a"});
    ::shutdown(listener, SHUT_RDWR);
    web.join();
    check_fails(found, store_errc::misconfigured, "not ZooKeeper");
}

TEST_CASE("Users share a ZooKeeper, and each refusal has its reason", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1, {.config = "maxSessionTimeout=15000"});
    const std::string at = servers.names();
    {
        INFO("a started program inherits no socket");
        const std::set<int> before = inheritable();
        auto c = client_of(at);
        CHECK(c.read({.key = "a"}).has_value());
        CHECK(inheritable() == before);
    }
    test::zookeeper_nodes nodes(servers);
    {
        INFO("the first user shuts out nobody, and keeps its keys to itself");
        auto alice = client_of(at, "alice:secret");
        auto bob = client_of(at, "bob:secret");
        auto anybody = client_of("localhost" + at.substr(at.find(':')));
        check_works(alice, "alice/k");
        check_works(bob, "bob/k");
        check_works(anybody, "open/k");
        const auto lock = bob.lock("bob/door");
        REQUIRE(lock.has_value());
        check_fails(bob.read({.key = "alice/k"}), store_errc::denied, "ACL");
        check_fails(bob.commit({.then = {put("alice/new", "1")}}), store_errc::denied, "ACL");
        check_fails(bob.lock("alice/deep/door"), store_errc::denied, "ACL");
        CHECK(bob.commit_while(*lock, {}).has_value());
        check_fails(client_of(at, "alice:wrong secret").read({.key = "alice/k"}),
                    store_errc::denied, "login");
    }
    {
        INFO("chroots");
        auto reader = client_of(at + "/apps/eu/mail", "reader:secret");
        CHECK(reader.read({.key = "k"}).has_value());
        CHECK(nodes.children("/apps/eu").empty());
        auto mail = client_of("", "mail:secret", {.servers = {at, at + "/apps/eu/mail"}});
        auto shop = client_of(
            "", "shop:secret",
            {.servers = {unknown_host + std::string("/apps/eu/shop"), at + "/apps/eu/shop"}});
        check_works(mail, "k");
        check_works(shop, "k");
        check_fails(reader.read({.key = "k"}), store_errc::denied, "ACL");
        CHECK(nodes.children("/apps/eu").size() == 2);
    }
    check_fails(client_of(at, "",
                          {.lease = {.ttl = std::chrono::minutes(1),
                                     .stop_time = std::chrono::seconds(20)}})
                    .lock("a"),
                store_errc::misconfigured, "maxSessionTimeout is 15000 ms");
    {
        INFO("a user with rights on its subtree alone");
        // Release ec43dc4 creates the folder of marks as it is below /open.
        servers.cli(
            "addauth digest admin:secret\ncreate /site x auth::cdrwa\ncreate /open\n"
            "create /open/coterie x auth::cdrwa\ncreate /open/coterie/clients x auth::cdrwa\n"
            "setAcl / auth::cdrwa");
        auto second = client_of(at + "/open", "alice:secret");
        check_fails(second.lock("k"), store_errc::denied, "/open/coterie/clients");
        servers.cli(
            "addauth digest admin:secret\nsetAcl /open/coterie auth::cdrwa,world:anyone:cr\n"
            "setAcl /open/coterie/clients auth::cdrwa,world:anyone:cr");
        check_works(second, "k");
        auto lost = client_of(at + "/site/missing/app", "alice:secret");
        check_fails(lost.read({.key = "k"}), store_errc::misconfigured, "/site/missing/app");
        check_fails(lost.lock("k"), store_errc::misconfigured, "/site/missing/app");
        check_fails(client_of(at + "/site", "alice:secret").lock("k"), store_errc::denied, "marks");
        auto alice = client_of(at, "alice:secret", {.marks = "alice/marks/"});
        check_works(alice, "alice/k");
        adapt::coordinator natural(
            std::make_unique<adapt::zookeeper_link>(adapt::zookeeper_options{
                .servers = at, .login = "alice:secret", .natural_names = true}),
            {.marks = "/alice/own marks/"});
        check_works(natural, "alice/k");
        auto rooted = client_of(at + "/alice", "alice:secret");
        check_works(rooted, "k");
    }
}

TEST_CASE("A ZooKeeper that requires a login denies a client without one", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    const test::zookeeper_servers servers(1, {.config = test::zookeeper_requires_login});
    check_fails(client_of(servers.names()).read({.key = "a"}), store_errc::denied, "login");
    check_fails(client_of(servers.names()).lock("a"), store_errc::denied, "login");
}

TEST_CASE("A session that leaves silent servers tries each one once in a round") {
    const std::size_t count = GENERATE(2U, 3U, 4U);
    // The thread of libzookeeper 3.8.0 logs each new connection through the buffer that current_server reads. A link
    // leaves a server only after a silence, but this test leaves it at once, and would race with that log line.
    zoo_set_debug_level(ZOO_LOG_LEVEL_WARN);
    const coterie::detail::scope_exit restore_level(
        [] { zoo_set_debug_level(ZOO_LOG_LEVEL_INFO); });
    std::vector<adapt::detail::descriptor> sockets;
    std::vector<pollfd> servers;  // NOLINT(misc-include-cleaner): poll.h has it
    std::string hosts;
    for (std::size_t i = 0; i < count; ++i) {
        sockets.push_back(test::bind_loopback(SOCK_STREAM));
        const int server = sockets.back().get();
        REQUIRE(::listen(server, 8) == 0);
        hosts += test::loopback_address(sockets.back()) + ',';
        servers.push_back({server, POLLIN, 0});  // NOLINT(misc-include-cleaner): poll.h has it
    }
    hosts.pop_back();
    const auto session =
        std::make_shared<adapt::detail::zookeeper_connection>([](auto&&) {}, [](auto&&) {});
    REQUIRE(session->open(hosts, "", "", std::chrono::seconds(30)));

    for (int round = 0; round < 2; ++round) {
        std::set<int> tried;
        for (std::size_t i = 0; i < count; ++i) {
            // NOLINTNEXTLINE(misc-include-cleaner): poll.h has it
            REQUIRE(::poll(servers.data(), servers.size(), 60'000) == 1);
            for (const auto& server : servers) {
                if (server.revents == 0) continue;
                tried.insert(server.fd);
                sockets.emplace_back(::accept(server.fd, nullptr, nullptr));
            }
            session->leave_server(count);
        }
        CHECK(tried.size() == count);
    }
}
