// SPDX-License-Identifier: BSL-1.0

// What a Raft node says that it waits for, the way out of each wait, and the changes of members that must not leave one.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/sim/disk.hpp>

#include "consensus/operated_cluster.hpp"
#include "support/catch.hpp"
#include "support/operated_hosts.hpp"

namespace coterie::test {

namespace {

using consensus::change_kind;
using consensus::raft_errc;
using std::chrono::milliseconds;
using std::chrono::seconds;
using change_result = call_result<consensus::configuration, raft_errc>;

/// Returns what a node lists once short waits are over, as "b quorum, c quorum".
std::string lasting_waits(operated_cluster& c, const std::string& name) {
    c.world.run_for(seconds(8));
    std::string text;
    for (const peer_wait& wait : c.host_of(name).waits()) {
        CHECK(wait.protocol == "log");
        text += (text.empty() ? "" : ", ") + wait.peer + ' ' + describe(wait.cause);
    }
    return text;
}

change_result change_on(operated_cluster& c, const std::string& caller,
                        const std::vector<consensus::member_change>& changes) {
    return c.result_of<change_result>(
        [&](auto done) { c.on(caller).change_members(changes, seconds(9), done); });
}

/// Makes a lead, so that b and c follow.
void let_a_lead(operated_cluster& c) {
    c.on(c.leader()).transfer_to("a", seconds(5), [](const auto&) {});
    c.world.run_for(seconds(1));
    REQUIRE(c.leader() == "a");
}

/// Starts a node with the disk that a node of this name has in another cluster.
void start_as_foreign(operated_cluster& c, const std::string& name) {
    operated_cluster other({.name = {}, .first_voters = {name, "x", "y"}}, {}, 1);
    c.start(name);
    c.crash(name);
    c.disk_of(name) = other.disk_of(name);
    c.start(name);
}

}  // namespace

TEST_CASE("a node submits again after its first command has timed out") {
    operated_cluster c;
    let_a_lead(c);
    c.stop_writing();
    c.restart("b");
    REQUIRE(c.why_not_ready("b").empty());
    const auto submit = [&](std::uint64_t number, milliseconds timeout) {
        const auto call = [&](auto done) { c.on("b").submit(number, timeout, done); };
        return c.result_of<call_result<bool, raft_errc>>(call).has_value();
    };
    c.world.cut(c.id_of("b"), c.id_of("a"));
    CHECK_FALSE(submit(1'000'000, milliseconds(100)));
    c.world.heal();
    CHECK(submit(1'000'001, milliseconds(100)));
}

TEST_CASE("a node without a quorum names the silent voters, and a leader with one names none") {
    operated_cluster c;
    let_a_lead(c);
    c.crash("c");
    CHECK(lasting_waits(c, "a").empty());
    c.crash("b");
    CHECK(lasting_waits(c, "a") == "b quorum, c quorum");
    c.start("b");
    CHECK(lasting_waits(c, "a").empty());
    CHECK(c.why_not_ready("a").empty());
}

TEST_CASE("a node that is cut off from the leader does not name the follower that runs") {
    operated_cluster c;
    let_a_lead(c);
    c.world.cut(c.id_of("a"), c.id_of("c"));
    CHECK(lasting_waits(c, "c") == "a quorum");
}

TEST_CASE("a follower whose messages do not reach the leader names it") {
    operated_cluster c;
    let_a_lead(c);
    if (GENERATE(false, true)) c.stop_writing();
    CHECK(lasting_waits(c, "c").empty());
    c.world.cut(c.id_of("c"), c.id_of("a"));
    CHECK(lasting_waits(c, "c") == "a leader");
    CHECK_FALSE(c.why_not_ready("c").empty());

    c.on("a").transfer_to("b", seconds(5), [](const auto&) {});
    CHECK(lasting_waits(c, "c").empty());
    CHECK(c.why_not_ready("c").empty());
}

TEST_CASE("a new node that lists the running voters is told that it is no member") {
    operated_cluster c;
    if (GENERATE(false, true)) c.settings["d"].first_voters = {"a", "b", "c", "d"};
    c.start("d");
    CHECK(lasting_waits(c, "d") == "d not_member");
    CHECK(c.log_on("d").status().awaited.empty());
    CHECK(c.why_not_ready("d") == "log: this node is not a member yet, or was removed");
    c.change(change_kind::add_voter, "d");
    CHECK(lasting_waits(c, "d").empty());
    c.change(change_kind::remove, "d");
    CHECK(lasting_waits(c, "d") == "d removed");
}

TEST_CASE("a voter with a lost disk is not added, unless the change removes it too") {
    operated_cluster c;
    let_a_lead(c);
    const std::string caller = GENERATE("a", "b");
    if (GENERATE(false, true)) c.settings["c"].first_voters.clear();
    c.wipe("c");
    SECTION("the leader knows") {
        c.start("c");
        CHECK(lasting_waits(c, "a") == "c lost_disk");
        CHECK(lasting_waits(c, "c") == "c lost_disk");
    }
    SECTION("the node has just started") { c.start("c"); }
    SECTION("the node starts during the call") {
        c.world.after(seconds(2), [&c] { c.start("c"); });
    }
    const change_result added = change_on(c, caller, {{change_kind::add_voter, "c"}});
    REQUIRE_FALSE(added.has_value());
    CHECK(added.error().cause == raft_errc::lost_disk);

    CHECK(change_on(c, caller, {{change_kind::remove, "c"}, {change_kind::add_voter, "c"}}));
    CHECK(lasting_waits(c, "a").empty());
    CHECK(change_on(c, caller, {{change_kind::add_voter, "c"}}));
    c.check_survives({"a", "b", "c"});
}

TEST_CASE("a node that is behind does not take a replaced disk for a lost one") {
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c", "d", "e"}});
    let_a_lead(c);
    c.world.cut(c.id_of("a"), c.id_of("e"));
    c.wipe("c");
    c.start("c");
    c.change({{change_kind::remove, "c"}, {change_kind::add_voter, "c"}});
    CHECK(lasting_waits(c, "e") == "a quorum");
}

TEST_CASE("the last voter with a disk names those that have lost theirs") {
    operated_cluster c;
    let_a_lead(c);
    const bool lists_first_voters = GENERATE(false, true);
    for (const std::string name : {"a", "b"}) c.wipe(name);
    for (const std::string name : {"a", "b"}) {
        if (!lists_first_voters) c.settings[name].first_voters.clear();
        c.start(name);
    }
    CHECK(lasting_waits(c, "c") == "a lost_disk, b lost_disk");
}

TEST_CASE("a voter that is back with its own disk counts again") {
    operated_cluster c;
    let_a_lead(c);
    c.crash("c");
    const sim::disk own = c.disk_of("c");
    c.wipe("c");
    c.start("c");
    CHECK(lasting_waits(c, "a") == "c lost_disk");
    c.crash("c");
    c.disk_of("c") = own;
    c.start("c");
    CHECK(lasting_waits(c, "a").empty());
    // The leader refuses this unless it takes c for a voter that responds.
    c.change(change_kind::remove, "b");
}

TEST_CASE("a node of another cluster is not added") {
    operated_cluster c;
    let_a_lead(c);
    const std::string caller = GENERATE("a", "b");
    const std::string name = GENERATE("c", "d");
    const change_kind kind = GENERATE(change_kind::add_voter, change_kind::add_learner);
    start_as_foreign(c, name);
    const consensus::configuration before = c.log_on("a").members();
    const change_result added = change_on(c, caller, {{kind, name}});
    REQUIRE_FALSE(added.has_value());
    CHECK(added.error().cause == raft_errc::other_cluster);
    CHECK_FALSE(added.error().is_indeterminate);
    CHECK(lasting_waits(c, "a") == (name == "c" ? "c other_cluster" : ""));
    CHECK(c.log_on("a").members() == before);

    c.wipe(name);
    c.settings[name].first_voters.clear();
    c.start(name);
    CHECK(change_on(c, caller, {{change_kind::remove, name}, {kind, name}}));
    CHECK(c.why_not_ready(name).empty());
}

TEST_CASE("a node of another cluster that starts late fails the call that has added it") {
    operated_cluster c;
    operated_cluster other({.name = {}, .first_voters = {"d"}}, {}, 1);
    c.start("d");
    c.crash("d");
    c.disk_of("d") = other.disk_of("d");
    c.world.after(seconds(2), [&c] { c.start("d"); });
    const change_result added = change_on(c, c.follower(), {{change_kind::add_voter, "d"}});
    REQUIRE_FALSE(added.has_value());
    CHECK(added.error().cause == raft_errc::other_cluster);
    CHECK(added.error().is_indeterminate);
    c.change(change_kind::remove, "d");
}

TEST_CASE("a leader that is removed or demoted hands over, and the call succeeds") {
    operated_cluster c;
    let_a_lead(c);
    const std::string caller = GENERATE("a", "b", "c");
    std::vector<consensus::member_change> changes{
        {GENERATE(change_kind::remove, change_kind::add_learner), "a"}};
    if (GENERATE(false, true)) {
        c.start("d");
        changes.push_back({change_kind::add_voter, "d"});
    }
    CHECK(change_on(c, caller, changes));
    // An election timeout is a second, and each node writes 20 times in it.
    const std::size_t before = c.acknowledged.size();
    c.world.run_for(milliseconds(500));
    CHECK(c.acknowledged.size() >= before + 16);
    CHECK(c.log_on("b").leader() != "a");
}

TEST_CASE("a leader stops at once with a follower that hangs") {
    operated_cluster c;
    let_a_lead(c);
    c.world.pause(c.id_of("c"));
    c.world.run_for(GENERATE(milliseconds(0), milliseconds(200), milliseconds(5'000)));
    c.host_of("a").stop(seconds(20));
    c.world.run_for(seconds(1));
    CHECK(c.host_of("a").how_stopped() == stop_result::complete);
}

TEST_CASE("a node that has missed its removal fails its leave with still_member") {
    operated_cluster c;
    let_a_lead(c);
    c.stop_writing();
    c.world.cut(c.id_of("a"), c.id_of("c"));
    c.world.cut(c.id_of("b"), c.id_of("c"));
    c.change(change_kind::remove, "c");
    CHECK(c.host_of("c").how_stopped() == stop_result::not_stopped);
    const bool has_call_in_flight = GENERATE(false, true);
    if (has_call_in_flight) c.on("c").submit(1'000'000, seconds(50), [](const auto&) {});
    CHECK_FALSE(c.result_of<bool>([&](auto done) { c.host_of("c").leave(seconds(5), done); }));
    CHECK(c.host_of("c").how_stopped() ==
          (has_call_in_flight ? stop_result::incomplete : stop_result::still_member));
}

TEST_CASE("a node that relearns is ready as a learner, and votes only after add_voter") {
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c"}},
                       {.raft = {.on_lost_disk = consensus::lost_disk::relearns}});
    for (const std::string name : {"a", "b", "c"}) {
        c.wipe(name);
        c.settings[name].first_voters.clear();
        c.start(name);
        CHECK(c.why_not_ready(name, seconds(30)).empty());
        CHECK(c.log_on(name).members().is_learner(name));
        c.change(change_kind::add_voter, name);
    }
    c.check_survives({"a", "b", "c"});
}

TEST_CASE("a node that refuses a reverted leader names it until the operator has chosen a log") {
    operated_cluster c;
    let_a_lead(c);
    const sim::disk copy_of_a = c.disk_of("a");
    const sim::disk copy_of_b = c.disk_of("b");
    c.wait_for_writes();
    for (const std::string name : {"a", "b", "c"}) c.crash(name);
    c.disk_of("a") = copy_of_a;
    c.disk_of("b") = copy_of_b;
    c.start("a");
    c.start("b");
    c.wait_for_writes(200);
    c.start("c");
    const std::string leader = c.leader();
    const std::string follower = leader == "a" ? "b" : "a";
    CHECK(lasting_waits(c, "c") == leader + " log_reverted");

    SECTION("its disk is replaced") {
        c.wipe("c");
        c.settings["c"].first_voters.clear();
        c.start("c");
        c.change({{change_kind::remove, "c"}, {change_kind::add_voter, "c"}});
    }
    SECTION("the cluster is recovered from it") {
        // From now on c elects that leader again and again, and refuses its entries each time.
        c.crash(follower);
        for (int look = 0; look < 10; ++look) {
            CHECK(lasting_waits(c, "c") == leader + " log_reverted");
            CHECK(c.why_not_ready("c", seconds(1)).ends_with("that this node has committed"));
        }
        c.crash(leader);
        c.on("c").call([](shared_numbers& shared, steady_time now, auto& out) {
            const auto force = [&](auto& log) { return log.force_members({"c"}, now, out); };
            CHECK(shared.with_log(now, out, force).has_value());
        });
    }
    CHECK(lasting_waits(c, "c").empty());
    CHECK(c.why_not_ready("c").empty());
}

// g++ 12 crashes on this if the names come from `using enum`.
TEST_CASE("a generic lambda names the kinds of events") {
    const auto are_removals = [](const auto& first, const auto& second) {
        return first.what == consensus::raft_event::removed &&
               second.what == shared_numbers::event::removed;
    };
    const consensus::raft_event removal{.what = consensus::raft_event::kind::removed};
    CHECK(are_removals(removal, shared_numbers::event(removal)));
}

}  // namespace coterie::test
