// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of the library: expected<T, E>, where E is an enum with a name for each cause, or a struct that also
// says where it happened. Nothing throws but `value()`, whose exception has the text of the error.
//
// Every error enum has a function `describe(e)`, which returns a short phrase in lower case. Errors that hold more
// also have `append_to(out)`. `to_string` (core/text.hpp) and the formatters (adapt/fmt.hpp) print both.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <type_traits>

#include <coterie/core/detail/bad_access.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// An enum with a text for each value: `describe(e)` returns it.
template <class E>
concept described_enum = std::is_enum_v<E> && requires(E e) {
    { describe(e) } noexcept -> std::same_as<const char*>;
};

/// The reasons why a string cannot be parsed.
enum class parse_errc : std::uint8_t {
    /// The string is too short or too long. To do: give the whole string and nothing else.
    wrong_length,
    /// The character at this position is not permitted. To do: correct the input.
    invalid_character,
    /// The string is well formed, but its value is too large for the type. To do: check that the string has the
    /// right kind.
    out_of_range,
    /// The string is a second spelling of a value, such as one with a leading zero. To do: write it in the form
    /// that to_string gives.
    not_canonical,
};

[[nodiscard]] constexpr const char* describe(parse_errc code) noexcept {
    switch (code) {
        case parse_errc::wrong_length: return "wrong length";
        case parse_errc::invalid_character: return "invalid character";
        case parse_errc::out_of_range: return "out of range";
        case parse_errc::not_canonical: return "not in canonical form";
    }
    return "unknown parse error";
}

/// The reason why a text cannot be parsed, and the position.
struct parse_error {
    parse_errc code;
    /// The index of the first wrong character. If the text is too short, this is its length.
    std::size_t position;

    /// Appends "invalid character at position 7" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const;

    friend constexpr bool operator==(const parse_error&, const parse_error&) = default;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Appends a number in decimal to anything with push_back(char).
template <class Out>
constexpr void append_decimal(Out& out, std::uint64_t number) {
    std::uint64_t unit = 1;
    while (number / unit >= 10) unit *= 10;
    for (; unit != 0; unit /= 10) out.push_back(static_cast<char>('0' + number / unit % 10));
}

/// Appends what is wrong and where: "invalid character at position 7". `unit` is what positions count.
template <described_enum E, class Out>
constexpr void append_error_at(Out& out, E code, const char* unit, std::uint64_t position) {
    out.append(describe(code));
    out.append(" at ");
    out.append(unit);
    out.push_back(' ');
    append_decimal(out, position);
}

}  // namespace detail

template <class Out>
constexpr void parse_error::append_to(Out& out) const {
    detail::append_error_at(out, code, "position", position);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
