// SPDX-License-Identifier: BSL-1.0
// This file is a program of its own, because all translation units of a program must agree on COTERIE_BOOST_ASIO.
#ifndef COTERIE_BOOST_ASIO
#define COTERIE_BOOST_ASIO
#endif

#include <chrono>
#include <expected>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/asio_store_server.hpp>  // IWYU pragma: keep
#include <coterie/adapt/server_link.hpp>        // IWYU pragma: keep
#include <coterie/adapt/store_thread.hpp>       // IWYU pragma: keep
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>

#include "support/catch.hpp"

#ifdef ASIO_DETAIL_CONFIG_HPP
#error "A header has included standalone Asio although COTERIE_BOOST_ASIO is defined."
#endif

using namespace coterie;

namespace {

struct listener : protocol_defaults {
    using address = std::string;
    using message = std::string;
    using event = std::string;
    using error = nothing;
    using output = protocol_output<address, message, event>;

    static std::expected<void, error> receive(const address& from, const message& m, steady_time,
                                              output& out) {
        out.events.push_back({.event = from + " says " + m});
        return {};
    }
};

}  // namespace

TEST_CASE("hosts on a Boost.Asio io_context exchange datagrams and stream messages") {
    boost::asio::io_context io;
    const auto a =
        adapt::asio_host::open(io, {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    const auto b =
        adapt::asio_host::open(io, {.name = "b", .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    REQUIRE(a->learn("b", b->address()));
    hosted<listener>& sender = *a->add("listener", listener()).value();
    std::vector<std::string> heard;
    b->add("listener", listener()).value()->on_event([&](const std::string& text) {
        heard.push_back(text);
        io.stop();
    });
    const auto send = [&](channel via, const char* text) {
        sender.call([&](listener&, steady_time, listener::output& out) {
            out.messages.push_back({.to = "b", .message = text, .via = via});
        });
        io.restart();
        io.run_for(std::chrono::seconds(30));
    };
    send(channel::datagram, "one");
    send(channel::stream, "two");
    CHECK(heard == std::vector<std::string>{"a says one", "a says two"});
    CHECK(b->network().connections == 1);
}

TEST_CASE("a host on Boost.Asio reports a port that is in use") {
    boost::asio::io_context io;
    const auto a =
        adapt::asio_host::open(io, {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    const auto b =
        adapt::asio_host::open(io, {.name = "b", .cluster = "test", .listen = a->address()});
    REQUIRE(!b.has_value());
    CHECK(b.error().code == adapt::asio_host_errc::cannot_bind);
    CHECK(b.error().detail == a->address() + ": Address already in use");
}
