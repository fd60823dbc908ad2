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

/// One server of etcd.
class simulated_etcd {
public:
    using address = std::string;
    using message = adapt::http_message;
    using event = coordination::server_event;
    using error = coordination::server_errc;
    using output = protocol_output<address, message, event>;

    [[nodiscard]] coordination::server_status status() const { return keys_.status(); }
    void start(steady_time now, output& out) {
        keys_.start(now, answers_);
        answer(now, out);
    }
    std::expected<void, error> receive(const std::string& from, const message& m, steady_time now,
                                       output& out) {
        if (m.what == adapt::http_kind::close) {
            std::erase_if(asked_, [&](const auto& a) {
                return a.second.from == from && a.second.number == m.number;
            });
            return {};
        }
        std::istringstream lines(m.text);  // a stream has one for each watch
        for (std::string line; std::getline(lines, line);) {
            call c{.from = from, .number = m.number, .path = m.path, .text = json::parse(line)};
            if (m.what == adapt::http_kind::stream)
                say(c, {{"result", {{"created", true}}}}, adapt::http_kind::line, out);
            begin(std::move(c), now);
        }
        answer(now, out);
        return {};
    }
    void tick(steady_time now, output& out) {
        keys_.tick(now, answers_);
        answer(now, out);
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const { return keys_.next_deadline(); }

private:
    using json = nlohmann::json;
    using request = coordination::request;
    using reply = coordination::reply;

    struct call {
        std::string from;
        std::uint64_t number = 0;
        std::string path;
        json text;
        request asked{};
    };

    static std::uint64_t number(const json& in, const char* name) {
        return std::stoull(in.value(name, "0"));
    }
    static std::string bytes(const json& in, const char* name) {
        return adapt::from_base64(in.value(name, "")).value();
    }
    /// Returns a prefix that covers the range. `within` drops the other keys.
    static coordination::key_range range(const json& in) {
        const std::string key = bytes(in, "key");
        if (!in.contains("range_end")) return {.key = key};
        const std::string end = bytes(in, "range_end");
        return coordination::all_below({key.begin(), std::ranges::mismatch(key, end).in1});
    }
    static std::vector<coordination::key_value> within(const json& in,
                                                       std::vector<coordination::key_value> keys) {
        const std::string from = bytes(in, "key");
        const std::string end = in.contains("range_end") ? bytes(in, "range_end") : from + '\0';
        std::erase_if(keys, [&](const auto& k) { return k.key < from || k.key >= end; });
        return keys;
    }
    /// Whether it is the transaction that only reads a queue.
    static bool is_look(const json& t) {
        return t.contains("compare") && !t["compare"].empty() && t["compare"][0].contains("lease");
    }
    /// Whether it is the audit of quiet watches. The simulation reports broken streams, so an audit finds nothing.
    static bool is_audit(const json& t) { return t.contains("success") && !t.contains("compare"); }
    static request question(const call& c) {
        const json& t = c.text;
        if (c.path == "/v3/lease/grant")
            return {.what = request::grant,
                    .lease = number(t, "ID"),
                    .ttl = std::chrono::seconds(number(t, "TTL"))};
        if (c.path == "/v3/lease/keepalive")
            return {.what = request::renew, .lease = number(t, "ID")};
        if (c.path == "/v3/lease/revoke")
            return {.what = request::revoke, .lease = number(t, "ID")};
        if (c.path == "/v3/watch") {
            const json& create = t.at("create_request");
            return {.what = request::poll,
                    .revision = number(create, "start_revision") - 1,
                    .keys = range(create)};
        }
        if (c.path == "/v3/kv/range") return {.what = request::list, .keys = range(t)};
        if (is_look(t)) return {.what = request::list, .keys = range(t["compare"][0])};
        if (is_audit(t)) return {.what = request::list, .keys = coordination::all_below("")};
        request q{.what = request::commit};
        for (const json& w : t.at("compare"))
            q.changes.when.push_back({bytes(w, "key"), number(w, "mod_revision")});
        for (const json& w : t.at("success")) {
            const bool puts = w.contains("request_put");
            const json& change = w.at(puts ? "request_put" : "request_delete_range");
            q.changes.then.push_back(puts ? coordination::put(bytes(change, "key"),
                                                              bytes(change, "value"),
                                                              number(change, "lease"))
                                          : coordination::erase(bytes(change, "key")));
        }
        return q;
    }

    void begin(call c, steady_time now) {
        c.asked = question(c);
        if (c.asked.what == request::grant && keys_.keys().leases().contains(c.asked.lease)) {
            refusals_.emplace_back(std::move(c), "etcdserver: lease already exists");
            return;
        }
        const request q = c.asked;
        asked_.emplace(keys_.ask(q, now, answers_), std::move(c));
    }
    void answer(steady_time now, output& out) {
        for (auto& [c, why] : std::exchange(refusals_, {}))
            say(c, json{{"error", why}}, adapt::http_kind::answer, out);
        while (!answers_.events.empty()) {
            for (auto& e : std::exchange(answers_.events, {})) {
                const auto at = asked_.find(e.event.number);
                if (at == asked_.end()) continue;
                call c = std::move(at->second);
                asked_.erase(at);
                reply& r = e.event.answer;
                const bool is_watch = c.asked.what == request::poll;
                if (is_watch) r.keys = within(c.text["create_request"], std::move(r.keys));
                if (!is_watch || !r.keys.empty())
                    say(c, text_of(c, r),
                        is_watch ? adapt::http_kind::line : adapt::http_kind::answer, out);
                if (!is_watch) continue;
                c.asked.revision = r.revision;
                const request q = c.asked;
                asked_.emplace(keys_.ask(q, now, answers_), std::move(c));
            }
        }
    }
    static void say(const call& c, const json& text, adapt::http_kind what, output& out) {
        out.messages.push_back({.to = c.from,
                                .message = {.what = what, .number = c.number, .text = text.dump()},
                                .via = channel::stream});
    }

    static json key(const coordination::key_value& k) {
        json j{{"key", adapt::to_base64(k.key)}, {"mod_revision", std::to_string(k.modified)}};
        if (!k.exists()) return j;
        j["value"] = adapt::to_base64(k.value);
        j["create_revision"] = std::to_string(k.created);
        j["lease"] = std::to_string(k.lease);
        return j;
    }
    static json text_of(const call& c, const reply& r) {
        json j{{"header", {{"revision", std::to_string(r.revision)}}}};
        switch (c.asked.what) {
            case request::grant:
            case request::renew:
                j["ID"] = std::to_string(c.asked.lease);
                if (r.error == coordination::store_errc::none)
                    j["TTL"] = std::to_string(r.ttl / std::chrono::seconds(1));
                return c.asked.what == request::grant ? j : json{{"result", j}};
            case request::list:
                if (is_audit(c.text)) return j;
                if (!is_look(c.text)) {
                    j["kvs"] = found(c.text, r.keys);
                    return j;
                }
                j["succeeded"] = std::ranges::none_of(within(c.text["compare"][0], r.keys),
                                                      &coordination::key_value::lease);
                for (const json& read : c.text["success"])
                    j["responses"].push_back(
                        {{"response_range", {{"kvs", found(read["request_range"], r.keys)}}}});
                return j;
            case request::poll:
                j["watch_id"] = c.text["create_request"]["watch_id"];
                for (const auto& k : r.keys)
                    j["events"].push_back(
                        {{"type", k.exists() ? "PUT" : "DELETE"}, {"kv", key(k)}});
                return {{"result", j}};
            default: break;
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
    /// Only places in queues are sorted. A range is one page.
    static json found(const json& asked, std::vector<coordination::key_value> keys) {
        keys = within(asked, std::move(keys));
        if (asked.contains("max_create_revision")) {
            std::erase_if(keys, [most = number(asked, "max_create_revision")](const auto& k) {
                return k.created > most;
            });
            std::ranges::sort(keys, std::ranges::greater(), &coordination::key_value::created);
            if (!keys.empty()) keys.resize(1);
        }
        json all = json::array();
        if (!asked.value("count_only", false))
            for (const auto& k : keys) all.push_back(key(k));
        return all;
    }

    coordination::server keys_;
    coordination::server::output answers_;
    std::map<std::uint64_t, call> asked_;
    std::vector<std::pair<call, std::string>> refusals_;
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
