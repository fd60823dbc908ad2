// SPDX-License-Identifier: BSL-1.0
#include "platforms/language_modes/unit.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/random.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/snowflake_generator.hpp>

using namespace coterie;

namespace {

struct order {
    std::string item = "tea";
    std::uint32_t amount = 1;
    COTERIE_FIELDS(item, amount)
};

std::vector<std::byte> seeded_run(std::uint64_t seed) {
    rng random(seed);
    std::vector<order> orders(100);
    for (order& one : orders) {
        if (bernoulli(random, 0.5)) one.item = std::to_string(random());
        one.amount = uniform_between(random, 0U, 3U);
    }
    return encode(orders);
}

std::vector<std::byte> decode_and_encode(const std::vector<std::byte>& bytes) {
    return encode(decode<std::vector<order>>(bytes).value());
}

std::uint64_t snowflake_of_new_generator() {
    id::snowflake_generator generator(id::layouts::twitter{}, id::static_lease(1), no_mark());
    return generator.next().value().value();
}

}  // namespace

#if __cplusplus > 202002L
language_unit cxx23_unit() {
#else
language_unit cxx20_unit() {
#endif
    return {.has_std_expected = COTERIE_HAS_STD_EXPECTED == 1,
            .id_type = &typeid(id::snowflake<id::layouts::twitter>),
            .seeded_run = seeded_run,
            .decode_and_encode = decode_and_encode,
            .set_assert_handler = set_assert_handler,
            .snowflake = snowflake_of_new_generator};
}
