// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns the requests of coordination/request.hpp into requests to etcd's JSON gateway, and reads its answers. It works
// on texts alone:
//
//   const etcd_call call = etcd_call_for(question);             // POST call.text to call.path
//   const coordination::reply answer = etcd_reply_to(question, text);
//
// An answer that is not etcd's gives `no_answer`. Each function is one exchange. adapt/etcd_protocol.hpp adds those
// that a request needs besides: further pages, the proof of a quorum for a renewal, and the places of etcdctl in a
// queue.
//
// Source: "gRPC gateway" and "API reference", etcd.io/docs/v3.4.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/detail/etcd/errors.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// An HTTP request to etcd, by POST.
struct etcd_call {
    std::string path;
    std::string text;  ///< the body, in JSON

    friend bool operator==(const etcd_call&, const etcd_call&) = default;
};

/// One line of the answer to a watch of etcd.
struct etcd_news {
    /// Why the watch has ended; `none` if it goes on.
    coordination::store_errc error{};
    /// Whether it has ended because etcd has deleted the requested changes.
    bool is_forgotten = false;
    std::uint64_t revision = 0;  ///< all changes up to this revision have been told; 0: not said
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<coordination::key_value> keys{};  ///< the changed keys
    std::string reason{};                         ///< etcd's text for `error`
    // NOLINTEND(readability-redundant-member-init)
};

/// Returns the HTTP request for a request of a store. For a poll it asks for all keys of the range: see
/// `etcd_watch_for`. Requires: q.what is not `expire`.
[[nodiscard]] etcd_call etcd_call_for(const coordination::request& q);
/// Reads the answer to a request. A grant is `refused` if the lease exists already.
[[nodiscard]] coordination::reply etcd_reply_to(const coordination::request& q,
                                                std::string_view text);

/// Returns the HTTP request for all changes after a revision. Its answer goes on until the client ends it.
/// Newer releases of etcd report no progress to it on an idle store. Older ones omit the removals of `after + 1` if that
/// revision is compacted. To avoid both, watch from one revision earlier and skip its changes, as `etcd_protocol` does.
[[nodiscard]] etcd_call etcd_watch_for(const coordination::key_range& keys, std::uint64_t after);
/// Reads one line of the answer to a watch.
[[nodiscard]] etcd_news etcd_news_of(std::string_view line);

/// Returns a small request that needs a majority and changes nothing: it counts keys.
[[nodiscard]] etcd_call etcd_probe_for(const coordination::key_range& keys);

/// Returns the login request. The header `Authorization` of all other requests has the token that it gets.
[[nodiscard]] etcd_call etcd_login_for(const std::string& user, const std::string& password);
/// Reads the token from the answer to a login, or returns nothing.
[[nodiscard]] std::optional<std::string> etcd_token_of(std::string_view text);
/// Returns whether etcd has refused a request because it needs a new token.
[[nodiscard]] bool etcd_wants_login(std::string_view text);

// --- details: requests -----------------------------------------------------------------------------

namespace detail {

/// The first key after all that begin with a text. The key of one byte 0 stands for the end of all.
inline std::string end_of_prefix(std::string prefix) {
    while (prefix.ends_with('\xff')) prefix.pop_back();
    if (prefix.empty()) return std::string(1, '\0');
    ++prefix.back();
    return prefix;
}

inline json range_of(const coordination::key_range& keys) {
    json range{{"key", to_base64(keys.key)}};
    if (!keys.is_prefix) return range;
    if (keys.key.empty()) range["key"] = to_base64(std::string_view("\0", 1));
    range["range_end"] = to_base64(end_of_prefix(keys.key));
    return range;
}

/// Places in a queue are compared with those of the same queue alone: "jobs/~1.1" with all that begin with "jobs/~".
inline coordination::key_range siblings_of(const std::string& key) {
    const std::size_t folder = key.rfind('/') + 1;
    return coordination::all_below(key.substr(0, folder + (key.find('~', folder) == folder)));
}

/// Returns a read-only transaction that counts the keys of ranges, whether or not its comparisons hold.
///
/// No read-only transaction may fetch a key. etcd 3.5.0 to 3.5.6 can crash if one does so after its client has gone.
/// Comparisons and counts ignore the cancellation, as do transactions in the Raft log. A plain range only fails.
/// Source: Txn in etcdserver/v3_server.go, applyTxn in apply.go, and rangeKeys in mvcc/kvstore_txn.go, of these releases.
inline etcd_call compare_and_count(json comparisons, json ranges) {
    json counts = json::array();
    for (json& range : ranges) {
        range["count_only"] = true;
        counts.push_back({{"request_range", std::move(range)}});
    }
    return {.path = "/v3/kv/txn",
            .text = text_of(
                {{"compare", std::move(comparisons)}, {"success", counts}, {"failure", counts}})};
}

/// Where a condition does not hold, etcd reads what all of them name.
inline json transaction_of(const coordination::transaction& t) {
    json compare = json::array();
    json success = json::array();
    json failure = json::array();
    for (const coordination::condition& c : t.when) {
        const std::string key = to_base64(c.key);
        compare.push_back({{"key", key},
                           {"target", "MOD"},
                           {"result", "EQUAL"},
                           {"mod_revision", std::to_string(c.modified)}});
        failure.push_back({{"request_range", {{"key", key}}}});
    }
    for (const coordination::change& c : t.then) {
        json change{{"key", to_base64(c.key)}};
        if (!c.value) {
            success.push_back({{"request_delete_range", std::move(change)}});
            continue;
        }
        change["value"] = to_base64(*c.value);
        if (c.lease != 0) change["lease"] = std::to_string(c.lease);
        success.push_back({{"request_put", std::move(change)}});
    }
    // An empty inner transaction keeps this one from being read-only, which is unsafe: see `compare_and_count`.
    if (success.empty()) success.push_back({{"request_txn", json::object()}});
    return {{"compare", std::move(compare)},
            {"success", std::move(success)},
            {"failure", std::move(failure)}};
}

/// etcd refuses a longer lease.
inline constexpr std::chrono::seconds longest_etcd_lease(9'000'000'000);

/// etcd counts a lease in seconds.
inline std::string seconds_of(std::chrono::nanoseconds ttl) {
    ttl = std::min<std::chrono::nanoseconds>(ttl, longest_etcd_lease);
    const auto whole = std::chrono::duration_cast<std::chrono::seconds>(ttl);
    return std::to_string(whole < ttl ? whole.count() + 1 : whole.count());
}

// --- details: answers ------------------------------------------------------------------------------

/// A lease that has ended has no TTL in the answer.
inline coordination::reply lease_reply(const json& in, std::uint64_t revision) {
    constexpr std::uint64_t most = longest_etcd_lease.count();
    const std::uint64_t ttl = std::min(number_in(in, "TTL"), most);
    if (ttl == 0) return {.error = coordination::store_errc::no_lease, .revision = revision};
    return {.revision = revision,
            .lease = number_in(in, "ID"),
            .ttl = std::chrono::seconds(static_cast<std::chrono::seconds::rep>(ttl))};
}

inline coordination::reply transaction_reply(const coordination::transaction& t, const json& in,
                                             std::uint64_t revision) {
    if (is_true(in, "succeeded")) return {.revision = revision};
    const json& found = member(in, "responses");
    if (!found.is_array() || found.size() != t.when.size())
        return {.error = coordination::store_errc::no_answer};
    coordination::reply refusal{.error = coordination::store_errc::refused, .revision = revision};
    for (std::size_t i = 0; i < t.when.size(); ++i) {
        auto keys = keys_in(member(found[i], "response_range"));
        refusal.keys.push_back(keys.empty() ? coordination::key_value{} : std::move(keys.front()));
        refusal.keys.back().key = t.when[i].key;
    }
    return refusal;
}

/// Returns the number of keys in one range of `compare_and_count`.
inline std::uint64_t count_in(const json& response, std::size_t range) {
    const json& counts = member(response, "responses");
    if (!counts.is_array() || range >= counts.size()) return 0;
    return number_in(member(counts[range], "response_range"), "count");
}

/// The response to a renewal is a stream of one line.
inline const json& result_in(const coordination::request& q, const json& all) {
    // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): no caller passes a temporary.
    return q.what == coordination::request_kind::renew ? member(all, "result") : all;
}

/// Reads a response that is no error.
inline coordination::reply etcd_reply_in(const coordination::request& q, const json& all) {
    using coordination::request_kind;
    const json& in = result_in(q, all);
    const std::uint64_t revision = header_in(in, "revision");
    if (revision == 0) return {.error = coordination::store_errc::no_answer};
    switch (q.what) {
        case request_kind::grant:
        case request_kind::renew: return lease_reply(in, revision);
        case request_kind::revoke: return {.revision = revision};
        case request_kind::commit: return transaction_reply(q.changes, in, revision);
        default:
            return {.revision = revision,
                    .is_whole = q.what == request_kind::poll,
                    .keys = keys_in(in)};
    }
}

/// Reads the result in a line of a watch that was not cancelled.
inline etcd_news etcd_news_in(const json& in) {
    etcd_news news;
    const json& events = member(in, "events");
    if (events.is_array()) {
        for (const json& e : events) {
            news.keys.push_back(key_value_in(member(e, "kv")));
            news.revision = std::max(news.revision, news.keys.back().modified);
        }
    } else if (!is_true(in, "created")) {
        // The first line has the revision of the store, though changes before it may still come.
        news.revision = header_in(in, "revision");
    }
    return news;
}

/// Asks for the place before `q.keys.key` among those of this library.
inline json preceding_of(const coordination::request& q) {
    json range = range_of(siblings_of(q.keys.key));
    range["max_create_revision"] =
        std::to_string(std::max(q.revision, std::uint64_t{2}) - 1);  // 0 is no limit
    range["sort_target"] = "CREATE";
    range["sort_order"] = "DESCEND";
    range["limit"] = "1";
    return range;
}

/// Adds to a range what makes it the request for its changes from a revision on.
inline std::string watch_of(json range, std::uint64_t start) {
    range["start_revision"] = std::to_string(start);
    range["progress_notify"] = true;
    return text_of({{"create_request", std::move(range)}});
}

}  // namespace detail

inline etcd_call etcd_call_for(const coordination::request& q) {
    using coordination::request_kind;
    using detail::json;
    json text;
    const char* path = "/v3/kv/range";
    switch (q.what) {
        case request_kind::grant:
            path = "/v3/lease/grant";
            text = {{"ID", std::to_string(q.lease)}, {"TTL", detail::seconds_of(q.ttl)}};
            break;
        case request_kind::renew:
            path = "/v3/lease/keepalive";
            text = {{"ID", std::to_string(q.lease)}};
            break;
        case request_kind::revoke:
            path = "/v3/lease/revoke";
            text = {{"ID", std::to_string(q.lease)}};
            break;
        case request_kind::commit:
            path = "/v3/kv/txn";
            text = detail::transaction_of(q.changes);
            break;
        case request_kind::preceding: text = detail::preceding_of(q); break;
        default: text = detail::range_of(q.keys);
    }
    return {.path = path, .text = detail::text_of(text)};
}

inline coordination::reply etcd_reply_to(const coordination::request& q, std::string_view text) {
    const detail::json all = detail::parse_json(text);
    const detail::etcd_error error = detail::etcd_error_in(all);
    return error ? error.as_reply() : detail::etcd_reply_in(q, all);
}

inline etcd_call etcd_watch_for(const coordination::key_range& keys, std::uint64_t after) {
    return {.path = "/v3/watch", .text = detail::watch_of(detail::range_of(keys), after + 1)};
}

inline etcd_news etcd_news_of(std::string_view line) {
    const detail::json all = detail::parse_json(line);
    const detail::json& in = detail::member(all, "result");
    if (in.is_object() && !detail::is_true(in, "canceled")) return detail::etcd_news_in(in);
    detail::etcd_error error =
        in.is_object() ? detail::etcd_cancel_error_in(in) : detail::etcd_error_in(all);
    if (error.cause == detail::etcd_cause::compacted) return {.is_forgotten = true};
    return {.error = error ? error.what : coordination::store_errc::no_answer,
            .reason = std::move(error.reason)};
}

inline etcd_call etcd_probe_for(const coordination::key_range& keys) {
    detail::json range = detail::range_of(keys);
    range["count_only"] = true;
    return {.path = "/v3/kv/range", .text = detail::text_of(range)};
}

inline etcd_call etcd_login_for(const std::string& user, const std::string& password) {
    return {.path = "/v3/auth/authenticate",
            .text = detail::text_of({{"name", user}, {"password", password}})};
}

inline std::optional<std::string> etcd_token_of(std::string_view text) {
    const detail::json all = detail::parse_json(text);
    const std::string_view token = detail::text_in(all, "token");
    if (token.empty()) return std::nullopt;
    return std::string(token);
}

inline bool etcd_wants_login(std::string_view text) {
    return detail::etcd_error_in(detail::parse_json(text)).cause == detail::etcd_cause::old_token;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
