// SPDX-License-Identifier: BSL-1.0

// The scenarios of stored_scenarios.hpp on `simulated_state`. adapt/sqlite_state_faults_test.cpp runs them on SQLite.

#include <cstdint>
#include <optional>

#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/host.hpp>

#include "consensus/stored_scenarios.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

/// Its only fault is a write that fails.
class simulated_ledger_disk {
public:
    using store = consensus::simulated_state;
    static constexpr bool has_threads = false;

    simulated_ledger_disk(std::uint64_t /*seed*/, test::fault_counts& /*counts*/) {}

    std::optional<store> open(host& node) {
        has_struck_ = disk_.is_failing;
        return store(disk_, node.random()());
    }
    template <class Stop>
    void crash(Stop stop) {
        stop();
        mend();
    }
    void inject() {
        disk_.is_failing = true;
        has_struck_ = true;
    }
    void mend() { disk_.is_failing = false; }
    static bool flip_bit() { return false; }
    [[nodiscard]] bool has_struck() const { return has_struck_; }

private:
    store::disk disk_;
    bool has_struck_ = false;
};

}  // namespace

TEST_CASE("a simulated state outlives a crash of all nodes, and its log stays short") {
    test::fault_counts counts;
    test::faulty_ledger<simulated_ledger_disk> c(1, test::tiny_log, counts);
    test::check_crash_of_all(c);
    c.check_converges();
}

TEST_CASE("a simulated state survives a crash at each step of a checkpoint and of a transfer") {
    const int victims = GENERATE(1, 2, 3);
    test::fault_counts counts;
    int steps = 0;
    for (; !test::check_crash_in_transfer<simulated_ledger_disk>(1, victims, steps, counts);
         ++steps)
        REQUIRE(steps < 2'000);
    CHECK(steps >= 100);
}

TEST_CASE("a simulated state is linearizable through crashes, partitions, loss and failed writes") {
    test::fault_counts counts;
    for (std::uint64_t i = 0; i < 60; ++i)
        test::check_random_faults<simulated_ledger_disk>(100 * test::seed() + i, 1'000, counts);
    CHECK(counts["transfers"] > 60);
    CHECK(counts["stopped nodes"] > 60);
    CHECK(counts["reads"] > 1'000);
    CHECK(counts["writes"] > 1'000);
}
