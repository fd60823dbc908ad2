// SPDX-License-Identifier: BSL-1.0
#pragma once

// The text of an error that holds one of a user, such as retry_error. Its `printer` writes it for adapt/print.hpp, and
// also for an exception, in a program that includes no adapter.

#include <concepts>
#include <string>
#include <string_view>
#include <type_traits>

#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/type_name.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Writes the error of a user's operation. The rest of the text is still useful if that error has no text.
template <class Writer, class E>
void put_error(Writer& out, const E& e) {
    // A message is preferred to the fields of a struct, and to the name of an enumerator.
    if constexpr (!text_form<E> && requires { e.message(); }) {
        out(e.message());
    } else if constexpr (!text_form<E> && requires { e.what(); }) {
        out(e.what());
    } else if constexpr (!text_form<E> && scoped_enum<E> &&
                         requires { make_error_code(e).message(); }) {
        out(make_error_code(e).message());
    } else if constexpr (can_print<Writer, E>) {
        out(e);
    } else if constexpr (scoped_enum<E>) {
        put_enum(out, e);
    } else {
        out("error");
    }
}

/// The writer for an exception. It knows strings, integers, text forms and errors, and no containers.
struct cause_writer {
    std::string& text;

    template <class... Parts>
    void operator()(const Parts&... parts) {
        (put_element_text(*this, parts), ...);
    }
};

template <class T>
    requires text_form<T> || std::integral<T> || std::convertible_to<const T&, std::string_view> ||
             requires(std::string& text, const T& x) { append_error_text(text, x); }
void put_element_text(cause_writer& out, const T& x) {
    if constexpr (text_form<T>) {
        out.text += coterie::to_string(x);
    } else if constexpr (std::integral<T>) {
        out.text += std::to_string(x);
    } else if constexpr (std::convertible_to<const T&, std::string_view>) {
        append_printable(out.text, x);
    } else {
        append_error_text(out.text, x);
    }
}

template <class E>
void put_enum(cause_writer& out, E e) {
    out(+static_cast<std::underlying_type_t<E>>(e));
}

template <class E>
void append_printed(std::string& text, const E& error) {
    cause_writer out{text};
    printer<E>::write(out, error);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
