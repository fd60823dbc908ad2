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

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/worker_ids.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "coordination/lossy_store.hpp"
#include "coordination/scripted_store.hpp"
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
    // A server whose clock is 1% fast has ended the lease by then.
    return s.own().is_held(renewed + std::chrono::milliseconds(9'901));
}

/// Returns whether a holder may make ids beyond the stored mark. In storms a worker id mostly rests for longer.
bool outlasts_mark() {
    scripted_store s;
    const std::uint64_t number = s.call(&coordination::client::claim_worker,
                                        coordination::worker_options{.count = 1}, wall_time());
    s.run_for(std::chrono::seconds(16));
    const coordination::reply mark =
        s.keys.read({.what = coordination::request::list, .keys = {.key = "workers/0"}});
    return s.last(number).until >
           wall_time(std::chrono::milliseconds(std::stoll(mark.keys.at(0).value)));
}

/// What the first seed that finds something has found. Sessions are tried first: they cost little.
std::string find(std::uint64_t most) {
    if (outlives_slow_renewal()) return "script: the holder outlives its lease";
    if (outlasts_mark()) return "script: ids outlast the mark";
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
        // These need an operator, so store_operators_test.cpp finds them.
        if (std::string(m).starts_with("operated_")) continue;
        const std::string found = with_mutant(m, [] { return find(300); });
        std::printf("%-45s %s\n", m, found.c_str());
        INFO(m);
        CHECK_FALSE(found.empty());
    }
}
