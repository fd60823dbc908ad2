// SPDX-License-Identifier: BSL-1.0
//
// What a client does for a transaction and for a lock, and what a lock's next holder costs.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include <coterie/coordination/client.hpp>

#include "coordination/one_store.hpp"
#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;
using namespace coterie::test;

TEST_CASE("a lock goes to its next holder by three requests, whoever else waits") {
    for (const std::size_t count : {3U, 100U}) {
        one_store s(count);
        std::vector<std::uint64_t> numbers;
        for (std::size_t i = 0; i < count; ++i) numbers.push_back(s.lock(i, "door"));
        std::uint64_t most = 0;
        for (std::size_t i = 0; i + 1 < count; ++i) {
            REQUIRE(s[i].holds(numbers[i], s.now()));
            const std::uint64_t before = s.requests();
            s.end(i, numbers[i]);
            REQUIRE(s[i + 1].holds(numbers[i + 1], s.now()));
            most = std::max(most, s.requests() - before);
        }
        std::printf("%3zu clients: %llu requests for each hand-over\n", count,
                    static_cast<unsigned long long>(most));
        // One gives the lock back. The other looks whether it is next, and reads its own place.
        CHECK(most == 3);
    }
}

TEST_CASE("a client does the same for a transaction and a lock beside 10,000 locks and watches") {
    std::vector<cost> transactions;
    std::vector<cost> locks;
    for (const std::size_t others : {100U, 10'000U}) {
        one_store s(2, steps);
        for (std::size_t i = 0; i < others / 2; ++i) {
            // One half waits, the other half watches.
            (void)s.lock(1, "lock/" + std::to_string(i));
            (void)s.lock(0, "lock/" + std::to_string(i));
            s.call(0, [&](auto& c, auto now, auto& out) {
                c.watch({.key = "watched/" + std::to_string(i)}, 0, now, out);
            });
        }
        constexpr std::size_t times = 20;
        std::uint64_t before = s.work();
        for (std::size_t i = 0; i < times; ++i) s.write(0);
        transactions.push_back({others, (s.work() - before) / times});
        before = s.work();
        for (std::size_t i = 0; i < times; ++i) s.end(0, s.lock(0, "door"));
        locks.push_back({others, (s.work() - before) / times});
        std::printf("beside %5zu others: %llu steps for a transaction, %llu for a lock\n", others,
                    static_cast<unsigned long long>(transactions.back().steps),
                    static_cast<unsigned long long>(locks.back().steps));
    }
    CHECK(spread_of(transactions) < 2);
    CHECK(spread_of(locks) < 2);
}
