// SPDX-License-Identifier: BSL-1.0
#include "kv/server/session.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"
#include "kv/engines/transaction.hpp"
#include "kv/server/request_reader.hpp"
#include "kv/server/resp3.hpp"
#include "kv/server/scan_command.hpp"

namespace kv {

namespace {

constexpr std::size_t most_values =
    most_answer / (std::size_t{2} << 20);    // that are asked for together
constexpr std::size_t most_commands = 1024;  // that are read before the first is begun

/// The first of the commands, which ask for at most so many values.
std::span<operation> first_of(std::span<operation> commands, std::size_t most) {
    std::size_t values = 0;
    const auto end = std::ranges::find_if(commands, [&](const operation& o) {
        if (returns_values(o.what)) values += o.keys.size();
        return values > most;
    });
    // One that asks for more goes alone.
    return {commands.begin(), std::max(end, commands.begin() + 1)};
}

/// Returns the first string of the array that is a part of a backup.
std::string number_of_backup(const std::string& reply) {
    const std::size_t begin = reply.find('\n', reply.find('$')) + 1;
    return reply.substr(begin, reply.find('\r', begin) - begin);
}

std::string unknown_subcommand(const words& command) {
    std::string name = command.front();
    std::ranges::transform(name, name.begin(), [](char c) {
        return 'a' <= c && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    });
    return "ERR unknown subcommand '" + command[1].substr(0, 128) + "'. Try " + name + " HELP.";
}

}  // namespace

session::session(std::shared_ptr<service> shared)
    : shared_(std::move(shared)), reader_(shared_->limits), id_(++shared_->sessions) {
    set_trusted(shared_->password.empty());
    ++shared_->clients;
}

void session::receive(std::string_view bytes) {
    unread_ = bytes;
    go_on();
    if (unread_.empty() || is_over_) return;
    kept_ = unread_;
    unread_ = kept_;
    count_held();
}

void session::count_held() {
    const std::size_t bytes = reader_.held_bytes() + transaction_.held_bytes() + waiting_bytes_ +
                              kept_.capacity() + (is_sending_ ? 0 : replies_.size());
    shared_->held += bytes - std::exchange(held_, bytes);
}

void session::refuse_unfinished(std::string_view reason) {
    // A short command may be the EXEC or DISCARD that ends the transaction.
    if (reader_.unfinished_bytes() > most_idle)
        reader_.refuse_unfinished(std::string("BUSY ").append(reason));
    if (transaction_.is_open()) transaction_.abort(reason);
    count_held();
}

void session::go_on() {
    is_busy_ = is_sending_ = false;
    if (std::exchange(is_going_on_, true)) return;
    while (!is_busy_) {
        if (!is_over_ && replies_.size() < enough_replies && work()) continue;
        if (!replies_.empty()) {
            is_sending_ = true;
            count_held();
            is_busy_ = is_sending_ = !send();
            continue;
        }
        if (is_over_) break;
        rest();
        count_held();
        read();
        break;
    }
    count_held();
    is_going_on_ = false;
}

/// A client that says nothing takes little memory.
void session::rest() {
    // An assignment of {} keeps the memory.
    if (!kept_.empty()) std::string().swap(kept_);
    if (replies_.capacity() > most_idle) std::string().swap(replies_);
    if (waiting_.capacity() * sizeof(operation) > most_idle)
        std::vector<operation>().swap(waiting_);
}

/// Does the next thing that is to be done. Returns: whether there was one.
bool session::work() {
    if (reviewed_ < begun_) review_batch();
    if (begun_ < waiting_.size()) {
        execute_waiting();
        return true;
    }
    if (next_ == nullptr) {
        collect();
        if (!waiting_.empty()) return true;
        if (next_ == nullptr) return false;
    }
    request& r = *std::exchange(next_, nullptr);
    is_over_ = r.is_last;
    if (r.error.empty()) {
        answer(r.command);
    } else {
        if (transaction_.is_open()) transaction_.abort();
        append_error(replies_, r.error);
    }
    return true;
}

/// The session does nothing until the engine's handler calls go_on(). Returns the session for that handler to hold.
std::shared_ptr<session> session::suspend() {
    is_busy_ = true;
    return shared_from_this();
}

void session::execute_waiting() {
    auto done = [this, self = suspend(), first = begun_](std::string replies) {
        batch_bytes_ = replies.size();
        if (protocol_ == resp::v2 && replies_.empty()) {
            replies_ = std::move(replies);
        } else if (protocol_ == resp::v2) {
            replies_ += replies;
        } else {
            // The engine has taken the keys and values of these operations, but has left their actions.
            std::string_view rest = replies;
            for (std::size_t i = first; !rest.empty() && i < waiting_.size(); ++i)
                translate_reply(replies_, protocol_, rest, waiting_[i].what == action::members);
        }
        go_on();
    };
    begun_ += shared_->commands->execute(
        first_of(std::span(waiting_).subspan(begun_), batch_values_), std::move(done));
}

/// Takes back the reads that the engine has not answered. The engine `dynamo` may have fetched their values in vain, so the next
/// batch asks only for as many as are likely to fit.
void session::review_batch() {
    while (std::exchange(waiting_[begun_ - 1].is_given_back, false)) --begun_;
    std::size_t values = 0;
    for (; reviewed_ < begun_; ++reviewed_)
        if (returns_values(waiting_[reviewed_].what)) ++values;
    if (values == 0) return;
    const std::size_t usual_bytes = batch_bytes_ / values + 1;
    batch_values_ = std::clamp<std::size_t>(enough_replies / usual_bytes, 1, most_values);
}

void session::execute_transaction() {
    if (!transaction_.is_open()) return append_error(replies_, "ERR EXEC without MULTI");
    waiting_bytes_ = transaction_.held_bytes();
    auto plan = transaction_.close(shared_->time(), shared_->is_engine_atomic);
    if (!plan.has_value()) return append_error(replies_, plan.error());
    if (plan->operations.empty()) return append_results(plan->steps, {});
    shared_->commands->execute(plan->operations, [self = suspend(), steps = std::move(plan->steps)](
                                                     const std::string& replies) {
        self->append_results(steps, replies);
        self->go_on();
    });
}

/// Replies to EXEC. The session's own commands touch no key, so they can run after the engine has replied.
void session::append_results(std::span<const transaction_plan::step> steps,
                             std::string_view replies) {
    if (has_failed_whole(replies)) return translate_reply(replies_, protocol_, replies, false);
    append_array(replies_, steps.size());
    std::size_t own_bytes = 0;
    for (const transaction_plan::step& step : steps) {
        if (const auto* const what = std::get_if<action>(&step)) {
            translate_reply(replies_, protocol_, replies, *what == action::members);
        } else if (const auto* const error = std::get_if<std::string>(&step)) {
            append_error(replies_, *error);
        } else if (own_bytes > most_answer) {
            append_error(replies_, too_large_answer);
        } else {
            const std::size_t before = replies_.size();
            const words& command = std::get<words>(step);
            find_own(command)->answer(*this, command);
            own_bytes += replies_.size() - before;
        }
    }
}

void session::scan(const words& command) {
    const auto asked = parse_scan(command);
    if (!asked.has_value()) return append_error(replies_, asked.error());
    shared_->commands->scan(
        asked->cursor, asked->count,
        [self = suspend(), step = *asked](std::expected<key_page, std::string> page) {
            if (page.has_value())
                append_page(self->replies_, step, *std::move(page));
            else
                append_error(self->replies_, page.error());
            self->go_on();
        });
}

void session::administer(const words& command) {
    // A backup holds a copy of the state, so a connection has one at a time.
    const bool begins_backup = command.size() == 3 && is_word(command[1], "BACKUP");
    if (begins_backup && !backup_cancellation_.empty())
        shared_->commands->administer(std::exchange(backup_cancellation_, {}),
                                      [](const std::string&) {});
    auto done = [self = suspend(),
                 state = begins_backup ? command[2] : ""](const std::string& reply) {
        if (!state.empty() && reply.starts_with('*'))
            self->backup_cancellation_ = {"KV", "BACKUP", state, number_of_backup(reply), "CANCEL"};
        std::string_view rest = reply;
        translate_reply(self->replies_, self->protocol_, rest, false);
        self->go_on();
    };
    if (shared_->check_ready && command.size() == 2 && is_word(command[1], "READY"))
        shared_->check_ready(std::move(done));
    else
        shared_->commands->administer(command, std::move(done));
}

/// Reads commands on keys, until another request comes.
void session::collect() {
    waiting_.clear();
    begun_ = 0;
    reviewed_ = 0;
    waiting_bytes_ = 0;
    const bool runs_at_once = is_trusted_ && !wants_other_database_ && shared_->refusal.empty() &&
                              !transaction_.is_open();
    const std::int64_t now = shared_->time();
    while (waiting_.size() < most_commands && next_ == nullptr) {
        request* const r = reader_.next(unread_);
        if (r == nullptr) return;
        ++shared_->requests;
        const command_info* const info =
            r->error.empty() && runs_at_once ? find_command(r->command.front()) : nullptr;
        if (info == nullptr) {
            next_ = r;
            return;
        }
        auto o = parse_operation(*info, r->command, now);
        if (o.has_value()) {
            waiting_bytes_ += sizeof(operation) + o->held_bytes();
            waiting_.push_back(*std::move(o));
        } else {
            r->error = std::move(o.error());
            next_ = r;
        }
    }
}

/// A command on keys comes here only in a transaction, or to be refused.
void session::answer(words& command) {
    const own_command* const own = find_own(command);
    if (const auto refusal = find_refusal(own, command)) {
        if (own != nullptr && own->name == "exec") {
            transaction_ = {};
            const std::string_view reason = *refusal;
            return append_error(
                replies_,
                std::string(exec_abort).append(reason.substr(reason.starts_with("ERR ") ? 4 : 0)));
        }
        if (transaction_.is_open()) transaction_.abort();
        return append_error(replies_, *refusal);
    }
    // This is noted here, because a SELECT that a transaction refuses never runs.
    if (own != nullptr && own->name == "select" && parse_integer(command[1]) != 0)
        wants_other_database_ = true;
    if (own != nullptr && (!transaction_.is_open() || own->mode == in_transaction::runs))
        return own->answer(*this, command);
    if (const auto queued = transaction_.queue(std::move(command)); queued.has_value())
        replies_ += "+QUEUED\r\n";
    else
        append_error(replies_, queued.error());
}

/// Returns the error for a command that may neither run nor be queued.
std::optional<std::string> session::find_refusal(const own_command* own,
                                                 const words& command) const {
    if (own == nullptr) {
        const command_info* const info = find_command(command.front());
        if (info == nullptr) return unknown_command(command);
        if (!fits(info->arity, command.size())) return wrong_arity(info->name);
    } else if (own->has_subcommands && command.size() > 1) {
        return unknown_subcommand(command);
    } else if (!fits(own->arity, command.size())) {
        return wrong_arity(own->name);
    }
    if (!is_trusted_ && (own == nullptr || !own->is_for_strangers))
        return "NOAUTH Authentication required.";
    const bool uses_keys = own == nullptr || own->name == "scan";
    if (uses_keys && !shared_->refusal.empty()) return shared_->refusal;
    // The client may not have looked at the reply to its SELECT, and would take these keys for those of its own database.
    if (uses_keys && wants_other_database_)
        return "ERR SELECT was refused on this connection, and only database 0 exists; send "
               "SELECT 0 to use it";
    if (transaction_.is_open() && own != nullptr && own->mode == in_transaction::is_refused)
        return "ERR Command not allowed inside a transaction";
    return std::nullopt;
}

}  // namespace kv
