// SPDX-License-Identifier: BSL-1.0
#pragma once

// Serves keys to clients (coordination/client.hpp), on one node and in memory. For tests, and for keys that may be
// lost:
//
//   node.add("coordination", coordination::server());
//
// After a restart all keys and leases are gone, but revisions go on growing as long as the machine runs. For keys that
// survive a node, see coordination/replicated_server.hpp.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/detail/can_travel.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// Limits and times of a server of keys.
struct server_options {
    keyspace_limits limits{};
    std::size_t max_waiting = 131'072;  ///< requests without an answer; half of them may be polls
    std::chrono::nanoseconds poll_time = std::chrono::seconds(20);  ///< the longest wait of a poll
    /// How often the server looks for leases that have ended. They can last so much longer.
    std::chrono::nanoseconds lease_check = std::chrono::milliseconds(100);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(poll_time);
        COTERIE_DETAIL_REFUSE_OVERFLOW(lease_check);
        if (const char* const bad = limits.find_bad()) return bad;
        if (max_waiting == 0) return "max_waiting: expected more than 0";
        if (poll_time.count() <= 0) return "poll_time: expected more than 0";
        if (lease_check.count() <= 0) return "lease_check: expected more than 0";
        return nullptr;
    }
};

/// An event of a server of keys. It asks for a change of replicated keys, or answers its own process.
struct server_event {
    enum class kind : std::uint8_t {
        answered,  ///< `answer` is for the request `number` of `ask`
        apply,     ///< have all nodes apply `asked`, and then call `applied`
        confirm,   ///< call `confirmed` as soon as the keys are at least as new as now
    };
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind answered = kind::answered;
    static constexpr kind apply = kind::apply;
    static constexpr kind confirm = kind::confirm;

    kind what{};
    std::uint64_t number = 0;
    request asked{};
    reply answer{};
};

/// Why a server refuses a message.
enum class server_errc : std::uint8_t {
    /// The message is a response, or a request that only servers may make. To do: nothing.
    not_a_request,
};

[[nodiscard]] constexpr const char* describe(server_errc) noexcept {
    return "not a request that clients may make";
}

/// Counters and state of a server.
struct server_status {
    std::uint64_t revision = 0;
    std::size_t keys = 0;
    std::size_t leases = 0;
    std::size_t waiting = 0;    ///< requests without an answer, with polls
    std::uint64_t refused = 0;  ///< messages that were no requests

    /// Appends name=value for each field.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, revision, keys, leases, waiting, refused);
    }
};

/// Answers requests of clients, from its own keys or from shared ones. Satisfies `protocol`.
///
/// Thread safety: none.
class server {
public:
    using address = std::string;
    using message = store_message;
    using event = server_event;
    using error = server_errc;
    using output = protocol_output<address, message, event>;

    /// Makes a server that keeps the keys itself, in memory.
    explicit server(const server_options& options = {}) : options_(options), own_(options.limits) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
    }
    /// Makes a server for keys that others keep. The events `apply` change them. Requires: `keys` outlives the server.
    server(const keyspace& keys, const server_options& options)
        : options_(options), others_(&keys) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
    }

    /// Returns the keys as this node has them.
    [[nodiscard]] const keyspace& keys() const noexcept {
        return others_ != nullptr ? *others_ : own_;
    }
    [[nodiscard]] server_status status() const;

    /// Sends a request of this process. The event `answered` with the returned number has the answer.
    std::uint64_t ask(request q, steady_time now, output& out);
    /// Forgets a request of this process. No answer will come.
    void forget(std::uint64_t number) { waiting_.erase(number); }

    // For who replicates the keys:
    /// Gives the request `number` a second number, by which others know it. Requires: no other waiting request has it.
    void call_it(std::uint64_t number, std::uint64_t name) { names_[name] = number; }
    /// Takes the result of an `apply` event. `name` is the number that `call_it` has set.
    void applied(std::uint64_t name, reply answer, output& out) {
        if (const auto number = take_name(name)) finish(*number, std::move(answer), out);
    }
    /// Takes the result of a `confirm` event: whether the keys may be read.
    void confirmed(std::uint64_t name, bool is_readable, output& out);
    /// Refuses a request that nobody has taken.
    void refuse(std::uint64_t number, store_errc why, output& out) {
        finish(number, {.error = why}, out);
    }
    /// Answers polls after the keys have changed.
    void changed(steady_time now, output& out);
    /// Sets whether this node ends leases. Only the leader does. It counts each lease from the beginning, so that none
    /// ends early.
    void look_after_leases(bool does, steady_time now);
    /// Sets whether this node knows a leader. Without one it misses changes, so a quiet poll ends with `unavailable`.
    void set_has_leader(bool has_leader) noexcept { has_leader_ = has_leader; }

    /// Takes the limits of the host. A response above them is replaced by the error `too_large`.
    void run_on(const host_traits& host) noexcept { host_ = host; }
    /// Takes part in `host::stop`. It finishes the requests that it has taken, and sends clients on to the next server.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// The functions of `protocol`.
    void start(steady_time now, output& out);
    [[nodiscard]] expected<void, error> receive(const std::string& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;

private:
    struct waiting_request {
        std::string from;  // empty: this process
        std::uint64_t number = 0;
        request asked;
        steady_time until;  // when a poll ends, or when another request came
    };
    struct lease_end {
        std::uint64_t renewals = 0;
        steady_time when;
    };

    std::uint64_t begin(waiting_request w, steady_time now, output& out);
    [[nodiscard]] std::optional<std::uint64_t> take_name(std::uint64_t name);
    void finish(std::uint64_t number, reply answer, output& out);
    void check_leases(steady_time now, output& out);
    /// All keys, for a poll that cannot get the single changes.
    [[nodiscard]] reply anew(const key_range& range) const {
        reply all = keys().read({.what = request_kind::list, .keys = range});
        all.is_whole = all.error == store_errc::none;
        return all;
    }

    server_options options_;
    host_traits host_;
    keyspace own_;
    const keyspace* others_ = nullptr;
    std::map<std::uint64_t, waiting_request> waiting_;
    std::map<std::uint64_t, std::uint64_t> names_;  // of those that others carry out
    std::map<std::uint64_t, lease_end> ends_;       // of leases, as this node has seen them renewed
    std::uint64_t next_ = 1;
    std::uint64_t refused_ = 0;
    bool looks_after_leases_ = false;
    bool has_leader_ = true;
    bool is_stopping_ = false;
    steady_time check_at_ = steady_time::max();
    steady_time polls_until_ = steady_time::max();
};

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL server_status server::status() const {
    return {.revision = keys().revision(),
            .keys = keys().size(),
            .leases = keys().leases().size(),
            .waiting = waiting_.size(),
            .refused = refused_};
}

COTERIE_DETAIL_DECL void server::start(steady_time now, output& /*out*/) {
    if (others_ != nullptr) return;
    // An earlier process has made fewer revisions than microseconds have passed. So tokens grow, and who has seen its
    // last revision is told that all keys are new.
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has it
    const auto passed = std::chrono::floor<std::chrono::microseconds>(now.time_since_epoch());
    own_ = keyspace(options_.limits, 1 + static_cast<std::uint64_t>(passed.count()));
    look_after_leases(true, now);
}

COTERIE_DETAIL_DECL std::string server::continue_stop(const stop_progress& stop, steady_time now,
                                                      output& out) {
    // The last nodes of a cluster can finish nothing. Giving up is safe, because a client repeats its request.
    constexpr std::chrono::seconds patience(1);
    is_stopping_ = true;
    for (auto at = waiting_.begin(); at != waiting_.end();) {
        const auto& [number, w] = *at++;
        const bool is_late = stop.stage != stop_stage::finishing || w.until <= now - patience;
        if (is_late || w.asked.what == request_kind::poll)
            finish(number, {.error = store_errc::no_answer}, out);
    }
    return waiting_.empty() ? "" : "requests are in flight";
}

COTERIE_DETAIL_DECL std::uint64_t server::ask(request q, steady_time now, output& out) {
    return begin({.from = {}, .number = 0, .asked = std::move(q), .until = now}, now, out);
}

COTERIE_DETAIL_DECL auto server::receive(const std::string& from, const message& m, steady_time now,
                                         output& out) -> expected<void, error> {
    if (m.is_answer || m.asked.what == request_kind::expire || from.empty()) {
        ++refused_;
        return unexpected(server_errc::not_a_request);
    }
    begin({.from = from, .number = m.number, .asked = m.asked, .until = now}, now, out);
    return {};
}

COTERIE_DETAIL_DECL std::uint64_t server::begin(waiting_request w, steady_time now, output& out) {
    const std::uint64_t number = next_++;
    const request_kind what = w.asked.what;
    const bool is_poll = what == request_kind::poll;
    if (is_poll) {
        w.until = saturating_add(now, options_.poll_time);
        if (w.until < polls_until_) polls_until_ = w.until;
    }
    const request& asked = waiting_.emplace(number, std::move(w)).first->second.asked;
    // Polls leave room for what keeps leases alive.
    if (is_stopping_ ||
        waiting_.size() > (is_poll ? options_.max_waiting / 2 : options_.max_waiting)) {
        finish(number, {.error = store_errc::unavailable}, out);
    } else if (keyspace::sets_limits(asked)) {
        finish(number, {.error = store_errc::invalid}, out);
    } else if (is_poll) {
        if (others_ == nullptr && asked.revision > own_.revision())
            finish(number, anew(asked.keys), out);
        else if (keys().has_news(asked.keys, asked.revision))
            finish(number, keys().read(asked), out);
    } else if (what == request_kind::list || what == request_kind::preceding) {
        if (others_ == nullptr)
            finish(number, own_.read(asked), out);
        else
            out.events.push_back({{.what = event::confirm, .number = number}});
    } else if (others_ == nullptr) {
        finish(number, own_.apply(asked), out);
        changed(now, out);
    } else {
        out.events.push_back({{.what = event::apply, .number = number, .asked = asked}});
    }
    return number;
}

COTERIE_DETAIL_DECL std::optional<std::uint64_t> server::take_name(std::uint64_t name) {
    const auto at = names_.find(name);
    if (at == names_.end()) return std::nullopt;
    const std::uint64_t number = at->second;
    names_.erase(at);
    return number;
}

COTERIE_DETAIL_DECL void server::confirmed(std::uint64_t name, bool is_readable, output& out) {
    const auto number = take_name(name);
    const auto at = waiting_.find(number.value_or(0));
    if (at == waiting_.end()) return;
    finish(at->first,
           is_readable ? keys().read(at->second.asked) : reply{.error = store_errc::unavailable},
           out);
}

COTERIE_DETAIL_DECL void server::finish(std::uint64_t number, reply answer, output& out) {
    const auto at = waiting_.find(number);
    if (at == waiting_.end()) return;
    const waiting_request w = std::move(at->second);
    waiting_.erase(at);
    if (w.asked.what == request_kind::expire) {
        // Many leases that end together can fill the log's queue. The next check asks again.
        if (const auto end = ends_.find(w.asked.lease);
            end != ends_.end() && answer.error == store_errc::unavailable)
            end->second.when = steady_time::min();
        return;
    }
    if (w.from.empty()) {
        out.events.push_back(
            {{.what = event::answered, .number = number, .answer = std::move(answer)}});
    } else {
        message m{.number = w.number, .is_answer = true, .answer = std::move(answer)};
        if (w.asked.what == request_kind::poll && !detail::can_travel(m, host_))
            m.answer = anew(w.asked.keys);
        if (!detail::can_travel(m, host_)) m.answer = {.error = store_errc::too_large};
        out.messages.push_back({.to = w.from, .message = std::move(m), .via = channel::stream});
    }
}

COTERIE_DETAIL_DECL void server::changed(steady_time now, output& out) {
    polls_until_ = steady_time::max();
    for (auto at = waiting_.begin(); at != waiting_.end();) {
        auto& [number, w] = *at++;  // finishing it erases it
        if (w.asked.what != request_kind::poll) continue;
        if (w.until <= now || keys().has_news(w.asked.keys, w.asked.revision)) {
            const bool is_stale = w.until <= now && !has_leader_;
            finish(number,
                   is_stale ? reply{.error = store_errc::unavailable} : keys().read(w.asked), out);
            continue;
        }
        // What is no news now can be forgotten.
        w.asked.revision = std::max(w.asked.revision, keys().revision());
        polls_until_ = std::min(polls_until_, w.until);
    }
}

COTERIE_DETAIL_DECL void server::look_after_leases(bool does, steady_time now) {
    if (does && !looks_after_leases_) ends_.clear();
    looks_after_leases_ = does;
    check_at_ = does ? now : steady_time::max();
}

/// A lease has ended when this node has not seen it renewed for its whole time. The node may see that late, never
/// early.
COTERIE_DETAIL_DECL void server::check_leases(steady_time now, output& out) {
    const auto& leases = keys().leases();
    std::erase_if(ends_, [&](const auto& end) { return !leases.contains(end.first); });
    std::vector<request> ended;
    for (const auto& [number, lease] : leases) {
        lease_end& end = ends_[number];
        if (end.renewals != lease.renewals)
            end = {.renewals = lease.renewals, .when = saturating_add(now, lease.ttl)};
        if (end.when > now) continue;
        end.when = saturating_add(now, lease.ttl);  // asked again if nothing comes of it
        ended.push_back(
            {.what = request_kind::expire, .lease = number, .revision = lease.renewals});
    }
    for (request& q : ended) ask(std::move(q), now, out);
}

COTERIE_DETAIL_DECL void server::tick(steady_time now, output& out) {
    if (now >= polls_until_) changed(now, out);
    if (now < check_at_) return;
    check_leases(now, out);
    check_at_ = saturating_add(now, options_.lease_check);
}

COTERIE_DETAIL_DECL std::optional<steady_time> server::next_deadline() const {
    const steady_time next = check_at_ < polls_until_ ? check_at_ : polls_until_;
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
