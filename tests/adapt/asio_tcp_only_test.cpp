// SPDX-License-Identifier: BSL-1.0

// Hosts on networks that pass no UDP.

#include <array>
#include <chrono>
#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/host_log.hpp>
#include <coterie/core/channel.hpp>

#include "adapt/asio_peers.hpp"
#include "adapt/transport_suite.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::milliseconds;

namespace {

void use_udp(adapt::asio_host_options& /*options*/) {}
void use_tcp(adapt::asio_host_options& options) { options.tcp_only = true; }

}  // namespace

TEST_CASE("the host suite by TCP only") { test::check_host_suite_on(use_tcp); }
TEST_CASE("connections by TCP only") { test::check_connections_on(use_tcp); }
TEST_CASE("connections by UDP and TCP") { test::check_connections_on(use_udp); }

TEST_CASE("a host names a peer that responds only by TCP, until that peer opens a tunnel") {
    asio::io_context io;
    std::string log;
    test::node b(io, {.name = "b", .silence = milliseconds(1500), .tcp_only = true});
    test::node a(io, {.name = "a",
                      .peers = {{"b", b.host->address()}},
                      .connect_timeout = milliseconds(500),
                      .silence = milliseconds(1500)});
    adapt::on_log(*a.host, [&](adapt::log_level, std::string_view line) { log += line; });
    REQUIRE(test::run_until(io, [&] {
        a.send("b", "lost");
        return a.host->network().peers_without_udp == 1;
    }));
    CHECK(log.contains("cannot reach b: it responds by TCP, but not by UDP"));

    CHECK(test::gets_through(io, b, a, channel::datagram));
    CHECK(test::gets_through(io, a, b, channel::datagram));
    CHECK(a.host->network().peers_without_udp == 0);
}

TEST_CASE("a host does not blame UDP for a peer that hangs") {
    asio::io_context io;
    asio::io_context stopped;
    const test::node b(stopped, {.name = "b"});
    test::node a(
        io,
        {.name = "a", .peers = {{"b", b.host->address()}}, .connect_timeout = milliseconds(50)});
    for (unsigned lost = 1; lost <= 4; ++lost) {
        a.send("b", "lost");
        REQUIRE(test::run_until(io, [&] { return a.host->network().unreachable == lost; }));
        CHECK(a.host->network().peers_without_udp == 0);
    }
}

TEST_CASE("tunnels that prove nothing count as connections, and keep no peer out") {
    asio::io_context io;
    const test::node a(io, {.name = "a",
                            .max_connections = 4,
                            .connect_timeout = std::chrono::hours(1),
                            .tcp_only = true});
    std::list<test::stream_peer> idlers;
    for (int i = 0; i < 10; ++i) {
        idlers.emplace_back(io, a.host->address(), "x").send_frame(std::array{std::byte{0x80}});
        test::run_for(io, milliseconds(5));
        CHECK(a.host->network().connections <= 4);
    }
    test::node b(io, {.name = "b", .peers = {{"a", a.host->address()}}, .tcp_only = true});
    CHECK(test::gets_through(io, b, a, channel::datagram));
    CHECK(test::gets_through(io, b, a, channel::stream));
}
