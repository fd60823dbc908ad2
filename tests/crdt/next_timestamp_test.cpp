// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <string>

#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

// The wrong replica also wins ties.
constexpr causality::replica_id right_replica{1, 0};
constexpr causality::replica_id wrong_replica{2, 0};

causality::hybrid_timestamp stamp_in(int year) {
    manual_clock clock(std::chrono::sys_days(std::chrono::year(year) / 1 / 1));
    return causality::hybrid_logical_clock<manual_clock&>({}, clock).now().value();
}

}  // namespace

TEST_CASE("an assignment with next_timestamp replaces one from a clock that was years ahead") {
    crdt::lww_register<std::string> there;
    crdt::lww_register<std::string> here;
    CHECK(here.next_timestamp(stamp_in(2026)) == stamp_in(2026));
    here.merge(there.assign(wrong_replica, stamp_in(2056), "old"));
    there.merge(here.assign(right_replica, here.next_timestamp(stamp_in(2026)), "new"));
    CHECK(*there.value() == "new");
    CHECK(there.next_timestamp(stamp_in(2057)) == stamp_in(2057));
}

TEST_CASE("with next_timestamp a wrong clock neither keeps a key nor keeps it removed") {
    crdt::lww_map<std::string, std::string> map;
    map.assign(wrong_replica, stamp_in(2056), "kept", "old");
    map.remove(wrong_replica, stamp_in(2056), "removed");
    map.remove(right_replica, map.next_timestamp("kept", stamp_in(2026)), "kept");
    map.assign(right_replica, map.next_timestamp("removed", stamp_in(1971)), "removed", "new");
    CHECK_FALSE(map.contains("kept"));
    CHECK(map.contains("removed"));
    CHECK(map.next_timestamp("other", stamp_in(2026)) == stamp_in(2026));
}

TEST_CASE("next_timestamp counts integers, and does not wrap") {
    crdt::lww_register<int, std::uint8_t> counted;
    counted.assign(right_replica, 254, 1);
    CHECK(counted.next_timestamp(254) == 255);
    counted.assign(right_replica, 255, 2);
    CHECK(counted.next_timestamp(0) == 255);
}
