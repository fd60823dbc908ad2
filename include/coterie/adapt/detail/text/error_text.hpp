// SPDX-License-Identifier: BSL-1.0
#pragma once

// The text of the error in an `expected`, whose type may be a user's.

#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/type_name.hpp>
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

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
