// SPDX-License-Identifier: BSL-1.0

// States and deltas that are too large for one message, and the options of anti_entropy.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_set.hpp>

#include "core/bytes.hpp"
#include "core/child.hpp"
#include "crdt/replica_pair.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using lines = crdt::g_set<std::string>;
using pair = test::replica_pair<lines>;

constexpr std::size_t part_bytes = 100;
constexpr crdt::anti_entropy_options small_parts{.max_part_bytes = part_bytes};

/// A set whose encoding has a little more than `parts` times part_bytes.
lines of_parts(std::size_t parts) {
    lines all;
    for (std::size_t i = 0; i < parts; ++i)
        all.add(std::to_string(i) + std::string(part_bytes, '-'));
    return all;
}

void add(pair& net, std::size_t node, const std::string& line) {
    REQUIRE(net.nodes.at(node).update(net.now, [&](lines& s) { s.add(line); }).has_value());
}

}  // namespace

TEST_CASE("a large state, and a single large element, arrive in parts, each sent once") {
    pair net(of_parts(50), small_parts);
    net.run(200);
    CHECK(net.has_converged());
    add(net, 1, std::string(30 * part_bytes, 'x'));
    net.run(200);
    CHECK(net.has_converged());
    CHECK(net.nodes[0].state().size() == 51);
    CHECK(net.largest < part_bytes + 20);
    CHECK(net.nodes[0].status().parts_sent == (encode(of_parts(50)).size() - 1) / part_bytes + 1);
    CHECK(net.nodes[1].status().parts_sent == 31);
}

TEST_CASE("parts are lost, repeated and reordered, nodes restart, and all agree in the end") {
    std::mt19937_64 random(test::seed());
    for (int run = 0; run < 40; ++run) {
        crdt::anti_entropy_options options = small_parts;
        options.max_deltas = 1 + random() % 8;
        pair net(of_parts(random() % 30), options);
        std::vector<pair::packet> late;
        net.disturb = [&](std::vector<pair::packet>& packets) {
            if (!packets.empty() && random() % 4 == 0) late.push_back(packets.front());
            std::erase_if(packets, [&](const pair::packet&) { return random() % 5 == 0; });
            if (!late.empty() && random() % 8 == 0) packets.push_back(late[random() % late.size()]);
            std::ranges::shuffle(packets, random);
        };
        for (std::size_t step = 0; step < 30; ++step) {
            const std::size_t node = random() % 2;
            add(net, node, std::to_string(step) + std::string(random() % (3 * part_bytes), '+'));
            if (random() % 12 == 0) net.restart(1);
            net.run(static_cast<int>(random() % 8));
        }
        net.disturb = [](std::vector<pair::packet>&) {};
        net.run(600);
        REQUIRE(net.has_converged());
    }
}

TEST_CASE("updates during a transfer do not make the state go again") {
    crdt::anti_entropy_options options = small_parts;
    options.max_deltas = 16;
    pair net(of_parts(50), options);
    net.run(20);
    REQUIRE(net.nodes[0].status().parts_sent > 0);
    const std::uint64_t states = net.nodes[0].status().states_sent;
    for (int i = 0; i < 400; ++i) {
        add(net, 0, std::to_string(i));
        net.run(1);
        REQUIRE(net.nodes[0].status().buffered <= options.max_deltas);
    }
    net.run();
    CHECK(net.has_converged());
    CHECK(net.nodes[0].status().states_sent == states);
}

TEST_CASE("a peer of an earlier release, which reads no parts, gets a state below 16 parts whole") {
    pair net(of_parts(12), small_parts);
    net.disturb = [](std::vector<pair::packet>& packets) {
        std::erase_if(packets, [](const pair::packet& p) {
            return decode<pair::message>(p.bytes).value().part.has_value();
        });
    };
    net.run();
    CHECK(net.has_converged());
}

TEST_CASE("a state above max_state_bytes is refused, and is not sent again and again") {
    crdt::anti_entropy_options options = small_parts;
    options.max_state_bytes = 40 * part_bytes;
    pair net(of_parts(50), options);
    net.run(400);
    CHECK(net.nodes[1].state().empty());
    CHECK(net.nodes[1].status().refused_parts > 0);
    CHECK(net.nodes[0].status().peers_behind == 1);
    CHECK(net.nodes[0].status().parts_sent == 1);

    net.options.max_state_bytes *= 2;
    net.restart(1);
    net.run(200);
    CHECK(net.has_converged());
}

TEST_CASE("parts that are no value of the type are refused") {
    pair net;
    const pair::message m{1, 2, std::nullopt,
                          0, 0, crdt::anti_entropy_part{false, 1, 1, 0, {std::byte{9}}}};
    CHECK(net.nodes[0].receive(1, m, net.now, net.out).error() ==
          crdt::anti_entropy_errc::undecodable_parts);
    CHECK(test::to_hex(encode(m)) == "0100000202010100010932f445ad");
}

TEST_CASE("each option of anti-entropy works alone through an outage, or is refused by name") {
    using options = crdt::anti_entropy_options;
    for (const options& o :
         {options{}, options{.interval = std::chrono::nanoseconds(1)}, options{.max_deltas = 1},
          options{.max_part_bytes = 1}, options{.max_state_bytes = 1}}) {
        CHECK(o.find_bad() == nullptr);
        pair net(lines(), o);
        net.disturb = [](std::vector<pair::packet>& packets) { packets.clear(); };
        for (const char* line : {"a", "b", "c"}) {
            add(net, 0, line);
            net.run(10);
        }
        net.disturb = [](std::vector<pair::packet>&) {};
        net.run();
        CHECK(net.has_converged());
    }
    const std::vector<std::pair<options, std::string>> bad{
        {{.interval = {}}, "interval:"},
        {{.max_deltas = 0}, "max_deltas:"},
        {{.max_part_bytes = 0}, "max_part_bytes:"},
        {{.max_state_bytes = 0}, "max_state_bytes:"}};
    for (const auto& [o, name] : bad)
        CHECK(test::broken_precondition([&o] { (void)pair(lines(), o); }).starts_with(name));
}
