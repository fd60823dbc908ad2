// SPDX-License-Identifier: BSL-1.0

// The partially ordered clocks as keys: their total order, and their hash.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/partial_order.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/hash_traits.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using causality::total_less;

namespace {

/// Checks the order and the hash against `happened_before` and `==`, for all pairs.
template <class Clock>
void check_as_keys(std::vector<Clock> clocks) {
    std::ranges::sort(clocks, total_less());
    std::size_t distinct = 0;
    for (auto later = clocks.begin(); later != clocks.end(); ++later) {
        if (std::find(clocks.begin(), later, *later) == later) ++distinct;
        REQUIRE_FALSE(total_less()(*later, *later));
        for (auto earlier = clocks.begin(); earlier != later; ++earlier) {
            const bool is_same = *earlier == *later;
            const bool is_cause_first = !happened_before(*later, *earlier);
            const bool is_strict =
                total_less()(*earlier, *later) != is_same && !total_less()(*later, *earlier);
            const bool hashes_agree =
                !is_same || std::hash<Clock>()(*earlier) == std::hash<Clock>()(*later);
            REQUIRE((is_cause_first && is_strict && hashes_agree));
        }
    }
    CHECK(distinct > 20);
    CHECK(std::set<Clock, total_less>(clocks.begin(), clocks.end()).size() == distinct);
    CHECK(std::unordered_set<Clock>(clocks.begin(), clocks.end()).size() == distinct);

    std::set<std::size_t> hashes;
    for (const Clock& clock : clocks) hashes.insert(std::hash<Clock>()(clock));
    CHECK(hashes.size() > distinct / 2);
}

/// Returns the states of three replicas that change and merge at random.
template <class Clock>
std::vector<Clock> history_of(auto change) {
    rng random(test::seed());
    std::vector<Clock> replicas(3);
    std::vector<Clock> history(1);
    for (int step = 0; step < 100; ++step) {
        const std::uint64_t at = uniform_below(random, 3U);
        if (bernoulli(random, 0.25)) replicas[at].merge(replicas[uniform_below(random, 3U)]);
        if (bernoulli(random, 0.9)) change(replicas[at], at, random);
        history.push_back(replicas[at]);
    }
    return history;
}

}  // namespace

TEST_CASE("total_less and std::hash keep concurrent vector clocks apart, with causes first") {
    using clock = causality::vector_clock<std::string>;
    check_as_keys(history_of<clock>([](clock& mine, std::uint64_t me, rng& /*random*/) {
        REQUIRE(mine.increment(std::to_string(me)).has_value());
    }));
    using vector = causality::version_vector<std::uint64_t>;
    check_as_keys(history_of<vector>([](vector& seen, std::uint64_t /*me*/, rng& random) {
        const std::uint64_t replica = uniform_below(random, 8U);
        seen.raise(replica, seen.at(replica) + 1);
    }));
}

TEST_CASE("total_less and std::hash take causal contexts with gaps") {
    using context = causality::causal_context<std::uint64_t>;
    check_as_keys(history_of<context>([](context& seen, std::uint64_t /*me*/, rng& random) {
        seen.insert({uniform_below(random, 4U), 1 + uniform_below(random, 12U)});
    }));
}

TEST_CASE("total_less and std::hash take the sibling sets of any keys") {
    using siblings = causality::dotted_version_vector_set<std::uint64_t, std::uint64_t>;
    check_as_keys(history_of<siblings>([](siblings& mine, std::uint64_t me, rng& random) {
        if (bernoulli(random, 0.3)) {
            mine.remove(mine.context());
        } else {
            REQUIRE(mine.put({}, uniform_below(random, 100U), me).has_value());
        }
    }));

    // The sets of two keys have other values under the same dot.
    siblings first;
    siblings second;
    REQUIRE(first.put({}, 1, 0).has_value());
    REQUIRE(second.put({}, 2, 0).has_value());
    CHECK(std::set<siblings, total_less>{first, second}.size() == 2);
}

TEST_CASE("total_less and std::hash take intervals that overlap or are not synchronised") {
    using causality::clock_status;
    std::vector<causality::clock_interval> intervals(1);
    for (std::int64_t begin = 0; begin < 5; ++begin) {
        for (std::int64_t end = begin; end < 5; ++end) {
            const wall_time earliest{std::chrono::seconds(begin)};
            const wall_time latest{std::chrono::seconds(end)};
            intervals.push_back({earliest, latest, clock_status::synchronised});
            intervals.push_back({earliest, latest, clock_status::not_synchronised});
        }
    }
    check_as_keys(intervals);
}

TEST_CASE("keyed_hash does not pass a clock in a struct to its std::hash, which has no secret") {
    STATIC_REQUIRE_FALSE(detail::has_own_hash_inside<causality::vector_clock<>>());
}
