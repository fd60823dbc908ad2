// SPDX-License-Identifier: BSL-1.0
#pragma once

// The name and the kind of a type, without run-time type information.

#include <cstddef>
#include <string_view>
#include <type_traits>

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

/// Returns whether the qualified name of a type begins with `prefix`. MSVC writes it in brackets, after its keyword.
template <class T>
consteval bool has_name_prefix(std::string_view prefix) {
    const std::string_view text = text_with_name_of<T>();
#ifdef __GNUC__
    const std::size_t name = text.find("T = ") + 4;
#else
    const std::size_t name = text.find(' ', text.find('<')) + 1;
#endif
    return text.substr(name).starts_with(prefix);
}

template <class T>
consteval bool is_library_type() {
    return has_name_prefix<T>("coterie::");
}

template <class E>
concept scoped_enum = std::is_enum_v<E> && !std::is_convertible_v<E, std::underlying_type_t<E>>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
