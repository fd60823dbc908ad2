// SPDX-License-Identifier: BSL-1.0
#include <coterie/check/recorded_store.hpp>

#include <chrono>
#include <cstddef>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using check::recorded_value;

namespace {

/// The same store, which tells the search nothing more.
struct silent_store {
    using state = check::recorded_store::state;
    using input = check::recorded_store::input;
    using output = check::recorded_store::output;
    check::recorded_store store;

    state initial() const { return store.initial(); }
    std::size_t hash(const state& s) const { return store.hash(s); }
    bool step(state& s, const input& in, const output* out) const { return store.step(s, in, out); }
};

using history = check::history_of<silent_store>;

steady_time at(int t) { return steady_time(std::chrono::nanoseconds(t)); }

/// Transactions that overlap, of two keys, with outputs at random.
history random_history(rng& random) {
    const std::vector<recorded_value> values{{},
                                             1,
                                             2,
                                             *recorded_value::parse("[1]"),
                                             *recorded_value::parse("[2]"),
                                             *recorded_value::parse("[1 2]")};
    history h;
    const int transactions = uniform_between(random, 2, 7);
    for (int i = 0; i < transactions; ++i) {
        silent_store::input in;
        silent_store::output out;
        for (int k = uniform_between(random, 1, 2); k > 0; --k) {
            const auto kind = static_cast<check::store_call>(uniform_below(random, 3u));
            in.push_back({kind, uniform_below(random, 2u), uniform_between(random, 1, 2)});
            if (kind == check::store_call::read)
                out.push_back(values[uniform_below(random, values.size())]);
        }
        const int begin = uniform_between(random, 0, 20);
        const auto id = h.invoke(0, in, at(begin));
        if (bernoulli(random, 0.6)) h.complete(id, out, at(begin + uniform_between(random, 0, 8)));
    }
    return h;
}

}  // namespace

TEST_CASE("what a store tells the search does not change the verdict", "[slow]") {
    rng random(test::seed(), "store");
    int good = 0, bad = 0;
    for (int round = 0; round < 20'000; ++round) {
        const history h = random_history(random);
        const check::answer expected = check::is_linearizable(h, silent_store());
        const check::verdict v = check::linearizable(h, check::recorded_store());
        if (v.answer != expected) FAIL("said " << describe(v.answer));
        ++(v ? good : bad);
        if (v) continue;
        // The part alone is bad.
        history part;
        for (const auto& op : h) part.invoke(op.client, op.input, op.invoked);
        for (const auto id : v.offending) part.complete(id, *h[id].output, h[id].ended);
        if (check::is_linearizable(part, silent_store()) != check::answer::no)
            FAIL("blames too little");
    }
    CHECK(good > 1000);
    CHECK(bad > 1000);
}

TEST_CASE("a stale read of a store is blamed on few transactions") {
    using enum check::store_call;
    history h;
    const auto add = [&](const silent_store::input& in, const silent_store::output& out) {
        const int t = static_cast<int>(2 * h.size());
        h.complete(h.invoke(0, in, at(t)), out, at(t + 1));
    };
    for (int i = 0; i < 500; ++i) add({{write, 7, i}, {write, i % 5, i}}, {});
    add({{read, 7, {}}}, {3});
    const check::verdict v = check::linearizable(h, check::recorded_store(), {.steps = 20'000});
    CHECK(v.offending == std::vector<check::operation_id>{3, 499, 500});
}
