// SPDX-License-Identifier: BSL-1.0
#pragma once

// etcd's JSON gateway in the simulated world, as far as adapt/etcd_protocol.hpp needs it, and the clients of it. The keys are those of
// coordination/server.hpp, so that this translates what that header translates, the other way round.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

/// The fields in order, without headers.
template <>
struct coterie::codec<coterie::adapt::http_message> {
    using message = coterie::adapt::http_message;

    static void encode(writer& w, const message& m) {
        w.fixed(static_cast<std::uint8_t>(m.what));
        w.varint(m.number);
        w.string(m.path);
        w.string(m.text);
    }
    static std::expected<message, decode_error> decode(reader& r) {
        message m;
        m.what = static_cast<message::kind>(r.fixed<std::uint8_t>());
        m.number = r.varint();
        m.path = r.value<std::string>();
        m.text = r.value<std::string>();
        return r.result(std::move(m));
    }
};

namespace coterie::test {

/// A release 3.minor.patch of etcd, and what its source does differently from others.
struct etcd_version {
    int minor = 4;
    int patch = 23;

    /// A watch gets no progress notification until the store has reached its start (mvcc/watchable_store.go).
    [[nodiscard]] bool skips_future_progress() const {
        return std::tuple(minor, patch) >= std::tuple(6, 2) || (minor == 5 && patch >= 22) ||
               (minor == 4 && patch >= 38);
    }
    /// A compaction drops the removals of its own revision, yet a watch may start there (mvcc/key_index.go).
    [[nodiscard]] bool compacts_last_removal() const {
        return (minor == 4 && patch < 34) || (minor == 5 && patch < 16);
    }
    /// A transaction without writes panics if it fetches a key after its cancellation (etcdserver/apply.go). Comparisons
    /// and counts never look for a cancellation (mvcc/kvstore_txn.go).
    [[nodiscard]] bool crashes_on_cancel() const { return minor == 5 && patch <= 6; }
};

/// One server of etcd.
class simulated_etcd {
public:
    using address = std::string;
    using message = adapt::http_message;
    using event = coordination::server_event;
    using error = coordination::server_errc;
    using output = protocol_output<address, message, event>;
    using key_values = std::vector<coordination::key_value>;

    explicit simulated_etcd(etcd_version version) : version_(version) {}

    [[nodiscard]] coordination::server_status status() const { return keys_.status(); }
    [[nodiscard]] std::uint64_t revision() const { return keys_.keys().revision(); }
    /// Returns whether etcd would have crashed. The simulation goes on.
    [[nodiscard]] bool has_crashed() const { return has_crashed_; }
    [[nodiscard]] std::size_t created_watches() const { return created_watches_; }
    /// Returns all changes so far, also the compacted ones.
    [[nodiscard]] const key_values& changes() const { return changes_; }
    [[nodiscard]] key_values keys_at(std::uint64_t revision) const {
        std::map<std::string, const coordination::key_value*> last;
        for (const auto& k : changes_)
            if (k.modified <= revision) last[k.key] = &k;
        key_values all;
        for (const auto& [name, k] : last)
            if (k->exists()) all.push_back(*k);
        return all;
    }

    /// Sets how long the read-only transactions take that begin from now on.
    void set_read_time(std::chrono::nanoseconds d) { read_time_ = d; }
    /// Lets a member serve the watches that stays at the present revision for a time.
    void lag(steady_time until) {
        if (!lagging_at_) lagging_at_ = revision();
        lag_until_ = until;
    }
    /// A member that lags applies the changes before it applies the compaction.
    void compact(std::uint64_t revision, steady_time now, output& out) {
        lagging_at_.reset();
        tick(now, out);
        compacted_ = std::max(compacted_, revision);
    }

    void start(steady_time now, output& out) {
        keys_.start(now, answers_);
        logged_ = revision();
        tick(now, out);
    }
    std::expected<void, error> receive(const std::string& from, const message& m, steady_time now,
                                       output& out) {
        if (m.what == adapt::http_kind::close) {
            cancel([&](const call& c) { return c.from == from && c.number == m.number; });
            return {};
        }
        std::istringstream lines(m.text);  // a stream has one for each watch
        for (std::string line; std::getline(lines, line);) {
            call c{.from = from, .number = m.number, .path = m.path, .text = json::parse(line)};
            if (c.path == "/v3/watch")
                create_watch(std::move(c), now, out);
            else if (c.path == "/v3/kv/range")
                say(c, read_range(c.text), adapt::http_kind::answer, out);
            else if (c.path == "/v3/kv/txn" && is_read_only(c.text))
                reads_.emplace(now + read_time_, std::move(c));
            else
                say(c, write(c, now), adapt::http_kind::answer, out);
        }
        tick(now, out);
        return {};
    }
    void stream_changed(const std::string& peer, stream_state state, steady_time /*now*/,
                        output& /*out*/) {
        if (state != stream_state::ready) cancel([&](const call& c) { return c.from == peer; });
    }
    void tick(steady_time now, output& out) {
        keys_.tick(now, answers_);
        log_changes();
        if (now >= lag_until_) lagging_at_.reset();
        while (!reads_.empty() && reads_.begin()->first <= now) {
            const call c = reads_.extract(reads_.begin()).mapped();
            say(c, read_transaction(c.text), adapt::http_kind::answer, out);
        }
        for (watch& w : watches_) serve(w, now, out);
        std::erase_if(watches_, [](const watch& w) { return w.is_cancelled; });
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const {
        steady_time next = keys_.next_deadline().value_or(steady_time::max());
        if (lagging_at_) next = std::min(next, lag_until_);
        if (!reads_.empty()) next = std::min(next, reads_.begin()->first);
        for (const watch& w : watches_)
            next = std::min({next, w.progress_at, w.synced_at.value_or(next)});
        return next == steady_time::max() ? std::nullopt : std::optional(next);
    }

private:
    using json = nlohmann::json;
    using request = coordination::request;
    using reply = coordination::reply;

    struct call {
        std::string from;
        std::uint64_t number = 0;
        std::string path;
        json text;
    };
    struct watch {
        call asked;
        std::uint64_t start = 0;
        std::uint64_t next = 0;  // the first revision that was not sent
        steady_time progress_at;
        std::optional<steady_time> synced_at;  // for a watch that starts in the past
        bool has_sent_changes = false;         // since the last progress notification was due
        bool is_cancelled = false;
    };

    static constexpr std::chrono::milliseconds sync_period{100};
    static constexpr std::chrono::minutes progress_period{10};

    static std::uint64_t number(const json& in, const char* name) {
        return std::stoull(in.value(name, "0"));
    }
    static std::string bytes(const json& in, const char* name) {
        return adapt::from_base64(in.value(name, "")).value();
    }
    static json list(const json& in, const char* name) { return in.value(name, json::array()); }
    static key_values within(const json& in, key_values keys) {
        const std::string from = bytes(in, "key");
        const std::string end = in.contains("range_end") ? bytes(in, "range_end") : from + '\0';
        std::erase_if(keys, [&](const auto& k) { return k.key < from || k.key >= end; });
        return keys;
    }
    static json header(std::uint64_t revision) {
        return {{"header", {{"revision", std::to_string(revision)}}}};
    }
    static json key(const coordination::key_value& k) {
        json j{{"key", adapt::to_base64(k.key)}, {"mod_revision", std::to_string(k.modified)}};
        if (!k.exists()) return j;
        j["value"] = adapt::to_base64(k.value);
        j["create_revision"] = std::to_string(k.created);
        j["lease"] = std::to_string(k.lease);
        return j;
    }
    static void say(const call& c, const json& text, adapt::http_kind what, output& out) {
        out.messages.push_back({.to = c.from,
                                .message = {.what = what, .number = c.number, .text = text.dump()},
                                .via = channel::stream});
    }

    template <class Matches>
    void cancel(const Matches& matches) {
        std::erase_if(watches_, [&](const watch& w) { return matches(w.asked); });
        std::erase_if(reads_, [&](const auto& entry) {
            const call& c = entry.second;
            if (!matches(c)) return false;
            if (version_.crashes_on_cancel() && fetches_key(c.text)) has_crashed_ = true;
            return true;
        });
    }

    // Writes:
    static request request_of(const call& c) {
        const json& t = c.text;
        if (c.path == "/v3/lease/grant")
            return {.what = request::grant,
                    .lease = number(t, "ID"),
                    .ttl = std::chrono::seconds(number(t, "TTL"))};
        if (c.path == "/v3/lease/keepalive")
            return {.what = request::renew, .lease = number(t, "ID")};
        if (c.path == "/v3/lease/revoke")
            return {.what = request::revoke, .lease = number(t, "ID")};
        request q{.what = request::commit};
        for (const json& w : t.at("compare"))
            q.changes.when.push_back({bytes(w, "key"), number(w, "mod_revision")});
        for (const json& w : t.at("success")) {
            if (w.contains("request_put")) {
                const json& put = w.at("request_put");
                q.changes.then.push_back(coordination::put(bytes(put, "key"), bytes(put, "value"),
                                                           number(put, "lease")));
            } else if (w.contains("request_delete_range")) {
                q.changes.then.push_back(
                    coordination::erase(bytes(w.at("request_delete_range"), "key")));
            }
        }
        return q;
    }
    json write(const call& c, steady_time now) {
        const request q = request_of(c);
        if (q.what == request::grant && keys_.keys().leases().contains(q.lease))
            return {{"error", "etcdserver: lease already exists"}};
        keys_.ask(q, now, answers_);
        const reply r = std::exchange(answers_.events, {}).at(0).event.answer;
        json j = header(r.revision);
        if (q.what == request::grant || q.what == request::renew) {
            j["ID"] = std::to_string(q.lease);
            if (r.error == coordination::store_errc::none)
                j["TTL"] = std::to_string(r.ttl / std::chrono::seconds(1));
            return q.what == request::grant ? j : json{{"result", j}};
        }
        if (r.error == coordination::store_errc::no_lease)
            return {{"error", "etcdserver: requested lease not found"}};
        if (r.error == coordination::store_errc::none) j["succeeded"] = true;
        for (const auto& k : r.keys) {
            json kvs = json::array();
            if (k.exists()) kvs.push_back(key(k));
            j["responses"].push_back({{"response_range", {{"kvs", kvs}}}});
        }
        return j;
    }
    void log_changes() {
        while (logged_ < revision()) {
            const reply r = keys_.keys().read(
                {.what = request::poll, .revision = logged_, .keys = coordination::all_below("")});
            changes_.insert(changes_.end(), r.keys.begin(), r.keys.end());
            logged_ = r.revision;
        }
    }

    // Reads:
    /// Other transactions go through the Raft log, where nobody can cancel them (etcdserver/v3_server.go).
    static bool is_read_only(const json& t) {
        const auto is_range = [](const json& j) { return j.contains("request_range"); };
        return std::ranges::all_of(list(t, "success"), is_range) &&
               std::ranges::all_of(list(t, "failure"), is_range);
    }
    [[nodiscard]] key_values keys_in(const json& range) const {
        if (range.contains("revision")) return within(range, keys_at(number(range, "revision")));
        return within(
            range,
            keys_.keys().read({.what = request::list, .keys = coordination::all_below("")}).keys);
    }
    /// A comparison must hold for each key of its range. In an empty range it is made with zero.
    [[nodiscard]] bool holds(const json& comparison) const {
        key_values keys = keys_in(comparison);
        if (keys.empty()) keys.emplace_back();
        return std::ranges::all_of(keys, [&comparison](const auto& k) {
            const bool is_lease = comparison.at("target") == "LEASE";
            const std::uint64_t is = is_lease ? k.lease : k.modified;
            const std::uint64_t given = number(comparison, is_lease ? "lease" : "mod_revision");
            return comparison.at("result") == "LESS" ? is < given : is == given;
        });
    }
    [[nodiscard]] bool succeeds(const json& t) const {
        return std::ranges::all_of(list(t, "compare"), [this](const json& j) { return holds(j); });
    }
    [[nodiscard]] json branch_of(const json& t) const {
        return list(t, succeeds(t) ? "success" : "failure");
    }
    [[nodiscard]] bool fetches_key(const json& t) const {
        return std::ranges::any_of(branch_of(t), [this](const json& j) {
            const json& range = j.at("request_range");
            return !range.value("count_only", false) && !keys_in(range).empty();
        });
    }
    [[nodiscard]] json read_transaction(const json& t) const {
        json j = header(revision());
        j["succeeded"] = succeeds(t);
        for (const json& step : branch_of(t)) {
            json found = read_range(step.at("request_range"));
            if (found.contains("error")) return found;
            j["responses"].push_back({{"response_range", std::move(found)}});
        }
        return j;
    }
    /// Only places in queues are sorted. A range is one page.
    [[nodiscard]] json read_range(const json& range) const {
        if (range.contains("revision") && number(range, "revision") < compacted_)
            return {{"error", "etcdserver: mvcc: required revision has been compacted"}};
        key_values keys = keys_in(range);
        json j = header(revision());
        j["count"] = std::to_string(keys.size());
        if (range.value("count_only", false)) return j;
        if (range.contains("max_create_revision")) {
            std::erase_if(keys, [most = number(range, "max_create_revision")](const auto& k) {
                return k.created > most;
            });
            std::ranges::sort(keys, std::ranges::greater(), &coordination::key_value::created);
            if (!keys.empty()) keys.resize(1);
        }
        for (const auto& k : keys)
            if (k.modified >= number(range, "min_mod_revision")) j["kvs"].push_back(key(k));
        return j;
    }

    // Watches:
    [[nodiscard]] std::uint64_t watched_revision() const {
        return lagging_at_.value_or(revision());
    }
    void say_line(const watch& w, json result, output& out) const {
        result.update(header(watched_revision()));
        result["watch_id"] = w.asked.text.at("create_request").at("watch_id");
        say(w.asked, {{"result", std::move(result)}}, adapt::http_kind::line, out);
    }
    /// The start 0 stands for the next revision.
    void create_watch(call c, steady_time now, output& out) {
        const std::uint64_t start = number(c.text.at("create_request"), "start_revision");
        watch w{.asked = std::move(c),
                .start = start,
                .next = start == 0 ? watched_revision() + 1 : start,
                .progress_at = now + progress_period,
                .synced_at = std::nullopt};
        if (w.next <= watched_revision()) w.synced_at = now + sync_period;
        say_line(w, {{"created", true}}, out);
        watches_.push_back(std::move(w));
        ++created_watches_;
    }
    void serve(watch& w, steady_time now, output& out) {
        if (w.synced_at && now < *w.synced_at) return;
        w.synced_at.reset();
        if (w.next < compacted_) {
            w.is_cancelled = true;
            return say_line(
                w, {{"canceled", true}, {"compact_revision", std::to_string(compacted_)}}, out);
        }
        if (w.next <= watched_revision()) send_changes(w, out);
        if (now < w.progress_at) return;
        w.progress_at = now + progress_period;
        const bool is_skipped = version_.skips_future_progress() && watched_revision() < w.start;
        if (!std::exchange(w.has_sent_changes, false) && !is_skipped)
            say_line(w, json::object(), out);
    }
    void send_changes(watch& w, output& out) {
        const auto first =
            std::ranges::lower_bound(changes_, w.next, {}, &coordination::key_value::modified);
        json events = json::array();
        for (const auto& k : within(w.asked.text.at("create_request"), {first, changes_.end()})) {
            const bool is_dropped =
                version_.compacts_last_removal() && !k.exists() && k.modified == compacted_;
            if (k.modified <= watched_revision() && !is_dropped)
                events.push_back({{"type", k.exists() ? "PUT" : "DELETE"}, {"kv", key(k)}});
        }
        w.next = watched_revision() + 1;
        if (events.empty()) return;
        w.has_sent_changes = true;
        say_line(w, {{"events", std::move(events)}}, out);
    }

    etcd_version version_;
    coordination::server keys_;
    coordination::server::output answers_;
    key_values changes_;
    std::uint64_t logged_ = 0;  // `changes_` is whole up to this revision.
    std::uint64_t compacted_ = 0;
    std::optional<std::uint64_t> lagging_at_;
    steady_time lag_until_;
    std::chrono::nanoseconds read_time_{};
    std::multimap<steady_time, call> reads_;  // transactions, by the time of their response
    std::vector<watch> watches_;
    std::size_t created_watches_ = 0;
    bool has_crashed_ = false;
};

/// A client of coordination/ with its way to etcd.
class simulated_etcd_client {
public:
    using address = std::string;
    using message = adapt::http_message;
    using event = coordination::client_event;
    using error = adapt::etcd_protocol_errc;
    using output = protocol_output<address, message, event>;

    explicit simulated_etcd_client(coordination::client client) : client_(std::move(client)) {}

    [[nodiscard]] coordination::client_status status() const { return client_.status(); }
    /// Calls `f(client, now, out)`.
    template <class F>
    void call(F&& f, steady_time now, output& out) {
        f(client_, now, client_out_);
        pass_on(now, out);
    }

    void start(steady_time /*now*/, output& /*out*/) {}
    std::expected<void, error> receive(const std::string& from, const message& m, steady_time now,
                                       output& out) {
        const auto taken = etcd_.receive(from, m, now, etcd_out_);
        if (m.what != adapt::http_kind::line) servers_.erase(m.number);
        pass_on(now, out);
        return taken;
    }
    void tick(steady_time now, output& out) {
        client_.tick(now, client_out_);
        etcd_.tick(now, etcd_out_);
        pass_on(now, out);
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const {
        const auto a = client_.next_deadline();
        const auto b = etcd_.next_deadline();
        return a && b ? std::min(a, b) : a ? a : b;
    }
    /// The connections to a server are lost.
    void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out) {
        if (state == stream_state::ready) return;
        std::vector<std::uint64_t> lost;
        for (const auto& [number, server] : servers_)
            if (server == peer) lost.push_back(number);
        for (const std::uint64_t number : lost) {
            servers_.erase(number);
            (void)etcd_.receive(peer, {.what = adapt::http_kind::lost, .number = number}, now,
                                etcd_out_);
        }
        pass_on(now, out);
    }

private:
    void pass_on(steady_time now, output& out) {
        while (!client_out_.messages.empty() || !etcd_out_.events.empty()) {
            for (auto& m : std::exchange(client_out_.messages, {}))
                etcd_.ask(m.to, std::move(m.message), now, etcd_out_);
            for (const auto& e : std::exchange(etcd_out_.events, {}))
                (void)client_.receive({}, e.event, now, client_out_);
        }
        for (auto& m : etcd_out_.messages) {
            if (m.message.what == adapt::http_kind::close)
                servers_.erase(m.message.number);
            else
                servers_[m.message.number] = m.to;
            out.messages.push_back(std::move(m));
        }
        for (auto& e : client_out_.events) out.events.push_back(std::move(e));
        etcd_out_.clear();
        client_out_.clear();
    }

    coordination::client client_;
    coordination::client::output client_out_;
    adapt::etcd_protocol etcd_;
    adapt::etcd_protocol::output etcd_out_;
    std::map<std::uint64_t, std::string> servers_;  // of requests that are under way
};

}  // namespace coterie::test
