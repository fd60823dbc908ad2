// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a type offers to be hashed by: a hash of its own, fields, bytes or elements.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <iosfwd>  // IWYU pragma: keep (std::char_traits)
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/hashable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// See core/hash_key.hpp.
struct hash_key;

}  // namespace coterie::inline COTERIE_DETAIL_ABI

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
concept hashed_as_word = (std::integral<T> || std::is_enum_v<T>) && sizeof(T) <= 8;

/// Whether == of a T compares element by element, for what is a string: its traits may say otherwise.
template <class T>
inline constexpr bool has_plain_traits = true;
// NOLINTBEGIN(misc-include-cleaner): char_traits is in <iosfwd>
template <class T>
    requires requires { typename T::traits_type; }
inline constexpr bool has_plain_traits<T> =
    std::is_same_v<typename T::traits_type, std::char_traits<typename T::value_type>>;
// NOLINTEND(misc-include-cleaner)

/// Single bytes in a row, whose == compares them.
template <class T>
concept hashed_as_bytes = has_plain_traits<T> && requires(const T& x) {
    { x.size() } -> std::convertible_to<std::size_t>;
    requires std::is_pointer_v<decltype(x.data())>;
    requires sizeof(*x.data()) == 1;
    requires std::has_unique_object_representations_v<std::remove_cvref_t<decltype(*x.data())>>;
};

/// Bytes whose number is part of the type, and a few words.
template <class T>
concept hashed_as_words =
    hashed_as_bytes<T> && std::tuple_size<T>::value % 8 == 0 && std::tuple_size<T>::value <= 32;

template <class T>
concept hashes_itself = requires(const T& x, const hash_key& key) {
    { x.hash(key) } -> std::same_as<std::uint64_t>;
};

/// A struct with a COTERIE_FIELDS of its own. An inherited one would miss the members of the derived struct.
template <class T>
concept has_fields = std::same_as<decltype(&T::coterie_check_fields), void (T::*)() const>;

template <class T>
concept hashed_by_its_bytes = requires(const T& x) {
    { x.bytes() } -> hashed_as_bytes;
};

template <class T>
concept hashed_as_tuple = requires { std::tuple_size<T>::value; };

template <class T>
concept hashed_as_optional = requires(const T& x) {
    { x.has_value() } -> std::same_as<bool>;
    *x;
} && !requires(const T& x) { x.error(); };

template <class T>
concept hashed_as_variant = requires(const T& x) {
    { x.index() } -> std::convertible_to<std::size_t>;
    { x.valueless_by_exception() } -> std::same_as<bool>;
};

/// Elements in an order that equal values share: not those of a hash table.
template <class T>
concept hashed_as_range = has_plain_traits<T> && requires(const T& x) {
    typename T::value_type;
    { x.size() } -> std::convertible_to<std::size_t>;
    x.begin() != x.end();
} && !requires(const T& x) { x.hash_function(); };

/// A hash table.
template <class T>
concept hashed_in_any_order = requires(const T& x) {
    typename T::value_type;
    x.hash_function();
    x.begin() != x.end();
};

/// A type that can be hashed without its std::hash.
template <class T>
concept has_parts =
    has_fields<T> || hashed_by_its_bytes<T> || hashed_as_bytes<T> || hashed_as_range<T> ||
    hashed_as_tuple<T> || hashed_as_optional<T> || hashed_as_variant<T> || hashed_in_any_order<T>;

/// A type of this library, whose std::hash has all 64 bits on every platform as `wide`.
template <class T>
concept hashed_wide = requires(const T& x) {
    { std::hash<T>::wide(x) } -> std::same_as<std::uint64_t>;
};

/// The standard types that have a std::hash, and whose `==` is known to compare all their parts.
template <class T>
inline constexpr bool compares_all_parts = false;
template <class T>
inline constexpr bool compares_all_parts<std::optional<T>> = true;
template <template <class...> class String, class Char, class... Rest>
// NOLINTNEXTLINE(misc-include-cleaner): char_traits is in <iosfwd>
inline constexpr bool compares_all_parts<String<Char, std::char_traits<Char>, Rest...>> = true;
template <template <class...> class Variant, class... T>
    requires hashed_as_variant<Variant<T...>>
inline constexpr bool compares_all_parts<Variant<T...>> = true;
template <template <class...> class Vector, class Allocator>
    requires std::same_as<typename Vector<bool, Allocator>::allocator_type, Allocator>
inline constexpr bool compares_all_parts<Vector<bool, Allocator>> = true;

/// A type whose std::hash alone knows what its `==` compares. The standard types and the library's ids are hashed by
/// their content instead, because collisions in a std::hash are collisions with every key.
template <class T>
concept has_own_std_hash = !compares_all_parts<T> && hashable<T> && !hashed_wide<T> &&
                           !requires { typename std::hash<T>::compares_all_bytes; };

/// Returns whether a type, or a part of it, has a hash of its own. `Outer` are the types that contain it, so that a
/// recursive type ends the search.
template <class T, class... Outer>
consteval bool has_own_hash_inside();

template <class T, class... Outer>
inline constexpr bool has_own_hash_in_arguments = false;
template <template <class...> class Template, class... Argument, class... Outer>
    requires hashed_as_tuple<Template<Argument...>> || hashed_as_optional<Template<Argument...>> ||
                 hashed_as_variant<Template<Argument...>>
inline constexpr bool has_own_hash_in_arguments<Template<Argument...>, Outer...> =
    (has_own_hash_inside<std::remove_cv_t<Argument>, Outer...>() || ...);

/// Called with the fields of a struct, it returns whether any of them has a hash of its own.
template <class... Outer>
struct own_hash_in_fields {
    template <class... Field>
    std::bool_constant<(has_own_hash_inside<Field, Outer...>() || ...)> operator()(
        const Field&... /*fields*/) const {
        return {};
    }
};

template <class T, class... Outer>
consteval bool has_own_hash_inside() {
    if constexpr (std::is_scalar_v<T> || std::is_empty_v<T> || (std::same_as<T, Outer> || ...)) {
        return false;
    } else if constexpr (hashes_itself<T> || has_own_std_hash<T>) {
        return true;
    } else if constexpr (has_fields<T>) {
        using fields = own_hash_in_fields<T, Outer...>;
        return decltype(std::declval<const T&>().coterie_fields()(fields()))::value;
    } else if constexpr (hashed_as_range<T> || hashed_in_any_order<T>) {
        return has_own_hash_inside<typename T::value_type, T, Outer...>();
    } else {
        return has_own_hash_in_arguments<T, Outer...>;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
