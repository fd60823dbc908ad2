// SPDX-License-Identifier: BSL-1.0
#include "common/arguments.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "common/file.hpp"

namespace examples {

namespace {

bool takes_numbers(CLI::Option& option) {
    const std::string type = option.get_type_name();
    if (const std::string name = type.substr(0, type.find(':'));
        name == "INT" || name == "UINT" || name == "FLOAT" || name == "NUMBER")
        return true;
    try {
        return option.get_validator(number_check) != nullptr;
    } catch (const CLI::OptionNotFound&) {
        return false;
    }
}

}  // namespace

std::string any_of(const std::vector<std::string>& names) {
    std::string text;
    for (std::size_t i = 0; i < names.size(); ++i) {
        if (i != 0) text += i + 1 == names.size() ? " or " : ", ";
        text += names[i];
    }
    return text;
}

std::string shown(std::string_view argument) {
    return argument.empty() ? "\"\"" : std::string(argument);
}

std::optional<double> number_of(const std::string& text) {
    char* end = nullptr;
    const double number = std::strtod(text.c_str(), &end);
    if (text.empty() || end != text.c_str() + text.size() || !std::isfinite(number)) return {};
    return number;
}

std::string not_a_number(const std::string& text, const std::string& expected) {
    if (text.empty()) return fmt::format("\"\": empty; expected {}", expected);
    std::string with_point = text;
    std::ranges::replace(with_point, ',', '.');
    if (const std::size_t comma = text.find(','); comma != text.npos && is_number(with_point)) {
        const bool may_be_thousands = comma + 4 == text.size() && comma > 0 && text[0] != '0';
        return fmt::format("{}: not a number; write {}{}", text,
                           may_be_thousands ? std::string(text).erase(comma, 1) + " or " : "",
                           with_point);
    }
    return fmt::format("{}: not a number; expected {}", text, expected);
}

CLI::Validator whole_number() {
    return {[](const std::string& text) -> std::string {
                std::uint64_t number = 0;
                const char* const end = text.data() + text.size();
                std::string_view digits = text;
                if (digits.starts_with('+')) digits.remove_prefix(1);
                const bool is_hex = digits.starts_with("0x") || digits.starts_with("0X");
                if (is_hex) digits.remove_prefix(2);
                const auto [rest, error] =
                    std::from_chars(digits.data(), end, number, is_hex ? 16 : 10);
                if (error == std::errc{} && rest == end) return {};
                const std::string expected = "a whole number from 0";
                return is_number(text) ? fmt::format("{}: expected {}", text, expected)
                                       : not_a_number(text, expected);
            },
            "", number_check};
}

CLI::Validator above_zero() {
    return {[](const std::string& text) -> std::string {
                const auto number = number_of(text);
                if (!number.has_value()) return not_a_number(text, "a number above 0");
                if (*number <= 0) return fmt::format("{}: expected a number above 0", text);
                return *number <= 1e9 ? "" : fmt::format("{}: expected at most 1000000000", text);
            },
            "", number_check};
}

CLI::Validator no_octal_address() {
    return {
        [](const std::string& text) -> std::string {
            std::string_view host = std::string_view(text).substr(0, text.rfind(':'));
            host.remove_prefix(host.find_last_of("=/") + 1);  // after a name or a scheme, if any
            if (host.find_first_not_of("0123456789.") != host.npos) return {};
            for (std::size_t i = 0; i + 1 < host.size(); ++i)
                if (host[i] == '0' && (i == 0 || host[i - 1] == '.') && host[i + 1] != '.')
                    return text + ": expected an IP address without leading zeros";
            return {};
        },
        ""};
}

CLI::Validator no_login_in_address() {
    return {[](const std::string& text) -> std::string {
                return text.contains('@') ? "expected no user or password in an address" : "";
            },
            ""};
}

CLI::Validator one_of(std::vector<std::string> words) {
    const std::string expected = any_of(words);
    return {[words = std::move(words), expected](const std::string& text) -> std::string {
                if (std::ranges::find(words, text) != words.end()) return {};
                return fmt::format("{}: {}expected {}", shown(text), text.empty() ? "empty; " : "",
                                   expected);
            },
            in_help(expected)};
}

CLI::Validator not_empty(const std::string& expected) {
    return {[expected](const std::string& text) -> std::string {
                return text.empty() ? "\"\": empty; expected " + expected : "";
            },
            ""};
}

CLI::Validator writable_file() {
    return {[](const std::string& path) -> std::string {
                if (path.empty()) return "\"\": empty; expected the name of a file";
                const auto reason = why_not_writable(path);
                return reason.has_value() ? fmt::format("{}: cannot be written: {}", path, *reason)
                                          : "";
            },
            ""};
}

void read_as_decimal(CLI::Option& option) {
    if (!takes_numbers(option)) return;
    // A check gets a copy of the text. Only a transform changes what is converted.
    option.transform([](std::string text) {
        const std::size_t first = std::min(text.find_first_not_of(" \t\n\v\f\r+-"), text.size());
        std::size_t end = first;
        while (text[end] == '0' && text[end + 1] >= '0' && text[end + 1] <= '9') ++end;
        return text.erase(first, end - first);
    });
}

}  // namespace examples
