// SPDX-License-Identifier: BSL-1.0
#pragma once

// Nodes whose sessions talk over a network that loses, repeats and reorders packets, and on which somebody records
// everything and plays it to anyone. For any seal: the tests of sessions run with and without keys.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/association.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"

namespace coterie::test {

using bytes = std::vector<std::byte>;

static bytes owned_bytes(std::string_view text) {
    const auto view = std::as_bytes(std::span(text));
    return {view.begin(), view.end()};
}

template <class Seal>
using seeded_session = adapt::session<Seal, seeded_entropy>;

/// Gives a session a packet cut at every byte, then with each bit changed, all of which it must refuse; then the packet
/// itself. Returns the reply.
template <class Session>
bytes receive_after_faults(Session& to, const bytes& packet) {
    bytes reply;
    for (std::size_t size = 0; size < packet.size(); ++size) {
        INFO(size);
        REQUIRE_FALSE(to.receive(std::span(packet).first(size), reply).has_value());
    }
    bytes changed = packet;
    for (std::size_t bit = 0; bit < 8 * packet.size(); ++bit) {
        INFO(bit);
        const auto mask = static_cast<std::byte>(1U << bit % 8);
        changed[bit / 8] ^= mask;
        REQUIRE_FALSE(to.receive(changed, reply).has_value());
        changed[bit / 8] ^= mask;
    }
    REQUIRE(to.receive(packet, reply).has_value());
    return reply;
}

inline constexpr std::array<std::size_t, 2> two_nodes{0, 1};

/// Two nodes, "a" and "b", each of which may be restarted.
template <class Seal>
class session_world {
public:
    session_world(std::uint64_t seed, channel via, Seal seal)
        : random_(seed, "world"), via_(via), seal_(std::move(seal)), ends_{start(0), start(1)} {}

    struct weather {
        double loss = 0;
        double repetition = 0;
        bool reorders = false;
    };

    /// A process starts, in place of the one before.
    void restart(std::size_t node) { ends_[node] = start(node); }

    [[nodiscard]] bool is_established() const {
        return std::ranges::all_of(ends_, [](const end& e) { return e.link.is_established(); });
    }

    void begin(std::size_t node) {
        bytes packet;
        REQUIRE(ends_[node].link.begin(packet).has_value());
        if (!packet.empty()) send(node, std::move(packet));
    }

    /// Sends a payload of its own, if the node has a session.
    void seal(std::size_t node) {
        const sealed_payload sent{.from = node, .life = ends_[node].life, .at = ++time_};
        bytes packet;
        const auto text = std::as_bytes(std::span(&time_, 1));
        if (!ends_[node].link.seal(text, packet)) return;
        sealed_.push_back(sent);
        send(node, std::move(packet));
    }

    /// Delivers a packet that is under way, or loses it, or delivers it and keeps it.
    void deliver(const weather& w) {
        if (under_way_.empty()) return;
        const std::size_t i = w.reorders ? uniform_below(random_, under_way_.size()) : 0;
        const auto [to, packet] = under_way_[i];
        if (!bernoulli(random_, w.repetition)) {
            under_way_.erase(under_way_.begin() + static_cast<std::ptrdiff_t>(i));
        }
        if (!bernoulli(random_, w.loss)) receive(to, packet);
    }
    void deliver_all() {
        while (!under_way_.empty()) deliver({});
    }
    [[nodiscard]] std::size_t under_way() const { return under_way_.size(); }

    /// Plays any recorded packet to anyone; a payload also with the session and the number of another one, which no seal
    /// hides.
    void replay() {
        if (recorded_.empty()) return;
        bytes packet = recorded_[uniform_below(random_, recorded_.size())];
        const bytes& other = recorded_[uniform_below(random_, recorded_.size())];
        if (packet[0] == other[0] &&
            other[0] == static_cast<std::byte>(adapt::packet_type::payload)) {
            const auto size = uniform_below(random_, adapt::association::header_size + 1);
            std::copy_n(other.begin(), size, packet.begin());
        }
        receive(uniform_below(random_, 2), packet);
    }
    /// Plays everything that was recorded before a moment, to both.
    void replay_all(std::size_t until) {
        for (std::size_t i = 0; i < until; ++i) {
            for (const std::size_t to : two_nodes) receive(to, bytes(recorded_[i]));
        }
    }

    /// The number of payloads that a node has accepted since it was started.
    [[nodiscard]] std::size_t accepted(std::size_t node) const { return ends_[node].accepted; }
    [[nodiscard]] std::size_t sessions(std::size_t node) const { return ends_[node].sessions; }
    [[nodiscard]] std::size_t recorded() const { return recorded_.size(); }
    [[nodiscard]] seeded_session<Seal>& link(std::size_t node) { return ends_[node].link; }
    rng& random() { return random_; }

private:
    struct end {
        seeded_session<Seal> link;
        std::uint64_t life;  // when it was started
        std::uint64_t peers_life = 0;
        std::size_t accepted = 0;
        std::size_t sessions = 0;
    };
    struct sealed_payload {
        std::size_t from;
        std::uint64_t life;
        std::uint64_t at;
    };

    end start(std::size_t node) {
        adapt::session_options self{
            .cluster = "c", .name = names[node], .via = via_, .boot = ++time_};
        return {.link = seeded_session<Seal>(std::move(self), seal_, seeded_entropy(random_())),
                .life = time_};
    }

    void send(std::size_t from, bytes packet) {
        recorded_.push_back(packet);
        under_way_.emplace_back(1 - from, std::move(packet));
    }

    void receive(std::size_t to, const bytes& packet) {
        end& e = ends_[to];
        bytes reply;
        const auto got = e.link.receive(packet, reply);
        REQUIRE(reply.size() <= packet.size() + (packet.size() == 9 ? adapt::handshake_size : 0));
        if (!reply.empty()) send(to, std::move(reply));
        if (!got) return;
        switch (got->kind) {
            case adapt::packet_kind::handshake: break;
            case adapt::packet_kind::established:
                REQUIRE((e.peers_life == 0 || e.peers_life == e.link.peer_boot()));
                [[fallthrough]];
            case adapt::packet_kind::restarted:
                // Never back to an earlier life.
                REQUIRE(e.link.peer_boot() >= e.peers_life);
                REQUIRE(e.link.peer() == names[1 - to]);
                e.peers_life = e.link.peer_boot();
                ++e.sessions;
                break;
            case adapt::packet_kind::payload: accept(to, got->payload); break;
        }
    }

    void accept(std::size_t to, std::span<const std::byte> payload) {
        end& e = ends_[to];
        std::uint64_t at = 0;
        REQUIRE(payload.size() == sizeof(at));
        std::memcpy(&at, payload.data(), sizeof(at));
        const auto sent = std::ranges::find(sealed_, at, &sealed_payload::at);
        REQUIRE(sent != sealed_.end());  // it was sealed, and was not accepted before
        REQUIRE(sent->from == 1 - to);
        REQUIRE(sent->life == e.peers_life);
        REQUIRE(sent->at > e.life);  // nothing from before this node's start
        sealed_.erase(sent);
        ++e.accepted;
    }

    static constexpr std::array<const char*, 2> names{"a", "b"};

    rng random_;
    channel via_;
    Seal seal_;
    std::uint64_t time_ = 0;
    std::array<end, 2> ends_;
    std::deque<std::pair<std::size_t, bytes>> under_way_;
    std::vector<bytes> recorded_;
    std::vector<sealed_payload> sealed_;
};

/// Lets two nodes find each other on a bad network, and then talk on a good one.
template <class Seal>
void check_convergence(std::uint64_t seed, Seal seal) {
    session_world<Seal> world(seed, channel::datagram, std::move(seal));
    const typename session_world<Seal>::weather bad{
        .loss = 0.3, .repetition = 0.3, .reorders = true};
    const int both = static_cast<int>(seed % 3);  // a begins, b begins, both do
    for (int round = 0; round < 30; ++round) {
        for (const std::size_t node : two_nodes) {
            if (world.link(node).is_established()) {
                world.seal(node);
            } else if (both == 2 || both == static_cast<int>(node)) {
                world.begin(node);
            }
        }
        const auto deliveries = uniform_below(world.random(), 6);
        for (std::uint64_t i = 0; i < deliveries; ++i) world.deliver(bad);
    }
    // A payload that finds no session says so; after the next handshake all arrive.
    for (int round = 0; round < 4; ++round) {
        world.deliver_all();
        for (const std::size_t node : two_nodes) {
            if (!world.link(node).is_established()) world.begin(node);
            world.seal(node);
        }
    }
    world.deliver_all();
    REQUIRE(world.is_established());
    const auto before = world.accepted(0) + world.accepted(1);
    const auto sessions = world.sessions(0) + world.sessions(1);
    for (int i = 0; i < 10; ++i) {
        world.seal(0);
        world.seal(1);
    }
    world.deliver_all();
    REQUIRE(world.accepted(0) + world.accepted(1) == before + 20);
    REQUIRE(world.sessions(0) + world.sessions(1) == sessions);
}

/// Lets an adversary record everything and play it to anyone, while nodes start again and talk. The world checks that
/// no payload is accepted twice, after its receiver or its sender was started again, or by anybody else. Returns how
/// many were accepted.
template <class Seal>
std::size_t check_adversary(std::uint64_t seed, channel via, Seal seal) {
    session_world<Seal> world(seed, via, std::move(seal));
    std::size_t accepted = 0;
    for (int step = 0; step < 400; ++step) {
        const std::size_t node = uniform_below(world.random(), 2);
        const auto dice = uniform_below(world.random(), 100);
        if (dice < 2) {
            accepted += world.accepted(node);
            world.restart(node);
        } else if (dice < 10) {
            world.begin(node);
        } else if (dice < 30) {
            world.seal(node);
        } else if (dice < 50) {
            world.replay();
        } else {
            world.deliver({.loss = 0.05, .repetition = 0.1, .reorders = via == channel::datagram});
        }
    }
    return accepted + world.accepted(0) + world.accepted(1);
}

}  // namespace coterie::test
