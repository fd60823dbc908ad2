// SPDX-License-Identifier: BSL-1.0
#pragma once

// The texts of a struct with COTERIE_FIELDS, and of the standard types that its fields can have.

#include <concepts>
#include <cstddef>
#include <memory>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include <coterie/adapt/detail/text/duration_unit.hpp>
#include <coterie/adapt/detail/text/enum_names.hpp>
#include <coterie/adapt/detail/text/error_text.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/detail/text/own_text.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
concept has_printer = requires { sizeof(printer<T>); };

template <class T>
concept result_field = is_instance_of<T, expected>;

/// A type whose text consists of the texts of its template arguments.
template <class T>
concept wrapper = (has_printer<T> || optional_field<T> || variant_field<T> || tuple_field<T> ||
                   result_field<T> || container_field<T>) &&
                  !text_form<T>;

/// A struct that has no other text from the library.
template <class T>
concept field_struct = plain_struct<T> && !text_form<T> && !has_printer<T> &&
                       !std::convertible_to<const T&, std::string_view>;

template <class Formatters, class T>
concept has_own_formatter = Formatters::template has_own<T>;

template <class T, class Formatters>
concept struct_with =
    field_struct<T> && (std::is_void_v<Formatters> || has_own_formatter<Formatters, T>);

/// Holds for such a struct, and for a CRDT, container or result that has one at any depth.
/// With `Formatters`, only a struct with a formatter of its own counts.
template <class T, class Formatters = void>
inline constexpr bool holds_struct = struct_with<T, Formatters>;
template <template <class...> class Template, class... Argument, class Formatters>
    requires wrapper<Template<Argument...>>
inline constexpr bool holds_struct<Template<Argument...>, Formatters> =
    (holds_struct<std::remove_cv_t<Argument>, Formatters> || ...);
template <template <class, std::size_t> class Template, class Element, std::size_t Size,
          class Formatters>
    requires wrapper<Template<Element, Size>>
inline constexpr bool holds_struct<Template<Element, Size>, Formatters> =
    holds_struct<std::remove_cv_t<Element>, Formatters>;

// --- Structs

template <class Out>
struct field_check {
    template <class... Field>
    std::bool_constant<(can_print<Out, Field> && ...)> operator()(
        const Field&... /*fields*/) const {
        return {};
    }
};

template <class Out, class T>
concept can_print_fields =
    field_struct<T> &&
    (Out::template is_open<T> || decltype(std::declval<const T&>().coterie_fields()(
                                     field_check<typename Out::template opening<T>>()))::value);

template <class Out, class T>
void put_fields(Out& out, const T& x) {
    out("{");
    const char* separator = "";
    detail::for_each_named_field(x, [&]<class Field>(std::string_view name, const Field& field) {
        out(std::exchange(separator, ", "), name, ": ");
        // The other fields of a struct of CRDTs are still useful if one holds a type without a text.
        if constexpr (can_print<Out, Field>) {
            put_element_text(out, field);
        } else {
            out("?");
        }
    });
    out("}");
}

// --- Users' types

template <class T>
concept users_type = (std::is_class_v<T> || std::is_enum_v<T>) && !wrapper<T> &&
                     !duration_field<T> && !time_field<T>;

/// A stream takes any unscoped enum as a number, or even as a character.
template <class T>
concept streams_itself = (std::is_class_v<T> || scoped_enum<T>) && has_own_text<T>;

template <class Out, users_type T>
    requires std::is_enum_v<T> || empty_field<T> || streams_itself<T> ||
             has_own_formatter<typename Out::formatters, T> || can_print_fields<Out, T>
void put_field_text(Out& out, const T& x) {
    if constexpr (has_own_formatter<typename Out::formatters, T>) {
        out.text += Out::formatters::format(x);
    } else if constexpr (streams_itself<T>) {
        if constexpr (field_struct<T>) {
            if (in_own_text<T> == std::addressof(x)) return detail::put_fields(out, x);
        }
        out.text += detail::own_text(x);
    } else if constexpr (scoped_enum<T>) {
        put_enum(out, x);
    } else if constexpr (std::is_enum_v<T>) {
        out(+static_cast<std::underlying_type_t<T>>(x));
    } else if constexpr (empty_field<T>) {
        out("{}");
    } else {
        detail::put_fields(out, x);
    }
}

// --- Standard types

template <class Out, duration_field T>
    requires can_print<Out, typename T::rep>
void put_field_text(Out& out, const T& x) {
    x == T::max() ? out("no_limit") : out(x.count(), unit_of<typename T::period>());
}

template <class Out, time_field T>
    requires can_print<Out, typename T::duration>
void put_field_text(Out& out, const T& x) {
    out(x.time_since_epoch());
}

template <class Out, optional_field T>
    requires can_print<Out, typename T::value_type>
void put_field_text(Out& out, const T& x) {
    x.has_value() ? put_element_text(out, *x) : out("none");
}

template <class Out, class... T>
    requires(can_print<Out, T> && ...)
void put_field_text(Out& out, const std::variant<T...>& x) {
    if (x.valueless_by_exception()) return out("none");
    std::visit([&out](const auto& held) { put_element_text(out, held); }, x);
}

template <class Out, class... T>
    requires(can_print<Out, T> && ...)
void put_field_text(Out& out, const std::tuple<T...>& x) {
    out("(");
    [[maybe_unused]] const char* separator = "";
    std::apply(
        [&](const auto&... parts) {
            ((out(std::exchange(separator, ", ")), put_element_text(out, parts)), ...);
        },
        x);
    out(")");
}

template <class Out, container_field T>
    requires(!has_printer<T>) && can_print<Out, typename T::value_type>
void put_field_text(Out& out, const T& x) {
    if constexpr (map_field<T>) {
        put_map(out, x);
    } else {
        put_list(out, x);
    }
}

template <class Out, class T, class E>
    requires std::is_void_v<T> || can_print<Out, T>
void put_field_text(Out& out, const expected<T, E>& x) {
    if (!x.has_value()) {
        out("error: ");
        put_error(out, x.error());
    } else if constexpr (std::is_void_v<T>) {
        out("ok");
    } else {
        out(*x);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
