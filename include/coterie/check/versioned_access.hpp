// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes with their versions, for session_guarantees.hpp and bounded_staleness.hpp. Versions come from the
// system under test: a number, a hybrid timestamp, a version vector.

#include <concepts>
#include <cstdint>

#include <coterie/check/history.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The kind of an access: a read or a write.
enum class access_kind : std::uint8_t {
    read,
    write
};

/// A completed read or write, with its version.
///
/// A read has the version that it saw, a write the version that it made. A key that nobody has written has the version
/// Version(). Versions need `<=` alone, which may be a partial order.
template <class Key, class Version>
    requires requires(const Version& version) {
        { version <= version } -> std::convertible_to<bool>;
    }
struct versioned_access {
    client_id client;
    access_kind kind;
    Key key;
    Version version;
    // NOLINTBEGIN(readability-redundant-member-init): so that g++ takes an access without them
    steady_time invoked{};
    steady_time completed{};
    // NOLINTEND(readability-redundant-member-init)
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
