// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells types apart without run-time type information, also across shared objects.

#include <cstring>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A text that holds the name of a type. Compilers spell it differently.
template <class T>
consteval const char* text_with_name_of() {
#ifdef __GNUC__
    return __PRETTY_FUNCTION__;
#else
    return __FUNCSIG__;
#endif
}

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
