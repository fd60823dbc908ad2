// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/asio_host.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>
#include <asio/post.hpp>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>

#include "adapt/asio_peers.hpp"
#include "adapt/mailbox.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/host_protocols.hpp"
#include "support/ports.hpp"
#include "support/seed.hpp"
#include "support/stderr_of.hpp"
#include "support/temporary_folder.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using adapt::asio_host;
using adapt::asio_host_errc;
using adapt::asio_host_options;
using test::diary;
using test::disk_switch;
using test::mailbox;
using test::node;
using test::run_for;
using test::run_until;
using test::stream_peer;

namespace {

using texts = std::vector<std::string>;

/// A seal that only hosts with the same key can open. What is secret about it does not matter here.
struct keyed {
    static constexpr std::size_t overhead = adapt::unsealed::overhead;
    std::byte key{};

    [[nodiscard]] auto seal(const adapt::seal_number& number, std::span<const std::byte> agreed,
                            std::span<std::byte> packet) const {
        return adapt::unsealed::seal(number, with_key(agreed), packet);
    }
    [[nodiscard]] auto open(const adapt::seal_number& number, std::span<const std::byte> agreed,
                            std::span<const std::byte> packet,
                            std::vector<std::byte>& buffer) const {
        return adapt::unsealed::open(number, with_key(agreed), packet, buffer);
    }
    [[nodiscard]] std::vector<std::byte> with_key(std::span<const std::byte> agreed) const {
        std::vector<std::byte> all(agreed.begin(), agreed.end());
        all.push_back(key);
        return all;
    }
};

std::optional<asio_host_errc> error_of(asio_host_options options) {
    asio::io_context io;
    const auto opened = asio_host::open(io, std::move(options));
    if (opened.has_value()) return std::nullopt;
    return opened.error().code;
}

adapt::log_opener switched_logs(disk_switch& by) {
    return [&by](const std::string&) { return new test::switched_log(by); };
}

/// A host with a record on its way to a disk that is held.
std::unique_ptr<asio_host> open_while_writing(asio::io_context& io, disk_switch& disk) {
    auto a = asio_host::open(io, {.name = "a",
                                  .cluster = "test",
                                  .listen = "127.0.0.1:0",
                                  .open_log = switched_logs(disk)})
                 .value();
    hosted<diary>* const notes = a->add("diary", diary()).value();
    disk.hold();
    notes->call([](diary& d, steady_time, diary::output& out) { d.note("1", out); });
    return a;
}

/// Tells its host where a node is and greets that, and keeps whom the host has met.
struct introducer : protocol_defaults {
    using address = std::string;
    using message = std::uint64_t;
    using event = nothing;
    using error = nothing;
    using output = protocol_output<address, message, event>;

    texts met_peers{};

    static std::expected<void, error> receive(const address&, const message&, steady_time,
                                              output&) {
        return {};
    }
    void met(const address& peer, steady_time, output&) { met_peers.push_back(peer); }
};

}  // namespace

// --- messages --------------------------------------------------------------------------------------

TEST_CASE("datagrams pass between two hosts, and the answer needs no address") {
    asio::io_context io;
    node b(io, {.name = "b"});
    node a(io, {.name = "a", .peers = {{"b", b.host->address()}}});
    b.box->call([](mailbox& m, steady_time, mailbox::output&) { m.answers = true; });
    for (const char* text : {"1", "2", "3"}) a.send("b", text);
    REQUIRE(run_until(io, [&] { return a.texts().size() == 3; }));
    CHECK(b.texts() == texts{"1", "2", "3"});
    CHECK(a.texts() == texts{"re: 1", "re: 2", "re: 3"});
    CHECK(a.host->network().connections == 0);
}

TEST_CASE("a stream carries a megabyte, and a datagram that is too large, in order") {
    asio::io_context io;
    node b(io, {.name = "b"});
    node a(io, {.name = "a", .peers = {{"b", b.host->address()}}});
    const std::string large(1 << 20, 'x');
    const std::string medium(5000, 'y');
    a.send("b", large, channel::stream);
    a.send("b", medium, channel::datagram);
    a.send("b", "last", channel::stream);
    REQUIRE(run_until(io, [&] { return b.texts().size() == 3; }));
    CHECK(b.texts() == texts{large, medium, "last"});
    CHECK(b.host->network().sessions == 0);
    CHECK(b.host->network().connections == 1);
}

TEST_CASE("each of several protocols gets its own messages") {
    asio::io_context io;
    node b(io, {.name = "b"});
    node a(io, {.name = "a", .peers = {{"b", b.host->address()}}});
    const auto add = [](node& n, const char* name) { return n.host->add(name, mailbox()).value(); };
    hosted<mailbox>* const from = add(a, "second");
    hosted<mailbox>* const to = add(b, "second");
    hosted<mailbox>* const alone = add(a, "third");
    for (hosted<mailbox>* by : {from, alone}) {
        by->call([&](mailbox&, steady_time, mailbox::output& out) {
            out.messages.push_back({.to = "b", .message = "to " + by->name()});
        });
    }
    a.send("b", "to mail");
    a.send("b", "unwanted");
    REQUIRE(run_until(io, [&] { return b.host->status().refused == 1; }));
    CHECK(to->protocol().texts == texts{"to second"});
    CHECK(b.texts() == texts{"to mail"});
    CHECK(b.host->status().unknown_protocol == 1);
    const std::string status = b.host->status_text();
    CHECK(status.find("unknown_protocol=1") != std::string::npos);
    CHECK(status.find("sessions=1") != std::string::npos);
}

TEST_CASE("a message to the own name arrives, but not within the call") {
    asio::io_context io;
    node a(io, {.name = "a", .max_message = 2000, .max_queue = 4000});
    a.send("a", "1");
    a.send("a", "2", channel::stream);
    CHECK(a.texts().empty());
    REQUIRE(run_until(io, [&] { return a.texts().size() == 2; }));
    CHECK(a.texts() == texts{"1", "2"});
    a.send("a", std::string(5000, 'x'), channel::stream);
    CHECK(a.host->network().too_large == 1);
    for (int i = 0; i < 5; ++i) a.send("a", std::string(1000, 'x'), channel::stream);
    CHECK(a.has_changed("a", stream_state::full));
    REQUIRE(run_until(io, [&] { return a.has_changed("a", stream_state::ready); }));
    CHECK(a.texts().size() == 5);
}

TEST_CASE("a message to a node that nobody knows is dropped and counted") {
    asio::io_context io;
    node a(io, {.name = "a"});
    a.send("b", "1");
    a.send("b", "2", channel::stream);
    CHECK(a.host->network().unknown_peer == 2);
    CHECK_FALSE(a.host->learn("b", "no address"));
    node b(io, {.name = "b"});
    CHECK(a.host->learn("b", b.host->address()));
    a.send("b", "3");
    REQUIRE(run_until(io, [&] { return b.texts() == texts{"3"}; }));
}

#if COTERIE_COUNTS_ALLOCATIONS

TEST_CASE("a protocol tells its host where a node is, and is told whom the host has met") {
    asio::io_context io;
    const auto open = [&](const char* name) {
        return asio_host::open(io, {.name = name, .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    };
    const auto a = open("a");
    const auto b = open("b");
    auto& at_a = *a->add("introducer", introducer()).value();
    auto& at_b = *b->add("introducer", introducer()).value();
    at_a.call([&](introducer&, steady_time, introducer::output& out) {
        out.addresses.push_back({"b", b->address()});
        out.messages.push_back({.to = "b", .message = 1});
    });
    REQUIRE(run_until(io, [&] { return !at_b.protocol().met_peers.empty(); }));
    CHECK(at_b.protocol().met_peers == texts{"a"});
    CHECK(at_a.protocol().met_peers == texts{"b"});
}

TEST_CASE("once its buffers have grown, a host allocates nothing for a small message") {
    const channel via = GENERATE(channel::datagram, channel::stream);
    asio::io_context io;
    // A host checks its links four times in this timeout.
    asio_host_options options{
        .name = "b", .cluster = "test", .listen = "127.0.0.1:0", .message_timeout = 40ms};
    auto b = asio_host::open(io, options).value();
    options.name = "a";
    options.peers = {{"b", b->address()}};
    auto a = asio_host::open(io, options).value();
    test::ping protocol;
    protocol.via = via;
    (void)b->add("ping", protocol).value();
    hosted<test::ping>& caller = *a->add("ping", protocol).value();
    const auto call = [&](std::uint64_t rounds) {
        caller.call([&](test::ping& p, steady_time, test::ping::output& out) {
            p.rounds = rounds;
            out.messages.push_back({.to = "b", .message = 1, .via = via});
        });
        while (caller.protocol().rounds > 0) io.run_one();
    };
    CHECK(test::allocations_of([&] { call(10); }).total > 0);
    for (int i = 0; i < 4; ++i) call(10);
    CHECK(test::allocations_of([&] { call(1000); }).total == 0);
    // Those checks fall between the messages at any time, so they must not allocate either.
    CHECK(test::allocations_of([&] { run_for(io, 50ms); }).total == 0);
}

#endif

// --- addresses -------------------------------------------------------------------------------------

TEST_CASE("hosts talk by IPv6, and one on all addresses hears both kinds") {
    asio::io_context io;
    node six(io, {.name = "six", .listen = "[::1]:0"});
    node all(io, {.name = "all",
                  .listen = "[::]:0",
                  .advertise = "localhost:1",
                  .peers = {{"six", six.host->address()}},
                  .allow_open_network = true});
    all.send("six", "datagram");
    all.send("six", "stream", channel::stream);
    REQUIRE(run_until(io, [&] { return six.texts().size() == 2; }));
}

TEST_CASE("peers are told the address to advertise, and find each other by it") {
    asio::io_context io;
    const std::string free = test::reserve_address();
    const std::string port = free.substr(free.rfind(':'));
    node b(io, {.name = "b", .listen = free, .advertise = "localhost" + port});
    CHECK(b.host->address() == "localhost" + port);
    node a(io, {.name = "a"});
    b.host->learn("a", a.host->address());
    b.send("a", "hello");
    REQUIRE(run_until(io, [&] { return !a.texts().empty(); }));
    a.send("b", "by name", channel::stream);  // a knows only what b has told
    REQUIRE(run_until(io, [&] { return b.texts() == texts{"by name"}; }));
}

TEST_CASE(
    "seeds are found whatever their names, as soon as they are there, and one may be the node "
    "itself") {
    asio::io_context io;
    const std::string address = test::reserve_address();
    node b(io, {.name = "b"});
    asio_host_options options{.name = "a", .seeds = {b.host->address(), address}};
    options.reconnect = {.base = 1ms, .cap = 20ms};
    node a(io, std::move(options));
    texts met;
    a.host->on_peer([&](const std::string& name) { met.push_back(name); });
    REQUIRE(run_until(io, [&] { return met == texts{"b"}; }));
    const node away(io, {.name = "late", .listen = address, .seeds = {address}});
    REQUIRE(run_until(io, [&] { return met.size() == 2; }));
    CHECK(met == texts{"b", "late"});
    a.send("late", "hello");
    REQUIRE(run_until(io, [&] { return away.texts() == texts{"hello"}; }));
}

TEST_CASE("an option that makes no sense is named, with what was expected") {
    asio::io_context io;
    const auto text_of = [&](asio_host_options options) {
        const auto opened = asio_host::open(io, std::move(options));
        REQUIRE_FALSE(opened.has_value());
        return to_string(opened.error());
    };
    CHECK(text_of({}) == "bad option: name: expected 1 to 127 bytes");
    CHECK(text_of({.name = "a", .cluster = "test", .listen = "localhost:1"}) ==
          "bad option: listen: expected an IP address and a port, as 127.0.0.1:7101, not "
          "localhost:1");
    CHECK(text_of({.name = "a", .cluster = "test", .listen = "0.0.0.0:0"}) ==
          "bad option: advertise: expected an address, since listen is 0.0.0.0:0");
    CHECK(text_of({.name = "a", .cluster = "test", .peers = {{"b", "::1:7"}}}) ==
          "bad option: peers: expected host:port for b, not ::1:7");
    CHECK(error_of({.name = "a", .cluster = "test", .seeds = {"host:"}}) ==
          asio_host_errc::bad_option);
    CHECK(error_of({.name = "a", .cluster = "test", .max_queue = 10}) ==
          asio_host_errc::bad_option);
    CHECK(error_of({.name = "a", .cluster = "test", .silence = 0s}) == asio_host_errc::bad_option);
    CHECK(error_of({.name = "a", .cluster = "test", .silence = -1s}) == asio_host_errc::bad_option);
    constexpr std::uint64_t too_much = std::uint64_t{1} << 60;
    CHECK(error_of({.name = "a", .cluster = "test", .log = {.segment_bytes = too_much}}) ==
          asio_host_errc::bad_option);
    CHECK(error_of({.name = "a", .cluster = "test", .log = {.max_record_bytes = too_much}}) ==
          asio_host_errc::bad_option);
    CHECK(error_of({.name = "a", .cluster = "test", .log = {.max_record_bytes = 1'000}}) ==
          asio_host_errc::bad_option);
    CHECK(error_of({.name = "a", .cluster = "test", .log = {.max_collected_bytes = 1'000}}) ==
          asio_host_errc::bad_option);
}

TEST_CASE("a host without a cluster name is refused, and is told the former default") {
    asio::io_context io;
    asio_host_options options{.name = "a", .listen = "127.0.0.1:0"};
    const auto refused = asio_host::open(io, options);
    REQUIRE_FALSE(refused.has_value());
    CHECK(to_string(refused.error()) ==
          "bad option: cluster: expected a name; a cluster that has run without one is named "
          "\"coterie\"");

    options.cluster = "coterie";
    const std::string printed = test::stderr_of([&] {
        const auto opened = asio_host::open(io, options).value();
        io.poll();
    });
    CHECK(printed.empty());
}

TEST_CASE("a port that is taken is named") {
    asio::io_context io;
    node a(io, {.name = "a"});
    const auto second =
        asio_host::open(io, {.name = "b", .cluster = "test", .listen = a.host->address()});
    REQUIRE_FALSE(second.has_value());
    CHECK(to_string(second.error()) ==
          "cannot listen: " + a.host->address() + ": Address already in use");
}

TEST_CASE("without a seal a host listens beyond loopback only when it is told to") {
    asio_host_options options{
        .name = "a", .cluster = "test", .listen = "0.0.0.0:0", .advertise = "localhost:1"};
    asio::io_context io;
    CHECK(adapt::basic_asio_host<keyed>::open(io, options).has_value());
    CHECK(asio_host::open(io, options).error().code == asio_host_errc::open_network);
    options.allow_open_network = true;
    CHECK(asio_host::open(io, options).has_value());
}

TEST_CASE("hosts with another key, or of another cluster, are not heard") {
    asio::io_context io;
    using sealed_host = adapt::basic_asio_host<keyed>;
    const auto open = [&](asio_host_options options, std::uint8_t key) {
        options.listen = "127.0.0.1:0";
        options.connect_timeout = 100ms;
        if (options.cluster.empty()) options.cluster = "test";
        return sealed_host::open(io, std::move(options), {std::byte{key}}).value();
    };
    const auto a = open({.name = "a"}, 1);
    const auto b = open({.name = "b", .peers = {{"a", a->address()}}}, 1);
    const auto other_key = open({.name = "c", .peers = {{"a", a->address()}}}, 2);
    const auto other_cluster =
        open({.name = "d", .cluster = "other", .peers = {{"a", a->address()}}}, 1);
    const hosted<mailbox>& box = *a->add("mail", mailbox()).value();
    for (sealed_host* from : {other_key.get(), other_cluster.get(), b.get()}) {
        hosted<mailbox>& sender = *from->add("mail", mailbox()).value();
        for (const channel via : {channel::datagram, channel::stream}) {
            sender.call([&](mailbox&, steady_time, mailbox::output& out) {
                out.messages.push_back({.to = "a", .message = from->name(), .via = via});
            });
        }
    }
    REQUIRE(run_until(io, [&] {
        return other_key->network().broken > 0 && other_cluster->network().broken > 0 &&
               box.protocol().texts.size() == 2;
    }));
    CHECK(box.protocol().texts == texts{"b", "b"});
    CHECK(a->network().peers == 1);
}

TEST_CASE("a handshake of another cluster is counted apart from other bad packets") {
    asio::io_context io;
    const channel via = GENERATE(channel::datagram, channel::stream);
    node a(io, {.name = "a"});
    stream_peer noise(io, a.host->address(), "noise");
    noise.send_frame(std::vector<std::byte>(10));
    REQUIRE(run_until(io, [&] { return a.host->network().bad_packets == 1; }));
    CHECK(a.host->status_text().contains(" foreign_handshakes=0"));
    node b(io, {.name = "b", .cluster = "other", .peers = {{"a", a.host->address()}}});
    b.send("a", "hello", via);
    REQUIRE(run_until(io, [&] { return a.host->network().bad_packets > 1; }));
    CHECK(a.host->network().foreign_handshakes == a.host->network().bad_packets - 1);
}

TEST_CASE("a learned address is never tried for a configured peer, even while that one is down") {
    asio::io_context io;
    node live(io, {.name = "b"});
    asio_host_options options{.name = "a", .connect_timeout = 200ms};
    // This node listens where b is configured, and answers to no handshake of a's cluster.
    const node deaf(io, {.name = "b", .cluster = "other"});
    options.peers = {{"b", deaf.host->address()}};
    options.reconnect = {.base = 1ms, .cap = 2ms};
    node restored(io, std::move(options));
    CHECK(restored.host->learn("b", live.host->address()));
    REQUIRE(run_until(io, [&] {
        for (const channel via : {channel::datagram, channel::stream}) restored.send("b", "", via);
        const adapt::network_status tried = restored.host->network();
        return !live.texts().empty() || (tried.unreachable > 0 && tried.broken > 0);
    }));
    CHECK(live.host->network().bytes_received == 0);
}

TEST_CASE("a configured peer that has moved is reached where it says that it is") {
    asio::io_context io;
    const std::string left = test::reserve_address();
    node a(io, {.name = "a", .peers = {{"b", left}}});
    node b(io, {.name = "b", .peers = {{"a", a.host->address()}}});
    b.send("a", "hello");
    REQUIRE(run_until(io, [&] { return !a.texts().empty(); }));
    a.send("b", "welcome", channel::stream);
    REQUIRE(run_until(io, [&] { return b.texts() == texts{"welcome"}; }));
}

// --- streams ---------------------------------------------------------------------------------------

TEST_CASE("two nodes that dial at once end up with one stream, and lose nothing") {
    for (int round = 0; round < 50; ++round) {
        asio::io_context io;
        node a(io, {.name = "a"});
        node b(io, {.name = "b", .peers = {{"a", a.host->address()}}});
        a.host->learn("b", b.host->address());
        texts sent;
        for (int i = 0; i < 10; ++i) {
            sent.push_back(std::to_string(i));
            a.send("b", sent.back(), channel::stream);
            b.send("a", sent.back(), channel::stream);
            for (int handlers = 0; handlers < round; ++handlers) io.poll_one();
        }
        REQUIRE(run_until(io, [&] { return a.texts().size() >= 10 && b.texts().size() >= 10; }));
        REQUIRE(a.texts() == sent);
        REQUIRE(b.texts() == sent);
        REQUIRE(a.host->network().broken + b.host->network().broken == 0);
    }
}

TEST_CASE("a restarted node is met again, and its streams and sessions are new ones") {
    asio::io_context io;
    const std::string address = test::reserve_address();
    auto b = std::make_unique<node>(io, asio_host_options{.name = "b", .listen = address});
    node a(io, {.name = "a", .peers = {{"b", address}}});
    int met = 0;
    a.host->on_peer([&](const std::string&) { ++met; });
    a.send("b", "1");
    a.send("b", "2", channel::stream);
    REQUIRE(run_until(io, [&] { return b->texts().size() == 2; }));
    CHECK(met == 1);
    b.reset();
    REQUIRE(run_until(io, [&] { return a.has_changed("b", stream_state::broken); }));
    b = std::make_unique<node>(io, asio_host_options{.name = "b", .listen = address});
    // The first datagrams go by the old session, which tells it that there is a new one.
    REQUIRE(run_until(io, [&] {
        a.send("b", "3");
        return !b->texts().empty();
    }));
    CHECK(met == 2);
    a.send("b", "4", channel::stream);
    REQUIRE(run_until(io, [&] { return b->texts().back() == "4"; }));
    CHECK(a.host->network().broken == 1);
}

TEST_CASE("messages wait for a peer that is not there yet, and are given up after a while") {
    asio::io_context io;
    const std::string address = test::reserve_address();
    asio_host_options options{.name = "a", .peers = {{"b", address}}, .connect_timeout = 300ms};
    options.reconnect = {.base = 1ms, .cap = 20ms};
    node a(io, std::move(options));
    a.send("b", "lost");
    a.send("b", "lost, too", channel::stream);
    REQUIRE(run_until(io, [&] {
        return a.has_changed("b", stream_state::broken) && a.host->network().unreachable == 1;
    }));
    a.send("b", "1");
    a.send("b", "2", channel::stream);
    run_for(io, 20ms);
    const node b(io, {.name = "b", .listen = address});
    REQUIRE(run_until(io, [&] { return b.texts().size() == 2; }));
    CHECK(a.host->network().broken == 1);
}

TEST_CASE("a peer that has come back is dialed at once, however long it was away") {
    asio::io_context io;
    const std::string address = test::reserve_address();
    asio_host_options options{.name = "a", .peers = {{"b", address}}, .connect_timeout = 1h};
    options.reconnect = {.base = 10h, .cap = 10h};
    node a(io, std::move(options));
    a.send("b", "hello", channel::stream);
    run_for(io, 20ms);  // the connection is refused
    const node b(io, {.name = "b", .listen = address, .seeds = {a.host->address()}});
    REQUIRE(run_until(io, [&] { return b.texts() == texts{"hello"}; }));
}

TEST_CASE("a stream whose peer does not read is full, and ready again when it does") {
    asio::io_context io;
    node a(io, {.name = "a", .max_message = 1 << 20, .max_queue = 4 << 20});
    stream_peer slow(io, a.host->address(), "slow");
    slow.begin(io);
    int sent = 0;
    REQUIRE(run_until(io, [&] {
        a.send("slow", std::string(100'000, 'x'), channel::stream);
        ++sent;
        return a.has_changed("slow", stream_state::full);
    }));
    CHECK(a.host->network().queue_full == 1);
    a.send("slow", "small", channel::stream);  // must not overtake what was refused
    CHECK(a.host->network().queue_full == 2);
    REQUIRE(run_until(io, [&] {
        slow.receive();
        return slow.payloads == sent;  // all but the last one, and the one that opened the stream
    }));
    CHECK(a.has_changed("slow", stream_state::ready));
    CHECK_FALSE(a.has_changed("slow", stream_state::broken));
}

TEST_CASE("a frame that does not arrive in time ends its stream") {
    asio::io_context io;
    node a(io, {.name = "a", .message_timeout = 100ms});
    stream_peer slow(io, a.host->address(), "slow");
    slow.begin(io);
    slow.send("whole");
    REQUIRE(run_until(io, [&] { return a.texts() == texts{"whole"}; }));
    slow.send_raw(std::vector<std::byte>{std::byte{100}, std::byte{0}, std::byte{0}});
    REQUIRE(run_until(io, [&] {
        slow.receive();
        return slow.is_closed;
    }));
    CHECK(a.has_changed("slow", stream_state::broken));
}

TEST_CASE("who says nothing for long is taken for gone") {
    asio::io_context io;
    node a(io, {.name = "a", .silence = 200ms});
    stream_peer silent(io, a.host->address(), "silent");
    silent.begin(io);
    node lively(io, {.name = "lively", .peers = {{"a", a.host->address()}}, .silence = 200ms});
    lively.send("a", "hello", channel::stream);
    REQUIRE(run_until(io, [&] { return a.has_changed("silent", stream_state::broken); }));
    run_for(io, 400ms);
    CHECK_FALSE(a.has_changed("lively", stream_state::broken));  // it sends signs of life
}

TEST_CASE("a host that was asleep itself does not take its peers for gone") {
    asio::io_context io;
    node b(io, {.name = "b", .silence = 400ms});
    node a(io, {.name = "a", .peers = {{"b", b.host->address()}}, .silence = 400ms});
    a.send("b", "1", channel::stream);
    REQUIRE(run_until(io, [&] { return b.texts().size() == 1; }));
    run_for(io, 300ms);
    std::this_thread::sleep_for(800ms);
    run_for(io, 300ms);
    CHECK(a.host->network().broken + b.host->network().broken == 0);
}

TEST_CASE("who does not prove who it is loses its connection, and cannot keep others out") {
    asio::io_context io;
    node a(io, {.name = "a", .max_connections = 4, .connect_timeout = 200ms});
    std::vector<std::unique_ptr<stream_peer>> strangers;
    for (int i = 0; i < 20; ++i)
        strangers.push_back(std::make_unique<stream_peer>(io, a.host->address(), "stranger"));
    node b(io, {.name = "b", .peers = {{"a", a.host->address()}}});
    b.send("a", "hello", channel::stream);
    REQUIRE(run_until(io, [&] { return a.texts() == texts{"hello"}; }));
    CHECK(a.host->network().connections <= 4);
    REQUIRE(run_until(io, [&] {
        return std::all_of(strangers.begin(), strangers.end(), [](auto& s) {
            s->receive();
            return s->is_closed;
        });
    }));
    CHECK(a.host->network().refused_connections == 20);
}

TEST_CASE("bytes that no peer has sent change nothing") {
    asio::io_context io;
    node a(io, {.name = "a"});
    node b(io, {.name = "b", .peers = {{"a", a.host->address()}}});
    b.send("a", "1");
    b.send("a", "2", channel::stream);
    REQUIRE(run_until(io, [&] { return a.texts().size() == 2; }));

    rng random(test::seed());
    const auto noise = [&](std::size_t most) {
        std::vector<std::byte> bytes(1 + uniform_below(random, most));
        for (std::byte& x : bytes) x = static_cast<std::byte>(random());
        bytes[0] = static_cast<std::byte>(uniform_below(random, 7));
        return bytes;
    };
    const auto at = adapt::detail::parse_endpoint(a.host->address()).value();
    asio::ip::udp::socket hostile(io, asio::ip::udp::v4());
    for (int i = 0; i < 2000; ++i) {
        hostile.send_to(asio::buffer(noise(1500)), at);
        io.poll();
    }
    for (int i = 0; i < 50; ++i) {
        stream_peer stranger(io, a.host->address(), "stranger");
        if (i % 2 == 0) {
            stranger.send_frame(noise(1300));
        } else {
            stranger.send_raw(noise(3000));
        }
        io.poll();
    }
    b.send("a", "3");
    b.send("a", "4", channel::stream);
    REQUIRE(run_until(io, [&] { return a.texts().size() == 4; }));
    CHECK(a.host->network().bad_packets >= 1000);
    CHECK(a.host->network().peers == 1);
    CHECK(b.host->network().broken == 0);
}

// --- records ---------------------------------------------------------------------------------------

TEST_CASE("a node that is started again knows what it has written") {
    const test::temporary_folder place;
    asio::io_context io;
    const auto open = [&] {
        return asio_host::open(io, {.name = "a",
                                    .cluster = "test",
                                    .listen = "127.0.0.1:0",
                                    .directory = (place.path() / "a").string()})
            .value();
    };
    auto a = open();
    CHECK(asio_host::open(io, {.name = "b", .cluster = "test", .listen = "127.0.0.1:0"})
              .value()
              ->add("d", diary())
              .error()
              .code == host_errc::no_storage);
    hosted<diary>* notes = a->add("diary", diary()).value();
    const auto note = [&](const char* text) {
        notes->call([&](diary& d, steady_time, diary::output& out) { d.note(text, out); });
    };
    note("1");
    note("2");
    REQUIRE(run_until(io, [&] { return notes->protocol().durable == 2; }));
    notes->call([](diary& d, steady_time, diary::output& out) { d.summarize(out); });
    note("3");
    bool is_stopped = false;
    a->stop(10s, [&](bool is_durable) { is_stopped = is_durable; });
    REQUIRE(run_until(io, [&] { return is_stopped; }));
    a.reset();
    a = open();
    notes = a->add("diary", diary()).value();
    CHECK(notes->protocol().texts == texts{"1", "2", "3"});
    CHECK(notes->protocol().last == 3);
    CHECK(a->add("../diary", diary()).error().code == host_errc::storage);
}

TEST_CASE("a log that a protocol could not read is free for another one") {
    const test::temporary_folder place;
    asio::io_context io;
    const auto open = [&] {
        return asio_host::open(io, {.name = "a",
                                    .cluster = "test",
                                    .listen = "127.0.0.1:0",
                                    .directory = place.path().string()})
            .value();
    };
    auto a = open();
    hosted<diary>* const notes = a->add("notes", diary()).value();
    notes->call([&](diary& d, steady_time, diary::output& out) { d.note("1", out); });
    REQUIRE(run_until(io, [&] { return notes->protocol().durable == 1; }));
    a.reset();
    a = open();
    CHECK(a->add("notes", test::promiser()).error().code == host_errc::bad_record);
    const auto again = a->add("notes", diary());
    REQUIRE(again.has_value());
    CHECK((*again)->protocol().texts == texts{"1"});
}

TEST_CASE("a node whose own records find no room breaks the stream to itself") {
    asio::io_context io;
    disk_switch disk;
    node a(io, {.name = "a", .open_log = switched_logs(disk)});
    struct listener : diary {
        std::vector<stream_state> streams{};
        void stream_changed(const std::string&, stream_state s, steady_time, output&) {
            streams.push_back(s);
        }
    };
    hosted<listener>* const notes = a.host->add("diary", listener()).value();
    disk.hold();
    const auto send = [&](int texts) {
        notes->call([&](listener&, steady_time, diary::output& out) {
            for (int i = 0; i < texts; ++i)
                out.messages.push_back(
                    {.to = "a", .message = std::string(15 << 20, 'x'), .via = channel::stream});
        });
    };
    for (int i = 0; i < 4 && a.host->status().overloaded == 0; ++i) {
        // The queue has room for two of these messages, so the next ones wait until it is empty.
        const std::uint64_t received = a.host->status().received + 2;
        send(2);
        CHECK(run_until(io, [&] {
            return a.host->status().received >= received || a.host->status().overloaded > 0;
        }));
    }
    CHECK(a.host->status().overloaded > 0);
    CHECK(notes->protocol().streams == std::vector{stream_state::broken});
    disk.let_go();
}

TEST_CASE(
    "while the disk is slow, timers and datagrams go on, but nothing leaves that must be durable") {
    asio::io_context io;
    disk_switch disk;
    node a(io, {.name = "a", .open_log = switched_logs(disk)});
    node b(io, {.name = "b", .peers = {{"a", a.host->address()}}, .open_log = switched_logs(disk)});
    hosted<diary>* const notes = a.host->add("diary", diary()).value();
    hosted<diary>* const writer = b.host->add("diary", diary()).value();
    disk.hold();
    writer->call([](diary&, steady_time, diary::output& out) {
        out.messages.push_back({.to = "a", .message = "remember"});
    });
    REQUIRE(run_until(io, [&] { return notes->protocol().last == 1; }));
    bool has_rung = false;
    a.host->after(5ms, [&] { has_rung = true; });
    b.send("a", "hello");
    REQUIRE(run_until(io, [&] { return has_rung && a.texts() == texts{"hello"}; }));
    CHECK(writer->protocol().noted == 0);
    disk.let_go();
    REQUIRE(run_until(io, [&] { return writer->protocol().noted == 1; }));
    CHECK(notes->protocol().durable == 1);
}

TEST_CASE("stop waits for a write that is under way, but not for ever") {
    const bool in_time = GENERATE(true, false);
    asio::io_context io;
    disk_switch disk;
    auto a = open_while_writing(io, disk);
    REQUIRE(run_until(io, [&] { return disk.has_begun_sync.load(); }));
    std::optional<bool> stopped;
    a->stop(in_time ? 20s : 50ms, [&](bool is_durable) { stopped = is_durable; });
    if (in_time) {
        run_for(io, 20ms);
        CHECK_FALSE(stopped.has_value());
        disk.let_go();
    }
    io.run();  // which returns when the host has closed
    CHECK(stopped == in_time);
    disk.let_go();
    a.reset();
    CHECK(disk.syncs == 1);
}

TEST_CASE("stop sends what waits for a stream that is only beginning") {
    asio::io_context io;
    node b(io, {.name = "b"});
    asio_host_options options{.name = "a",
                              .peers = {{"b", b.host->address()}, {"nobody", "127.0.0.1:1"}},
                              .connect_timeout = 300ms};
    node a(io, std::move(options));
    a.send("b", "last words", channel::stream);
    a.send("nobody", "lost", channel::stream);
    std::optional<bool> stopped;
    a.host->stop(20s, [&](bool in_time) { stopped = in_time; });
    REQUIRE(run_until(io, [&] { return stopped.has_value(); }));
    CHECK(stopped == true);
    REQUIRE(run_until(io, [&] { return b.texts() == texts{"last words"}; }));
}

TEST_CASE("stop does not wait for a connection to a peer that has gone") {
    asio::io_context io;
    node b(io, {.name = "b"});
    node a(io, {.name = "a", .peers = {{"b", b.host->address()}}, .connect_timeout = 1h});
    a.send("b", "first", channel::stream);
    REQUIRE(run_until(io, [&] { return b.texts() == texts{"first"}; }));
    b.host->stop(0s);
    REQUIRE(run_until(io, [&] { return a.host->network().connections == 0; }));
    a.send("b", "lost", channel::stream);
    std::optional<bool> stopped;
    a.host->stop(20s, [&](bool in_time) { stopped = in_time; });
    REQUIRE(run_until(io, [&] { return stopped.has_value(); }));
    CHECK(stopped == true);
}

TEST_CASE("who asks a host twice to stop is told twice that it has") {
    asio::io_context io;
    disk_switch disk;
    auto a = open_while_writing(io, disk);
    std::vector<int> told;
    for (int i = 0; i < 2; ++i) a->stop(20s, [&told, i](bool) { told.push_back(i); });
    run_for(io, 5ms);
    CHECK(told.empty());
    disk.let_go();
    io.run();
    CHECK(told == std::vector{0, 1});
}

TEST_CASE("a disk that fails while a host stops ends that as well") {
    asio::io_context io;
    disk_switch disk;
    auto a = open_while_writing(io, disk);
    std::optional<bool> stopped;
    a->stop(30s, [&](bool is_durable) { stopped = is_durable; });
    disk.is_broken = true;
    disk.let_go();
    io.run();
    CHECK(stopped == false);
}

TEST_CASE("a host whose disk has failed closes, says why, and sends nothing more") {
    asio::io_context io;
    disk_switch disk;
    disk.is_broken = true;
    node a(io, {.name = "a", .open_log = switched_logs(disk)});
    node b(io, {.name = "b", .peers = {{"a", a.host->address()}}, .open_log = switched_logs(disk)});
    (void)a.host->add("diary", diary()).value();
    hosted<diary>* const writer = b.host->add("diary", diary()).value();
    std::string why;
    a.host->on_failure([&](const std::string& line) { why = line; });
    writer->call([](diary&, steady_time, diary::output& out) {
        out.messages.push_back({.to = "a", .message = "remember"});
    });
    REQUIRE(run_until(io, [&] { return !why.empty(); }));
    CHECK(why == "records cannot be written, and this node has stopped: diary/1.log: " +
                     std::string(describe(file_errc::io_error)));
    CHECK(a.host->failure() == why);
    a.send("b", "too late");
    run_for(io, 20ms);
    CHECK(b.texts().empty());
    CHECK(writer->protocol().noted == 0);
}

TEST_CASE("a host that stops because its sync found no room says that the disk is full") {
    asio::io_context io;
    disk_switch disk;
    disk.is_broken = true;
    disk.cause = file_errc::no_space;
    node a(io, {.name = "a", .open_log = switched_logs(disk)});
    a.host->add("diary", diary()).value()->call([](diary& d, steady_time, diary::output& out) {
        d.note("1", out);
    });
    REQUIRE(run_until(io, [&] { return !a.host->failure().empty(); }));
    CHECK(a.host->status().is_disk_full);
    CHECK(a.host->storage_problem() == "diary/1.log: the disk is full");
}

// --- time, threads, the end ------------------------------------------------------------------------

TEST_CASE("a protocol is called at its deadline, and a host sleeps until then") {
    asio::io_context io;
    node a(io, {.name = "a"});
    const steady_time begin = a.host->now();
    a.box->call([&](mailbox& m, steady_time now, mailbox::output&) { m.deadline = now + 10s; });
    a.box->call([&](mailbox& m, steady_time now, mailbox::output&) { m.deadline = now + 30ms; });
    REQUIRE(run_until(io, [&] { return a.box->protocol().ticks > 0; }));
    CHECK(a.host->now() - begin >= 30ms);
    CHECK(a.box->protocol().ticks == 1);
    std::size_t woken = 0;
    for (const auto end = std::chrono::steady_clock::now() + 50ms;
         std::chrono::steady_clock::now() < end;) {
        woken += io.run_one_for(10ms);
    }
    CHECK(woken <= 2);
}

TEST_CASE("a host can go at any time, whatever is under way") {
    for (int handlers = 0; handlers < 60; ++handlers) {
        asio::io_context io;
        node b(io, {.name = "b", .seeds = {"localhost:1"}});
        auto a = std::make_unique<node>(
            io, asio_host_options{.name = "a", .peers = {{"b", b.host->address()}}});
        a->send("b", "1");
        a->send("b", std::string(200'000, 'x'), channel::stream);
        a->send("a", "2");
        for (int i = 0; i < handlers; ++i) io.run_one_for(1ms);
        a.reset();
        b.send("a", "3");
        run_for(io, 1ms);
    }
}

TEST_CASE("several threads run the hosts of one io_context, and others post to them",
          "[concurrent]") {
    asio::io_context io;
    disk_switch disk;
    node b(io, {.name = "b"});
    node a(io, {.name = "a", .peers = {{"b", b.host->address()}}, .open_log = switched_logs(disk)});
    hosted<diary>* const notes = a.host->add("diary", diary()).value();
    std::atomic<int> answers = 0;
    b.box->call([](mailbox& m, steady_time, mailbox::output&) { m.answers = true; });
    a.box->on_event([&](const std::string&) { ++answers; });
    constexpr int count = 200;
    std::vector<std::thread> threads;
    for (int i = 0; i < 3; ++i) threads.emplace_back([&] { io.run(); });
    for (int i = 0; i < count; ++i) {
        asio::post(a.host->executor(), [&, i] {
            a.send("b", std::to_string(i), i % 2 == 0 ? channel::stream : channel::datagram);
            notes->call([](diary& d, steady_time, diary::output& out) { d.note("x", out); });
        });
    }
    const auto end = std::chrono::steady_clock::now() + 30s;
    while (answers < count && std::chrono::steady_clock::now() < end)
        std::this_thread::sleep_for(1ms);
    CHECK(answers == count);
    for (node* n : {&a, &b}) asio::post(n->host->executor(), [n] { n->host->stop(10s); });
    for (std::thread& t : threads) t.join();
    CHECK(notes->protocol().durable == count);
}

TEST_CASE("nodes in two threads that dial at once keep one stream", "[concurrent]") {
    rng random(test::seed());
    for (int round = 0; round < 100; ++round) {
        asio::io_context ios[2];
        node nodes[2] = {{ios[0], {.name = "a"}}, {ios[1], {.name = "b"}}};
        std::atomic<std::size_t> arrived = 0;
        texts sent;
        for (int i = 0; i < 5; ++i) sent.push_back(std::to_string(i));
        for (std::size_t i = 0; i < 2; ++i) {
            node& from = nodes[i];
            const std::string& to = nodes[1 - i].host->name();
            from.host->learn(to, nodes[1 - i].host->address());
            from.box->on_event([&](const std::string&) { ++arrived; });
            const std::chrono::microseconds pause(uniform_below(random, 200));
            for (std::size_t n = 0; n < sent.size(); ++n) {
                from.host->after(n * pause, [&, n] { from.send(to, sent[n], channel::stream); });
            }
        }
        std::thread threads[2] = {std::thread([&] { ios[0].run(); }),
                                  std::thread([&] { ios[1].run(); })};
        const auto end = std::chrono::steady_clock::now() + 30s;
        while (arrived < 2 * sent.size() && std::chrono::steady_clock::now() < end)
            std::this_thread::sleep_for(50us);
        for (std::size_t i = 0; i < 2; ++i) {
            ios[i].stop();
            threads[i].join();
        }
        for (const node& n : nodes) {
            REQUIRE(n.texts() == sent);
            REQUIRE(n.host->network().broken == 0);
        }
    }
}
