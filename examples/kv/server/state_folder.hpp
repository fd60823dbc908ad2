// SPDX-License-Identifier: BSL-1.0
#pragma once

// Opens the store of a raft node whose keys are on disk.

#include <expected>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/core/text.hpp>

#include "kv/engines/raft/disk_table.hpp"
#include "kv/server/node.hpp"

namespace kv {

/// Returns null for keys in memory. A folder that has a store keeps it, with the flag or without.
inline std::expected<std::shared_ptr<coterie::consensus::state_store>, std::string> open_state(
    const node_options& options) {
    const std::string path = options.store + "/keys.state";
    if (std::error_code ignored;
        !options.is_state_on_disk && !std::filesystem::exists(path, ignored))
        return nullptr;
    auto opened = coterie::adapt::sqlite_state::open(path);
    if (!opened.has_value()) return std::unexpected(coterie::to_string(opened.error()));
    auto rows = std::make_shared<coterie::adapt::sqlite_state>(*std::move(opened));
    if (disk_table(rows).is_newer())
        return std::unexpected(
            path + ": unsupported format version; start the release of kv that wrote it");
    return rows;
}

}  // namespace kv
