// SPDX-License-Identifier: BSL-1.0
#include "payments/keys.hpp"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iomanip>
#include <optional>
#include <sstream>
#include <stdexcept>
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

void for_each_booked_key(const std::string& ledger, const auto& visit) {
    std::ifstream lines(ledger);
    for (std::string line; std::getline(lines, line);) {
        std::istringstream booking(line);
        std::uint64_t token = 0;
        std::string key;
        if (booking >> token >> std::quoted(key)) visit(key);
    }
    if (!lines.eof()) throw std::runtime_error(ledger + ": cannot be read");
}

}  // namespace

keys::keys(const std::string& ledger) {
    for_each_booked_key(ledger, [this](const std::string& key) {
        if (key.starts_with('"')) booked_as_sent_.insert(key);
    });
    if (booked_as_sent_.empty()) return;
    // If both spellings have a payment, each keeps its own receipt.
    for_each_booked_key(ledger, [this](const std::string& key) {
        if (booked_as_sent_.contains(with_quotes(key))) booked_as_sent_.insert(key);
    });
}

std::optional<std::string> keys::find(const std::string& sent) const {
    if (booked_as_sent_.contains(sent)) return sent;
    const std::optional<std::string> key = sent.starts_with('"') ? without_quotes(sent) : sent;
    const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7F; };
    if (!key.has_value() || key->empty() || std::ranges::any_of(*key, is_control))
        return std::nullopt;
    // A key that itself begins with a quote keeps its spelling, or it could pass for another key of 0.3.0.
    const std::string spelled = with_quotes(*key);
    return key->starts_with('"') || booked_as_sent_.contains(spelled) ? spelled : *key;
}

}  // namespace payments
