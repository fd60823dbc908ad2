// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends HTTP requests on threads, so that the caller does not wait. Each request under way has a thread and a
// connection.
//
// A request goes to the first address of its server's name that accepts a connection. Only the caller has a deadline,
// so it calls `fail_over` to leave an address that does not respond.

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/etcd/http_address.hpp>
#include <coterie/adapt/detail/etcd/http_pool.hpp>
#include <coterie/adapt/detail/names/address_text.hpp>
#include <coterie/adapt/detail/names/name_resolver.hpp>
#include <coterie/adapt/detail/posix/name_lookup.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Limits of `http_threads`.
struct http_limits {
    std::size_t max_threads = 32;                          ///< requests under way; others wait
    std::size_t max_answer_bytes = std::size_t{16} << 20;  ///< bytes of an answer, and of a line
    /// Unread lines of all streams; then the streams wait for `line_is_read`.
    std::size_t max_unread_lines = 4;
    /// A connection is not reused this long after its last response, since a balancer may have dropped it.
    std::chrono::nanoseconds max_idle_time = std::chrono::seconds(30);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_idle_time);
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
        : http_threads(std::move(security), limits, std::move(on_message), detail::look_up_name) {}
    /// Makes it with another source of addresses than the system: `look_up("host:port")` returns each "ip:port", with
    /// the same port. Requires: `look_up` may run on many threads, also after the end of this object.
    http_threads(http_security security, const http_limits& limits,
                 callback<void(http_message&&)> on_message,
                 std::function<std::vector<std::string>(const std::string&)> look_up)
        : security_(std::move(security)),
          limits_(limits),
          on_message_(std::move(on_message)),
          idle_(limits.max_threads, limits.max_idle_time),
          resolver_(std::move(look_up)) {
        COTERIE_DETAIL_REQUIRE_VALID(limits);
    }
    http_threads(const http_threads&) = delete;
    http_threads& operator=(const http_threads&) = delete;
    /// Gives up all requests under way.
    ~http_threads();

    /// Begins a request, or ends one: `post`, `stream`, `close`. Never waits.
    void send(const std::string& server, http_message&& m);
    /// Resolves the name of a server ahead of its first request, when DNS may be down. Never waits.
    void prefetch(const std::string& server) { resolver_.known(name_of(server)); }
    /// Sends further requests for a server on new connections, to the next address of its name. Never waits.
    void fail_over(const std::string& server);
    /// Tells the streams that one line was read.
    void line_is_read() {
        {
            const std::lock_guard lock(mutex_);
            --unread_lines_;
        }
        room_.notify_one();
    }

private:
    using addresses = detail::name_resolver::addresses;
    using held_lock = std::unique_lock<std::mutex>;

    struct job {
        std::string server;
        http_message request;
    };
    /// A request that is under way.
    struct work {
        Transport* connection = nullptr;
        bool is_closed = false;
        std::optional<addresses> resolved;
    };

    static constexpr bool takes_ip_address =
        requires(Transport& t, const std::string& ip) { t.use_ip_address(ip); };

    /// Returns the name to resolve. It is empty if the server is left to the transport.
    [[nodiscard]] std::string name_of(const std::string& server) const {
        if (!takes_ip_address) return "";
        return detail::http_address::parse(security_.address_of(server).value_or("")).name();
    }
    void run();
    [[nodiscard]] addresses resolve(const std::string& name, std::uint64_t number, held_lock& lock);
    [[nodiscard]] http_message try_addresses(const job& j, held_lock& lock);
    [[nodiscard]] http_message try_address(const job& j, const std::string& address,
                                           held_lock& lock);
    [[nodiscard]] bool has_ended(std::uint64_t number) { return stops_ || work_[number].is_closed; }
    void end(std::uint64_t number) {
        const auto at = work_.find(number);
        if (at == work_.end()) return;
        at->second.is_closed = true;
        if (at->second.connection != nullptr) at->second.connection->stop();
        room_.notify_all();
        resolved_.notify_all();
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
    std::condition_variable resolved_;
    std::deque<job> jobs_;
    std::map<std::uint64_t, work> work_;
    detail::http_pool<Transport> idle_;
    // The last request for each name began at this address.
    std::map<std::string, std::string> in_use_;
    std::vector<std::thread> threads_;
    std::size_t waiting_threads_ = 0;
    std::size_t unread_lines_ = 0;
    bool stops_ = false;
    detail::name_resolver resolver_;  // It ends first, since it calls back.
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
void http_threads<Transport>::fail_over(const std::string& server) {
    const std::lock_guard lock(mutex_);
    idle_.close(server);
    if (const auto used = in_use_.extract(name_of(server)))
        resolver_.demote(used.key(), used.mapped());
    // A request that was closed just before it connected would wait for a hung server for ever.
    for (const auto& [number, w] : work_)
        if (w.is_closed) end(number);
}

template <http_transport Transport>
void http_threads<Transport>::run() {
    std::unique_lock lock(mutex_);
    for (;;) {
        ++waiting_threads_;
        wake_.wait(lock, [this] { return stops_ || !jobs_.empty(); });
        --waiting_threads_;
        if (stops_) return;
        const job j = std::move(jobs_.front());
        jobs_.pop_front();
        const std::uint64_t number = j.request.number;
        work_[number] = {};
        http_message result = try_addresses(j, lock);
        const bool has_no_listener = has_ended(number);
        work_.erase(number);
        ended_.notify_one();
        lock.unlock();
        if (!has_no_listener) on_message_(std::move(result));
        lock.lock();
    }
}

/// Requests to an address that works cause no lookup. After a failure the name may have moved, so a request waits.
template <http_transport Transport>
auto http_threads<Transport>::resolve(const std::string& name, std::uint64_t number,
                                      held_lock& lock) -> addresses {
    if (addresses known = resolver_.cached(name); !known.empty() && in_use_.contains(name))
        return known;
    lock.unlock();
    resolver_.resolve(name, [this, number](const addresses& found) {
        const std::lock_guard guard(mutex_);
        if (const auto at = work_.find(number); at != work_.end()) at->second.resolved = found;
        resolved_.notify_all();
    });
    lock.lock();
    resolved_.wait(lock, [&] { return has_ended(number) || work_[number].resolved.has_value(); });
    return work_[number].resolved.value_or(addresses());
}

/// A request moves on to the next address only if nothing of it was sent.
template <http_transport Transport>
http_message http_threads<Transport>::try_addresses(const job& j, held_lock& lock) {
    const std::string name = name_of(j.server);
    if (name.empty() || detail::is_ip_address(name)) return try_address(j, "", lock);
    const std::uint64_t number = j.request.number;
    const addresses all = resolve(name, number, lock);
    if (!all.empty()) in_use_[name] = all.front();
    http_message failure{
        .what = http_kind::unreachable, .number = number, .reason = "the name cannot be resolved"};
    for (const std::string& address : all) {
        http_message result = try_address(j, address, lock);
        if (result.what != http_kind::unreachable || has_ended(number)) return result;
        resolver_.demote(name, address);
        // A closed port at one address must not hide a refused certificate at another.
        if (!failure.is_misconfigured) failure = std::move(result);
    }
    in_use_.erase(name);
    return failure;
}

template <http_transport Transport>
http_message http_threads<Transport>::try_address(const job& j, const std::string& address,
                                                  held_lock& lock) {
    const std::uint64_t number = j.request.number;
    const std::optional<std::string> server = security_.address_of(j.server);
    if (!server.has_value())
        return {.what = http_kind::unreachable,
                .number = number,
                .reason = http_security::needs_https,
                .is_misconfigured = true};
    const bool is_stream = j.request.what == http_kind::stream;
    std::unique_ptr<Transport> connection = idle_.take(j.server, address, boottime_clock::now());
    if (connection == nullptr) {
        lock.unlock();
        connection = std::make_unique<Transport>(*server, security_);
        if constexpr (takes_ip_address) {
            if (const auto parts = detail::split_address(address))
                connection->use_ip_address(parts->host);
        }
        lock.lock();
    }
    http_message result{.what = http_kind::lost, .number = number};
    if (has_ended(number)) return result;
    work_[number].connection = connection.get();
    lock.unlock();
    result.what = is_stream ? read_lines(*connection, j.request)
                            : carry_out(*connection, j.request, result.text);
    if constexpr (requires { connection->explain(result); }) connection->explain(result);
    lock.lock();
    work_[number].connection = nullptr;
    if (!is_stream && result.what == http_kind::answer && !has_ended(number)) {
        idle_.put(j.server, address, std::move(connection), boottime_clock::now());
        return result;
    }
    // A balancer drops its connections together, and each of them would cost another timeout.
    if (!is_stream && result.what == http_kind::lost) idle_.close(j.server);
    lock.unlock();
    connection.reset();
    lock.lock();
    return result;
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

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
