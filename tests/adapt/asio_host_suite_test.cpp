// SPDX-License-Identifier: BSL-1.0

// The suite of all hosts (support/host_suite.hpp), on real sockets and files.

#include <array>
#include <chrono>
#include <cstdint>
#include <ratio>
#include <string_view>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/id/layout.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>

#include "adapt/socket_cluster.hpp"
#include "support/catch.hpp"
#include "support/exception_suite.hpp"
#include "support/host_suite.hpp"
#include "support/life_cycle_suite.hpp"

using coterie::channel;
using coterie::test::socket_cluster;

TEST_CASE("a host on sockets carries datagrams") {
    socket_cluster nodes;
    check_datagrams(nodes);
}

TEST_CASE("a host on sockets carries streams") {
    socket_cluster nodes;
    check_streams(nodes);
}

TEST_CASE("a restart on sockets breaks the streams") {
    socket_cluster nodes;
    check_broken_stream(nodes);
}

TEST_CASE("a promise that was heard on sockets is on the disk") {
    socket_cluster nodes;
    check_promises(nodes, 20);
}

TEST_CASE("nodes on sockets are upgraded one after the other") {
    socket_cluster nodes;
    check_rolling_upgrade(nodes);
}

TEST_CASE("nodes on sockets say which versions they speak") {
    socket_cluster nodes;
    check_unheard_version(nodes);
}

TEST_CASE("a node on sockets goes back to an older program") {
    socket_cluster nodes;
    check_older_program(nodes);
}

TEST_CASE("a message that is too large for the streams on sockets is refused aloud") {
    socket_cluster nodes;
    check_too_large(nodes);
}

TEST_CASE("a host on sockets tells a protocol its true limits") {
    socket_cluster nodes([](auto& options) { options.max_message = 17 << 20; });
    check_traits(nodes);
}

TEST_CASE("timers of a program on sockets") {
    socket_cluster nodes;
    check_timers(nodes);
}

TEST_CASE("cancelled timers on sockets") {
    socket_cluster nodes;
    check_cancelled_timers(nodes);
}

TEST_CASE("a node outlives handlers and timers that throw on sockets") {
    socket_cluster nodes;
    check_throwing_handlers(nodes);
}

TEST_CASE("a node outlives a decoder that throws on sockets") {
    socket_cluster nodes;
    check_throwing_decoder(nodes);
}

TEST_CASE("the caller of `call` gets its own exception on sockets") {
    socket_cluster nodes;
    check_throwing_call(nodes);
}

TEST_CASE("a node recovers after `add` has thrown on sockets") {
    socket_cluster nodes;
    check_throwing_recovery(nodes);
}

TEST_CASE("a protocol that throws stops its node on sockets") {
    socket_cluster nodes;
    check_throwing_protocol(nodes, GENERATE(channel::datagram, channel::stream));
}

TEST_CASE("a host on sockets stops gracefully") {
    socket_cluster nodes;
    coterie::test::life_cycle::check_stop(nodes);
}

TEST_CASE("a host on sockets tells when it is ready") {
    socket_cluster nodes;
    coterie::test::life_cycle::check_readiness(nodes);
}

namespace {

/// Its present unit of time lasts so long that a second generator finds the sequence of the first.
struct century {
    static constexpr std::string_view name = "century";
    using unit = std::chrono::duration<std::int64_t, std::ratio<3'155'695'200>>;
    static constexpr coterie::sys_milliseconds epoch{};
    static constexpr std::array fields{coterie::id::field::timestamp(8),
                                       coterie::id::field::node("worker", 10),
                                       coterie::id::field::sequence(16)};
};

}  // namespace

TEST_CASE("a host on sockets gives the machine's time and entropy, and shares its Snowflakes") {
    using namespace coterie;
    socket_cluster nodes;
    nodes.start("a", [](host&) {});
    host& node = nodes.at("a");

    rng untouched = node.random();
    const auto made = id::ulid_generator(node).next().value();
    CHECK(std::chrono::abs(made.timestamp() - system_clock::now()) < std::chrono::hours(1));
    CHECK(node.environment()() != node.environment()());
    CHECK(node.random()() == untouched());

    const id::static_lease worker(1);
    CHECK(id::snowflake_generator(century(), worker, no_mark()).next().value().sequence() == 0);
    CHECK(id::snowflake_generator(node, century(), worker, no_mark()).next().value().sequence() ==
          1);
}
