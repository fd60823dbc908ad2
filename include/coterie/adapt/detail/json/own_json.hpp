// SPDX-License-Identifier: BSL-1.0
#pragma once

// Whether a user has given a type a conversion to or from JSON.

#include <concepts>
#include <type_traits>
#include <utility>

#include <nlohmann/json.hpp>  // IWYU pragma: keep
#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/core/detail/type_name.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// nlohmann-json converts every enum and container itself, and checks no range. These functions rank as its own do, so a
/// call is valid and returns void only if it finds a user's function.
namespace json_probe {

template <class Json, class T>
int to_json(Json&, const T&);
template <class Json, class T>
int from_json(const Json&, T&);

template <class Json, class T>
concept is_written =
    std::is_void_v<decltype(to_json(std::declval<Json&>(), std::declval<const T&>()))>;
template <class Json, class T>
concept is_read =
    std::is_void_v<decltype(from_json(std::declval<const Json&>(), std::declval<T&>()))>;

}  // namespace json_probe

template <class T>
concept needs_json_probe = std::is_enum_v<T> || coterie::detail::container_field<T>;

/// nlohmann-json has more specialised functions for the standard containers, which the probe would take for a user's.
template <class T>
concept probed_type = needs_json_probe<T> && !coterie::detail::has_name_prefix<T>("std::");

// NOLINTBEGIN(misc-include-cleaner): they come from a detail of <nlohmann/json.hpp>
/// The objects through which nlohmann-json calls a free or friend function.
inline constexpr const auto& call_to_json = nlohmann::to_json;
inline constexpr const auto& call_from_json = nlohmann::from_json;
// NOLINTEND(misc-include-cleaner)

/// A type with a free or friend `to_json`.
template <class Json, class T>
concept has_to_json =
    (probed_type<T> && json_probe::is_written<Json, T>) ||
    (!needs_json_probe<T> && requires(Json& out, const T& x) { call_to_json(out, x); });

/// A type with a free or friend `from_json`.
template <class Json, class T>
concept has_from_json =
    (probed_type<T> && json_probe::is_read<Json, T>) ||
    (!needs_json_probe<T> && requires(const Json& in, T& x) { call_from_json(in, x); });

/// A type with a specialisation of adl_serializer. Only the primary template takes a value of any other type.
template <class T>
concept has_serializer = !requires(nlohmann::json& out) {
    nlohmann::adl_serializer<T>::template to_json<nlohmann::json, int>(out, 0);
};

/// A user's function often takes only one of the two kinds of JSON. It then serves the other through a copy.
template <class Json>
using other_json =
    std::conditional_t<std::same_as<Json, nlohmann::json>, nlohmann::ordered_json, nlohmann::json>;

template <class Json, class T>
concept has_any_to_json = has_to_json<Json, T> || has_to_json<other_json<Json>, T>;

template <class Json, class T>
concept has_any_from_json = has_from_json<Json, T> || has_from_json<other_json<Json>, T>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
