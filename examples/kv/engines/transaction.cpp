// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/transaction.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/engines/operation.hpp"

namespace kv {

namespace {

// These commands would succeed in Redis. If they failed only during EXEC, the other commands would be half a transaction: after
// INCR n, EXPIRE n 60 NX the counter would never expire.
std::optional<std::string> find_unsupported(const words& command) {
    if (is_word(command.front(), "SELECT") && parse_integer(command[1]).value_or(0) != 0)
        return "ERR DB index is out of range";
    const command_info* const info = find_command(command.front());
    if (info == nullptr || command.size() <= 3) return std::nullopt;
    if (info->what == action::expire) return "ERR Unsupported option " + command[3];
    const auto is_get = [](const std::string& word) { return is_word(word, "GET"); };
    if (info->name == "set" && std::ranges::any_of(std::span(command).subspan(3), is_get))
        return "ERR Unsupported option GET";
    return std::nullopt;
}

}  // namespace

std::expected<void, std::string> transaction::queue(words command) {
    if (auto refusal = find_unsupported(command)) {
        abort();
        return std::unexpected(*std::move(refusal));
    }
    if (!refusal_.empty()) return {};
    bytes_ += sizeof(operation);
    for (const std::string& word : command) bytes_ += sizeof(std::string) + word.size();
    if (bytes_ > max_bytes) {
        const std::string reason =
            "too large a transaction: at most " + std::to_string(max_bytes) + " bytes";
        abort(reason);
        return std::unexpected("ERR " + reason);
    }
    commands_.push_back(std::move(command));
    return {};
}

void transaction::abort(std::string_view reason) {
    if (!refusal_.empty()) return;
    refusal_ = reason.empty() ? "EXECABORT Transaction discarded because of previous errors."
                              : std::string(exec_abort).append(reason);
    std::vector<words>().swap(commands_);
}

std::expected<transaction_plan, std::string> transaction::close(std::int64_t now,
                                                                bool is_engine_atomic) {
    transaction closed = std::exchange(*this, {});
    if (!closed.refusal_.empty()) return std::unexpected(std::move(closed.refusal_));
    transaction_plan plan;
    std::size_t keys = 0;
    for (words& command : closed.commands_) {
        const command_info* const info = find_command(command.front());
        if (info == nullptr) {
            plan.steps.emplace_back(std::move(command));
        } else if (auto parsed = parse_operation(*info, command, now); parsed.has_value()) {
            keys += parsed->keys.size();
            parsed->is_in_transaction = true;
            plan.steps.emplace_back(parsed->what);
            plan.operations.push_back(*std::move(parsed));
        } else {
            plan.steps.emplace_back(std::move(parsed.error()));
        }
    }
    if (keys > 1 && !is_engine_atomic)
        return std::unexpected(std::string(exec_abort) +
                               "more than one command or key needs the engine raft; nothing was "
                               "done; send a pipeline without MULTI");
    return plan;
}

bool has_failed_whole(std::string_view replies) noexcept {
    return replies.starts_with("-CLUSTERDOWN ") || replies.starts_with("-BUSY ") ||
           replies.starts_with("-TIMEOUT ") || replies.starts_with("-EXECABORT ");
}

}  // namespace kv
