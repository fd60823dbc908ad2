// SPDX-License-Identifier: BSL-1.0

// A causal context with so many gaps that its cloud is split into chunks, against a set of dots.

#include <algorithm>
#include <cstdint>
#include <set>
#include <thread>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

using context = coterie::causality::causal_context<std::uint64_t>;
using event = coterie::causality::dot<std::uint64_t>;
using ranges = std::vector<context::range>;

constexpr std::uint64_t replicas = 3;
constexpr std::uint64_t events_of_each = 900;

ranges ranges_of(const std::set<event>& events) {
    ranges all;
    for (const auto& [replica, counter] : events) {
        if (!all.empty() && all.back().replica == replica && all.back().last + 1 == counter)
            all.back().last = counter;
        else
            all.push_back({replica, counter, counter});
    }
    return all;
}

struct modelled {
    context seen;
    std::set<event> model;

    void insert_some(coterie::rng& random, int count, std::uint64_t longest = 1) {
        for (int i = 0; i < count; ++i) {
            const std::uint64_t replica = random() % replicas;
            const std::uint64_t first = 1 + random() % events_of_each;
            const std::uint64_t last = first + random() % longest;
            seen.insert_range({replica, first, last});
            for (std::uint64_t counter = first; counter <= last; ++counter)
                model.insert({replica, counter});
        }
    }

    [[nodiscard]] ranges after_gaps() const {
        ranges all = ranges_of(model);
        std::erase_if(all, [](const context::range& r) { return r.first == 1; });
        return all;
    }

    void require_same() const {
        ranges visited;
        seen.for_each_range([&](const context::range& r) { visited.push_back(r); });
        REQUIRE(visited == ranges_of(model));
        REQUIRE(seen.range_count() == visited.size());
        REQUIRE(coterie::decode<context>(coterie::encode(seen)) == seen);
        for (std::uint64_t replica = 0; replica <= replicas; ++replica) {
            int wrong = 0;
            for (event e{replica, 0}; e.counter <= events_of_each; ++e.counter)
                wrong += seen.contains(e) == model.contains(e) ? 0 : 1;
            REQUIRE(wrong == 0);
            std::uint64_t last = 0;
            for (const context::range& r : visited)
                if (r.replica == replica) last = r.last;
            REQUIRE(seen.next(replica).value().counter == last + 1);
        }
    }
};

}  // namespace

TEST_CASE("hundreds of gaps open and close in any order") {
    coterie::rng random(coterie::test::seed());
    modelled x;
    for (int round = 0; round < 12; ++round) {
        x.insert_some(random, 300);
        if (round > 3) x.insert_some(random, 1, 400);
        if (round == 2) x.seen = coterie::decode<context>(coterie::encode(x.seen)).value();
        x.require_same();
    }
    for (std::uint64_t replica = 0; replica < replicas; ++replica)
        x.seen.insert_range({replica, 1, events_of_each});
    CHECK(x.seen.range_count() == replicas);
    CHECK(x.seen.cloud().empty());
}

TEST_CASE("contexts with many gaps are joined, subtracted and forgotten as sets") {
    const bool is_cloud_read = GENERATE(false, true);
    coterie::rng random(coterie::test::seed());
    modelled a;
    modelled b;
    a.insert_some(random, 1'500);
    b.insert_some(random, 700, 3);
    if (is_cloud_read) CHECK(a.seen.cloud() == a.after_gaps());

    modelled rest{a.seen.without(b.seen), a.model};
    for (const event& e : b.model) rest.model.erase(e);
    rest.require_same();
    CHECK(a.seen.includes(rest.seen));
    CHECK(a.seen.includes(b.seen) ==
          std::includes(a.model.begin(), a.model.end(), b.model.begin(), b.model.end()));

    a.seen.merge(b.seen);
    a.seen.merge(a.seen);
    a.model.insert(b.model.begin(), b.model.end());
    a.require_same();

    for (const std::uint64_t replica : {1U, 2U, 0U}) {
        a.seen.forget(replica);
        std::erase_if(a.model, [replica](const event& e) { return e.replica == replica; });
        a.require_same();
    }
    CHECK(a.seen.empty());
}

TEST_CASE("a reference to the cloud follows insertions and assignments") {
    coterie::rng random(coterie::test::seed());
    modelled x;
    x.insert_some(random, GENERATE(0, 1'000));
    const ranges& cloud = x.seen.cloud();
    CHECK(cloud == x.after_gaps());
    x.insert_some(random, 1'000);
    CHECK(cloud == x.after_gaps());

    modelled other;
    other.insert_some(random, 1'000);
    x = other;
    CHECK(cloud == other.after_gaps());
}

TEST_CASE("several threads read and copy a cloud at once", "[concurrent]") {
    coterie::rng random(coterie::test::seed());
    modelled x;
    x.insert_some(random, 1'000);
    ranges read_there;
    std::thread other([&] { read_there = x.seen.cloud(); });
    const context copy = x.seen;
    const ranges read_here = x.seen.cloud();
    other.join();
    CHECK(read_here == x.after_gaps());
    CHECK(read_there == x.after_gaps());
    CHECK(copy == x.seen);
}
