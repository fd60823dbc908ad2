// SPDX-License-Identifier: BSL-1.0

// The memory of the configurations that a search for a linearization has visited, which is what limits a long search.

#include <vector>

#include <coterie/check/detail/configurations.hpp>
#include <coterie/check/detail/timeline.hpp>

#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace {

namespace search = coterie::check::detail;

double bytes_of_each(search::index count) {
    // These operations all have the same times, so all of them are pending at once.
    const std::vector<search::interval> operations(
        63, {.invoked = {}, .ended = {}, .has_return = true});
    const search::timeline line(operations);
    const search::slot_set taken(line.slot_count());
    const double bytes = bench::heap_bytes_of([&] {
        search::configurations visited(line);
        for (search::index state = 0; state < count; ++state) {
            bench::require(visited.insert(0, state, taken.words()), "a configuration is new");
        }
        return visited;
    });
    return bytes / count;
}

[[maybe_unused]] const bool search_memory_registered = [] {
    bench::count("memory_of_1e6_configurations", [](auto& counters) {
        // The tables are full at a power of two, and the next configuration doubles them.
        constexpr search::index full = 1U << 20;
        counters["bytes each, before the tables grow"] = bytes_of_each(full);
        counters["bytes each, after the tables grow"] = bytes_of_each(full + 1);
    });
    return true;
}();

}  // namespace
