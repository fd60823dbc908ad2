// SPDX-License-Identifier: BSL-1.0
#pragma once

// An empty value, for templates that need a type where there is nothing to say. An example is an operation without
// input:
//
//   check::history<nothing, id::ulid> h;     // each operation asks for an id, and gets one

#include <compare>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// An empty value, for templates that need a value. A regular type; its encoding has no bytes.
struct nothing {
    friend constexpr auto operator<=>(const nothing&, const nothing&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
