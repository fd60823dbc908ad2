// SPDX-License-Identifier: BSL-1.0

// The preferred leader of docs/raft-operations.md.

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include <coterie/consensus/configuration.hpp>

#include "consensus/operated_cluster.hpp"
#include "support/catch.hpp"

namespace coterie::test::priorities {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

std::string prefer_a_follower(operated_cluster& c) {
    std::string name = c.follower();
    c.priorities[name] = 1;
    c.restart(name);
    return name;
}

/// Returns how often any leader has begun a transfer within a time. `step` runs after each event.
int count_transfers(operated_cluster& c, seconds time, const auto& step) {
    int transfers = 0;
    bool was_transferring = false;
    const auto watch = [&] {
        bool is_transferring = false;
        for (const std::string& name : c.running())
            is_transferring |= !c.log_on(name).successor().empty();
        if (is_transferring && !was_transferring) ++transfers;
        was_transferring = is_transferring;
        step();
        return false;
    };
    CHECK(!c.world.run_until(watch, time));
    return transfers;
}

int count_transfers(operated_cluster& c, seconds time) {
    return count_transfers(c, time, [] {});
}

}  // namespace

TEST_CASE("the leadership moves once, to the highest priority") {
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c", "d", "e"}});
    const std::string first = c.leader();
    std::string best;
    std::uint32_t priority = 0;
    for (const std::string& name : c.running()) {
        if (name == first) continue;
        c.priorities[name] = ++priority;
        c.restart(name);
        c.world.run_for(milliseconds(300));
        best = name;
    }
    CHECK(count_transfers(c, seconds(70)) == 1);
    CHECK(c.leader() == best);

    // Its term has lasted, so its probation after a crash is the shortest one again.
    c.crash(best);
    c.world.run_for(seconds(10));
    CHECK(c.priorities[c.leader()] == 3);
    c.start(best);
    CHECK(count_transfers(c, seconds(5)) == 1);
    CHECK(c.leader() == best);
}

TEST_CASE("an equal priority or a learner moves no leadership") {
    operated_cluster c;
    c.priorities = {{"a", 1}, {"b", 1}, {"c", 1}, {"d", 2}};
    for (const char* name : {"a", "b", "c"}) c.restart(name);
    c.start("d");
    c.change(consensus::change_kind::add_learner, "d");
    CHECK(count_transfers(c, seconds(20)) == 0);
}

TEST_CASE("the leadership does not move to a node that lags") {
    operated_cluster c;
    const std::string preferred = prefer_a_follower(c);
    c.disk_of(preferred).set_profile({.capacity = 0});
    CHECK(count_transfers(c, seconds(20)) == 0);
    c.disk_of(preferred).set_profile({});
    CHECK(count_transfers(c, seconds(20)) == 1);
    CHECK(c.leader() == preferred);
}

TEST_CASE("the leadership does not move while too few voters could elect") {
    operated_cluster c(
        {.name = {}, .first_voters = {"a", "b", "c", "d"}, .commit_rule = "choose(2, a, b, c, d)"});
    c.crash(c.follower());
    c.crash(c.follower());
    prefer_a_follower(c);
    CHECK(count_transfers(c, seconds(10)) == 0);
    c.wait_for_writes();
}

TEST_CASE("a node that crashes whenever it leads is preferred less and less") {
    operated_cluster c;
    c.is_writing = false;
    const std::string preferred = prefer_a_follower(c);
    std::set<std::uint64_t> terms;
    const auto crash_soon = [&] {
        const auto& log = c.log_on(preferred);
        if (log.leader() == preferred && terms.insert(log.term()).second)
            c.world.after(seconds(1), [&] { c.restart(preferred); });
    };
    // Probations of 3, 6, 12, 24, 48 and 96 s fit into this time. Without the doubling there would be about 50.
    const int transfers = count_transfers(c, seconds(300), crash_soon);
    CHECK(transfers >= 2);
    CHECK(transfers <= 6);
}

TEST_CASE("a group hibernates once its preferred node leads") {
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c"}},
                       {.raft = {.hibernate_after = seconds(1)}});
    c.stop_writing();
    const std::string preferred = prefer_a_follower(c);
    c.world.run_for(seconds(15));
    CHECK(c.leader() == preferred);
    CHECK(c.log_on(preferred).is_hibernating());
}

}  // namespace coterie::test::priorities
