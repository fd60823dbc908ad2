// SPDX-License-Identifier: BSL-1.0

// What bytes cost that a peer has made to be slow: sets of events and siblings with many names and many gaps. To
// decode and to join them takes n log n steps at most.

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/causality/stability_frontier.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;
using test::cost;

namespace {

using number = std::uint64_t;
using context = causality::causal_context<number>;
using vector = causality::version_vector<number>;
using siblings = causality::dotted_version_vector_set<number, number>;
using retired = causality::retired_replicas<number>;

/// Measures parts of a work on inputs of two sizes.
class growth {
public:
    template <class F>
    void measure(const char* what, F&& f) {
        if (costs_.size() == at_) costs_.push_back({what, {}});
        costs_[at_++].second.push_back({size_, test::steps_of(f) + 1});  // a step at least
    }

    /// Calls `f(n)` for each size.
    template <class F>
    void check(F&& f) {
        for (const number n : {1'000U, 16'000U}) {
            size_ = static_cast<std::size_t>(n);
            at_ = 0;
            f(n);
        }
        for (const auto& [what, costs] : costs_) {
            INFO(what << ": " << costs[0].steps << " steps and " << costs[1].steps);
            CHECK(test::exponent_of(costs) < 1.3);
        }
    }

private:
    std::vector<std::pair<const char*, std::vector<cost>>> costs_;
    std::size_t at_ = 0;
    std::size_t size_ = 0;
};

/// Every second of `n` numbers, from `first` on.
template <class F>
void for_each_second(number first, number n, F&& f) {
    for (number i = first; i < n; i += 2) f(i);
}

}  // namespace

TEST_CASE("no gaps and no names of a peer make a causal_context slow") {
    for (const bool is_one_replica : {true, false}) {
        INFO((is_one_replica ? "a replica with gaps" : "many replicas with gaps"));
        growth g;
        g.check([&](number n) {
            const auto event = [&](number i) {
                return is_one_replica ? causality::dot<number>{7, i + 2}
                                      : causality::dot<number>{i / 4 + 1, i % 4 * 3 + 2};
            };
            std::vector<causality::dot<number>> even, odd;
            for_each_second(0, n, [&](number i) { even.push_back(event(i)); });
            for_each_second(1, n, [&](number i) { odd.push_back(event(i)); });
            for (std::size_t i = odd.size(); i > 1; --i) {
                std::swap(odd[i - 1], odd[detail::mix64(i) % i]);
            }
            context a, b;
            g.measure("insert_all", [&] { a.insert_all(even); });
            g.measure("insert_all, in no order", [&] { b.insert_all(odd); });
            context both = a;
            g.measure("merge", [&] { both.merge(b); });
            const auto bytes = encode(both);
            g.measure("decode", [&] { REQUIRE(decode<context>(bytes) == both); });
            context rest;
            g.measure("without", [&] { rest = both.without(a); });
            REQUIRE(rest == b);
            g.measure("compare", [&] { REQUIRE(happened_before(a, both)); });
        });
    }
}

TEST_CASE("no names of a peer make a version_vector or siblings slow") {
    growth g;
    g.check([&](number n) {
        vector a, b;
        siblings x, y;
        for_each_second(0, n, [&](number i) { a.raise(i + 1, 3); });
        for_each_second(1, n, [&](number i) { b.raise(i + 1, 3); });
        vector both = a;
        g.measure("merge of clocks", [&] { both.merge(b); });
        g.measure("put", [&] { REQUIRE(x.put(a, 1, 1).has_value()); });
        g.measure("put with the context of somebody else",
                  [&] { REQUIRE(x.put(b, 2, 2).has_value()); });
        REQUIRE(y.put(b, 3, 3).has_value());
        g.measure("merge of siblings", [&] { y.merge(x); });
        const auto bytes = encode(y);
        g.measure("decode of siblings", [&] { REQUIRE(decode<siblings>(bytes) == y); });
        CHECK(y.size() == 2);
    });
}

TEST_CASE("retired replicas that a peer still has are forgotten in one go") {
    growth g;
    g.check([&](number n) {
        retired gone;
        context here, theirs;
        for (number i = 1; i <= n; ++i) {
            theirs.insert_range({i, 1, 3});
            if (i % 2 == 0) {
                REQUIRE(gone.retire(i, 3).has_value());
            } else {
                here.insert_range({i, 1, 3});
            }
        }
        const context before = here;
        g.measure("restore_in", [&] { gone.restore_in(here, theirs); });
        REQUIRE(here == theirs);
        g.measure("forget_in", [&] { gone.forget_in(here); });
        REQUIRE(here == before);
    });
}
