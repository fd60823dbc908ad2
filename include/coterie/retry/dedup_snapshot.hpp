// SPDX-License-Identifier: BSL-1.0
#pragma once

// The content of a dedup window (dedup_window.hpp) without its clock, so that it can outlive the process.

#include <chrono>
#include <optional>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The content of a dedup window, as ages of keys.
///
/// A steady time means nothing to the next process, but an age does. The codec is in dedup_wire.hpp.
template <class Key>
struct dedup_snapshot {
    /// A key, and how long ago it was seen.
    struct entry {
        std::chrono::nanoseconds age{};
        Key key;
        friend bool operator==(const entry&, const entry&) = default;
    };

    /// The keys, the oldest first. No age is negative.
    std::vector<entry> seen;
    /// How long ago the last forgotten key was seen. A window forgets keys for lack of room, or after `remember_for`.
    std::optional<std::chrono::nanoseconds> forgotten_for;

    friend bool operator==(const dedup_snapshot&, const dedup_snapshot&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
