// SPDX-License-Identifier: BSL-1.0
#pragma once

// The text that a user's type gives to a stream, by its own `<<` or by a `PrintTo` for GoogleTest.

#include <concepts>
#include <memory>
#include <ostream>
#include <sstream>
#include <string>

#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A stream that the library's `<<` for structs refuses, so that only a user's operator takes it.
struct own_stream : std::ostringstream {};

/// The stream parameter of that operator. It needs a conversion, so a user's operator wins.
struct fallback_stream {
    template <std::derived_from<std::ostream> Stream>
        requires(!std::same_as<Stream, own_stream>)
    // NOLINTNEXTLINE(google-explicit-constructor): the conversion is its purpose
    fallback_stream(Stream& stream) noexcept : value(stream) {}

    std::ostream& value;
};

/// This operator takes anything, and loses to any other. If the search could fail, clang would try the library's
/// operator for its message, and that operator asks this question again.
namespace stream_probe {

struct anything {
    // NOLINTNEXTLINE(google-explicit-constructor): the conversion is its purpose
    anything(const auto& /*x*/) noexcept {}
};

anything operator<<(anything, anything);

template <class T>
concept has_own_operator =
    requires(own_stream& out, const T& x) { requires !std::same_as<decltype(out << x), anything>; };

}  // namespace stream_probe

template <class T>
concept has_own_text = stream_probe::has_own_operator<T> ||
                       requires(std::ostream* out, const T& x) { PrintTo(x, out); };

/// The value whose own function is running. If that function calls `to_string`, the recursion ends at the fields.
template <class T>
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local const T* in_own_text = nullptr;

template <has_own_text T>
std::string own_text(const T& x) {
    const scoped_value scope(in_own_text<T>, std::addressof(x));
    std::ostringstream text;
    std::ostream& out = text;
    if constexpr (stream_probe::has_own_operator<T>) {
        out << x;
    } else {
        PrintTo(x, &out);
    }
    return text.str();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
