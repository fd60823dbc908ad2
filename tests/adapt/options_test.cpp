// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <cstddef>
#include <future>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/http_threads.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>

#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;

namespace {

/// A connection that gives three lines, and is then lost.
struct breaking_transport {
    breaking_transport(const std::string&, const adapt::http_security&) {}
    adapt::http_kind post(const adapt::http_message&, callback<bool(std::string_view)>& take) {
        take("1\n2\n3\n");
        return adapt::http_kind::lost;
    }
    void stop() {}
};

}  // namespace

TEST_CASE("options of a session") {
    using session = adapt::session<adapt::unsealed>;
    test::option_rows<adapt::session_options> good{.base = {.cluster = "c", .name = "a"}},
        bad = good;
    SET_ALONE(good, cluster) = std::string(adapt::max_session_name, 'c');
    SET_ALONE(good, name) = std::string(adapt::max_session_name, 'a');
    SET_ALONE(good, greeting) = std::vector<std::byte>(adapt::max_greeting);
    SET_ALONE(good, via) = channel::stream;
    SET_ALONE(good, peer) = "b";
    SET_ALONE(good, boot) = 7;
    test::check_good(good, [](const adapt::session_options& o) {
        session a(o), b({.cluster = o.cluster, .name = "b", .via = o.via});
        std::vector<std::byte> lost, hello, reply, confirm, none;
        REQUIRE(a.begin(lost).has_value());
        REQUIRE(a.begin(hello).has_value());
        REQUIRE(b.receive(hello, reply).has_value());
        REQUIRE(a.receive(reply, confirm).has_value());
        REQUIRE(b.receive(confirm, none).has_value());
        CHECK(b.is_established());
    });

    SET_ALONE(bad, cluster) = "";
    SET_ALONE(bad, cluster) = std::string(128, 'c');
    SET_ALONE(bad, name) = "";
    SET_ALONE(bad, name) = std::string(128, 'a');
    SET_ALONE(bad, greeting) = std::vector<std::byte>(801);
    SET_ALONE(bad, peer) = "a";
    SET_ALONE(bad, peer) = std::string(128, 'b');
    test::check_aborts(bad, [](const adapt::session_options& o) { (void)session(o); });
}

TEST_CASE("limits of HTTP threads") {
    using threads = adapt::http_threads<breaking_transport>;
    test::option_rows<adapt::http_limits> good, bad;
    SET_ALONE(good, max_threads) = 1;
    SET_ALONE(good, max_threads) = test::no_size_limit;
    SET_ALONE(good, max_answer_bytes) = 8;
    SET_ALONE(good, max_answer_bytes) = test::no_size_limit;
    SET_ALONE(good, max_unread_lines) = 1;
    SET_ALONE(good, max_unread_lines) = test::no_size_limit;
    SET_ALONE(good, max_idle_time) = {};
    SET_ALONE(good, max_idle_time) = test::no_time_limit;
    test::check_good(good, [](const adapt::http_limits& o) {
        std::promise<adapt::http_kind> end;
        auto ended = end.get_future();
        int lines = 0;
        threads http({}, o, [&](adapt::http_message&& m) {
            if (m.what != adapt::http_kind::line) return end.set_value(m.what);
            ++lines;
            http.line_is_read();
        });
        http.send("mock", {.what = adapt::http_kind::stream, .number = 1});
        CHECK(ended.get() == adapt::http_kind::lost);
        CHECK(lines == 3);
    });

    SET_ALONE(bad, max_threads) = 0;
    SET_ALONE(bad, max_answer_bytes) = 0;
    SET_ALONE(bad, max_unread_lines) = 0;
    test::check_aborts(bad, [](const adapt::http_limits& o) {
        (void)threads({}, o, [](adapt::http_message&&) {});
    });
}
