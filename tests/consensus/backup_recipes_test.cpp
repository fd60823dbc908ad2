// SPDX-License-Identifier: BSL-1.0

// The recipes of docs/backup.md, step by step and under writes. backup_test.cpp and verify_test.cpp have those that
// differ for a state on disk.

#include <cstdint>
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
