// SPDX-License-Identifier: BSL-1.0
//
// Which address and which connection a request to etcd takes. A test that hangs has failed.
#include <httplib.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <latch>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/http_threads.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/httplib_transport.hpp>
#include <coterie/core/callback.hpp>

#include "adapt/etcd_servers.hpp"
#include "support/catch.hpp"
#include "support/system_fault.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using adapt::http_kind;
using adapt::http_message;
using std::chrono::milliseconds;

namespace {

using addresses = std::vector<std::string>;

/// Responds with its address, and with whether the connection is new. The address "closed" refuses connections.
struct telling_transport {
    telling_transport(const std::string& /*server*/, const adapt::http_security& /*security*/) {}
    void use_ip_address(const std::string& ip) { address = ip; }
    http_kind post(const http_message& request, callback<bool(std::string_view)>& take) {
        if (address == "closed") return http_kind::unreachable;
        if (request.path == "/lost") return http_kind::lost;
        if (request.path == "/together") together->arrive_and_wait();
        take(address + (std::exchange(is_used, true) ? " reused" : " new"));
        return http_kind::answer;
    }
    void stop() {}

    static inline std::unique_ptr<std::latch> together;
    std::string address;
    bool is_used = false;
};

/// Responds with the server that it was made for.
struct naming_transport {
    naming_transport(std::string name, const adapt::http_security& /*security*/)
        : server(std::move(name)) {}
    void use_ip_address(const std::string& ip) { server += " at " + ip; }
    http_kind post(const http_message& /*request*/, callback<bool(std::string_view)>& take) const {
        take(server);
        return http_kind::answer;
    }
    void stop() {}

    std::string server;
};

template <class Transport = telling_transport>
struct http_caller {
    explicit http_caller(std::function<addresses(const std::string&)> look_up,
                         const adapt::http_limits& limits = {}, adapt::http_security security = {})
        : http(
              std::move(security), limits, [this](http_message&& m) { take(m); },
              std::move(look_up)) {}

    std::future<std::string> send(const std::string& server, const std::string& path = "/") {
        const std::lock_guard lock(mutex);
        const std::uint64_t number = responses.size();
        http.send(server, {.what = http_kind::post, .number = number, .path = path});
        return responses[number].get_future();
    }
    std::string ask(const std::string& server, const std::string& path = "/") {
        return send(server, path).get();
    }
    void take(const http_message& m) {
        const std::lock_guard lock(mutex);
        responses[m.number].set_value(m.text + m.reason);
    }

    std::mutex mutex;
    std::map<std::uint64_t, std::promise<std::string>> responses;
    adapt::http_threads<Transport> http;
};

addresses one_address(const std::string& /*name*/) { return {"a:1"}; }

}  // namespace

TEST_CASE("Requests skip an address that refuses, and each failover takes the next",
          "[concurrent]") {
    http_caller<> caller([](const std::string&) { return addresses{"closed:1", "a:1", "b:1"}; });
    CHECK(caller.ask("store:1") == "a new");
    CHECK(caller.ask("store:1") == "a reused");
    caller.http.fail_over("store:1");
    CHECK(caller.ask("store:1") == "b new");
    caller.http.fail_over("store:1");
    CHECK(caller.ask("store:1") == "a new");
}

TEST_CASE("One failure closes all idle connections to its server", "[concurrent]") {
    http_caller<> caller(one_address);
    constexpr std::size_t count = 3;
    telling_transport::together = std::make_unique<std::latch>(count);
    std::vector<std::future<std::string>> responses(count);
    for (auto& response : responses) response = caller.send("store:1", "/together");
    for (auto& response : responses) CHECK(response.get() == "a new");
    CHECK(caller.ask("other:1") == "a new");
    if (GENERATE(false, true))
        caller.http.fail_over("store:1");
    else
        CHECK(caller.ask("store:1", "/lost").empty());
    CHECK(caller.ask("store:1") == "a new");
    CHECK(caller.ask("other:1") == "a reused");
}

TEST_CASE("A connection that was idle for too long is not reused") {
    http_caller<> caller(one_address, {.max_idle_time = milliseconds(1)});
    CHECK(caller.ask("store:1") == "a new");
    std::this_thread::sleep_for(milliseconds(2));
    CHECK(caller.ask("store:1") == "a new");
}

TEST_CASE("Requests outlast a failed lookup, and follow a name that moves") {
    const auto lookups = std::make_shared<std::atomic<int>>(0);
    http_caller<> caller([lookups](const std::string&) {
        const int count = ++*lookups;
        return count == 2 ? addresses() : addresses{count == 1 ? "a:1" : "b:1"};
    });
    caller.http.prefetch("store:1");
    while (*lookups == 0) std::this_thread::yield();
    std::string response = caller.ask("store:1");
    CHECK(response == "a new");
    // A server that works causes no lookup, even when its addresses are no longer fresh.
    std::this_thread::sleep_for(milliseconds(1100));
    CHECK(caller.ask("store:1") == "a reused");
    std::this_thread::sleep_for(milliseconds(50));
    CHECK(*lookups == 1);
    while (response.starts_with("a ")) {
        std::this_thread::sleep_for(milliseconds(10));
        caller.http.fail_over("store:1");
        response = caller.ask("store:1");
    }
    CHECK(response == "b new");
}

TEST_CASE("A slow name delays neither other names nor the destructor", "[concurrent]") {
    std::promise<void> release;
    http_caller<> caller([slow = release.get_future().share()](const std::string& name) {
        if (name == "slow:1") slow.wait();
        return name == "store:443" ? addresses{"a:443"} : addresses();
    });
    caller.send("slow:1");
    CHECK(caller.ask("https://store") == "a new");
    CHECK(caller.ask("unknown:1") == "the name cannot be resolved");
}

TEST_CASE("an HTTP request that could not be stopped is not sent") {
    httplib::Server server;
    server.Post("/",
                [](const httplib::Request&, httplib::Response& response) { response.body = "a"; });
    const int port = server.bind_to_any_port("127.0.0.1");
    const std::jthread serving([&server] { server.listen_after_bind(); });
    callback<bool(std::string_view)> take = [](std::string_view) { return true; };
    {
        adapt::httplib_transport transport("127.0.0.1:" + std::to_string(port), {});
        const auto post = [&] { return transport.post({.path = "/"}, take); };
        CHECK(test::under({.function = "fcntl", .error = EMFILE}, post) ==
              adapt::http_kind::unreachable);
        CHECK(post() == adapt::http_kind::answer);
    }
    server.stop();
}

TEST_CASE("With any TLS file, each transport gets https:// or no request") {
    const auto look_up = [](const std::string& name) {
        return addresses{name.ends_with(":443") ? "secure:443" : "other:1"};
    };
    using files = adapt::http_security;
    for (const files& given :
         {files{.authorities = "a"}, files{.certificate = "c"}, files{.key = "k"}}) {
        http_caller<naming_transport> caller(look_up, {}, given);
        CHECK(caller.ask("store.test:1") == "https://store.test:1 at other");
        CHECK(caller.ask("store.test") == "https://store.test at secure");
        CHECK(caller.ask("https://store.test:1") == "https://store.test:1 at other");
        for (const char* plain : {"http://store.test:1", "HTTP://store.test:1"})
            CHECK(caller.ask(plain).starts_with("expected https://"));
    }
    http_caller<naming_transport> without_files(look_up);
    CHECK(without_files.ask("store.test:1") == "store.test:1 at other");
}

TEST_CASE("A transport with a TLS file sends no request as plain text") {
    std::atomic<int> requests = 0;
    httplib::Server server;
    server.set_read_timeout(
        milliseconds(100));  // It takes a TLS handshake for the start of a line.
    server.Post("/", [&](const httplib::Request&, httplib::Response&) { ++requests; });
    const std::string address = "127.0.0.1:" + std::to_string(server.bind_to_any_port("127.0.0.1"));
    const std::jthread serving([&server] { server.listen_after_bind(); });
    const auto post = [](const std::string& to, const adapt::http_security& files) {
        callback<bool(std::string_view)> take = [](std::string_view) { return true; };
        adapt::httplib_transport transport(to, files);
        http_message result{.what = transport.post({.path = "/"}, take)};
        transport.explain(result);
        return result;
    };
    CHECK(post(address, {}).what == http_kind::answer);
    CHECK(post(address, {.authorities = "missing.pem"}).is_misconfigured);
    CHECK(post("http://" + address, {.authorities = "missing.pem"}).is_misconfigured);
    CHECK(requests == 1);
    server.stop();
}

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
TEST_CASE("HTTPS to a resolved address keeps the name for the certificate and the Host header") {
    if (!test::has_programs({"openssl"})) return;
    const test::temporary_folder folder;
    const adapt::http_security files =
        test::self_signed(folder.path() / "own", "DNS:store.test,IP:127.0.0.1");
    httplib::SSLServer server(files.certificate.c_str(), files.key.c_str());
    server.set_keep_alive_max_count(1);
    server.Post("/", [](const httplib::Request& request, httplib::Response& response) {
        response.body = request.get_header_value("Host");
    });
    const std::string port = ':' + std::to_string(server.bind_to_any_port("127.0.0.1"));
    const std::jthread serving([&server] { server.listen_after_bind(); });
    http_caller<adapt::httplib_transport> caller(
        [port](const std::string&) { return addresses{"127.0.0.1" + port}; }, {}, files);
    CHECK(caller.ask("https://store.test" + port) == "store.test" + port);
    CHECK(caller.ask("https://other.test" + port).contains("for another host"));
    server.stop();
}
#endif
