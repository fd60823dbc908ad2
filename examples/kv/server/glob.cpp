// SPDX-License-Identifier: BSL-1.0
#include "kv/server/glob.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace kv {

namespace {

unsigned char take_byte(std::string_view& bytes) noexcept {
    const auto first = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    return first;
}

/// Takes what follows a `[`, and returns whether the byte is in that class. As in Redis, the end of the pattern closes a class too.
bool take_class(std::string_view& pattern, unsigned char byte) noexcept {
    const bool is_negated = pattern.starts_with('^');
    if (is_negated) pattern.remove_prefix(1);
    bool is_listed = false;
    while (!pattern.empty()) {
        unsigned char first = take_byte(pattern);
        if (first == ']') break;
        unsigned char last = first;
        if (first == '\\' && !pattern.empty()) {
            first = last = take_byte(pattern);
        } else if (pattern.size() >= 2 && pattern.front() == '-') {
            pattern.remove_prefix(1);
            last = take_byte(pattern);
        }
        is_listed = is_listed || (std::min(first, last) <= byte && byte <= std::max(first, last));
    }
    return is_listed != is_negated;
}

/// Takes the part of a pattern that stands for one byte, and returns whether it stands for this byte.
bool take_element(std::string_view& pattern, unsigned char byte) noexcept {
    const unsigned char first = take_byte(pattern);
    if (first == '[') return take_class(pattern, byte);
    if (first == '\\' && !pattern.empty()) return take_byte(pattern) == byte;
    return first == '?' || first == byte;
}

}  // namespace

// After a mismatch, only the latest star takes one more byte. An earlier star need not, because the latest one can take any bytes
// that the earlier one could. So there is no recursion, and no pattern takes exponential time.
bool matches_glob(std::string_view pattern, std::string_view text) noexcept {
    std::string_view after_star;  // The pattern behind the latest star, or empty before the first.
    std::size_t star_end = 0;
    for (std::size_t at = 0; at < text.size();) {
        if (pattern.starts_with('*')) {
            pattern.remove_prefix(1);
            if (pattern.empty()) return true;
            after_star = pattern;
            star_end = at;
        } else if (!pattern.empty() &&
                   take_element(pattern, static_cast<unsigned char>(text[at]))) {
            ++at;
        } else if (after_star.empty()) {
            return false;
        } else {
            pattern = after_star;
            at = ++star_end;
        }
    }
    return pattern.find_first_not_of('*') == std::string_view::npos;
}

}  // namespace kv
