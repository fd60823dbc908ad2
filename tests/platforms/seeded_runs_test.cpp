// SPDX-License-Identifier: BSL-1.0

// A seed gives the same run on every platform. The hash of a run covers each event with its time and its label.
// A change of a protocol changes these runs: the test then leaves a new seeded_runs.txt, to be taken over.

#include <chrono>
#include <cstdint>
#include <string>
#include <tuple>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"
#include "support/golden.hpp"

using namespace coterie;
using std::chrono::seconds;

namespace {

struct counter {
    using command = std::int64_t;
    using answer = std::int64_t;
    answer apply(const command& amount) { return count += amount; }
    std::int64_t count = 0;
};

}  // namespace

template <>
struct coterie::codec<counter> {
    static void encode(writer& w, const counter& c) { w.svarint(c.count); }
    static coterie::expected<counter, decode_error> decode(reader& r) {
        return r.result(counter{r.svarint()});
    }
};

namespace {

template <class Step>
void repeat(host& node, Step step, std::uint64_t round = 0) {
    node.after(std::chrono::milliseconds(300), [&node, step, round] {
        step(round);
        repeat(node, step, round + 1);
    });
}

void run_swim(host& node, unsigned& events) {
    const membership::swim_identity self{.name = node.name(), .address = node.address()};
    node.add("members", membership::swim(self, {.contacts = {"a", "b"}}))
        .value()
        ->on_event([&events](const auto&) { ++events; });
}

void run_raft(host& node, unsigned& events) {
    using shared_counter = consensus::replicated<counter>;
    auto& shared =
        *node.add("counter", shared_counter({.name = node.name(), .first_voters = {"a", "b", "c"}}))
             .value();
    shared.on_event([&events](const auto& e) { events += e.what == e.answered ? 1U : 0U; });
    repeat(node, [&shared](std::uint64_t) {
        // A refusal during a fault is a part of the run.
        std::ignore =
            shared.call([](auto& c, steady_time now, auto& out) { return c.submit(-3, now, out); });
    });
}

void run_map(host& node, unsigned& events) {
    using value = replication::last_writer_wins<std::uint64_t>;
    using map_type = replication::replicated_map<id::uuid, value>;
    const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}},
                                                 {.copies = 2, .points = 8});
    auto& map = *node.add("map", map_type(node, ring.value())).value();
    map.on_event(replication::store_driver(
        map, replication::memory_store<id::uuid, value>(), [&events](const auto& answer) {
            events += answer.result == replication::outcome::ok ? 1U : 0U;
        }));
    repeat(node, [&map](std::uint64_t round) {
        const auto key =
            id::uuid::parse("017f22e2-79b0-7cc3-98c4-dc0c0c073" + std::to_string(100 + round % 50));
        std::ignore = map.call([&](auto& m, steady_time now, auto& out) {
            return m.write(key.value(), round, {}, now, out);
        });
    });
}

std::string run(void (*program)(host&, unsigned&), std::uint64_t seed) {
    unsigned events = 0;
    sim::world world(seed);
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c"})
        net.add(name, [&](host& node) { program(node, events); });
    world.run_for(seconds(5));
    world.partition({{0}, {1, 2}});
    world.run_for(seconds(10));
    world.heal();
    world.crash(1);
    world.run_for(seconds(10));
    world.restart(1);
    world.run_for(seconds(15));
    REQUIRE(events > 0);
    return std::to_string(seed) + ' ' + std::to_string(events) + ' ' +
           std::to_string(world.hash()) + '\n';
}

}  // namespace

TEST_CASE("seeded runs of SWIM, Raft and the replicated map are the same everywhere") {
    std::string lines;
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        lines += "swim " + run(run_swim, seed);
        lines += "raft " + run(run_raft, seed);
        lines += "map " + run(run_map, seed);
    }
    CHECK(test::is_golden(lines, "seeded_runs.txt"));
}
