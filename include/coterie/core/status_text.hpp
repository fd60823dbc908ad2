// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes the status of a protocol as one line of name=value pairs. People read it in a log, and metrics systems parse
// it (logfmt). A status struct appends its fields one after another:
//
//   struct status {
//       std::uint64_t refused = 0;
//       role at = role::follower;
//       void append_to(std::string& out) const {
//           append_field(out, "refused", refused);
//           append_field(out, "role", at);              // refused=0 role=follower
//       }
//   };

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// A type that a status field can hold: a number, a bool or a text.
template <class T>
concept status_value =
    std::integral<T> || std::convertible_to<const T&, std::string_view> || text_form<T>;

/// Appends name=value to a line, after a space if the line is not empty.
///
/// Numbers are in decimal, `true` is 1 and `false` is 0. A text is in quotes if it would not end at the next space.
/// Requires: the name consists of letters, digits and underscores, as names of metrics do.
template <status_value T>
constexpr void append_field(std::string& out, std::string_view name, const T& value);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Whether a text can stand as a value without quotes.
constexpr bool is_bare_value(std::string_view text) noexcept {
    const auto is_printable = [](char c) { return c > ' ' && c <= '~'; };
    return !text.empty() && std::all_of(text.begin(), text.end(), is_printable) &&
           text.find_first_of("\"=\\") == std::string_view::npos;
}

COTERIE_DETAIL_CONSTEXPR void append_value(std::string& out, std::string_view text) {
    if (is_bare_value(text)) {
        out.append(text);
    } else {
        append_json(out, text);
    }
}

/// Removes the first name from a list such as "sent, received", and returns that name.
constexpr std::string_view take_field_name(std::string_view& names) noexcept {
    const std::string_view name = names.substr(0, names.find(','));
    const std::size_t next = names.find_first_not_of(", ", name.size());
    names.remove_prefix(std::min(next, names.size()));
    return name;
}

template <status_value... T>
constexpr void append_fields(std::string& out, std::string_view names, const T&... values) {
    (coterie::append_field(out, take_field_name(names), values), ...);
}

/// Calls `append_field` for each of the listed members, with the member's name as the name of the field.
#define COTERIE_DETAIL_APPEND_FIELDS(out, ...) \
    ::coterie::detail::append_fields(out, #__VA_ARGS__, __VA_ARGS__)

}  // namespace detail

template <status_value T>
constexpr void append_field(std::string& out, std::string_view name, const T& value) {
    if (!out.empty() && out.back() != ' ' && out.back() != '\n') out.push_back(' ');
    out.append(name);
    out.push_back('=');
    if constexpr (std::integral<T>) {
        const auto number = static_cast<std::uint64_t>(value);
        const bool is_negative = value < T{};
        if (is_negative) out.push_back('-');
        detail::append_decimal(out, is_negative ? 0 - number : number);
    } else if constexpr (std::convertible_to<const T&, std::string_view>) {
        detail::append_value(out, value);
    } else {
        with_text(value, [&out](std::string_view text) { detail::append_value(out, text); });
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
