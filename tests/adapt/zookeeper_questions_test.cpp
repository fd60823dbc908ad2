// SPDX-License-Identifier: BSL-1.0
//
// What a link to ZooKeeper answers to each question of coordination/request.hpp.
#include <coterie/adapt/zookeeper.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>

#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/zookeeper_asker.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"

namespace adapt = coterie::adapt;
namespace coordination = coterie::coordination;
namespace test = coterie::test;
using namespace coterie::coordination;
using asker = test::zookeeper_asker;

TEST_CASE("ZooKeeper answers each question as every store does", "[concurrent]") {
    if (!test::zookeeper_servers::are_installed()) return;
    test::zookeeper_servers servers(1);
    {
        INFO("keys and ranges");
        asker a(servers);
        const reply made =
            a.commit({.then = {put("a/b", "1"), put("a/bc", "2"), put("a/b/c/d", "3"),
                               put("a//x", ""), put("a/../y z%", "5"), put("b", "6")}});
        REQUIRE(made.error == store_errc::none);
        CHECK(a.list(all_below("a/b")) == "a/b=1 a/b/c/d=3 a/bc=2");
        CHECK(a.list(all_below("a/b/")) == "a/b/c/d=3");
        CHECK(a.list(all_below("a/")) == "a/../y z%=5 a//x= a/b=1 a/b/c/d=3 a/bc=2");
        CHECK(a.list(all_below("")) == "a/../y z%=5 a//x= a/b=1 a/b/c/d=3 a/bc=2 b=6");
        CHECK(a.list({.key = "a/bc"}) == "a/bc=2");
        CHECK(a.list({.key = "a/b/c"}).empty());
        CHECK(a.list({.key = "no/such"}).empty());
        CHECK(a.list(all_below("no/such/")).empty());
        const reply one = asker(servers).ask({.what = request::list, .keys = {.key = "b"}});
        REQUIRE(one.keys.size() == 1);
        CHECK(one.keys.front() == key_value{.key = "b",
                                            .value = "6",
                                            .created = made.revision,
                                            .modified = made.revision,
                                            .lease = 0});
    }
    {
        INFO("a refusal tells all that the conditions name");
        asker a(servers);
        const reply made = a.commit({.then = {put("r/x", "1"), put("r/y", "2")}});
        const reply no = asker(servers).commit({.when = {absent("r/none"),
                                                         {.key = "r/y", .modified = made.revision},
                                                         {.key = "r/x", .modified = 1}},
                                                .then = {put("r/z", "3")}});
        CHECK(no.error == store_errc::refused);
        CHECK(asker::text(no) == "r/none=? r/y=2 r/x=1");
        CHECK(a.list(all_below("r/")) == "r/x=1 r/y=2");
        CHECK(a.commit({.when = {{.key = "r/y", .modified = made.revision}, absent("r/none")},
                        .then = {put("r/x", "4"), coordination::erase("r/y"),
                                 coordination::erase("r/none")}})
                  .error == store_errc::none);
        CHECK(a.list(all_below("r/")) == "r/x=4");
        CHECK(a.commit({.then = {put("r/x", "4"), coordination::erase("r/x")}}).error ==
              store_errc::invalid);
        CHECK(a.commit({.then = {put("", "4")}}).error == store_errc::invalid);
        CHECK(a.commit({.then = {put("r/x", std::string(2'000'000, 'x'))}}).error ==
              store_errc::too_large);
    }
    {
        INFO("a key that was removed and put again is another one, for who has seen the first");
        asker a(servers);
        asker b(servers);
        a.commit({.then = {put("again", "1")}});
        const reply seen = b.ask({.what = request::list, .keys = {.key = "again"}});
        REQUIRE(seen.keys.size() == 1);
        a.commit({.then = {coordination::erase("again")}});
        CHECK(a.list({.key = "again"}).empty());
        CHECK(a.commit({.when = {absent("again")}, .then = {put("again", "2")}}).error ==
              store_errc::none);
        CHECK(
            b.commit({.when = {unchanged(seen.keys.front())}, .then = {put("again", "3")}}).error ==
            store_errc::refused);
        CHECK(b.list({.key = "again"}) == "again=2");
    }
    {
        INFO("leases");
        asker a(servers);
        asker b(servers);
        const std::uint64_t lease = a.lease();
        CHECK(a.lease() == lease);
        const std::uint64_t other = b.lease();
        CHECK(other != lease);
        CHECK(a.ask({.what = request::renew, .lease = lease}).error == store_errc::none);
        CHECK(a.ask({.what = request::renew, .lease = other}).error == store_errc::no_lease);
        CHECK(a.commit({.then = {put("l/x", "a", other)}}).error == store_errc::no_lease);
        CHECK(a.commit({.then = {put("l/x", "a", lease), put("l/y", "a", lease)}}).error ==
              store_errc::none);
        CHECK(b.commit({.then = {put("l/x", "b", other)}}).error == store_errc::none);
        CHECK(a.commit({.then = {put("l/x/below", "a")}}).error == store_errc::invalid);
        CHECK(b.list(all_below("l/")) == "l/x=b l/y=a");
        const std::uint64_t wait =
            b.send({.what = request::poll,
                    .revision = b.commit({.then = {put("l/z", "b")}}).revision,
                    .keys = all_below("l/")});
        CHECK(a.ask({.what = request::revoke, .lease = lease}).error == store_errc::none);
        CHECK(asker::text(b.wait_for(wait)) == "l/x=b l/z=b");
        CHECK(a.ask({.what = request::renew, .lease = lease}).error == store_errc::no_lease);
        CHECK(a.ask({.what = request::revoke, .lease = lease}).error == store_errc::no_lease);
        CHECK(a.lease(8) != lease);
    }
    {
        INFO("a poll misses no change, neither before it nor after it");
        asker a(servers);
        asker b(servers);
        std::uint64_t seen = b.ask({.what = request::list, .keys = {.key = "p/x"}}).revision;
        const auto poll = [&](key_range keys) {
            return b.send({.what = request::poll, .revision = seen, .keys = std::move(keys)});
        };
        // A folder that comes before its keys may be told of as well.
        const auto hear = [&](std::uint64_t n, const key_range& keys, const std::string& news) {
            for (reply r = b.wait_for(n);; r = b.wait_for(poll(keys))) {
                REQUIRE(r.is_whole);
                REQUIRE(r.revision > seen);
                seen = r.revision;
                if (asker::text(r) == news) return;
            }
        };
        const key_range one{.key = "p/x"};
        const key_range all = all_below("p/");
        std::uint64_t n = poll(one);
        a.commit({.then = {put("p/x", "1")}});
        hear(n, one, "p/x=1");
        a.commit({.then = {put("p/x", "2")}});
        hear(poll(one), one, "p/x=2");
        a.commit({.then = {coordination::erase("p/x")}});
        hear(poll(one), one, "");
        n = poll(all);
        a.commit({.then = {put("p/q/r", "3")}});
        hear(n, all, "p/q/r=3");
        a.commit({.then = {put("p/q/r", "4"), put("p/s", "5")}});
        hear(poll(all), all, "p/q/r=4 p/s=5");
    }
    {
        INFO("a poll without news ends");
        asker a({.servers = servers.names(), .poll_time = std::chrono::milliseconds(50)});
        const std::uint64_t now = a.commit({.then = {put("still", "1")}}).revision;
        const reply r = a.ask({.what = request::poll, .revision = now, .keys = {.key = "still"}});
        CHECK(r == reply{.revision = now, .is_lower_bound = true});
    }
    {
        INFO("what was read is not watched for ever");
        asker a({.servers = servers.names(), .max_keys = 3});
        const std::uint64_t now = a.commit({.then = {put("w/a", "1")}}).revision;
        const std::uint64_t wait =
            a.send({.what = request::poll, .revision = now, .keys = all_below("w/")});
        for (const std::string name : {"x", "y", "z"}) {
            a.commit({.then = {put("w" + name + "/a", name), put("w" + name + "/b", name)}});
            CHECK(a.list(all_below("w" + name + "/")) ==
                  "w" + name + "/a=" + name + " w" + name + "/b=" + name);
        }
        asker(servers).commit({.then = {put("w/b", "2")}});
        CHECK(asker::text(a.wait_for(wait)) == "w/a=1 w/b=2");
        asker(servers).commit({.then = {put("w/c", "3"), put("w/d", "4")}});
        CHECK(a.ask({.what = request::list, .keys = all_below("w/")}).error ==
              store_errc::too_large);
    }
    {
        INFO("places in a queue");
        asker a(servers);
        asker b(servers);
        const std::uint64_t at_a = a.lease();
        const std::uint64_t at_b = b.lease();
        const std::uint64_t first = a.commit({.then = {put("q/~a.1", "A", at_a)}}).revision;
        const std::uint64_t second = b.commit({.then = {put("q/~b.1", "B", at_b)}}).revision;
        const std::uint64_t below = a.commit({.then = {put("q/r/~a.2", "C", at_a)}}).revision;
        const auto before = [](asker& who, std::string key, std::uint64_t created) {
            return who.ask(
                {.what = request::preceding, .revision = created, .keys = {.key = std::move(key)}});
        };
        CHECK(asker::text(before(a, "q/~a.1", first)).empty());
        CHECK(asker::text(before(a, "q/r/~a.2", below)).empty());
        const reply found = before(b, "q/~b.1", second);
        CHECK(asker::text(found) == "q/~a.1=A");
        CHECK(a.list(all_below("q/~")) == "q/~a.1=A q/~b.1=B");
        CHECK(asker(servers).list({.key = "q/~b.1"}) == "q/~b.1=B");
        CHECK(asker(servers)
                  .commit({.when = {{.key = "q/~a.1", .modified = first}}, .then = {put("t", "1")}})
                  .error == store_errc::none);
        INFO("a key may have the name of their folder");
        CHECK(a.commit({.then = {put("q", "key")}}).error == store_errc::none);
        const std::uint64_t wait =
            b.send({.what = request::poll, .revision = found.revision, .keys = {.key = "q/~a.1"}});
        CHECK(a.commit({.then = {coordination::erase("q/~a.1"), coordination::erase("q/r/~a.2")}})
                  .error == store_errc::none);
        CHECK(b.wait_for(wait).keys.empty());
        CHECK(asker::text(before(b, "q/~b.1", second)).empty());
        CHECK(asker(servers)
                  .commit({.when = {{.key = "q/~a.1", .modified = first}}, .then = {put("t", "2")}})
                  .error == store_errc::refused);
        CHECK(b.commit({.then = {coordination::erase("q/~b.1")}}).error == store_errc::none);
        // Every 200 ms the server removes the folders of queues that have become empty.
        std::this_thread::sleep_for(std::chrono::seconds(1));
        CHECK(a.list(all_below("q")) == "q=key");
        INFO("such a key can be erased, come again, and get a lease");
        CHECK(a.commit({.then = {coordination::erase("q")}}).error == store_errc::none);
        CHECK(b.commit({.then = {put("q", "again")}}).error == store_errc::none);
        CHECK(a.list(all_below("q")) == "q=again");
        CHECK(a.commit({.then = {put("q", "leased", a.lease(8))}}).error == store_errc::none);
        CHECK(b.list(all_below("q")) == "q=leased");
    }
    {
        INFO("who may not");
        asker a({.servers = servers.names(), .login = "ann:secret"});
        CHECK(a.commit({.then = {put("mine", "1")}}).error == store_errc::none);
        asker b(servers);
        CHECK(b.ask({.what = request::list, .keys = {.key = "mine"}}).error == store_errc::denied);
        CHECK(b.commit({.then = {put("mine", "2")}}).error == store_errc::denied);
        CHECK(a.list({.key = "mine"}) == "mine=1");
    }
    {
        INFO("a folder of its own");
        asker a(adapt::zookeeper_options{.servers = servers.names() + "/one"});
        CHECK(a.commit({.then = {put("b", "one")}}).error == store_errc::none);
        CHECK(a.list(all_below("")) == "b=one");
    }
    {
        INFO("a link ends though its server hangs");
        asker a(servers);
        a.lease();
        servers[0].stop();
    }
    servers[0].resume();
    {
        INFO("a server that is started again has what it had");
        asker a(servers);
        CHECK(a.list({.key = "b"}) == "b=6");
        servers[0].kill();
        servers.restart(0);
        reply found{.error = store_errc::unavailable};
        while (found.error == store_errc::unavailable)
            found = a.ask({.what = request::list, .keys = {.key = "b"}});
        CHECK(asker::text(found) == "b=6");
    }
}

TEST_CASE("A question to a ZooKeeper that is not there has an answer") {
    asker a({.servers = "127.0.0.1:1", .patience = std::chrono::milliseconds(50)});
    CHECK(a.ask({.what = request::list, .keys = {.key = "x"}}).error == store_errc::unavailable);
    CHECK(a.commit({.then = {put("x", "1")}}).error == store_errc::unavailable);
    CHECK(a.ask({.what = request::grant, .lease = 1, .ttl = std::chrono::seconds(1)}).error ==
          store_errc::unavailable);
}
