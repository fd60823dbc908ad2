// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stream operators of ids. They are templates, so only a program that uses a stream pays for its header.
//
// IWYU pragma: always_keep

#include <concepts>
#include <iosfwd>
#include <string>

#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

namespace detail {

/// The text of an id, of an error, or of a result. Because it takes a conversion, every other operator<< for these
/// types takes precedence and is not ambiguous: a program's own, and that of adapt/print.hpp.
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
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const detail::streamed_text& x) {
    return out << x.text.c_str();
}

/// Skips white space and reads an id, which ends before any character other than a letter, a digit or a hyphen.
/// If `parse` refuses the word, it sets failbit and leaves the id unchanged.
template <std::same_as<char> Char, class Traits, class Id>
    requires detail::is_id<Id>
std::basic_istream<Char, Traits>& operator>>(std::basic_istream<Char, Traits>& in, Id& x) {
    using stream = std::basic_istream<Char, Traits>;
    const typename stream::sentry is_ready(in);
    if (!is_ready) return in;

    std::string word;
    while (word.size() <= Id::max_text_size && detail::is_in_id_word(in.peek())) {
        word.push_back(Traits::to_char_type(in.get()));
    }
    if (const auto parsed = Id::parse(word)) {
        x = *parsed;
    } else {
        in.setstate(stream::failbit);
    }
    return in;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
