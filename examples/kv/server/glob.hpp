// SPDX-License-Identifier: BSL-1.0
#pragma once

// The patterns of SCAN MATCH.

#include <string_view>

namespace kv {

/// Returns whether a whole string matches a pattern. `*` stands for any bytes, and `?` for one byte. `[ab]`, `[^ab]` and `[a-z]`
/// stand for one byte of a class. A backslash makes the next byte literal.
///
/// Complexity: at most the product of the two lengths.
[[nodiscard]] bool matches_glob(std::string_view pattern, std::string_view text) noexcept;

}  // namespace kv
