// SPDX-License-Identifier: BSL-1.0
#pragma once

// What carries out commands: engine_dynamo.hpp without a leader, engine_raft.hpp with one.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>

#include "kv/engines/operation.hpp"

namespace kv {

/// KV READY waits so long for the node. Then its error is `not_ready`, followed by the cause.
inline constexpr std::chrono::seconds ready_limit{2};
inline constexpr std::string_view not_ready = "NOTREADY ";

/// Called once with what is to be sent to the client.
using reply_handler = coterie::callback<void(std::string replies)>;

/// One step of a SCAN.
struct key_page {
    /// A key, and whether TYPE calls it a set. Otherwise it is a string.
    struct item {
        std::string key;
        bool is_set = false;
    };
    std::uint64_t cursor = 0;  ///< where the next step begins, or 0 after the last step
    std::vector<item> keys;
};
/// Called once with a page, or with the text of an error reply.
using page_handler = coterie::callback<void(std::expected<key_page, std::string>)>;

/// Names and values.
using status_fields = std::vector<std::pair<std::string, std::string>>;

/// Carries out commands on the keys of a cluster, at one of its nodes. All calls belong to the node's host.
class engine {
public:
    engine() = default;
    engine(const engine&) = delete;
    engine& operator=(const engine&) = delete;
    virtual ~engine() = default;

    /// Begins with the first of a client's commands: with as many as can be carried out together and still seem to be carried out
    /// one after another. Calls `done` once with the replies to these, now or later. Returns: how many they are, at least one.
    /// The engine `raft` runs the commands of a transaction as one step. Other engines get a transaction of one command at most.
    ///
    /// The size of a reply shows only when its command runs. So an engine may leave the last reads of a pipeline unanswered, as
    /// when it has `enough_replies`. It puts them back with `is_given_back` before it calls `done`, and the caller passes them again.
    /// Requires: at least one, and either all or none of them are in a transaction. Several outside one live until `done` is called.
    virtual std::size_t execute(std::span<operation> commands, reply_handler done) = 0;

    /// Lists about `count` keys of the whole cluster, from `cursor` on. A scan begins at 0, and may continue at any node. It
    /// returns every key that exists from its first step to its last. Calls `done` once, now or later.
    virtual void scan(std::uint64_t cursor, std::size_t count, page_handler done) = 0;

    /// Carries out what an operator asks for: the words of a command KV, as KV REMOVE d. Each engine says which ones it knows.
    virtual void administer(const words& command, reply_handler done) = 0;

    /// A member of the cluster has come into reach, or out of it, as far as somebody knows.
    virtual void set_reachable(const std::string& /*node*/, bool /*is_reachable*/) {}

    /// Ends what it serves besides commands, since the node ends soon.
    virtual void stop() {}

    /// How this node stands, as names and values, for INFO and `kv status`.
    [[nodiscard]] virtual status_fields status() const = 0;
};

/// The time of a node in milliseconds since 1970.
[[nodiscard]] inline std::int64_t milliseconds_of(const coterie::host& node) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(node.wall_now().time_since_epoch())
        .count();
}

}  // namespace kv
