// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers polls from watches of etcd, one for each range of keys, which stay open between polls.
//
// A stream is one HTTP request whose body creates any number of watches. Nothing can be added to it later. So a new
// range gets a stream of its own while there are fewer than `max_watches`. After that, the stream with the fewest
// ranges is opened again with the new ones. Each watch goes on from the last revision that it has seen, so it misses
// no change.
//
// A watch starts at that revision, and not after it; its history skips what it has already. There are two reasons:
// - Since 3.4.38, 3.5.22 and 3.6.2, etcd reports no progress to a watch whose start it has not reached. On an idle
//   store, a sound stream would stay silent.
// - Before 3.4.36 and 3.5.18, a watch that starts at the compacted revision can miss the removals of that revision.
// The price is that etcd serves such a watch only from its next round of catching up, within 100 ms.
//
// When a stream breaks, the server may come back from a backup. Its ranges then forget their changes and fail a poll.
//
// A balancer may drop a stream silently, and only a line on the stream itself proves that it is alive. A line is due
// when an audit (audit.hpp) has found a change, and when etcd reports progress. A stream without it counts as broken.
// Quiet streams are not reopened on a timer: etcd would scan all revisions since the range's last change each time.
//
// Source: progressIfSync and syncWatchers in mvcc/watchable_store.go of etcd 3.6.6, and compact in mvcc/key_index.go
// of 3.5.15.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/etcd/audit.hpp>
#include <coterie/adapt/detail/etcd/calls.hpp>
#include <coterie/adapt/detail/etcd/errors.hpp>
#include <coterie/adapt/detail/etcd/history.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/detail/etcd/queues.hpp>
#include <coterie/adapt/etcd_protocol_options.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class etcd_watches {
public:
    void add_poll(const std::string& server, const coordination::store_message& m,
                  const etcd_context& c);
    /// Takes a line of a stream, its end, or the response to a probe.
    void take(const etcd_response& r, const etcd_context& c);
    /// Takes the answer to one of `lists()`.
    void take_list(const coordination::store_message& m, const etcd_context& c);
    /// Gives a stream to the ranges that wait for one, as far as the limits allow.
    void open_streams(const etcd_context& c);
    /// Closes the streams to a server, and fails the polls that wait there.
    void fail_over(const std::string& server, const etcd_context& c);
    void tick(const etcd_context& c);
    [[nodiscard]] steady_time next_deadline(const etcd_protocol_options& options) const;

    /// Returns the requests for all keys of a range, each with its server. The caller empties the list.
    [[nodiscard]] auto& lists() noexcept { return lists_; }
    [[nodiscard]] std::size_t open() const {
        return static_cast<std::size_t>(std::ranges::count_if(
            watches_, [](const auto& entry) { return entry.second.stream != 0; }));
    }

private:
    using key_range = coordination::key_range;
    using reply = coordination::reply;
    using store_errc = coordination::store_errc;

    struct poll {
        std::uint64_t number = 0;
        std::uint64_t after = 0;
        steady_time until;
    };
    struct watch {
        key_range keys;
        std::string server;
        std::uint64_t stream = 0;                 // 0: it is not open
        std::uint64_t list = 0;                   // in flight; 0: none
        bool is_repeated = false;                 // with a new token
        bool had_long_line = false;               // which has ended its last stream
        etcd_history history{~std::uint64_t{0}};  // the first poll says where it begins
        std::vector<poll> polls;                  // in order of `until`
        std::optional<reply> failure;             // for the next poll, since none was waiting
        steady_time look_at = steady_time::max();
        steady_time idle_since;
        audit_schedule audits;

        [[nodiscard]] bool lacks_stream() const noexcept {
            return stream == 0 && list == 0 && !polls.empty();
        }
        /// A lock polls a key until it is removed, and then never again.
        [[nodiscard]] bool is_spent() const noexcept {
            return polls.empty() && !keys.is_prefix && history.ends_with_removal();
        }
    };
    struct stream {
        std::string server;
        std::vector<key_range>
            ranges;               // by etcd's watch_id; those that have left keep their position
        std::size_t members = 0;  // that have not left
        std::size_t created = 0;  // etcd confirms them in order
        std::uint64_t lines = 0;
        steady_time created_until = steady_time::max();
        steady_time line_until = steady_time::max();  // The next line is due by then.
    };
    struct probe {
        std::uint64_t number = 0;
        key_range keys;
    };
    struct audit {
        std::uint64_t number = 0;
        std::uint64_t stream = 0;  // which all ranges share
        std::uint64_t lines = 0;   // of that stream, when the audit began
        std::vector<audited_range> ranges;
    };
    struct range_order {
        bool operator()(const key_range& a, const key_range& b) const {
            return std::tie(a.key, a.is_prefix) < std::tie(b.key, b.is_prefix);
        }
    };

    /// Ranges that come within this time share one reopening.
    static constexpr std::chrono::milliseconds merge_time{20};
    /// Go's HTTP server does not discard an unread body of this size.
    static constexpr std::size_t padding = std::size_t{256} << 10;
    /// etcd reports progress every 10 to 11 minutes by default, but skips the first report after a change.
    static constexpr std::chrono::minutes max_silence{25};

    // Streams:
    [[nodiscard]] watch* member_of(std::uint64_t number, const key_range& keys) {
        const auto at = watches_.find(keys);
        return at != watches_.end() && at->second.stream == number ? &at->second : nullptr;
    }
    [[nodiscard]] std::vector<watch*> members_of(std::uint64_t number, std::size_t first = 0);
    void leave(watch& w, const etcd_context& c);
    [[nodiscard]] bool make_room(const std::string& server, std::vector<watch*>& group,
                                 const etcd_context& c);
    void open_stream(const std::vector<watch*>& group, const etcd_context& c);
    void take_line(std::uint64_t number, const json& result, const etcd_context& c);
    void take_end(watch& w, const etcd_error& error, const etcd_context& c);
    void check_streams(const etcd_context& c);

    // Polls:
    template <class Reply>
    static void answer_polls(watch& w, const etcd_context& c, const Reply& reply_to);
    void fail(watch& w, reply why, const etcd_context& c);
    void list(watch& w);
    void take_probe(const std::string& server, const probe& asked, const etcd_response& r,
                    const etcd_context& c);
    void send_audit(const std::string& server, const etcd_context& c);
    void take_audit(const std::string& server, audit& asked, const etcd_response& r,
                    const etcd_context& c);
    static reply gone_back() {
        return {.error = store_errc::unavailable,
                .reason = "the server is behind the revision of the watch"};
    }

    std::map<key_range, watch, range_order> watches_;
    std::map<std::uint64_t, stream> streams_;
    std::map<std::string, probe> probes_;  // in flight, by server
    std::map<std::string, audit> audits_;  // in flight, by server
    std::vector<std::pair<std::string, coordination::store_message>> lists_;
    std::uint64_t next_list_ = 1;
    steady_time open_at_ = steady_time::max();  // when a range that lacks a stream may get one
    steady_time merge_at_ = steady_time::min();
    bool is_padding_ = false;
};

// --- streams ---------------------------------------------------------------------------------------

inline auto etcd_watches::members_of(std::uint64_t number, std::size_t first)
    -> std::vector<watch*> {
    std::vector<watch*> all;
    const auto at = streams_.find(number);
    for (std::size_t i = first; at != streams_.end() && i < at->second.ranges.size(); ++i)
        if (watch* const w = member_of(number, at->second.ranges[i])) all.push_back(w);
    return all;
}

/// A stream ends with its last range.
inline void etcd_watches::leave(watch& w, const etcd_context& c) {
    open_at_ = c.now;
    w.history.drop_fragment();
    const auto at = streams_.find(std::exchange(w.stream, 0));
    if (at == streams_.end() || --at->second.members != 0) return;
    c.calls.drop(at->first, c);
    streams_.erase(at);
}

inline void etcd_watches::open_streams(const etcd_context& c) {
    if (c.now < open_at_) return;
    std::map<std::string, std::vector<watch*>> groups;
    for (auto& [keys, w] : watches_)
        if (w.lacks_stream()) groups[w.server].push_back(&w);
    bool is_early = false;
    for (auto& [server, group] : groups) {
        if (streams_.size() < c.options.max_watches || make_room(server, group, c)) {
            open_stream(group, c);
        } else if (c.now < merge_at_) {
            is_early = true;
        } else {
            // No stream is allowed, or all go to other servers.
            for (watch* w : group)
                w->look_at = std::min(w->look_at, saturating_add(c.now, c.options.look_time));
        }
    }
    open_at_ = is_early ? merge_at_ : steady_time::max();
}

/// Closes a stream that nobody needs, or else this server's smallest, whose ranges then join the group.
inline bool etcd_watches::make_room(const std::string& server, std::vector<watch*>& group,
                                    const etcd_context& c) {
    std::vector<watch*> smallest;
    for (const auto& [number, s] : streams_) {
        std::vector<watch*> all = members_of(number);
        if (std::ranges::all_of(all, &watch::is_spent)) {
            for (watch* w : all) leave(*w, c);
            return true;
        }
        if (s.server == server && (smallest.empty() || all.size() < smallest.size()))
            smallest = std::move(all);
    }
    if (smallest.empty() || c.now < merge_at_) return false;
    merge_at_ = saturating_add(c.now, merge_time);
    for (watch* w : smallest) {
        leave(*w, c);
        if (!w->is_spent()) group.push_back(w);
    }
    return true;
}

inline void etcd_watches::open_stream(const std::vector<watch*>& group, const etcd_context& c) {
    stream s{.server = group.front()->server, .ranges = {}, .members = group.size()};
    s.line_until = saturating_add(c.now, max_silence);
    etcd_call text{.path = "/v3/watch", .text = {}};
    for (watch* w : group) {
        json range = span_of(w->keys);
        range["watch_id"] = std::to_string(s.ranges.size());
        range["fragment"] =
            true;  // or a watch that catches up gets up to 1,000 revisions in one line
        if (is_etcd_queue(w->keys)) range["prev_kv"] = true;
        // A revision that was too long for a line must not come again. To etcd, the start 0 means "from now on".
        const bool skips_seen = std::exchange(w->had_long_line, false) || w->history.seen() == 0;
        text.text += watch_of(std::move(range), w->history.seen() + (skips_seen ? 1 : 0)) + '\n';
        s.ranges.push_back(w->keys);
    }
    if (is_padding_ && group.size() > 1) text.text.append(padding, ' ');
    const std::uint64_t number =
        c.calls.begin(s.server, std::move(text), etcd_calls::kind::stream, c);
    streams_.emplace(number, std::move(s));
    for (watch* w : group) {
        w->stream = number;
        w->look_at = steady_time::max();
    }
}

inline void etcd_watches::take(const etcd_response& r, const etcd_context& c) {
    const auto number_of = [](const auto& entry) { return entry.second.number; };
    if (const auto at = std::ranges::find(audits_, r.number, number_of); at != audits_.end()) {
        const auto done = audits_.extract(at);
        return take_audit(done.key(), done.mapped(), r, c);
    }
    const auto asked = std::ranges::find(probes_, r.number, number_of);
    if (asked != probes_.end()) {
        const auto done = probes_.extract(asked);
        return take_probe(done.key(), done.mapped(), r, c);
    }
    if (!streams_.contains(r.number)) return;
    if (!r.error) return take_line(r.number, member(r.body, "result"), c);
    for (watch* w : members_of(r.number))
        if (w->stream == r.number) take_end(*w, r.error, c);
}

inline void etcd_watches::take_line(std::uint64_t number, const json& result,
                                    const etcd_context& c) {
    stream& s = streams_[number];
    ++s.lines;
    s.line_until = saturating_add(c.now, max_silence);
    // A refusal to create a watch does not have its id.
    const bool is_created = is_true(result, "created");
    const std::uint64_t id = is_created ? s.created++ : number_in(result, "watch_id");
    if (is_created)
        s.created_until = s.created < s.ranges.size() ? saturating_add(c.now, c.options.patience)
                                                      : steady_time::max();
    const bool is_for_all = !is_created && text_in(result, "watch_id") == "-1";
    if (id >= s.ranges.size() || is_for_all) return;
    watch* const w = member_of(number, s.ranges[static_cast<std::size_t>(id)]);
    if (w == nullptr) {
        // Only the end of the stream stops the changes of a range that has left it.
        if (result.contains("events"))
            for (watch* other : members_of(number)) leave(*other, c);
        return;
    }
    if (is_true(result, "canceled")) return take_end(*w, etcd_cancel_error_in(result), c);
    if (is_created) {
        w->is_repeated = false;
        const std::uint64_t revision = header_in(result, "revision");
        if (revision != 0 && revision < w->history.seen()) fail(*w, gone_back(), c);
        return;
    }
    w->history.take(w->keys, result);
    answer_polls(*w, c, [w](const poll& p) { return w->history.news_after(p.after); });
    if (!w->history.trim(c.options.max_history_bytes))
        leave(*w, c);  // the poll that takes these changes is followed by one that opens it again
    else if (is_true(result, "fragment") && w->history.bytes() > c.options.max_read_bytes)
        take_end(*w, {.what = store_errc::too_large, .cause = etcd_cause::too_long}, c);
}

/// Early versions of etcd 3.4 report an expired token of a watch as "permission denied". So each denial is tried again
/// with a new token.
inline void etcd_watches::take_end(watch& w, const etcd_error& error, const etcd_context& c) {
    const bool may_be_old_token =
        error.what == store_errc::denied || error.cause == etcd_cause::old_token;
    if (may_be_old_token && !w.is_repeated && !c.options.user.empty() &&
        c.calls.is_open(w.stream)) {
        const bool was_newest = c.calls.distrust_token_of(w.stream);
        for (watch* other : members_of(w.stream)) {
            other->is_repeated = was_newest;
            leave(*other, c);
        }
    } else if (error.cause == etcd_cause::compacted || error.cause == etcd_cause::too_long) {
        w.had_long_line = error.cause == etcd_cause::too_long;
        leave(w, c);
        list(w);
    } else {
        fail(w, error.as_reply(), c);
    }
}

// --- polls -----------------------------------------------------------------------------------------

inline void etcd_watches::add_poll(const std::string& server, const coordination::store_message& m,
                                   const etcd_context& c) {
    watch& w = watches_[m.asked.keys];
    w.keys = m.asked.keys;
    w.idle_since = c.now;
    if (auto failure = std::exchange(w.failure, std::nullopt))
        return c.answer(m.number, *std::move(failure));
    const poll p{.number = m.number,
                 .after = m.asked.revision,
                 .until = saturating_add(c.now, c.options.poll_time)};
    w.polls.push_back(p);
    const bool is_outdated = w.lacks_stream() && w.polls.size() == 1 && p.after > w.history.seen();
    if (w.server != server || p.after < w.history.from() || is_outdated) {
        leave(w, c);
        w.server = server;
        w.list = 0;
        w.history = etcd_history(std::ranges::min(w.polls, {}, &poll::after).after);
    }
    if (auto news = w.history.news_after(p.after)) {
        w.polls.pop_back();
        c.answer(p.number, *std::move(news));
    }
    if (w.lacks_stream()) open_at_ = c.now;
}

/// `reply_to(poll)` may be nothing: then that poll waits on.
template <class Reply>
void etcd_watches::answer_polls(watch& w, const etcd_context& c, const Reply& reply_to) {
    std::erase_if(w.polls, [&](const poll& p) {
        std::optional<reply> r = reply_to(p);
        if (!r) return false;
        c.answer(p.number, *std::move(r));
        w.idle_since = c.now;
        return true;
    });
}

inline void etcd_watches::fail(watch& w, reply why, const etcd_context& c) {
    leave(w, c);
    for (const poll& p : w.polls) c.answer(p.number, why);
    watch empty;
    empty.keys = w.keys;
    empty.idle_since = w.idle_since;
    if (w.polls.empty()) empty.failure = std::move(why);
    w = std::move(empty);
}

inline void etcd_watches::list(watch& w) {
    w.look_at = steady_time::max();
    if (w.list != 0 || w.polls.empty()) return;
    w.list = next_list_++;
    lists_.push_back(
        {w.server,
         {.number = w.list, .asked = {.what = coordination::request_kind::poll, .keys = w.keys}}});
}

/// A key that is as it was is no update.
inline void etcd_watches::take_list(const coordination::store_message& m, const etcd_context& c) {
    const auto at = watches_.find(m.asked.keys);
    if (at == watches_.end() || at->second.list != m.number) return;
    watch& w = at->second;
    const reply& all = m.answer;
    w.list = 0;
    if (all.error != store_errc::none) return fail(w, all, c);
    if (all.revision < w.history.seen()) return fail(w, gone_back(), c);
    w.history = etcd_history(all.revision);
    answer_polls(w, c, [&](const poll& p) -> std::optional<reply> {
        if (!w.keys.is_prefix && !all.keys.empty() && all.keys.front().modified <= p.after)
            return std::nullopt;
        return all;
    });
    open_at_ = c.now;
}

/// A server that has nothing to say may also be one that cannot say anything. One probe serves all polls that are due.
inline void etcd_watches::take_probe(const std::string& server, const probe& asked,
                                     const etcd_response& r, const etcd_context& c) {
    // Any other error is about the range that the probe has named.
    const bool is_lost =
        r.error.what == store_errc::unavailable || r.error.what == store_errc::no_answer;
    const std::uint64_t revision = number_in(member(r.body, "header"), "revision");
    for (auto& entry : watches_) {
        watch& w = entry.second;
        if (w.server != server) continue;
        if (r.error) {
            if (is_lost || w.keys == asked.keys) fail(w, r.error.as_reply(), c);
        } else {
            answer_polls(w, c, [&](const poll& p) -> std::optional<reply> {
                if (p.until > c.now) return std::nullopt;
                w.audits.consider(revision, w.history.seen(), c.now);
                // Until an audit has passed, a lagging member or a dead stream may hold changes back.
                return reply{.revision = std::max(w.history.seen(), p.after),
                             .may_lag = revision > w.history.seen() && !w.audits.has_passed()};
            });
        }
    }
    send_audit(server, c);
}

/// A server has one audit in flight. It covers one stream, since it does not tell which of its ranges has changed.
inline void etcd_watches::send_audit(const std::string& server, const etcd_context& c) {
    if (audits_.contains(server)) return;
    audit next;
    for (auto& [keys, w] : watches_) {
        if (next.ranges.size() == max_audited_ranges) break;
        if (w.server != server || (next.stream != 0 && w.stream != next.stream)) continue;
        if (!w.audits.take_due() || w.stream == 0) continue;
        next.stream = w.stream;
        next.ranges.push_back(
            {.keys = keys, .seen = w.history.seen(), .key_count = w.history.key_count()});
    }
    if (next.ranges.empty()) return;
    next.number = c.calls.begin(server, audit_request(next.ranges), etcd_calls::kind::plain, c);
    next.lines = streams_[next.stream].lines;
    audits_[server] = std::move(next);
}

/// A failed audit fails no poll: the client would read the whole range again, from a server that is slow already.
inline void etcd_watches::take_audit(const std::string& server, audit& asked,
                                     const etcd_response& r, const etcd_context& c) {
    const std::uint64_t revision = number_in(member(r.body, "header"), "revision");
    const bool has_changed = !r.error && read_audit(r.body, asked.ranges);
    const auto s = streams_.find(asked.stream);
    if (has_changed && s != streams_.end() && s->second.lines == asked.lines)
        s->second.line_until =
            std::min(s->second.line_until, saturating_add(c.now, c.options.patience));
    for (const audited_range& range : asked.ranges) {
        const auto at = watches_.find(range.keys);
        if (at == watches_.end() || at->second.server != server) continue;
        watch& w = at->second;
        if (r.error) {
            w.audits.fail(c.now);
            // The error does not name its range. On a new stream, etcd accepts or refuses each range by itself.
            if (r.error.cause == etcd_cause::compacted) leave(w, c);
            continue;
        }
        // The line that is due may be about another range, so a change is audited again.
        w.audits.succeed(has_changed ? 0 : revision, range.key_count.value_or(0), c.now);
        if (w.stream != 0 && w.history.seen() == range.seen)
            w.history.set_key_count(range.key_count);
    }
    send_audit(server, c);
}

// --- failures and time -----------------------------------------------------------------------------

/// Neither the probe in flight nor a stored failure may fail a later poll, or the client would leave the next address too.
inline void etcd_watches::fail_over(const std::string& server, const etcd_context& c) {
    if (const auto old = probes_.extract(server)) c.calls.drop(old.mapped().number, c);
    for (auto& [keys, w] : watches_) {
        if (w.server != server) continue;
        fail(w, {.error = store_errc::no_answer}, c);
        w.failure.reset();
    }
}

inline void etcd_watches::check_streams(const etcd_context& c) {
    std::vector<std::uint64_t> silent;
    for (const auto& [number, s] : streams_)
        if (c.now >= s.line_until) silent.push_back(number);
    for (const std::uint64_t number : silent)
        for (watch* w : members_of(number))
            fail(*w,
                 {.error = store_errc::no_answer,
                  .reason = w->server + ": the connection of the watch is silent"},
                 c);

    // A proxy may drop "Connection: close". The server then reads only the first watches, unless the body is padded.
    std::vector<watch*> unconfirmed;
    for (auto& [number, s] : streams_) {
        if (c.now < s.created_until) continue;
        s.created_until = steady_time::max();
        for (watch* w : members_of(number, s.created)) unconfirmed.push_back(w);
    }
    for (watch* w : unconfirmed) {
        if (is_padding_)
            fail(*w,
                 {.error = store_errc::no_answer,
                  .reason = "the server has not confirmed the watch"},
                 c);
        else
            leave(*w, c);
    }
    is_padding_ = is_padding_ || !unconfirmed.empty();
}

inline void etcd_watches::tick(const etcd_context& c) {
    check_streams(c);
    for (auto at = watches_.begin(); at != watches_.end();) {
        watch& w = at->second;
        if (w.polls.empty() && c.now >= saturating_add(w.idle_since, c.options.idle_time)) {
            leave(w, c);
            at = watches_.erase(at);
            continue;
        }
        if (c.now >= w.look_at) list(w);
        if (!w.polls.empty() && c.now >= w.polls.front().until && !probes_.contains(w.server))
            probes_[w.server] = {.number = c.calls.begin(w.server, etcd_probe_for(w.keys),
                                                         etcd_calls::kind::plain, c),
                                 .keys = w.keys};
        ++at;
    }
}

inline steady_time etcd_watches::next_deadline(const etcd_protocol_options& options) const {
    steady_time next = open_at_;
    for (const auto& [number, s] : streams_) next = std::min({next, s.created_until, s.line_until});
    for (const auto& [keys, w] : watches_) {
        next = std::min(next, w.look_at);
        if (w.polls.empty())
            next = std::min(next, saturating_add(w.idle_since, options.idle_time));
        else if (!probes_.contains(w.server))
            next = std::min(next, w.polls.front().until);
    }
    return next;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
