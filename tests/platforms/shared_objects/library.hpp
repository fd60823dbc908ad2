// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a shared object with hidden symbols offers. library.cpp is built twice, as the first and as the second one.

#include <cstdint>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/id/ulid.hpp>

struct library {
    coterie::id::ulid (*ulid)();
    std::uint64_t (*snowflake)();  ///< of a generator that is made for this call
    coterie::hash_key (*default_hash_key)();
    void (*break_precondition)();
    void (*add_swim)(coterie::host&);
};

[[gnu::visibility("default")]] library first_library();
[[gnu::visibility("default")]] library second_library();
