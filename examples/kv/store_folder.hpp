// SPDX-License-Identifier: BSL-1.0
#pragma once

// The folder of a node's data. It remembers whose data these are, so that no other node and no other engine takes them.

#include <expected>
#include <string>

#include "kv/node.hpp"

namespace kv {

/// What must be equal on all nodes of a cluster, and stay so, as "engine=dynamo nodes=a,b,c n=3".
[[nodiscard]] std::string common_settings(const node_options& options);

/// A folder that this process has to itself.
class store_folder {
public:
    /// Makes the folder, if it is not there, and takes it. Errors: a line that says who has it, whose data are in it,
    /// or which file has a newer format.
    static std::expected<store_folder, std::string> take(const node_options& options);

    store_folder(const store_folder&) = delete;
    store_folder& operator=(const store_folder&) = delete;
    store_folder(store_folder&& other) noexcept;
    store_folder& operator=(store_folder&&) = delete;
    ~store_folder();

private:
    explicit store_folder(int file) noexcept : file_(file) {}

    int file_;  // locked
};

}  // namespace kv
