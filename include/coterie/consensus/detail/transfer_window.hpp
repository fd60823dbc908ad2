// SPDX-License-Identifier: BSL-1.0
#pragma once

// The snapshot transfer (core/detail/snapshot_transfer.hpp) with the options of Raft. For consensus/raft.hpp.

#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/detail/snapshot_transfer.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

using coterie::detail::transfer_backoff;
using coterie::detail::transfer_failure;
using coterie::detail::transfer_window;

[[nodiscard]] constexpr coterie::detail::transfer_limits transfer_limits_of(
    const raft_options& options) noexcept {
    return {.part_bytes = options.snapshot_part_bytes,
            .max_in_flight_bytes = options.max_in_flight_bytes,
            .max_in_flight_parts = options.max_in_flight,
            .heartbeat_interval = options.heartbeat_interval,
            .timeout = options.election_timeout};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
