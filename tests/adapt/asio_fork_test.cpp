// SPDX-License-Identifier: BSL-1.0

// A child of fork() sends nothing on the connections of its parent, since both would use the same nonces.

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/asio_store_server.hpp>
#include <coterie/adapt/server_link.hpp>
#include <coterie/adapt/tls.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>

#include "adapt/asio_peers.hpp"
#include "adapt/certificate_authority.hpp"
#include "adapt/forked_io.hpp"
#include "adapt/link_asker.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

using texts = std::vector<std::string>;

enum class carrier : std::uint8_t {
    udp_and_tcp,
    tcp,
    tls
};

adapt::asio_host_options options_for(const std::string& name, carrier by) {
    static test::certificate_authority authority("forks");
    adapt::asio_host_options options{.name = name, .tcp_only = by != carrier::udp_and_tcp};
    if (by == carrier::tls)
        options.tls = adapt::tls_context::load(authority.issue({.name = name})).value();
    return options;
}

}  // namespace

TEST_CASE("a forked host sends nothing on its parent's connections, which go on") {
    const carrier by = GENERATE(carrier::udp_and_tcp, carrier::tcp, carrier::tls);
    const channel via = GENERATE(channel::datagram, channel::stream);
    CAPTURE(by, via);
    asio::io_context forked;
    asio::io_context other;
    test::node a(forked, options_for("a", by));
    const test::node b(other, options_for("b", by));
    REQUIRE(a.host->learn("b", b.host->address()));
    const auto passes = [&](const std::string& text) {
        const auto count = b.texts().size();
        a.send("b", text, via);
        return test::run_until(other, [&] {
            forked.poll();
            return b.texts().size() > count;
        });
    };
    REQUIRE(passes("before"));
    // The child must not read what the peer has still sent to the parent.
    test::run_for(forked, std::chrono::milliseconds(10));

    CHECK(test::holds_in_child(forked, [&] {
        a.send("b", "child", via);
        forked.poll();
        return via == channel::datagram || a.has_changed("b", stream_state::broken);
    }));

    CHECK(passes("parent"));
    CHECK(b.texts() == texts{"before", "parent"});
    CHECK(b.host->network().bad_packets == 0);
    CHECK(a.host->network().broken + b.host->network().broken == 0);
}

TEST_CASE("a host that goes on in a child of fork connects again") {
    const carrier by = GENERATE(carrier::udp_and_tcp, carrier::tcp, carrier::tls);
    const channel via = GENERATE(channel::datagram, channel::stream);
    CAPTURE(by, via);
    asio::io_context io;
    test::node a(io, options_for("a", by));
    adapt::asio_host_options of_b = options_for("b", by);
    // A node takes a second stream of a peer after a check or two, whose interval follows from this.
    of_b.message_timeout = std::chrono::milliseconds(400);
    const test::node b(io, of_b);
    REQUIRE(a.host->learn("b", b.host->address()));
    a.send("b", "before", via);
    REQUIRE(test::run_until(io, [&] { return !b.texts().empty(); }));

    CHECK(test::holds_in_child(io, [&] {
        a.send("b", "first", via);
        if (via == channel::stream) {
            if (!test::run_until(io, [&] { return a.has_changed("b", stream_state::broken); }))
                return false;
            a.send("b", "first", via);
        }
        return test::run_until(io, [&] { return b.texts() == texts{"before", "first"}; });
    }));
}

TEST_CASE("a forked store server responds to none of its parent's clients") {
    asio::io_context io;
    const auto node =
        adapt::asio_host::open(io, {.name = "s", .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    const auto front =
        adapt::store_server::open(node->executor(), {.listen = "127.0.0.1:0"}).value();
    auto* const store = node->add("coordination", coordination::server()).value();
    store->on_event(front->answers());
    front->serve(*store);
    std::uint64_t revision = 0;
    const auto set = [&](const std::string& value) {
        store->call([&](coordination::server& s, steady_time now, auto& out) {
            coordination::request commit{.what = coordination::request_kind::commit,
                                         .changes = {.then = {coordination::put("key", value)}}};
            s.ask(std::move(commit), now, out);
            revision = s.keys().revision();
        });
    };
    set("before");
    test::link_asker<adapt::server_link> client(std::in_place);
    const std::uint64_t poll = client.send(
        front->listens_at(),
        {.what = coordination::request_kind::poll, .revision = revision, .keys = {"key"}});
    REQUIRE(test::run_until(io, [&] { return front->status().requests == 1; }));

    CHECK(test::holds_in_child(io, [&] {
        set("child");
        io.poll();
        return front->status().clients == 0;
    }));

    set("parent");
    REQUIRE(test::run_until(io, [&] { return client.count() == 1; }));
    CHECK(client.wait_for(poll).keys.at(0).value == "parent");
}
