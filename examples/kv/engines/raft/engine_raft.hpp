// SPDX-License-Identifier: BSL-1.0
#pragma once

// The engine with a leader: each node has all keys, and a command is done when a majority has it on disk.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/consensus/state_store.hpp>
#include <coterie/core/host.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/raft/founding_state.hpp"

namespace kv {

inline constexpr std::string_view no_leader = "CLUSTERDOWN no majority responds; nothing was done";

/// How a read finds out that it sees the newest state.
enum class read_mode {
    by_index,
    by_lease
};

struct raft_engine_options {
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::vector<std::string> first_voters{};  ///< nobody: this node waits to be added
    read_mode reads = read_mode::by_index;
    std::chrono::milliseconds election_timeout{1000};
    std::chrono::milliseconds timeout{5000};            ///< of a command
    founding_state founding = founding_state::settled;  ///< as it was saved last
    /// Saves a new state durably, and returns whether it could.
    std::function<bool(founding_state)> save_founding = [](founding_state) { return true; };
    std::uint64_t origin = 0;  ///< the id of the cluster from whose backup this one was restored
    /// Saves an origin durably, and returns whether it could.
    std::function<bool(std::uint64_t)> save_origin = [](std::uint64_t) { return true; };
    /// Writes a line to the log of the node.
    std::function<void(const std::string&)> tell = [](const std::string&) {};
    /// Called when the node finds that it has founded a second cluster, before it tells anybody.
    std::function<void()> before_stop = [] {};
    /// The store of the keys. Without one they are in memory.
    std::shared_ptr<coterie::consensus::state_store> rows = nullptr;
    std::size_t max_state_bytes = std::size_t{256} << 20;  ///< of keys in memory
    /// Called with the reason when the store has failed. The process must end.
    std::function<void(const std::string&)> on_failure = [](const std::string&) {};
    /// Returns the bytes that have come from other nodes, for the status.
    std::function<std::uint64_t()> bytes_received = [] { return 0; };
    std::uint32_t priority = 0;  ///< see raft_options
};

/// Adds its protocols to the node. Errors: those of host::add.
[[nodiscard]] std::expected<std::unique_ptr<engine>, coterie::host_error> start_raft_engine(
    coterie::host& node, const raft_engine_options& options);

}  // namespace kv
