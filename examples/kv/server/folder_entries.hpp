// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds out whether an engine has stored anything in the folder of a node that does not run.

#include <string>

namespace kv {

/// Returns the path of the store of the engine dynamo.
[[nodiscard]] inline std::string dynamo_store_in(const std::string& folder) {
    return folder + "/copies.sqlite";
}

/// Returns whether the files of an engine, "raft" or "dynamo", have a log entry or a key. Files that cannot be read may
/// have some, and so count as having them.
[[nodiscard]] bool may_have_entries(const std::string& folder, const std::string& engine);

}  // namespace kv
