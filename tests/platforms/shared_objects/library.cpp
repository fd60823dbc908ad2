// SPDX-License-Identifier: BSL-1.0
#include "platforms/shared_objects/library.hpp"

#include <coterie/core/assert.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/host.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/membership/swim.hpp>

using namespace coterie;

struct own_layout : id::layouts::twitter {};

#ifdef SECOND_LIBRARY
library second_library() {
#else
library first_library() {
#endif
    return {
        .ulid = [] { return id::generate_ulid().value(); },
        .snowflake =
            [] {
                return id::snowflake_generator(own_layout{}, id::static_lease(1), no_mark())
                    .next()
                    .value()
                    .value();
            },
        .default_hash_key = [] { return default_hash_key(); },
        .break_precondition = [] { COTERIE_ASSERT(false); },
        .add_swim =
            [](host& node) {
                COTERIE_ASSERT(
                    node.add("members",
                             membership::swim({.name = node.name(), .address = node.address()}, {}))
                        .has_value());
            }};
}
