// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of the generators of ULIDs and UUIDv7s. Ids of one millisecond have the same time and differ in a random
// part, the tail. The tail is counted up. The options say by how much, where a new tail may begin, and what happens
// when the clock steps back (clock_policy.hpp).
//
//   id::ulid_generator ids({.increment = id::tail_increment::one});    // fast, and easy to guess
//
// Source: RFC 9562, section 6.2; the monotonicity of the ULID specification.

#include <cstdint>

#include <coterie/id/clock_policy.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The step between two ids of the same unit of time.
enum class tail_increment : std::uint8_t {
    random,  ///< counts up by 1 to 2^32: an id does not help to guess the next one
    one,     ///< by 1: the fastest, and as guessable as it sounds
};

/// The options of a generator of ULIDs or UUIDv7s.
struct monotonic_options {
    clock_policy clock{};
    tail_increment increment = tail_increment::random;
    /// True: a new tail begins with a zero bit, so at least half of its range is left. False: a tail may begin
    /// anywhere, and a unit of time may be full after a few ids.
    bool headroom = true;

    /// Returns a message that names an invalid option, or null if all are valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (increment > tail_increment::one) return "increment: expected random or one";
        return clock.find_bad();
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
