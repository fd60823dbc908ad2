// SPDX-License-Identifier: BSL-1.0
#include <string>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>

#include "support/catch.hpp"

using namespace coterie;
using causality::vector_clock;

TEST_CASE("a list of replicas and counters gives the clock of those events") {
    vector_clock<std::string> counted;
    REQUIRE(counted.increment("a").has_value());
    CHECK(vector_clock{{"a", 1}} == counted);
    CHECK(vector_clock<std::string>({{"a", 1}}) == counted);
    REQUIRE(counted.increment("b").has_value());
    REQUIRE(counted.increment("b").has_value());
    CHECK(vector_clock{{"b", 2}, {"c", 0}, {"a", 1}, {"b", 1}} == counted);
    CHECK(causality::version_vector{{"a", 1}, {"b", 2}} == counted.events());
    CHECK(vector_clock{counted.events()} == counted);

    const causality::replica_id ann{1, 1};
    CHECK(vector_clock{{ann, 3}}.at(ann) == 3);
    CHECK(vector_clock<int>{{0, 3}}.at(0) == 3);
}

TEST_CASE("clocks are concurrent if each has an event that the other lacks") {
    const vector_clock a{{"a", 1}};
    const vector_clock b{{"b", 1}};
    const vector_clock both{{"a", 1}, {"b", 1}};
    CHECK(concurrent(a, b));
    CHECK(concurrent(a.events(), b.events()));
    CHECK_FALSE(concurrent(a, a));
    CHECK_FALSE(concurrent(a, both));
    CHECK_FALSE(concurrent(both, a));

    causality::causal_context<int> first;
    causality::causal_context<int> third;
    first.insert(causality::dot<int>{7, 1});
    third.insert(causality::dot<int>{7, 3});
    CHECK(concurrent(first, third));
}

// This pins a documented limit: a clock holds only the id and the counter of an event.
TEST_CASE("a replica that loses its state and keeps its incarnation hides its new events") {
    const causality::replica_id before{1, 1};
    const vector_clock<> at_peer{{before, 2}};
    vector_clock<> same_incarnation;
    REQUIRE(same_incarnation.increment(before).has_value());
    CHECK(happened_before(same_incarnation, at_peer));

    vector_clock<> new_incarnation;
    REQUIRE(new_incarnation.increment(causality::replica_id{1, 2}).has_value());
    CHECK(concurrent(new_incarnation, at_peer));
}
