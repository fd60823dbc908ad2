// SPDX-License-Identifier: BSL-1.0

// What exists once in a process does so across shared objects that are built with -fvisibility=hidden.

#include <algorithm>
#include <chrono>
#include <functional>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "core/child.hpp"
#include "platforms/shared_objects/library.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

template <class Id>
bool grow_by_turns(Id (*library::*make)()) {
    std::vector<Id> made;
    for (int i = 0; i < 500; ++i)
        for (const library& each : {first_library(), second_library()})
            made.push_back((each.*make)());
    return std::ranges::adjacent_find(made, std::greater_equal()) == made.end();
}

}  // namespace

TEST_CASE("the ULIDs of a thread grow") { CHECK(grow_by_turns(&library::ulid)); }

TEST_CASE("the Snowflakes of a worker grow, and none comes twice") {
    CHECK(grow_by_turns(&library::snowflake));
}

TEST_CASE("the hash key is that of the process, or of the scope") {
    CHECK(first_library().default_hash_key() == process_hash_key());
    const hash_key own{1, 2};
    const hash_key_scope scope(own);
    CHECK(first_library().default_hash_key() == own);
}

TEST_CASE("the assert handler is called") {
    CHECK(test::broken_precondition(second_library().break_precondition) == "false");
}

TEST_CASE("a host finds the protocol that another object has added, and only as its own type") {
    sim::world world(1);
    sim::host_network net(world);
    net.add("a", first_library().add_swim);
    world.run_for(std::chrono::seconds(1));
    CHECK(world.program<sim::host>(0)->find<membership::swim>("members") != nullptr);
    CHECK_THAT(test::broken_precondition([&] { (void)world.program<int>(0); }),
               Catch::Matchers::ContainsSubstring("is_tag_of"));
}
