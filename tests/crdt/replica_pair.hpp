// SPDX-License-Identifier: BSL-1.0
#pragma once

// Two anti_entropy replicas whose messages travel as bytes, over a network that a test may disturb.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>

#include "support/catch.hpp"

namespace coterie::test {

template <class State>
struct replica_pair {
    using replica = crdt::anti_entropy<State, std::size_t>;
    using message = replica::message;
    struct packet {
        std::size_t to;
        std::vector<std::byte> bytes;
    };

    explicit replica_pair(State first = State(), const crdt::anti_entropy_options& chosen = {})
        : options(chosen),
          nodes{replica(1, {1}, std::move(first), chosen), replica(1, {0}, State(), chosen)} {}

    /// Starts a node again with a stored state.
    void restart(std::size_t i, State stored = State()) {
        nodes.at(i) = replica(++last_session, {1 - i}, std::move(stored), options);
    }

    /// In each round both nodes tick, and then the packets that are in flight arrive.
    void run(int rounds = 40) {
        for (; rounds > 0; --rounds, now += std::chrono::milliseconds(25)) {
            for (const std::size_t i : {0U, 1U}) {
                nodes.at(i).tick(now, out);
                send(i);
            }
            std::vector<packet> arriving = std::exchange(in_flight, {});
            disturb(arriving);
            for (const packet& p : arriving) {
                const auto m = decode<message>(p.bytes);
                REQUIRE(m.has_value());
                (void)nodes.at(p.to).receive(1 - p.to, *m, now, out);
                send(p.to);
            }
        }
    }

    [[nodiscard]] bool has_converged() const {
        return nodes[0].state() == nodes[1].state() && !nodes[0].next_deadline().has_value() &&
               !nodes[1].next_deadline().has_value();
    }

    void send(std::size_t from) {
        for (const auto& m : out.messages) {
            in_flight.push_back({1 - from, encode(m.message)});
            largest = std::max(largest, in_flight.back().bytes.size());
            bytes_sent += in_flight.back().bytes.size();
        }
        out.clear();
    }

    crdt::anti_entropy_options options;
    std::array<replica, 2> nodes;
    std::function<void(std::vector<packet>&)> disturb = [](std::vector<packet>&) {};
    std::vector<packet> in_flight;
    replica::output out;
    steady_time now;
    std::uint64_t last_session = 1;
    std::size_t largest = 0;
    std::size_t bytes_sent = 0;
};

}  // namespace coterie::test
