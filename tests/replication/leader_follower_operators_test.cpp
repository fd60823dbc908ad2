// SPDX-License-Identifier: BSL-1.0

// Log shipping under the actions of operators. See replication/leader_follower_operators.hpp.

#include "replication/leader_follower_operators.hpp"

#include <cstdint>
#include <map>
#include <string>

#include <coterie/sim/fault_kind.hpp>

#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test {

namespace {

void operate_shipping(std::uint64_t first, std::uint64_t count, bool has_permanent_faults = false) {
    using enum sim::fault_kind;
    std::map<sim::fault_kind, std::uint64_t> completed;
    std::uint64_t permanent_faults = 0;
    for (std::uint64_t seed = first; seed - first < count; ++seed) {
        CAPTURE(seed);
        operated_shipping cluster(seed, has_permanent_faults);
        const std::string fault = cluster.run();
        if (!fault.empty()) FAIL_CHECK(fault);
        CHECK(cluster.acknowledged() > 50);
        for (const auto action : {stop, leave, upgrade, downgrade, disk_empty, disk_revert, replace,
                                  scale_up, scale_down, restore})
            completed[action] += cluster.operators().completed(action);
        for (const auto fault_for_good : {keep_down, keep_isolated, keep_deaf})
            permanent_faults += cluster.operators().completed(fault_for_good);
    }
    if (has_permanent_faults) CHECK(permanent_faults >= count / 2);
    for (const auto& action : completed) {
        CAPTURE(action.first);
        // A permanent fault rules out many actions.
        CHECK(action.second >= count / (has_permanent_faults ? 100 : 50));
    }
}

}  // namespace

TEST_CASE("operators lose no acknowledged entry of log shipping") { operate_shipping(1, 60); }

TEST_CASE("operators lose no acknowledged entry of log shipping, in many runs", "[.sweep]") {
    operate_shipping(first_seed(), seeds_or(1'000));
}

TEST_CASE("log shipping goes on despite faults that never heal") { operate_shipping(1, 40, true); }

TEST_CASE("a follower that rejects the first, untagged message of a leader still tells it so") {
    // In this run an older copy of a disk has committed entries that a restore has discarded.
    CHECK(operated_shipping(476, true).run().empty());
}

TEST_CASE("log shipping goes on despite faults that never heal, in many runs", "[.sweep]") {
    operate_shipping(first_seed(), seeds_or(500), true);
}

}  // namespace coterie::test
