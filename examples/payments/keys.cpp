// SPDX-License-Identifier: BSL-1.0
#include "payments/keys.hpp"

#include <algorithm>
#include <cstddef>
#include <iomanip>
#include <optional>
#include <sstream>
#include <string>

namespace payments {

namespace {

/// Spells a key as RFC 8941 does: in quotes, with a backslash before each quote and each backslash.
std::string with_quotes(const std::string& key) {
    std::ostringstream out;
    out << std::quoted(key);
    return out.str();
}

/// Returns the content of a string of RFC 8941, or nothing if the text is anything else.
std::optional<std::string> without_quotes(const std::string& text) {
    std::string key;
    std::istringstream in(text);
    in >> std::quoted(key);
    // A string has only one spelling. So this finds a wrong escape, a missing quote, and text after the last one.
    const bool is_string = with_quotes(key) == text;
    const bool is_ascii = std::ranges::all_of(key, [](unsigned char c) { return c < 0x80; });
    if (!is_string || !is_ascii) return std::nullopt;
    return key;
}

}  // namespace

bool is_well_formed(const std::string& sent) {
    const std::optional<std::string> key = sent.starts_with('"') ? without_quotes(sent) : sent;
    const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7F; };
    return key.has_value() && !key->empty() && std::ranges::none_of(*key, is_control);
}

std::optional<std::string> other_spelling(const std::string& sent) {
    if (!is_well_formed(sent)) return std::nullopt;
    if (sent.starts_with('"')) {
        // A key that itself begins with a quote would pass for the quoted spelling of another key.
        std::optional<std::string> key = without_quotes(sent);
        if (key.has_value() && key->starts_with('"')) return std::nullopt;
        return key;
    }
    constexpr std::size_t longest_key = 1024;  // that the table takes
    std::string quoted = with_quotes(sent);
    if (quoted.size() > longest_key || !is_well_formed(quoted)) return std::nullopt;
    return quoted;
}

}  // namespace payments
