// SPDX-License-Identifier: BSL-1.0

// One suite for the three users of core/detail/snapshot_transfer.hpp. All times are simulated.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/sim/latency.hpp>
#include <coterie/sim/links.hpp>

#include "consensus/transfer_cluster.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"

namespace coterie::test::transfer {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// It carries the state in five seconds.
const sim::link_profile slow_link{.bytes_per_second = state_bytes / 5};
// The state with its keys and frames, and a few parts that were sent again.
constexpr std::size_t state_once = state_bytes + state_bytes / 10;

}  // namespace

TEMPLATE_TEST_CASE("a transfer fills a slow link once", "", raft_in_memory, raft_on_disk,
                   log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    CHECK(c.catches_up(seconds(10)));
    CHECK(c.faults.arrived_bytes >= state_bytes);
    CHECK(c.faults.arrived_bytes < state_once);
    CHECK(c.failures == 0);
}

TEMPLATE_TEST_CASE("a transfer has many parts in flight to a distant follower", "", raft_in_memory,
                   raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back({.delay = sim::latency::uniform(milliseconds(40), milliseconds(41))});
    // One part a round trip would take twice as long.
    CHECK(c.catches_up(state_bytes / part_bytes * milliseconds(80) / 2));
}

TEMPLATE_TEST_CASE("a transfer resumes after each pause of the follower", "", raft_in_memory,
                   raft_on_disk, log_shipping) {
    const seconds pause = GENERATE(seconds(5), seconds(50));
    CAPTURE(pause.count());
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    for (std::size_t quarters = 1; quarters < 4; ++quarters) {
        REQUIRE(c.run_until_received(quarters * state_bytes / 4));
        c.world.pause(c.late);
        c.world.run_for(pause);
        c.world.resume(c.late);
    }
    CHECK(c.catches_up(seconds(6)));
    CHECK(c.faults.arrived_bytes < state_once);
    CHECK(c.failures == 0);
}

TEMPLATE_TEST_CASE("a transfer survives lost and duplicated parts and responses", "",
                   raft_in_memory, raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.faults.copies = [count = 0]() mutable {
        ++count;
        return count % 17 == 0 ? 0 : 1 + count % 2;
    };
    c.bring_back({.loss = 0.1, .duplication = 0.2, .bytes_per_second = slow_link.bytes_per_second});
    CHECK(c.catches_up(seconds(60)));
    CHECK(c.status(c.late).snapshots_installed == 1);
    CHECK(c.failures == 0);
}

TEMPLATE_TEST_CASE("a transfer resumes after each break of its stream", "", raft_in_memory,
                   raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    for (std::size_t quarters = 1; quarters < 4; ++quarters) {
        REQUIRE(c.run_until_received(quarters * state_bytes / 4));
        c.world.cut(c.leader, c.late);
        c.world.run_for(seconds(20));
        c.world.heal();
    }
    CHECK(c.catches_up(seconds(15)));
    CHECK(c.faults.arrived_bytes < state_once);
    CHECK(c.failures == 0);
}

TEMPLATE_TEST_CASE("a follower that restarts gets the state from its beginning", "", raft_in_memory,
                   raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    REQUIRE(c.run_until_received(state_bytes / 2));
    c.world.crash(c.late);
    c.world.run_for(seconds(10));
    c.world.restart(c.late);
    CHECK(c.catches_up(seconds(12)));
    CHECK(c.failures == 0);
}

TEMPLATE_TEST_CASE("one transfer is enough under steady writes, also with a pause", "",
                   raft_in_memory, raft_on_disk, log_shipping) {
    constexpr milliseconds interval(80);  // The writes take five eighths of the link.
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    c.run_with_writes(seconds(3), interval);
    REQUIRE(c.status(c.late).snapshot_received > 0);
    c.world.pause(c.late);
    c.run_with_writes(seconds(15), interval);
    c.world.resume(c.late);
    c.run_with_writes(seconds(80), interval);
    CHECK(c.late_at_leader().lag < 10);
    CHECK(c.status(c.late).snapshots_installed == 1);
    CHECK(c.failures == 0);
    CHECK(c.retained_bytes() < budget_bytes / 2);
    CHECK(c.catches_up(seconds(1)));
}

TEMPLATE_TEST_CASE("both ends count the bytes of a transfer", "", raft_in_memory, raft_on_disk,
                   log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    REQUIRE(c.run_until_received(state_bytes / 2));
    // The link falls idle, so all that has arrived is acknowledged.
    const std::size_t arrived = c.faults.arrived_bytes;
    c.faults.copies = [] { return 0; };
    c.world.run_for(seconds(2));
    const auto follower = c.status(c.late);
    CHECK(follower.snapshot_received == arrived);
    CHECK(c.late_at_leader().snapshot_received == arrived);
    CHECK(c.late_at_leader().snapshot_size == follower.snapshot_size);
    CHECK(follower.snapshot_size / state_bytes == (TestType::knows_size ? 1 : 0));
    std::string text;
    follower.append_to(text);
    c.status(c.leader).append_to(text);
    CHECK(text.contains("snapshot_received=" + std::to_string(arrived)));
    CHECK(text.contains(c.late_at_leader().node + ':' + std::to_string(arrived)));

    c.faults.copies = [] { return 1; };
    REQUIRE(c.catches_up(seconds(10)));
    CHECK(c.status(c.late).snapshot_received == 0);
    CHECK(c.late_at_leader().snapshot_received == 0);
}

TEMPLATE_TEST_CASE("a follower that responds but takes no parts is reported once", "",
                   raft_in_memory, raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    REQUIRE(c.run_until_received(state_bytes / 2));
    c.faults.copies = [] { return 0; };
    c.world.run_for(seconds(200));
    CHECK(c.failures == 1);
    c.faults.copies = [] { return 1; };
    CHECK(c.catches_up(seconds(75)));
}

TEMPLATE_TEST_CASE("a leader gives up on a follower that stays away, and frees its state", "",
                   raft_in_memory, raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    REQUIRE(c.run_until_received(state_bytes / 2));
    c.world.crash(c.late);
    c.world.run_for(seconds(60));
    CHECK(c.failures == 0);
#if COTERIE_COUNTS_ALLOCATIONS
    const auto held = allocations_of([&] { c.world.run_for(seconds(10)); });
    // Of a state on disk, the leader holds only the parts in flight.
    CHECK(-held.live >
          static_cast<std::ptrdiff_t>(TestType::knows_size ? state_bytes * 9 / 10 : part_bytes));
#endif
    c.world.run_for(seconds(200));
    CHECK(c.failures == 1);
    CHECK(c.late_at_leader().snapshot_received == 0);
    c.world.restart(c.late);
    CHECK(c.catches_up(seconds(12)));
}

TEMPLATE_TEST_CASE("a follower that is only down is no failure of a transfer", "", raft_in_memory,
                   raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.world.run_for(seconds(100));
    CHECK(c.failures == 0);
}

TEMPLATE_TEST_CASE("writes behind a transfer are retained only within the budget", "",
                   raft_in_memory, raft_on_disk, log_shipping) {
    transfer_cluster<TestType> c;
    c.bring_back(slow_link);
    REQUIRE(c.run_until_received(state_bytes * 9 / 10));
    c.world.crash(c.late);
    std::uint64_t most_retained = 0;
    // That is five times the budget, and ends before the leader's patience does.
    for (int step = 0; step < 200; ++step) {
        c.run_with_writes(milliseconds(100), milliseconds(10));
        most_retained = std::max(most_retained, c.retained_bytes());
    }
    // A compaction applies the budget, and the entries until the next one come on top.
    CHECK(most_retained < budget_bytes + state_once);
    CHECK(c.retained_bytes() < state_once);
    CHECK(c.failures == 1);
    CHECK(c.late_at_leader().snapshot_received == 0);
    c.world.restart(c.late);
    CHECK(c.catches_up(seconds(15)));
}

}  // namespace coterie::test::transfer
