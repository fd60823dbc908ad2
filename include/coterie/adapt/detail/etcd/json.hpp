// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the JSON of etcd's gateway. Numbers of 64 bits are strings there, keys and values are in base64, and fields
// that are 0 or false are missing. A field of the wrong type counts as missing.

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <coterie/adapt/base64.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

using json = nlohmann::json;

/// Reads a text. Answers of etcd have few levels: a text with many is not read, since each level takes memory.
inline json parse_json(std::string_view text) {
    constexpr int max_depth = 16;
    int depth = 0;
    bool is_quoted = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char c = text[i];
        if (c == '"') is_quoted = !is_quoted;
        if (is_quoted) {
            if (c == '\\') ++i;
        } else if (c == '{' || c == '[') {
            if (++depth > max_depth) return json(json::value_t::discarded);
        } else if (c == '}' || c == ']') {
            --depth;
        }
    }
    return json::parse(text, nullptr, false);
}

/// A member, or null where there is none.
inline const json& member(const json& in, const char* name) {
    static const json null;
    const auto at = in.find(name);
    return at == in.end() ? null : *at;
}

/// A number of 64 bits; 0 where there is none.
inline std::uint64_t number_in(const json& in, const char* name) {
    const json& found = member(in, name);
    if (found.is_number_unsigned()) return found.get<std::uint64_t>();
    std::uint64_t number = 0;
    if (const auto* const text = found.get_ptr<const std::string*>()) {
        const auto [end, error] =
            std::from_chars(text->data(), text->data() + text->size(), number);
        if (error != std::errc{}) return 0;
    }
    return number;
}

/// A text; empty where there is none.
inline std::string_view text_in(const json& in, const char* name) {
    const auto* const text = member(in, name).get_ptr<const std::string*>();
    return text == nullptr ? std::string_view() : *text;
}

inline std::string bytes_in(const json& in, const char* name) {
    return from_base64(text_in(in, name)).value_or(std::string());
}

inline bool is_true(const json& in, const char* name) { return member(in, name) == true; }

inline std::string text_of(const json& j) {
    return j.dump(-1, ' ', false, json::error_handler_t::replace);
}

inline coordination::key_value key_value_in(const json& in) {
    return {.key = bytes_in(in, "key"),
            .value = bytes_in(in, "value"),
            .created = number_in(in, "create_revision"),
            .modified = number_in(in, "mod_revision"),
            .lease = number_in(in, "lease")};
}

/// The keys of the answer to a range request.
inline std::vector<coordination::key_value> keys_in(const json& in) {
    std::vector<coordination::key_value> keys;
    const json& found = member(in, "kvs");
    if (found.is_array())
        for (const json& k : found) keys.push_back(key_value_in(k));
    return keys;
}

/// A field of the header of a response, such as "revision".
inline std::uint64_t header_in(const json& in, const char* name) {
    return number_in(member(in, "header"), name);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
