// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>
#include <limits>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/membership/heartbeat_monitor.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/pause_detector.hpp>
#include <coterie/membership/phi_accrual.hpp>
#include <coterie/membership/stable_after.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_options.hpp>

#include "membership/cluster.hpp"
#include "membership/written_view.hpp"
#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using namespace coterie::membership;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

TEST_CASE("options of swim") {
    test::option_rows<swim_options> good, bad;
    SET_ALONE(good, probe_interval) = milliseconds(600);
    SET_ALONE(good, probe_interval) = seconds(5);
    SET_ALONE(good, probe_timeout) = milliseconds(10);
    SET_ALONE(good, probe_timeout) = milliseconds(999);
    SET_ALONE(good, indirect_probes) = 0;
    SET_ALONE(good, indirect_probes) = 8;
    SET_ALONE(good, order) = probe_order::random;
    SET_ALONE(good, suspicion_multiplier) = 1;
    SET_ALONE(good, suspicion_multiplier) = 20;
    SET_ALONE(good, suspicion_max_multiplier) = 1;
    SET_ALONE(good, suspicion_max_multiplier) = 100;
    SET_ALONE(good, confirmations) = 0;
    SET_ALONE(good, confirmations) = 7;
    SET_ALONE(good, health_levels) = 1;
    SET_ALONE(good, tells_suspects) = false;
    SET_ALONE(good, gossip_interval) = seconds(10);
    SET_ALONE(good, gossip_interval) = test::no_time_limit;
    SET_ALONE(good, gossip_fanout) = 0;
    SET_ALONE(good, gossip_fanout) = 8;
    SET_ALONE(good, retransmit_multiplier) = 0;
    SET_ALONE(good, push_pull_interval) = seconds(0);
    SET_ALONE(good, push_pull_interval) = nanoseconds(-1);
    SET_ALONE(good, push_pull_interval) = test::no_time_limit;
    SET_ALONE(good, contacts) = {"nobody"};
    SET_ALONE(good, forget_after) = seconds(0);
    SET_ALONE(good, forget_after) = test::no_time_limit;
    SET_ALONE(good, moves) = address_change::after_death;
    SET_ALONE(good, max_members) = 4;
    SET_ALONE(good, max_members) = test::no_size_limit;
    SET_ALONE(good, max_packet) = 1'060;
    SET_ALONE(good, max_packet) = 1'190;
    SET_ALONE(good, max_state_part) = 1;
    SET_ALONE(good, max_state_part) = test::no_size_limit;
    SET_ALONE(good, max_metadata) = 0;
    SET_ALONE(good, max_broadcast) = 0;
    SET_ALONE(good, max_reports) = 0;
    SET_ALONE(good, max_reports) = 8;
    SET_ALONE(good, staggers) = false;
    SET_ALONE(good, max_removed) = 0;
    test::check_good(good, [](const swim_options& o) {
        test::cluster c(5, o, 1);
        c.run_for(seconds(2));
        c.crash(4);
        c.run_for(minutes(2));
        CHECK(c.belief(0, 4) == member_state::dead);
        CHECK(c.belief(0, 1) == member_state::alive);
    });
    CHECK(swim_options::wan().find_bad() == nullptr);
    CHECK(swim_options::loopback().find_bad() == nullptr);

    SET_ALONE(bad, probe_interval) = seconds(0);
    SET_ALONE(bad, probe_interval) = milliseconds(200);
    SET_ALONE(bad, probe_interval) = test::no_time_limit;
    SET_ALONE(bad, probe_timeout) = seconds(0);
    SET_ALONE(bad, probe_timeout) = seconds(1);
    SET_ALONE(bad, indirect_probes) = 9;
    SET_ALONE(bad, suspicion_multiplier) = 0;
    SET_ALONE(bad, suspicion_multiplier) = test::no_size_limit;
    SET_ALONE(bad, suspicion_max_multiplier) = 0;
    SET_ALONE(bad, suspicion_max_multiplier) = 101;
    SET_ALONE(bad, confirmations) = 8;
    SET_ALONE(bad, health_levels) = 0;
    SET_ALONE(bad, gossip_interval) = seconds(0);
    SET_ALONE(bad, gossip_fanout) = 9;
    SET_ALONE(bad, max_members) = 0;
    SET_ALONE(bad, max_packet) = 1'059;
    SET_ALONE(bad, max_packet) = 1'400;
    SET_ALONE(bad, max_state_part) = 0;
    SET_ALONE(bad, max_metadata) = 513;
    SET_ALONE(bad, max_broadcast) = 513;
    SET_ALONE(bad, max_reports) = 9;
    test::check_aborts(bad,
                       [](const swim_options& o) { (void)swim({.name = "a", .address = "a"}, o); });
}

TEST_CASE("options of a phi accrual detector") {
    test::option_rows<phi_accrual_options> good, bad;
    SET_ALONE(good, threshold) = 0.5;
    SET_ALONE(good, threshold) = 100;
    SET_ALONE(good, window) = 1;
    SET_ALONE(good, window) = 65'536;
    SET_ALONE(good, min_deviation) = nanoseconds(1);
    SET_ALONE(good, min_deviation) = minutes(1);
    SET_ALONE(good, min_deviation) = no_limit;
    SET_ALONE(good, acceptable_pause) = seconds(0);
    SET_ALONE(good, acceptable_pause) = minutes(1);
    SET_ALONE(good, acceptable_pause) = no_limit;
    SET_ALONE(good, first_interval) = seconds(0);
    SET_ALONE(good, first_interval) = minutes(1);
    SET_ALONE(good, first_interval) = no_limit;
    test::check_good(good, [](const phi_accrual_options& o) {
        phi_accrual detector(o);
        for (int i = 0; i < 10; ++i) detector.heartbeat(steady_time(seconds(i)));
        CHECK_FALSE(detector.is_suspected(steady_time(seconds(9))));
        const bool is_patient = o.min_deviation == no_limit || o.acceptable_pause == no_limit ||
                                o.first_interval == no_limit;
        CHECK(detector.is_suspected(steady_time(hours(1))) != is_patient);
        detector.heartbeat(steady_time(hours(1)));
        CHECK_FALSE(detector.is_suspected(steady_time(hours(1))));
    });

    SET_ALONE(bad, threshold) = 0;
    SET_ALONE(bad, threshold) = std::numeric_limits<double>::quiet_NaN();
    SET_ALONE(bad, window) = 0;
    SET_ALONE(bad, window) = 65'537;
    SET_ALONE(bad, min_deviation) = seconds(0);
    SET_ALONE(bad, acceptable_pause) = nanoseconds(-1);
    SET_ALONE(bad, first_interval) = nanoseconds(-1);
    test::check_aborts(bad, [](const phi_accrual_options& o) { (void)phi_accrual<>(o); });
}

TEST_CASE("options of a pause detector") {
    test::option_rows<pause_detector_options> good, bad;
    SET_ALONE(good, tick_interval) = milliseconds(1);
    SET_ALONE(good, tick_interval) = minutes(1);
    SET_ALONE(good, tick_interval) = no_limit;
    SET_ALONE(good, missed_ticks) = 1;
    SET_ALONE(good, missed_ticks) = 1'000;
    test::check_good(good, [](const pause_detector_options& o) {
        pause_detector pauses(o);
        CHECK_FALSE(pauses.tick(steady_time()));
        if (o.tick_interval == no_limit) {
            CHECK_FALSE(pauses.tick(steady_time(hours(1))));
            return;
        }
        CHECK_FALSE(pauses.tick(pauses.next_tick()));
        CHECK(pauses.tick(steady_time(hours(1))));
    });

    SET_ALONE(bad, tick_interval) = seconds(0);
    SET_ALONE(bad, missed_ticks) = 0;
    test::check_aborts(bad, [](const pause_detector_options& o) { (void)pause_detector(o); });
}

TEST_CASE("options of a heartbeat monitor") {
    using monitor = heartbeat_monitor<std::string>;
    test::option_rows<heartbeat_monitor_options> good, bad;
    SET_ALONE(good, ticks.tick_interval) = seconds(1);
    SET_ALONE(good, ticks.missed_ticks) = 1;
    SET_ALONE(good, max_nodes) = 1;
    test::check_good(good, [](const heartbeat_monitor_options& o) {
        monitor m(phi_accrual<>(), o);
        std::vector<monitor::change> changes;
        m.start(steady_time());
        REQUIRE(m.watch("silent", steady_time()));
        CHECK(m.watch("second", steady_time()) == (o.max_nodes > 1));
        for (int i = 0; i < 100; ++i) m.tick(m.next_deadline().value_or(steady_time()), changes);
        CHECK(m.is_suspected("silent"));
    });

    SET_ALONE(bad, ticks.tick_interval) = seconds(0);
    SET_ALONE(bad, ticks.missed_ticks) = 0;
    test::check_aborts(
        bad, [](const heartbeat_monitor_options& o) { (void)monitor(phi_accrual<>(), o); });
}

TEST_CASE("limits of the wait for a stable view") {
    test::option_rows<stability_limits> good;
    SET_ALONE(good, quiet_for) = seconds(0);
    SET_ALONE(good, quiet_for) = seconds(7);
    SET_ALONE(good, quiet_for) = no_limit;
    SET_ALONE(good, unstable_for) = seconds(0);
    SET_ALONE(good, unstable_for) = test::no_time_limit;
    test::check_good(good, [](const stability_limits& o) {
        stable_after waiting(o);
        waiting.changed(test::written_view("A B | C").view(), steady_time());
        CHECK(waiting.take(steady_time(o.quiet_for)) == split_step::decide);
    });

    test::option_rows<stability_limits> bad;
    SET_ALONE(bad, unstable_for) = seconds(-1);
    test::check_aborts(bad, [](const stability_limits& o) { (void)stable_after(o); });
}
