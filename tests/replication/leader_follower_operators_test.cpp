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

void operate_shipping(std::uint64_t first, std::uint64_t count) {
    using enum sim::fault_kind;
    std::map<sim::fault_kind, std::uint64_t> completed;
    for (std::uint64_t seed = first; seed - first < count; ++seed) {
        CAPTURE(seed);
        operated_shipping cluster(seed);
        const std::string fault = cluster.run();
        if (!fault.empty()) FAIL_CHECK(fault);
        CHECK(cluster.acknowledged() > 50);
        for (const auto action : {stop, leave, upgrade, downgrade, disk_empty, disk_revert, replace,
                                  scale_up, scale_down, restore})
            completed[action] += cluster.operators().completed(action);
    }
    for (const auto& action : completed) {
        CAPTURE(action.first);
        CHECK(action.second >= count / 50);
    }
}

}  // namespace

TEST_CASE("operators lose no acknowledged entry of log shipping") { operate_shipping(1, 60); }

TEST_CASE("operators lose no acknowledged entry of log shipping, in many runs", "[.sweep]") {
    operate_shipping(first_seed(), seeds_or(1'000));
}

}  // namespace coterie::test
