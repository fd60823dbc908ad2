// SPDX-License-Identifier: BSL-1.0
//
// The clustered map under drawn actions of an operator. operated_map.hpp has the scenario and its model.

#include <cstdint>
#include <cstdio>
#include <string>

#include <coterie/core/channel.hpp>
#include <coterie/sim/test.hpp>

#include "replication/operated_map.hpp"
#include "replication/operator_runs.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace {

/// The map sends its requests and responses over streams.
class streaming_map : public coterie::test::operated_map {
public:
    explicit streaming_map(coterie::sim::trial& run, bool has_permanent_faults = false)
        : operated_map(run, has_permanent_faults, coterie::channel::stream) {}
};

template <class Map>
void check_permanent_faults(std::uint64_t first, std::uint64_t seeds) {
    using namespace coterie::test;
    auto& tally = operated_map::tally;
    tally.clear();
    operator_runs::check_seeds<operator_runs::with_permanent_faults<Map>>(first, first + seeds - 1);
    for (const auto& [what, times] : tally)
        std::printf("%s: %s\n", what.c_str(), std::to_string(times).c_str());
    CHECK(tally["waits for a replica"] > 0);
}

}  // namespace

using coterie::test::operated_map;

TEMPLATE_TEST_CASE("a map keeps its writes under an operator's actions", "[slow]", operated_map,
                   streaming_map) {
    coterie::test::operator_runs::check_seeds<TestType>(1, 15);
}

TEMPLATE_TEST_CASE("a map keeps its writes under an operator's actions, in many seeds", "[.sweep]",
                   operated_map, streaming_map) {
    coterie::test::operator_runs::check_seeds<TestType>(1, 1000);
}

TEMPLATE_TEST_CASE("the working nodes of a map are ready despite faults that never heal", "[slow]",
                   operated_map, streaming_map) {
    check_permanent_faults<TestType>(1, 24);
}

TEMPLATE_TEST_CASE(
    "the working nodes of a map are ready despite faults that never heal, in many seeds",
    "[.sweep]", operated_map, streaming_map) {
    check_permanent_faults<TestType>(coterie::test::first_seed(), coterie::test::seeds_or(500));
}
