// SPDX-License-Identifier: BSL-1.0

// Retries and id generators on the clocks and the randomness of a node, and of its host.

#include <chrono>
#include <cstdint>
#include <optional>
#include <system_error>
#include <vector>

#include <coterie/adapt/sim_retry.hpp>
#include <coterie/adapt/with_retry.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/host.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/retry/retry_policy.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/task.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

namespace {
namespace node_environment_test {

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("ids follow the seed and the wall clock of their node, and differ after a restart") {
    const auto ids_of = [](std::uint64_t seed) {
        std::vector<id::ulid> ids;
        sim::world world(seed);
        world.add("n1", [&](sim::node& self) {
            id::ulid_generator generator(self.environment());
            ids.push_back(generator.next().value());
        });
        world.restart(0);
        world.step_clock(0, seconds(5));
        world.restart(0);
        return ids;
    };
    const auto ids = ids_of(1);
    CHECK(ids[0].timestamp() == sim::world_options().start);
    CHECK(ids[1] != ids[0]);
    CHECK(ids[2].timestamp() == ids[0].timestamp() + seconds(5));
    CHECK(ids_of(1) == ids);
    CHECK(ids_of(2) != ids);
}

TEST_CASE("a simulated host gives the seed's ids and the node's time, also without environment()") {
    const auto ids_of = [](std::uint64_t seed) {
        std::vector<id::ulid> ids;
        sim::world world(seed);
        sim::host_network net(world);
        net.add("n1", [&](host& node) {
            ids.push_back(id::ulid_generator(node).next().value());
            CHECK(causality::hybrid_logical_clock(node).now().value().physical() ==
                  node.wall_now());
            // Worlds of one process must not share a sequence.
            id::snowflake_generator snowflakes(node, id::layouts::twitter(), id::static_lease(1),
                                               no_mark());
            CHECK(snowflakes.next().value().sequence() == 0);
        });
        world.restart(0);
        return ids;
    };
    const auto ids = ids_of(1);
    REQUIRE(ids.size() == 2);
    CHECK(ids[0].timestamp() == sim::world_options().start);
    CHECK(ids[1] != ids[0]);
    CHECK(ids_of(1) == ids);
    CHECK(ids_of(2) != ids);
}

// Retries an operation that gives these results in turn.
template <class Result>
struct retried {
    retried(const retry::retry_policy<>& policy, const std::vector<Result>& results,
            std::uint64_t seed = 1) {
        sim::world world(seed);
        const auto attempt = [&]() -> sim::task<Result> {
            times.push_back(world.now());
            co_return results.at(times.size() - 1);
        };
        world.add("n1", [&](sim::node& self) -> sim::task<> {
            last = co_await adapt::with_retry(self, policy, attempt);
        });
        world.run_for(hours(1));
    }
    std::vector<steady_time> times;
    std::optional<Result> last;
};

TEST_CASE("a retry on a node waits in simulated time, with jitter from the seed") {
    using result = expected<int, std::errc>;
    const result refused(unexpect, std::errc::connection_refused);
    const std::vector<result> results{refused, refused, 7};
    const retried call({}, results);
    CHECK(call.last.value().value() == 7);
    REQUIRE(call.times.size() == 3);
    CHECK(call.times[1] > call.times[0]);
    CHECK(call.times[1] <= call.times[0] + milliseconds(100));
    CHECK(retried({}, results).times == call.times);
    CHECK(retried({}, results, 2).times != call.times);
    CHECK(retried({.max_attempts = 2}, results).last.value().error() == refused.error());
    CHECK(retried({.total_time = seconds(0)}, results).last.value().error() ==
          std::errc::timed_out);
}

TEST_CASE("a node retries false only if the call is idempotent") {
    CHECK_FALSE(retried<bool>({}, {false, true}).last.value());
    CHECK(retried<bool>({.is_idempotent = true}, {false, true}).last.value());
}

}  // namespace node_environment_test
}  // namespace
