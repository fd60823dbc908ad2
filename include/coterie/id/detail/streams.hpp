// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stream operators of ids. They are templates, so only a program that uses a stream pays for its header.
//
// IWYU pragma: always_keep

#include <iosfwd>
#include <string>

#include <coterie/core/detail/last_resort.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

namespace detail {

/// The text of an id, of an error, or of a result. It needs a conversion, so adapt/print.hpp takes precedence.
struct streamed_text {
    template <text_form T>
    // NOLINTNEXTLINE(google-explicit-constructor)
    streamed_text(const T& x) : text(coterie::to_string(x)) {}

    template <text_form T, text_form E>
    // NOLINTNEXTLINE(google-explicit-constructor)
    streamed_text(const expected<T, E>& result)
        : text(result.has_value() ? coterie::to_string(*result)
                                  : "error: " + coterie::to_string(result.error())) {}

    std::string text;
};

template <class T>
inline constexpr bool is_id = false;

/// All letters count, so that a longer word which begins with a valid id is an error.
constexpr bool is_in_id_word(int c) noexcept {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-';
}

}  // namespace detail

/// Writes an id, an error, or a result with one of them.
template <class Stream = std::ostream>
Stream& operator<<(coterie::detail::last_resort<Stream> out, const detail::streamed_text& x) {
    return out.value << x.text.c_str();
}

/// Skips white space and reads an id, which ends before any character other than a letter, a digit or a hyphen.
/// If `parse` refuses the word, it sets failbit and leaves the id unchanged.
template <class Id, class Stream = std::istream>
    requires detail::is_id<Id>
Stream& operator>>(coterie::detail::last_resort<Stream> stream, Id& x) {
    Stream& in = stream.value;
    const typename Stream::sentry is_ready(in);
    if (!is_ready) return in;

    std::string word;
    while (word.size() <= Id::max_text_size && detail::is_in_id_word(in.peek())) {
        word.push_back(static_cast<char>(in.get()));
    }
    if (const auto parsed = Id::parse(word)) {
        x = *parsed;
    } else {
        in.setstate(Stream::failbit);
    }
    return in;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
