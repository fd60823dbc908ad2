// SPDX-License-Identifier: BSL-1.0
#pragma once

// The names of enumerators, taken from __PRETTY_FUNCTION__ because C++20 has no reflection.
//
// The details of printing are not in the namespace `adapt`. After `using namespace coterie`, that namespace would make
// a user's own `adapt` ambiguous.

#include <cstddef>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Returns "X" for a signature that ends in "[with T = X]".
constexpr std::string_view argument_in(std::string_view signature) {
    signature.remove_suffix(1);
    return signature.substr(signature.find("= ") + 2);
}

// The return types are `auto`, because g++ would append the definition of std::string_view to the signature.
template <class T>
constexpr auto spelling_of() {
    return argument_in(__PRETTY_FUNCTION__);
}
template <auto Value>
constexpr auto spelling_of() {
    return argument_in(__PRETTY_FUNCTION__);
}

template <class E>
concept scoped_enum = std::is_enum_v<E> && !std::is_convertible_v<E, std::underlying_type_t<E>>;

/// An enum in the library's namespace. A user's enums must not get the library's `<<` and formatters.
template <class E>
concept library_enum = scoped_enum<E> && spelling_of<E>().starts_with("coterie::");

/// Returns the name of an enumerator from 0 to 63. For any other value the result is empty.
template <class E>
    requires scoped_enum<E>
std::string_view enumerator_name(E e) {
    constexpr std::size_t count = std::is_same_v<std::underlying_type_t<E>, bool> ? 2 : 64;
    const auto spelling = [e]<std::size_t... I>(std::index_sequence<I...>) {
        static constexpr std::string_view all[] = {spelling_of<static_cast<E>(I)>()...};
        std::string_view found;
        ((found = e == static_cast<E>(I) ? all[I] : found), ...);
        return found;
    }(std::make_index_sequence<count>());
    // An enumerator is spelled "color::red", and a value without a name "(color)9".
    const std::size_t end = spelling.find_last_of(":)");
    if (end == std::string_view::npos || spelling[end] == ')') return {};
    return spelling.substr(end + 1);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
