// SPDX-License-Identifier: BSL-1.0
//
// `split_brain_resolver` under the drawn actions of operators. resolver_operators.hpp has the model.
#include "membership/resolver_operators.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <coterie/sim/fault_kind.hpp>

#include "membership/resolver_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test {
namespace {

void run_operators(std::uint64_t count) {
    using kind = sim::fault_kind;
    std::map<kind, std::uint64_t> completed;
    std::size_t takeovers = 0;
    std::size_t yields = 0;
    std::set<std::pair<strategy_kind, bool>> kinds_with_yield;
    for (std::uint64_t run_seed = first_seed(); run_seed < first_seed() + count; ++run_seed) {
        operated_resolvers cluster(run_seed);
        const std::string problems = cluster.run();
        INFO("seed " << run_seed << ": " << problems);
        CHECK(problems.empty());
        takeovers += cluster.takeovers();
        if (cluster.has_yielded()) {
            ++yields;
            kinds_with_yield.emplace(cluster.strategy(), cluster.is_graceful());
        }
        for (const kind action :
             {kind::stop, kind::leave, kind::upgrade, kind::downgrade, kind::disk_empty,
              kind::disk_revert, kind::replace, kind::scale_up, kind::scale_down})
            completed[action] += cluster.completed(action);
    }
    CHECK(takeovers > count);
    CHECK(yields > count / 2);
    CHECK(kinds_with_yield.size() == 2 * strategy_names.size());
    for (const auto& action : completed) {
        CAPTURE(action.first);
        CHECK(action.second > 0);
    }
}

void run_permanent_faults(std::uint64_t count) {
    using kind = sim::fault_kind;
    std::uint64_t faults = 0;
    std::uint64_t runs = 0;
    for (std::uint64_t run_seed = first_seed(); runs < count; ++run_seed) {
        operated_resolvers cluster(run_seed);
        // Two nodes have no minority.
        if (cluster.size() < 3) continue;
        ++runs;
        const std::string problems = cluster.run_with_permanent_faults();
        INFO("seed " << run_seed << ": " << problems);
        CHECK(problems.empty());
        for (const kind fault : {kind::keep_down, kind::keep_isolated, kind::keep_deaf})
            faults += cluster.completed(fault);
    }
    CHECK(faults > count / 2);
}

TEST_CASE("resolvers recover despite faults that never heal") { run_permanent_faults(30); }

TEST_CASE("resolvers recover despite faults that never heal, in 500 seeds", "[.sweep]") {
    run_permanent_faults(seeds_or(500));
}

TEST_CASE("the resolver keeps its guarantee under the actions of operators") { run_operators(60); }

TEST_CASE("clusters become one after a joiner has founded a rival during its admission") {
    CHECK(operated_resolvers(731'150'419).run().empty());
}

TEST_CASE("the resolver keeps its guarantee under the actions of operators, in 500 seeds",
          "[.sweep]") {
    run_operators(seeds_or(500));
}

}  // namespace
}  // namespace coterie::test
