// SPDX-License-Identifier: BSL-1.0

// The stand-ins against the search with the models' own states, on histories that are too long for all orders.

#include <algorithm>
#include <cstddef>

#include <coterie/check/history.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/check/whole_set_model.hpp>
#include <coterie/core/random.hpp>

#include "check/long_history.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

/// A derived model has no stand-in.
template <class M>
struct searched : M {};

/// Exchanges two outputs of each history, which often makes it wrong.
template <class M, class Make>
void compare_verdicts(rng& random, int rounds, Make make) {
    int good = 0, bad = 0;
    for (int round = 0; round < rounds; ++round) {
        const check::history_of<M> right = make();
        const std::size_t a = uniform_below(random, right.size());
        const std::size_t b = std::min(a + uniform_below(random, 4U), right.size() - 1);
        check::history_of<M> h;
        for (check::operation_id id = 0; id < right.size(); ++id) {
            const auto& op = right[id];
            const auto& output = right[id == a ? b : id == b ? a : id].output;
            h.invoke(op.client, op.input, op.invoked);
            if (op.output.has_value()) h.complete(id, output.value_or(*op.output), op.ended);
        }
        const check::answer expected = check::is_linearizable(h, searched<M>());
        if (check::is_linearizable(h, M()) != expected) FAIL("round " << round);
        ++(expected == check::answer::yes ? good : bad);
    }
    CHECK(good > rounds / 20);
    CHECK(bad > rounds / 20);
}

test::history_shape any_shape(rng& random, std::size_t operations) {
    return {operations, uniform_between(random, 0, 8), bernoulli(random, 0.5) ? 0 : 0.1};
}

}  // namespace

TEST_CASE("a queue of different values has the verdict of the search") {
    using queue = check::queue_model<std::size_t>;
    rng random(test::seed(), "queue");
    compare_verdicts<queue>(random, 2000, [&] {
        std::size_t first = 0, end = 0;
        return test::long_history<queue>(random, any_shape(random, 12),
                                         [&](std::size_t, queue::input& in, queue::output& out) {
                                             if (bernoulli(random, 0.5))
                                                 in = {check::queue_call::enqueue, end++};
                                             else if (first != end)
                                                 out = first++;
                                         });
    });
}

TEST_CASE("a set has the verdict of the search, with removals and without") {
    using set = check::whole_set_model<std::size_t>;
    rng random(test::seed(), "set");
    const auto compare = [&](int rounds, std::size_t operations, std::size_t values, double writes,
                             double removing) {
        compare_verdicts<set>(random, rounds, [&] {
            set::state s;
            const double removals = bernoulli(random, 0.2) ? 0 : removing;
            auto shape = any_shape(random, operations);
            shape.unknown /= static_cast<double>(operations) / 12;
            return test::long_history<set>(
                random, shape, [&](std::size_t, set::input& in, set::output& out) {
                    if (bernoulli(random, writes))
                        in = {bernoulli(random, removals) ? check::whole_set_call::remove
                                                          : check::whole_set_call::add,
                              uniform_below(random, values)};
                    (void)set().step(s, in, nullptr);
                    out = s;
                });
        });
    };
    compare(2000, 12, 8, 0.6, 0.05);
    compare(2000, 16, 2, 0.6, 0.5);
    compare(1000, 40, 4, 0.7, 0.5);
    compare(100, 200, 400, 0.6, 0.1);
}
