// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends HTTP requests on threads, so that the caller does not wait. Each request under way has a thread and a
// connection.

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/http_transport.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline v0::adapt {

/// Limits of `http_threads`.
struct http_limits {
    std::size_t max_threads = 32;                          ///< requests under way; others wait
    std::size_t max_answer_bytes = std::size_t{16} << 20;  ///< bytes of an answer, and of a line
    /// Unread lines of all streams; then the streams wait for `line_is_read`.
    std::size_t max_unread_lines = 4;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (max_threads == 0) return "max_threads: expected more than 0";
        if (max_answer_bytes == 0) return "max_answer_bytes: expected more than 0";
        if (max_unread_lines == 0) return "max_unread_lines: expected more than 0";
        return nullptr;
    }
};

/// Sends HTTP requests on threads. Connections are kept open for the next request.
///
/// Threads begin when they are first needed, and last until the end of this object. Thread safety: any number of
/// threads.
template <http_transport Transport>
class http_threads {
public:
    /// Makes it with a handler: `on_message(message)` is called by these threads.
    http_threads(http_security security, const http_limits& limits,
                 callback<void(http_message&&)> on_message)
        : security_(std::move(security)), limits_(limits), on_message_(std::move(on_message)) {
        COTERIE_DETAIL_REQUIRE_VALID(limits);
    }
    http_threads(const http_threads&) = delete;
    http_threads& operator=(const http_threads&) = delete;
    /// Gives up all requests under way.
    ~http_threads();

    /// Begins a request, or ends one: `post`, `stream`, `close`. Never waits.
    void send(const std::string& server, http_message&& m);
    /// Tells the streams that one line was read.
    void line_is_read() {
        {
            const std::lock_guard lock(mutex_);
            --unread_lines_;
        }
        room_.notify_one();
    }

private:
    struct job {
        std::string server;
        http_message request;
    };
    /// A request that is under way.
    struct work {
        Transport* connection = nullptr;
        bool is_closed = false;
    };
    struct idle_connection {
        std::string server;
        std::unique_ptr<Transport> connection;
    };

    void run();
    [[nodiscard]] std::unique_ptr<Transport> find_idle(const std::string& server);
    [[nodiscard]] bool has_ended(std::uint64_t number) { return stops_ || work_[number].is_closed; }
    void end(std::uint64_t number) {
        const auto at = work_.find(number);
        if (at == work_.end()) return;
        at->second.is_closed = true;
        if (at->second.connection != nullptr) at->second.connection->stop();
        room_.notify_all();
    }
    http_kind carry_out(Transport& connection, const http_message& request, std::string& text);
    http_kind read_lines(Transport& connection, const http_message& request);
    bool tell_line(std::uint64_t number, std::string line);

    http_security security_;
    http_limits limits_;
    callback<void(http_message&&)> on_message_;
    std::mutex mutex_;  // of the rest
    std::condition_variable wake_;
    std::condition_variable room_;   // for lines
    std::condition_variable ended_;  // of a request
    std::deque<job> jobs_;
    std::map<std::uint64_t, work> work_;
    std::vector<idle_connection> idle_;
    std::vector<std::thread> threads_;
    std::size_t waiting_threads_ = 0;
    std::size_t unread_lines_ = 0;
    bool stops_ = false;
};

// --- details ---------------------------------------------------------------------------------------

/// What is told to stop just before it connects goes on, so it is told again.
template <http_transport Transport>
http_threads<Transport>::~http_threads() {
    std::unique_lock lock(mutex_);
    stops_ = true;
    wake_.notify_all();
    while (!work_.empty()) {
        for (const auto& [number, w] : work_) end(number);
        ended_.wait_for(lock, std::chrono::milliseconds(10));
    }
    lock.unlock();
    for (std::thread& t : threads_) t.join();
}

template <http_transport Transport>
void http_threads<Transport>::send(const std::string& server, http_message&& m) {
    const std::lock_guard lock(mutex_);
    if (m.what == http_kind::close) {
        end(m.number);
        std::erase_if(jobs_, [&](const job& j) { return j.request.number == m.number; });
        return;
    }
    jobs_.push_back({server, std::move(m)});
    if (jobs_.size() > waiting_threads_ && threads_.size() < limits_.max_threads)
        threads_.emplace_back([this] { run(); });
    wake_.notify_one();
}

template <http_transport Transport>
void http_threads<Transport>::run() {
    std::unique_lock lock(mutex_);
    for (;;) {
        ++waiting_threads_;
        wake_.wait(lock, [this] { return stops_ || !jobs_.empty(); });
        --waiting_threads_;
        if (stops_) return;
        job j = std::move(jobs_.front());
        jobs_.pop_front();
        const std::uint64_t number = j.request.number;
        work_[number] = {};
        std::unique_ptr<Transport> connection = find_idle(j.server);
        if (connection == nullptr) {
            lock.unlock();
            connection = std::make_unique<Transport>(j.server, security_);
            lock.lock();
        }
        http_message result{.what = http_kind::lost, .number = number};
        if (!has_ended(number)) {
            work_[number].connection = connection.get();
            lock.unlock();
            result.what = j.request.what == http_kind::stream
                              ? read_lines(*connection, j.request)
                              : carry_out(*connection, j.request, result.text);
            if constexpr (requires { connection->explain(result); }) connection->explain(result);
            lock.lock();
        }
        const bool has_no_listener = has_ended(number);
        work_.erase(number);
        ended_.notify_one();
        if (!has_no_listener && result.what == http_kind::answer &&
            j.request.what == http_kind::post)
            idle_.push_back({std::move(j.server), std::move(connection)});
        if (idle_.size() > limits_.max_threads) idle_.erase(idle_.begin());
        lock.unlock();
        connection.reset();
        if (!has_no_listener) on_message_(std::move(result));
        lock.lock();
    }
}

template <http_transport Transport>
std::unique_ptr<Transport> http_threads<Transport>::find_idle(const std::string& server) {
    const auto at = std::ranges::find(idle_, server, &idle_connection::server);
    if (at == idle_.end()) return nullptr;
    std::unique_ptr<Transport> found = std::move(at->connection);
    idle_.erase(at);
    return found;
}

template <http_transport Transport>
http_kind http_threads<Transport>::carry_out(Transport& connection, const http_message& request,
                                             std::string& text) {
    bool is_too_long = false;
    callback<bool(std::string_view)> take = [&](std::string_view part) {
        is_too_long = part.size() > limits_.max_answer_bytes - text.size();
        if (!is_too_long) text += part;
        return !is_too_long;
    };
    const http_kind result = connection.post(request, take);
    return is_too_long ? http_kind::too_long : result;
}

template <http_transport Transport>
http_kind http_threads<Transport>::read_lines(Transport& connection, const http_message& request) {
    bool is_too_long = false;
    std::string line;
    callback<bool(std::string_view)> take = [&](std::string_view part) {
        for (;;) {
            const std::size_t end = part.find('\n');
            const std::string_view more = part.substr(0, end);
            is_too_long = more.size() > limits_.max_answer_bytes - line.size();
            if (is_too_long) return false;
            line += more;
            if (end == part.npos) return true;
            if (!tell_line(request.number, std::exchange(line, {}))) return false;
            part.remove_prefix(end + 1);
        }
    };
    const http_kind result = connection.post(request, take);
    if (is_too_long) return http_kind::too_long;
    if (!line.empty()) tell_line(request.number, std::move(line));
    return result;
}

/// Waits where the reader is slower than the server.
template <http_transport Transport>
bool http_threads<Transport>::tell_line(std::uint64_t number, std::string line) {
    {
        std::unique_lock lock(mutex_);
        room_.wait(lock,
                   [&] { return unread_lines_ < limits_.max_unread_lines || has_ended(number); });
        if (has_ended(number)) return false;
        ++unread_lines_;
    }
    on_message_({.what = http_kind::line, .number = number, .text = std::move(line)});
    return true;
}

}  // namespace coterie::inline v0::adapt
