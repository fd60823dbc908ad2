// SPDX-License-Identifier: BSL-1.0
#pragma once

// The quick tier also compiles as C++20, whose strings have no member `contains`.

#include <string_view>

namespace coterie::test {

inline bool has_substring(std::string_view text, std::string_view part) {
    return text.find(part) != std::string_view::npos;
}

}  // namespace coterie::test
