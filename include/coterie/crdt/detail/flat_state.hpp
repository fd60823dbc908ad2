// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells the CRDTs whose size alone shows whether a decoder admits them. All others are decoded to find out.

#include <array>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/type_name.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class T>
consteval bool is_scalar();

/// Whether the library encodes a template by its arguments, and these are scalars. A tag, such as a layout, has no codec.
template <class T>
inline constexpr bool is_made_of_scalars = coterie::detail::is_library_type<T>();
template <template <class...> class Template, class... T>
    requires(coterie::detail::is_library_type<Template<T...>>())
inline constexpr bool is_made_of_scalars<Template<T...>> =
    ((!encodable<T> || is_scalar<T>()) && ...);
template <class T>
inline constexpr bool is_made_of_scalars<std::optional<T>> = is_scalar<T>();
template <class T, std::size_t N>
inline constexpr bool is_made_of_scalars<std::array<T, N>> = is_scalar<T>();

struct are_fields_scalars {
    template <class... Field>
    std::bool_constant<(is_scalar<Field>() && ...)> operator()(const Field&... /*fields*/) const {
        return {};
    }
};

/// Returns whether a type is a number, an id or another small value that always decodes from its own encoding. A user's
/// codec may refuse its own value, so no type with one counts, however small it is.
template <class T>
consteval bool is_scalar() {
    if constexpr (!std::is_trivially_copyable_v<T> || sizeof(T) > 16) {
        return false;
    } else if constexpr (coterie::detail::wire_integer<T> || std::same_as<T, bool>) {
        return true;
    } else if constexpr (is_encoded_by<T, coterie::detail::fields_codec>) {
        return decltype(std::declval<const T&>().coterie_fields()(are_fields_scalars()))::value;
    } else if constexpr (is_encoded_by<T, coterie::detail::default_codec>) {
        return std::is_scalar_v<T> || requires { typename T::period; };
    } else {
        return is_made_of_scalars<T>;
    }
}

template <class T>
concept scalar_or_string = is_scalar<T>() || std::same_as<T, std::string>;

/// Whether a type has a fixed depth, and takes memory in proportion to its encoding: a scalar, a string, or one of the
/// library's CRDTs of these.
template <class T>
inline constexpr bool is_flat = scalar_or_string<T>;
template <template <class...> class Crdt, class... T>
    requires(is_library_template(Crdt<T...>::type_on_wire))
inline constexpr bool is_flat<Crdt<T...>> = (is_flat<T> && ...);

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
