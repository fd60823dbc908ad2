// SPDX-License-Identifier: BSL-1.0
#pragma once

// The exception that adapt/json.hpp throws for JSON that it cannot read.

#include <string>

#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A JSON value that is not what the type needs.
///
/// `what()` has the path of the key and the reason: `backoff.cap: expected a duration such as "250ms", got 5`. It is a
/// nlohmann::json::exception, so one handler also catches syntax errors. Its `id` is 0.
class json_error : public nlohmann::json::exception {
public:
    /// Makes the error for a key. The path is empty if the whole value is wrong.
    json_error(const std::string& path, const std::string& reason)
        : nlohmann::json::exception(0, (path.empty() ? reason : path + ": " + reason).c_str()) {}
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
