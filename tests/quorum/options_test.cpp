// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <limits>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/optimize.hpp>
#include <coterie/quorum/quorum_system.hpp>
#include <coterie/quorum/strategy.hpp>

#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;

TEST_CASE("limits of a strategy") {
    const auto best = [](const quorum::limits& o) {
        const auto system = quorum::quorum_system::from_writes(
            quorum::majority(quorum::numbered_nodes("n", 5)).value());
        const auto goal =
            o.load.has_value() ? quorum::objective::network_load : quorum::objective::load;
        return quorum::optimize(system, goal, {}, o);
    };
    test::option_rows<quorum::limits> good, bad;
    SET_ALONE(good, load) = 1;
    SET_ALONE(good, network_load) = 3;
    SET_ALONE(good, latency) = quorum::mean_time(10);
    SET_ALONE(good, latency) = no_limit;
    SET_ALONE(good, resilience) = 1;
    test::check_good(good, [&](const quorum::limits& o) { CHECK(best(o).has_value()); });
    CHECK(best({.load = 0.01}).error().code == quorum::optimize_errc::infeasible);
    CHECK(best({.resilience = 9}).error().code == quorum::optimize_errc::not_resilient);

    SET_ALONE(bad, load) = 0;
    SET_ALONE(bad, load) = std::numeric_limits<double>::quiet_NaN();
    SET_ALONE(bad, network_load) = -1;
    SET_ALONE(bad, network_load) = std::numeric_limits<double>::infinity();
    SET_ALONE(bad, latency) = quorum::mean_time(0);
    test::check_bad(bad, [&](const quorum::limits& o, const std::string&) {
        CHECK(best(o).error().code == quorum::optimize_errc::invalid_limit);
    });
}

TEST_CASE("the fastest strategy avoids a node that never responds") {
    const auto system = quorum::quorum_system::from_writes(
        quorum::majority(quorum::numbered_nodes("n", 3)).value());
    const quorum::workload work{.nodes = {{}, {}, {.latency = no_limit}}};
    const auto best =
        quorum::optimize(system, quorum::objective::latency, work, {.latency = no_limit});
    CHECK(best.value().cost.latency.count() == 0);
}
