// SPDX-License-Identifier: BSL-1.0
#pragma once

// Names of nodes as one field of KV STATUS: "a b c".

#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace kv {

using name_list = std::vector<std::string>;

/// Returns the names with a blank between them.
template <class Names>
[[nodiscard]] std::string join_names(const Names& names) {
    std::string all;
    for (const std::string& name : names) all += (all.empty() ? "" : " ") + name;
    return all;
}

/// Returns the names of a field.
[[nodiscard]] inline name_list split_names(const std::string& field) {
    std::istringstream in(field);
    name_list all;
    for (std::string name; in >> name;) all.push_back(name);
    return all;
}

[[nodiscard]] inline bool has_name(const name_list& names, std::string_view name) {
    return std::ranges::find(names, name) != names.end();
}

}  // namespace kv
