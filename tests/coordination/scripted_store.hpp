// SPDX-License-Identifier: BSL-1.0
#pragma once

// One client and a store whose keys a test can replace, and whose responses it can script.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"

namespace coterie::test {

/// Responses come at once. Leases never expire.
class scripted_store {
public:
    using event = coordination::client_event;
    using request = coordination::request;
    using response = std::optional<coordination::reply>;

    explicit scripted_store(coordination::client_options options = {})
        : client(with_servers(std::move(options)), rng(1)) {}

    /// Calls a member of the client, and carries out all that follows. Returns: the number of the call.
    template <class Member, class... Arguments>
    std::uint64_t call(Member member, Arguments&&... arguments) {
        const std::uint64_t number =
            (client.*member)(std::forward<Arguments>(arguments)..., now, out_);
        settle();
        return number;
    }
    std::uint64_t commit(coordination::transaction t) {
        return call(&coordination::client::commit, std::move(t));
    }
    std::uint64_t lock(const std::string& name, coordination::lock_options options = {}) {
        return call(&coordination::client::lock, name, std::move(options));
    }
    void end(std::uint64_t number) {
        client.end(number, now, out_);
        settle();
    }
    void pause_watch(std::uint64_t watch) {
        client.pause_watch(watch, now, out_);
        settle();
    }
    void list_again(std::uint64_t watch) {
        client.list_again(watch, now, out_);
        settle();
    }
    /// Changes a key as another client does.
    void change(coordination::change c) {
        keys.apply({.what = request::commit, .changes = {.then = {std::move(c)}}});
        settle();
    }
    /// Breaks the connections, as a restart of the servers does.
    void restart_with(coordination::keyspace other) {
        keys = std::move(other);
        for (const auto& m : std::exchange(polls_, {}))
            respond(m.first, {.error = coordination::store_errc::no_answer});
    }
    void run_for(std::chrono::nanoseconds d) {
        for (const steady_time end = now + d; now < end;) {
            now += std::chrono::milliseconds(10);
            client.tick(now, out_);
            settle();
        }
    }
    /// Returns the last event of a call.
    [[nodiscard]] event last(std::uint64_t number) const {
        const std::vector<event> all = events(number);
        REQUIRE(!all.empty());
        return all.back();
    }
    [[nodiscard]] std::vector<event> events(std::uint64_t number) const {
        std::vector<event> all;
        for (const auto& e : out_.events)
            if (e.event.number == number) all.push_back(e.event);
        return all;
    }
    [[nodiscard]] std::size_t count(const std::string& prefix) const {
        return keys.read({.what = request::list, .keys = coordination::all_below(prefix)})
            .keys.size();
    }

    coordination::client client;
    coordination::keyspace keys;
    steady_time now{std::chrono::hours(1)};
    /// Returns a response in place of the store's, or nothing.
    std::function<response(const std::string& server, const request&)> script;

private:
    static coordination::client_options with_servers(coordination::client_options options) {
        options.servers = {"a", "b", "c"};
        return options;
    }
    void respond(const coordination::store_message& m, coordination::reply r) {
        const coordination::store_message answer{
            .number = m.number, .is_answer = true, .answer = std::move(r)};
        REQUIRE(client.receive({}, answer, now, out_).has_value());
    }
    void serve(const std::string& server, const coordination::store_message& m) {
        if (response r = script ? script(server, m.asked) : response())
            respond(m, *std::move(r));
        else if (m.asked.what == request::poll)
            polls_.emplace_back(m, now + std::chrono::seconds(20));
        else
            respond(m, m.asked.what >= request::list ? keys.read(m.asked) : keys.apply(m.asked));
    }
    void settle() {
        do {
            for (const auto& m : std::exchange(out_.messages, {})) serve(m.to, m.message);
            std::erase_if(polls_, [this](const auto& p) {
                const request& q = p.first.asked;
                if (now < p.second && !keys.has_news(q.keys, q.revision)) return false;
                respond(p.first, keys.read(q));
                return true;
            });
        } while (!out_.messages.empty());
    }

    coordination::client::output out_;
    std::vector<std::pair<coordination::store_message, steady_time>> polls_;
};

}  // namespace coterie::test
