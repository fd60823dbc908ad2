// SPDX-License-Identifier: BSL-1.0

// What membership costs: a round of a node that knows many others, a datagram with news, and a cluster of 1,000 nodes that
// starts. The floor of the last two is to encode and to decode the same messages.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace {

using namespace coterie;
using namespace std::chrono_literals;
using membership::swim;
using membership::swim_kind;
using membership::swim_message;
using membership::swim_news;

std::string name_of(std::size_t i) { return "node-" + std::to_string(i); }

/// What is told of so many members.
swim_message news_of(swim_kind kind, std::size_t count) {
    std::vector<std::byte> profile, news;
    writer p(profile), w(news);
    membership::member_profile{.process = 7, .address = "10.20.30.40:7101"}.encode(p);
    for (std::size_t i = 0; i < count; ++i) {
        const std::string name = name_of(i);
        swim_news{.is = swim_news::kind::profile,
                  .name = name,
                  .incarnation = 1,
                  .profile_incarnation = 1,
                  .profile = profile}
            .encode(w);
    }
    return {kind, 7, 0, news};
}

/// A node of a calm cluster.
struct member {
    swim protocol{{.name = "me", .address = "10.20.30.41:7101", .boot = 1}};
    steady_time now{1h};
    swim::output out;
    std::vector<std::byte> packet;

    explicit member(std::size_t others) {
        protocol.start(now, out);
        (void)protocol.receive(name_of(0), news_of(swim_kind::state_answer, others), now, out);
        for (int i = 0; i < 100'000 && protocol.status().news > 0; ++i) round();
    }
    /// Does what is due, encodes what is sent, and answers each question.
    void round() {
        out.clear();
        now = *protocol.next_deadline();
        protocol.tick(now, out);
        const std::size_t sent = out.messages.size();
        for (std::size_t i = 0; i < sent; ++i) {
            const auto& m = out.messages[i];
            packet.clear();
            writer w(packet);
            codec<swim_message>::encode(w, m.message);
            if (m.message.kind() != swim_kind::ping) continue;
            const swim_message answer(swim_kind::ack, 7, m.message.sequence(), {});
            const std::string from = m.to;
            (void)protocol.receive(from, answer, now, out);
        }
    }
};

void measure_rounds(benchmark::State& state, std::size_t others) {
    member m(others);
    for (auto _ : state) m.round();
}

void count_memory(benchmark::UserCounters& counters) {
    constexpr std::size_t others = 10'000;
    const swim_message everyone = news_of(swim_kind::state_answer, others);
    member node(0);
    const double bytes = bench::heap_bytes_of([&] {
        swim::output out;
        return node.protocol.receive(name_of(0), everyone, node.now, out).has_value();
    });
    bench::require(node.protocol.members().size() == others + 1, "the node knows all members");
    counters["bytes a member"] = bytes / others;
}

/// A node that keeps some of the messages that it receives.
struct sampled : swim {
    using swim::swim;
    static inline std::vector<swim_message> samples;
    static inline std::uint64_t count = 0;
    static constexpr std::uint64_t each = 4;

    std::expected<void, error> receive(const std::string& from, const swim_message& m,
                                       steady_time now, output& out) {
        if (count++ % each == 0) samples.push_back(m);
        return swim::receive(from, m, now, out);
    }
};

template <class Protocol>
void run_cluster() {
    sim::world world(1);
    sim::host_network net(world);
    const auto run = [](host& node) {
        membership::swim_options options;
        if (node.name() != name_of(0)) options.contacts = {name_of(0)};
        (void)node.add(
            "members",
            Protocol({.name = node.name(), .address = node.address(), .boot = node.boot()},
                     options));
    };
    for (std::size_t i = 0; i < 1000; ++i) net.add(name_of(i), run);
    world.run_for(60s);
}

void run_world(benchmark::State& state) {
    for (auto _ : state) run_cluster<swim>();
}

/// Writes and reads the same messages, piece by piece.
void encode_and_decode(benchmark::State& state) {
    if (sampled::samples.empty()) run_cluster<sampled>();
    std::vector<std::byte> news, packet;
    for (auto _ : state) {
        for (std::uint64_t again = 0; again < sampled::each; ++again) {
            for (const swim_message& m : sampled::samples) {
                news.clear();
                packet.clear();
                writer n(news), w(packet);
                m.for_each([&](const swim_news& x, std::span<const std::byte>) { x.encode(n); });
                codec<swim_message>::encode(
                    w, {m.kind(), m.process(), m.sequence(), news, m.is_last()});
                benchmark::DoNotOptimize(decode<swim_message>(packet));
            }
        }
    }
}

const bool registered = [] {
    bench::measure("a round, 100 members", "", [](auto& state) { measure_rounds(state, 100); });
    // That the instructions stay the same is held by tests/membership/swim_cost_test.cpp. What is more is the cache's.
    bench::measure("a round, 10,000 members", "a round, 100 members",
                   [](auto& state) { measure_rounds(state, 10'000); });

    bench::count("memory of 10,000 members", count_memory);

    const swim_message ten = news_of(swim_kind::gossip, 10);
    bench::measure_call("decode news of 10", "",
                        [packet = encode(ten)] { return decode<swim_message>(packet); });
    // All but the first of these datagrams repeat what the node knows, as most gossip does.
    bench::measure("receive known news of 10", bench::at_most("decode news of 10", 2),
                   [ten](benchmark::State& state) {
                       member m(1'000);
                       for (auto _ : state) {
                           m.out.clear();
                           (void)m.protocol.receive(name_of(0), ten, m.now, m.out);
                       }
                   });

    bench::measure("1,000 nodes, 60 s", bench::at_most("encode and decode what they send", 3),
                   run_world, 1)
        ->Unit(benchmark::kMillisecond);
    bench::measure("encode and decode what they send", "", encode_and_decode, 1)
        ->Unit(benchmark::kMillisecond);
    return true;
}();

}  // namespace
