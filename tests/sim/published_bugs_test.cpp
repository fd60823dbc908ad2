// SPDX-License-Identifier: BSL-1.0
// Six bugs from public reports of real systems. A fault script brings out each one, and its correction passes.
// They measure the default faults, so do not change a timeout or a workload to make a bug easier to find.
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/sim/explore.hpp>
#include <coterie/sim/test.hpp>

#include "sim/published_bugs/commit_past_match.hpp"
#include "sim/published_bugs/early_applied_index.hpp"
#include "sim/published_bugs/high_watermark_truncation.hpp"
#include "sim/published_bugs/late_response.hpp"
#include "sim/published_bugs/reset_sequence.hpp"
#include "sim/published_bugs/retried_fsync.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test::published_bugs {
namespace {

/// Checks that the faults, and not the workload alone, bring out the bug of a service, and that its correction passes.
/// The drawn faults must find the bug within `seeds`, unless they are known to miss it in 1,000.
template <class Service>
void check_service(const std::string& kind, std::optional<std::uint64_t> seeds,
                   sim::test_options options, const std::string& faults) {
    options.shrink_runs = 0;
    options.diagram_directory.clear();
    options.report = nullptr;

    const auto replay = [&](Service service, const std::string& script) {
        const std::string setup = "seed 1\nnodes " + std::to_string(options.nodes) +
                                  "\noperations 100\n" + script + "from 30s calm";
        return sim::replay(sim::test_scenario(options, service), setup).value();
    };
    CHECK(replay({.is_corrected = false}, "").failure.empty());
    CHECK(replay({.is_corrected = false}, faults).failure.starts_with(kind));
    CHECK(replay({.is_corrected = true}, faults).passed);

    if (seeds.has_value()) {
        options.seeds = {.count = *seeds};
        const sim::test_result found = sim::test(options, Service{.is_corrected = false});
        CHECK_THAT(found.report, Catch::Matchers::ContainsSubstring(" fails: " + kind));
    }

    options.seeds = {.first = first_seed(), .count = seeds_or(20)};
    const sim::test_result corrected = sim::test(options, Service{.is_corrected = true});
    INFO(corrected.report);
    CHECK(corrected);
}

}  // namespace

TEST_CASE("a follower that truncates to its high watermark loses acknowledged records") {
    // The follower restarts with its checkpoint from 5 s, and is elected when the leader's session ends.
    check_service<partition_service>("lost record", 1000, {},
                                     "at 9s crash n2\n"
                                     "at 9s restart n3\n");
}

TEST_CASE("an applied index that is stored before its entry makes a restart skip the entry") {
    // At the resume, an entry and a commit of the database are both due.
    check_service<revision_service>("skipped entry", 100, {},
                                    "at 2s pause n2 for 8s\n"
                                    "at 10050ms restart n2\n");
}

TEST_CASE("a checkpoint that retries a failed fsync loses rows") {
    // One fsync is slow, so that the disk fails after the writes of its checkpoint have succeeded.
    check_service<table_service>("lost row", std::nullopt, {.nodes = 1, .clients = 1},
                                 "at 10s disk n1 slow 10s..10s\n"
                                 "at 19s disk n1 failing 100%\n"
                                 "at 27s disk n1 well\n"
                                 "at 29s crash n1\n");
}

TEST_CASE("a connection that is reused after a timeout returns the value of another key") {
    check_service<lookup_service>("value of another key", 100, {.nodes = 1, .clients = 1},
                                  "at 2s pause n1 for 8s\n");
}

TEST_CASE("a follower that commits past the matched index commits a stale entry") {
    // With the other clocks stopped, n1 wins the first election. It then appends entries that nobody else gets.
    check_service<log_service>("committed entries differ", 100, {},
                               "at 0s clock n2 freeze for 2s\n"
                               "at 0s clock n3 freeze for 2s\n"
                               "at 5500ms partition n1 | n2 n3\n"
                               "at 20500ms heal\n");
}

TEST_CASE("a sequence number that a refused request resets repeats an id") {
    // The clock is stopped, so that requests before and after the steps read the same millisecond.
    check_service<id_service>("duplicate id", 1000, {.nodes = 1, .clients = 1},
                              "at 2s clock n1 freeze\n"
                              "at 10s clock n1 step -1s\n"
                              "at 18s clock n1 step 1s\n");
}

}  // namespace coterie::test::published_bugs
