// SPDX-License-Identifier: BSL-1.0
#pragma once

// The work on counters and vector clocks, which both keep a number for each of eight replicas.

#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/causality/replica_id.hpp>

#include "overview/row.hpp"
#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace bench::overview {

inline constexpr std::uint64_t replica_count = 8;

/// Returns a counter in which each replica has counted so many events, in both directions if it has two.
template <class Counter>
Counter counted_to(int events) {
    Counter counter;
    for (std::uint64_t id = 0; id < replica_count; ++id) {
        const coterie::causality::replica_id replica{.id = id, .incarnation = 1};
        for (int i = 0; i < events; ++i) {
            require(counter.increment(replica).has_value(), "a counter counts up");
            if constexpr (requires { counter.decrement(replica); }) {
                require(counter.decrement(replica).has_value(), "a counter counts down");
            }
        }
    }
    return counter;
}

/// Measures increments by random replicas.
template <class Counter>
auto increments() {
    std::vector<coterie::causality::replica_id> writers(inputs);
    for (std::size_t i = 0; i < inputs; ++i) {
        writers[i] = {.id = element<std::uint64_t>(i) % replica_count, .incarnation = 1};
    }
    return each_call([counter = counted_to<Counter>(1), writers](std::size_t i) mutable {
        return counter.increment(writers[i]);
    });
}

/// Measures merges that raise the number of each replica.
template <class Counter>
auto merges() {
    const auto merge = [ahead = counted_to<Counter>(2)](Counter& mine, std::size_t) {
        mine.merge(ahead);
    };
    return on_copies(std::vector(inputs, counted_to<Counter>(1)), merge);
}

}  // namespace bench::overview
