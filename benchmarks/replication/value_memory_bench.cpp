// SPDX-License-Identifier: BSL-1.0

// A node writes under a new incarnation after each restart, and a value remembers each incarnation that wrote it.

#include <cstdint>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/value.hpp>

#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace {

namespace causality = coterie::causality;
namespace replication = coterie::replication;

struct add_one {
    auto operator()(coterie::crdt::g_counter<>& counter,
                    const causality::replica_id& writer) const {
        return counter.increment(writer);
    }
    friend bool operator==(add_one, add_one) = default;
};

/// Counts the growth of a value that `next_update(value)` changes once after each restart.
template <class Value>
void count_growth(benchmark::UserCounters& counters, auto next_update) {
    constexpr std::uint64_t restarts = 1000;
    coterie::rng random(1);
    const std::uint64_t node = random();
    Value value;
    for (std::uint64_t i = 1; i <= restarts; ++i) {
        const replication::write_stamp stamp{.time = causality::hybrid_timestamp::from_word(i),
                                             .writer = {.id = node, .incarnation = random()}};
        bench::require(value.apply(next_update(value), stamp).has_value(), "an update applies");
    }
    // The allocator caches small blocks and counts them as used, so one copy alone could seem to take nothing.
    constexpr std::uint64_t copies = 100;
    const double held = bench::heap_bytes_of([&] { return std::vector<Value>(copies, value); });
    counters["bytes a restart, on the heap"] = held / (copies * restarts);
    counters["bytes a restart, encoded"] =
        static_cast<double>(coterie::encode(value).size()) / restarts;
}

[[maybe_unused]] const bool value_memory_registered = [] {
    bench::count("memory_of_siblings", [](auto& counters) {
        using siblings = replication::siblings<std::uint64_t>;
        count_growth<siblings>(counters, [](const siblings& value) {
            return siblings::update{.seen = value.context(), .value = 1};
        });
    });
    bench::count("memory_of_lattice_value", [](auto& counters) {
        using counter = replication::lattice_value<coterie::crdt::g_counter<>, add_one>;
        count_growth<counter>(counters, [](const counter&) { return add_one(); });
    });
    return true;
}();

}  // namespace
