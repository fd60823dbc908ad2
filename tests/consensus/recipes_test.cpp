// SPDX-License-Identifier: BSL-1.0

// The recipes of docs/raft-operations.md, step by step and under writes.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/leader_calls.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/disk.hpp>

#include "consensus/operated_cluster.hpp"
#include "support/catch.hpp"
#include "support/operated_hosts.hpp"
#include "support/seed.hpp"

namespace coterie::test {

namespace {

using consensus::change_kind;
using consensus::replicated_event_kind;

/// Calls `f(log, now, out)` as the page says, and returns whether it succeeds.
template <class F>
bool succeeds_on_log(operated_cluster& c, const std::string& name, F f) {
    return c.on(name).call([&](shared_numbers& replica, steady_time now, auto& out) {
        return replica.with_log(now, out, [&](auto& log) { return f(log, now, out).has_value(); });
    });
}

void update_first_voters(operated_cluster& c, const node_names& voters) {
    for (const std::string& name : voters) c.settings[name].first_voters = voters;
}

/// The steps 4 and 5 of "Disaster recovery".
void rebuild_from(operated_cluster& c, const std::string& survivor, const node_names& voters) {
    REQUIRE(succeeds_on_log(c, survivor, [&](auto& log, steady_time now, auto& out) {
        return log.force_members({survivor}, now, out);
    }));
    node_names others = voters;
    std::erase(others, survivor);
    for (const std::string& name : others) c.wipe(name);
    for (const std::string& name : others) {
        c.settings[name].first_voters.clear();
        c.start(name);
    }
    for (const std::string& name : others) c.change(change_kind::add_learner, name);
    for (const std::string& name : others) c.change(change_kind::add_voter, name);
}

/// The application of "Using the log without a state machine".
class operated_raft final : public operated_hosts<consensus::raft<std::uint64_t>> {
public:
    using log_type = consensus::raft<std::uint64_t>;

    operated_raft() : operated_hosts(seed()) {
        for (const char* name : {"a", "b", "c"}) start(name);
    }

    void save_snapshots() {
        for (const std::string& name : running())
            on(name).call([&](log_type& log, steady_time now, auto& out) {
                log.save_snapshot(encode(states[name]), now, out);
            });
    }

    std::map<std::string, written_numbers> states;
    std::uint64_t proposals_per_write = 1;

private:
    void run_node(host& node) override {
        states[node.name()].clear();
        auto& hosted_log =
            *node.add("log", log_type({.name = node.name(), .first_voters = {"a", "b", "c"}}))
                 .value();
        hosted_log.on_event(
            [this, &hosted_log, name = node.name()](const consensus::raft_event& e) {
                hosted_log.call([&](log_type& log, steady_time now, auto& out) {
                    handle(e, states[name], log, now, out);
                });
            });
    }
    void handle(const consensus::raft_event& e, written_numbers& state, log_type& log,
                steady_time now, log_type::output& out) {
        if (e.what == consensus::raft_event::committed) {
            log.apply(now, out, [&](std::uint64_t, std::uint64_t number) {
                state.insert(number);
                acknowledged.insert(number);
            });
        } else if (e.what == consensus::raft_event::snapshot_wanted) {
            CHECK(log.send_snapshot(encode(state), now, out).has_value());
        } else if (e.what == consensus::raft_event::snapshot_ready) {
            state = decode<written_numbers>(log.arrived_state()).value();
            log.install_snapshot(now, out);
        }
    }
    void write(const std::string& name, std::uint64_t number) override {
        if (on(name).protocol().leader() != name) return;
        on(name).call([&](log_type& log, steady_time now, auto& out) {
            for (std::uint64_t i = 0; i < proposals_per_write; ++i)
                CHECK(log.propose((number << 32) + i, now, out).has_value());
        });
    }
};

}  // namespace

TEST_CASE("Add or remove a voter: add") {
    operated_cluster c;

    c.start("d");
    c.change(change_kind::add_voter, "d");
    CHECK(c.log_on(c.leader()).members().counts("d"));
    update_first_voters(c, {"a", "b", "c", "d"});

    c.check_survives({"a", "b", "c", "d"});
}

TEST_CASE("Add or remove a voter: remove") {
    node_names voters{"a", "b", "c", "d"};
    operated_cluster c({.name = {}, .first_voters = voters});
    const std::string removed = GENERATE(false, true) ? c.leader() : c.follower();

    c.change(change_kind::remove, removed);
    c.crash(removed);
    CHECK_FALSE(c.log_on(c.leader()).members().contains(removed));
    std::erase(voters, removed);
    update_first_voters(c, voters);

    c.check_survives(voters);
}

TEST_CASE("Add or remove a voter: remove a name that was mistyped") {
    operated_cluster c;
    const auto added =
        c.result_of<call_result<consensus::configuration, consensus::raft_errc>>([&](auto done) {
            c.on(c.leader())
                .change_member(change_kind::add_voter, "typo", std::chrono::seconds(3), done);
        });
    REQUIRE_FALSE(added.has_value());
    REQUIRE(c.log_on(c.leader()).members().contains("typo"));

    c.change(change_kind::remove, "typo");

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Add or remove a voter: grow from a node that lists only itself") {
    operated_cluster c({.name = {}, .first_voters = {"a"}});

    for (const char* name : {"b", "c"}) {
        c.start(name);
        c.change(change_kind::add_voter, name);
    }
    c.settings["a"].first_voters.clear();

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Joint consensus") {
    const bool is_left_by_hand = GENERATE(false, true);
    CAPTURE(is_left_by_hand);
    operated_cluster c;
    const std::vector<consensus::member_change> changes{{change_kind::add_voter, "d"},
                                                        {change_kind::add_voter, "e"},
                                                        {change_kind::remove, "a"},
                                                        {change_kind::remove, "b"}};
    c.start("d");
    c.start("e");

    if (is_left_by_hand) {
        const std::string leader = c.leader();
        REQUIRE(succeeds_on_log(c, leader, [&](auto& log, steady_time now, auto& out) {
            return log.change_members(changes, consensus::change_path::joint_until_left, now, out);
        }));
        const auto counts = [&](const char* name) {
            return c.log_on(leader).members().counts(name);
        };
        c.wait_until([&] { return counts("d") && counts("e"); });
        c.wait_for_writes();
        REQUIRE(c.log_on(leader).members().is_joint());
        REQUIRE(succeeds_on_log(c, leader, [](auto& log, steady_time now, auto& out) {
            return log.leave_joint(now, out);
        }));
        c.wait_until([&] { return !c.log_on(leader).members().is_joint(); });
    } else {
        c.change(changes);
    }
    c.crash("a");
    c.crash("b");

    c.check_survives({"c", "d", "e"});
}

TEST_CASE("Joint consensus: replace a change whose new voters never respond") {
    operated_cluster c;
    const std::vector<consensus::member_change> mistyped{
        {change_kind::add_voter, "x"}, {change_kind::add_voter, "y"}, {change_kind::remove, "a"}};
    const auto changed =
        c.result_of<call_result<consensus::configuration, consensus::raft_errc>>([&](auto done) {
            c.on(c.leader()).change_members(mistyped, std::chrono::seconds(3), done);
        });
    REQUIRE_FALSE(changed.has_value());
    c.wait_for_writes();

    c.change({{change_kind::remove, "x"}, {change_kind::remove, "y"}});

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Leadership transfer") {
    node_names voters{"a", "b", "c", "d"};
    operated_cluster c({.name = {}, .first_voters = voters});
    const std::string leader = c.leader();
    const std::string successor = c.follower();

    const auto transferred = c.result_of<call_result<void, consensus::raft_errc>>(
        [&](auto done) { c.on(leader).transfer_to(successor, operated_cluster::timeout, done); });
    REQUIRE(transferred.has_value());
    CHECK(c.leader() == successor);
    c.change(change_kind::remove, leader);
    c.crash(leader);

    std::erase(voters, leader);
    c.check_survives(voters);
}

TEST_CASE("Flexible quorums") {
    const node_names voters{"a", "b", "c", "d"};
    const std::string rule = "choose(2, a, b, c, d)";
    REQUIRE(consensus::configuration{.voters = voters, .commit_rule = rule}.validate().has_value());
    operated_cluster c({.name = {}, .first_voters = voters, .commit_rule = rule});

    SECTION("two disks commit") {
        node_names down = voters;
        std::erase(down, c.leader());
        down.pop_back();
        for (const std::string& name : down) c.crash(name);
        c.wait_for_writes(100);
        for (const std::string& name : down) c.start(name);
    }
    SECTION("removing a voter retires only its disk") {
        const std::string lost = c.follower();
        c.wipe(lost);
        if (GENERATE(false, true)) {
            c.start(lost);
            c.wait_for(c.leader(), replicated_event_kind::disk_lost, lost);
        } else {
            c.wait_for_writes(200);
        }
        c.change(change_kind::remove, lost);
        if (!c.is_running(lost)) c.start(lost);
        c.wait_until([&] { return c.log_on(c.leader()).members().counts(lost); });
    }

    c.check_survives(voters);
}

TEST_CASE("the removal of a disk completes although its voter counts again before the next poll") {
    operated_cluster c(
        {.name = {}, .first_voters = {"a", "b", "c", "d"}, .commit_rule = "choose(2, a, b, c, d)"});
    const std::string leader = c.leader();
    const std::string lost = c.follower();
    c.wipe(lost);
    c.start(lost);
    c.wait_for(leader, replicated_event_kind::disk_lost, lost);
    consensus::detail::change_call removal({{change_kind::remove, lost}});
    const auto poll = [&] {
        return c.on(leader).call([&](shared_numbers& replica, steady_time now, auto& out) {
            return removal.poll(replica, now, out);
        });
    };
    REQUIRE_FALSE(poll().has_value());
    c.wait_until([&] { return !c.log_on(leader).members().counts(lost); });
    c.wait_until([&] { return c.log_on(leader).members().counts(lost); });
    const auto result = poll();
    CHECK((result.has_value() && result->has_value()));
}

TEST_CASE("Lost and restored disks: an empty disk") {
    const bool is_one_change = GENERATE(false, true);
    const bool was_leader = GENERATE(false, true);
    CAPTURE(is_one_change, was_leader);
    operated_cluster c;
    const std::string lost = was_leader ? c.leader() : c.follower();
    c.wipe(lost);
    c.start(lost);
    c.wait_for(c.leader(), replicated_event_kind::disk_lost, lost);

    if (is_one_change) {
        c.change({{change_kind::remove, lost}, {change_kind::add_voter, lost}});
    } else {
        c.change(change_kind::remove, lost);
        c.change(change_kind::add_voter, lost);
    }

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Lost and restored disks: another cluster's data") {
    operated_cluster c;
    const std::string leader = c.leader();
    const std::string wrong = c.follower();
    c.crash(wrong);
    c.disk_of(wrong) =
        operated_cluster({.name = {}, .first_voters = {"a", "b", "c"}}, {}, 1).disk_of(wrong);
    c.start(wrong);
    c.wait_for(leader, replicated_event_kind::other_cluster, wrong);
    c.wait_for(wrong, replicated_event_kind::other_cluster, leader);

    c.wipe(wrong);
    c.settings[wrong].first_voters.clear();
    c.start(wrong);
    c.change({{change_kind::remove, wrong}, {change_kind::add_voter, wrong}});

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Lost and restored disks: an older copy of its disk") {
    operated_cluster c;
    const std::string restored = c.follower();
    const sim::disk copy = c.disk_of(restored);
    c.wait_for_writes();
    c.crash(restored);
    c.disk_of(restored) = copy;
    c.start(restored);

    c.wait_for(c.leader(), replicated_event_kind::log_reverted, restored);

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Lost and restored disks: entries that a restored majority lacks") {
    const bool keeps_data = GENERATE(false, true);
    CAPTURE(keeps_data);
    operated_cluster c;
    c.stop_writing();
    const written_numbers in_copies = c.acknowledged;
    const std::map<std::string, sim::disk> copies{{"a", c.disk_of("a")}, {"b", c.disk_of("b")}};
    c.is_writing = true;
    c.wait_for_writes();
    c.stop_writing();
    c.world.partition({{c.id_of("a"), c.id_of("b")}, {c.id_of("c")}});
    for (const auto& [name, copy] : copies) c.crash(name);
    c.world.run_for(std::chrono::seconds(3));
    for (const auto& [name, copy] : copies) {
        c.disk_of(name) = copy;
        c.start(name);
    }
    const std::string leader = c.leader();
    c.world.heal();
    c.wait_for("c", replicated_event_kind::log_reverted, leader);

    if (keeps_data) {
        rebuild_from(c, "c", {"a", "b", "c"});
    } else {
        c.acknowledged = in_copies;  // This remedy gives up the later writes.
        c.wipe("c");
        c.start("c");
        c.change({{change_kind::remove, "c"}, {change_kind::add_voter, "c"}});
    }

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Lost and restored disks: copies of all nodes as a second cluster") {
    operated_cluster original;
    original.stop_writing();
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c"}}, {}, 1);
    // The client of the second cluster must not repeat a number.
    c.world.run_for(original.world.now() - c.world.now());
    for (const char* name : {"a", "b", "c"}) c.crash(name);
    c.acknowledged = original.acknowledged;

    for (const char* name : {"a", "b", "c"}) {
        c.disk_of(name) = original.disk_of(name);
        c.settings[name].cluster = 2;
        c.start(name);
    }

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Lost and restored disks: relearns") {
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c"}},
                       {.raft = {.on_lost_disk = consensus::lost_disk::relearns}});
    const std::string lost = c.follower();
    c.wipe(lost);
    c.start(lost);
    c.wait_until([&] { return c.log_on(c.leader()).members().is_learner(lost); });

    c.change(change_kind::add_voter, lost);

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Disaster recovery") {
    const node_names voters{"a", "b", "c", "d", "e"};
    operated_cluster c({.name = {}, .first_voters = voters});
    // One survivor lags. The other one has all acknowledged writes, so the right choice loses none.
    const std::string lagging = c.follower();
    c.crash(lagging);
    c.wait_for_writes();
    c.stop_writing();
    const node_names survivors{lagging, GENERATE(false, true) ? c.leader() : c.follower()};

    for (const std::string& name : voters)
        if (std::ranges::count(survivors, name) == 0) c.wipe(name);
    c.start(lagging);
    c.world.run_for(std::chrono::seconds(3));
    const std::string chosen = std::ranges::max(survivors, {}, [&](const std::string& name) {
        const std::uint64_t last = c.on(name).protocol().status().raft.last;
        return std::pair(c.log_on(name).term_of(last), last);
    });
    rebuild_from(c, chosen, voters);

    c.check_survives(voters);
}

TEST_CASE("Using the log without a state machine") {
    operated_raft c;
    c.wait_for_writes();
    c.crash("c");
    // The stream to c breaks, and the others discard entries that c lacks. So c needs a snapshot.
    c.world.run_for(std::chrono::seconds(5));
    c.proposals_per_write = 500;
    c.wait_for_writes(2 * consensus::raft_options().kept_entries);
    c.proposals_per_write = 1;
    c.save_snapshots();
    c.start("c");
    c.wait_until([&] { return c.on("c").protocol().status().snapshots_installed == 1; });

    for (const std::string& name : c.running()) c.restart(name);
    c.wait_for_writes();
    const std::string failed = c.on("a").protocol().leader();
    c.crash(failed);
    c.wait_for_writes();
    c.start(failed);
    c.stop_writing();
    for (const auto& [name, state] : c.states) CHECK(c.lost_in(state) == 0);
}

}  // namespace coterie::test
