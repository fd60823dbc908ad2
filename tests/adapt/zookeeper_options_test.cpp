// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>
#include <future>
#include <string>

#include <sys/socket.h>  // IWYU pragma: keep

#include <coterie/adapt/zookeeper.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/coordination/request.hpp>

#include "support/catch.hpp"
#include "support/duration_options.hpp"
#include "support/option_rows.hpp"
#include "support/ports.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("options of a link to ZooKeeper") {
    using adapt::zookeeper_options;
    // The socket keeps its port and does not listen, so each connection is refused.
    const auto down = test::bind_loopback(SOCK_STREAM);
    const std::string address = test::loopback_address(down);

    // The default patience would make each row wait for ten seconds.
    test::option_rows<zookeeper_options> good{.base = {.patience = milliseconds(20)}}, bad;
    SET_ALONE(good, servers) = address + "/folder";
    SET_ALONE(good, login) = "user:password";
    SET_ALONE(good, patience) = milliseconds(50);
    SET_ALONE(good, poll_time) = milliseconds(10);
    SET_ALONE(good, poll_time) = test::no_time_limit;
    SET_ALONE(good, max_keys) = 1;
    SET_ALONE(good, max_keys) = test::no_size_limit;
    SET_ALONE(good, max_waiting) = 1;
    SET_ALONE(good, max_waiting) = test::no_size_limit;
    SET_ALONE(good, max_request_bytes) = 1'000;
    SET_ALONE(good, max_request_bytes) = test::no_size_limit;
    SET_ALONE(good, locks) = adapt::zookeeper_locks::curator;
    SET_ALONE(good, locks) = adapt::zookeeper_locks::kazoo;
    SET_ALONE(good, natural_names) = true;
    SET_ALONE(good, keep_erased) = test::no_time_limit;
    test::check_good(good, [&](const zookeeper_options& o) {
        std::promise<coordination::store_errc> error;
        auto answered = error.get_future();
        adapt::zookeeper_link link(o);
        link.know({address});
        link.open([&](coordination::store_message&& m) { error.set_value(m.answer.error); });
        link.send(address, {.number = 1,
                            .asked = {.what = coordination::request::list, .keys = {.key = "k"}}});
        CHECK(answered.get() == coordination::store_errc::unavailable);
    });
    CHECK(zookeeper_options().find_bad() == nullptr);

    SET_ALONE(bad, patience) = seconds(0);
    SET_ALONE(bad, poll_time) = seconds(0);
    SET_ALONE(bad, max_keys) = 0;
    SET_ALONE(bad, max_waiting) = 0;
    SET_ALONE(bad, max_request_bytes) = 0;
    SET_ALONE(bad, keep_erased) = seconds(0);
    test::check_aborts(bad, [](const zookeeper_options& o) { (void)adapt::zookeeper_link(o); });
}

TEST_CASE("each duration of zookeeper_options takes no_limit") {
    CHECK_NO_LIMIT(patience, adapt::zookeeper_options{});
    CHECK_NO_LIMIT(poll_time, adapt::zookeeper_options{});
    CHECK_NO_LIMIT(keep_erased, adapt::zookeeper_options{});
}
