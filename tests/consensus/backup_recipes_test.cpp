// SPDX-License-Identifier: BSL-1.0

// The backups of docs/raft-operations.md, step by step and under writes. backup_test.cpp and verify_test.cpp have those that
// differ for a state on disk.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <iterator>
#include <span>
#include <string>

#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/consensus/verify.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/sim/disk.hpp>

#include "consensus/operated_cluster.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/operated_hosts.hpp"

namespace coterie::test {

namespace {

constexpr const char* backup_path = "backups/numbers";

/// Writes a backup of a node to a file, as the program of the page does.
void back_up_to(sim::disk& files, operated_cluster& c, const std::string& name) {
    using part_result = hosted<shared_numbers>::backup_result;
    consensus::backup_file file(files, backup_path, 1);
    auto part = c.result_of<part_result>([&](auto done) { c.on(name).backup(done); });
    for (;;) {
        REQUIRE(part.has_value());
        REQUIRE(file.write(part->bytes).has_value());
        if (part->is_last) break;
        part = c.result_of<part_result>(
            [&](auto done) { c.on(name).continue_backup(part->number, done); });
    }
    REQUIRE(file.commit().has_value());
}

/// Prepares a first voter on an empty disk. The node stays down.
void restore_voter(sim::disk& files, operated_cluster& c, const std::string& name,
                   const node_names& first_voters) {
    c.settings[name] = {.name = name, .first_voters = first_voters};
    number_set machine;
    const auto restored =
        consensus::restore_backup(consensus::read_backup_file(files, backup_path), c.settings[name],
                                  machine, c.disk_of(name), "records/log");
    REQUIRE(restored.has_value());
}

/// Gives an empty disk a log that 0.3.0 has restored, as tests/compat/writers/restored.cpp describes.
void copy_released_log(const std::string& folder, sim::disk& to) {
    const auto from = project_data_dir() / "releases/2a987345/restored" / folder;
    for (const auto& file : std::filesystem::directory_iterator(from)) {
        std::ifstream in(file.path(), std::ios::binary);
        const std::string bytes(std::istreambuf_iterator<char>(in), {});
        const std::string path = "records/log/" + file.path().filename().string();
        REQUIRE(to.append(path, std::as_bytes(std::span(bytes))).has_value());
        REQUIRE(to.sync(path).has_value());
    }
    REQUIRE(to.sync_directory("records/log").has_value());
}

/// Checks that a node elects nobody, and names the voter that it waits for.
void check_awaits(operated_cluster& c, const std::string& name, const std::string& late) {
    c.world.run_for(std::chrono::seconds(10));
    CHECK(c.log_on(name).leader().empty());
    c.wait_until([&] { return c.log_on(name).status().awaited == node_names{late}; });
    CHECK(c.host_of(name).status_text().find("awaited=" + late) != std::string::npos);
    CHECK(c.why_not_ready(name, {}) == "log: the first voter " + late + " has not responded");
}

consensus::verification compare_replicas(operated_cluster& c) {
    return c
        .result_of<hosted<shared_numbers>::verify_result>(
            [&](auto done) { c.on(c.follower()).verify_replicas(done); })
        .value();
}

}  // namespace

TEST_CASE("Making a backup") {
    operated_cluster c;
    const std::string member = GENERATE(false, true) ? c.leader() : c.follower();
    const std::uint64_t committed = c.log_on(c.leader()).committed();
    sim::disk files(c.world.random("backups"));

    back_up_to(files, c, member);
    files.crash();
    const auto summary =
        consensus::check_backup<number_set>(consensus::read_backup_file(files, backup_path));
    REQUIRE(summary.has_value());
    CHECK(summary->index >= committed);

    c.check_survives({"a", "b", "c"});
}

TEST_CASE("Restoring") {
    const node_names voters{"a", "b", "c"};
    operated_cluster c;
    const std::uint64_t old_id = c.log_on("a").cluster_id();
    const written_numbers before_backup = c.acknowledged;
    sim::disk files(c.world.random("backups"));
    back_up_to(files, c, c.follower());
    c.wait_for_writes();
    for (const std::string& name : voters) c.wipe(name);
    c.acknowledged = before_backup;

    SECTION("all first voters") {
        for (const std::string& name : voters) restore_voter(files, c, name, voters);
        for (const std::string& name : voters) c.start(name);
    }
    SECTION("one node, which adds the others") {
        restore_voter(files, c, "a", {"a"});
        c.start("a");
        for (const char* name : {"b", "c"}) {
            c.settings[name].first_voters.clear();
            c.start(name);
            c.change(consensus::change_kind::add_voter, name);
        }
        c.settings["a"].first_voters.clear();
    }

    c.check_survives(voters);
    CHECK(c.log_on("a").cluster_id() != old_id);
}

TEST_CASE("A first voter is late") {
    const std::string origin = GENERATE("new", "restored", "unstarted", "served");
    CAPTURE(origin);
    const node_names voters{"a", "b", "c"};
    operated_cluster c;
    sim::disk files(c.world.random("backups"));
    c.stop_writing();
    back_up_to(files, c, "a");
    for (const std::string& name : voters) c.wipe(name);
    if (origin == "new") {
        c.acknowledged.clear();
    } else if (origin == "restored") {
        for (const std::string& name : voters) restore_voter(files, c, name, voters);
    } else {
        copy_released_log(origin + "/a", c.disk_of("a"));
        copy_released_log(origin + "/b", c.disk_of("b"));
        copy_released_log("unstarted/c", c.disk_of("c"));
        c.acknowledged = origin == "served" ? written_numbers{1, 2} : written_numbers{1};
    }
    c.is_writing = true;
    c.start("a");
    c.start("b");
    check_awaits(c, "a", "c");

    SECTION("it comes") { c.start("c"); }
    SECTION("it comes, and finds only a voter that has lost its disk") {
        c.crash("a");
        c.wipe("b");
        c.settings["b"].first_voters.clear();
        c.start("b");
        c.start("c");
        check_awaits(c, "c", "a");
        c.start("a");
    }
    SECTION("it comes with an empty disk, and another disk is lost too") {
        for (const char* name : {"b", "c"}) {
            c.wipe(name);
            c.start(name);
        }
    }
    SECTION("the operator goes on without it, and adds it later") {
        c.on("a").call([](shared_numbers& replica, auto now, auto& out) {
            replica.with_log(now, out, [&](auto& log) {
                CHECK(log.force_members({"a", "b"}, now, out).has_value());
            });
        });
        c.wait_for_writes();
        CHECK(c.log_on("a").members().counts("b"));
        c.wipe("c");
        c.settings["c"].first_voters.clear();
        c.start("c");
        c.change(consensus::change_kind::add_voter, "c");
    }

    c.check_survives(voters);
    CHECK(c.log_on("a").status().awaited.empty());
}

TEST_CASE("Comparing replicas") {
    operated_cluster c;
    CHECK(compare_replicas(c).is_equal());
    // This stands for a fault of the node's memory, or an `apply` that is not deterministic.
    const std::string faulty = GENERATE(false, true) ? c.leader() : c.follower();
    const auto& numbers = c.on(faulty).protocol().machine().numbers;
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): no call changes only one replica
    const_cast<written_numbers&>(numbers).erase(*c.acknowledged.begin());

    REQUIRE(compare_replicas(c).nodes_with(consensus::replica_verdict::differs) ==
            node_names{faulty});
    c.wipe(faulty);
    c.start(faulty);
    c.wait_for(c.leader(), consensus::replicated_event_kind::disk_lost, faulty);
    c.change(consensus::change_kind::remove, faulty);
    c.change(consensus::change_kind::add_voter, faulty);
    CHECK(compare_replicas(c).is_equal());

    c.check_survives({"a", "b", "c"});
}

}  // namespace coterie::test
