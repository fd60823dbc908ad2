// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>
#include <future>
#include <string>
#include <string_view>

#include <coterie/adapt/etcd.hpp>
#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

/// A connection that never opens.
struct unreachable_transport {
    unreachable_transport(const std::string&, const adapt::http_security&) {}
    adapt::http_kind post(const adapt::http_message&, callback<bool(std::string_view)>&) {
        return adapt::http_kind::unreachable;
    }
    void stop() {}
};

}  // namespace

TEST_CASE("options of the etcd protocol") {
    using options = adapt::etcd_protocol_options;
    using coordination::request;
    test::option_rows<options> good, bad;
    SET_ALONE(good, user) = "me";
    SET_ALONE(good, password) = "secret";
    SET_ALONE(good, max_requests) = 1;
    SET_ALONE(good, max_requests) = test::no_size_limit;
    SET_ALONE(good, max_watches) = 0;
    SET_ALONE(good, max_watches) = test::no_size_limit;
    SET_ALONE(good, patience) = milliseconds(10);
    SET_ALONE(good, patience) = minutes(1);
    SET_ALONE(good, patience) = no_limit;
    SET_ALONE(good, poll_time) = seconds(1);
    SET_ALONE(good, poll_time) = minutes(1);
    SET_ALONE(good, poll_time) = no_limit;
    SET_ALONE(good, look_time) = milliseconds(100);
    SET_ALONE(good, look_time) = test::no_time_limit;
    SET_ALONE(good, idle_time) = seconds(0);
    SET_ALONE(good, idle_time) = test::no_time_limit;
    SET_ALONE(good, max_history_bytes) = 0;
    SET_ALONE(good, max_history_bytes) = test::no_size_limit;
    SET_ALONE(good, max_request_bytes) = test::no_size_limit;
    SET_ALONE(good, max_read_bytes) = test::no_size_limit;
    test::check_good(good, [](const options& o) {
        // The server never answers. Each request must fail, and then nothing is left to do.
        adapt::etcd_protocol p(o);
        adapt::etcd_protocol::output out;
        p.ask("mock", {.number = 1, .asked = {.what = request::list, .keys = {.key = "k"}}},
              steady_time(), out);
        p.ask("mock",
              {.number = 2, .asked = {.what = request::poll, .revision = 1, .keys = {.key = "k"}}},
              steady_time(), out);
        if (o.patience == no_limit) {
            p.tick(steady_time(minutes(1'000)), out);
            for (const auto& e : out.events) CHECK(e.event.number != 1);
            return;
        }
        for (int i = 0; i < 1'000 && p.next_deadline().has_value(); ++i)
            p.tick(p.next_deadline().value_or(steady_time()), out);
        CHECK_FALSE(p.next_deadline().has_value());
        REQUIRE(out.events.size() == 2);
        for (const auto& e : out.events)
            CHECK(e.event.answer.error != coordination::store_errc::none);
    });

    SET_ALONE(bad, max_requests) = 0;
    SET_ALONE(bad, patience) = seconds(0);
    SET_ALONE(bad, poll_time) = seconds(0);
    SET_ALONE(bad, look_time) = seconds(0);
    SET_ALONE(bad, max_request_bytes) = 0;
    SET_ALONE(bad, max_read_bytes) = 0;
    test::check_aborts(bad, [](const options& o) { (void)adapt::etcd_protocol(o); });
}

TEST_CASE("options of a link to etcd") {
    using link = adapt::basic_etcd_link<unreachable_transport>;
    test::option_rows<adapt::etcd_options> good, bad;
    SET_ALONE(good, protocol.max_requests) = test::no_size_limit;
    SET_ALONE(good, protocol.max_requests) = test::no_size_limit - 16;
    SET_ALONE(good, protocol.max_watches) = test::no_size_limit;
    SET_ALONE(good, security.authorities) = "authorities.pem";
    test::check_good(good, [](const adapt::etcd_options& o) {
        std::promise<coordination::store_errc> error;
        auto answered = error.get_future();
        link l(o);
        l.open([&](coordination::store_message&& m) { error.set_value(m.answer.error); });
        l.send("mock",
               {.number = 1, .asked = {.what = coordination::request::list, .keys = {.key = "k"}}});
        CHECK(answered.get() == coordination::store_errc::unavailable);
    });

    SET_ALONE(bad, protocol.max_requests) = 0;
    test::check_aborts(bad, [](const adapt::etcd_options& o) { (void)link(o); });
}
