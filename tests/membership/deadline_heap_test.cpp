// SPDX-License-Identifier: BSL-1.0
#include <coterie/membership/detail/deadline_heap.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

TEST_CASE("the first row is one that is due first, whatever was changed and removed") {
    rng random(test::seed());
    membership::detail::deadline_heap heap;
    std::vector<steady_time> rows;
    std::size_t most = 0, times_empty = 0;
    for (int i = 0; i < 100'000; ++i) {
        const steady_time due{std::chrono::nanoseconds(uniform_below(random, 100))};
        const auto any = static_cast<std::uint32_t>(uniform_below(random, rows.size() + 1));
        // Grows to some hundreds of rows, and shrinks to none.
        const bool grows = i / 1000 % 2 == 0;
        if (any == rows.size() || uniform_below(random, 3) == (grows ? 0U : 3U)) {
            heap.push(due);
            rows.push_back(due);
        } else if (!grows && uniform_below(random, 2) == 0) {
            heap.erase(any);
            rows[any] = rows.back();
            rows.pop_back();
        } else {
            heap.set(any, due);
            rows[any] = due;
        }
        most = std::max(most, rows.size());
        if (rows.empty()) {
            ++times_empty;
            continue;
        }
        if (heap.due(heap.first()) != *std::min_element(rows.begin(), rows.end()))
            FAIL("another row is due earlier");
        const auto r = static_cast<std::uint32_t>(uniform_below(random, rows.size()));
        if (heap.due(r) != rows[r]) FAIL("a row has the time of another one");
    }
    CHECK(most > 100);
    CHECK(times_empty > 10);
}
