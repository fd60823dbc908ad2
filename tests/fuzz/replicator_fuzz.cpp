// SPDX-License-Identifier: BSL-1.0

// Any bytes are a record or a message of a replicator, or are refused. Either way it goes on, and can read what it stores.

#include <cstddef>
#include <cstdint>
#include <span>
#include <tuple>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/replication/replicator.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie;

using counts = crdt::or_map<std::uint8_t, crdt::g_counter<>>;
using counting_replica = replication::replicator<counts>;

counting_replica recovered_from(std::span<const std::byte> record) {
    counting_replica replica({.peers = {"b", "c"}});
    replica.run_on({.boot = 1, .node = "a", .has_storage = true});
    if (!replica.replay(1, {{record.begin(), record.end()}}).has_value())
        fuzz::demand(replica.state().context().empty());
    return replica;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto bytes = std::as_bytes(std::span(data, size));
    const steady_time now{};
    counting_replica replica = recovered_from(bytes);
    counting_replica::output out;
    replica.start(now, out);
    if (const auto message = decode<counting_replica::message>(bytes))
        std::ignore = replica.receive("b", *message, now, out);
    const auto increment = [](counts& all, causality::replica_id me) {
        return all.update(me, 0, [&](auto& count) { return count.increment(me); });
    };
    std::ignore = replica.update(increment, {}, now, out);
    replica.tick(now, out);

    counting_replica next = recovered_from(bytes);
    for (const auto& request : out.records)
        fuzz::demand(next.replay(request.token, request.record).has_value());
    fuzz::demand(next.state() == replica.state());
    return 0;
}
