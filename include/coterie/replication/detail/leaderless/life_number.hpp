// SPDX-License-Identifier: BSL-1.0
#pragma once

// The number from which a node of a replicated map derives its request numbers and the names of its writes.

#include <cstdint>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/replication/store_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Returns a number that no other start of any node has.
///
/// A reused number would give two writes one dot, and lose one of them. The wall time separates two starts even if the
/// boot number repeats and the steady clock begins at zero each time.
template <class Key>
[[nodiscard]] std::uint64_t life_number(const store_identity<Key>& node, wall_time wall,
                                        steady_time now) noexcept {
    return coterie::detail::start_number(node.name, node.boot, now) ^
           coterie::detail::mix64(static_cast<std::uint64_t>(wall.time_since_epoch().count()));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
