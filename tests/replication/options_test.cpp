// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/replication/reconcile_options.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>

#include "replication/leader_follower_cluster.hpp"
#include "replication/map_cluster.hpp"
#include "replication/reconciled.hpp"
#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using namespace coterie::replication;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

/// A replica misses a write and gets it later, by a hint or a comparison. Then a write without a quorum times out.
void outage(const replicated_map_options& o) {
    test::small_texts s({"a", "b", "c", "d"}, 3, o);
    const std::string writer = s.replicas("k").front(), away = s.replicas("k").back();
    s.run(seconds(5));
    s.isolate(away);
    CHECK(s.write(writer, "k", "v").result == outcome::ok);
    s.run(seconds(10));
    s.heal();
    s.run(minutes(2));
    CHECK(s.at(away, "k").has_value());
    s.isolate(writer);
    const auto alone = s.begin_write(writer, "k", "w");
    if (o.requests.timeout == no_limit) {
        s.run(minutes(2));
        CHECK_FALSE(s.answer_to(alone).has_value());
        return;
    }
    s.run(o.requests.timeout);
    CHECK(s.answer_to(alone).value_or(test::small_texts::answer()).result == outcome::timeout);
}

void start_with(const replicated_map_options& o) { const test::small_texts s({"a"}, 1, o); }

}  // namespace

TEST_CASE("options of a coordinator") {
    test::option_rows<coordinator_options> good, bad;
    SET_ALONE(good, timeout) = milliseconds(10);
    SET_ALONE(good, timeout) = minutes(1);
    SET_ALONE(good, timeout) = no_limit;
    SET_ALONE(good, speculate_at) = 0;
    SET_ALONE(good, speculate_at) = 999;
    SET_ALONE(good, hint_after) = seconds(0);
    SET_ALONE(good, hint_after) = test::no_time_limit;
    SET_ALONE(good, max_requests) = 1;
    SET_ALONE(good, max_requests) = 65'536;
    SET_ALONE(good, via) = channel::stream;
    test::check_good(good, [](const coordinator_options& o) { outage({.requests = o}); });

    SET_ALONE(bad, timeout) = seconds(0);
    SET_ALONE(bad, speculate_at) = 1000;
    SET_ALONE(bad, hint_after) = nanoseconds(-1);
    SET_ALONE(bad, max_requests) = 0;
    SET_ALONE(bad, max_requests) = 65'537;
    test::check_aborts(bad, [](const coordinator_options& o) { start_with({.requests = o}); });
}

TEST_CASE("options of a replica") {
    test::option_rows<replica_options> good, bad;
    SET_ALONE(good, grace) = seconds(0);
    SET_ALONE(good, grace) = test::no_time_limit;
    SET_ALONE(good, max_waiting) = 4;
    SET_ALONE(good, max_waiting) = test::no_size_limit;
    SET_ALONE(good, via) = channel::stream;
    SET_ALONE(good, max_hint_bytes) = 0;
    SET_ALONE(good, max_hint_bytes) = test::no_size_limit;
    SET_ALONE(good, hint_retry) = milliseconds(100);
    SET_ALONE(good, hint_retry) = test::no_time_limit;
    SET_ALONE(good, hint_rate) = 1;
    SET_ALONE(good, hint_rate) = test::no_size_limit;
    SET_ALONE(good, compare_interval) = seconds(0);
    SET_ALONE(good, compare_interval) = test::no_time_limit;
    SET_ALONE(good, max_comparisons) = 1;
    SET_ALONE(good, max_comparisons) = test::no_size_limit;
    SET_ALONE(good, compare_retry) = milliseconds(100);
    SET_ALONE(good, compare_retry) = test::no_time_limit;
    SET_ALONE(good, least_w) = 1;
    SET_ALONE(good, least_w) = 3;
    SET_ALONE(good, is_new_cluster) = true;
    SET_ALONE(good, sync_interval) = seconds(0);
    SET_ALONE(good, sync_interval) = test::no_time_limit;
    SET_ALONE(good, page_interval) = seconds(0);
    SET_ALONE(good, page_interval) = test::no_time_limit;
    SET_ALONE(good, page) = 1;
    SET_ALONE(good, page) = test::no_size_limit;
    SET_ALONE(good, is_restored) = true;
    SET_ALONE(good, rejoin_delay) = seconds(0);
    SET_ALONE(good, rejoin_delay) = test::no_time_limit;
    SET_ALONE(good, page_bytes) = 1;
    SET_ALONE(good, page_bytes) = test::no_size_limit;
    SET_ALONE(good, scan_rate) = 1;
    SET_ALONE(good, scan_rate) = test::no_size_limit;
    SET_ALONE(good, cluster) = "orders";
    test::check_good(good, [](const replica_options& o) { outage({.copies = o}); });

    SET_ALONE(bad, grace) = nanoseconds(-1);
    SET_ALONE(bad, max_waiting) = 0;
    SET_ALONE(bad, hint_retry) = seconds(0);
    SET_ALONE(bad, hint_rate) = 0;
    SET_ALONE(bad, max_comparisons) = 0;
    SET_ALONE(bad, compare_retry) = seconds(0);
    SET_ALONE(bad, page) = 0;
    SET_ALONE(bad, rejoin_delay) = nanoseconds(-1);
    SET_ALONE(bad, page_bytes) = 0;
    SET_ALONE(bad, scan_rate) = 0;
    test::check_aborts(bad, [](const replica_options& o) { start_with({.copies = o}); });
}

TEST_CASE("options of a replicated map") {
    test::option_rows<replicated_map_options> good, bad;
    SET_ALONE(good, requests.timeout) = seconds(2);
    SET_ALONE(good, copies.page) = 16;
    test::check_good(good, outage);

    SET_ALONE(bad, requests.timeout) = seconds(0);
    SET_ALONE(bad, copies.page) = 0;
    test::check_aborts(bad, start_with);
}

TEST_CASE("options of a read") {
    test::option_rows<read_options> good, bad;
    SET_ALONE(good, r) = 1;
    SET_ALONE(good, pr) = 2;
    SET_ALONE(good, level) = quorum::consistency_level::one;
    SET_ALONE(good, repair) = read_repair::blocking;
    SET_ALONE(good, is_atomic) = true;
    SET_ALONE(good, by_fingerprint) = true;
    SET_ALONE(good, is_sloppy) = true;
    SET_ALONE(good, max_age) = seconds(1);
    SET_ALONE(good, max_age) = test::no_time_limit;
    SET_ALONE(good, is_own) = true;
    SET_ALONE(good, timeout) = milliseconds(500);
    SET_ALONE(good, timeout) = test::no_time_limit;
    test::check_good(good, [](const read_options& o) {
        test::small_texts s({"a", "b", "c"});
        s.write("a", "k", "v");
        s.isolate("c");
        const auto read = s.begin_read("a", "k", o);
        s.run(seconds(1));
        const auto answer = s.answer_to(read).value_or(test::small_texts::answer());
        // Without speculation, a read that has asked the silent replica can only wait.
        CHECK((answer.result == outcome::timeout || answer.value.has_value()));
    });

    SET_ALONE(bad, level) = quorum::consistency_level::any;
    SET_ALONE(bad, level) = quorum::consistency_level::serial;
    bad.base.is_atomic = true;
    SET_ALONE(bad, is_sloppy) = true;
    SET_ALONE(bad, max_age) = seconds(1);
    test::check_bad(bad, [](const read_options& o, const std::string&) {
        CHECK(test::small_texts({"a", "b", "c"}).begin_read("a", "k", o).error() ==
              not_sent::invalid_option);
    });
}

TEST_CASE("options of a write") {
    test::option_rows<write_options> good, bad;
    SET_ALONE(good, w) = 1;
    SET_ALONE(good, pw) = 2;
    SET_ALONE(good, dw) = 2;
    SET_ALONE(good, level) = quorum::consistency_level::any;
    SET_ALONE(good, is_atomic) = true;
    SET_ALONE(good, is_sloppy) = true;
    SET_ALONE(good, timeout) = milliseconds(500);
    SET_ALONE(good, timeout) = test::no_time_limit;
    SET_ALONE(good, is_durable) = false;
    test::check_good(good, [](const write_options& o) {
        test::small_texts s({"a", "b", "c"});
        s.isolate("c");
        CHECK(s.write("a", "k", "v", o).result == outcome::ok);
    });

    SET_ALONE(bad, level) = quorum::consistency_level::serial;
    bad.base.is_atomic = true;
    SET_ALONE(bad, is_sloppy) = true;
    SET_ALONE(bad, level) = quorum::consistency_level::any;
    test::check_bad(bad, [](const write_options& o, const std::string&) {
        CHECK(test::small_texts({"a", "b", "c"}).begin_write("a", "k", "v", o).error() ==
              not_sent::invalid_option);
    });
}

TEST_CASE("options of a reconciliation") {
    test::option_rows<reconcile_options> good, bad;
    SET_ALONE(good, timeout) = milliseconds(1);
    SET_ALONE(good, timeout) = hours(1);
    SET_ALONE(good, timeout) = no_limit;
    SET_ALONE(good, attempts) = 1;
    SET_ALONE(good, attempts) = 100;
    SET_ALONE(good, max_message) = 1;
    SET_ALONE(good, max_message) = test::no_size_limit;
    SET_ALONE(good, max_items) = 1;
    SET_ALONE(good, max_items) = test::no_size_limit;
    SET_ALONE(good, max_running) = 1;
    SET_ALONE(good, max_running) = test::no_size_limit;
    SET_ALONE(good, hash_bytes) = 1;
    SET_ALONE(good, hash_bytes) = 8;
    test::check_good(good, [](const reconcile_options& o) {
        test::replica_pair<16> pair(o);
        rng random(1);
        for (int i = 0; i < 100; ++i) (void)pair.nodes[i % 2].insert(test::random_item<16>(random));
        if (o.timeout != no_limit) {
            CHECK(pair.run(0, ~std::uint64_t{0}, {.lost = 100}, random, [] {}).end ==
                  reconcile_news::failed);
        }
        const auto found = pair.run();
        CHECK(found.end == reconcile_news::finished);
        CHECK(found.named == 100);
    });

    SET_ALONE(bad, timeout) = seconds(0);
    SET_ALONE(bad, attempts) = 0;
    SET_ALONE(bad, max_message) = 0;
    SET_ALONE(bad, max_items) = 0;
    SET_ALONE(bad, hash_bytes) = 0;
    SET_ALONE(bad, hash_bytes) = 9;
    test::check_aborts(bad, [](const reconcile_options& o) { (void)test::replica_pair<16>(o); });
}

TEST_CASE("options of log shipping") {
    using options = leader_follower_options;
    test::option_rows<options> good, bad;
    SET_ALONE(good, mode) = shipping_mode::asynchronous;
    SET_ALONE(good, mode) = shipping_mode::synchronous;
    SET_ALONE(good, acknowledging_followers) = 2;
    SET_ALONE(good, heartbeat_interval) = seconds(1);
    SET_ALONE(good, answer_timeout) = milliseconds(100);
    SET_ALONE(good, answer_timeout) = test::no_time_limit;
    good.add("heartbeat_interval") = {.heartbeat_interval = no_limit, .answer_timeout = no_limit};
    SET_ALONE(good, max_command_bytes) = 1;
    SET_ALONE(good, max_command_bytes) = test::no_size_limit;
    SET_ALONE(good, max_message_bytes) = 1;
    SET_ALONE(good, max_message_bytes) = test::no_size_limit;
    SET_ALONE(good, max_in_flight_bytes) = 1;
    SET_ALONE(good, max_in_flight_bytes) = test::no_size_limit;
    SET_ALONE(good, max_waiting_bytes) = 1'000;
    SET_ALONE(good, max_log_bytes) = test::no_size_limit;
    SET_ALONE(good, kept_bytes) = 0;
    SET_ALONE(good, max_snapshot_bytes) = 100;
    SET_ALONE(good, max_snapshot_bytes) = test::no_size_limit;
    SET_ALONE(good, snapshot_part_bytes) = 1;
    SET_ALONE(good, snapshot_part_bytes) = test::no_size_limit;
    good.add("acknowledges_at_once") = {.mode = shipping_mode::asynchronous,
                                        .acknowledges_at_once = true};
    test::check_good(good, [](options o) {
        // The follower catches up by entries in the first run, and by a snapshot in the second.
        for (const std::size_t kept : {o.kept_bytes, std::size_t{0}}) {
            o.kept_bytes = kept;
            test::leader_follower_cluster c({"a", "b", "c"}, o);
            REQUIRE(c.lead("a", 1).has_value());
            c.run(seconds(2));
            c.isolate("c");
            REQUIRE(c.append("a", "x").has_value());
            c.run(seconds(2));
            c.save_snapshot("a");
            c.heal();
            c.run(seconds(10));
            // Without a timeout, the leader never sends a lost message again.
            CHECK(c.state("c").size() == (o.answer_timeout == test::no_time_limit ? 0 : 1));
            CHECK(c.faults().empty());
        }
    });

    SET_ALONE(bad, acknowledging_followers) = 0;
    SET_ALONE(bad, acknowledges_at_once) = true;
    SET_ALONE(bad, heartbeat_interval) = seconds(0);
    SET_ALONE(bad, heartbeat_interval) = seconds(2);
    SET_ALONE(bad, answer_timeout) = milliseconds(99);
    SET_ALONE(bad, max_command_bytes) = 0;
    SET_ALONE(bad, max_message_bytes) = 0;
    SET_ALONE(bad, max_in_flight_bytes) = 0;
    SET_ALONE(bad, max_waiting_bytes) = 0;
    SET_ALONE(bad, max_waiting_bytes) = test::no_size_limit;
    SET_ALONE(bad, max_log_bytes) = 1'000;
    SET_ALONE(bad, kept_bytes) = test::no_size_limit;
    SET_ALONE(bad, max_snapshot_bytes) = 0;
    SET_ALONE(bad, snapshot_part_bytes) = 0;
    test::check_aborts(bad,
                       [](const options& o) { (void)test::leader_follower_cluster({"a"}, o); });
}
