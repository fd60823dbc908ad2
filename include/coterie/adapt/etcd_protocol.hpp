// SPDX-License-Identifier: BSL-1.0
#pragma once

// The protocol of an etcd client, without I/O. It turns the requests of a store into HTTP requests, and their answers
// into answers of the store. adapt/etcd.hpp runs it on threads; it also runs in the simulated world.
//
// Changes come by watches, one for each range of keys, which stay open between polls. A watch that was opened while
// etcd still had all changes since the revision of the poll misses none.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline v0::adapt {

/// Options of the etcd client.
struct etcd_protocol_options {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::string user{};  ///< the name of the user; empty if etcd asks for none
    /// The password of the user.
    std::string password{};
    // NOLINTEND(readability-redundant-member-init)
    std::size_t max_requests = 16;  ///< requests under way at the same time; others wait
    /// Watches that are open; other ranges are read once in `look_time`.
    std::size_t max_watches = 16;
    /// After this time without an answer a request is given up. It should equal client_options::patience: then the
    /// client asks another server.
    std::chrono::nanoseconds patience = std::chrono::seconds(2);
    /// After this time without news a poll gets an empty answer, if etcd has a majority.
    std::chrono::nanoseconds poll_time = std::chrono::seconds(18);
    /// The time between two looks at a range that has no watch.
    std::chrono::nanoseconds look_time = std::chrono::seconds(1);
    /// A watch that nobody polls is closed after this time.
    std::chrono::nanoseconds idle_time = std::chrono::seconds(5);
    /// Bytes of changes that each watch remembers.
    std::size_t max_history_bytes = std::size_t{1} << 20;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (max_requests == 0) return "max_requests: expected more than 0";
        if (patience.count() <= 0) return "patience: expected more than 0";
        if (poll_time.count() <= 0) return "poll_time: expected more than 0";
        if (look_time.count() <= 0) return "look_time: expected more than 0";
        return nullptr;
    }
};

/// Why the etcd client refuses a message.
enum class etcd_protocol_errc : std::uint8_t {
    /// Nobody waits for this answer, or no longer. To do: nothing.
    unknown_number,
};

[[nodiscard]] constexpr const char* describe(etcd_protocol_errc) noexcept {
    return "an answer that nobody waits for";
}

/// Counters and state of the etcd client.
struct etcd_protocol_status {
    std::uint64_t requests = 0;  ///< HTTP requests so far
    std::uint64_t logins = 0;    ///< logins so far
    std::size_t waiting = 0;     ///< requests without an answer
    std::size_t watches = 0;     ///< open watches

    /// Appends name=value for each field.
    void append_to(std::string& out) const {
        append_field(out, "requests", requests);
        append_field(out, "logins", logins);
        append_field(out, "waiting", waiting);
        append_field(out, "watches", watches);
    }
};

/// The etcd client without I/O. Satisfies `protocol`.
///
/// Its events are the answers of the store. It repeats a request only if etcd has refused it because the login has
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

    /// Returns counters and state.
    [[nodiscard]] etcd_protocol_status status() const {
        return {.requests = next_ - 1,
                .logins = logins_,
                .waiting = calls_.size() - open_watches_,
                .watches = open_watches_};
    }

    /// The functions of `protocol`.
    static void start(steady_time /*now*/, output& /*out*/) {}
    std::expected<void, error> receive(const std::string& from, const message& m, steady_time now,
                                       output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;

private:
    enum class purpose : std::uint8_t {
        question,  // its answer is that of `number`
        regrant,   // the same; the lease was there already, and is renewed
        login,
        watch,  // these are for the watch of `asked.keys`:
        probe,  // whether etcd has a majority
        list,   // all keys
    };
    /// An HTTP request until its answer has come.
    struct call {
        purpose what{};
        std::string server;
        std::uint64_t number = 0;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        coordination::request asked{};
        steady_time until = steady_time::max();
        bool is_sent = false;
        bool is_repeated = false;  // with a new token
        std::uint64_t login = 0;   // the one that its token is from
    };
    struct poll {
        std::uint64_t number = 0;
        std::uint64_t after = 0;
        steady_time until;
    };
    /// What is known of a range of keys.
    struct watch {
        coordination::key_range keys;
        std::string server;
        std::uint64_t stream = 0;  // 0: it is not open
        std::uint64_t list = 0;    // under way; 0: none
        std::uint64_t probe = 0;
        std::uint64_t from = 0;  // `changes` has all after this revision, but for the oldest
        std::uint64_t seen = 0;  // and up to this one
        std::deque<coordination::key_value> changes;
        std::size_t bytes = 0;
        std::vector<poll> polls;  // in order of `until`
        steady_time look_at = steady_time::max();
        steady_time idle_since;
    };

    // Requests:
    std::uint64_t begin(call c, steady_time now, output& out);
    void send_waiting(steady_time now, output& out);
    void send(std::uint64_t number, call& c, output& out);
    void drop(std::uint64_t& number, output& out);
    void log_in(const std::string& server, steady_time now, output& out);
    void take_login(const call& c, const message& m, steady_time now, output& out);
    [[nodiscard]] bool wants_login(const call& c, const message& m);
    void finish(const call& c, coordination::reply answer, steady_time now, output& out);
    static coordination::reply reply_to(const call& c, const message& m);
    static void answer(std::uint64_t number, coordination::reply r, output& out) {
        out.events.push_back({{.number = number, .is_answer = true, .answer = std::move(r)}});
    }

    // Watches:
    void add_poll(const std::string& server, const event& question, steady_time now, output& out);
    [[nodiscard]] watch* find_watch(const coordination::key_range& keys) {
        const auto at = std::ranges::find(watches_, keys, &watch::keys);
        return at == watches_.end() ? nullptr : &*at;
    }
    void open(watch& w, steady_time now, output& out, bool is_repeated = false);
    void make_room(output& out);
    void list(watch& w, steady_time now, output& out);
    void take_line(watch& w, const call& c, const message& m, steady_time now, output& out);
    void take_list(watch& w, coordination::reply r, steady_time now, output& out);
    void remember(watch& w, std::vector<coordination::key_value> news) const;
    static std::optional<coordination::reply> news_for(const watch& w, const poll& p);
    template <class Reply>
    static void answer_polls(watch& w, steady_time until, steady_time now, output& out,
                             Reply&& reply);
    static void fail(watch& w, coordination::store_errc error, steady_time now, output& out) {
        answer_polls(w, steady_time::max(), now, out,
                     [error](const poll&) { return coordination::reply{.error = error}; });
    }
    void advance(watch& w, steady_time now, output& out);

    etcd_protocol_options options_;
    std::map<std::uint64_t, call> calls_;
    std::deque<std::uint64_t> waiting_;  // those that were not sent
    std::vector<watch> watches_;
    bool is_logged_in_ = false;
    std::string token_;         // empty: etcd has no users
    std::uint64_t login_ = 0;   // under way; 0: none
    std::uint64_t logins_ = 0;  // that brought a token
    std::uint64_t next_ = 1;
    std::size_t sent_ = 0;  // and not answered, but for watches
    std::size_t open_watches_ = 0;
};

static_assert(protocol<etcd_protocol>);

// --- details: requests -----------------------------------------------------------------------------

inline void etcd_protocol::ask(const std::string& server, event question, steady_time now,
                               output& out) {
    if (question.asked.what == coordination::request_kind::poll)
        return add_poll(server, question, now, out);
    if (question.asked.what == coordination::request_kind::expire)
        return answer(question.number, {.error = coordination::store_errc::invalid}, out);
    begin({.what = purpose::question,
           .server = server,
           .number = question.number,
           .asked = std::move(question.asked)},
          now, out);
}

inline std::uint64_t etcd_protocol::begin(call c, steady_time now, output& out) {
    const std::uint64_t number = next_++;
    if (c.what == purpose::watch)
        ++open_watches_;
    else
        c.until = saturating_add(now, options_.patience);
    calls_.emplace(number, std::move(c));
    waiting_.push_back(number);
    send_waiting(now, out);
    return number;
}

inline void etcd_protocol::send_waiting(steady_time now, output& out) {
    while (!waiting_.empty()) {
        const auto at = calls_.find(waiting_.front());
        if (at != calls_.end()) {
            if (!options_.user.empty() && !is_logged_in_)
                return log_in(at->second.server, now, out);
            if (at->second.what != purpose::watch && sent_ >= options_.max_requests) return;
            send(at->first, at->second, out);
        }
        waiting_.pop_front();
    }
}

inline void etcd_protocol::send(std::uint64_t number, call& c, output& out) {
    c.is_sent = true;
    c.login = logins_;
    if (c.what != purpose::watch) ++sent_;
    etcd_call to_etcd;
    switch (c.what) {
        case purpose::login: to_etcd = etcd_login_for(options_.user, options_.password); break;
        case purpose::watch: to_etcd = etcd_watch_for(c.asked.keys, c.asked.revision); break;
        case purpose::probe: to_etcd = etcd_probe_for(c.asked.keys); break;
        default: to_etcd = etcd_call_for(c.asked);
    }
    http_message m{.what = c.what == purpose::watch ? http_kind::stream : http_kind::post,
                   .number = number,
                   .path = std::move(to_etcd.path),
                   .text = std::move(to_etcd.text)};
    // A server without a leader refuses at once, and ends its watches.
    m.headers.emplace_back("Grpc-Metadata-hasleader", "true");
    // etcd may refuse a login that carries an expired token.
    if (!token_.empty() && c.what != purpose::login)
        m.headers.emplace_back("Authorization", token_);
    out.messages.push_back({.to = c.server, .message = std::move(m), .via = channel::stream});
}

/// Nobody waits for it any longer.
inline void etcd_protocol::drop(std::uint64_t& number, output& out) {
    const auto at = calls_.find(std::exchange(number, 0));
    if (at == calls_.end()) return;
    const call& c = at->second;
    if (c.is_sent)
        out.messages.push_back({.to = c.server,
                                .message = {.what = http_kind::close, .number = at->first},
                                .via = channel::stream});
    if (c.what == purpose::watch)
        --open_watches_;
    else if (c.is_sent)
        --sent_;
    calls_.erase(at);
}

inline void etcd_protocol::log_in(const std::string& server, steady_time now, output& out) {
    if (login_ != 0) return;
    login_ = next_++;
    call& c = calls_[login_];
    c = {.what = purpose::login, .server = server, .until = saturating_add(now, options_.patience)};
    send(login_, c, out);
}

/// Without a token all that waits for one has failed, and was not done.
inline void etcd_protocol::take_login(const call& c, const message& m, steady_time now,
                                      output& out) {
    login_ = 0;
    auto token = etcd_token_of(m.text);
    if (token || etcd_has_no_users(m.text)) {
        token_ = std::move(token).value_or(std::string());
        is_logged_in_ = true;
        ++logins_;
        return;
    }
    const bool is_denied = reply_to(c, m).error == coordination::store_errc::denied;
    for (const std::uint64_t number : std::exchange(waiting_, {})) {
        const auto at = calls_.find(number);
        if (at == calls_.end()) continue;
        const call failed = std::move(at->second);
        if (failed.what == purpose::watch) --open_watches_;
        calls_.erase(at);
        finish(failed,
               {.error = is_denied ? coordination::store_errc::denied
                                   : coordination::store_errc::unavailable},
               now, out);
    }
}

/// Whether a request is to be repeated with a new token.
inline bool etcd_protocol::wants_login(const call& c, const message& m) {
    if (options_.user.empty() || c.is_repeated || c.what == purpose::login ||
        !etcd_wants_login(m.text))
        return false;
    if (c.login == logins_) is_logged_in_ = false;
    return true;
}

inline coordination::reply etcd_protocol::reply_to(const call& c, const message& m) {
    using coordination::store_errc;
    switch (m.what) {
        case http_kind::answer: return etcd_reply_to(c.asked, m.text);
        case http_kind::unreachable: return {.error = store_errc::unavailable};
        case http_kind::too_long: return {.error = store_errc::too_large};
        default: return {.error = store_errc::no_answer};
    }
}

inline auto etcd_protocol::receive(const std::string& /*from*/, const message& m, steady_time now,
                                   output& out) -> std::expected<void, error> {
    const auto at = calls_.find(m.number);
    if (at == calls_.end() || !at->second.is_sent) return std::unexpected(error::unknown_number);
    if (m.what == http_kind::line) {
        const call c = at->second;  // which it may end
        if (watch* const w = find_watch(c.asked.keys)) take_line(*w, c, m, now, out);
        return {};
    }
    if (at->second.what != purpose::watch) --sent_;
    if (at->second.what != purpose::watch && wants_login(at->second, m)) {
        at->second.is_repeated = true;
        at->second.is_sent = false;
        waiting_.push_back(m.number);
    } else {
        const call c = std::move(at->second);
        calls_.erase(at);
        if (c.what == purpose::watch) --open_watches_;
        if (c.what == purpose::login)
            take_login(c, m, now, out);
        else
            finish(c, reply_to(c, m), now, out);
    }
    send_waiting(now, out);
    return {};
}

inline void etcd_protocol::finish(const call& c, coordination::reply r, steady_time now,
                                  output& out) {
    using coordination::request_kind;
    using coordination::store_errc;
    if (c.what == purpose::question) {
        if (c.asked.what != request_kind::grant || r.error != store_errc::refused)
            return answer(c.number, std::move(r), out);
        begin({.what = purpose::regrant,
               .server = c.server,
               .number = c.number,
               .asked = {.what = request_kind::renew, .lease = c.asked.lease}},
              now, out);
        return;
    }
    if (c.what == purpose::regrant) {
        if (r.error == store_errc::no_lease)
            r.error = store_errc::unavailable;  // it has just ended
        return answer(c.number, std::move(r), out);
    }
    watch* const w = find_watch(c.asked.keys);
    if (w == nullptr) return;
    if (c.what == purpose::list) {
        w->list = 0;
        return take_list(*w, std::move(r), now, out);
    }
    if (c.what == purpose::probe) {
        w->probe = 0;
        if (r.error != store_errc::none) {
            drop(w->stream, out);
            return fail(*w, r.error, now, out);
        }
        return answer_polls(*w, now, now, out, [&](const poll& p) {
            return coordination::reply{.revision = std::max(w->seen, p.after)};
        });
    }
    w->stream = 0;
    if (r.error == store_errc::too_large) return list(*w, now, out);
    fail(*w, r.error == store_errc::denied ? r.error : store_errc::no_answer, now, out);
}

// --- details: watches ------------------------------------------------------------------------------

inline void etcd_protocol::add_poll(const std::string& server, const event& question,
                                    steady_time now, output& out) {
    watch* w = find_watch(question.asked.keys);
    if (w == nullptr) {
        w = &watches_.emplace_back();
        w->keys = question.asked.keys;
        w->from = w->seen = question.asked.revision;
    }
    if (w->server != server || question.asked.revision < w->from) {
        drop(w->stream, out);
        drop(w->list, out);
        drop(w->probe, out);
        w->server = server;
    }
    if (question.asked.revision < w->from) {
        w->changes.clear();
        w->bytes = 0;
        w->from = w->seen = question.asked.revision;
    }
    const poll p{.number = question.number,
                 .after = question.asked.revision,
                 .until = saturating_add(now, options_.poll_time)};
    w->idle_since = now;
    if (auto news = news_for(*w, p)) return answer(p.number, *std::move(news), out);
    w->polls.push_back(p);
    if (w->stream == 0 && w->list == 0) open(*w, now, out);
}

/// Where there are too many watches, those that nobody polls make room.
inline void etcd_protocol::open(watch& w, steady_time now, output& out, bool is_repeated) {
    if (open_watches_ >= options_.max_watches) make_room(out);
    if (open_watches_ >= options_.max_watches) {
        w.look_at = std::min(w.look_at, saturating_add(now, options_.look_time));
        return;
    }
    w.look_at = steady_time::max();
    w.stream = begin(
        {.what = purpose::watch,
         .server = w.server,
         .asked = {.what = coordination::request_kind::poll, .revision = w.seen, .keys = w.keys},
         .is_repeated = is_repeated},
        now, out);
}

inline void etcd_protocol::make_room(output& out) {
    const auto at = std::ranges::find_if(
        watches_, [](const watch& w) { return w.stream != 0 && w.polls.empty(); });
    if (at != watches_.end()) drop(at->stream, out);
}

/// Asks for all keys.
inline void etcd_protocol::list(watch& w, steady_time now, output& out) {
    w.look_at = steady_time::max();
    if (w.list != 0 || w.polls.empty()) return;
    w.list = begin({.what = purpose::list,
                    .server = w.server,
                    .asked = {.what = coordination::request_kind::poll, .keys = w.keys}},
                   now, out);
}

inline void etcd_protocol::take_line(watch& w, const call& c, const message& m, steady_time now,
                                     output& out) {
    etcd_news news = etcd_news_of(m.text);
    if (news.is_forgotten || news.error != coordination::store_errc::none) drop(w.stream, out);
    if (news.is_forgotten) return list(w, now, out);
    if (news.error == coordination::store_errc::denied && wants_login(c, m))
        return open(w, now, out, true);
    if (news.error != coordination::store_errc::none) return fail(w, news.error, now, out);
    remember(w, std::move(news.keys));
    w.seen = std::max(w.seen, news.revision);
    answer_polls(w, steady_time::max(), now, out, [&w](const poll& p) { return news_for(w, p); });
}

/// Whole revisions are forgotten, never a part of one.
inline void etcd_protocol::remember(watch& w, std::vector<coordination::key_value> news) const {
    const auto bytes_of = [](const coordination::key_value& c) {
        return sizeof c + c.key.size() + c.value.size();
    };
    for (coordination::key_value& c : news) {
        if (c.modified <= w.seen) continue;
        w.bytes += bytes_of(c);
        w.changes.push_back(std::move(c));
    }
    while (w.bytes > options_.max_history_bytes &&
           w.changes.front().modified != w.changes.back().modified) {
        w.from = w.changes.front().modified;
        while (w.changes.front().modified == w.from) {
            w.bytes -= bytes_of(w.changes.front());
            w.changes.pop_front();
        }
    }
}

/// Answers the polls up to a deadline. `reply(poll)` may be nothing: then it waits on.
template <class Reply>
void etcd_protocol::answer_polls(watch& w, steady_time until, steady_time now, output& out,
                                 Reply&& reply) {
    std::erase_if(w.polls, [&](const poll& p) {
        if (p.until > until) return false;
        std::optional<coordination::reply> r = reply(p);
        if (!r) return false;
        answer(p.number, *std::move(r), out);
        return true;
    });
    w.idle_since = now;
}

/// What has changed since the revision of a poll, if anything has.
inline std::optional<coordination::reply> etcd_protocol::news_for(const watch& w, const poll& p) {
    if (w.changes.empty() || w.changes.back().modified <= p.after) return std::nullopt;
    coordination::reply r{.revision = w.seen};
    std::ranges::copy_if(w.changes, std::back_inserter(r.keys),
                         [&p](const auto& c) { return c.modified > p.after; });
    return r;
}

/// A key that is as it was is no news.
inline void etcd_protocol::take_list(watch& w, coordination::reply r, steady_time now,
                                     output& out) {
    if (r.error != coordination::store_errc::none) return fail(w, r.error, now, out);
    w.changes.clear();
    w.bytes = 0;
    w.from = w.seen = std::max(w.seen, r.revision);
    answer_polls(w, steady_time::max(), now, out,
                 [&](const poll& p) -> std::optional<coordination::reply> {
                     if (!w.keys.is_prefix && !r.keys.empty() && r.keys.front().modified <= p.after)
                         return std::nullopt;
                     return r;
                 });
    if (!w.polls.empty()) open(w, now, out);
}

// --- details: time ---------------------------------------------------------------------------------

/// A server that has nothing to say may also be one that cannot say anything.
inline void etcd_protocol::advance(watch& w, steady_time now, output& out) {
    if (now >= w.look_at) list(w, now, out);
    if (w.polls.empty() || now < w.polls.front().until || w.probe != 0) return;
    w.probe = begin({.what = purpose::probe,
                     .server = w.server,
                     .asked = {.what = coordination::request_kind::list, .keys = w.keys}},
                    now, out);
}

inline void etcd_protocol::tick(steady_time now, output& out) {
    std::vector<std::uint64_t> late;
    for (const auto& [number, c] : calls_)
        if (c.until <= now) late.push_back(number);
    for (std::uint64_t number : late) {
        const auto at = calls_.find(number);
        if (at == calls_.end()) continue;
        const call c = at->second;
        drop(number, out);
        if (c.what == purpose::login)
            take_login(c, {.what = http_kind::lost}, now, out);
        else
            finish(c,
                   {.error = c.is_sent ? coordination::store_errc::no_answer
                                       : coordination::store_errc::unavailable},
                   now, out);
    }
    for (watch& w : watches_) advance(w, now, out);
    std::erase_if(watches_, [&](watch& w) {
        const bool is_idle =
            w.polls.empty() && now >= saturating_add(w.idle_since, options_.idle_time);
        if (is_idle) drop(w.stream, out);
        return is_idle;
    });
    send_waiting(now, out);
}

inline std::optional<steady_time> etcd_protocol::next_deadline() const {
    steady_time next = steady_time::max();
    for (const auto& [number, c] : calls_) next = std::min(next, c.until);
    for (const watch& w : watches_) {
        next = std::min(next, w.look_at);
        if (w.polls.empty())
            next = std::min(next, saturating_add(w.idle_since, options_.idle_time));
        else if (w.probe == 0)
            next = std::min(next, w.polls.front().until);
    }
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

}  // namespace coterie::inline v0::adapt
