// SPDX-License-Identifier: BSL-1.0
//
// Mistakes that others have made with leases, locks and watches, each a patch of coordination/mutants.txt: a storm or a bad
// way to the store finds each of them, and finds nothing where there is none.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>

#include <all_mutants.hpp>

#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "coordination/lossy_store.hpp"
#include "coordination/storm.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

namespace coterie::test {

namespace {

std::string run_storm(std::uint64_t seed) {
    const coordination_storm s;
    return s.run(s.setup(seed), nullptr).failure;
}

std::string run_session(std::uint64_t seed) {
    std::map<coordination::store_errc, int> counts;
    return run_lossy_store(seed, {.lost = 20, .repeated = 20, .late = 20, .odd = 20}, counts);
}

/// A renewal whose response takes three seconds, and is the last that the client hears. Storms seldom have one.
bool outlives_slow_renewal() {
    using std::chrono::seconds;
    coordination::session s({.servers = {"a"}}, rng(1));
    const auto respond = [&s](steady_time now) {
        s.receive({.number = s.messages().back().message.number,
                   .is_answer = true,
                   .answer = {.lease = 1, .ttl = seconds(10)}},
                  now);
    };
    const steady_time renewed(seconds(4));
    s.want_lease({});
    respond({});
    s.tick(renewed);
    respond(renewed + seconds(3));
    return s.own().is_held(renewed + seconds(10));
}

/// What the first seed that finds something has found. Sessions are tried first: they cost little.
std::string find(std::uint64_t most) {
    if (outlives_slow_renewal()) return "script: the holder outlives its lease";
    for (std::uint64_t seed = 1; seed <= most; ++seed)
        if (std::string found = run_session(seed); !found.empty())
            return "session " + std::to_string(seed) + ": " + found;
    for (std::uint64_t seed = 1; seed <= most; ++seed)
        if (std::string found = run_storm(seed); !found.empty())
            return "storm " + std::to_string(seed) + ": " + found;
    return {};
}

}  // namespace

}  // namespace coterie::test

using namespace coterie::test;

TEST_CASE("Each mistake in coordination is found, and nothing where there is none") {
    CHECK(find(20) == "");
    for (const mutant m : all_mutants) {
        const std::string found = with_mutant(m, [] { return find(300); });
        std::printf("%-45s %s\n", m, found.c_str());
        INFO(m);
        CHECK_FALSE(found.empty());
    }
}
