// SPDX-License-Identifier: BSL-1.0

// Any bytes as views of a ring, and as the messages of hostile peers to the two protocols that agree by Paxos:
// ring_manager and split_brain_resolver.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/ring_manager.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/ring_view_codec.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie;
using fuzz::demand;

// A few bytes can describe a ring that takes seconds to build.
constexpr decode_limits small_values{.max_memory = 100'000};

/// Gives a protocol the messages in the input. `prepare(message)` lets each one pass the first checks.
template <class Protocol>
void converse(Protocol& node, std::span<const std::byte> input, auto prepare) {
    constexpr int most_steps = 100;
    typename Protocol::output out;
    steady_time now;
    node.start(now, out);
    reader r(input, small_values);
    for (int i = 0; i < most_steps; ++i) {
        const auto choice = r.fixed<std::uint8_t>();
        auto message = decode_version<typename Protocol::message>(r);
        if (!message.has_value()) return;
        prepare(*message);
        const std::string peer(1, static_cast<char>('a' + choice % 4));
        [[maybe_unused]] const auto taken = node.receive(peer, *message, now, out);
        now += std::chrono::milliseconds(100 * (choice / 4));
        node.tick(now, out);
        if constexpr (requires { out.records; }) {
            if (!out.records.empty()) node.persisted(out.records.back().token, now, out);
        }
        out.clear();
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto input = std::as_bytes(std::span(data, size));
    if (decode<replication::ring_view>(input, small_values).has_value())
        demand(fuzz::decoded<replication::ring_view>(input).has_value());

    const auto ring =
        placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.points = 1});
    demand(ring.has_value());
    replication::ring_manager manager("a", *ring, {.is_new_cluster = true});
    converse(manager, input, [&manager](auto& m) { m.cluster = manager.cluster(); });
    demand(manager.view().number() >= 1);

    membership::split_brain_resolver resolver({.name = "a", .address = "a"},
                                              membership::keep_majority{}, {.founders = 3});
    converse(resolver, input, [](auto&) {});
    return 0;
}
