// SPDX-License-Identifier: BSL-1.0

// The recipes of docs/leader_follower.md, step by step and under writes. A node always restarts with the member list of
// its first start.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/sim/disk.hpp>

#include "support/catch.hpp"
#include "support/operated_hosts.hpp"
#include "support/seed.hpp"

namespace coterie::test {

namespace {

using replication::leader_follower;
using replication::leader_follower_event;
using replication::shipping_mode;

class operated_log final : public operated_hosts<leader_follower> {
public:
    /// Starts the members. The first one leads epoch 1.
    operated_log(shipping_mode mode, const node_names& members, std::uint64_t offset = 0)
        : operated_hosts(seed() + offset), leader(members.front()), mode_(mode) {
        for (const std::string& name : members) {
            settings[name] = {.name = name, .members = members};
            start(name);
        }
        lead(leader);
        wait_for_writes();
    }

    void follow(const std::string& name) {
        events_[name].clear();
        REQUIRE(on(name).call([&](auto& log, steady_time now, auto& out) {
            return log.follow(epoch, "", now, out).has_value();
        }));
    }
    void lead(const std::string& name) {
        leader = name;
        REQUIRE(on(name).call([&](auto& log, steady_time now, auto& out) {
            return log.lead(epoch, now, out).has_value();
        }));
    }
    void admit(const std::string& name) {
        events_[leader].clear();
        REQUIRE(on(leader).call([&](auto& log, steady_time now, auto& out) {
            return log.admit(name, now, out).has_value();
        }));
    }
    void drop(const std::string& name) {
        REQUIRE(on(leader).call([&](auto& log, steady_time now, auto& out) {
            return log.drop(name, now, out).has_value();
        }));
    }
    /// Waits for an event on a node, which names `about`.
    void wait_for(const std::string& name, leader_follower_event::kind what,
                  const std::string& about = {}) {
        CAPTURE(name, what, about);
        const auto matches = [&](const auto& e) { return e.what == what && e.node == about; };
        wait_until([&] { return std::ranges::any_of(events_[name], matches); });
    }

    /// Steps 1 and 2 of "Failover". Returns: the member with the greatest position.
    std::string choose_among(const node_names& asked) {
        ++epoch;
        for (const std::string& name : asked) follow(name);
        for (const std::string& name : asked) wait_for(name, leader_follower_event::joined);
        return std::ranges::max(
            asked, {}, [&](const std::string& name) { return on(name).protocol().position(); });
    }
    /// Fails over to the n - k members at the end of the list, after the leader has crashed.
    void fail_over(node_names members) {
        const std::string failed = leader;
        crash(failed);
        std::erase(members, failed);
        const bool is_synchronous = mode_ == shipping_mode::synchronous;
        lead(choose_among(is_synchronous ? node_names{members.back()} : members));
        if (is_synchronous) drop(failed);
        wait_for_writes();
        start(failed);
        if (!is_synchronous) return;
        admit(failed);
        wait_for(leader, leader_follower_event::in_sync, failed);
    }
    /// Restarts all members, and fails over twice. Then each must have all acknowledged writes.
    void check_survives(const node_names& members) {
        wait_for_writes();
        for (const std::string& name : members) restart(name);
        lead(choose_among(members));
        wait_for_writes();
        fail_over(members);
        fail_over(members);
        stop_writing();
        for (const std::string& name : members) {
            CAPTURE(name);
            CHECK(lost_in(states[name]) == 0);
        }
    }

    std::map<std::string, replication::leader_follower_identity> settings;
    std::map<std::string, written_numbers> states;
    std::string leader;
    std::uint64_t epoch = 1;
    std::size_t command_bytes = sizeof(std::uint64_t);

private:
    void run_node(host& node) override {
        states[node.name()].clear();
        events_[node.name()].clear();
        auto& log =
            *node.add("log", leader_follower(settings.at(node.name()), {.mode = mode_})).value();
        log.on_event([this, &log, name = node.name()](const leader_follower_event& e) {
            events_[name].push_back(e);
            log.call([&](leader_follower& replica, steady_time now, auto& out) {
                handle(e, states[name], replica, now, out);
            });
        });
    }
    // These are the tables of "Appending and applying" and "Snapshots".
    static void handle(const leader_follower_event& e, written_numbers& state,
                       leader_follower& replica, steady_time now, leader_follower::output& out) {
        if (e.what == leader_follower_event::committed) {
            replica.apply([&](std::uint64_t, std::span<const std::byte> command) {
                state.insert(reader(command).fixed<std::uint64_t>());
            });
        } else if (e.what == leader_follower_event::snapshot_due) {
            replica.save_snapshot(encode(state), out);
        } else if (e.what == leader_follower_event::snapshot_wanted) {
            CHECK(replica.send_snapshot(encode(state), now, out).has_value());
        } else if (e.what == leader_follower_event::snapshot_ready) {
            replica.install_snapshot(out, [&](std::span<const std::byte> bytes) {
                state = decode<written_numbers>(bytes).value();
                return true;
            });
        }
    }
    void write(const std::string& name, std::uint64_t number) override {
        if (!on(name).protocol().is_leader()) return;
        std::vector<std::byte> command;
        writer(command).fixed(number);
        command.resize(command_bytes);
        on(name).append(std::move(command), std::chrono::seconds(10), [this, number](auto index) {
            if (index.has_value()) acknowledged.insert(number);
        });
    }

    shipping_mode mode_;
    std::map<std::string, std::vector<leader_follower_event>> events_;
};

shipping_mode each_safe_mode() {
    return GENERATE(shipping_mode::semi_synchronous, shipping_mode::synchronous);
}

}  // namespace

TEST_CASE("Failover") {
    const shipping_mode mode = each_safe_mode();
    CAPTURE(describe(mode));
    const node_names members{"a", "b", "c", "d", "e"};
    operated_log c(mode, members);
    // The old leader keeps running, and for a while it still reaches one follower.
    c.world.partition({{c.id_of("a"), c.id_of("e")}, {c.id_of("b"), c.id_of("c"), c.id_of("d")}});
    c.world.run_for(std::chrono::seconds(1));

    const bool is_synchronous = mode == shipping_mode::synchronous;
    c.lead(c.choose_among(is_synchronous ? node_names{"b"} : node_names{"b", "c", "d", "e"}));

    c.world.run_for(std::chrono::seconds(1));
    c.world.heal();
    c.wait_for("a", leader_follower_event::fenced);
    c.check_survives(members);
}

TEST_CASE("Snapshots", "[slow]") {
    operated_log c(shipping_mode::semi_synchronous, {"a", "b", "c"});
    c.crash("c");
    for (const char* name : {"a", "b"})
        c.world.at(c.id_of(name)).disk().set_profile({.capacity = 50'000'000});
    c.command_bytes = std::size_t{1} << 20;
    c.wait_for("a", leader_follower_event::snapshot_due);
    c.command_bytes = sizeof(std::uint64_t);
    c.wait_for("b", leader_follower_event::snapshot_due);
    c.wait_for_writes();

    c.start("c");
    c.wait_for("a", leader_follower_event::snapshot_wanted);
    c.wait_for("c", leader_follower_event::snapshot_ready);
    c.restart("b");
    c.wait_for("b", leader_follower_event::snapshot_ready);
    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Membership changes: Add a node") {
    const shipping_mode mode = each_safe_mode();
    const bool is_interrupted = GENERATE(false, true);
    CAPTURE(describe(mode), is_interrupted);
    operated_log c(mode, {"a", "b"});

    c.settings["c"] = {.name = "c"};
    c.start("c");
    c.admit("c");
    if (is_interrupted) {
        c.restart("a");
        c.lead(c.choose_among({"b", "a"}));
        c.admit("c");
    }
    c.wait_for(c.leader, leader_follower_event::in_sync, "c");

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Membership changes: Remove a member") {
    const shipping_mode mode = each_safe_mode();
    const std::string removed = GENERATE("a", "d");
    CAPTURE(describe(mode), removed);
    node_names members{"a", "b", "c", "d"};
    operated_log c(mode, members);

    std::erase(members, removed);
    const std::string successor = c.choose_among(members);
    c.on(successor).call([&](auto& log, steady_time, auto&) { log.set_members(members); });
    c.lead(successor);
    c.wait_for(successor, leader_follower_event::acknowledged);
    c.crash(removed);
    // A semi-synchronous cluster must not depend on the last step.
    if (mode == shipping_mode::synchronous)
        for (const std::string& name : members) c.settings[name].members = members;

    c.check_survives(members);
    CHECK(c.on(c.leader).protocol().members() == members);
}

TEST_CASE("Membership changes: Continue without a failed node") {
    operated_log c(shipping_mode::synchronous, {"a", "b", "c"});
    c.crash("c");
    c.world.run_for(std::chrono::seconds(1));

    c.drop("c");
    c.wait_for_writes();
    c.lead(c.choose_among({"b"}));
    c.drop("c");
    c.wait_for_writes();
    c.start("c");
    c.admit("c");
    c.wait_for("b", leader_follower_event::in_sync, "c");

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Lost and restored disks") {
    const shipping_mode mode = each_safe_mode();
    const std::string lost = GENERATE("a", "c");
    const bool is_restored = GENERATE(false, true);
    CAPTURE(describe(mode), lost, is_restored);
    node_names others{"a", "b", "c"};
    operated_log c(mode, others);
    const sim::disk copy = c.disk_of(lost);
    c.wait_for_writes();
    c.wipe(lost);
    if (is_restored) c.disk_of(lost) = copy;

    std::erase(others, lost);
    if (lost == c.leader) c.lead(c.choose_among(others));
    c.start(lost);
    c.follow(lost);
    c.admit(lost);
    c.wait_for(c.leader, leader_follower_event::in_sync, lost);

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Cluster identity") {
    const shipping_mode mode = each_safe_mode();
    const bool has_other_disk = GENERATE(false, true);
    CAPTURE(describe(mode), has_other_disk);
    operated_log c(mode, {"a", "b", "c"});
    c.crash("c");
    if (has_other_disk)
        c.disk_of("c") = operated_log(mode, {"a", "b", "c"}, 1).disk_of("c");
    else
        c.settings["c"].cluster = 8;
    c.start("c");
    const replication::log_position before = c.on("c").protocol().position();
    c.wait_for("a", leader_follower_event::other_cluster, "c");
    c.wait_for("c", leader_follower_event::other_cluster, "a");
    CHECK(c.on("c").protocol().position() == before);

    if (has_other_disk) {
        c.wipe("c");
        c.start("c");
        c.follow("c");
        c.admit("c");
        c.wait_for("a", leader_follower_event::in_sync, "c");
    } else {
        c.settings["c"].cluster = 0;
        c.restart("c");
    }

    c.check_survives({"a", "b", "c"});
}

}  // namespace coterie::test
