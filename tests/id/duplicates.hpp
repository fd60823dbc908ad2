// SPDX-License-Identifier: BSL-1.0
#pragma once

// Ten million ids of four threads, and no two alike.

#include <algorithm>
#include <cstddef>
#include <span>
#include <thread>
#include <vector>

#include "support/catch.hpp"
#include "support/sanitized.hpp"

namespace coterie::test {

/// Under a sanitizer a tenth: it looks at each step, and takes ten times as long.
inline constexpr std::size_t ids_to_hunt = is_sanitized ? 1'000'000 : 10'000'000;

/// Calls `fill(out)` in four threads at once, each with a quarter of the ids. A thread's ids must grow, and
/// all must differ.
template <class Id, class Fill>
void hunt_duplicates(Fill fill) {
    constexpr std::size_t threads = 4;
    std::vector<Id> made(ids_to_hunt);
    const std::size_t share = made.size() / threads;
    {
        std::vector<std::jthread> running;
        for (std::size_t i = 0; i < threads; ++i) {
            running.emplace_back(
                [&fill, mine = std::span(made).subspan(i * share, share)] { fill(mine); });
        }
    }
    bool grows = true;
    for (std::size_t i = 0; i < threads; ++i) {
        const auto mine = std::span(made).subspan(i * share, share);
        grows =
            grows && std::ranges::adjacent_find(mine, std::ranges::greater_equal{}) == mine.end();
    }
    CHECK(grows);
    std::ranges::sort(made);
    CHECK(std::ranges::adjacent_find(made) == made.end());
}

}  // namespace coterie::test
