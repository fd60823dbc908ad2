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

#include <coterie/core/detail/type_name.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Returns "X" for a signature that ends in "[with Value = X]".
constexpr std::string_view argument_in(std::string_view signature) {
    signature.remove_suffix(1);
    return signature.substr(signature.find("= ") + 2);
}

// The return type is `auto`, because g++ would append the definition of std::string_view to the signature.
template <auto Value>
constexpr auto spelling_of() {
    return argument_in(__PRETTY_FUNCTION__);
}

/// An enum in the library's namespace. A user's enums must not get the library's `<<` and formatters.
template <class E>
concept library_enum = scoped_enum<E> && is_library_type<E>();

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
