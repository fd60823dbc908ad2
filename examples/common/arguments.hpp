// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks of arguments. Each says what was expected, and program.hpp says it with the option and its value:
//
//   app.add_option("--nodes", nodes, "nodes of the store")->check(between(2, 20));
//   // partition: --nodes x: not a number; expected 2 to 20

#include <concepts>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "common/help.hpp"

namespace examples {

/// Names in a sentence: "a, b or c".
[[nodiscard]] std::string any_of(const std::vector<std::string>& names);

/// An argument as an error shows it: an empty one as "".
[[nodiscard]] std::string shown(std::string_view argument);

/// The number that a text is, and nothing more. Returns: nothing where it is none, or not finite.
[[nodiscard]] std::optional<double> number_of(const std::string& text);
[[nodiscard]] inline bool is_number(const std::string& text) { return number_of(text).has_value(); }

/// What is wrong with a text that should be a number: "1,5: not a number; write 1.5".
[[nodiscard]] std::string not_a_number(const std::string& text, const std::string& expected);

/// Accepts numbers from one to another.
template <class T>
    requires std::integral<T> || std::floating_point<T>
[[nodiscard]] CLI::Validator between(T low, T high);

/// Accepts whole numbers from 0, decimal or with 0x.
[[nodiscard]] CLI::Validator whole_number();

/// Accepts numbers above 0, up to 10^9.
[[nodiscard]] CLI::Validator above_zero();

/// Refuses an IPv4 address with a leading zero, as in 10.0.0.010:7101, since the resolver reads that as octal.
[[nodiscard]] CLI::Validator no_octal_address();

/// Refuses an address such as http://me:password@host:1, since other users can read a command line. The error does not
/// repeat it.
[[nodiscard]] CLI::Validator no_login_in_address();

/// Accepts these words.
[[nodiscard]] CLI::Validator one_of(std::vector<std::string> words);

/// Accepts what is not empty.
[[nodiscard]] CLI::Validator not_empty(const std::string& expected = "a value, or no option");

/// Accepts the name of a file that can be written. It is for files that a program writes at its end, so that it does
/// not work in vain.
[[nodiscard]] CLI::Validator writable_file();

/// If the option takes numbers, drops their leading zeros, since CLI11 reads 010 as 8. parse() calls it for every option.
void read_as_decimal(CLI::Option& option);

// --- details ---------------------------------------------------------------------------------------

/// The name of the checks that accept only numbers.
inline constexpr const char* number_check = "number";

template <class T>
    requires std::integral<T> || std::floating_point<T>
CLI::Validator between(T low, T high) {
    const std::string range = fmt::format("{} to {}", low, high);
    return {[low, high, range](const std::string& text) -> std::string {
                const auto number = number_of(text);
                if (!number.has_value()) return not_a_number(text, range);
                if (*number < static_cast<double>(low) || *number > static_cast<double>(high))
                    return fmt::format("{}: expected {}", text, range);
                if constexpr (std::integral<T>) {
                    const auto whole = static_cast<T>(*number);
                    if (static_cast<double>(whole) != *number)
                        return fmt::format("{}: expected a whole number, {}", text, range);
                }
                return {};
            },
            in_help(range), number_check};
}

}  // namespace examples
