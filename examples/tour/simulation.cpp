// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/parse_fault_script.hpp>
#include <coterie/trace/space_time_diagram.hpp>
#include <coterie/trace/trace.hpp>
#include <coterie/trace/trace_window.hpp>

#include "common/partition.hpp"
#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;
using std::chrono::milliseconds;

constexpr trace::trace_window end_of_partition{.from = steady_time(milliseconds(6900)),
                                               .until = steady_time(milliseconds(8500))};

constexpr std::string_view simulation_columns = "{:>3}{:>6}{:>8}  {:<16}{:>19}{:>22}\n";

/// One run of a fault script, with all of its events.
struct simulated_run {
    simulated_run(const sim::fault_script& faults, std::uint64_t run_seed)
        : seed(run_seed),
          totals(examples::count_partition({.seed = seed, .faults = faults}, &events)) {}

    [[nodiscard]] std::string row(int number) const {
        return fmt::format(simulation_columns, number, seed, events.size(),
                           fmt::format("{:016x}", events.hash()),
                           fmt::format("{} of {}", totals.items_kept, totals.writes),
                           fmt::format("{} of {}", totals.acknowledged, totals.writes));
    }

    /// Says how the events of this run compare with those of another.
    [[nodiscard]] std::string_view compared_with(const simulated_run& other) const {
        return events.hash() == other.events.hash() ? "repeated every event of" : "differed from";
    }

    std::uint64_t seed;
    trace::trace events;
    examples::partition_totals totals;
};

}  // namespace

report simulation(const run_options& /*options*/) {
    const auto faults = sim::parse_fault_script(examples::example_fault_script).value();
    const simulated_run first(faults, 1);
    const simulated_run same_seed(faults, 1);
    const simulated_run other_seed(faults, 2);

    std::string table = fmt::format(simulation_columns, "run", "seed", "events", "hash of events",
                                    "OR-Set adds kept", "register writes ok");
    table += first.row(1);
    table += same_seed.row(2);
    table += other_seed.row(3);

    return {.setup =
                "Five simulated nodes replicate an OR-Set (a CRDT), which accepts adds on any "
                "node, and a register, whose writes need a majority. The network splits two nodes "
                "from three and heals. Then a node crashes and restarts, and links drop messages. "
                "One seed decides every delay and loss.",
            .table = table,
            .result = fmt::format(
                "Run 2, with the same seed, {} run 1. Run 3, with another seed, {} it. In run 1, "
                "the OR-Set lost {} adds, and {} writes to the register found no majority.",
                same_seed.compared_with(first), other_seed.compared_with(first),
                first.totals.writes - first.totals.items_kept,
                first.totals.writes - first.totals.acknowledged),
            .svg = to_svg(first.events, {.title = "A partition down the middle, seed 1",
                                         .part = end_of_partition})};
}

}  // namespace tour
