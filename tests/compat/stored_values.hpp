// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rows that writers/values.cpp wrote with each release.

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include <coterie/core/wire.hpp>

#include "../core/bytes.hpp"
#include "../support/data.hpp"

namespace coterie::test::stored {

struct release_with_values {
    const char* commit;
    wire_release name;
};

inline constexpr release_with_values releases_with_values[] = {
    {"6e15778", wire_release::commit_6e15778}, {"ec43dc4", wire_release::commit_ec43dc4},
    {"b52dca7c", wire_release::unknown},  // Since 0.2.0 the bytes name their layout.
    {"2a987345", wire_release::unknown},       {"dbdcab65", wire_release::unknown},
    {"4f2b2063", wire_release::unknown},
};

struct value_row {
    std::size_t line = 0;
    std::string type;
    std::string label;
    std::vector<std::byte> bytes;
    std::string text;

    [[nodiscard]] bool is_sealed() const { return label.starts_with("sealed"); }
};

inline std::filesystem::path values_folder(const std::string& commit) {
    return project_data_dir() / "releases" / commit / "values";
}

/// Returns the rows of a release: all, or those of one type.
inline std::vector<value_row> value_rows(const std::string& commit, const std::string& type = "") {
    std::vector<value_row> rows;
    std::ifstream in(values_folder(commit) / "values.tsv");
    value_row row;
    for (std::string line, hex; std::getline(in, line);) {
        std::istringstream fields(line);
        for (std::string* field : {&row.type, &row.label, &hex, &row.text})
            std::getline(fields, *field, '\t');
        row.bytes = from_hex(hex);
        ++row.line;
        if (type.empty() || row.type == type) rows.push_back(row);
    }
    return rows;
}

}  // namespace coterie::test::stored
