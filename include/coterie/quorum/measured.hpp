// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads measured delays from the text of a file. The text has numbers of milliseconds, with spaces, commas,
// semicolons or line ends between them.
//
//   const auto delays = quorum::parse_delays(text);          // expected<std::vector<delay>, parse_error>
//   const auto model = quorum::empirical::from(*delays);
//
// Decimals have a point. A table is refused, since only one of its columns can be the delays.

#include <charconv>
#include <cstddef>
#include <string_view>
#include <system_error>
#include <vector>

#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/quorum/delay.hpp>

#ifndef __cpp_lib_to_chars
#include <coterie/quorum/detail/read_decimal.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// Reads the delays of a text: numbers of milliseconds.
///
/// Spaces, commas, semicolons and line ends separate them. A text without numbers gives no delays, and is no error.
/// A comma that may be a part of a number is refused, as in "1,5" and "1,250.5": write "1.5", or "1, 5" for two numbers.
/// A table is refused too: two lines with the same count of numbers, at least two, and the same first separator.
/// To read all numbers of such a text, replace its line ends by spaces.
///
/// Errors: invalid_character if something else than a number or a separator stands there, and at the first separator
/// in the second row of a table; out_of_range if a number is negative or not finite. Complexity: linear.
[[nodiscard]] inline expected<std::vector<delay>, parse_error> parse_delays(std::string_view text);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Finds the comma of a word that may be one number: 1,5 or 8,0E-01 or 1,250.5 or 1.250,5. `begin` is where a number
/// begins. Returns: npos where there is none.
[[nodiscard]] constexpr std::size_t comma_in_number(std::string_view text,
                                                    std::size_t begin) noexcept {
    constexpr std::size_t none = std::string_view::npos;
    if (begin > 0 && text[begin - 1] == ',') return none;
    std::size_t at = begin;
    const auto take = [&](std::string_view any) {
        const bool is_there = at < text.size() && any.find(text[at]) != none;
        if (is_there) ++at;
        return is_there;
    };
    const auto take_digits = [&] {
        const std::size_t first = at;
        while (at < text.size() && text[at] >= '0' && text[at] <= '9') ++at;
        return at - first;
    };
    const std::size_t leading = take_digits();
    const bool may_be_thousands = leading <= 3 && text[begin] != '0';
    if (leading == 0 || (take(".") && (!may_be_thousands || take_digits() != 3))) return none;
    const std::size_t comma = at;
    if (!take(",")) return none;
    const std::size_t trailing = take_digits();
    if (trailing == 0) return none;
    if (may_be_thousands && trailing == 3 && comma == begin + leading && take(".")) take_digits();
    if (take("eE")) {
        take("+-");
        take_digits();
    }
    const bool is_word = at == text.size() || text.substr(at).starts_with(", ") || take(" \t\r\n;");
    return is_word ? comma : none;
}

/// Recognizes a table by two lines of the same shape.
class table_detector {
public:
    /// Takes the separators after a number, which begin at `position`. Returns: whether they end a second row.
    [[nodiscard]] bool ends_second_row(std::string_view gap, std::size_t position, bool is_last) {
        constexpr std::size_t none = std::string_view::npos;
        if (!is_last && gap.find_first_of("\r\n") == none) {
            if (gaps_++ == 0) {
                first_gap_ = position;
                separator_ = gap.find(';') != none ? 0 : gap.find(',') != none ? 1 : 2;
            }
            return false;
        }
        if (gaps_ == 0) return false;
        const std::size_t shape = gaps_ * 3 + separator_;
        gaps_ = 0;
        if (seen_.size() <= shape) seen_.resize(shape + 1);
        return seen_[shape]++ != 0;
    }

    /// Returns the position of the first separator in the last line that has several numbers.
    [[nodiscard]] std::size_t first_gap() const noexcept { return first_gap_; }

private:
    std::vector<unsigned char> seen_;
    std::size_t gaps_ = 0, first_gap_ = 0, separator_ = 0;
};

}  // namespace detail

inline expected<std::vector<delay>, parse_error> parse_delays(std::string_view text) {
    constexpr std::string_view separators = " \t\r\n,;";
    std::vector<delay> delays;
    detail::table_detector table;
    std::size_t at = text.find_first_not_of(separators);
    while (at < text.size()) {
        if (const std::size_t comma = detail::comma_in_number(text, at);
            comma != std::string_view::npos)
            return unexpected(parse_error{parse_errc::invalid_character, comma});
        double value = 0;
        const char* const end = text.data() + text.size();
#ifdef __cpp_lib_to_chars
        const auto [stop, failure] = std::from_chars(text.data() + at, end, value);
#else
        const auto [stop, failure] = detail::read_decimal(text.data() + at, end, value);
#endif
        if (failure == std::errc::invalid_argument ||
            (stop != end && separators.find(*stop) == std::string_view::npos))
            return unexpected(parse_error{parse_errc::invalid_character, at});
        if (failure != std::errc{} || !detail::is_delay(delay(value)))
            return unexpected(parse_error{parse_errc::out_of_range, at});
        delays.emplace_back(value);
        const auto gap = static_cast<std::size_t>(stop - text.data());
        at = text.find_first_not_of(separators, gap);
        if (table.ends_second_row(text.substr(gap, at - gap), gap, at >= text.size()))
            return unexpected(parse_error{parse_errc::invalid_character, table.first_gap()});
    }
    return delays;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
