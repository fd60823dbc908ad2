// SPDX-License-Identifier: BSL-1.0
#pragma once

// The `<<` for users' structs, and the parameter types that rank it below every function of the program.

#include <ostream>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/text/field_text.hpp>
#include <coterie/adapt/detail/text/own_text.hpp>
#include <coterie/adapt/detail/text/value_text.hpp>
#include <coterie/core/detail/hash_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Admits a struct or a wrapper. A type may be only declared where it is streamed. A constraint would remember that it
/// has no fields, but a failed deduction is tried again.
template <class T, class = decltype(T::coterie_field_names())>
void admit(int);
template <wrapper T>
void admit(...);

/// The text of a struct, or of what holds one. It needs a conversion, so any function of the program wins.
struct struct_text {
    template <class T, class = decltype(detail::admit<T>(0))>
        requires(has_fields<T> || holds_struct<T>) && printable_part<T>
    // NOLINTNEXTLINE(google-explicit-constructor): the conversion is its purpose
    struct_text(const T& x)
        : text(with_value_text(x, [](std::string_view all) { return std::string(all); })) {}

    std::string text;
};

/// Selects a deleted function. A static_assert would also fail in a test framework that only asks for `<<`.
struct value_without_text {
    template <class T, class = decltype(detail::admit<T>(0))>
        requires fallback_value<T> && (!printable_part<T>)
    // NOLINTNEXTLINE(google-explicit-constructor): the conversion is its purpose
    value_without_text(const T& /*x*/) noexcept {}
};

namespace struct_streams {

inline std::ostream& operator<<(fallback_stream out, const struct_text& x) {
    return out.value << x.text;
}

// clang-format off: compilers quote this line in their error
std::ostream& operator<<(fallback_stream, value_without_text) = delete;  // A field or an element has no text: give its type COTERIE_FIELDS or append_to(std::string&), or an enum describe().
// clang-format on

}  // namespace struct_streams
}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
