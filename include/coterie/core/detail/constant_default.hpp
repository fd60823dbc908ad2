// SPDX-License-Identifier: BSL-1.0
#pragma once

// Whether the default value of a type is a constant. The bytes of a struct with COTERIE_FIELDS depend on it.
//
// With libstdc++, g++ 11 and clang 16 cannot make a std::string at compile time. They can only assume from the types of
// the fields what a newer compiler would find. Digests follow that assumption, so that replicas from different compilers
// agree. A stored value never does, because a wrong assumption would replace a field by the reader's default.
// The same holds for a std::vector with _GLIBCXX_DEBUG.

#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
concept has_constant_default = requires { typename std::bool_constant<((void)T(), true)>; };

#if COTERIE_DETAIL_CONSTEXPR_CONTAINERS && !defined(__clang__)

template <class T>
concept constant_by_default = has_constant_default<T>;
template <class T>
concept assumed_constant_by_default = false;

#else

template <class T>
constexpr bool make_default() {
    [[maybe_unused]] const T x = T();
    return true;
}

/// The same question, asked through a function. Old compilers instantiate the constructors only for this form.
template <class T>
concept makes_constant_default = std::is_default_constructible_v<T> && requires {
    typename std::bool_constant<detail::make_default<T>()>;
};

template <class T>
consteval bool is_constant_elsewhere();

/// The overloads of `has_constant_parts` answer for the standard types that hold other types.
consteval bool has_constant_parts(const void* /*other*/) { return false; }
template <class Char>
consteval bool has_constant_parts(const std::basic_string<Char>* /*empty*/) {
    return true;
}
template <class T>
consteval bool has_constant_parts(const std::vector<T>* /*empty*/) {
    return true;
}
template <class T>
consteval bool has_constant_parts(const std::optional<T>* /*empty*/) {
    return true;
}
template <template <class...> class Variant, class First, class... Rest>
    requires requires(const Variant<First, Rest...>& x) { x.valueless_by_exception(); }
consteval bool has_constant_parts(const Variant<First, Rest...>* /*variant*/) {
    return is_constant_elsewhere<First>();
}
template <template <class...> class Tuple, class... T>
    requires(std::tuple_size<Tuple<T...>>::value == sizeof...(T))
consteval bool has_constant_parts(const Tuple<T...>* /*tuple*/) {
    return (is_constant_elsewhere<T>() && ...);
}
template <template <class, std::size_t> class Array, class T, std::size_t Size>
    requires(std::tuple_size<Array<T, Size>>::value == Size)
consteval bool has_constant_parts(const Array<T, Size>* /*array*/) {
    return is_constant_elsewhere<T>();
}

/// clang 19 makes a constant of the std::string of libstdc++ 12 only as a member.
template <class T>
struct as_member {
    T member;
};

/// Tells by its result type whether a field such as a std::string is all that keeps a struct from being a constant.
struct field_type_check {
    template <class... Field>
    auto operator()(const Field&... /*fields*/) const {
        return std::bool_constant<(is_constant_elsewhere<Field>() && ...) &&
                                  !(makes_constant_default<as_member<Field>> && ...)>();
    }
};

/// Returns whether a compiler that has constant strings finds the default constant. Such a compiler rejects an
/// aggregate of these fields whose default is computed, unless the aggregate declares that.
template <class T>
consteval bool is_constant_elsewhere() {
    if constexpr (makes_constant_default<T>) {
        return true;
    } else if constexpr ((COTERIE_DETAIL_CONSTEXPR_CONTAINERS != 0 &&
                          makes_constant_default<std::string>) ||
                         requires { requires !T::has_constant_defaults; }) {
        return false;
    } else if constexpr (requires(const T& x) { x.coterie_fields(); }) {
        return std::is_aggregate_v<T> &&
               decltype(std::declval<const T&>().coterie_fields()(field_type_check()))::value;
    } else {
        return detail::has_constant_parts(static_cast<const T*>(nullptr));
    }
}

template <class T>
concept constant_by_default = has_constant_default<T> || makes_constant_default<T>;
template <class T>
concept assumed_constant_by_default = is_constant_elsewhere<T>();

#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
