// SPDX-License-Identifier: BSL-1.0

#include "support/scenarios/planted.hpp"

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <vector>

#include <coterie/sim/scenario_setup.hpp>

#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/scenarios/sweep.hpp"

namespace coterie::test {

void check_caught(const std::vector<planted>& mistakes) {
    for (const planted& p : mistakes) {
        const sim::scenario_result right = p.right.run(p.right.setup(p.seed), nullptr);
        const sim::scenario_result wrong = p.wrong.run(p.wrong.setup(p.seed), nullptr);
        CAPTURE(p.what, p.seed, right.failure, wrong.failure);
        CHECK(right.passed);
        CHECK(is_caught(wrong));
        CHECK_FALSE(wrong.failure.empty());
    }
}

void check_first_seed(const char* what, std::uint64_t expected,
                      const std::function<bool(std::uint64_t)>& catches) {
    const char* const word = std::getenv("COTERIE_TEST_MISTAKE");
    if (word != nullptr && std::strstr(what, word) == nullptr) return;

    const std::uint64_t sample = seeds_or(100);
    std::uint64_t first = 0;
    std::uint64_t kills = 0;
    for (std::uint64_t seed = 1; seed <= sample; ++seed) {
        if (!catches(seed)) continue;
        if (++kills == 1) first = seed;
    }
    // No later seed can change the verdict, so the search ends at the first one.
    for (std::uint64_t seed = sample + 1; first == 0 && seed <= 10'000; ++seed)
        if (catches(seed)) first = seed;

    std::printf("%-45s first %5llu, %5llu of %llu\n", what, static_cast<unsigned long long>(first),
                static_cast<unsigned long long>(kills), static_cast<unsigned long long>(sample));
    std::fflush(stdout);
    CAPTURE(what);
    CHECK(first == expected);
}

void check_sweep(const std::vector<planted>& mistakes) {
    for (const planted& p : mistakes)
        check_first_seed(p.what, p.seed, [&p](std::uint64_t seed) {
            return is_caught(p.wrong.run(p.wrong.setup(seed), nullptr));
        });
}

}  // namespace coterie::test
