// SPDX-License-Identifier: BSL-1.0

// The suite of all hosts (support/host_suite.hpp), on real sockets and files.

#include <coterie/core/channel.hpp>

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
