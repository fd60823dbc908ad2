// SPDX-License-Identifier: BSL-1.0
#pragma once

// One connection of adapt/server_link.hpp, from the lookup of its server's name to its end.

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/asio_store_stream.hpp>
#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/detail/asio/address_resolver.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/tls_context.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// What the connections of one link share.
struct link_context {
    strand on;
    std::shared_ptr<tls_context> tls;
    chosen_seal seal;
    store_stream_times times;
    callback<void(coordination::store_message&&)> on_answer;
    std::set<std::string> proven;  // These servers have spoken this protocol.
    address_resolver resolver{on};
};

/// Tries the endpoints of a server until one is open. It responds to each of its requests, and is not reopened.
class server_connection final : public std::enable_shared_from_this<server_connection> {
public:
    using message = coordination::store_message;

    server_connection(link_context& link, std::string server)
        : link_(link), server_(std::move(server)) {}

    [[nodiscard]] bool is_over() const noexcept { return is_over_; }
    [[nodiscard]] bool is_open() const noexcept { return stream_ != nullptr && stream_->is_open(); }
    [[nodiscard]] bool is_resolving() const noexcept { return stream_ == nullptr && !is_over_; }
    [[nodiscard]] bool has_requests() const noexcept {
        return !waiting_.empty() || !asked_.empty();
    }
    /// Returns whether the server has served a request since `retire`.
    [[nodiscard]] bool has_recovered() const noexcept { return served_at_ > retired_at_; }
    /// Returns whether the server has served a request within the last second.
    [[nodiscard]] bool is_serving(steady_time now) const noexcept {
        return served_at_ > now - std::chrono::seconds(1);
    }

    /// Sends a request, or holds it until the connection is open. Requires: !is_over().
    void send(message&& m) {
        if (is_open()) return ask(m);
        waiting_.push_back(std::move(m));
        if (!std::exchange(has_begun_, true)) look_up();
    }

    /// Prefers other endpoints from now on, and fails the polls. Other requests may still get their responses.
    void retire(steady_time now) {
        retired_at_ = now;
        link_.resolver.demote(server_, at_);
        const auto fail_poll = [this](std::uint64_t number, coordination::request_kind what) {
            if (what != coordination::request_kind::poll) return false;
            fail(number, store_errc::no_answer, "the client has failed over");
            return true;
        };
        std::erase_if(waiting_,
                      [&](const message& m) { return fail_poll(m.number, m.asked.what); });
        std::erase_if(asked_, [&](const auto& e) { return fail_poll(e.first, e.second.what); });
    }

    /// Ends the connection if the lookup or the server takes too long.
    void check_alive(const regular_check& by, steady_time now) {
        if (is_over_) return;
        if (stream_ != nullptr) return stream_->check_alive(by, now);
        if (now - begun_at_ >= link_.times.connect_timeout) close("the name lookup timed out");
    }

    /// Ends the connection. Requests that it has held fail with `error`.
    void close(const std::string& reason,
               coordination::store_errc error = coordination::store_errc::unavailable) {
        is_over_ = true;
        if (stream_ != nullptr) stream_->close();
        for (const auto& [number, sent] : std::exchange(asked_, {})) {
            const bool may_be_done = stream_->socket().may_have_sent(sent.position);
            fail(number, may_be_done ? store_errc::no_answer : store_errc::unavailable, reason);
        }
        for (const message& m : std::exchange(waiting_, {})) fail(m.number, error, reason);
    }

private:
    using store_errc = coordination::store_errc;

    struct sent_request {
        coordination::request_kind what;
        std::uint64_t position;  // of its frame
    };

    struct failure {
        store_errc error = store_errc::unavailable;
        std::string reason;
    };

    void look_up() {
        if (!split_address(server_).has_value())
            return close("expected host:port", store_errc::misconfigured);
        link_.resolver.resolve(
            server_, [self = shared_from_this()](const std::vector<udp::endpoint>& found) {
                if (self->is_over_) return;
                if (found.empty()) return self->close("the name has no address");
                self->untried_.assign(found.rbegin(), found.rend());
                self->connect_next();
            });
    }

    void connect_next() {
        at_ = untried_.back();
        untried_.pop_back();
        connect(false);
    }

    void connect(bool is_probe) {
        is_probe_ = is_probe;
        stream_ = std::make_shared<store_stream>(
            true, link_.on, link_.times, link_.seal,
            store_stream::handlers{.opened = [this] { opened(); },
                                   .received = [this](message&& m) { receive(std::move(m)); },
                                   .ended = [this](stream_end why) { end(why); }});
        stream_->connect(at_, begin_tls(link_.tls, tls_role::store_client, server_), is_probe);
    }

    void opened() {
        link_.proven.insert(server_);
        for (const message& m : std::exchange(waiting_, {})) ask(m);
    }

    void ask(const message& m) {
        const std::uint64_t position = stream_->socket().position();
        if (stream_->send(m))
            asked_.emplace(m.number, sent_request{m.asked.what, position});
        else
            fail(m.number, store_errc::too_large, "a request has at most 4 MiB");
    }

    void receive(message&& m) {
        const auto asked = asked_.extract(m.number);
        if (asked.empty()) return;
        // A server without a quorum still ends a poll, so that proves nothing.
        if (m.answer.error == store_errc::none &&
            asked.mapped().what != coordination::request_kind::poll)
            served_at_ = boottime_clock::now();
        if (const char* const why = explain(m.answer.error, asked.mapped().what))
            m.answer.reason = server_ + ": " + why;
        link_.on_answer(std::move(m));
    }

    void end(stream_end why) {
        link_.resolver.demote(server_, at_);
        if (waiting_.empty() || retired_at_ != steady_time::min()) return close(explain(why));
        if (why == stream_end::hung_up && !link_.proven.contains(server_) && !is_probe_)
            return connect(true);
        // Wrong settings are the better explanation: nobody may listen at the IPv6 address of a name.
        if (why == stream_end::refused) {
            failure_ = {store_errc::denied, explain(why)};
        } else if (why == stream_end::foreign || why == stream_end::no_tls) {
            failure_ = {store_errc::misconfigured, explain(why)};
        } else if (failure_.error == store_errc::unavailable) {
            failure_.reason = explain(why);
        }
        if (untried_.empty()) return close(failure_.reason, failure_.error);
        connect_next();
    }

    void fail(std::uint64_t number, store_errc why, const std::string& reason) {
        link_.on_answer({.number = number,
                         .is_answer = true,
                         .answer = {.error = why, .reason = server_ + ": " + reason}});
    }

    /// The wire format has no text for an error, so this names its possible causes. Returns null if it has just one.
    static const char* explain(store_errc error, coordination::request_kind what) noexcept {
        switch (error) {
            case store_errc::unavailable: return "the server has no leader, or too many requests";
            case store_errc::no_answer: return "the server has lost track of the request";
            case store_errc::invalid: return "an empty key, or a key that is changed twice";
            case store_errc::too_large: break;
            default: return nullptr;
        }
        if (what == coordination::request_kind::grant) return "the server has max_leases leases";
        if (what == coordination::request_kind::commit)
            return "the transaction exceeds the server's max_request_bytes or max_changes, or the "
                   "store is full (max_bytes)";
        return "the response exceeds the server's max_answer_bytes, or the request its "
               "max_request_bytes";
    }

    [[nodiscard]] std::string explain(stream_end why) const {
        const frame_socket& socket = stream_->socket();
        switch (why) {
            case stream_end::lost: break;
            case stream_end::timed_out: return "the connection timed out";
            case stream_end::refused:
                return link_.seal.has_key() ? "the server has another key, or none"
                                            : "the server needs a key";
            case stream_end::no_tls: return socket.tls_failure();
            case stream_end::hung_up:
                return "the server closed the connection at once; it may have too many clients";
            case stream_end::foreign:
                return "the port speaks another protocol; expected that of a store_server, such as "
                       "kv --coordination";
        }
        const asio_error_code error = socket.error();
        if (error == asio::error::eof) return "the server closed the connection";
        return error ? error.message() : "the server sent a malformed message";
    }

    link_context& link_;
    std::string server_;
    std::shared_ptr<store_stream> stream_;  // null during the lookup
    udp::endpoint at_;
    std::vector<udp::endpoint> untried_;
    std::vector<message> waiting_;                 // until the stream is open
    std::map<std::uint64_t, sent_request> asked_;  // by number
    steady_time begun_at_ = boottime_clock::now();
    steady_time served_at_ = steady_time::min();
    steady_time retired_at_ = steady_time::min();
    bool has_begun_ = false;
    bool is_probe_ = false;
    failure failure_;  // of the endpoints so far
    bool is_over_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
