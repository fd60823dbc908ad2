// SPDX-License-Identifier: BSL-1.0
// The log and the metrics of a host on sockets.
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/host_log.hpp>
#include <coterie/adapt/prometheus.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>

#include "adapt/promtool.hpp"
#include "support/catch.hpp"
#include "support/host_protocols.hpp"

using namespace coterie;
using std::chrono::milliseconds;

TEST_CASE("both sides log a handshake with another cluster name") {
    const channel via = GENERATE(channel::datagram, channel::stream);
    std::vector<std::string> caller;
    std::vector<std::string> called;
    asio::io_context io;
    const auto b =
        adapt::asio_host::open(io, {.name = "b", .cluster = "other", .listen = "127.0.0.1:0"})
            .value();
    const auto a = adapt::asio_host::open(io, {.name = "a",
                                               .cluster = "orders",
                                               .listen = "127.0.0.1:0",
                                               .peers = {{"b", b->address()}},
                                               .connect_timeout = milliseconds(500)})
                       .value();
    const auto keep_in = [](std::vector<std::string>& log) {
        return [&log](adapt::log_level level, std::string_view text) {
            log.push_back(std::string(describe(level)).append(" ").append(text));
        };
    };
    adapt::on_log(*a, keep_in(caller));
    adapt::on_log(*b, keep_in(called));
    hosted<test::postbox>& post = *a->add("post", test::postbox()).value();
    const auto send = [&](const char* to) {
        post.call([&](auto&, steady_time, auto& out) {
            out.messages.push_back({.to = to, .message = {}, .via = via});
        });
    };
    send("nobody");
    for (int i = 0; i < 300 && (caller.size() < 2 || called.empty()); ++i) {
        send("b");
        io.run_for(milliseconds(100));
    }

    REQUIRE(caller.size() >= 2);
    CHECK(caller[0] == "warning cannot send to nobody: its address is not known");
    CHECK(caller[1] ==
          (via == channel::stream
               ? "warning lost the stream to b"
               : "warning cannot reach b: it is down, or has another key or cluster name"));
    REQUIRE(!called.empty());
    CHECK(called[0].starts_with("warning refused a handshake from 127.0.0.1:"));
    CHECK(called[0].ends_with(": it has another key or cluster name"));
    CHECK(adapt::prometheus_text(*a).contains("\ncoterie_host_unknown_peer_total{node=\"a\"} 1\n"));
}

TEST_CASE("promtool accepts the metrics of a host on sockets", "[external]") {
    if (!test::has_promtool()) return;
    asio::io_context io;
    const auto node =
        adapt::asio_host::open(io, {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"})
            .value();
    const std::string text = adapt::prometheus_text(*node);
    CHECK(!text.contains("untyped"));
    CHECK(test::promtool_check(text) == "ok\n");
}
