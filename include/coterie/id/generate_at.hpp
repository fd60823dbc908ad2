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

#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/generate.hpp>  // IWYU pragma: export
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

/// Makes a ULID of a time and of the entropy of an environment.
template <environment Environment, class Duration>
[[nodiscard]] expected<ulid, id_error> generate_ulid_at(const Environment& env,
                                                        std::chrono::sys_time<Duration> t);

/// Makes a version 7 UUID of a time and of the entropy of an environment.
template <environment Environment, class Duration>
[[nodiscard]] expected<uuid, id_error> generate_uuid_v7_at(const Environment& env,
                                                           std::chrono::sys_time<Duration> t);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <class Id, class Entropy, class Duration, class Compose>
[[nodiscard]] expected<Id, id_error> compose_at(const Entropy& entropy,
                                                std::chrono::sys_time<Duration> t,
                                                Compose compose) {
    std::array<std::byte, 10> random{};
    if (!entropy.fill(random).has_value()) return unexpected(id_error{id_errc::no_entropy});
    const auto made = compose(whole_milliseconds(t), random);
    if (!made.has_value()) return unexpected(id_error{made.error()});
    return *made;
}

}  // namespace detail

template <class Duration>
expected<ulid, id_error> generate_ulid_at(std::chrono::sys_time<Duration> t) {
    return detail::compose_at<ulid>(system_environment(), t, ulid::compose);
}

template <class Duration>
expected<uuid, id_error> generate_uuid_v7_at(std::chrono::sys_time<Duration> t) {
    return detail::compose_at<uuid>(system_environment(), t, uuid::compose_v7);
}

template <environment Environment, class Duration>
expected<ulid, id_error> generate_ulid_at(const Environment& env,
                                          std::chrono::sys_time<Duration> t) {
    return detail::compose_at<ulid>(env, t, ulid::compose);
}

template <environment Environment, class Duration>
expected<uuid, id_error> generate_uuid_v7_at(const Environment& env,
                                             std::chrono::sys_time<Duration> t) {
    return detail::compose_at<uuid>(env, t, uuid::compose_v7);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
