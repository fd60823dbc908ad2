// SPDX-License-Identifier: BSL-1.0
#pragma once

// KV BACKUP, by which `kv backup` fetches the parts of a backup: of the keys, or of the coordination store.

#include <charconv>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <coterie/consensus/backup.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

/// Returns whether a command is KV BACKUP for this state. The number of a backup may follow, and then CANCEL.
[[nodiscard]] inline bool is_backup_order(const words& command, std::string_view state) {
    const bool cancels = command.size() == 5 && is_word(command[4], "CANCEL");
    return (command.size() == 3 || command.size() == 4 || cancels) &&
           is_word(command[1], "BACKUP") && is_word(command[2], state);
}

/// Replies to each order with a part: the number of the backup, the bytes, and the index if it is the last part, or else 0.
template <class Replicated>
class backup_orders {
public:
    explicit backup_orders(coterie::hosted<Replicated>& state) : state_(&state) {}

    /// Requires: is_backup_order.
    void administer(const words& command, reply_handler done) {
        std::uint64_t number = 0;
        if (command.size() >= 4) {
            const char* const end = command[3].data() + command[3].size();
            const auto read = std::from_chars(command[3].data(), end, number);
            if (read.ec != std::errc() || read.ptr != end)
                return done("-ERR expected the number of a backup\r\n");
        }
        if (command.size() == 5) {
            state_->call([&](Replicated& state, auto now, auto& out) {
                state.cancel_backup(number, now, out);
            });
            return done(std::string(ok));
        }
        // The host outlives the clients, so its callbacks must not own them.
        waiting_->emplace(++last_order_, std::move(done));
        auto reply = [order = last_order_, waiting = std::weak_ptr(waiting_)](const next_part& p) {
            if (const auto all = waiting.lock()) all->extract(order).mapped()(reply_of(p));
        };
        if (command.size() == 4)
            state_->continue_backup(number, std::move(reply));
        else
            state_->backup(std::move(reply));
    }

private:
    using backup_errc = coterie::consensus::backup_errc;
    using next_part = std::expected<coterie::consensus::backup_part, backup_errc>;
    using clients = std::map<std::uint64_t, reply_handler>;

    static std::string reply_of(const next_part& part) {
        std::string reply;
        if (!part.has_value()) {
            const bool may_pass = part.error() == backup_errc::no_leader;
            append_error(reply,
                         std::string(may_pass ? "TRYAGAIN " : "ERR ") + describe(part.error()));
            return reply;
        }
        append_array(reply, 3);
        append_bulk(reply, std::to_string(part->number));
        append_bulk(reply, {reinterpret_cast<const char*>(part->bytes.data()), part->bytes.size()});
        append_integer(reply, static_cast<std::int64_t>(part->index));
        return reply;
    }

    coterie::hosted<Replicated>* state_;
    std::shared_ptr<clients> waiting_ = std::make_shared<clients>();
    std::uint64_t last_order_ = 0;
};

}  // namespace kv
