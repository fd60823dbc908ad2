// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes a struct with COTERIE_FIELDS as JSON, and the types that its fields can have. field_input.hpp reads them.

#include <concepts>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <variant>

#include <coterie/adapt/detail/json/json_values.hpp>
#include <coterie/adapt/detail/json/own_json.hpp>
#include <coterie/adapt/detail/text/duration_unit.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The number that stands for an enum or a char. The sign of char differs between platforms.
template <class T>
struct json_number : std::type_identity<T> {};
template <>
struct json_number<char> : std::type_identity<unsigned char> {};
template <class E>
    requires std::is_enum_v<E>
struct json_number<E> : json_number<std::underlying_type_t<E>> {};

template <class T>
concept json_as_number = std::is_enum_v<T> || std::same_as<T, char>;

template <class T>
concept json_container =
    coterie::detail::container_field<T> && !std::convertible_to<const T&, std::string_view>;

/// A map with one value for each key, whose keys have a text.
template <class T>
concept json_object_map = coterie::detail::map_field<T> && json_key<typename T::key_type> &&
                          !std::same_as<typename T::key_type, char> &&
                          requires(const T& x, const typename T::key_type& key) { x.at(key); };

template <class Json, coterie::detail::plain_struct T>
void write_json_struct(Json& out, const T& x) {
    if constexpr (has_to_json<Json, T>) {
        call_to_json(out, x);
    } else if constexpr (has_to_json<other_json<Json>, T>) {
        out = Json(other_json<Json>(x));
    } else {
        out = Json::object();
        coterie::detail::for_each_named_field(x, [&out](std::string_view name, const auto& field) {
            detail::write_json_field(out[std::string(name)], field);
        });
    }
}

template <class Json, class T>
void write_json_field(Json& out, const T& x) {
    namespace kinds = coterie::detail;
    const auto append = [&](const auto& part) {
        detail::write_json_field(out.emplace_back(), part);
    };
    if constexpr (has_serializer<T> || (probed_type<T> && has_any_to_json<Json, T>)) {
        constexpr bool is_direct = probed_type<T> && !has_serializer<T>
                                       ? has_to_json<Json, T>
                                       : std::is_constructible_v<Json, const T&>;
        out = Json(std::conditional_t<is_direct, Json, other_json<Json>>(x));
    } else if constexpr (json_as_number<T>) {
        out = static_cast<typename json_number<T>::type>(x);
    } else if constexpr (kinds::duration_field<T>) {
        out = x == T::max() ? "no_limit"
                            : Json(x.count()).dump() + kinds::unit_of<typename T::period>();
    } else if constexpr (kinds::time_field<T>) {
        detail::write_json_field(out, x.time_since_epoch());
    } else if constexpr (kinds::optional_field<T>) {
        out = nullptr;
        if (x.has_value()) detail::write_json_field(out, *x);
    } else if constexpr (kinds::variant_field<T>) {
        out = Json::object({{"index", x.index()}});
        std::visit([&out](const auto& held) { detail::write_json_field(out["value"], held); }, x);
    } else if constexpr (kinds::tuple_field<T>) {
        out = Json::array();
        std::apply([&](const auto&... parts) { (append(parts), ...); }, x);
    } else if constexpr (json_object_map<T>) {
        out = Json::object();
        for (const auto& [key, value] : x) detail::write_json_field(out[key_text(key)], value);
    } else if constexpr (json_container<T>) {
        out = Json::array();
        for (const typename T::value_type& element : x) append(element);
    } else if constexpr (std::is_constructible_v<Json, const T&>) {
        out = x;
    } else if constexpr (has_to_json<other_json<Json>, T>) {
        out = Json(other_json<Json>(x));
    } else {
        constexpr bool is_writable = kinds::empty_field<T>;
        static_assert(
            is_writable,
            "a field or an element has no JSON: give its type COTERIE_FIELDS or a to_json");
        out = Json::object();
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
