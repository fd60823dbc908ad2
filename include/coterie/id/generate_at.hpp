// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes an id for a given time, for example for an old row that is imported:
//
//   expected<id::uuid, id::id_error> key = id::generate_uuid_v7_at(row.created);
//
// Each id has new secure random bits, so ids of the same millisecond are in random order. These calls do not affect
// the order of the ids from generate_ulid() and generate_uuid_v7().

#include <array>
#include <chrono>
#include <cstddef>

#include <coterie/core/expected.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// Makes a ULID of a time, rounded down to milliseconds, and 80 secure random bits.
/// Errors: before_epoch, time_exhausted, no_entropy. Thread safety: any number of threads.
template <class Duration>
[[nodiscard]] expected<ulid, id_error> generate_ulid_at(std::chrono::sys_time<Duration> t);

/// Makes a version 7 UUID of a time, rounded down to milliseconds, and 74 secure random bits.
/// Errors: before_epoch, time_exhausted, no_entropy. Thread safety: any number of threads.
template <class Duration>
[[nodiscard]] expected<uuid, id_error> generate_uuid_v7_at(std::chrono::sys_time<Duration> t);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <class Id, class Duration, class Compose>
expected<Id, id_error> compose_at(std::chrono::sys_time<Duration> t, Compose compose) {
    // A time such as sys_seconds::max() would overflow as milliseconds. `compose` checks the exact limit.
    const double seconds = std::chrono::duration<double>(t.time_since_epoch()).count();
    if (seconds < 0) return unexpected(id_error{id_errc::before_epoch});
    if (!(seconds < 1e12)) return unexpected(id_error{id_errc::time_exhausted});

    std::array<std::byte, 10> random{};
    const auto fill = [&random](os_entropy& entropy) { return entropy.fill(random); };
    if (!with_this_threads(&thread_generators::entropy, fill).has_value())
        return unexpected(id_error{id_errc::no_entropy});
    const auto made = compose(std::chrono::time_point_cast<std::chrono::milliseconds>(t), random);
    if (!made.has_value()) return unexpected(id_error{made.error()});
    return *made;
}

}  // namespace detail

template <class Duration>
expected<ulid, id_error> generate_ulid_at(std::chrono::sys_time<Duration> t) {
    return detail::compose_at<ulid>(t, ulid::compose);
}

template <class Duration>
expected<uuid, id_error> generate_uuid_v7_at(std::chrono::sys_time<Duration> t) {
    return detail::compose_at<uuid>(t, uuid::compose_v7);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
