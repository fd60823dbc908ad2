// SPDX-License-Identifier: BSL-1.0
#pragma once

// With which seeds a scenario is tried.

#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace coterie::test {

/// The number that an environment variable says, or else `number`.
[[nodiscard]] inline std::uint64_t variable_or(const char* name, std::uint64_t number) {
    const char* const given = std::getenv(name);
    if (given == nullptr) return number;
    const std::string_view digits = given;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return number;
}

/// COTERIE_TEST_SEEDS, where it says a number, or else `count`.
[[nodiscard]] inline std::uint64_t seeds_or(std::uint64_t count) {
    return variable_or("COTERIE_TEST_SEEDS", count);
}

/// Where the seeds of a scenario that must pass begin: COTERIE_FIRST_SEED, or else 1.
[[nodiscard]] inline std::uint64_t first_seed() { return variable_or("COTERIE_FIRST_SEED", 1); }

}  // namespace coterie::test
