// SPDX-License-Identifier: BSL-1.0

// with_retry against a real HTTP server. The backoff passes in a test_environment, so its length can be checked.

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <sys/socket.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include <httplib.h>

#include <coterie/adapt/httplib.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/test_environment.hpp>

#include "core/child.hpp"
#include "libraries/broken_servers.hpp"
#include "support/catch.hpp"
#include "support/duration_options.hpp"
#include "support/first_policy.hpp"
#include "support/option_rows.hpp"
#include "support/ports.hpp"

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include "adapt/certificate_authority.hpp"
#endif

using namespace coterie;
using retry::stop_reason;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// Resolves "many.test" to 127.0.0.1 a hundred times, since no name has several addresses on every machine.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* hints,
                           addrinfo** list) {
    const auto resolve =
        reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    if (name == nullptr || std::string_view(name) != "many.test")
        return resolve(name, service, hints, list);
    *list = nullptr;
    for (int count = 0; count < 100; ++count) {
        addrinfo* const rest = *list;
        const int error = resolve("127.0.0.1", service, hints, list);
        if (error != 0) return error;
        (*list)->ai_next = rest;
    }
    return 0;
}

namespace {

/// A request that takes this long has ignored a limit of a second or less.
constexpr seconds too_long(30);

std::string url_of(int port, const std::string& scheme = "http") {
    return scheme + "://127.0.0.1:" + std::to_string(port);
}

/// A server whose handler the test gives, and clients of it.
struct scripted_site {
    explicit scripted_site(httplib::Server::Handler respond, int given_port = 0)
        : port(bind(given_port)) {
        const auto counted = [this, respond = std::move(respond)](const auto& in, auto& out) {
            ++requests;
            respond(in, out);
        };
        server.Get(".*", counted).Put(".*", counted).Post(".*", counted);
        REQUIRE(port > 0);
        listener = std::jthread([this] { server.listen_after_bind(); });
        while (!server.is_running()) std::this_thread::yield();
    }
    scripted_site(const scripted_site&) = delete;
    scripted_site& operator=(const scripted_site&) = delete;
    ~scripted_site() { stop(); }

    void stop() {
        server.stop();
        listener = {};
    }

    httplib::Result call(const char* method, const retry::retry_policy<>& policy = {}) {
        return adapt::with_retry(env, policy, adapt::http_call(client, method, "/"),
                                 {.report = &report});
    }

    int bind(int given_port) {
        if (given_port == 0) return server.bind_to_any_port("127.0.0.1");
        return server.bind_to_port("127.0.0.1", given_port) ? given_port : -1;
    }

    httplib::Server server;
    int port;
    adapt::http_client client{url_of(port)};
    httplib::Client plain_client{"127.0.0.1", port};
    std::atomic<int> requests = 0;
    test_environment env{1};
    retry::call_report report;
    std::jthread listener;
};

httplib::Server::Handler responding(int status, const char* retry_after = nullptr) {
    return [=](const httplib::Request&, httplib::Response& out) {
        out.status = status;
        if (retry_after != nullptr) out.set_header("Retry-After", retry_after);
    };
}

constexpr std::chrono::milliseconds drip_time(10);
/// A body of so many drips takes a minute, so a call that gets all of it has ignored its limit.
constexpr std::size_t drips = 6000;

enum class framing : std::uint8_t {
    length,
    chunks,
    end_of_connection
};

/// Responds with one byte in each `drip_time`, and counts them.
httplib::Server::Handler dripping(framing how, std::atomic<std::size_t>& sent) {
    const auto drip = [&sent](std::size_t offset, httplib::DataSink& sink) {
        std::this_thread::sleep_for(drip_time);
        ++sent;
        if (offset < drips) return sink.write("x", 1);
        sink.done();
        return true;
    };
    return [=](const httplib::Request&, httplib::Response& out) {
        if (how == framing::chunks) return out.set_chunked_content_provider("text/plain", drip);
        if (how == framing::end_of_connection) return out.set_content_provider("text/plain", drip);
        out.set_content_provider(drips, "text/plain",
                                 [=](std::size_t offset, std::size_t, httplib::DataSink& sink) {
                                     return drip(offset, sink);
                                 });
    };
}

}  // namespace

TEST_CASE("a server error is retried only if the method or the policy is idempotent") {
    const int status = GENERATE(500, 502, 503, 504);
    scripted_site s(responding(status));
    CHECK(s.call("POST")->status == status);
    CHECK(s.requests.exchange(0) == 1);
    CHECK(s.report.may_be_done);
    CHECK(s.call("POST", {.is_idempotent = true})->status == status);
    CHECK(s.requests.exchange(0) == 4);
    CHECK(s.call("PUT")->status == status);
    CHECK(s.requests.exchange(0) == 4);

    // A Result does not show its method.
    CHECK(adapt::with_retry(s.env, {}, [&] { return s.plain_client.Get("/"); })->status == status);
    CHECK(s.requests == 1);
}

TEST_CASE("a success, a redirect and a client error are returned at once") {
    const int status = GENERATE(200, 304, 404);
    scripted_site s(responding(status));
    CHECK(s.call("GET")->status == status);
    CHECK(s.requests == 1);
    CHECK(s.report.reason.has_value() == (status == 404));
}

TEST_CASE("a throttled POST is sent again, whole, after Retry-After") {
    scripted_site s([&s](const httplib::Request& in, httplib::Response& out) {
        responding(s.requests < 3 ? 429 : 201, "30")(in, out);
        out.set_content(in.get_header_value("Content-Type") + in.body, "text/plain");
    });
    adapt::http_call post(s.client, "POST", "/", {{"Content-Type", "application/json"}}, "[1]");
    const httplib::Result result = adapt::with_retry(s.env, {.retry_after_spread = 0}, post);
    CHECK(result->status == 201);
    CHECK(result->body == "application/json[1]");
    CHECK(s.env.elapsed() == std::chrono::seconds(2 * 30));
}

TEST_CASE("a far date in Retry-After ends the call, by the environment's wall clock") {
    scripted_site s([](const httplib::Request& in, httplib::Response& out) {
        responding(503, "Fri, 01 Jan 2100 00:00:00 GMT")(in, out);
        out.set_header("Date", "unknown");  // Newer servers would add their own.
    });
    const std::chrono::sys_days date = std::chrono::year(2100) / 1 / 1;
    SECTION("with http_call") { CHECK(s.call("GET")->status == 503); }
    SECTION("with a function") {
        const auto get = [&] { return s.plain_client.Get("/"); };
        CHECK(adapt::with_retry(s.env, {}, get, {.report = &s.report})->status == 503);
    }
    CHECK(s.report.reason == stop_reason::pushback);
    CHECK(s.report.retry_after == date - s.env.wall_clock().now());
}

TEST_CASE("a date in Retry-After gives the same wait whatever the server's clock shows") {
    const std::string day = GENERATE("Sun, 06 Nov 1994", "Fri, 01 Jan 2100");
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.status = s.requests == 1 ? 429 : 201;
        out.set_header("Date", day + " 08:49:00 GMT");
        out.set_header("Retry-After", day + " 08:49:45 GMT");
    });
    CHECK(s.call("POST", {.retry_after_spread = 0})->status == 201);
    CHECK(s.env.elapsed() == seconds(45));
}

TEST_CASE("a POST is retried while nothing listens") {
    scripted_site s(responding(200));
    s.stop();
    CHECK(s.call("POST").error() == httplib::Error::Connection);
    CHECK(s.report.attempts == 4);
    CHECK_FALSE(s.report.may_be_done);
}

TEST_CASE("a POST is not repeated for an error behind its redirect") {
    scripted_site target(responding(429));
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.set_redirect(url_of(target.port) + "/receipt", 303);
    });
    s.client->set_follow_location(true);
    SECTION("the target throttles") { CHECK(s.call("POST")->status == 429); }
    SECTION("the target throttles a plain function") {
        s.plain_client.set_follow_location(true);
        const auto post = [&] { return s.plain_client.Post("/", "1", "text/plain"); };
        CHECK(adapt::with_retry(s.env, {}, post, {.report = &s.report})->status == 429);
    }
    SECTION("the program classifies the error") {
        adapt::http_call post(s.client, "POST", "/");
        CHECK(
            adapt::with_retry(s.env, {}, post, retry::error_class::throttled, {.report = &s.report})
                ->status == 429);
    }
    SECTION("the target is down") {
        target.stop();
        CHECK(s.call("POST").error() == httplib::Error::Read);
    }
    SECTION("the target of a PUT is down") {
        target.stop();
        CHECK(s.call("PUT", {.max_attempts = 1}).error() == httplib::Error::Read);
    }
    CHECK(s.requests == 1);
    CHECK(s.report.may_be_done);
}

TEST_CASE("the total time ends a request that hangs, and does not limit the next one") {
    std::atomic<bool> is_released = false;
    scripted_site s([&](const httplib::Request&, httplib::Response&) {
        is_released.wait(false);
        std::this_thread::sleep_for(std::chrono::milliseconds(400));
    });
    CHECK_FALSE(s.call("POST", {.total_time = std::chrono::milliseconds(200)}));
    CHECK(s.report.reason == stop_reason::not_idempotent);
    CHECK_FALSE(s.call("GET", {.attempt_timeout = std::chrono::milliseconds(50)}));
    CHECK(s.report.attempts == 4);
    is_released = true;
    is_released.notify_all();
    CHECK(s.call("POST"));
    CHECK(s.call("POST", {.total_time = std::chrono::hours(1'000'000)}));
    CHECK_FALSE(s.call("GET", {.total_time = std::chrono::seconds(0)}));
}

TEST_CASE("the total time ends a slow body, and no part of it counts as a response") {
    const framing how = GENERATE(framing::length, framing::chunks, framing::end_of_connection);
    std::atomic<std::size_t> sent = 0;
    scripted_site s(dripping(how, sent));
    const char* const method = GENERATE("GET", "POST");
    const auto result =
        adapt::with_retry({.total_time = 20 * drip_time}, adapt::http_call(s.client, method, "/"),
                          {.report = &s.report});
    CHECK_FALSE(result);
    CHECK(sent < drips);
    CHECK(s.report.attempts == 1);
    CHECK(s.report.may_be_done);
}

TEST_CASE("the time of an attempt ends a slow body behind a redirect, and the call goes on") {
    std::atomic<std::size_t> sent = 0;
    const framing how = GENERATE(framing::length, framing::chunks, framing::end_of_connection);
    scripted_site target(dripping(how, sent));
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.set_redirect(url_of(target.port) + "/file");
    });
    s.client->set_follow_location(true);
    // Some versions round the connection timeout of a redirect down to seconds.
    CHECK_FALSE(s.call("GET", {.max_attempts = 2, .attempt_timeout = std::chrono::seconds(1)}));
    CHECK(sent < drips);
    CHECK(s.report.attempts == 2);
}

TEST_CASE("the total time ends a slow upload") {
    std::atomic<std::size_t> received = 0;
    std::atomic<bool> has_ended = false;
    const std::string body(64 << 20, 'x');
    scripted_site s(responding(200));
    s.server.Patch(
        "/", [&](const httplib::Request&, httplib::Response&, const httplib::ContentReader& read) {
            read([&](const char*, std::size_t size) {
                received += size;
                std::this_thread::sleep_for(std::chrono::microseconds(100));
                return !has_ended;
            });
        });
    adapt::http_call upload(s.client, "PATCH", "/", {}, body);
    CHECK_FALSE(adapt::with_retry({.total_time = std::chrono::milliseconds(300)}, upload));
    has_ended = true;
    s.stop();
    CHECK(received < body.size() / 2);
}

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
// A connection keeps the socket timeouts that it was opened with, and the end of TLS waits for the peer.
TEST_CASE("the total time ends a POST to a silent server on a reused TLS connection") {
    test::certificate_authority authority("root");
    const auto files = authority.issue({.name = "server"});
    httplib::SSLServer server(files.certificate.c_str(), files.key.c_str());
    std::promise<void> returned;
    std::atomic<int> requests = 0;
    std::atomic<bool> has_given_up = false;
    server.Get("/", responding(200));
    server.Post("/", [&, done = returned.get_future().share()](const auto&, auto&) {
        ++requests;
        has_given_up = done.wait_for(std::chrono::minutes(1)) == std::future_status::timeout;
    });
    adapt::http_client client(url_of(server.bind_to_any_port("127.0.0.1"), "https"));
    std::jthread listener([&] { server.listen_after_bind(); });
    client->set_ca_cert_path(files.authorities);
    client->set_keep_alive(true);
    CHECK(adapt::with_retry({}, adapt::http_call(client, "GET", "/")));

    CHECK_FALSE(adapt::with_retry({.total_time = std::chrono::milliseconds(300)},
                                  adapt::http_call(client, "POST", "/")));
    CHECK_FALSE(has_given_up);
    returned.set_value();
    server.stop();
    listener.join();
    CHECK(requests == 1);
}
#endif

TEST_CASE("a request that never connected is not done, however many addresses its name has") {
    const test::full_port server;
    const std::string host = GENERATE("127.0.0.1", "many.test");
    adapt::http_client client("http://" + host + ":" + std::to_string(server.port()));
    retry::call_report report;
    const auto start = std::chrono::steady_clock::now();
    const auto result =
        adapt::with_retry({.max_attempts = 2, .attempt_timeout = milliseconds(400)},
                          adapt::http_call(client, "POST", "/"), {.report = &report});
    CHECK(std::chrono::steady_clock::now() - start < too_long);
    CHECK(result.error() == httplib::Error::ConnectionTimeout);
    CHECK(report.attempts == 2);
    CHECK_FALSE(report.may_be_done);
}

TEST_CASE("each timeout of a client holds before, in and after a call with a time limit") {
    const test::full_port unreachable;
    const test::raw_server deaf([](int) {});
    const milliseconds soon(100);
    const auto check = [](int port, adapt::http_client_options options, std::size_t body_size) {
        adapt::http_client client(url_of(port), std::move(options));
        adapt::http_call call(client, "POST", "/", {}, std::string(body_size, 'x'));
        const auto start = std::chrono::steady_clock::now();
        CHECK_FALSE(adapt::with_retry({.max_attempts = 1}, call));
        CHECK_FALSE(adapt::with_retry({.max_attempts = 1, .total_time = 2 * too_long}, call));
        CHECK_FALSE(adapt::with_retry({.max_attempts = 1}, call));
        CHECK(std::chrono::steady_clock::now() - start < too_long);
    };
    check(unreachable.port(), {.connection_timeout = soon}, 1);
    check(deaf.port(), {.read_timeout = soon}, 1);
    // Newer versions still wait for a response after a failed write.
    check(deaf.port(), {.read_timeout = soon, .write_timeout = soon}, 64 << 20);
}

TEST_CASE(
    "the time limit of one thread ends its wait for a client, and no other thread's request") {
    std::promise<void> arrived, released;
    scripted_site s([&](const httplib::Request&, httplib::Response&) {
        arrived.set_value();
        released.get_future().wait_for(too_long);
    });
    auto slow = std::async(std::launch::async, [&] {
        return adapt::with_retry({}, adapt::http_call(s.client, "POST", "/"));
    });
    arrived.get_future().wait();
    CHECK(s.call("POST", {.attempt_timeout = milliseconds(50)}).error() ==
          httplib::Error::ConnectionTimeout);
    CHECK_FALSE(s.report.may_be_done);
    released.set_value();
    CHECK(slow.get());
    CHECK(s.requests == 1);
}

TEST_CASE("threads share the connection and the settings of a client") {
    scripted_site s([](const httplib::Request& in, httplib::Response& out) {
        out.set_content(in.get_header_value("Authorization") + " " + in.body, "text/plain");
    });
    s.server.set_keep_alive_max_count(100).set_keep_alive_timeout(too_long.count());
    int sockets = 0;
    s.client->set_keep_alive(s.client->is_valid());  // One expression may use the client twice.
    s.client->set_socket_options([&](socket_t) { ++sockets; });
    const auto post_five = [&](const std::string& name) {
        std::set<std::string> bodies;
        for (int count = 0; count < 5; ++count) {
            s.client->set_bearer_token_auth("token");
            const auto result = adapt::with_retry(
                {.total_time = too_long}, adapt::http_call(s.client, "POST", "/", {}, name));
            bodies.insert(result ? result->body : "no response");
        }
        return bodies;
    };
    auto other = std::async(std::launch::async, post_five, "b");
    CHECK(post_five("a") == std::set<std::string>{"Bearer token a"});
    CHECK(other.get() == std::set<std::string>{"Bearer token b"});
    CHECK(sockets == 1);

    // The server stops only after the connection has ended.
    s.client->set_keep_alive(false);
    CHECK(s.call("GET"));
}

#ifdef __GLIBC__
TEST_CASE("a call keeps its time limit if no thread can start") {
    std::atomic<std::size_t> sent = 0;
    scripted_site quick(responding(201)), slow(dripping(framing::length, sent));
    const test::raw_server deaf([](int) {});
    adapt::http_client of_deaf(url_of(deaf.port()));
    // The servers start their threads before they respond.
    REQUIRE(quick.call("GET"));
    REQUIRE(slow.call("HEAD"));

    pthread_attr_t usual, too_large;  // NOLINT(misc-include-cleaner): <pthread.h> it is
    REQUIRE(::pthread_getattr_default_np(&usual) == 0);
    REQUIRE(::pthread_attr_init(&too_large) == 0);
    const coterie::detail::scope_exit restore([&] {
        ::pthread_setattr_default_np(&usual);
        ::pthread_attr_destroy(&usual);
        ::pthread_attr_destroy(&too_large);
    });
    REQUIRE(::pthread_attr_setstacksize(&too_large, ~std::size_t{0} / 4) == 0);
    REQUIRE(::pthread_setattr_default_np(&too_large) == 0);
    REQUIRE_THROWS_AS(std::jthread([] {}), std::system_error);

    CHECK(quick.call("POST", {.total_time = too_long})->status == 201);
    const auto start = std::chrono::steady_clock::now();
    CHECK_FALSE(slow.call("POST", {.total_time = 20 * drip_time}));
    CHECK(slow.report.may_be_done);
    CHECK_FALSE(adapt::with_retry({.total_time = milliseconds(100)},
                                  adapt::http_call(of_deaf, "POST", "/")));
    CHECK(std::chrono::steady_clock::now() - start < too_long);
}
#endif

TEST_CASE("a redirect loop is not retried, and its first request may be done") {
    scripted_site s(
        [](const httplib::Request&, httplib::Response& out) { out.set_redirect("/", 307); });
    s.client->set_follow_location(true);
    const char* const method = GENERATE("PUT", "POST");
    CHECK(s.call(method, {.is_idempotent = true}).error() == httplib::Error::ExceedRedirectCount);
    CHECK(s.report.attempts == 1);
    CHECK(s.report.may_be_done);
}

TEST_CASE("a client that cannot bind its address is not retried, and has done nothing") {
    scripted_site s(responding(200));
    s.client->set_interface("192.0.2.1");  // RFC 5737 gives it to no host.
    CHECK(s.call("PUT").error() == httplib::Error::BindIPAddress);
    CHECK(s.report.attempts == 1);
    CHECK_FALSE(s.report.may_be_done);
}

/// Checks the error of this name, if the installed version has it.
#define CHECK_ERROR(name, ...)                                                                 \
    []<class Error>(Error) {                                                                   \
        if constexpr (requires { Error::name; }) check_error(#name, Error::name, __VA_ARGS__); \
    }(httplib::Error())

namespace {

enum class outcome : std::uint8_t {
    not_done,
    unknown
};

void check_error(const char* name, httplib::Error error, outcome wanted, unsigned write_attempts,
                 unsigned idempotent_attempts) {
    INFO(name);
    for (const bool is_idempotent : {false, true}) {
        retry::call_report report;
        const auto fail = [&] { return httplib::Result(nullptr, error); };
        CHECK_FALSE(adapt::with_retry(test_environment(1), {.is_idempotent = is_idempotent}, fail,
                                      {.report = &report}));
        CHECK(report.attempts == (is_idempotent ? idempotent_attempts : write_attempts));
        CHECK(report.may_be_done == (wanted == outcome::unknown));
    }
}

}  // namespace

TEST_CASE("each error of a client is retried only if that is safe and can help") {
    CHECK_ERROR(Connection, outcome::not_done, 4, 4);
    CHECK_ERROR(ConnectionTimeout, outcome::not_done, 4, 4);
    CHECK_ERROR(SSLConnection, outcome::not_done, 4, 4);
    CHECK_ERROR(ProxyConnection, outcome::not_done, 4, 4);

    CHECK_ERROR(BindIPAddress, outcome::not_done, 1, 1);
    CHECK_ERROR(SSLLoadingCerts, outcome::not_done, 1, 1);
    CHECK_ERROR(SSLServerVerification, outcome::not_done, 1, 1);
    CHECK_ERROR(SSLServerHostnameVerification, outcome::not_done, 1, 1);
    CHECK_ERROR(UnsupportedMultipartBoundaryChars, outcome::not_done, 1, 1);
    CHECK_ERROR(InvalidHeaders, outcome::not_done, 1, 1);

    CHECK_ERROR(Unknown, outcome::unknown, 1, 4);
    CHECK_ERROR(Read, outcome::unknown, 1, 4);
    CHECK_ERROR(Write, outcome::unknown, 1, 4);
    CHECK_ERROR(Timeout, outcome::unknown, 1, 4);
    CHECK_ERROR(ConnectionClosed, outcome::unknown, 1, 4);

    CHECK_ERROR(Canceled, outcome::unknown, 1, 1);
    CHECK_ERROR(ExceedRedirectCount, outcome::unknown, 1, 1);
    CHECK_ERROR(Compression, outcome::unknown, 1, 1);
    CHECK_ERROR(ExceedMaxPayloadSize, outcome::unknown, 1, 1);
    CHECK_ERROR(UnsupportedContentEncoding, outcome::unknown, 1, 1);
}

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
TEST_CASE("a server that ends TLS in place of a response gets a POST once") {
    test::certificate_authority authority("root");
    const auto files = authority.issue({.name = "server"});
    std::atomic<int> requests = 0;
    const test::raw_server server(test::ending_tls_early(files, requests));
    adapt::http_client client(url_of(server.port(), "https"));
    client->set_ca_cert_path(files.authorities);
    retry::call_report report;
    // The library resends only if the end has come by the time its write returns, and if it awaits no "100 Continue".
    adapt::http_call post(client, "POST", "/", {{"Expect", "nothing"}}, std::string(64 << 20, 'x'));
    CHECK_FALSE(adapt::with_retry({}, post, {.report = &report}));
    CHECK(report.attempts == 1);
    CHECK(report.may_be_done);
    CHECK(requests == 1);
}

TEST_CASE("the time limit ends a slow TLS handshake, and the request is not done") {
    const test::raw_server server([](int socket) {
        // This begins a handshake record of 16 KiB.
        ::send(socket, "\x16\x03\x03\x40\x00", 5, MSG_NOSIGNAL);
        for (std::size_t sent = 0; sent < drips && ::send(socket, "x", 1, MSG_NOSIGNAL) == 1;
             ++sent)
            std::this_thread::sleep_for(drip_time);
    });
    adapt::http_client client(url_of(server.port(), "https"));
    retry::call_report report;
    const auto start = std::chrono::steady_clock::now();
    const auto result = adapt::with_retry(
        {.total_time = seconds(1)}, adapt::http_call(client, "POST", "/"), {.report = &report});
    CHECK(std::chrono::steady_clock::now() - start < too_long);
    CHECK(result.error() == httplib::Error::ConnectionTimeout);
    CHECK_FALSE(report.may_be_done);
}

TEST_CASE("a POST is retried while a proxy opens no tunnel") {
    const test::raw_server proxy([](int socket) {
        std::string request(4096, '\0');
        constexpr std::string_view response =
            "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n";
        if (::recv(socket, request.data(), request.size(), 0) > 0)
            ::send(socket, response.data(), response.size(), MSG_NOSIGNAL);
        ::shutdown(socket, SHUT_WR);
    });
    adapt::http_client client(url_of(test::reserve_port(), "https"));
    client->set_proxy("127.0.0.1", proxy.port());
    retry::call_report report;
    (void)adapt::with_retry(test_environment(1), {}, adapt::http_call(client, "POST", "/"),
                            {.report = &report});
    CHECK(report.attempts == 4);
    CHECK_FALSE(report.may_be_done);
}

TEST_CASE("options of an HTTP client") {
    test::certificate_authority authority("root");
    const auto files = authority.issue({.name = "server"});
    const auto first = authority.issue({.name = "first"});
    httplib::SSLServer server(files.certificate.c_str(), files.key.c_str(),
                              files.authorities.c_str());
    server.Get("/", responding(200));
    const int port = server.bind_to_any_port("127.0.0.1");
    std::string url = url_of(port, "https");
    const std::jthread listener([&] { server.listen_after_bind(); });
    while (!server.is_running()) std::this_thread::yield();
    const coterie::detail::scope_exit stop([&] { server.stop(); });
    retry::call_report report;
    const auto get = [&](const adapt::http_client_options& options) {
        adapt::http_client client(url, options);
        client->set_ca_cert_path(files.authorities);
        return adapt::with_retry(test_environment(1), {}, adapt::http_call(client, "GET", "/"),
                                 {.report = &report});
    };

    // The server asks for a certificate.
    CHECK_FALSE(get({}));
    test::option_rows<adapt::http_client_options> good{
        .base = {.certificate = first.certificate, .key = first.key}};
    SET_ALONE(good, connection_timeout) = no_limit;
    SET_ALONE(good, read_timeout) = no_limit;
    SET_ALONE(good, write_timeout) = no_limit;
    SET_ALONE(good, certificate) = "/." + first.certificate;
    SET_ALONE(good, key) = "/." + first.key;
    test::check_good(good, [&](const adapt::http_client_options& options) { CHECK(get(options)); });

    CHECK(get({.certificate = first.certificate, .key = first.key + ".missing"}).error() ==
          httplib::Error::SSLLoadingCerts);
    CHECK(report.attempts == 1);
    CHECK_FALSE(report.may_be_done);

    // A certificate means TLS.
    url = "127.0.0.1:" + std::to_string(port);
    CHECK(get(good.base));
    url = url_of(port, "http");
    CHECK(get(good.base).error() == httplib::Error::SSLLoadingCerts);
    CHECK(report.attempts == 1);
}
#endif

TEST_CASE("invalid options of an HTTP client, and an empty path, are refused") {
    CHECK_NO_LIMIT(connection_timeout, adapt::http_client_options{});
    CHECK_NO_LIMIT(read_timeout, adapt::http_client_options{});
    CHECK_NO_LIMIT(write_timeout, adapt::http_client_options{});
    test::option_rows<adapt::http_client_options> bad;
    SET_ALONE(bad, connection_timeout) = {};
    SET_ALONE(bad, read_timeout) = {};
    SET_ALONE(bad, write_timeout) = {};
    SET_ALONE(bad, certificate) = "client.pem";
    SET_ALONE(bad, key) = "client.key";
    test::check_aborts(bad, [](const adapt::http_client_options& options) {
        (void)adapt::http_client("http://127.0.0.1", options);
    });
    adapt::http_client client("http://127.0.0.1");
    CHECK(test::broken_precondition([&] { (void)adapt::http_call(client, "GET", ""); }) ==
          "!path.empty()");
}

TEST_CASE("a 409 is ambiguous only for a request with an Idempotency-Key") {
    scripted_site s([&s](const httplib::Request& in, httplib::Response& out) {
        responding(s.requests < 3 ? 409 : 201)(in, out);
    });
    const httplib::Headers key{{"idempotency-key", "order-17"}};
    const auto status_of = [&](const retry::retry_policy<>& policy, auto operation) {
        s.requests = 0;
        return adapt::with_retry(s.env, policy, operation, {.report = &s.report})->status;
    };
    const adapt::http_call pay(s.client, "POST", "/", key, "25 EUR");
    CHECK(status_of({.is_idempotent = true}, pay) == 201);
    CHECK(status_of({.is_idempotent = true},
                    [&] { return s.plain_client.Post("/", key, "25 EUR", "text/plain"); }) == 201);
    CHECK(status_of({}, pay) == 409);
    CHECK(s.report.may_be_done);

    const adapt::http_call plain(s.client, "POST", "/", {}, "25 EUR");
    CHECK(status_of({.is_idempotent = true}, plain) == 409);
    CHECK_FALSE(s.report.may_be_done);
    s.client->set_default_headers(key);
    CHECK(status_of({.is_idempotent = true}, plain) == 201);
}

TEST_CASE("a 409 that is marked as a replay or as final ends the call") {
    const auto [name, value, is_final] = GENERATE(table<const char*, const char*, bool>({
        {"Idempotent-Replayed", "true", true},
        {"stripe-should-retry", "false", true},
        {"Idempotent-Replayed", "false", false},
        {"Stripe-Should-Retry", "true", false},
    }));
    const httplib::Headers mark{{name, value}};
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.status = 409;
        out.headers = mark;
    });
    s.client->set_default_headers({{"Idempotency-Key", "order-17"}});
    CHECK(s.call("POST", {.is_idempotent = true})->status == 409);
    CHECK(s.requests == (is_final ? 1 : 4));
    CHECK(s.report.may_be_done == !is_final);
}

TEST_CASE("a final error behind a redirect ends the call, whose first request may be done") {
    scripted_site target(responding(404));
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.set_redirect(url_of(target.port) + "/receipt", 303);
    });
    s.client->set_follow_location(true);
    CHECK(s.call(GENERATE("POST", "PUT"), {.is_idempotent = true})->status == 404);
    CHECK(s.requests == 1);
    CHECK(s.report.may_be_done);
}

TEST_CASE("a replay of a final error tells the outcome of the earlier attempts too") {
    const auto [first, replayed, is_marked, may_be_done] = GENERATE(table<int, int, bool, bool>({
        {409, 409, true, false},
        {504, 402, true, false},
        {504, 402, false, true},
        {500, 500, true, true},
    }));
    const std::pair statuses{first, replayed};
    const httplib::Headers mark{{"Idempotent-Replayed", is_marked ? "true" : "false"}};
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.status = s.requests == 1 ? statuses.first : statuses.second;
        if (s.requests > 1) out.headers = mark;
    });
    s.client->set_default_headers({{"Idempotency-Key", "order-17"}});
    CHECK(s.call("POST", {.is_idempotent = true})->status == replayed);
    CHECK(s.requests == 2);
    CHECK(s.report.may_be_done == may_be_done);
}

TEST_CASE("one class for all errors does not hide that a request may be done") {
    scripted_site s(responding(504));
    adapt::http_call post(s.client, "POST", "/");
    CHECK(adapt::with_retry(s.env, {}, post, retry::error_class::transient, {.report = &s.report})
              ->status == 504);
    CHECK(s.report.attempts == 4);
    CHECK(s.report.may_be_done);
}

TEST_CASE("the first policy of a page outlasts the restart of an HTTP server") {
    const retry::retry_policy<> policy =
        test::first_policy_of(GENERATE(from_range(test::pages_with_a_first_policy)));
    const int port = test::reserve_port();
    const int successes = test::successes_after_restart(
        [&](const auto& env) {
            adapt::http_client client(url_of(port));
            return static_cast<bool>(
                adapt::with_retry(env, policy, adapt::http_call(client, "GET", "/")));
        },
        [&] { return std::make_unique<scripted_site>(responding(200), port); });
    CHECK(successes >= 99);
}
