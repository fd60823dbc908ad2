// SPDX-License-Identifier: BSL-1.0
#pragma once

// What every host does when users' code throws. support/call_suite.hpp has the effect on calls.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/host_cluster.hpp"
#include "support/host_protocols.hpp"

namespace coterie::test {

/// A message whose decoder throws for 0.
struct touchy_number {
    std::uint64_t value = 0;
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::touchy_number> {
    static void encode(writer& w, const test::touchy_number& n) { w.varint(n.value); }
    static coterie::expected<test::touchy_number, decode_error> decode(reader& r) {
        const std::uint64_t value = r.varint();
        if (value == 0) throw std::runtime_error("decoder");
        return r.result(test::touchy_number{value});
    }
};

namespace coterie::test {

/// Stores each number that it gets, and then reports it.
struct number_log : quiet_protocol {
    using message = touchy_number;
    using event = std::uint64_t;
    using record = std::uint64_t;
    using snapshot = std::uint64_t;
    using output = protocol_output<address, message, event, record, snapshot>;

    static constexpr std::uint64_t fatal = 13;

    persist_token last = 0;
    bool fails_to_replay = false;

    static void restore(persist_token /*token*/, const snapshot& /*saved*/) {}
    void replay(persist_token token, const record& /*saved*/) {
        if (fails_to_replay) throw std::runtime_error("replay");
        last = token;
    }
    coterie::expected<void, error> receive(const address& /*from*/, const message& m,
                                           steady_time /*now*/, output& out) {
        out.records.push_back({.token = ++last, .record = m.value});
        out.events.push_back({.event = m.value, .after = last});
        if (m.value == fatal) throw std::runtime_error("receive");
        return {};
    }
};

/// The nodes a and b. Node b notes the numbers that it has stored.
class number_pair {
public:
    explicit number_pair(host_cluster& nodes) : nodes_(&nodes) {
        for (const char* name : {"a", "b"}) nodes.start(name, [](host&) {});
        sender = nodes.at("a").add("numbers", number_log()).value();
        receiver = nodes.at("b").add("numbers", number_log()).value();
        receiver->on_event([this](std::uint64_t n) { stored.push_back(n); });
    }

    void send(const std::vector<std::uint64_t>& numbers, channel via) const {
        sender->call([&](number_log&, steady_time, number_log::output& out) {
            for (const std::uint64_t n : numbers)
                out.messages.push_back({.to = "b", .message = {n}, .via = via});
        });
    }

    /// Runs the nodes until b has stored and the event loop has thrown that many.
    void run_until(std::size_t numbers, std::size_t exceptions) {
        const auto is_done = [&] {
            return stored.size() >= numbers && caught.size() >= exceptions;
        };
        bool is_in_time = true;
        while (!is_done() && is_in_time) {
            try {
                is_in_time = nodes_->run_until(is_done);
            } catch (const std::runtime_error& e) {
                caught.emplace_back(e.what());
            }
        }
        REQUIRE(is_in_time);
    }

    hosted<number_log>* sender = nullptr;
    hosted<number_log>* receiver = nullptr;
    std::vector<std::uint64_t> stored;
    std::vector<std::string> caught;

private:
    host_cluster* nodes_;
};

/// No event and no timer is lost or repeated, and each exception comes out once.
inline void check_throwing_handlers(host_cluster& nodes) {
    number_pair pair(nodes);
    host& b = nodes.at("b");
    b.on_peer([](const std::string&) { throw std::runtime_error("peer"); });
    pair.receiver->on_event([&](std::uint64_t n) {
        pair.stored.push_back(n);
        if (n % 2 == 1) throw std::runtime_error("event");
    });
    const steady_time due = b.now() + std::chrono::milliseconds(1);
    for (int i = 0; i < 2; ++i) b.at(due, [] { throw std::runtime_error("timer"); });
    pair.send({1, 2, 3, 4}, channel::stream);
    pair.run_until(4, 5);
    pair.send({5}, channel::datagram);
    pair.run_until(5, 6);
    pair.send({6}, channel::datagram);
    pair.run_until(6, 6);
    CHECK(pair.stored == std::vector<std::uint64_t>{1, 2, 3, 4, 5, 6});
    std::ranges::sort(pair.caught);
    CHECK(pair.caught ==
          std::vector<std::string>{"event", "event", "event", "peer", "timer", "timer"});
    CHECK(b.status().exceptions == 6);
    CHECK(!b.is_stopped());
}

inline void check_throwing_decoder(host_cluster& nodes) {
    number_pair pair(nodes);
    pair.send({1, 0, 2}, channel::stream);
    pair.run_until(2, 1);
    CHECK(pair.stored == std::vector<std::uint64_t>{1, 2});
    CHECK(pair.caught == std::vector<std::string>{"decoder"});
    CHECK(nodes.at("b").status().undecodable == 1);
}

/// The node takes no further message, and the output of the call that threw reaches neither the disk nor the handler.
inline void check_throwing_protocol(host_cluster& nodes, channel via) {
    number_pair pair(nodes);
    pair.send({1}, channel::stream);
    pair.run_until(1, 0);
    pair.send({number_log::fatal, number_log::fatal}, via);
    pair.run_until(1, 1);
    CHECK(nodes.at("b").failure() == "an exception has left the state of numbers unknown: receive");
    CHECK(nodes.at("b").is_stopped());
    CHECK(pair.receiver->protocol().last == 2);
    CHECK(pair.stored == std::vector<std::uint64_t>{1});
    nodes.restart("b");
    CHECK(nodes.at("b").add("numbers", number_log()).value()->protocol().last == 1);
}

/// What the function has asked for before it threw is carried out.
inline void check_throwing_call(host_cluster& nodes) {
    number_pair pair(nodes);
    const auto send_and_throw = [](number_log&, steady_time, number_log::output& out) {
        out.messages.push_back({.to = "b", .message = {7}, .via = channel::stream});
        throw std::runtime_error("call");
    };
    CHECK_THROWS_AS(pair.sender->call(send_and_throw), std::runtime_error);
    pair.run_until(1, 0);
    CHECK(pair.caught.empty());
    CHECK(!nodes.at("a").is_stopped());
}

/// The failed attempt does not keep the log open.
inline void check_throwing_recovery(host_cluster& nodes) {
    number_pair pair(nodes);
    pair.send({1}, channel::stream);
    pair.run_until(1, 0);
    nodes.restart("b");
    number_log failing;
    failing.fails_to_replay = true;
    CHECK_THROWS_AS(nodes.at("b").add("numbers", failing).has_value(), std::runtime_error);
    CHECK(nodes.at("b").add("numbers", number_log()).value()->protocol().last == 1);
}

}  // namespace coterie::test
