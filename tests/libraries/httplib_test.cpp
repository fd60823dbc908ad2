// SPDX-License-Identifier: BSL-1.0

// with_retry against a real HTTP server. The backoff passes in a test_environment, so its length can be checked.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <httplib.h>

#include <coterie/adapt/httplib.hpp>
#include <coterie/core/test_environment.hpp>

#include "support/catch.hpp"
#include "support/first_policy.hpp"
#include "support/ports.hpp"

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include "adapt/certificate_authority.hpp"
#endif

using namespace coterie;
using retry::stop_reason;

namespace {

/// A server whose handler the test gives, and a client of it.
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
    httplib::Client client{"127.0.0.1", port};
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
    CHECK(adapt::with_retry(s.env, {}, [&] { return s.client.Get("/"); })->status == status);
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
    scripted_site s(responding(503, "Fri, 01 Jan 2100 00:00:00 GMT"));
    const std::chrono::sys_days date = std::chrono::year(2100) / 1 / 1;
    SECTION("with http_call") { CHECK(s.call("GET")->status == 503); }
    SECTION("with a function") {
        const auto get = [&] { return s.client.Get("/"); };
        CHECK(adapt::with_retry(s.env, {}, get, {.report = &s.report})->status == 503);
    }
    CHECK(s.report.reason == stop_reason::pushback);
    CHECK(s.report.retry_after == date - s.env.wall_clock().now());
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
        out.set_redirect("http://127.0.0.1:" + std::to_string(target.port) + "/receipt", 303);
    });
    s.client.set_follow_location(true);
    SECTION("the target throttles") { CHECK(s.call("POST")->status == 429); }
    SECTION("the target throttles a plain function") {
        const auto post = [&] { return s.client.Post("/", "1", "text/plain"); };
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
        CHECK(s.call("POST").error() == httplib::Error::Connection);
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
    s.client.set_read_timeout(std::chrono::hours(1));
    CHECK_FALSE(s.call("POST", {.total_time = std::chrono::milliseconds(200)}));
    CHECK(s.report.reason == stop_reason::not_idempotent);
    CHECK_FALSE(s.call("GET", {.attempt_timeout = std::chrono::milliseconds(50)}));
    CHECK(s.report.attempts == 4);
    is_released = true;
    is_released.notify_all();
    CHECK(s.client.Get("/"));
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
    scripted_site target(dripping(framing::length, sent));
    scripted_site s([&](const httplib::Request&, httplib::Response& out) {
        out.set_redirect("http://127.0.0.1:" + std::to_string(target.port) + "/file");
    });
    s.client.set_follow_location(true);
    // The newest version rounds the connection timeout of a redirect down to seconds.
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
    httplib::SSLClient client("127.0.0.1", server.bind_to_any_port("127.0.0.1"));
    std::jthread listener([&] { server.listen_after_bind(); });
    client.set_ca_cert_path(files.authorities);
    client.set_keep_alive(true);
    client.set_read_timeout(std::chrono::hours(1));
    CHECK(client.Get("/"));

    CHECK_FALSE(adapt::with_retry({.total_time = std::chrono::milliseconds(300)},
                                  adapt::http_call(client, "POST", "/")));
    CHECK_FALSE(has_given_up);
    returned.set_value();
    server.stop();
    listener.join();
    CHECK(requests == 1);
}
#endif

#ifdef CPPHTTPLIB_CLIENT_MAX_TIMEOUT_MSECOND
TEST_CASE("a call without a time limit obeys the client's own maximum") {
    std::atomic<std::size_t> sent = 0;
    scripted_site s(dripping(framing::length, sent));
    s.client.set_max_timeout(20 * drip_time);
    CHECK_FALSE(s.call("POST"));
    CHECK(sent < drips);
}
#endif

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
                    [&] { return s.client.Post("/", key, "25 EUR", "text/plain"); }) == 201);
    CHECK(status_of({}, pay) == 409);
    CHECK(s.report.may_be_done);

    const adapt::http_call plain(s.client, "POST", "/", {}, "25 EUR");
    CHECK(status_of({.is_idempotent = true}, plain) == 409);
    CHECK_FALSE(s.report.may_be_done);
    s.client.set_default_headers(key);
    CHECK(status_of({.is_idempotent = true}, plain) == 201);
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
            httplib::Client client("127.0.0.1", port);
            return static_cast<bool>(
                adapt::with_retry(env, policy, adapt::http_call(client, "GET", "/")));
        },
        [&] { return std::make_unique<scripted_site>(responding(200), port); });
    CHECK(successes >= 99);
}
