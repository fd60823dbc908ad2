// SPDX-License-Identifier: BSL-1.0
#pragma once

// The folder of a node's data. It remembers whose data these are, so that no other node, engine or cluster takes them.

#include <cstdint>
#include <expected>
#include <string>

#include "kv/engines/raft/founding_state.hpp"
#include "kv/server/node.hpp"

namespace kv {

/// What must be equal on all nodes of a cluster, and stay so, as "engine=dynamo nodes=a,b,c n=3".
[[nodiscard]] std::string common_settings(const node_options& options);

/// Returns the engine that has last used a folder, or an empty text.
[[nodiscard]] std::string stored_engine(const std::string& folder);

/// Replaces a file durably. After a crash it has the old text or the new one. Errors: a line that names the file.
[[nodiscard]] std::expected<void, std::string> replace_file(const std::string& path,
                                                            const std::string& text);

/// Returns the founding state of a folder of the engine raft, before its logs are opened. `knows_others` says whether
/// the folder has the addresses of other nodes. Errors: a line that names the file.
[[nodiscard]] std::expected<founding_state, std::string> load_founding(const node_options& options,
                                                                       bool knows_others);
/// Saves the founding state of a folder. Errors: those of replace_file.
[[nodiscard]] std::expected<void, std::string> save_founding(const std::string& folder,
                                                             founding_state state);

/// Returns the id of the cluster from whose backup that of a folder was restored, or 0. Errors: a line for the operator.
[[nodiscard]] std::expected<std::uint64_t, std::string> load_origin(const std::string& folder);
/// Saves that id durably. Errors: a line for the operator.
[[nodiscard]] std::expected<void, std::string> save_origin(const std::string& folder,
                                                           std::uint64_t origin);

/// A folder that this process has to itself.
class store_folder {
public:
    /// Makes the folder, if it is not there, and takes it. A folder without entries may change its engine.
    /// Errors: a line that says who has it, whose data are in it, or which file has a newer format.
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
