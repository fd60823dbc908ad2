// SPDX-License-Identifier: BSL-1.0
//
// Servers that are no etcd, or half of one: they neither crash a client nor hold it up. A test that hangs has failed.
#include <coterie/adapt/etcd.hpp>

#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <mutex>
#include <optional>
#include <semaphore>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/etcd_asker.hpp"
#include "adapt/link_asker.hpp"
#include "support/catch.hpp"
#include "support/ports.hpp"

using namespace coterie;
using coordination::request;
using coordination::store_errc;

namespace {

/// Answers whatever it is asked with the same text, and then with another one without end, or it closes the connection.
class hostile_server {
public:
    hostile_server(std::string text, std::string endless = {})
        : text_(std::move(text)), endless_(std::move(endless)) {
        REQUIRE(::listen(listener_.get(), 16) == 0);
        accepting_ = std::thread([this] { accept(); });
    }
    hostile_server(const hostile_server&) = delete;
    hostile_server& operator=(const hostile_server&) = delete;
    ~hostile_server() {
        ::shutdown(listener_.get(), SHUT_RDWR);
        accepting_.join();
        for (connection& c : connections_) {
            ::shutdown(c.socket, SHUT_RDWR);
            c.serving.join();
            ::close(c.socket);
        }
    }

    [[nodiscard]] std::string address() const { return test::loopback_address(listener_); }
    /// Returns when a request has come.
    void wait() { asked_.acquire(); }

private:
    struct connection {
        int socket;
        std::thread serving;
    };

    void accept() {
        for (int s = ::accept(listener_.get(), nullptr, nullptr); s >= 0;
             s = ::accept(listener_.get(), nullptr, nullptr))
            connections_.push_back({s, std::thread([this, s] { serve(s); })});
    }
    void serve(int s) {
        char request[4096];
        if (::recv(s, request, sizeof request, 0) > 0) {
            asked_.release();
            bool is_open = send(s, text_);
            while (is_open && !endless_.empty()) is_open = send(s, endless_);
            if (text_.empty()) (void)::recv(s, request, sizeof request, 0);  // until it is closed
        }
        ::shutdown(s, SHUT_RDWR);
    }
    static bool send(int s, std::string_view text) {
        while (!text.empty()) {
            const ssize_t sent = ::send(s, text.data(), text.size(), MSG_NOSIGNAL);
            if (sent <= 0) return false;
            text.remove_prefix(static_cast<std::size_t>(sent));
        }
        return true;
    }

    std::string text_;
    std::string endless_;
    adapt::detail::descriptor listener_ = test::bind_loopback(SOCK_STREAM);
    std::counting_semaphore<> asked_{0};
    std::vector<connection> connections_;
    std::thread accepting_;
};

coordination::reply answer_of(const std::string& server, request::kind what,
                              const char* user = "") {
    test::etcd_asker link(server, {.protocol = {.user = user,
                                                .password = "secret",
                                                .patience = std::chrono::milliseconds(500)},
                                   .security = {}});
    return link.ask({.what = what, .keys = {.key = "a"}});
}

const std::string ok = "HTTP/1.1 200 OK\r\n";
const std::string many(100'000, 'a');

}  // namespace

TEST_CASE("A client gets over every answer", "[concurrent]") {
    const auto [text, endless] = GENERATE(table<std::string, std::string>({
        {many + "\r\n\r\n", ""},
        {"HTTP/1.1 200 " + many + "\r\n\r\n", ""},
        {ok + "A: " + many + "\r\n\r\n", ""},
        {ok, "A: a\r\n"},
        {ok + "Content-Length: 99999999999999999999999\r\n\r\n", ""},
        {ok + "Content-Length: 100\r\n\r\n{}", ""},
        {ok + "Transfer-Encoding: chunked\r\n\r\nffffffffffffffffff\r\n", many},
        {ok + "Transfer-Encoding: chunked\r\n\r\n", "1\r\n[\r\n"},
        {ok + "Content-Encoding: gzip\r\nContent-Length: 5\r\n\r\naaaaa", ""},
        {ok + "\r\n", many},
        {"", "HTTP/1.1 100 Continue\r\n\r\n"},
        {"HTTP/1.1 301 Moved\r\nLocation: /\r\nContent-Length: 0\r\n\r\n", ""},
        {"HTTP/1.1 204 None\r\n\r\n", ""},
        {ok + "\r\n" + std::string(1'000'000, '['), ""},
        {"\0\xff", ""},
    }));
    CAPTURE(text.substr(0, 40));
    const hostile_server server(text, endless);
    const store_errc error = answer_of(server.address(), request::list).error;
    CHECK((error == store_errc::no_answer || error == store_errc::too_large ||
           error == store_errc::misconfigured));
}

TEST_CASE("A server of another kind is final, and a proxy without a backend is not") {
    const auto [text, error, words] = GENERATE(table<std::string, store_errc, std::string>({
        {ok + "\r\n<html>It works</html>", store_errc::misconfigured, "not etcd"},
        {ok + "\r\n{\"password\":\"secret\"}", store_errc::misconfigured,
         "HTTP 200 (the server is not etcd"},
        {"HTTP/1.0 501 Unsupported method\r\n\r\n", store_errc::misconfigured, "HTTP 501"},
        {"HTTP/1.1 404 Not Found\r\n\r\n{\"code\":404,\"message\":\"no\"}",
         store_errc::misconfigured, "HTTP 404"},
        {"SSH-2.0-OpenSSH_9.2\r\n", store_errc::misconfigured, "does not speak HTTP"},
        {"HTTP/1.1 403 Forbidden\r\n\r\nnot from here\n", store_errc::denied,
         "HTTP 403: not from here"},
        {"HTTP/1.1 503 Unavailable\r\n\r\nno healthy upstream", store_errc::no_answer,
         "no healthy upstream"},
    }));
    CAPTURE(text);
    const hostile_server server(text);
    for (const auto what : {request::list, request::poll})
        test::check_refusal(
            test::etcd_asker(server.address()).ask({.what = what, .keys = {.key = "a"}}), error,
            words);
    CHECK_FALSE(answer_of(server.address(), request::list, "user").reason.contains("secret"));
}

TEST_CASE("A watch ends when it is no watch", "[concurrent]") {
    const std::string endless = GENERATE(std::string(), many, std::string("\n"),
                                         std::string("{\"result\":{}}\n"), std::string("7\n"));
    CAPTURE(endless.substr(0, 40));
    const hostile_server server(ok + "\r\n", endless);
    // Lines that say nothing last until the client finds that the server has no majority.
    adapt::etcd_link link({.protocol = {.patience = std::chrono::milliseconds(200),
                                        .poll_time = std::chrono::milliseconds(200)},
                           .security = {}});
    std::binary_semaphore has_come(0);
    link.open([&](adapt::store_link::message&& m) {
        CHECK(m.answer.keys.empty());
        has_come.release();
    });
    link.send(server.address(),
              {.number = 1, .asked = {.what = request::poll, .keys = {.key = "a"}}});
    has_come.acquire();
}

TEST_CASE("A link ends though a server never answers", "[concurrent]") {
    hostile_server server("");
    adapt::etcd_link link({.protocol = {.patience = std::chrono::hours(1)}, .security = {}});
    link.open([](adapt::store_link::message&&) {});
    // With https:// each connection reads the system's certificates first.
    const auto [scheme, count] =
        GENERATE(table<std::string, std::uint64_t>({{"http://", 40}, {"https://", 4}}));
    const std::string address = scheme + server.address();
    for (std::uint64_t i = 1; i <= count; ++i)
        link.send(address, {.number = i,
                            .asked = {.what = i % 2 == 0 ? request::poll : request::list,
                                      .keys = {.key = std::to_string(i)}}});
    server.wait();
}

TEST_CASE("An address that is none is final, and a closed port is not", "[concurrent]") {
    for (const char* address : {"", "http://", "127.0.0.1:b", "127.0.0.1:99999999999"})
        test::check_refusal(answer_of(address, request::list), store_errc::misconfigured,
                            "expected host:port");
    const std::string port = std::to_string(test::reserve_port());
    for (const char* host : {"127.0.0.1:", "https://127.0.0.1:"})
        test::check_refusal(test::etcd_asker(host + port).list({"a"}), store_errc::unavailable,
                            "cannot connect");
}
