// SPDX-License-Identifier: BSL-1.0
#include <array>
#include <span>
#include <vector>

#include <coterie/quorum/analysis.hpp>
#include <coterie/quorum/answer_time.hpp>
#include <coterie/quorum/at_least.hpp>
#include <coterie/quorum/cheapest.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>

#include "support/catch.hpp"

using namespace coterie::quorum;

TEST_CASE("replication factors may be in braces, or in any contiguous range") {
    constexpr auto local = consistency_level::local_quorum;
    STATIC_REQUIRE(judge({3, 3}, local, local) == level_verdict::one_datacenter);
    STATIC_REQUIRE(judge({3}, local, local) == level_verdict::everywhere);
    CHECK(judge({}, local, local).error() == level_errc::bad_topology);
    CHECK(judge({0, 3}, local, local).error() == level_errc::too_few_replicas);
    CHECK(find_miss({3, 3}, {local, 0}, {local, 1}).value() ==
          level_miss{.read = node_set::of({0, 1}), .write = node_set::of({3, 4})});

    unsigned plain[] = {3, 3};
    const auto check = [&](const auto& replicas) {
        CHECK(judge(replicas, local, local) == level_verdict::one_datacenter);
    };
    check(plain);
    check(std::span(plain));
    check(std::span<unsigned>(plain));
    check(std::span<const unsigned>(plain));
    check(std::array{3U, 3U});
    check(std::vector{3U, 3U});
}

TEST_CASE("a value for each node may be in braces") {
    constexpr nrw sizes{.n = 2, .r = 1, .w = 2};
    CHECK(probability_of_at_least(2, {0.5, 0.25}) == 0.125);
    CHECK(sizes.read_availability({0.5, 0.25}) == 0.625);
    CHECK(sizes.write_availability({0.5, 0.25}) == 0.125);
    CHECK(sizes.availability({0.5, 0.25}) == 0.125);

    const expression a("a"), b("b");
    CHECK(expression::gate({a, b}, {1, 1}, 2) == a * b);
    CHECK(availability(a + b, {0.5, 0.25}) == 0.625);
    CHECK(cheapest_quorum(a + b, {5, 2}).value().price == 2);
    CHECK(by_zone(a + b, {"east", "west"}).to_string() == "east + west");
    CHECK(behind_zones(a + b, {"east", "west"}).value().to_string() == "east * a + west * b");

    const exponential each{.rate = 2};
    CHECK(answered_by(1, {each, each}, delay(1)) == answered_by(1, 2, each, delay(1)));
    CHECK(answer_time(1, {each, each}, 0.5) == answer_time(1, 2, each, 0.5));
}
