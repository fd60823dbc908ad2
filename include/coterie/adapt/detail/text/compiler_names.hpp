// SPDX-License-Identifier: BSL-1.0
#pragma once

// The names of types and enumerators, taken from __PRETTY_FUNCTION__.
//
// The printing headers recognise the library's types by these names. A forward declaration would also declare the
// namespace of the module, and after `using namespace coterie` that makes a user's own `retry` or `replication`
// ambiguous. For the same reason, these details are not in the namespace `adapt`.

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

/// Returns "crdt::or_set" for "coterie::v0::crdt::or_set<int>". It is empty for a type outside the library.
constexpr std::string_view name_in_library(std::string_view type) {
    if (!type.starts_with("coterie::")) return {};
    type.remove_prefix(9);
    // Only some compilers spell the inline namespace.
    if (type.starts_with("v0")) type.remove_prefix(type.find("::") + 2);
    const std::size_t open = type.find('<');
    int depth = 0;
    for (std::size_t i = open; i < type.size(); ++i) {
        depth += type[i] == '<' ? 1 : type[i] == '>' ? -1 : 0;
        // A nested type such as lww_map<int, int>::row must not get the name of its parent.
        if (depth == 0 && i + 1 != type.size()) return type;
    }
    return type.substr(0, open);
}

template <class T>
inline constexpr std::string_view library_name = name_in_library(spelling_of<T>());

/// A string literal as a template argument.
template <std::size_t Size>
struct name_literal {
    char text[Size]{};

    // NOLINTNEXTLINE(google-explicit-constructor): a template argument must convert implicitly
    consteval name_literal(const char (&literal)[Size]) {
        for (std::size_t i = 0; i < Size; ++i) text[i] = literal[i];
    }
};

/// A type of the library with one of these names, with any template arguments.
template <class T, name_literal... Names>
concept library_type = ((library_name<T> == std::string_view(Names.text)) || ...);

template <class E>
concept scoped_enum = std::is_enum_v<E> && !std::is_convertible_v<E, std::underlying_type_t<E>>;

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
