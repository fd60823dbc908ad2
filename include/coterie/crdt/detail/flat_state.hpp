// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells the CRDTs whose size alone shows whether a decoder's limits admit them. All others are decoded to find out.

#include <string>
#include <type_traits>

#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Whether a type has a fixed depth, and takes memory in proportion to its encoding: a number, an id, a string, or one
/// of the library's CRDTs of these.
template <class T>
inline constexpr bool is_flat = std::is_trivially_copyable_v<T> && sizeof(T) <= 16;
template <>
inline constexpr bool is_flat<std::string> = true;
template <template <class...> class Crdt, class... T>
    requires(is_library_template(Crdt<T...>::type_on_wire))
inline constexpr bool is_flat<Crdt<T...>> = (is_flat<T> && ...);

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
