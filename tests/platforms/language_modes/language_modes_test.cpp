// SPDX-License-Identifier: BSL-1.0
// One program that is linked from a C++20 unit and a C++23 unit.
#include <cstdint>
#include <set>

#include <coterie/core/expected.hpp>

#include "platforms/language_modes/unit.hpp"
#include "support/catch.hpp"

TEST_CASE("C++23 finds one expected after using namespace for both std and coterie") {
    using namespace std;
    using namespace coterie;
    const unexpect_t tag = unexpect;
    const expected<int, int> failed(tag, 1);
    CHECK((failed == unexpected(1)));
    CHECK_THROWS_AS(failed.value(), bad_expected_access<int>);
}

TEST_CASE("the language modes have distinct types") {
    CHECK_FALSE(cxx20_unit().has_std_expected);
    CHECK(cxx23_unit().has_std_expected);
    CHECK((*cxx20_unit().id_type != *cxx23_unit().id_type));
}

TEST_CASE("the language modes store the same bytes for a seed, and read each other's") {
    const auto bytes = cxx20_unit().seeded_run(1);
    CHECK((bytes == cxx23_unit().seeded_run(1)));
    CHECK((bytes != cxx23_unit().seeded_run(2)));
    CHECK((bytes == cxx20_unit().decode_and_encode(bytes)));
    CHECK((bytes == cxx23_unit().decode_and_encode(bytes)));
}

TEST_CASE("the language modes share the assert handler") {
    const language_unit::handler own = [](const char*, const char*, unsigned) {};
    const language_unit::handler before = cxx20_unit().set_assert_handler(own);
    CHECK((cxx23_unit().set_assert_handler(before) == own));
}

TEST_CASE("Snowflake generators of one worker in both language modes repeat no id") {
    std::set<std::uint64_t> ids;
    for (int round = 0; round < 1'000; ++round) {
        ids.insert(cxx20_unit().snowflake());
        ids.insert(cxx23_unit().snowflake());
    }
    CHECK(ids.size() == 2'000);
}
