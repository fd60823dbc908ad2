// SPDX-License-Identifier: BSL-1.0
//
// Keys are served to other processes: by adapt/asio_store_server.hpp, and with adapt/server_link.hpp at the other end.

#include <coterie/adapt/asio_store_server.hpp>
#include <coterie/adapt/server_link.hpp>

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/error.hpp>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/address_v4.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/read.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/coordination_suite.hpp"
#include "support/thread_bench.hpp"

#include "adapt/asio_peers.hpp"
#include "adapt/blocked_watches.hpp"
#include "adapt/frame.hpp"
#include "adapt/link_asker.hpp"
#include "adapt/served_store.hpp"
#include "core/child.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using adapt::chosen_seal;
using adapt::server_link;
using coordination::request_kind;
using coordination::store_errc;
using coordination::store_message;
using test::check_refusal;
using test::served_store;

namespace {

/// A link whose answers are waited for.
class asker : public test::link_asker<server_link> {
public:
    explicit asker(chosen_seal seal = {}, const adapt::store_stream_times& times = {})
        : link_asker(std::in_place, std::move(seal), times) {}
};

coordination::request put_value(std::string key, std::string value) {
    return {.what = request_kind::commit,
            .changes = {.then = {coordination::put(std::move(key), std::move(value))}}};
}
coordination::request list(std::string key) {
    return {.what = request_kind::list, .keys = {.key = std::move(key)}};
}
coordination::request poll(std::string key, std::uint64_t after) {
    return {.what = request_kind::poll, .revision = after, .keys = {.key = std::move(key)}};
}

/// One end of a connection, in the hands of a test.
class raw_end {
public:
    void send_raw(std::span<const std::byte> bytes) {
        asio::error_code error;  // the other end may have closed it
        asio::write(socket_, asio::buffer(bytes.data(), bytes.size()), error);
    }
    void send_frame(std::span<const std::byte> frame) { send_raw(test::framed(frame)); }
    void send_text(std::span<const std::byte> text) {
        std::vector<std::byte> packet;
        REQUIRE(talk_.seal(text, packet).has_value());
        send_frame(packet);
    }
    void send(const store_message& m) { send_text(encode(m)); }
    std::optional<std::vector<std::byte>> read_frame() {
        std::vector<std::byte> frame(4);
        asio::error_code error;
        asio::read(socket_, asio::buffer(frame), error);
        if (error) return std::nullopt;
        frame.resize(reader(frame).fixed<std::uint32_t>());
        asio::read(socket_, asio::buffer(frame), error);
        if (error) return std::nullopt;
        return frame;
    }
    /// Reads until the other end has closed the connection.
    void wait_for_end() {
        while (read_frame().has_value()) {
        }
    }

protected:
    raw_end(std::string name, std::string peer)
        : talk_({.cluster = "coterie coordination 1",
                 .name = std::move(name),
                 .via = channel::stream,
                 .peer = std::move(peer)}) {}

    /// Takes a packet of a handshake, and answers it.
    void answer_greeting() {
        std::vector<std::byte> answer;
        const auto frame = read_frame();
        REQUIRE(frame.has_value());
        REQUIRE(talk_.receive(*frame, answer).has_value());
        if (!answer.empty()) send_frame(answer);
    }

    asio::io_context io_;
    asio::ip::tcp::socket socket_{io_};
    adapt::session<chosen_seal> talk_;
};

class raw_client final : public raw_end {
public:
    explicit raw_client(const std::string& at) : raw_end("client", "server") {
        const auto endpoint = adapt::detail::parse_endpoint(at).value();
        socket_.connect({endpoint.address(), endpoint.port()});
    }
    /// Says who it is, and is believed.
    void greet() {
        std::vector<std::byte> hello;
        REQUIRE(talk_.begin(hello).has_value());
        send_frame(hello);
        answer_greeting();
        REQUIRE(talk_.is_established());
    }
};

/// A server that takes one client after another.
class raw_server final : public raw_end {
public:
    explicit raw_server(asio::ip::tcp::acceptor& at) : raw_end("server", "client") {
        at.accept(socket_);
    }
    /// Lets the client say who it is, and waits for its first question. Returns: the number of that.
    std::uint64_t greet() {
        answer_greeting();
        answer_greeting();
        std::vector<std::byte> none;
        const auto frame = read_frame();
        REQUIRE(frame.has_value());
        const auto text = talk_.receive(*frame, none);
        REQUIRE(text.has_value());
        return reader(text->payload).read<store_message>().value().number;
    }
};

std::vector<std::byte> bytes_of(std::string_view text) {
    const auto* const begin = reinterpret_cast<const std::byte*>(text.data());
    return {begin, begin + text.size()};
}

/// A checksum that depends on a number.
struct numbered_seal {
    static constexpr std::size_t overhead = adapt::unsealed::overhead;

    explicit numbered_seal(const char& key) : own(&key) {}
    [[nodiscard]] adapt::seal_number mix(adapt::seal_number n) const {
        n[0] ^= static_cast<std::byte>(*own);
        return n;
    }
    [[nodiscard]] std::expected<void, adapt::session_errc> seal(const adapt::seal_number& n,
                                                                std::span<const std::byte> agreed,
                                                                std::span<std::byte> packet) const {
        return adapt::unsealed::seal(mix(n), agreed, packet);
    }
    [[nodiscard]] std::expected<std::span<const std::byte>, adapt::session_errc> open(
        const adapt::seal_number& n, std::span<const std::byte> agreed,
        std::span<const std::byte> packet, std::vector<std::byte>& buffer) const {
        return adapt::unsealed::open(mix(n), agreed, packet, buffer);
    }

    const char* own;
};

}  // namespace

TEST_CASE("Clients on threads have a store behind sockets", "[concurrent]") {
    served_store store;
    test::thread_bench b([] { return std::make_unique<server_link>(); }, {store.address()});
    SECTION("locks") { check_lock(b); }
    SECTION("lost holders") { check_lost_holder(b); }
    SECTION("transactions") { check_transactions(b); }
}

TEST_CASE("What no client sends ends its connection, and nothing else") {
    served_store store;
    asker other;
    const std::uint64_t now = other.ask(store.address(), put_value("first", "1")).revision;
    const std::uint64_t waiting = other.send(store.address(), poll("key", now));
    SECTION("before it has said who it is") {
        const std::uint32_t too_long = 5000;
        std::vector<std::byte> long_frame;
        writer(long_frame).fixed(too_long);
        for (const auto& bytes : {bytes_of("GET / HTTP/1.1\r\n\r\n"), long_frame,
                                  std::vector<std::byte>(4), std::vector<std::byte>(2000)}) {
            raw_client hostile(store.address());
            hostile.send_raw(bytes);
            hostile.wait_for_end();
        }
    }
    SECTION("after that") {
        const std::vector<std::byte> whole = encode(store_message{.asked = put_value("k", "v")});
        std::vector<std::vector<std::byte>> texts{
            bytes_of("hostile"),
            {whole.begin(), whole.end() - 1},
            encode(store_message{.is_answer = true}),
            encode(store_message{.asked = {.what = request_kind::expire, .lease = 1}})};
        texts.push_back(whole);
        texts.back().push_back(std::byte{0});
        for (const auto& text : texts) {
            raw_client hostile(store.address());
            hostile.greet();
            hostile.send_text(text);
            hostile.wait_for_end();
        }
        raw_client unsealed(store.address());
        unsealed.greet();
        unsealed.send_frame(whole);
        unsealed.wait_for_end();
    }
    CHECK(other.ask(store.address(), list("k")).keys.empty());
    CHECK(other.ask(store.address(), put_value("key", "value")).error == store_errc::none);
    CHECK(other.wait_for(waiting).keys.size() == 1);
}

TEST_CASE("Clients that begin and say no more are given up") {
    served_store store({.times = {.connect_timeout = 100ms, .silence = 200ms}});
    raw_client silent(store.address()), half(store.address()), greeted(store.address());
    half.send_raw(bytes_of("\x10"));
    greeted.greet();
    for (raw_client* c : {&silent, &half, &greeted}) c->wait_for_end();
    CHECK(store.status().clients == 0);
}

TEST_CASE("A frame that does not end is given up") {
    served_store store({.times = {.message_timeout = 100ms}});
    raw_client slow(store.address());
    slow.greet();
    slow.send_raw(bytes_of(std::string_view("\x40\0\0\0begun", 9)));
    slow.wait_for_end();
    CHECK(store.status().clients == 0);
}

TEST_CASE("Unfinished requests of all clients have a limit, and the oldest make room") {
    // Each takes 4 MiB of the default 256 MiB.
    served_store store({.times = {.message_timeout = 1h, .silence = 1h}});
    std::vector<std::byte> begun = test::framed(std::vector<std::byte>(4'190'000));
    begun.pop_back();
    std::vector<std::unique_ptr<raw_client>> slow;
    for (int i = 0; i < 80; ++i) {
        slow.push_back(std::make_unique<raw_client>(store.address()));
        slow.back()->greet();
        slow.back()->send_raw(begun);
    }
    for (int i = 0; i < 10'000 && store.status().clients > 64; ++i)
        std::this_thread::sleep_for(1ms);
    REQUIRE(store.status().clients == 64);
    slow.front()->wait_for_end();
    CHECK(store.refusals().find("max_unfinished") != std::string::npos);
    asker other;
    CHECK(other.ask(store.address(), put_value("key", std::string(1'000'000, 'x'))).error ==
          store_errc::none);
}

TEST_CASE("A client that reads no answers is given up") {
    served_store store({.max_unsent = std::size_t{8} << 20});
    asker other;
    REQUIRE(other.ask(store.address(), put_value("key", std::string(1'000'000, 'x'))).error ==
            store_errc::none);
    raw_client deaf(store.address());
    deaf.greet();
    for (std::uint64_t i = 1; i <= 100; ++i) deaf.send({.number = i, .asked = list("key")});
    while (store.status().refused == 0) std::this_thread::sleep_for(1ms);
    CHECK(store.status().clients == 1);
    CHECK(other.ask(store.address(), list("key")).keys.size() == 1);
}

TEST_CASE("Clients, their requests and the bytes of these have limits") {
    served_store store({.max_clients = 2, .max_requests = 2, .max_request_bytes = 2000});
    asker first;
    CHECK(first.ask(store.address(), put_value("key", std::string(3000, 'x'))).error ==
          store_errc::too_large);
    const std::uint64_t now = first.ask(store.address(), put_value("first", "1")).revision;
    const std::uint64_t lease =
        first.ask(store.address(), {.what = request_kind::grant, .lease = 1, .ttl = 1h}).lease;
    const std::uint64_t waiting = first.send(store.address(), poll("a", now));
    first.send(store.address(), poll("b", now));
    check_refusal(first.ask(store.address(), poll("c", now)), store_errc::unavailable,
                  "too many requests");
    CHECK(first.ask(store.address(), {.what = request_kind::renew, .lease = lease}).error ==
          store_errc::none);
    // Who has not said who it is makes room, the others do not.
    raw_client silent(store.address());
    asker second;
    CHECK(second.ask(store.address(), list("a")).error == store_errc::none);
    silent.wait_for_end();
    raw_client third(store.address());
    third.wait_for_end();
    asker fourth({}, {.connect_timeout = 10min});
    check_refusal(fourth.ask(store.address(), list("a")), store_errc::unavailable,
                  "too many clients");
    CHECK(second.ask(store.address(), put_value("a", "1")).error == store_errc::none);
    CHECK(first.wait_for(waiting).keys.size() == 1);
}

TEST_CASE("A client with another key is denied, and one with the same is served") {
    served_store store({}, chosen_seal::with<numbered_seal>('a'));
    asker same(chosen_seal::with<numbered_seal>('a')), other(chosen_seal::with<numbered_seal>('b')),
        none;
    CHECK(same.ask(store.address(), list("key")).error == store_errc::none);
    check_refusal(other.ask(store.address(), list("key")), store_errc::denied, "another key");
    check_refusal(none.ask(store.address(), list("key")), store_errc::denied, "needs a key");
}

TEST_CASE("A link says what has become of questions that nobody answers") {
    auto store = std::make_unique<served_store>();
    const std::string at = store->address();
    asker client;
    const std::uint64_t now = client.ask(at, put_value("first", "1")).revision;
    const std::uint64_t asked = client.send(at, poll("key", now));
    REQUIRE(client.ask(at, list("key")).error == store_errc::none);
    store->close();
    check_refusal(client.wait_for(asked), store_errc::no_answer, at);
    check_refusal(client.ask(at, list("key")), store_errc::unavailable, "refused");
    check_refusal(client.ask("no address", list("key")), store_errc::misconfigured, "host:port");
}

TEST_CASE("A link finds a server by the name of its machine") {
    served_store store;
    asker client;
    const std::string port = store.address().substr(store.address().find(':'));
    CHECK(client.ask("localhost" + port, list("key")).error == store_errc::none);
}

TEST_CASE("What no server sends ends the connection, and is no answer") {
    asio::io_context io;
    asio::ip::tcp::acceptor hostile(io, {asio::ip::address_v4::loopback(), 0});
    const std::string at = "127.0.0.1:" + std::to_string(hostile.local_endpoint().port());
    asker client;
    SECTION("before it has said who it is") {
        for (const auto& bytes :
             {bytes_of("-ERR unknown command\r\n"), test::framed(bytes_of("other frames")),
              std::vector<std::byte>(2000)}) {
            const std::uint64_t asked = client.send(at, list("key"));
            raw_server server(hostile);
            // A server of a text protocol responds only to a whole line.
            CHECK(std::ranges::count(server.read_frame().value(), std::byte{'\n'}) > 0);
            server.send_raw(bytes);
            const bool is_refusal = bytes.front() == std::byte{0};
            check_refusal(client.wait_for(asked),
                          is_refusal ? store_errc::denied : store_errc::misconfigured, at);
        }
    }
    SECTION("after that") {
        const std::vector<std::byte> whole =
            encode(store_message{.number = 1, .is_answer = true, .answer = {.revision = 7}});
        for (const auto& text : {bytes_of("hostile"), std::vector(whole.begin(), whole.end() - 1),
                                 encode(store_message{.number = 1, .asked = list("key")})}) {
            const std::uint64_t asked = client.send(at, list("key"));
            raw_server server(hostile);
            REQUIRE(server.greet() == asked);
            server.send_text(text);
            CHECK(client.wait_for(asked).error == store_errc::no_answer);
        }
    }
    SECTION("answers that nobody waits for") {
        const std::uint64_t asked = client.send(at, list("key"));
        raw_server server(hostile);
        REQUIRE(server.greet() == asked);
        server.send({.number = asked + 1, .is_answer = true});
        for (const std::uint64_t revision : {7U, 8U})
            server.send({.number = asked, .is_answer = true, .answer = {.revision = revision}});
        CHECK(client.wait_for(asked).revision == 7);
        const std::uint64_t next = client.send(at, list("key"));
        server.send({.number = next, .is_answer = true, .answer = {.revision = 9}});
        CHECK(client.wait_for(next).revision == 9);
        CHECK(client.count() == 2);
    }
}

TEST_CASE("A link that fails over takes a new connection, and still hears a late response") {
    asio::io_context io;
    asio::ip::tcp::acceptor acceptor(io, {asio::ip::make_address("127.0.0.1"), 0});
    const std::string at = "127.0.0.1:" + std::to_string(acceptor.local_endpoint().port());
    asker client;
    const std::uint64_t slow = client.send(at, list("k"));
    const std::uint64_t watch = client.send(at, poll("k", 1));
    raw_server first(acceptor);
    CHECK(first.greet() == slow);

    client.link().fail_over(at);
    CHECK(client.wait_for(watch).error == store_errc::no_answer);
    const std::uint64_t repeated = client.send(at, list("k"));
    raw_server second(acceptor);
    CHECK(second.greet() == repeated);
    first.send({.number = slow, .is_answer = true});
    CHECK(client.wait_for(slow).error == store_errc::none);
}

TEST_CASE("A link tells the port for nodes from the port for clients") {
    served_store store;
    asker client;
    coordination::reply answer;
    // On a busy machine the node may be too slow for the link to be sure.
    for (int tries = 0; tries < 10 && answer.error != store_errc::misconfigured; ++tries)
        answer = client.ask(store.node_address(), list("key"));
    check_refusal(answer, store_errc::misconfigured, "another protocol");
}

TEST_CASE("A program that the process starts inherits no socket") {
    const auto inherited = [] {
        return test::in_child([](int output) {
                   ::dup2(output, STDOUT_FILENO);
                   ::close(output);
                   ::execlp("ls", "ls", "/proc/self/fd", nullptr);
               })
            .output;
    };
    const std::string before = inherited();
    REQUIRE(before.find("1\n") != std::string::npos);
    served_store store;
    asker client;
    REQUIRE(client.ask(store.address(), list("key")).error == store_errc::none);
    asio::io_context io;
    test::node a(io, {.name = "a"});
    test::node b(io, {.name = "b", .peers = {{"a", a.host->address()}}});
    b.send("a", "text", channel::stream);
    REQUIRE(test::run_until(io, [&] { return !a.texts().empty(); }));
    // The listing has its own descriptor under the first free number.
    CHECK(std::ranges::count(inherited(), '\n') == std::ranges::count(before, '\n'));
}

TEST_CASE("A server that is closed while its timer is due leaves no work in the io_context") {
    asio::io_context io(1);
    const auto node =
        adapt::asio_host::open(io, {.name = "s", .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    const adapt::store_server_options options{.listen = "127.0.0.1:0", .times = {.silence = 40ms}};
    const auto front = adapt::store_server::open(node->executor(), options).value();

    // Both timers expire before the loop runs, as in a process that was paused. This one is the earlier.
    asio::steady_timer closer(node->executor(), 0ms);
    closer.async_wait([&](asio::error_code) {
        front->close();
        node->stop(1s);
    });
    front->serve(*node->add("coordination", coordination::server()).value());
    std::this_thread::sleep_for(2 * options.times.check_interval());

    io.run_for(60s);
    CHECK(io.stopped());
}

TEST_CASE("A link ends though its server is silent") {
    asio::io_context io;
    asio::ip::tcp::acceptor silent(io, {asio::ip::address_v4::loopback(), 0});
    const std::string at = "127.0.0.1:" + std::to_string(silent.local_endpoint().port());
    {
        asker patient;
        patient.send(at, list("key"));
    }
    asker client({}, {.connect_timeout = 100ms});
    check_refusal(client.ask(at, list("key")), store_errc::unavailable, "timed out");
}

TEST_CASE("A question that no store takes is refused by the link") {
    served_store store;
    asker client;
    const std::uint64_t now = client.ask(store.address(), put_value("first", "1")).revision;
    const std::uint64_t waiting = client.send(store.address(), poll("k", now));
    check_refusal(client.ask(store.address(), put_value("k", std::string(2 << 20, 'x'))),
                  store_errc::too_large, "max_request_bytes");
    check_refusal(client.ask(store.address(), put_value("k", std::string(5 << 20, 'x'))),
                  store_errc::too_large, "4 MiB");
    // These take few bytes on the wire, but more memory than a server decodes.
    coordination::request many = put_value("k", "");
    many.changes.then.resize(500'000);
    check_refusal(client.ask(store.address(), std::move(many)), store_errc::too_large, "4 MiB");
    CHECK(client.ask(store.address(), put_value("k", "v")).error == store_errc::none);
    CHECK(client.wait_for(waiting).keys.size() == 1);
}

TEST_CASE("Watches on a store server hold at most max_backlog_bytes each") {
    const test::served_store store;
    test::check_backlog_limit([] { return std::make_unique<adapt::server_link>(); },
                              {.servers = {store.address()}});
}
