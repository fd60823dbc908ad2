// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the nodes of a cluster offer besides their keys: the store behind coterie/coordination/, for locks, leases and elections.

#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/sodium.hpp>

#include "common/sockets/secret_files.hpp"
#include "common/sockets/socket_node.hpp"
#include "kv/engines/engine.hpp"

namespace kv {

struct coordination_options {
    std::string listen;             ///< where clients are served; empty: nowhere
    std::size_t max_clients = 500;  ///< of these
    /// The keys of the clients, which must outlive the engine; null: nothing is sealed.
    const coterie::adapt::key_ring* keys = nullptr;
    examples::shared_tls tls;               ///< if it is set, clients need a certificate and no key
    std::vector<std::string> first_voters;  ///< as of the engine
    std::function<void(std::string_view)> on_refusal;  ///< gets a log line about a refused client
};

/// An engine that carries out commands by `commands`, which is the one with a leader. The node takes part in that store as well, also
/// where it serves no clients. The store has the same members and the same leader as the keys: it follows them by itself.
/// Errors: a line that says what is wrong.
[[nodiscard]] std::expected<std::unique_ptr<engine>, std::string> add_coordination(
    examples::socket_node& process, std::unique_ptr<engine> commands,
    const coordination_options& options);

}  // namespace kv
