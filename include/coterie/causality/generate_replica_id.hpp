// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes a replica id that no process has had. Take one at each start: it is safe with any stored state, whether that
// is current, old or lost.
//
//   const causality::replica_id me = causality::generate_replica_id().value();

#include <array>
#include <cstddef>

#include <coterie/causality/replica_id.hpp>  // IWYU pragma: export
#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// Returns an id of 128 random bits from an environment, a host or a simulated node.
///
/// You may overwrite its member `id` with the number of your node. Errors: those of the entropy source.
template <coterie::detail::gives_environment Environment>
[[nodiscard]] expected<replica_id, entropy_errc> generate_replica_id(Environment&& env) {
    std::array<std::byte, 16> bytes{};
    const auto filled = coterie::detail::environment_in(env).fill(bytes);
    if (!filled.has_value()) return unexpected(filled.error());
    return replica_id::from_bytes(bytes);
}

/// Returns an id of 128 random bits from the machine.
[[nodiscard]] inline expected<replica_id, entropy_errc> generate_replica_id() {
    return causality::generate_replica_id(system_environment());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
