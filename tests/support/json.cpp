// SPDX-License-Identifier: BSL-1.0

#include "support/json.hpp"

#include <istream>
#include <sstream>
#include <string>

#include <nlohmann/json_fwd.hpp>

namespace coterie::test {

nlohmann::json parse_json(std::istream& in) { return nlohmann::json::parse(in); }

nlohmann::json parse_json(const std::string& text) {
    std::istringstream in(text);
    return parse_json(in);
}

}  // namespace coterie::test
