// SPDX-License-Identifier: BSL-1.0
#include "kv/server/client_connection.hpp"

#include <sys/poll.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <asio/buffer.hpp>
#include <asio/error.hpp>
#include <asio/error_code.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>  // IWYU pragma: keep

#include "kv/engines/reply.hpp"
#include "kv/server/session.hpp"

namespace kv {

namespace {

constexpr std::chrono::milliseconds retry_interval{20};  // of a paused connection
constexpr std::string_view no_memory =
    "the commands of all clients are at their limit for memory; nothing was done; try again";

}  // namespace

client_connection::client_connection(std::shared_ptr<connected_service> shared,
                                     asio::ip::tcp::socket socket)
    : session(shared),
      shared_(std::move(shared)),
      socket_(std::move(socket)),
      timer_(socket_.get_executor()) {
    shared_->connections.insert(this);
}

client_connection::~client_connection() {
    shared_->unsent -= unsent_;
    shared_->backlog -= backlog_bytes_;
    shared_->connections.erase(this);
    end_finishing();
    if (backup_cancellation().empty()) return;
    // The engine may be on the stack, or gone. It is neither when the event loop runs a handler.
    // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
    asio::post(socket_.get_executor(),
               [commands = shared_->commands, order = backup_cancellation()] {
                   commands->administer(order, [](const std::string&) {});
               });
}

void client_connection::stop() {
    end();
    if (is_reading_) close();
}

void client_connection::close() {
    end();
    asio::error_code ignored;
    socket_.close(ignored);
    timer_.cancel();
    // Many replies may come in one turn of the event loop, so the memory cannot wait for the destructor.
    shared_->unsent -= std::exchange(unsent_, 0);
    shared_->backlog -= std::exchange(backlog_bytes_, 0);
    std::string().swap(replies());
    backlog_.clear();
    refuse_unfinished(no_memory);
    end_finishing();
}

std::shared_ptr<client_connection> client_connection::self() {
    return std::static_pointer_cast<client_connection>(shared_from_this());
}

// It waits without a buffer, so that an idle client takes none.
void client_connection::read() {
    is_reading_ = true;
    if (unfinished_bytes() <= most_idle)
        end_finishing();
    else if (!unfinished_from_.has_value())
        unfinished_from_ = std::chrono::steady_clock::now();
    if (!backlog_.empty())
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        return asio::post(socket_.get_executor(), [me = self()] { me->read_now(); });
    socket_.async_wait(asio::ip::tcp::socket::wait_read,
                       [me = self()](const asio::error_code& error) {
                           if (!error) me->read_now();
                       });
}

void client_connection::read_now() {
    if (!socket_.is_open()) return;
    const std::size_t room = backlog_.empty() ? find_room() : backlog_.front().size();
    if (room == 0) return pause();
    is_reading_ = false;
    if (!backlog_.empty()) {
        const std::string first = std::move(backlog_.front());
        backlog_.pop_front();
        backlog_bytes_ -= first.size();
        shared_->backlog -= first.size();
        return receive(first);
    }
    asio::error_code error;
    const std::size_t size = socket_.read_some(asio::buffer(shared_->buffer, room), error);
    if (error == asio::error::would_block) return read();
    if (!error) receive({shared_->buffer.data(), size});
}

/// Returns the bytes that may be read now.
std::size_t client_connection::find_room() {
    connected_service& all = *shared_;
    if (all.command_bytes() < nearly_full) return all.buffer.size();
    if (unfinished_bytes() <= most_idle && all.command_bytes() < max_shared) return most_idle;
    // This client has sent more, so it has not stalled.
    const auto began = std::exchange(unfinished_from_, std::nullopt);
    if (const time_point now = std::chrono::steady_clock::now(); now >= all.next_search) {
        const auto has_commands = [](const client_connection& c) { return c.holds_commands(); };
        while (all.command_bytes() >= nearly_full && evict_slowest(has_commands, now - patience)) {
        }
        if (all.command_bytes() >= nearly_full) all.next_search = now + retry_interval;
    }
    if (all.command_bytes() >= max_shared) return 0;
    if (all.command_bytes() >= nearly_full) {
        if (all.finishing != nullptr && all.finishing != this) return 0;
        all.finishing = this;
    }
    unfinished_from_ = began;
    return all.buffer.size();
}

void client_connection::pause() {
    const time_point now = std::chrono::steady_clock::now();
    if (!paused_from_.has_value()) paused_from_ = now;
    // The rest of a refused command is read without memory.
    if (now - *paused_from_ >= longest_pause && unfinished_bytes() > most_idle)
        refuse_unfinished(no_memory);
    timer_.expires_after(retry_interval);
    timer_.async_wait([me = self()](const asio::error_code& error) {
        if (!error) me->read_now();
    });
}

/// Notes that no long command or transaction is being read any more.
void client_connection::end_finishing() {
    unfinished_from_.reset();
    paused_from_.reset();
    if (shared_->finishing == this) shared_->finishing = nullptr;
}

bool client_connection::send() {
    if (!is_in_transaction()) end_finishing();
    asio::error_code error;
    sent_ = socket_.write_some(asio::buffer(replies()), error);
    if (error && error != asio::error::would_block) return false;
    if (sent_ == replies().size()) {
        replies().clear();
        if (sent_ < enough_replies) return true;
        // A client that reads fast must not keep the thread for its whole pipeline.
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        asio::post(socket_.get_executor(), [me = self()] { me->go_on(); });
        return false;
    }
    // This client has had no time to read yet, so the memory comes from clients that have had it.
    const auto has_unsent = [](const client_connection& c) { return c.unsent_ > 0; };
    while (shared_->unsent + replies().size() > max_shared &&
           evict_slowest(has_unsent, time_point::max())) {
    }
    unsent_ = replies().size();
    shared_->unsent += unsent_;
    stalled_from_ = std::max(stalled_from_, std::chrono::steady_clock::now());
    send_rest();
    read_ahead();
    return false;
}

void client_connection::send_rest() {
    socket_.async_wait(
        asio::ip::tcp::socket::wait_write, [this, me = self()](asio::error_code error) {
            if (error) return close();
            const std::size_t size = socket_.write_some(asio::buffer(replies()) + sent_, error);
            if (error == asio::error::would_block) return send_rest();
            if (error) return close();
            stalled_from_ = std::chrono::steady_clock::now() + patience;
            sent_ += size;
            if (sent_ < unsent_) return send_rest();
            // The waits of read_ahead() would keep the connection open after its session has ended.
            socket_.cancel(error);
            timer_.cancel();
            shared_->unsent -= std::exchange(unsent_, 0);
            // Later replies would hold this capacity without counting it.
            std::string().swap(replies());
            go_on();
        });
}

void client_connection::read_ahead() {
    const auto on_readable = [this, me = self()](asio::error_code error) {
        if (error || unsent_ == 0) return;
        if (!make_backlog_room()) return await_room();
        auto& buffer = shared_->buffer;
        const std::size_t size = socket_.read_some(asio::buffer(buffer), error);
        if (error == asio::error::would_block) return read_ahead();
        // A client may end its side and still read. If it is gone, send_rest() notices that.
        if (error) return;
        if (backlog_.empty() || backlog_.back().size() + size > buffer.size()) {
            if (!backlog_.empty()) backlog_.back().shrink_to_fit();
            backlog_.emplace_back();
            // A client in the middle of a pipeline has not stalled. A trickle of bytes does not count.
            stalled_from_ = std::max(stalled_from_, std::chrono::steady_clock::now());
        }
        backlog_.back().append(buffer.data(), size);
        backlog_bytes_ += size;
        shared_->backlog += size;
        read_ahead();
    };
    socket_.async_wait(asio::ip::tcp::socket::wait_read, on_readable);
}

// TCP now holds the client back. That is enough for a client that reads while it sends. Any other one would wait for ever.
void client_connection::await_room() {
    timer_.expires_after(patience);
    timer_.async_wait([this, me = self(), before = stalled_from_](const asio::error_code& error) {
        if (error || unsent_ == 0) return;
        note_reading();
        // Whole commands go before unfinished ones, also before those that have begun since this client stalled.
        const auto is_unfinished = [](const client_connection& c) {
            return c.unsent_ == 0 && c.holds_commands();
        };
        while (backlog_bytes_ < max_backlog && shared_->command_bytes() >= nearly_full &&
               evict_slowest(is_unfinished, time_point::max())) {
        }
        if (stalled_from_ != before || make_backlog_room())
            read_ahead();
        else
            close();
    });
}

// A busy node may not have run send_rest() for seconds, so it asks the socket before it gives up on a client.
void client_connection::note_reading() {
    pollfd state{.fd = socket_.native_handle(), .events = POLLOUT, .revents = 0};
    if (::poll(&state, 1, 0) == 1 && state.revents == POLLOUT)
        stalled_from_ = std::chrono::steady_clock::now() + patience;
}

// Only a client that has stalled before this one is evicted, and never one that reads.
bool client_connection::make_backlog_room() {
    if (backlog_bytes_ >= max_backlog) return false;
    const auto has_commands = [](const client_connection& c) { return c.holds_commands(); };
    while (shared_->command_bytes() >= nearly_full)
        if (!evict_slowest(has_commands, std::min(stalled_from_, std::chrono::steady_clock::now())))
            return false;
    return true;
}

/// Returns whether it holds commands that only its client can bring to an end, by sending or by reading.
bool client_connection::holds_commands() const {
    if (unsent_ > 0) return backlog_bytes_ > 0 || held_bytes() > most_idle;
    return is_reading_ && unfinished_from_.has_value();
}

/// Returns since when it has waited for its client, or the end of time if the client has gone on meanwhile.
client_connection::time_point client_connection::find_stall() {
    if (unsent_ > 0) {
        note_reading();
        return stalled_from_;
    }
    asio::error_code ignored;
    if (!backlog_.empty() || socket_.available(ignored) > 0) return time_point::max();
    return unfinished_from_.value_or(time_point::max());
}

/// Frees the memory of the client that has been stalled longest, of those that hold memory and have stalled before the given time.
/// Returns whether there was one. A client that does not read cannot be told, and is closed.
bool client_connection::evict_slowest(bool (*holds_memory)(const client_connection&),
                                      time_point before) {
    client_connection* slowest = nullptr;
    for (client_connection* const c : shared_->connections) {
        if (!holds_memory(*c)) continue;
        const time_point stalled = c->find_stall();
        if (stalled >= before) continue;
        slowest = c;
        before = stalled;
    }
    if (slowest == nullptr) return false;
    if (slowest->unsent_ > 0) {
        slowest->close();
    } else {
        slowest->refuse_unfinished(no_memory);
        slowest->end_finishing();
    }
    return true;
}

}  // namespace kv
