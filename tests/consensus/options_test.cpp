// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>

#include "consensus/raft_cluster.hpp"
#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

/// A state machine that adds its commands.
struct running_sum {
    using command = std::int64_t;
    using answer = std::int64_t;
    std::int64_t sum = 0;

    answer apply(command c) { return sum += c; }
};

}  // namespace

template <>
struct coterie::codec<running_sum> {
    static void encode(writer& w, const running_sum& x) { codec<std::int64_t>::encode(w, x.sum); }
    static std::expected<running_sum, decode_error> decode(reader& r) {
        return r.result(running_sum{r.value<std::int64_t>()});
    }
};

TEST_CASE("options of raft") {
    using consensus::raft_options;
    test::option_rows<raft_options> good, bad;
    SET_ALONE(good, election_timeout) = milliseconds(200);
    SET_ALONE(good, election_timeout) = seconds(3);
    SET_ALONE(good, heartbeat_interval) = milliseconds(20);
    SET_ALONE(good, heartbeat_interval) = milliseconds(500);
    SET_ALONE(good, max_drift_ppm) = 0;
    SET_ALONE(good, max_drift_ppm) = 499'999;
    SET_ALONE(good, hibernate_after) = minutes(1);
    SET_ALONE(good, hibernate_after) = test::no_time_limit;
    SET_ALONE(good, pre_vote) = false;
    SET_ALONE(good, check_quorum) = false;
    SET_ALONE(good, leases) = false;
    SET_ALONE(good, steps_down_when_removed) = false;
    SET_ALONE(good, checks_changes) = false;
    SET_ALONE(good, on_lost_disk) = consensus::lost_disk::relearns;
    SET_ALONE(good, max_command_bytes) = 16;
    SET_ALONE(good, max_command_bytes) = test::no_size_limit;
    SET_ALONE(good, max_message_bytes) = 1;
    SET_ALONE(good, max_message_bytes) = test::no_size_limit;
    SET_ALONE(good, max_in_flight) = 1;
    SET_ALONE(good, max_in_flight) = test::no_size_limit;
    SET_ALONE(good, max_in_flight_bytes) = 1;
    SET_ALONE(good, max_in_flight_bytes) = test::no_size_limit;
    SET_ALONE(good, max_uncommitted_bytes) = 1;
    SET_ALONE(good, max_uncommitted_bytes) = test::no_size_limit;
    SET_ALONE(good, max_reads) = 1;
    SET_ALONE(good, max_reads) = test::no_size_limit;
    SET_ALONE(good, max_snapshot_bytes) = 100;
    SET_ALONE(good, max_snapshot_bytes) = test::no_size_limit;
    SET_ALONE(good, max_catch_up_bytes) = 0;
    SET_ALONE(good, max_catch_up_bytes) = test::no_size_limit;
    SET_ALONE(good, priority) = ~0U;
    SET_ALONE(good, snapshot_part_bytes) = 1;
    SET_ALONE(good, snapshot_part_bytes) = test::no_size_limit;
    SET_ALONE(good, kept_entries) = 0;
    SET_ALONE(good, kept_entries) = test::no_size_limit;
    test::check_good(good, [](raft_options o) {
        // The old leader catches up by entries in the first run, and by a snapshot in the second.
        for (const std::uint64_t kept : {o.kept_entries, std::uint64_t{0}}) {
            o.kept_entries = kept;
            test::raft_cluster<> c({"a", "b", "c"}, o);
            c.run(5 * o.election_timeout);
            const std::string first = c["a"].leader();
            REQUIRE(!first.empty());
            c.isolate(first);
            c.run(6 * o.election_timeout);
            const std::string second = c[first == "a" ? "b" : "a"].leader();
            REQUIRE((!second.empty() && second != first));
            for (const std::int64_t command : {1, 2}) {
                REQUIRE(c.propose(second, command).has_value());
                c.settle();
            }
            c.save_snapshot(second);
            c.heal();
            c.run(5 * o.election_timeout);
            CHECK(c.state(first) == std::vector<std::int64_t>{1, 2});
            CHECK(c.faults().empty());
        }
    });

    SET_ALONE(bad, election_timeout) = milliseconds(199);
    SET_ALONE(bad, election_timeout) = test::no_time_limit;
    SET_ALONE(bad, heartbeat_interval) = seconds(0);
    SET_ALONE(bad, heartbeat_interval) = seconds(1);
    SET_ALONE(bad, heartbeat_interval) = test::no_time_limit;
    SET_ALONE(bad, max_drift_ppm) = 500'000;
    SET_ALONE(bad, max_command_bytes) = 0;
    SET_ALONE(bad, max_message_bytes) = 0;
    SET_ALONE(bad, max_in_flight) = 0;
    SET_ALONE(bad, max_in_flight_bytes) = 0;
    SET_ALONE(bad, max_uncommitted_bytes) = 0;
    SET_ALONE(bad, max_snapshot_bytes) = 0;
    SET_ALONE(bad, snapshot_part_bytes) = 0;
    test::check_aborts(bad, [](const raft_options& o) { (void)test::test_raft({.name = "a"}, o); });
}

TEST_CASE("options of a replicated state machine") {
    using consensus::replicated_options;
    using node = consensus::basic_replicated<running_sum>;
    test::option_rows<replicated_options> good, bad;
    SET_ALONE(good, raft.kept_entries) = 0;
    SET_ALONE(good, raft.max_uncommitted_bytes) = test::no_size_limit;
    SET_ALONE(good, max_under_way) = 1;
    SET_ALONE(good, max_under_way) = test::no_size_limit;
    SET_ALONE(good, max_sessions) = 1;
    SET_ALONE(good, max_sessions) = test::no_size_limit;
    SET_ALONE(good, session_timeout) = minutes(1);
    SET_ALONE(good, session_timeout) = test::no_time_limit;
    SET_ALONE(good, snapshot_after_bytes) = 0;
    SET_ALONE(good, snapshot_after_bytes) = test::no_size_limit;
    SET_ALONE(good, max_state_bytes) = test::no_size_limit;
    SET_ALONE(good, tells_applied) = true;
    SET_ALONE(good, verifies_in_background) = false;
    test::check_good(good, [](const replicated_options& o) {
        test::raft_cluster<node, replicated_options> c({"a", "b", "c"}, o);
        c.run(seconds(5));
        const std::string leader = c["a"].log().leader();
        const std::string client = leader == "a" ? "b" : "a";
        c.isolate(leader);
        REQUIRE(c.call(client, [](node& n, steady_time now, auto& out) {
                     return n.submit(7, now, out);
                 }).has_value());
        c.run(seconds(10));
        CHECK(c.count(client, node::event::kind::answered) == 1);
        c.heal();
        c.run(seconds(5));
        CHECK(c[leader].machine().sum == 7);
    });

    SET_ALONE(bad, raft.max_in_flight) = 0;
    SET_ALONE(bad, max_under_way) = 0;
    SET_ALONE(bad, max_sessions) = 0;
    SET_ALONE(bad, max_state_bytes) = 0;
    SET_ALONE(bad, session_timeout) = seconds(0);
    SET_ALONE(bad, session_timeout) = nanoseconds(7);
    test::check_aborts(bad, [](const replicated_options& o) { (void)node({.name = "a"}, o); });
}

TEST_CASE("invalid first members are refused with their fault") {
    const auto refusal_of = [](const std::vector<std::string>& voters, const std::string& rule) {
        return test::broken_precondition([&] { const test::raft_cluster<> c(voters, {}, rule); });
    };
    const std::string fields = "first_voters, election_rule or commit_rule: ";
    CHECK(refusal_of({"a", "b", "c"}, "a") == fields + "two quorums do not intersect");
    CHECK(refusal_of({"a", "b", "c"}, "a +") == fields + "invalid quorum rule");
    CHECK(refusal_of({"a", ""}, "") == fields + "invalid member name");
}
