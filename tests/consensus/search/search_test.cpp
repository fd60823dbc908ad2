// SPDX-License-Identifier: BSL-1.0

// The systematic search over Raft (search.hpp). The same searches must find nothing in Raft as it is, and must find the
// fault in each mutant (consensus/mutants.txt). Nothing but the bounds tells them where to look.

#include "consensus/search/search.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <map>
#include <string>

#include <coterie/consensus/basic_replicated.hpp>

#include "consensus/raft_cluster.hpp"
#include "consensus/search/bounds.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

namespace coterie::test::search {
namespace {

/// The bounds of a search, and the depth to which the long run goes instead.
struct plan {
    bounds within;
    std::size_t long_depth;
};

std::map<std::string, plan> plans() {
    using enum action;
    using enum network;
    const consensus::replicated_options plain{.raft = plain_elections()};
    const consensus::replicated_options compacts{.raft = {.kept_entries = 0},
                                                 .snapshot_after_bytes = 1};
    const consensus::replicated_options hibernates{
        .raft = {.hibernate_after = std::chrono::milliseconds(1)}};
    return {
        {"leases", {{.limits = {{timeout, 2}, {read, 1}}, .depth = 13}, 14}},
        {"transfers",
         {{.limits = {{transfer, 1}, {read, 1}, {heartbeat, 1}, {timeout, 1}}, .depth = 9}, 11}},
        {"founding",
         {{.is_founded = false, .limits = {{timeout, 2}, {restart, 1}, {wipe, 1}}, .depth = 10},
          12}},
        {"first start",
         {{.is_founded = false,
           .options = plain,
           .coarse = {quiet, unacknowledged},
           .limits = {{election, 2}, {submit, 1}, {heartbeat, 1}, {wipe, 1}},
           .depth = 5},
          5}},
        {"restore",
         {{.is_founded = false,
           .is_restored = true,
           .options = plain,
           .coarse = {quiet, unacknowledged},
           .limits = {{election, 2}, {submit, 1}, {heartbeat, 1}, {wipe, 1}},
           .depth = 5},
          5}},
        {"restore in fine steps",
         {{.is_founded = false,
           .is_restored = true,
           .limits = {{timeout, 2}, {restart, 1}, {wipe, 1}},
           .depth = 9},
          12}},
        {"unsynced entries",
         {{.slow_disks = true, .limits = {{timeout, 1}, {submit, 1}, {restart, 1}}, .depth = 12},
          15}},
        {"unsynced votes",
         {{.slow_disks = true,
           .options = plain,
           .limits = {{timeout, 2}, {restart, 1}},
           .depth = 13},
          16}},
        {"duplicates",
         {{.voters = 4, .options = plain, .limits = {{timeout, 2}, {duplicate, 1}}, .depth = 10},
          12}},
        {"sessions",
         {{.repeats_boot = true, .limits = {{submit, 2}, {restart, 1}}, .depth = 11}, 13}},
        {"hibernation",
         {{.options = hibernates, .limits = {{heartbeat, 2}, {read, 1}, {submit, 1}}, .depth = 9},
          10}},
        {"unequal timeouts",
         {{.patience_of_a = 3,
           .coarse = {quiet, elected},
           .limits = {{timeout, 2}, {read, 1}, {restart, 1}, {heartbeat, 1}},
           .depth = 4},
          5}},
        {"members",
         {{.voters = 4,
           .coarse = {quiet, datagrams},
           .limits = {{election, 3}, {change, 2}},
           .depth = 4},
          5}},
        {"members without streams",
         {{.voters = 4, .coarse = {datagrams}, .limits = {{election, 4}, {change, 2}}, .depth = 5},
          6}},
        {"joint consensus",
         {{.spares = 1,
           .coarse = {quiet},
           .limits = {{election, 2}, {change, 1}, {reshape, 1}, {heartbeat, 1}},
           .depth = 3},
          4}},
        {"wiped disks",
         {{.learners = 1,
           .coarse = {quiet},
           .limits = {{election, 1}, {submit, 1}, {read, 2}, {wipe, 1}},
           .depth = 4},
          5}},
        {"snapshots",
         {{.options = compacts,
           .coarse = {quiet, one_way},
           .limits = {{election, 2}, {submit, 2}, {restart, 1}, {wipe, 1}},
           .depth = 4},
          5}},
        {"everything",
         {{.coarse = {quiet, one_way},
           .limits = {{timeout, 2},
                      {heartbeat, 1},
                      {submit, 1},
                      {read, 1},
                      {transfer, 1},
                      {change, 1},
                      {restart, 1},
                      {wipe, 1}},
           .depth = 3},
          4}},
    };
}

enum class length : std::uint8_t {
    short_run,
    long_run
};

outcome explore_and_print(const std::string& name, length how_long) {
    const plan p = plans().at(name);
    bounds b = p.within;
    if (how_long == length::long_run) {
        b.depth = p.long_depth;
        // Probes only serve to name waits, but each order of them and of their responses is a state. At this depth those
        // exceed 15 GB. The short run and the coarse steps deliver them.
        b.loses_probes = b.coarse.empty();
    }
    outcome found = explore(b);
    std::cout << name << " (" << b.text() << "): " << found.states << " states, "
              << found.transitions << " transitions, depth " << found.depth << '\n';
    if (!found.violation.empty()) std::cout << "  " << found.violation << '\n' << found.trace;
    std::cout.flush();
    return found;
}

void check_all(length how_long) {
    for (const auto& [name, p] : plans()) {
        const outcome found = explore_and_print(name, how_long);
        INFO(name);
        CHECK(found.violation.empty());
        CHECK(found.states > 100);
    }
}

/// Checks that a search finds a property violated by a mutant.
void check_found(mutant fault, const std::string& name, const std::string& property,
                 length how_long = length::short_run) {
    std::cout << "Mutant: " << fault << '\n';
    const outcome found = with_mutant(fault, [&] { return explore_and_print(name, how_long); });
    INFO(fault);
    CHECK_THAT(found.violation, Catch::Matchers::StartsWith(property));
}

}  // namespace

TEST_CASE("search: no state within the bounds violates a property") {
    check_all(length::short_run);
}

TEST_CASE("search: finds the fault behind a reverted fix") {
    check_found("change_before_commit", "members without streams", "election safety");
    check_found("lease_by_own_promise", "unequal timeouts", "linearizable reads");
    check_found("session_reused", "sessions", "exactly once");
    check_found("vote_not_durable", "unsynced votes", "election safety");
    check_found("vote_ignores_log", "everything", "leader completeness");
    check_found("read_without_quorum", "everything", "linearizable reads");
    check_found("previous_not_checked", "everything", "log matching");
    check_found("first_leader_by_majority", "first start", "log matching");
    check_found("first_disks_bind_late", "first start", "state machine safety");
    check_found("restored_leader_by_majority", "restore", "leader completeness");
}

TEST_CASE("search: no state within larger bounds violates a property", "[.sweep]") {
    check_all(length::long_run);
}

TEST_CASE("search: finds the deeper faults behind reverted fixes", "[.sweep]") {
    check_found("votes_during_promise", "leases", "linearizable reads");
    check_found("heartbeat_commits_unproven", "wiped disks", "state machine safety",
                length::long_run);
}

}  // namespace coterie::test::search
