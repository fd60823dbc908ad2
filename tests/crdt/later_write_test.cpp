// SPDX-License-Identifier: BSL-1.0

// No plain write of an LWW type loses against one that its replica has seen, whatever the clocks say.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using last_text = crdt::lww_register<std::string>;
using last_texts = crdt::lww_map<int, std::string>;

// The replica with the wrong clock also wins ties.
constexpr causality::replica_id right_clock{1, 0}, also_right_clock{2, 0}, wrong_clock{3, 0};

constexpr wall_time start_of(int year) {
    return std::chrono::sys_days(std::chrono::year(year) / 1 / 1);
}
causality::hybrid_timestamp first_stamp_of(int year) {
    const auto time = std::chrono::floor<std::chrono::milliseconds>(start_of(year));
    return causality::hybrid_timestamp::compose(time, 0).value();
}

}  // namespace

TEST_CASE("each plain write beats all writes that its replica has seen") {
    struct replica {
        crdt::lww_register<int> one;
        crdt::lww_map<int, int> all;
    };
    std::mt19937_64 random(test::seed());
    const std::array clocks{wall_time::min(), start_of(1969), start_of(2026), start_of(2056),
                            wall_time::max()};
    for (int round = 0; round < 50; ++round) {
        std::array<replica, 3> replicas;
        for (int write = 1; write < 50; ++write) {
            const std::size_t at = random() % replicas.size();
            replica& writer = replicas.at(at);
            const replica& peer = replicas.at(random() % replicas.size());
            writer.one.merge(peer.one);
            writer.all.merge(peer.all);

            replica seen = writer;
            const causality::replica_id me{at, 1};
            const wall_time now = clocks.at(random() % clocks.size());
            const int key = write % 2;
            const bool is_remove = random() % 3 == 0;
            seen.one.merge(writer.one.assign(me, now, -write));
            seen.all.merge(is_remove ? writer.all.remove(me, now, key)
                                     : writer.all.assign(me, now, key, -write));
            REQUIRE(writer.one.value_or(0) == -write);
            REQUIRE(writer.all.value_or(key, 0) == (is_remove ? 0 : -write));
            REQUIRE((seen.one == writer.one && seen.all == writer.all));
        }
    }
}

TEST_CASE("of concurrent plain writes the one with the later wall time stays") {
    last_text earlier, later;
    earlier.assign(wrong_clock, start_of(2026), "earlier");
    later.assign(right_clock, start_of(2026) + std::chrono::milliseconds(1), "later");
    earlier.merge(later);
    CHECK(earlier.value_or("") == "later");
    CHECK(earlier.assigned_by() == right_clock);
}

TEST_CASE("a write after one from a clock far ahead also beats concurrent writes, for a time") {
    last_text informed;
    informed.merge(last_text().assign(wrong_clock, start_of(2056), "wrong"));
    informed.assign(right_clock, start_of(2026), "informed");
    CHECK(informed.assigned_at().value().word() == first_stamp_of(2056).word() + 1);

    informed.merge(last_text().assign(also_right_clock, start_of(2027), "concurrent"));
    CHECK(informed.value_or("") == "informed");
    informed.merge(last_text().assign(also_right_clock, start_of(2057), "after that time"));
    CHECK(informed.value_or("") == "after that time");
}

TEST_CASE("a clock far ahead raises the timestamps of no other key") {
    last_texts map;
    map.assign(wrong_clock, start_of(2056), 1, "wrong");
    CHECK(map.assign(right_clock, start_of(2026), 2, "right") ==
          last_texts().assign_at(right_clock, first_stamp_of(2026), 2, "right"));
}

TEST_CASE("a write beats a forgotten tombstone, unless the limit was ahead of the clock") {
    const int limit = GENERATE(2025, 2057);
    last_texts here, there;
    here.merge(there.remove(wrong_clock, start_of(2024), 1));
    here.merge(there.remove(wrong_clock, start_of(2056), 2));
    here.forget_removes_before(first_stamp_of(limit));
    for (const int key : {1, 2}) there.merge(here.assign(right_clock, start_of(2026), key, "new"));
    CHECK(there.contains(1));
    CHECK(there.contains(2) == (limit < 2026));
}

TEST_CASE("a write after the remove of its key counts, unless an update has kept the old one") {
    using names = crdt::or_map<int, last_text>;
    const auto write = [](names& map, causality::replica_id me, int year, const char* text) {
        const auto assign = [&](last_text& name) { name.assign(me, start_of(year), text); };
        return map.update(me, 7, assign).value();
    };
    names here, there;
    here.merge(write(there, wrong_clock, 2056, "old"));
    const names removal = here.remove(right_clock, 7);
    there.merge(write(here, right_clock, 2026, "new"));
    CHECK(here.find_or_default(7).value_or("") == "new");
    CHECK(there.find_or_default(7).value_or("") == "old");

    const bool has_raced = GENERATE(false, true);
    if (has_raced) here.merge(there.update(wrong_clock, 7, [](last_text&) {}).value());
    there.merge(removal);
    CHECK(here == there);
    CHECK(here.find_or_default(7).value_or("") == (has_raced ? "old" : "new"));
}

TEST_CASE("next_timestamp lets assign_at replace a value, and does not wrap") {
    crdt::lww_register<int, std::uint8_t> counted;
    CHECK(counted.next_timestamp(3) == 3);
    counted.assign_at(right_clock, 254, 1);
    CHECK(counted.next_timestamp(254) == 255);
    counted.assign_at(right_clock, 255, 2);
    CHECK(counted.next_timestamp(0) == 255);

    crdt::lww_map<int, int, int> versions;
    versions.remove_at(wrong_clock, 9, 1);
    CHECK(versions.next_timestamp(1, 4) == 10);
    CHECK(versions.next_timestamp(1, 11) == 11);
    CHECK(versions.next_timestamp(2, 4) == 4);
}
