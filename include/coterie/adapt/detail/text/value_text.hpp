// SPDX-License-Identifier: BSL-1.0
#pragma once

// The texts of the library's values that have no text form (core/text.hpp): clocks, CRDTs, quorum values and the
// like. Each type says in its own header how it is printed (core/detail/printer.hpp).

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
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Collects a text. As an argument it also lets the overloads below find each other, whatever their order.
struct text_writer {
    std::string text;

    /// Appends each part. A string is not quoted, but it is made fit for a terminal.
    template <class... Parts>
    void operator()(const Parts&... parts) {
        (append(parts), ...);
    }

private:
    template <class T>
    void append(const T& x) {
        if constexpr (!text_form<T> && std::convertible_to<const T&, std::string_view>) {
            append_printable(text, x);
        } else {
            put_element_text(*this, x);
        }
    }
};

/// A value whose text this header defines.
template <class T>
concept library_value =
    !text_form<T> && requires(text_writer& out, const T& x) { put_value_text(out, x); };

/// A type that `to_string`, the formatters and streams print.
template <class T>
concept printable_value = text_form<T> || library_value<T>;

template <class T>
concept formatted_as_range = printer<T>::is_range;

/// A type that can be printed as a part of a value.
template <class T>
concept printable_part = can_print<text_writer, T>;

template <class Range>
using element_of = std::remove_cvref_t<decltype(*std::declval<const Range&>().begin())>;

/// Calls `use(std::string_view)` with the text of `x`. Returns: the result of `use`.
template <printable_value T, class Use>
decltype(auto) with_value_text(const T& x, const Use& use) {
    if constexpr (text_form<T>) {
        return coterie::with_text(x, use);
    } else {
        text_writer out;
        put_value_text(out, x);
        return use(std::string_view(out.text));
    }
}

// Elements look as they do in the ranges of {fmt} and std::format.

template <class Range>
void put_list(text_writer& out, const Range& range) {
    out("[");
    const char* separator = "";
    for (const auto& x : range) {
        out(std::exchange(separator, ", "));
        put_element_text(out, x);
    }
    out("]");
}

template <class Range>
void put_map(text_writer& out, const Range& range) {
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

template <class T>
    requires printable_value<T> || std::is_arithmetic_v<T> ||
             std::convertible_to<const T&, std::string_view>
void put_element_text(text_writer& out, const T& x) {
    if constexpr (printable_value<T>) {
        with_value_text(x, [&out](std::string_view text) { out.text += text; });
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

template <printable_part First, printable_part Second>
void put_element_text(text_writer& out, const std::pair<First, Second>& x) {
    out("(");
    put_element_text(out, x.first);
    out(", ");
    put_element_text(out, x.second);
    out(")");
}

/// Writes a std::vector, a std::array or another contiguous range.
template <class T>
    requires(!printable_value<T> && !std::convertible_to<const T&, std::string_view> &&
             requires(const T& x) { x.data(); } && printable_part<element_of<T>>)
void put_element_text(text_writer& out, const T& x) {
    put_list(out, x);
}

template <class E>
void put_enum(text_writer& out, E e) {
    const std::string_view name = enumerator_name(e);
    name.empty() ? out(+static_cast<std::underlying_type_t<E>>(e)) : out(name);
}

template <library_enum E>
void put_value_text(text_writer& out, E e) {
    put_enum(out, e);
}

// --- Types with a printer, and structs of CRDTs

template <class T>
    requires(crdt_set<T> || has_shape<T, printed_shape::list>) && printable_part<element_of<T>>
void put_value_text(text_writer& out, const T& x) {
    put_list(out, x);
}

template <class T>
    requires(crdt_map<T> || has_shape<T, printed_shape::map>) && printable_part<element_of<T>>
void put_value_text(text_writer& out, const T& x) {
    put_map(out, x);
}

template <crdt_cell T, class Content = decltype(crdt_content(std::declval<const T&>()))>
    requires printable_part<std::remove_cv_t<std::remove_pointer_t<Content>>>
void put_value_text(text_writer& out, const T& x) {
    const Content content = crdt_content(x);
    if constexpr (std::is_pointer_v<Content>) {
        content == nullptr ? out("none") : put_element_text(out, *content);
    } else {
        put_element_text(out, content);
    }
}

template <crdt_fields T>
void put_value_text(text_writer& out, const T& x) {
    out("{");
    const char* separator = "";
    for_each_named_field(x, [&]<class Field>(std::string_view name, const Field& field) {
        out(std::exchange(separator, ", "), name, ": ");
        // The other fields are still useful if one holds a type without a text.
        if constexpr (printable_part<Field>) {
            put_element_text(out, field);
        } else {
            out("?");
        }
    });
    out("}");
}

template <class T>
    requires requires(text_writer& out, const T& x) { printer<T>::write(out, x); }
void put_value_text(text_writer& out, const T& x) {
    printer<T>::write(out, x);
}

// --- Errors

/// Writes the error of a user's operation. The rest of the text is still useful if that error has no text.
template <class E>
void put_error(text_writer& out, const E& e) {
    if constexpr (printable_part<E>) {
        out(e);
    } else if constexpr (requires { e.message(); }) {
        out(e.message());
    } else if constexpr (requires { e.what(); }) {
        out(e.what());
    } else if constexpr (scoped_enum<E> && requires { make_error_code(e).message(); }) {
        out(make_error_code(e).message());
    } else if constexpr (scoped_enum<E>) {
        put_enum(out, e);
    } else {
        out("error");
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
