// SPDX-License-Identifier: BSL-1.0
//
// Real servers: etcd does what every store must, with one server and with three, and what it has confirmed stands while servers end,
// stand still and come back.
#include <coterie/adapt/etcd.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/base64.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/etcd_servers.hpp"
#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/coordination_suite.hpp"
#include "support/skip.hpp"
#include "support/thread_bench.hpp"

using namespace coterie;
using event = coordination::client_event;

namespace {

/// Says why there is nothing to see where etcd is not installed.
bool has(const char* program) {
    if (!test::is_installed(program)) test::skip_without(program);
    return test::is_installed(program);
}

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
    if (has("etcd")) check_all(1);
}

TEST_CASE("Three etcd do what every store must", "[concurrent]") {
    if (has("etcd")) check_all(3);
}

TEST_CASE("Writes under a lock are counted right while servers end, stand still and come back",
          "[concurrent]") {
    if (!has("etcd")) return;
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
    if (!has("etcd")) return;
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
    if (!has("etcd") || !has("openssl")) return;
    const test::temporary_folder folder;
    const adapt::http_security files{.authorities = folder.path() / "certificate.pem",
                                     .certificate = folder.path() / "certificate.pem",
                                     .key = folder.path() / "key.pem"};
    test::child_process openssl({"openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                                 "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj",
                                 "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1",
                                 "-keyout", files.key, "-out", files.certificate});
    openssl.wait();
    const test::etcd_servers etcd(1, files);

    test::thread_bench known = clients_of(etcd, {.protocol = {}, .security = files});
    check_transactions(known);

    const auto state_of_first_request = [&](adapt::http_security security,
                                            std::chrono::milliseconds timeout =
                                                std::chrono::milliseconds(300)) {
        test::thread_bench b = clients_of(etcd, {.protocol = {}, .security = std::move(security)});
        b.add("a", {.timeout = timeout});
        const auto read = b.begin("a", [](auto& c, steady_time now, auto& out) {
            return c.read({.key = "k"}, now, out);
        });
        return outcome(b, "a", read).what;
    };
    CHECK(state_of_first_request(files, std::chrono::seconds(30)) == event::listed);
    CHECK(state_of_first_request({.authorities = files.authorities}) == event::failed);
    CHECK(state_of_first_request({.certificate = files.certificate, .key = files.key}) ==
          event::failed);
}

TEST_CASE("Users of etcd have tokens, and new ones when these are forgotten", "[concurrent]") {
    if (!has("etcd")) return;
    test::etcd_servers etcd(1);
    const auto manage = [&](const char* path, const char* text) {
        const std::string answer = etcd.ask(0, {.path = path, .text = text});
        INFO(path << ' ' << answer);
        REQUIRE(answer.starts_with("{\"header\""));
    };
    manage("/v3/auth/user/add", R"({"name":"root","password":"secret"})");
    manage("/v3/auth/user/grant", R"({"user":"root","role":"root"})");
    manage("/v3/auth/user/add", R"({"name":"mail","password":"word"})");
    manage("/v3/auth/role/add", R"({"name":"mail"})");
    for (const char* folder : {"limits/", "coterie/clients/"}) {
        const auto range = adapt::etcd_call_for(
            {.what = coordination::request_kind::list, .keys = coordination::all_below(folder)});
        manage("/v3/auth/role/grant",
               (R"({"name":"mail","perm":{"permType":"READWRITE",)" + range.text.substr(1) + '}')
                   .c_str());
    }
    manage("/v3/auth/user/grant", R"({"user":"mail","role":"mail"})");
    manage("/v3/auth/enable", "{}");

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
