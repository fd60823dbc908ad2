// SPDX-License-Identifier: BSL-1.0
//
// Each transaction of a client is carried out once, whatever its requests and answers meet on their way.

#include <cstdint>
#include <map>

#include <coterie/coordination/request.hpp>
#include <coterie/core/random.hpp>

#include "coordination/lossy_store.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coordination::store_errc;

namespace {

void check(std::uint64_t seed, const test::trouble& t, std::map<store_errc, int>& counts) {
    INFO("seed " << seed);
    REQUIRE(test::run_lossy_store(seed, t, counts).empty());
}

}  // namespace

TEST_CASE("A transaction is carried out once, though messages are lost, repeated and late") {
    const test::trouble mild{.lost = 5, .repeated = 10, .late = 2, .odd = 5};
    const test::trouble bad{.lost = 20, .repeated = 20, .late = 20, .odd = 20};
    std::map<store_errc, int> counts;
    for (std::uint64_t i = 0; i < 2'000; ++i)
        check(test::seed() + i, i % 2 == 0 ? mild : bad, counts);
    for (const auto& [error, n] : counts) UNSCOPED_INFO(describe(error) << ": " << n);
    CHECK(counts[store_errc::none] > 10'000);
    CHECK(counts[store_errc::refused] > 10'000);
    CHECK(counts[store_errc::no_answer] > 0);
    CHECK(counts[store_errc::no_answer] < 6'000);
}

TEST_CASE("A client that no message misses is always told what became of its transactions") {
    std::map<store_errc, int> counts;
    for (std::uint64_t i = 0; i < 100; ++i) check(test::seed() + i, {.repeated = 50}, counts);
    CHECK(!counts.contains(store_errc::no_answer));
}

TEST_CASE("Transactions are carried out once on very many bad ways", "[.sweep]") {
    std::map<store_errc, int> counts;
    for (std::uint64_t i = 0; i < 100'000; ++i) {
        rng draw(test::seed() + i, "trouble");
        check(
            test::seed() + i,
            {.lost = draw() % 40, .repeated = draw() % 40, .late = draw() % 60, .odd = draw() % 40},
            counts);
    }
}
