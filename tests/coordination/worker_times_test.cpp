// SPDX-License-Identifier: BSL-1.0

#include <coterie/coordination/detail/worker_times.hpp>

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coordination::detail::worker_times;

namespace {

sys_milliseconds millisecond_number(std::size_t n) {
    return sys_milliseconds(std::chrono::milliseconds(n));
}

}  // namespace

TEST_CASE("a used time is never offered again, and an unused one is while the spans fit") {
    rng random(test::seed(), "worker times");
    for (int round = 0; round < 20; ++round) {
        worker_times times{};
        std::vector<bool> is_used(1'000);
        for (std::size_t claims = 1; claims <= 50; ++claims) {
            const std::size_t from = uniform_between(random, std::size_t{0}, std::size_t{990});
            const std::size_t until =
                from + uniform_between(random, std::size_t{1}, std::size_t{10});
            times = times.with_used({millisecond_number(from), millisecond_number(until)});
            times.unused = worker_times::read_unused(times.unused_text());
            for (std::size_t t = from; t < until; ++t) is_used[t] = true;
            REQUIRE(times.unused.size() <= worker_times::max_unused);
            std::size_t reused = 0;
            std::size_t forgotten = 0;
            for (std::size_t t = 0; t < is_used.size(); ++t) {
                const sys_milliseconds time = millisecond_number(t);
                const bool is_offered =
                    times.first_unused(time, std::chrono::milliseconds(1)) == time;
                reused += is_offered && is_used[t] ? 1U : 0U;
                forgotten += !is_offered && !is_used[t] ? 1U : 0U;
            }
            REQUIRE(reused == 0);
            if (claims <= worker_times::max_unused) REQUIRE(forgotten == 0);
        }
    }
}

TEST_CASE("the unused spans have one text, and any other text gives none") {
    const worker_times times = worker_times{}
                                   .with_used({millisecond_number(900), millisecond_number(930)})
                                   .with_used({millisecond_number(10), millisecond_number(40)});
    CHECK(times.mark == millisecond_number(930));
    CHECK(times.unused_text() == "0 10 40 900");
    for (const char* text :
         {"5", "5 3", "-1 4", "0 10 5 20", "0 1x", "0  1", "0 99999999999999999999"})
        CHECK(worker_times::read_unused(text).empty());
    std::string too_many;
    for (int i = 0; i < 34; ++i) too_many += std::to_string(i) + ' ';
    CHECK(worker_times::read_unused(too_many).empty());
}
