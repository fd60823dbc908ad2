// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a connection of a client is told, without its socket: bytes in, replies out.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/callback.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/transaction.hpp"
#include "kv/server/members.hpp"
#include "kv/server/request_reader.hpp"
#include "kv/server/resp3.hpp"

namespace kv {

/// What all sessions of a node have in common.
struct service {
    std::string node;                        // its name
    coterie::callback<std::int64_t()> time;  // in milliseconds since 1970
    engine* commands;
    const member_view* members;
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    request_limits limits{};
    std::string password{};  // empty: none
    std::function<status_fields()> network_fields{};
    std::function<void(reply_handler)> check_ready{};  // replies to KV READY
    std::string refusal{};  // of all commands on keys; empty: they are served
    // NOLINTEND(readability-redundant-member-init)
    bool is_engine_atomic = false;  // whether `commands` runs a transaction as one step
    std::size_t clients = 0;
    std::size_t held = 0;  // bytes: the sum of `session::held_bytes()`
    std::uint64_t sessions = 0;
    std::uint64_t requests = 0;

    /// Returns the fields of INFO and KV STATUS.
    [[nodiscard]] status_fields status() const {
        status_fields all = commands->status();
        if (network_fields)
            for (const auto& field : network_fields()) all.push_back(field);
        return all;
    }
};

/// The commands of one client, which are carried out in their order. What carries its bytes is derived from it.
///
/// It reads no more before the replies are sent. So a session holds one command or transaction within the limits, 64 KB of what came
/// behind it, and the replies: `enough_replies`, and what one call of the engine adds, which is no more than `most_answer`. A string
/// that grows may take twice its bytes: 140 MB at the worst. A client that says nothing takes about 1 KB.
class session : public std::enable_shared_from_this<session> {
public:
    /// Bytes that a client who says nothing may take in each of its buffers.
    static constexpr std::size_t most_idle = std::size_t{4} << 10;

    explicit session(std::shared_ptr<service> shared);
    session(const session&) = delete;
    session& operator=(const session&) = delete;
    virtual ~session() {
        --shared_->clients;
        shared_->held -= held_;
    }

protected:
    /// Send `replies()` and clear them. Returns: whether that is done. Else call go_on() when it is.
    virtual bool send() = 0;
    /// Call receive() with the next bytes of the client, when they come.
    virtual void read() = 0;

    /// Carries out what has come. Requires: read() asked for it.
    void receive(std::string_view bytes);
    /// Begins, and goes on when all replies are sent.
    void go_on();

    [[nodiscard]] std::string& replies() noexcept { return replies_; }
    /// Returns the bytes of the commands that have no reply yet, and of the replies that wait for those of the engine.
    [[nodiscard]] std::size_t held_bytes() const noexcept { return held_; }
    /// Returns those of them that stay until the client sends more: an unfinished command, and an open transaction.
    [[nodiscard]] std::size_t unfinished_bytes() const noexcept {
        return reader_.unfinished_bytes() + transaction_.held_bytes();
    }
    /// Frees these bytes. The command and the transaction do nothing, and get an error with the reason when they end.
    void refuse_unfinished(std::string_view reason);
    [[nodiscard]] bool is_in_transaction() const noexcept { return transaction_.is_open(); }
    /// Takes no command any more. What is under way is answered.
    void end() noexcept { is_over_ = true; }
    /// Returns the order that cancels this client's last backup, or no words. Give it to the engine when the client is gone.
    [[nodiscard]] const words& backup_cancellation() const noexcept { return backup_cancellation_; }

private:
    /// What a command does between MULTI and EXEC.
    enum class in_transaction : std::uint8_t {
        waits,
        runs,
        is_refused
    };

    /// A command of the connection, or of the node.
    struct own_command {
        std::string_view name;  // in small letters; client|id is what CLIENT ID calls
        int arity;
        void (*answer)(session& s, const words& command);
        in_transaction mode = in_transaction::waits;
        bool is_for_strangers = false;  // who have not given the password
        bool has_subcommands = false;   // so a second word that finds this row is unknown
    };

    bool work();
    void collect();
    void answer(words& command);
    [[nodiscard]] std::optional<std::string> find_refusal(const own_command* own,
                                                          const words& command) const;
    void execute_waiting();
    void review_batch();
    void execute_transaction();
    void append_results(std::span<const transaction_plan::step> steps, std::string_view replies);
    void scan(const words& command);
    void administer(const words& command);
    [[nodiscard]] std::shared_ptr<session> suspend();
    void rest();
    void count_held();

    // These are in session_commands.cpp.
    [[nodiscard]] static const own_command* find_own(const words& command);
    [[nodiscard]] static std::span<const own_command> own_commands() noexcept;
    void greet(const words& command);
    void append_info(const words& command);
    void set_trusted(bool is_trusted);
    bool log_in(std::string_view user, std::string_view password);

    std::shared_ptr<service> shared_;
    request_reader reader_;
    std::string_view unread_;  // bytes
    std::string kept_;         // the same, when they have to wait
    std::string replies_;
    std::vector<operation> waiting_;  // commands on keys, in their order
    std::size_t begun_ = 0;           // of these
    std::size_t reviewed_ = 0;        // of those that were begun
    std::size_t batch_bytes_ = 0;     // of the replies to the others
    std::size_t batch_values_ = 2;    // The next batch may ask for so many values.
    std::size_t waiting_bytes_ = 0;   // of `waiting_`, or of the transaction that runs
    std::size_t held_ = 0;
    request* next_ = nullptr;  // another request, which comes after them
    transaction transaction_;
    words backup_cancellation_;
    std::uint64_t id_;
    std::string name_;
    resp protocol_ = resp::v2;
    bool is_trusted_ = false;
    bool wants_other_database_ = false;  // Its last SELECT was refused.
    bool is_sending_ = false;            // The replies wait for the client.
    bool is_busy_ = false;               // somebody will call go_on()
    bool is_going_on_ = false;
    bool is_over_ = false;
};

}  // namespace kv
