// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <future>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/asio_store_server.hpp>
#include <coterie/adapt/asio_store_stream.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/server_link.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host.hpp>

#include "adapt/asio_peers.hpp"
#include "support/catch.hpp"
#include "support/duration_options.hpp"
#include "support/option_rows.hpp"
#include "support/ports.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

/// A link asks a server that works, and then one that has closed its connections.
void ask_and_lose(const adapt::store_server_options& of_server,
                  const adapt::store_stream_times& of_link) {
    asio::io_context io;
    const test::node n(io, {.name = "s"});
    const auto front = adapt::store_server::open(n.host->executor(), of_server).value();
    auto* const store = n.host->add("coordination", coordination::server()).value();
    store->on_event(front->answers());
    front->serve(*store);

    std::promise<coordination::store_errc> errors[2];
    adapt::server_link link({}, of_link);
    link.open(
        [&](coordination::store_message&& m) { errors[m.number - 1].set_value(m.answer.error); });
    const auto ask = [&](std::uint64_t number, coordination::request q) {
        auto answered = errors[number - 1].get_future();
        link.send(front->listens_at(), {.number = number, .asked = std::move(q)});
        return answered;
    };
    auto list = ask(1, {.what = coordination::request::list, .keys = {.key = "k"}});
    REQUIRE(test::run_until(
        io, [&] { return list.wait_for(seconds(0)) == std::future_status::ready; }));
    CHECK(list.get() == coordination::store_errc::none);
    auto poll = ask(2, {.what = coordination::request::poll,
                        .revision = store->protocol().keys().revision(),
                        .keys = {.key = "k"}});
    REQUIRE(test::run_until(io, [&] { return store->protocol().status().waiting == 1; }));
    front->close();
    REQUIRE(test::run_until(
        io, [&] { return poll.wait_for(seconds(0)) == std::future_status::ready; }));
    CHECK(poll.get() == coordination::store_errc::no_answer);
}

}  // namespace

TEST_CASE("options of a host on sockets") {
    using adapt::asio_host_options;
    const test::temporary_folder folder;
    // This node never runs. It owns an address at which a host finds nobody.
    asio::io_context stopped;
    const test::node silent(stopped, {.name = "silent"});
    const std::string nobody = silent.host->address();

    test::option_rows<asio_host_options> good{
        .base = {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"}},
        bad = good;
    SET_ALONE(good, name) = std::string(127, 'a');
    SET_ALONE(good, cluster) = "other";
    SET_ALONE(good, listen) = "[127.0.0.1]:0";
    SET_ALONE(good, advertise) = nobody;
    SET_ALONE(good, peers) = {{"silent", nobody}};
    SET_ALONE(good, seeds) = {nobody};
    SET_ALONE(good, directory) = folder.path().string();
    SET_ALONE(good, log.segment_bytes) = 0;
    SET_ALONE(good, open_log) = [](const std::string&) {
        return std::expected<any_record_log*, host_error>(std::unexpect);
    };
    SET_ALONE(good, allow_open_network) = true;
    SET_ALONE(good, max_datagram) = 0;
    SET_ALONE(good, max_datagram) = 60'000;
    SET_ALONE(good, max_message) = 2'000;
    SET_ALONE(good, max_queue) = test::no_size_limit;
    SET_ALONE(good, max_peers) = 1;
    SET_ALONE(good, max_peers) = test::no_size_limit;
    SET_ALONE(good, max_strangers) = 1;
    SET_ALONE(good, max_strangers) = test::no_size_limit;
    SET_ALONE(good, max_connections) = 2;
    SET_ALONE(good, max_connections) = test::no_size_limit;
    SET_ALONE(good, accepts) = {.per_second = 1e9};
    SET_ALONE(good, accepts) = {.burst = 5};
    SET_ALONE(good, connect_timeout) = no_limit;
    SET_ALONE(good, message_timeout) = no_limit;
    SET_ALONE(good, silence) = no_limit;
    SET_ALONE(good, connect_timeout) = minutes(1);
    SET_ALONE(good, message_timeout) = minutes(1);
    SET_ALONE(good, silence) = minutes(1);
    SET_ALONE(good, reconnect) = {.base = milliseconds(10)};
    SET_ALONE(good, reconnect) = {.cap = milliseconds(50)};
    SET_ALONE(good, reconnect) = {.cap = no_limit};
    SET_ALONE(good, reconnect) = {.multiplier = 1};
    SET_ALONE(good, disk_threads) = 4;
    SET_ALONE(good, max_calls) = 1;
    SET_ALONE(good, tcp_only) = true;
    SET_ALONE(good, tls) = nullptr;  // asio_tls_test.cpp has the certificates.
    test::check_good(good, [](const asio_host_options& o) {
        asio::io_context io;
        const std::string address = test::reserve_address();
        auto b = std::make_unique<test::node>(
            io, asio_host_options{.name = "b", .cluster = o.cluster, .listen = address});
        test::node a(io, o);
        a.host->learn("b", address);
        a.send("b", "first", channel::stream);
        REQUIRE(test::run_until(io, [&] { return b->texts().size() == 1; }));
        b.reset();
        b = std::make_unique<test::node>(
            io, asio_host_options{.name = "b", .cluster = o.cluster, .listen = address});
        REQUIRE(test::run_until(io, [&] { return a.host->network().broken > 0; }));
        a.send("b", "again", channel::stream);
        CHECK(test::run_until(io, [&] { return b->texts().size() == 1; }));
    });

    SET_ALONE(bad, name) = "";
    SET_ALONE(bad, cluster) = "";
    SET_ALONE(bad, listen) = "nowhere";
    SET_ALONE(bad, listen) = "nowhere:1";
    SET_ALONE(bad, advertise) = "nowhere";
    SET_ALONE(bad, peers) = {{"b", "nowhere"}};
    SET_ALONE(bad, seeds) = {"nowhere"};
    SET_ALONE(bad, log.segment_bytes) = ~std::uint64_t{0};
    SET_ALONE(bad, log.max_record_bytes) = 1;
    SET_ALONE(bad, log.max_collected_bytes) = 1;
    SET_ALONE(bad, max_datagram) = 60'001;
    SET_ALONE(bad, max_message) = 1;
    SET_ALONE(bad, max_message) = std::size_t{1} << 30;
    SET_ALONE(bad, max_queue) = 1;
    SET_ALONE(bad, max_peers) = 0;
    SET_ALONE(bad, max_strangers) = 0;
    SET_ALONE(bad, max_connections) = 0;
    SET_ALONE(bad, accepts) = {.per_second = 0};
    SET_ALONE(bad, accepts) = {.per_second = std::numeric_limits<double>::infinity()};
    SET_ALONE(bad, accepts) = {.per_second = 1e-12};
    SET_ALONE(bad, accepts) = {.burst = 0};
    SET_ALONE(bad, connect_timeout) = seconds(0);
    SET_ALONE(bad, message_timeout) = seconds(0);
    SET_ALONE(bad, silence) = seconds(0);
    SET_ALONE(bad, reconnect) = {.base = seconds(2), .cap = seconds(1)};
    SET_ALONE(bad, reconnect) = {.multiplier = 0.5};
    SET_ALONE(bad, disk_threads) = 0;
    SET_ALONE(bad, max_calls) = 0;
    bad.add("advertise").listen = "0.0.0.0:0";
    bad.add("advertise").listen = "[::]:0";
    test::check_bad(bad, [](const asio_host_options& o, const std::string& text) {
        asio::io_context io;
        const auto opened = adapt::asio_host::open(io, o);
        REQUIRE_FALSE(opened.has_value());
        CHECK(opened.error().code == adapt::asio_host_errc::bad_option);
        CHECK(opened.error().detail.find(text) != std::string::npos);
    });
}

TEST_CASE("find_bad takes the same addresses to listen at as Asio does") {
    for (const char* text : {"127.0.0.1:1", "[::1]:1", "[fe80::1%lo]:1", "[::ffff:10.0.0.1]:1",
                             "1.2.3:1", "1.2.3.4%lo:1", "[%lo]:1", "::1:1", "a:1", ":1", ""}) {
        INFO(text);
        CHECK((adapt::store_server_options{.listen = text}.find_bad() == nullptr) ==
              adapt::detail::parse_endpoint(text).has_value());
    }
}

TEST_CASE("options of a store server") {
    using options = adapt::store_server_options;
    test::option_rows<options> good{.base = {.listen = "127.0.0.1:0"}}, bad = good;
    SET_ALONE(good, listen) = "[127.0.0.1]:0";
    SET_ALONE(good, max_clients) = 1;
    SET_ALONE(good, max_clients) = test::no_size_limit;
    SET_ALONE(good, max_requests) = 1;
    SET_ALONE(good, max_requests) = test::no_size_limit;
    SET_ALONE(good, max_request_bytes) = 1'000;
    SET_ALONE(good, max_request_bytes) = test::no_size_limit;
    SET_ALONE(good, max_unfinished) = std::size_t{8} << 20;
    SET_ALONE(good, max_unfinished) = test::no_size_limit;
    SET_ALONE(good, max_unsent) = 0;
    SET_ALONE(good, max_unsent) = test::no_size_limit;
    SET_ALONE(good, times.silence) = test::no_time_limit;
    SET_ALONE(good, allow_open_network) = true;
    SET_ALONE(good, tls) = nullptr;
    test::check_good(good, [](const options& o) { ask_and_lose(o, {}); });
    CHECK(options().find_bad() == nullptr);

    SET_ALONE(bad, listen) = "nowhere";
    SET_ALONE(bad, max_clients) = 0;
    SET_ALONE(bad, max_requests) = 0;
    SET_ALONE(bad, max_request_bytes) = 0;
    SET_ALONE(bad, max_unfinished) = 1'000;
    SET_ALONE(bad, times.silence) = seconds(0);
    test::check_bad(bad, [](const options& o, const std::string& text) {
        asio::io_context io;
        const auto opened =
            adapt::store_server::open(adapt::store_server::executor_type(io.get_executor()), o);
        REQUIRE_FALSE(opened.has_value());
        CHECK(opened.error().code == adapt::asio_host_errc::bad_option);
        CHECK(opened.error().detail.starts_with(text));
    });
}

TEST_CASE("times of the streams to a store server") {
    using times = adapt::store_stream_times;
    test::option_rows<times> good, bad;
    SET_ALONE(good, connect_timeout) = minutes(1);
    SET_ALONE(good, connect_timeout) = test::no_time_limit;
    SET_ALONE(good, message_timeout) = minutes(1);
    SET_ALONE(good, message_timeout) = test::no_time_limit;
    SET_ALONE(good, silence) = minutes(1);
    SET_ALONE(good, silence) = test::no_time_limit;
    test::check_good(
        good, [](const times& o) { ask_and_lose({.listen = "127.0.0.1:0", .times = o}, o); });

    SET_ALONE(bad, connect_timeout) = seconds(0);
    SET_ALONE(bad, message_timeout) = seconds(0);
    SET_ALONE(bad, silence) = seconds(-2);
    test::check_aborts(bad, [](const times& o) { (void)adapt::server_link({}, o); });
}

TEST_CASE("each duration of store_stream_times takes no_limit") {
    CHECK_NO_LIMIT(connect_timeout, adapt::store_stream_times{});
    CHECK_NO_LIMIT(message_timeout, adapt::store_stream_times{});
    CHECK_NO_LIMIT(silence, adapt::store_stream_times{});
}
