// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers the requests of a store that need no watch, each by one or several HTTP requests to etcd.
//
// A renewal does not go through Raft. Any member that believes it leads confirms one, also after it was deposed and
// also when a follower forwards it. So a linearizable read follows. The header of each response has the term of the
// last entry that the member has applied. A member forwards to the leader of that term or of a later one. If the read
// shows the same term as the renewal, a majority has followed that leader after the renewal. Each later leader then
// gives all leases their whole time when it takes office.
//
// Source: LeaseRenew and linearizableReadLoop in etcdserver/v3_server.go, Promote in lease/lessor.go, and
// quotaApplierV3 in etcdserver/apply.go, of etcd 3.4.23.

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/etcd/calls.hpp>
#include <coterie/adapt/detail/etcd/errors.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/detail/etcd/pages.hpp>
#include <coterie/adapt/detail/etcd/queues.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class etcd_questions {
public:
    /// Begins a request. A poll is a watch's request for all of its keys, and its answer goes to `lists()`.
    void ask(const std::string& server, coordination::store_message m, const etcd_context& c);
    /// Returns: whether the response is to one of these requests.
    bool take(const etcd_response& r, const etcd_context& c);
    /// The caller empties the list.
    [[nodiscard]] std::vector<coordination::store_message>& lists() noexcept { return lists_; }

private:
    using request_kind = coordination::request_kind;
    using store_errc = coordination::store_errc;

    enum class step : std::uint8_t {
        plain,  // the response is the answer
        renewing,
        proving,  // that the leader which renewed has a majority
        reading,
        looking,    // whether a queue has other places
        preceding,  // for the place of this library before one
        verifying,  // whether a transaction that found no space was done
    };
    struct question {
        std::string server;
        std::uint64_t number = 0;
        coordination::request asked;
        steady_time asked_at;
        bool was_full = false;  // is_full_, when it was asked
        step at{};
        std::uint64_t term = 0;
        bool may_have_foreign_places = false;
        coordination::reply first{};  // the answer that the next step confirms or corrects
        etcd_pages pages{};
    };

    void send(question q, step next, etcd_call text, const etcd_context& c);
    void finish(question q, coordination::reply r, const etcd_context& c);
    void renew(question q, const etcd_context& c) {
        const coordination::request renewal{.what = request_kind::renew, .lease = q.asked.lease};
        send(std::move(q), step::renewing, etcd_call_for(renewal), c);
    }
    void read(question q, const etcd_context& c) {
        etcd_call page = q.pages.next();
        send(std::move(q), step::reading, std::move(page), c);
    }
    [[nodiscard]] bool repeats_long_read(const question& q, const etcd_context& c) const;
    void take_plain(question q, const etcd_response& r, const etcd_context& c);
    void take_renewal(question q, const etcd_response& r, const etcd_context& c);
    void take_page(question q, const etcd_response& r, const etcd_context& c);
    void take_look(question q, const etcd_response& r, const etcd_context& c);
    void take_preceding(question q, const etcd_response& r, const etcd_context& c);
    static coordination::reply proven(const question& q, const etcd_response& r);
    static coordination::reply verified(const question& q, const etcd_response& r);
    static const coordination::change* last_put(const coordination::transaction& t);
    static bool has_mark(const coordination::transaction& t) {
        return !t.when.empty() && !t.then.empty() && t.then.back().value &&
               t.then.back().lease != 0 && t.then.back().key == t.when.back().key;
    }

    std::map<std::uint64_t, question> questions_;  // by the number of their HTTP request
    std::set<std::uint64_t> paged_;                // those of them that have got a page
    std::vector<coordination::store_message> lists_;
    bool is_full_ = false;  // the last grant or transaction found no space
};

inline void etcd_questions::ask(const std::string& server, coordination::store_message m,
                                const etcd_context& c) {
    question q{.server = server,
               .number = m.number,
               .asked = std::move(m.asked),
               .asked_at = c.now,
               .was_full = is_full_};
    const request_kind what = q.asked.what;
    if (what == request_kind::expire)
        return c.answer(q.number,
                        {.error = store_errc::invalid, .reason = "etcd ends leases by itself"});
    // The gateway takes longer than `patience` to parse such a request, so its refusal would never be seen.
    if (q.asked.held_bytes() > c.options.max_request_bytes && what == request_kind::commit)
        return c.answer(
            q.number, {.error = store_errc::too_large,
                       .reason = "request is too large: larger than max_request_bytes, which is " +
                                 std::to_string(c.options.max_request_bytes)});
    if (what == request_kind::renew) return renew(std::move(q), c);
    if (what == request_kind::list || what == request_kind::poll) {
        q.pages = etcd_pages(q.asked.keys, span_of(q.asked.keys));
        return read(std::move(q), c);
    }
    const bool is_look =
        what == request_kind::preceding && is_etcd_queue(siblings_of(q.asked.keys.key));
    etcd_call text = is_look ? etcd_look_for(q.asked) : etcd_call_for(q.asked);
    send(std::move(q), is_look ? step::looking : step::plain, std::move(text), c);
}

inline void etcd_questions::send(question q, step next, etcd_call text, const etcd_context& c) {
    using enum etcd_calls::kind;
    q.at = next;
    const auto what = next == step::renewing || next == step::proving ? urgent
                      : repeats_long_read(q, c)                       ? parked
                                                                      : plain;
    const std::uint64_t number = c.calls.begin(q.server, std::move(text), what, c);
    if (q.pages.has_begun()) paged_.insert(number);
    questions_.emplace(number, std::move(q));
}

/// The client asks again after `patience`, and still takes the first answer. Copies of a long read would only slow it.
inline bool etcd_questions::repeats_long_read(const question& q, const etcd_context& c) const {
    if (q.at != step::reading || !q.asked.keys.is_prefix || q.pages.has_begun()) return false;
    return std::ranges::any_of(paged_, [&](std::uint64_t number) {
        const question& other = questions_.at(number);
        return other.asked == q.asked && c.now - other.asked_at >= c.options.patience;
    });
}

inline void etcd_questions::finish(question q, coordination::reply r, const etcd_context& c) {
    if (q.asked.what != request_kind::poll) return c.answer(q.number, std::move(r));
    r.is_whole = r.error == store_errc::none;
    lists_.push_back({.number = q.number, .asked = std::move(q.asked), .answer = std::move(r)});
}

inline bool etcd_questions::take(const etcd_response& r, const etcd_context& c) {
    auto found = questions_.extract(r.number);
    if (found.empty()) return false;
    paged_.erase(r.number);
    question& q = found.mapped();
    switch (q.at) {
        case step::plain: take_plain(std::move(q), r, c); break;
        case step::renewing: take_renewal(std::move(q), r, c); break;
        case step::proving: c.answer(q.number, proven(q, r)); break;
        case step::reading: take_page(std::move(q), r, c); break;
        case step::looking: take_look(std::move(q), r, c); break;
        case step::preceding: take_preceding(std::move(q), r, c); break;
        case step::verifying: c.answer(q.number, verified(q, r)); break;
    }
    return true;
}

/// The transaction that crosses etcd's quota may be done and still be answered with "database space exceeded". That
/// raises the alarm NOSPACE, and from then on etcd refuses before it applies.
inline void etcd_questions::take_plain(question q, const etcd_response& r, const etcd_context& c) {
    const bool is_grant = q.asked.what == request_kind::grant;
    if (is_grant && r.error.what == store_errc::refused) return renew(std::move(q), c);
    const coordination::change* const put =
        q.asked.what == request_kind::commit ? last_put(q.asked.changes) : nullptr;
    const bool has_no_space = r.error.cause == etcd_cause::no_space;
    if (is_grant || put != nullptr) is_full_ = has_no_space;
    q.first = r.error ? r.error.as_reply() : etcd_reply_in(q.asked, r.body);
    if (!has_no_space || put == nullptr || (q.was_full && !has_mark(q.asked.changes)))
        return c.answer(q.number, std::move(q.first));
    etcd_call text = etcd_call_for({.what = request_kind::list, .keys = {.key = put->key}});
    send(std::move(q), step::verifying, std::move(text), c);
}

inline const coordination::change* etcd_questions::last_put(const coordination::transaction& t) {
    for (const coordination::change& k : t.then | std::views::reverse)
        if (k.value) return &k;
    return nullptr;
}

/// Only its own client writes a mark. Another key may have got the same value from anybody.
inline coordination::reply etcd_questions::verified(const question& q, const etcd_response& r) {
    const coordination::transaction& t = q.asked.changes;
    coordination::reply unknown{.error = store_errc::no_answer, .reason = q.first.reason};
    if (r.error || header_in(r.body, "revision") == 0) return unknown;
    const std::vector<coordination::key_value> keys = keys_in(r.body);
    const coordination::key_value now = keys.empty() ? coordination::key_value{} : keys.front();
    const bool has_value = now.exists() && now.value == last_put(t)->value;
    if (!has_mark(t)) return has_value ? unknown : q.first;
    if (now.modified == t.when.back().modified) return q.first;
    return has_value ? coordination::reply{.revision = now.modified} : unknown;
}

/// That the lease is gone needs the proof too: a deposed leader does not know the leases of its successor.
inline void etcd_questions::take_renewal(question q, const etcd_response& r,
                                         const etcd_context& c) {
    const coordination::request renewal{.what = request_kind::renew};
    q.first = r.error ? r.error.as_reply() : etcd_reply_in(renewal, r.body);
    if (r.error || q.first.revision == 0) return c.answer(q.number, std::move(q.first));
    q.term = header_in(result_in(renewal, r.body), "raft_term");
    const std::string marks =
        q.asked.keys.key.empty() ? coordination::client_options().marks : q.asked.keys.key;
    etcd_call text = etcd_probe_for({.key = marks + std::to_string(q.asked.lease) + "/0"});
    send(std::move(q), step::proving, std::move(text), c);
}

inline coordination::reply etcd_questions::proven(const question& q, const etcd_response& r) {
    if (r.error.what == store_errc::denied)
        return {.error = r.error.what,
                .reason = r.error.reason + " (a renewal reads a key below client_options::marks)"};
    if (r.error) return r.error.as_reply();
    coordination::reply answer = q.first;
    answer.revision = header_in(r.body, "revision");
    if (answer.revision == 0 || header_in(r.body, "raft_term") != q.term)
        return {.error = store_errc::unavailable,
                .reason = "the leader has changed during the renewal"};
    if (answer.error == store_errc::no_lease) {
        answer.reason = "etcd no longer has the lease";
        if (q.asked.what == request_kind::grant)
            answer.error = store_errc::unavailable;  // it has just ended
    }
    return answer;
}

/// Nobody is before a place that is gone or alone.
inline void etcd_questions::take_look(question q, const etcd_response& r, const etcd_context& c) {
    if (r.error) return c.answer(q.number, r.error.as_reply());
    const json& reads = member(r.body, "responses");
    coordination::reply answer{.revision = header_in(r.body, "revision")};
    if (answer.revision == 0 || !reads.is_array() || reads.size() != 2)
        return c.answer(q.number, {.error = store_errc::no_answer,
                                   .reason = "the response does not fit the request"});
    q.may_have_foreign_places = !is_true(r.body, "succeeded");
    if (count_in(r.body, 0) == 0 || (count_in(r.body, 1) == 1 && !q.may_have_foreign_places))
        return c.answer(q.number, std::move(answer));
    etcd_call text = etcd_call_for(q.asked);
    send(std::move(q), step::preceding, std::move(text), c);
}

/// A place of this library is enough for an answer, since the client looks again when that one is gone.
inline void etcd_questions::take_preceding(question q, const etcd_response& r,
                                           const etcd_context& c) {
    coordination::reply answer = r.error ? r.error.as_reply() : etcd_reply_in(q.asked, r.body);
    if (answer.error != store_errc::none || !answer.keys.empty() || !q.may_have_foreign_places)
        return c.answer(q.number, std::move(answer));
    const coordination::key_range queue = siblings_of(q.asked.keys.key);
    q.pages = etcd_pages(queue, foreign_span_of(queue));
    read(std::move(q), c);
}

inline void etcd_questions::take_page(question q, const etcd_response& r, const etcd_context& c) {
    if (q.pages.take(r.body, r.error, c.options.max_read_bytes)) return read(std::move(q), c);
    coordination::reply all = std::move(q.pages.result());
    if (q.asked.what == request_kind::preceding) {
        std::erase_if(all.keys, [&q](const auto& k) { return k.created >= q.asked.revision; });
        if (!all.keys.empty())
            all.keys = {std::ranges::max(all.keys, {}, &coordination::key_value::created)};
    }
    finish(std::move(q), std::move(all), c);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
