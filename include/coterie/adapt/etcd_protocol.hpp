// SPDX-License-Identifier: BSL-1.0
#pragma once

// The protocol of an etcd client, without I/O. It turns the requests of a store into HTTP requests, and their answers
// into answers of the store. adapt/etcd.hpp runs it on threads; it also runs in the simulated world.
//
// The work is in three parts. detail/etcd/calls.hpp sends HTTP requests with a token, detail/etcd/questions.hpp answers
// all requests but polls, and detail/etcd/watches.hpp answers polls from watches that stay open between them.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/etcd/calls.hpp>
#include <coterie/adapt/detail/etcd/questions.hpp>
#include <coterie/adapt/detail/etcd/version_check.hpp>
#include <coterie/adapt/detail/etcd/watches.hpp>
#include <coterie/adapt/etcd_protocol_options.hpp>  // IWYU pragma: export
#include <coterie/adapt/etcd_requests.hpp>          // IWYU pragma: export
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Why the etcd client refuses a message.
enum class etcd_protocol_errc : std::uint8_t {
    /// No request in flight matches this response. To do: nothing.
    unknown_number,
};

[[nodiscard]] constexpr const char* describe(etcd_protocol_errc) noexcept {
    return "response to no request in flight";
}

/// Counters and state of the etcd client.
struct etcd_protocol_status {
    std::uint64_t requests = 0;  ///< HTTP requests so far
    std::uint64_t logins = 0;    ///< logins so far
    std::size_t waiting = 0;     ///< requests without an answer
    std::size_t watches = 0;     ///< ranges that have an open watch

    /// Appends name=value for each field.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, requests, logins, waiting, watches);
    }
};

/// The etcd client without I/O. Satisfies `protocol`.
///
/// Its events are the answers of the store. It repeats a change only if etcd has refused it because the login has
/// expired. Thread safety: none.
class etcd_protocol {
public:
    using address = std::string;
    using message = http_message;
    using event = coordination::store_message;
    using error = etcd_protocol_errc;
    using output = protocol_output<address, message, event>;

    explicit etcd_protocol(etcd_protocol_options options = {}) : options_(std::move(options)) {
        COTERIE_DETAIL_REQUIRE_VALID(options_);
    }

    /// Sends a request to a server.
    void ask(const std::string& server, event question, steady_time now, output& out);
    /// Closes the watches at a server that has stopped responding, and fails their polls. See store_link::fail_over.
    void fail_over(const std::string& server, steady_time now, output& out);
    /// Asks a server for its version, unless that has been done.
    void check_version(const std::string& server, steady_time now, output& out) {
        const detail::etcd_context c = context(now, out);
        versions_.ask(server, c);
        pass_on(c);
    }
    /// Returns a text for each server that `check_version` has found to lose changes, once.
    [[nodiscard]] std::vector<std::string> take_warnings() { return versions_.take_warnings(); }

    /// Returns counters and state.
    [[nodiscard]] etcd_protocol_status status() const {
        return {.requests = calls_.requests(),
                .logins = calls_.logins(),
                .waiting = calls_.waiting(),
                .watches = watches_.open()};
    }

    /// The functions of `protocol`.
    static void start(steady_time /*now*/, output& /*out*/) {}
    [[nodiscard]] expected<void, error> receive(const std::string& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;

private:
    [[nodiscard]] detail::etcd_context context(steady_time now, output& out) {
        return {.options = options_, .calls = calls_, .now = now, .out = out};
    }
    void pass_on(const detail::etcd_context& c);

    etcd_protocol_options options_;
    detail::etcd_calls calls_;
    detail::etcd_questions questions_;
    detail::etcd_watches watches_;
    detail::etcd_version_check versions_;
};

static_assert(protocol<etcd_protocol>);

// --- details ---------------------------------------------------------------------------------------

inline void etcd_protocol::ask(const std::string& server, event question, steady_time now,
                               output& out) {
    const detail::etcd_context c = context(now, out);
    if (question.asked.what == coordination::request_kind::poll)
        watches_.add_poll(server, question, c);
    else
        questions_.ask(server, std::move(question), c);
    pass_on(c);
}

inline void etcd_protocol::fail_over(const std::string& server, steady_time now, output& out) {
    // A server that still responds to other requests is only busy. Each failed poll would add a read to its load.
    if (now < saturating_add(calls_.succeeded_at(), options_.patience / 2)) return;
    const detail::etcd_context c = context(now, out);
    watches_.fail_over(server, c);
    pass_on(c);
}

inline auto etcd_protocol::receive(const std::string& /*from*/, const message& m, steady_time now,
                                   output& out) -> expected<void, error> {
    const detail::etcd_context c = context(now, out);
    if (!calls_.receive(m, c)) return unexpected(error::unknown_number);
    pass_on(c);
    return {};
}

inline void etcd_protocol::tick(steady_time now, output& out) {
    const detail::etcd_context c = context(now, out);
    calls_.tick(c);
    pass_on(c);
    watches_.tick(c);
    pass_on(c);
}

inline std::optional<steady_time> etcd_protocol::next_deadline() const {
    const steady_time next = std::min(calls_.next_deadline(), watches_.next_deadline(options_));
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

/// Gives each part what the others have for it, and then sends.
inline void etcd_protocol::pass_on(const detail::etcd_context& c) {
    for (const detail::etcd_response& r : std::exchange(calls_.responses(), {}))
        if (!versions_.take(r) && !questions_.take(r, c)) watches_.take(r, c);
    for (const coordination::store_message& m : std::exchange(questions_.lists(), {}))
        watches_.take_list(m, c);
    for (auto& [server, list] : std::exchange(watches_.lists(), {}))
        questions_.ask(server, std::move(list), c);
    watches_.open_streams(c);
    calls_.send_waiting(c);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
