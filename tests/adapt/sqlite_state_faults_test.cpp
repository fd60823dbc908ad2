// SPDX-License-Identifier: BSL-1.0

// The scenarios of consensus/stored_scenarios.hpp on `sqlite_state`, whose disks have faults.
//
// The stores have real threads, so a seed does not repeat a run exactly.

#include <sqlite3.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>

#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/trace/node_id.hpp>

#include "adapt/sqlite_disk.hpp"
#include "consensus/stored_scenarios.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

class sqlite_ledger_disk {
public:
    using store = adapt::sqlite_state;
    static constexpr bool has_threads = true;

    sqlite_ledger_disk(std::uint64_t seed, test::fault_counts& counts)
        : device(seed), random_(seed, "ledger disk"), counts_(&counts) {}
    sqlite_ledger_disk(const sqlite_ledger_disk&) = delete;
    sqlite_ledger_disk& operator=(const sqlite_ledger_disk&) = delete;
    ~sqlite_ledger_disk() { add_faults(device, *counts_); }

    std::expected<std::optional<store>, std::string> open(host& /*node*/) {
        errors_at_start_ = errors();
        auto opened = store::open(folder_.path() / "state",
                                  {.cache_bytes = uniform_below(random_, 2) * 1'000'000,
                                   .log_bytes = std::size_t{10'000} << uniform_below(random_, 8),
                                   .vfs = device.name()});
        if (!opened.has_value()) return std::unexpected(to_string(opened.error()));
        return *std::move(opened);
    }
    /// The process is killed, or the power fails. The thread of the store may be in the middle of its work.
    template <class Stop>
    void crash(Stop stop) {
        device.fail_after(uniform_below(random_, 8), SQLITE_IOERR);
        stop();
        if (loses_power_always || uniform_below(random_, 3) != 0) device.crash();
        device.mend();
    }
    void inject() {
        using enum test::disk_fault;
        constexpr std::array faults{failed_write, torn_write, failed_sync, full_disk,
                                    delay,        delay,      delay};
        device.inject(faults.at(uniform_below(random_, faults.size())), uniform_below(random_, 6));
    }
    void mend() { device.mend(); }
    bool flip_bit() { return device.flip_bit().has_value(); }
    /// A delay excuses nothing.
    [[nodiscard]] bool has_struck() const { return errors() > errors_at_start_; }

    test::sqlite_disk device;
    bool loses_power_always = false;

private:
    [[nodiscard]] std::uint64_t errors() const {
        using enum test::disk_fault;
        return device.count(failed_write) + device.count(torn_write) + device.count(failed_sync) +
               device.count(full_disk);
    }

    test::temporary_folder folder_;
    rng random_;
    test::fault_counts* counts_;
    std::uint64_t errors_at_start_ = 0;
};

/// Crashes at ever later steps, until the transfer is over by then. Each is at most `1 / density` later than the last.
void crash_throughout_transfer(std::uint64_t seed, int density, test::fault_counts& counts) {
    rng random(seed, "steps");
    int steps = 0;
    while (!test::check_crash_in_transfer<sqlite_ledger_disk>(
        random(), uniform_between(random, 1, 3), steps, counts))
        steps += uniform_between(random, 1, (steps + 60) / density);
}

}  // namespace

TEST_CASE("a state in SQLite outlives a crash of all nodes, unless its syncs are dropped") {
    const bool drops_syncs = GENERATE(false, true);
    const auto loses_state = [drops_syncs](std::uint64_t seed) {
        test::fault_counts counts;
        test::faulty_ledger<sqlite_ledger_disk> c(seed, test::tiny_log, counts);
        for (trace::node_id id = 0; id < 3; ++id) {
            c.disk(id).loses_power_always = true;
            if (drops_syncs) c.disk(id).device.drop_syncs();
        }
        try {
            test::check_crash_of_all(c);
        } catch (const test::unexplained_failure& failure) {
            if (!drops_syncs) FAIL(failure.what());
            return true;
        }
        if (!drops_syncs) c.check_converges(c.patience);
        return false;
    };
    // A power failure may also keep all that was not synced.
    for (std::uint64_t i = 0; loses_state(test::seed() + i) != drops_syncs; ++i) REQUIRE(i < 20);
}

TEST_CASE("a state in SQLite survives crashes during a transfer") {
    test::fault_counts counts;
    crash_throughout_transfer(test::seed(), 1, counts);
}

TEST_CASE("a state in SQLite is linearizable through the faults of its disk", "[concurrent]") {
    // The threads decide what a fault meets, so the runs go on until each kind has occurred.
    test::fault_counts counts;
    const auto has_all = [&counts] {
        for (const char* fault : test::disk_fault_names)
            if (counts[fault] == 0) return false;
        return counts["transfers"] > 0 && counts["stopped nodes"] > 0 && counts["reads"] > 0;
    };
    for (std::uint64_t i = 0; i < 3 || !has_all(); ++i) {
        REQUIRE(i < 100);
        test::check_random_faults<sqlite_ledger_disk>(test::seed() + i, 500, counts);
    }
}

TEST_CASE("a state in SQLite survives 1,000 seeds of faults", "[.sweep]") {
    const std::uint64_t seeds = test::seeds_or(1'000);
    test::fault_counts counts;
    for (std::uint64_t i = 0; i < seeds; ++i) {
        test::check_random_faults<sqlite_ledger_disk>(test::seed() + i, 1'000, counts);
        if (i % 20 == 0) crash_throughout_transfer(test::seed() + i, 20, counts);
    }
    test::print_counts(std::to_string(seeds) + " seeds from " + std::to_string(test::seed()),
                       counts);
    CHECK(counts["writes"] >= seeds);
}
