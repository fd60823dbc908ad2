// SPDX-License-Identifier: BSL-1.0
#pragma once

// nlohmann::json::parse, compiled once. Each translation unit that calls it directly spends seconds on the parser.

#include <istream>
#include <string>

#include <nlohmann/json.hpp>  // IWYU pragma: export
#include <nlohmann/json_fwd.hpp>

namespace coterie::test {

/// Both throw nlohmann::json::parse_error.
[[nodiscard]] nlohmann::json parse_json(std::istream& in);
[[nodiscard]] nlohmann::json parse_json(const std::string& text);

}  // namespace coterie::test
