// SPDX-License-Identifier: BSL-1.0
#pragma once

// The texts of the library's values that have no text form (core/text.hpp): clocks, CRDTs, quorum values and the
// like. Each type says in its own header how it is printed (core/detail/printer.hpp). field_text.hpp adds
// users' structs.

#include <charconv>
#include <concepts>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/adapt/detail/text/enum_names.hpp>
#include <coterie/adapt/detail/text/error_text.hpp>  // IWYU pragma: export
#include <coterie/adapt/detail/text/field_text.hpp>  // IWYU pragma: export
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/detail/text/text_writer.hpp>  // IWYU pragma: export
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class Out, class T>
concept has_value_text =
    !text_form<T> && requires(Out& out, const T& x) { put_value_text(out, x); };

/// A value whose text this header defines.
template <class T>
concept library_value = has_value_text<text_writer, T>;

/// A type that `to_string`, the formatters and streams print.
template <class T>
concept printable_value = text_form<T> || library_value<T>;

/// A CRDT of structs with their own formatter is a range too, so that its format specifications reach them.
template <class T, class Formatters>
concept formatted_as_range = printer<T>::is_range || holds_struct<T, Formatters>;

/// A type that can be printed as a part of a value.
template <class T>
concept printable_part = can_print<text_writer, T>;

/// A type that the library prints only if the program has no other way, or refuses with an error that names the cure.
template <class T>
concept fallback_value = holds_struct<T> || (has_printer<T> && !printable_value<T>);

template <class Range>
using element_of = std::remove_cvref_t<decltype(*std::declval<const Range&>().begin())>;

/// Calls `use(std::string_view)` with the text of `x`. Returns: the result of `use`.
template <class Formatters = no_formatters, class T, class Use>
decltype(auto) with_value_text(const T& x, const Use& use) {
    if constexpr (text_form<T>) {
        return coterie::with_text(x, use);
    } else {
        constexpr bool has_text = can_print<basic_text_writer<Formatters>, T>;
        static_assert(has_text,
                      "a field or an element has no text: give its type COTERIE_FIELDS or "
                      "append_to(std::string&), or an enum describe()");
        basic_text_writer<Formatters> out;
        if constexpr (has_text) put_element_text(out, x);
        return use(std::string_view(out.text));
    }
}

// Elements look as they do in the ranges of {fmt} and std::format.

template <class Out, class Range>
void put_list(Out& out, const Range& range) {
    out("[");
    const char* separator = "";
    for (const auto& x : range) {
        out(std::exchange(separator, ", "));
        // An element of a std::vector<bool> may be a proxy.
        if constexpr (container_field<Range>) {
            put_element_text(out, static_cast<const typename Range::value_type&>(x));
        } else {
            put_element_text(out, x);
        }
    }
    out("]");
}

template <class Out, class Range>
void put_map(Out& out, const Range& range) {
    out("{");
    const char* separator = "";
    for (const auto& [key, value] : range) {
        out(std::exchange(separator, ", "));
        put_element_text(out, key);
        out(": ");
        put_element_text(out, value);
    }
    out("}");
}

template <class Out, class T>
    requires text_form<T> || has_value_text<Out, T> || std::is_arithmetic_v<T> ||
             std::convertible_to<const T&, std::string_view>
void put_plain_text(Out& out, const T& x) {
    if constexpr (text_form<T>) {
        coterie::with_text(x, [&out](std::string_view text) { out.text += text; });
    } else if constexpr (has_value_text<Out, T>) {
        put_value_text(out, x);
    } else if constexpr (std::same_as<T, bool>) {
        out(x ? "true" : "false");
    } else if constexpr (std::same_as<T, char>) {
        out("'", std::string_view(&x, 1), "'");
    } else if constexpr (std::is_arithmetic_v<T>) {
        char digits[64];
        const char* const end = std::to_chars(digits, std::end(digits), +x).ptr;
        out.text.append(digits, static_cast<std::size_t>(end - digits));
    } else {
        std::string escaped;
        for (const char c : std::string_view(x)) {
            if (c == '"' || c == '\\') escaped += '\\';
            escaped += c;
        }
        out("\"", escaped, "\"");
    }
}

template <class Out, class First, class Second>
    requires can_print<Out, First> && can_print<Out, Second>
void put_plain_text(Out& out, const std::pair<First, Second>& x) {
    out("(");
    put_element_text(out, x.first);
    out(", ");
    put_element_text(out, x.second);
    out(")");
}

/// Writes a std::vector, a std::array or another contiguous range.
template <class Out, class T>
    requires(!text_form<T> && !has_value_text<Out, T> &&
             !std::convertible_to<const T&, std::string_view> &&
             requires(const T& x) { x.data(); } && can_print<Out, element_of<T>>)
void put_plain_text(Out& out, const T& x) {
    put_list(out, x);
}

template <class Out, class T>
concept has_plain_text = requires(Out& out, const T& x) { put_plain_text(out, x); };

template <class Out, class T>
concept has_text_in =
    has_plain_text<Out, T> ||
    (Out::is_for_fields && requires(Out& out, const T& x) { put_field_text(out, x); });

/// Writes any part of a value. A part that holds a struct gets a writer for fields.
template <class Out, class T>
    requires has_text_in<Out, T> || (holds_struct<T> && has_text_in<typename Out::for_fields, T>)
void put_element_text(Out& out, const T& x) {
    if constexpr (has_plain_text<Out, T>) {
        put_plain_text(out, x);
    } else if constexpr (Out::is_for_fields) {
        put_field_text(out, x);
    } else {
        typename Out::for_fields fields;
        put_element_text(fields, x);
        out.text += fields.text;
    }
}

template <class Out, class E>
void put_enum(Out& out, E e) {
    const std::string_view name = enumerator_name(e);
    name.empty() ? out(+static_cast<std::underlying_type_t<E>>(e)) : out(name);
}

template <class Out, library_enum E>
void put_value_text(Out& out, E e) {
    put_enum(out, e);
}

// --- Types with a printer, and structs of CRDTs

template <class Out, class T>
    requires(crdt_set<T> || has_shape<T, printed_shape::list>) && can_print<Out, element_of<T>>
void put_value_text(Out& out, const T& x) {
    put_list(out, x);
}

template <class Out, class T>
    requires(crdt_map<T> || has_shape<T, printed_shape::map>) && can_print<Out, element_of<T>>
void put_value_text(Out& out, const T& x) {
    put_map(out, x);
}

template <class Out, crdt_cell T, class Content = decltype(crdt_content(std::declval<const T&>()))>
    requires can_print<Out, std::remove_cv_t<std::remove_pointer_t<Content>>>
void put_value_text(Out& out, const T& x) {
    const Content content = crdt_content(x);
    if constexpr (std::is_pointer_v<Content>) {
        content == nullptr ? out("none") : put_element_text(out, *content);
    } else {
        put_element_text(out, content);
    }
}

template <class Out, crdt_fields T>
void put_value_text(Out& out, const T& x) {
    detail::put_fields(out, x);
}

template <class Out, class T>
    requires requires(Out& out, const T& x) { printer<T>::write(out, x); }
void put_value_text(Out& out, const T& x) {
    printer<T>::write(out, x);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
