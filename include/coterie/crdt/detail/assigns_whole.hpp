// SPDX-License-Identifier: BSL-1.0
#pragma once

// A register copies a value before it replaces its own, since an assignment that throws may leave half of each. The
// copy of a string allocates, and so costs several times as much as its assignment.

#include <concepts>
#include <string>
#include <type_traits>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// A type whose copy assignment has no effect if it throws. The standard promises that for strings: [string.require].
template <class T>
concept assigns_whole = std::is_nothrow_copy_assignable_v<T> || std::same_as<T, std::string>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
