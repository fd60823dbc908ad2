// SPDX-License-Identifier: BSL-1.0
#pragma once

// The fields of a struct with COTERIE_FIELDS, and the kinds of standard types that a field can have. Text and JSON both
// follow this structure.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/core/detail/hash_traits.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A type may be only declared where a program first asks about it. A compiler would remember that it has no fields,
/// and the struct would lose its codec. A variable keeps its first value too, but only printing and JSON read it.
template <class T>
inline constexpr bool has_field_names = requires { T::coterie_field_names(); };

/// A struct with COTERIE_FIELDS that is no CRDT.
template <class T>
concept plain_struct = has_field_names<T> && has_fields<T> && !crdt_fields<T>;

/// Calls `f(name, field)` for each field of a struct.
template <class T, class F>
void for_each_named_field(T& x, const F& f) {
    std::string_view names = T::coterie_field_names();
    [[maybe_unused]] const auto visit = [&](auto& field) {
        names.remove_prefix(names.find_first_not_of(", "));
        const std::string_view name = names.substr(0, names.find_first_of(", "));
        names.remove_prefix(name.size());
        f(name, field);
    };
    x.coterie_fields()([&](auto&... fields) { (visit(fields), ...); });
}

template <class T, template <class...> class Template>
inline constexpr bool is_instance_of = false;
template <template <class...> class Template, class... Argument>
inline constexpr bool is_instance_of<Template<Argument...>, Template> = true;

template <class T>
concept duration_field = is_instance_of<T, std::chrono::duration>;

template <class T>
concept time_field = is_instance_of<T, std::chrono::time_point>;

template <class T>
concept optional_field = is_instance_of<T, std::optional>;

template <class T>
concept variant_field = is_instance_of<T, std::variant>;

template <class T>
concept tuple_field = is_instance_of<T, std::tuple> || is_instance_of<T, std::pair>;

/// An empty alternative of a variant needs no codec.
template <class T>
concept empty_field = std::is_empty_v<T> && std::is_aggregate_v<T> && !has_fields<T>;

template <class T>
inline constexpr bool is_template = false;
template <template <class...> class Template, class... Argument>
inline constexpr bool is_template<Template<Argument...>> = true;
template <template <class, std::size_t> class Template, class Element, std::size_t Size>
inline constexpr bool is_template<Template<Element, Size>> = true;

/// A container is recognised by its members, as it is for its codec. JSON is a range of itself, and no container.
template <class T>
concept container_field = is_template<T> && requires(const T& x) {
    requires !std::same_as<typename T::value_type, T>;
    requires !has_fields<T> && !library_crdt<T>;
    { *x.begin() } -> std::convertible_to<const typename T::value_type&>;
    x.end();
};

template <class T>
concept map_field = container_field<T> && requires { typename T::mapped_type; };

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
