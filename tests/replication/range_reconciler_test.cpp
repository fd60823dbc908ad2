// SPDX-License-Identifier: BSL-1.0

// What two replicas find against the difference of two std::sets.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/reconcile_message.hpp>

#include "replication/reconciled.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using replication::reconcile_errc;
using replication::reconcile_news;
using replication::reconciled_item;
using test::replica_pair;

static_assert(protocol<replication::range_reconciler<>>);
static_assert(protocol<replication::range_reconciler<8, int>>);

namespace {

constexpr std::uint64_t top = std::numeric_limits<std::uint64_t>::max();

template <std::size_t IdSize>
using item_set = std::set<reconciled_item<IdSize>>;

template <std::size_t IdSize>
item_set<IdSize> minus(const item_set<IdSize>& a, const item_set<IdSize>& b) {
    item_set<IdSize> rest;
    std::ranges::set_difference(a, b, std::inserter(rest, rest.end()));
    return rest;
}

/// Two sets, and the replicas that have them.
template <std::size_t IdSize>
struct replicas {
    explicit replicas(const replication::reconcile_options& options = {}) : pair(options) {}

    void add(int node, const reconciled_item<IdSize>& x) {
        REQUIRE(pair.nodes[node].insert(x) == sets[node].insert(x).second);
    }
    /// Items that both have, and some that only one has.
    void fill(rng& random, std::uint64_t both, std::uint64_t here, std::uint64_t there) {
        for (std::uint64_t i = 0; i < both + here + there; ++i) {
            const auto x = test::random_item<IdSize>(random);
            if (i < both + here) add(0, x);
            if (i < both || i >= both + here) add(1, x);
        }
    }
    void require_exact(const test::reconciled<IdSize>& r) const {
        REQUIRE(r.end == reconcile_news::finished);
        REQUIRE(r.here == minus(sets[1], sets[0]));
        REQUIRE(r.there == minus(sets[0], sets[1]));
        REQUIRE(r.named == r.here.size() + r.there.size());
    }

    replica_pair<IdSize> pair;
    item_set<IdSize> sets[2];
};

}  // namespace

TEST_CASE("a reconciliation names what either side lacks, whatever the sizes", "[slow]") {
    rng random(test::seed(), "sizes");
    for (const std::uint64_t both : {0U, 1U, 30U, 100U, 1000U, 5000U, 40'000U}) {
        for (const std::uint64_t here : {0U, 1U, 50U, 3000U}) {
            for (const std::uint64_t there : {0U, 1U, 50U, 3000U}) {
                CAPTURE(both, here, there);
                replicas<8> r;
                r.fill(random, both, here, there);
                r.require_exact(r.pair.run());
            }
        }
    }
}

TEST_CASE("equal sets take one small message each way") {
    rng random(test::seed());
    for (const std::uint64_t size : {0U, 1U, 100U, 20'000U}) {
        replicas<32> r;
        r.fill(random, size, 0, 0);
        const auto told = r.pair.run();
        CHECK(told.end == reconcile_news::finished);
        CHECK(told.messages == 2);
        CHECK(told.bytes <= 320);
    }
}

TEST_CASE("only a range of tokens is compared", "[slow]") {
    rng random(test::seed());
    replicas<8> r;
    r.fill(random, 20'000, 300, 300);
    for (int i = 0; i < 200; ++i) {
        std::uint64_t first = random(), last = random();
        if (i % 4 == 0) last = first + (last >> 55);                   // few items, or none
        if (i % 4 == 1) first = 0x7FFF'FFFF'FFFF'FFFF - (first >> 9);  // across the middle
        if (i % 4 == 1) last = 0x8000'0000'0000'0000 + (last >> 9);
        if (i == 3) last = top;
        if (first > last) std::swap(first, last);
        const auto told = r.pair.run(first, last);
        const auto in_range = [&](item_set<8> x) {
            std::erase_if(x, [&](const auto& y) { return y.token < first || y.token > last; });
            return x;
        };
        REQUIRE(told.here == in_range(minus(r.sets[1], r.sets[0])));
        REQUIRE(told.there == in_range(minus(r.sets[0], r.sets[1])));
    }
}

TEST_CASE(
    "clients who choose keys of one token, or near each other, change nothing but the number of "
    "messages") {
    rng random(test::seed());
    for (const std::uint64_t spread : {1U, 2U, 100'000U}) {
        replicas<8> r;
        r.fill(random, 2000, 5, 5);
        for (int i = 0; i < 20'000; ++i) {
            auto x = test::random_item<8>(random);
            x.token = uniform_below(random, spread);
            if (i % 1000 != 0) r.add(0, x);
            if (i % 1000 != 1) r.add(1, x);
        }
        const auto told = r.pair.run();
        r.require_exact(told);
        CHECK(told.messages <= 30);
        CHECK(told.bytes < 100'000);
    }
}

TEST_CASE("short hashes that are those of other items cost a message and hide nothing", "[slow]") {
    rng random(test::seed());
    std::size_t messages = 0;
    for (int run = 0; run < 100; ++run) {
        replicas<8> r(
            {.hash_bytes = 1});  // of 30 items in a cell, some have the same in most cases
        r.fill(random, 3000, 60, 60);
        const auto told = r.pair.run();
        r.require_exact(told);
        messages = std::max(messages, told.messages);
    }
    CHECK(messages > 6);
}

TEST_CASE("messages may be lost, repeated and late", "[slow]") {
    rng random(test::seed());
    for (const test::link_troubles& troubles :
         {test::link_troubles{.lost = 30}, {.repeated = 50, .late = 50}, {20, 30, 50}}) {
        for (std::uint64_t i = 0; i < 30; ++i) {
            replicas<32> r({.attempts = 100, .max_message = 2000, .max_items = 10});
            r.fill(random, uniform_below(random, 5000), uniform_below(random, 200), i);
            r.require_exact(
                r.pair.run(0, std::numeric_limits<std::uint64_t>::max(), troubles, random, [] {}));
            CHECK(r.pair.nodes[0].status().running == 0);
        }
    }
}

TEST_CASE("small messages end as large ones do") {
    rng random(test::seed());
    for (const std::size_t max_message : {1U, 100U, 5000U}) {
        replicas<32> r({.max_message = max_message});
        r.fill(random, 2000, 400, 400);
        r.require_exact(r.pair.run());
    }
}

TEST_CASE(
    "sets that change meanwhile: what does not change is named, and nothing that never differed",
    "[slow]") {
    rng random(test::seed());
    for (int run = 0; run < 20; ++run) {
        const unsigned hash_bytes = run % 2 == 0 ? 4 : 1;
        replicas<8> r({.max_message = 3000, .hash_bytes = hash_bytes});
        r.fill(random, 10'000, 100, 100);
        const item_set<8> before[2] = {r.sets[0], r.sets[1]};
        item_set<8> changed;
        const auto told = r.pair.run(0, top, {}, random, [&] {
            for (int node = 0; node < 2; ++node) {
                for (int i = 0; i < 20; ++i) {
                    const auto added = test::random_item<8>(random);
                    r.add(node, added);
                    const auto gone = r.pair.nodes[node].items().select(
                        uniform_below(random, r.pair.nodes[node].items().size()));
                    r.pair.nodes[node].erase(gone);
                    r.sets[node].erase(gone);
                    changed.insert({added, gone});
                }
            }
        });
        REQUIRE(told.end == reconcile_news::finished);
        CHECK(minus(minus(told.here, minus(before[1], before[0])), changed).empty());
        CHECK(minus(minus(told.there, minus(before[0], before[1])), changed).empty());
        if (hash_bytes == 1) continue;
        CHECK(minus(minus(minus(before[1], before[0]), changed), told.here).empty());
        CHECK(minus(minus(minus(before[0], before[1]), changed), told.there).empty());
    }
}

TEST_CASE("events are small, also where the peer has nothing") {
    replicas<8> r({.max_items = 100});
    rng random(test::seed());
    r.fill(random, 0, 20'000, 0);
    replica_pair<8>::reconciler::output out;
    auto& [a, b] = r.pair.nodes;
    REQUIRE(a.reconcile(1, 0, top, {}, out));
    std::size_t told = 0;
    for (int i = 0; a.status().running > 0; ++i) {
        REQUIRE(i < 10'000);
        auto messages = std::exchange(out.messages, {});
        std::size_t items = 0;
        for (const auto& e : out.events) items += e.event.items.size();
        REQUIRE(items <= 100);
        told += items;
        out.clear();
        for (const auto& m : messages)
            (void)(m.to == 1 ? b : a).receive(1 - m.to, m.message, {}, out);
        if (messages.empty()) a.tick({}, out);
    }
    for (const auto& e : out.events) told += e.event.items.size();
    CHECK(told == 20'000);
}

TEST_CASE("a peer that does not answer is asked some times") {
    replica_pair<8>::reconciler a(1, test::cluster_secret, {.timeout = 1s, .attempts = 3});
    replica_pair<8>::reconciler::output out;
    REQUIRE(a.reconcile(1, 0, top, {}, out));
    for (int i = 1; i <= 3; ++i) {
        CHECK(out.messages.size() == static_cast<std::size_t>(i));
        CHECK(a.next_deadline() == steady_time(i * 1s));
        a.tick(steady_time(i * 1s - 1ns), out);
        CHECK(out.events.empty());
        a.tick(steady_time(i * 1s), out);
    }
    REQUIRE(out.events.size() == 1);
    CHECK(out.events[0].event.what == reconcile_news::failed);
    CHECK_FALSE(a.next_deadline().has_value());
    std::string text;
    a.status().append_to(text);
    CHECK(text ==
          "items=0 running=0 finished=0 failed=1 asked=3 repeated=2 answered=0 late=0 "
          "refused_malformed=0 "
          "refused_other_cluster=0");
}

TEST_CASE("what makes no sense is refused") {
    using reconciler = replica_pair<8>::reconciler;
    reconciler a(1, test::cluster_secret, {.max_running = 1});
    reconciler::output out;
    REQUIRE(a.reconcile(1, 0, top, {}, out));
    CHECK(a.reconcile(1, 0, top, {}, out).error() == reconcile_errc::too_many);
    const replication::reconcile_message question = out.messages.at(0).message;
    const auto error_of = [&](reconciler& at, const replication::reconcile_message& m) {
        return at.receive(1, m, {}, out).error();
    };
    reconciler other(1, hash_key{1, 2});
    CHECK(error_of(other, question) == reconcile_errc::other_cluster);
    replication::range_reconciler<16, int> long_ids(1, test::cluster_secret);
    replication::range_reconciler<16, int>::output long_out;
    CHECK(long_ids.receive(1, question, {}, long_out).error() == reconcile_errc::other_cluster);

    auto m = question;
    m.records.push_back(std::byte{0});
    CHECK(error_of(a, m) == reconcile_errc::malformed);
    m = question;
    m.first = 1;
    m.last = 0;
    CHECK(error_of(a, m) == reconcile_errc::malformed);
    // An answer that has not done anything would be asked for again and again.
    CHECK(error_of(a, {.is_answer = true, .number = question.number}) == reconcile_errc::malformed);
    CHECK(a.receive(1, {.is_answer = true, .number = 7}, {}, out).has_value());
    CHECK(a.status().late == 1);
    a.cancel(a.status().running == 1 ? 0 : 1);
    CHECK(a.status().running == 1);
}
