// SPDX-License-Identifier: BSL-1.0
#pragma once

// The commands of one client between MULTI and EXEC.
//
// Nothing runs before EXEC. As in Redis, a command that is refused while it is queued aborts the whole transaction. An error that
// shows only when a command runs, such as WRONGTYPE, is the reply to that command, and the other commands still run.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "kv/engines/operation.hpp"

namespace kv {

/// Begins the reply to an EXEC that has done nothing. The reason follows.
inline constexpr std::string_view exec_abort = "EXECABORT Transaction discarded because of: ";

/// What EXEC has to do.
struct transaction_plan {
    /// The source of a command's reply: the engine, the session, or the text of an error.
    using step = std::variant<action, words, std::string>;

    std::vector<step> steps;            ///< One for each command, in their order.
    std::vector<operation> operations;  ///< One for each step that is an action.
};

/// The state of MULTI on one connection.
class transaction {
public:
    /// The bytes that queued commands may take in memory. They then fit into one entry of the Raft log.
    static constexpr std::size_t max_bytes = 8'000'000;

    /// Returns whether commands are being queued.
    [[nodiscard]] bool is_open() const noexcept { return is_open_; }
    /// Returns the bytes that the queued commands take in memory.
    [[nodiscard]] std::size_t held_bytes() const noexcept { return commands_.empty() ? 0 : bytes_; }
    /// Begins to queue commands.
    void open() noexcept { is_open_ = true; }

    /// Queues a known command with a valid number of arguments. Errors: the text of an error reply; EXEC will then fail.
    [[nodiscard]] std::expected<void, std::string> queue(words command);

    /// Makes the next EXEC fail, even if MULTI has not come yet. Only the first reason counts. An empty one refers to the error
    /// replies that the client has got.
    void abort(std::string_view reason = {});

    /// Ends the transaction. Expiry times count from `now`, in milliseconds since 1970. Unless `is_engine_atomic`, a transaction
    /// may have only one command on one key. Errors: the text of an EXECABORT reply.
    [[nodiscard]] std::expected<transaction_plan, std::string> close(std::int64_t now,
                                                                     bool is_engine_atomic);

private:
    std::vector<words> commands_;
    std::size_t bytes_ = 0;
    std::string refusal_;  // The reply to EXEC, once the transaction is aborted.
    bool is_open_ = false;
};

/// Returns whether an engine's replies say that the transaction has failed as a whole. EXEC then replies with the first one alone.
[[nodiscard]] bool has_failed_whole(std::string_view replies) noexcept;

}  // namespace kv
