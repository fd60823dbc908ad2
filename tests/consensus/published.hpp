// SPDX-License-Identifier: BSL-1.0
#pragma once

// Rows for Raft's quorums and configurations: the project's own in tests/data, and published ones from outside.

#include <filesystem>
#include <fstream>
#include <optional>

#include <nlohmann/json.hpp>

#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/json.hpp"

namespace coterie::test {

/// The rows of a part of a file. There are some.
inline nlohmann::json rows_of(const std::filesystem::path& path, const char* part) {
    std::ifstream file(path);
    REQUIRE(file.good());
    nlohmann::json rows = test::parse_json(file).at(part);
    REQUIRE(!rows.empty());
    return rows;
}

/// The project's own rows.
inline nlohmann::json own_rows(const char* part) {
    return rows_of(data_dir() / "raft_quorums_and_changes.json", part);
}

/// The rows of etcd's tests. Without external data there are none, and the run is marked as skipped.
inline std::optional<nlohmann::json> published(const char* part) {
    nlohmann::json rows = nlohmann::json::array();
    for (const char* name :
         {"raft/quorum_and_configuration.json", "raft/quorum_and_configuration_more.json"}) {
        const auto path = external_data(name);
        if (!path.has_value()) return std::nullopt;
        for (const nlohmann::json& row : rows_of(*path, part)) rows.push_back(row);
    }
    return rows;
}

}  // namespace coterie::test
