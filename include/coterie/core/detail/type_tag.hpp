// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells types apart without run-time type information, also across shared objects.

#include <cstring>

#include <coterie/core/detail/type_name.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

struct type_tag {
    const char* name;
};

template <class T>
inline constexpr type_tag tag_of{text_with_name_of<T>()};

/// A shared object may have its own copy of a tag, so the names are compared as well.
[[nodiscard]] inline bool is_same_type(const type_tag& a, const type_tag& b) noexcept {
    return &a == &b || std::strcmp(a.name, b.name) == 0;
}

template <class T>
[[nodiscard]] bool is_tag_of(const type_tag& tag) noexcept {
    return is_same_type(tag, tag_of<T>);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
