// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a host does on each transport: UDP and TCP, TCP only, and TLS. tests/processes runs them through proxies.

#include <chrono>
#include <cstddef>
#include <string>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/protocol.hpp>

#include "adapt/asio_peers.hpp"
#include "adapt/socket_cluster.hpp"
#include "support/catch.hpp"
#include "support/exception_suite.hpp"
#include "support/host_suite.hpp"

namespace coterie::test {

/// Sets the transport in the options of a node.
using transport = void (*)(adapt::asio_host_options&);

/// Sends a message again and again until one arrives, since a datagram or a broken stream may lose it.
inline bool gets_through(asio::io_context& io, node& from, const node& to, channel via) {
    const std::size_t before = to.texts().size();
    return run_until(io, [&] {
        from.send(to.host->name(), "again", via);
        run_for(io, std::chrono::milliseconds(20));
        return to.texts().size() > before;
    });
}

inline void check_host_suite_on(transport use) {
    socket_cluster nodes(use);
    SECTION("datagrams") { check_datagrams(nodes); }
    SECTION("streams") { check_streams(nodes); }
    SECTION("a restart") { check_broken_stream(nodes); }
    SECTION("an upgrade") { check_rolling_upgrade(nodes); }
    SECTION("a message that is too large") { check_too_large(nodes); }
    SECTION("a decoder that throws") { check_throwing_decoder(nodes); }
    SECTION("a protocol that throws") { check_throwing_protocol(nodes, channel::datagram); }
}

inline void check_connections_on(transport use) {
    const auto with = [use](adapt::asio_host_options options) {
        use(options);
        return options;
    };
    asio::io_context io;
    // Its nodes fall silent, without a reset, as soon as it is not run.
    asio::io_context other_io;
    const auto run_both_until = [&](auto condition) {
        return run_until(io, [&] {
            other_io.poll();
            return condition();
        });
    };

    SECTION("a seed is met by its host name") {
        node a(io, with({.name = "a"}));
        const std::string port = a.host->address().substr(a.host->address().rfind(':'));
        const node b(io, with({.name = "b", .seeds = {"localhost" + port}}));
        CHECK(gets_through(io, a, b, channel::datagram));
        CHECK(gets_through(io, a, b, channel::stream));
    }
    SECTION("a datagram overtakes a long stream") {
        node b(io, with({.name = "b"}));
        node a(io, with({.name = "a", .peers = {{"b", b.host->address()}}}));
        a.send("b", "first", channel::datagram);
        a.send("b", "first", channel::stream);
        REQUIRE(run_until(io, [&] { return b.texts().size() == 2; }));
        const std::string snapshot(std::size_t{8} << 20, 's');
        a.send("b", snapshot, channel::stream);
        a.send("b", "heartbeat", channel::datagram);
        REQUIRE(run_until(io, [&] { return b.texts().size() == 4; }));
        CHECK(b.texts()[2].substr(0, 20) == "heartbeat");
        CHECK((b.texts()[3] == snapshot));
    }
    SECTION("a datagram that is sent just before the stop arrives") {
        node b(io, with({.name = "b"}));
        node a(io, with({.name = "a", .peers = {{"b", b.host->address()}}}));
        REQUIRE(gets_through(io, a, b, channel::datagram));
        a.send("b", "leaving");
        a.host->stop(std::chrono::seconds(5));
        CHECK(run_until(io, [&] { return b.texts().back() == "leaving"; }));
    }
    SECTION("the connections to a silent peer are closed") {
        node b(other_io, with({.name = "b"}));
        node a(io, with({.name = "a",
                         .peers = {{"b", b.host->address()}},
                         .silence = std::chrono::seconds(2)}));
        a.send("b", "first", channel::datagram);
        a.send("b", "first", channel::stream);
        REQUIRE(run_both_until([&] { return b.texts().size() == 2; }));
        CHECK(run_until(io, [&] { return a.host->network().connections == 0; }));
        CHECK(a.has_changed("b", stream_state::broken));
    }
    SECTION("a peer that has restarted elsewhere need not wait until its old stream times out") {
        node a(io, with({.name = "a",
                         .connect_timeout = std::chrono::seconds(2),
                         .silence = std::chrono::hours(1)}));
        node old(other_io, with({.name = "b", .peers = {{"a", a.host->address()}}}));
        old.send("a", "first", channel::stream);
        REQUIRE(run_both_until([&] { return a.texts().size() == 1; }));
        const node moved(io, with({.name = "b", .seeds = {a.host->address()}}));
        CHECK(gets_through(io, a, moved, channel::stream));
    }
}

}  // namespace coterie::test
