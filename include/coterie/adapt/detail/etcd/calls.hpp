// SPDX-License-Identifier: BSL-1.0
#pragma once

// The HTTP requests of an etcd client, without I/O. They wait for a free slot and for the token of the user. Each ends
// with one response, which is parsed here: a result, or an error with its reason. A request is repeated only if etcd
// has refused its token.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/etcd/errors.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/etcd_protocol_options.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class etcd_calls;

/// What each part of the client needs for a step.
struct etcd_context {
    const etcd_protocol_options& options;
    etcd_calls& calls;
    steady_time now;
    protocol_output<std::string, http_message, coordination::store_message>& out;

    void answer(std::uint64_t number, coordination::reply r) const {
        out.events.push_back({{.number = number, .is_answer = true, .answer = std::move(r)}});
    }
};

/// The response to a request, or a line of a stream. A stream ends with the first error.
// NOLINTNEXTLINE(bugprone-exception-escape): the destructor of JSON allocates
struct etcd_response {
    std::uint64_t number = 0;
    etcd_error error{};
    json body{};
};

class etcd_calls {
public:
    enum class kind : std::uint8_t {
        plain,
        urgent,  ///< goes before those that wait, since a lease depends on it
        parked,  ///< is never sent, and is `unavailable` after `patience`
        stream,  ///< has no deadline and takes no slot
    };

    /// Queues a request for `send_waiting`. Returns: its number.
    std::uint64_t begin(const std::string& server, etcd_call text, kind what,
                        const etcd_context& c);
    /// Forgets a request, if there is one with this number.
    void drop(std::uint64_t number, const etcd_context& c);
    /// Lets later requests wait for a new token, unless there is a newer one than that of this request already.
    /// Returns: whether this request had the newest.
    bool distrust_token_of(std::uint64_t number);
    [[nodiscard]] bool is_open(std::uint64_t number) const { return calls_.contains(number); }
    void send_waiting(const etcd_context& c);
    /// Returns: whether anybody waits for the message.
    bool receive(const http_message& m, const etcd_context& c);
    void tick(const etcd_context& c);
    [[nodiscard]] steady_time next_deadline() const;

    /// The caller empties the list.
    [[nodiscard]] std::vector<etcd_response>& responses() noexcept { return responses_; }
    [[nodiscard]] std::uint64_t requests() const noexcept { return next_ - 1; }
    [[nodiscard]] std::uint64_t logins() const noexcept { return logins_; }
    /// Returns when a request last got a result. Lines of streams do not count.
    [[nodiscard]] steady_time succeeded_at() const noexcept { return succeeded_at_; }
    [[nodiscard]] std::size_t waiting() const {
        return static_cast<std::size_t>(std::ranges::count_if(
            calls_, [](const auto& entry) { return entry.second.what != kind::stream; }));
    }

private:
    struct call {
        std::string server;
        etcd_call text;
        kind what{};
        steady_time until = steady_time::max();
        bool is_sent = false;
        bool is_repeated = false;  // with a new token
        std::uint64_t login = 0;   // the one that its token is from
        std::string first_line{};
    };

    void send(std::uint64_t number, call& k, const etcd_context& c);
    [[nodiscard]] etcd_response read(const call& k, const http_message& m) const;
    void take_login(const std::string& server, etcd_response r);

    std::map<std::uint64_t, call> calls_;
    std::deque<std::uint64_t> waiting_;  // those that were not sent
    std::vector<etcd_response> responses_;
    bool is_logged_in_ = false;
    std::string token_;         // empty: etcd has no users
    std::uint64_t login_ = 0;   // in flight; 0: none
    std::uint64_t logins_ = 0;  // that brought a token
    std::uint64_t next_ = 1;
    steady_time succeeded_at_ = steady_time::min();
    std::size_t sent_ = 0;  // and not answered, but for streams
};

inline std::uint64_t etcd_calls::begin(const std::string& server, etcd_call text, kind what,
                                       const etcd_context& c) {
    const std::uint64_t number = next_++;
    const std::chrono::seconds for_size(text.text.size() >> 20U);  // The gateway parses slowly.
    call& k = calls_[number] = {.server = server, .text = std::move(text), .what = what};
    if (what != kind::stream)
        k.until = saturating_add(saturating_add(c.now, c.options.patience), for_size);
    if (what == kind::urgent)
        waiting_.push_front(number);
    else if (what != kind::parked)
        waiting_.push_back(number);
    return number;
}

inline void etcd_calls::drop(std::uint64_t number, const etcd_context& c) {
    const auto dropped = calls_.extract(number);
    if (dropped.empty() || !dropped.mapped().is_sent) return;
    c.out.messages.push_back({.to = dropped.mapped().server,
                              .message = {.what = http_kind::close, .number = number},
                              .via = channel::stream});
    if (dropped.mapped().what != kind::stream) --sent_;
}

inline bool etcd_calls::distrust_token_of(std::uint64_t number) {
    const auto at = calls_.find(number);
    if (at == calls_.end() || at->second.login != logins_) return false;
    is_logged_in_ = false;
    return true;
}

inline void etcd_calls::send_waiting(const etcd_context& c) {
    for (; !waiting_.empty(); waiting_.pop_front()) {
        const auto at = calls_.find(waiting_.front());
        if (at == calls_.end()) continue;
        if (!c.options.user.empty() && !is_logged_in_) {
            if (login_ != 0) return;
            login_ = begin(at->second.server, etcd_login_for(c.options.user, c.options.password),
                           kind::parked, c);
            return send(login_, calls_[login_], c);
        }
        if (at->second.what != kind::stream && sent_ >= c.options.max_requests) return;
        send(at->first, at->second, c);
    }
}

inline void etcd_calls::send(std::uint64_t number, call& k, const etcd_context& c) {
    const bool is_stream = k.what == kind::stream;
    k.is_sent = true;
    k.login = logins_;
    if (!is_stream) ++sent_;
    http_message m{.what = is_stream ? http_kind::stream : http_kind::post,
                   .number = number,
                   .path = k.text.path,
                   .text = k.text.text};
    // A server without a leader refuses at once, and ends its watches.
    m.headers.emplace_back("Grpc-Metadata-hasleader", "true");
    // On a connection that it keeps, Go's HTTP server discards the unread body when the response begins.
    if (is_stream) m.headers.emplace_back("Connection", "close");
    // etcd may refuse a login that carries an expired token.
    if (!token_.empty() && number != login_) m.headers.emplace_back("Authorization", token_);
    c.out.messages.push_back({.to = k.server, .message = std::move(m), .via = channel::stream});
}

inline etcd_response etcd_calls::read(const call& k, const http_message& m) const {
    using enum coordination::store_errc;
    etcd_response r{.number = m.number};
    if (m.what == http_kind::answer || m.what == http_kind::line) {
        r.body = parse_json(m.text);
        const bool is_result = m.what == http_kind::line
                                   ? member(r.body, "result").is_object()
                                   : k.what != kind::stream &&
                                         (r.body.contains("header") || r.body.contains("token") ||
                                          member(r.body, "result").contains("header"));
        r.error = etcd_error_in(r.body);
        if (r.error || is_result || m.what == http_kind::line) return r;
        const std::string& text = k.what == kind::stream ? k.first_line : m.text;
        const bool has_token = !token_.empty() && text.find(token_) != std::string::npos;
        r.error = k.what == kind::stream && text.empty() && (m.status == 200 || m.status == 0)
                      ? etcd_error{.what = no_answer, .reason = "the server has ended the watch"}
                      : foreign_error_of(m.status, has_token ? "<" : text,
                                         !parse_json(text).is_discarded());
    } else if (m.what == http_kind::too_long) {
        r.error = {
            .what = too_large, .cause = etcd_cause::too_long, .reason = "the response is too long"};
    } else {
        r.error = {.what = m.is_misconfigured                 ? misconfigured
                           : m.what == http_kind::unreachable ? unavailable
                                                              : no_answer,
                   .reason = m.reason.empty() ? "the connection has failed" : m.reason};
    }
    r.error.reason.insert(0, k.server + ": ");
    return r;
}

inline bool etcd_calls::receive(const http_message& m, const etcd_context& c) {
    const auto at = calls_.find(m.number);
    if (at == calls_.end() || !at->second.is_sent) return false;
    call& k = at->second;
    if (m.what == http_kind::line && k.what != kind::stream) return true;
    etcd_response r = read(k, m);
    if (m.what == http_kind::line) {
        if (r.error || member(r.body, "result").is_object()) {
            responses_.push_back(std::move(r));
        } else if (k.first_line.empty() && !m.text.empty()) {
            // The line is not etcd's. The status, which tells what to make of it, comes with the end of the stream.
            k.first_line = m.text.substr(0, 1000);
            k.until = std::min(k.until, saturating_add(c.now, c.options.patience));
        }
        return true;
    }
    if (!r.error) succeeded_at_ = c.now;
    k.is_sent = false;
    if (k.what != kind::stream) --sent_;
    if (r.error.cause == etcd_cause::old_token && !c.options.user.empty() && !k.is_repeated &&
        m.number != login_) {
        k.is_repeated = distrust_token_of(m.number);
        waiting_.insert(k.what == kind::urgent ? waiting_.begin() : waiting_.end(), m.number);
        return true;
    }
    const std::string server = std::move(k.server);
    calls_.erase(at);
    if (m.number == login_)
        take_login(server, std::move(r));
    else
        responses_.push_back(std::move(r));
    return true;
}

/// Without a token, all that waits for this server has failed and was not done.
inline void etcd_calls::take_login(const std::string& server, etcd_response r) {
    using enum coordination::store_errc;
    login_ = 0;
    if (!text_in(r.body, "token").empty() || r.error.cause == etcd_cause::no_users) {
        token_ = text_in(r.body, "token");
        is_logged_in_ = true;
        ++logins_;
        return;
    }
    const bool is_final = r.error.what == denied || r.error.what == misconfigured;
    const etcd_error error{.what = is_final ? r.error.what : unavailable,
                           .reason = std::move(r.error.reason)};
    for (const std::uint64_t number : waiting_) {
        const auto at = calls_.find(number);
        if (at == calls_.end() || at->second.server != server) continue;
        calls_.erase(at);
        responses_.push_back({.number = number, .error = error});
    }
}

inline void etcd_calls::tick(const etcd_context& c) {
    using enum coordination::store_errc;
    std::vector<std::uint64_t> late;
    for (const auto& [number, k] : calls_)
        if (k.until <= c.now) late.push_back(number);
    for (const std::uint64_t number : late) {
        const auto at = calls_.find(number);
        if (at == calls_.end()) continue;
        const std::string server = at->second.server;
        etcd_response r{.number = number,
                        .error = {.what = no_answer,
                                  .cause = etcd_cause::late,
                                  .reason = server + ": no response in time"}};
        if (!at->second.is_sent)
            r.error = {.what = unavailable,
                       .reason = server + ": no response to earlier requests in time"};
        drop(number, c);
        if (number == login_)
            take_login(server, std::move(r));
        else
            responses_.push_back(std::move(r));
    }
}

inline steady_time etcd_calls::next_deadline() const {
    steady_time next = steady_time::max();
    for (const auto& [number, k] : calls_) next = std::min(next, k.until);
    return next;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
