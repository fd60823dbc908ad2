// SPDX-License-Identifier: BSL-1.0

// Ten times the history may cost fifteen times the steps, also where the state grows with the history.

#include <coterie/check/linearizable.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/check/counter_model.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/recorded_store.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/unordered_queue_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/check/whole_set_model.hpp>
#include <coterie/core/random.hpp>

#include "check/long_history.hpp"
#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;

namespace {

/// `make(n)` gives the function that makes the operations of a history of n.
template <class M, class Make>
void check_growth(test::history_shape shape, Make make, check::answer expected = check::answer::yes,
                  std::size_t least = 2'000) {
    std::vector<std::uint64_t> costs;
    for (const std::size_t n : {least, 10 * least}) {
        rng random(1, "growth");
        shape.operations = n;
        const auto h = test::long_history<M>(random, shape, make(n));
        costs.push_back(
            test::steps_of([&] { CHECK(check::linearizable(h, M()).answer == expected); }));
    }
    CHECK(costs[1] <= 15 * costs[0]);
}

constexpr test::history_shape in_turn{}, overlapping{.slack = 6};

}  // namespace

TEST_CASE("the cost of a set grows like its history") {
    using set = check::whole_set_model<std::size_t>;
    // Elements come in descending order. Of each four, the last removes the one before it, if any does.
    const auto calls = [](bool removes, bool loses) {
        return [=](std::size_t n) {
            return
                [=, all = set::output()](std::size_t i, set::input& in, set::output& out) mutable {
                    if (i + 1 == n) {
                        out = all;
                    } else if (removes && i % 4 == 3) {
                        in = {check::whole_set_call::remove, all.back()};
                        all.pop_back();
                    } else {
                        in = {check::whole_set_call::add, n - i};
                        if (!loses || i != n / 2) all.push_back(in.value);
                    }
                };
        };
    };
    check_growth<set>(in_turn, calls(false, false));
    check_growth<set>({.slack = 100, .unknown = 0.1}, calls(false, false));
    check_growth<set>({.slack = 100}, calls(false, true), check::answer::no);
    check_growth<set>(in_turn, calls(true, false));
    check_growth<set>({.slack = 10, .unknown = 0.01}, calls(true, false));
}

TEST_CASE("the cost of a set with concurrent removals and reads grows like its history") {
    using set = check::whole_set_model<std::size_t>;
    // Each element is removed three writes after its add. The read at `stale` percent still has an old one.
    const auto calls = [](std::size_t values, std::size_t stale) {
        return [=](std::size_t n) {
            return
                [=, all = set::state()](std::size_t i, set::input& in, set::output& out) mutable {
                    const std::size_t writes = i - i / 50, newest = writes / 2;
                    if (i % 50 == 49) {
                        out = all;
                        if (i + 1 == n / 100 * stale) out.push_back((newest - 10) % values);
                    } else if (writes % 2 == 0) {
                        in = {check::whole_set_call::add, newest % values};
                    } else {
                        in = {check::whole_set_call::remove, (newest - 1) % values};
                    }
                    (void)set().step(all, in, nullptr);
                };
        };
    };
    check_growth<set>({.slack = 10, .unknown = 0.001}, calls(1'000'000, 0));
    check_growth<set>({.slack = 10, .unknown = 0.001}, calls(5, 0));
    for (const std::size_t stale : {10U, 50U, 100U})
        check_growth<set>({.slack = 10}, calls(1'000'000, stale), check::answer::no);
}

TEST_CASE("the cost of the blame grows like the history, even if much of it is to blame") {
    using one_register = check::register_model<std::size_t>;
    // Each earlier write of the stale value would explain the last read, if its outcome were unknown.
    const auto calls = [](std::size_t n) {
        return [=](std::size_t i, one_register::input& in, one_register::output& out) {
            if (i % 2 == 0)
                in = {check::register_call::write, i / 2 % 5};
            else
                out.value = (i + 1 == n ? i / 2 + 1 : i / 2) % 5;
        };
    };
    check_growth<one_register>(in_turn, calls, check::answer::no, 500);
}

TEST_CASE("the cost of a queue grows like its history") {
    using queue = check::queue_model<std::size_t>;
    const auto calls = [](std::size_t values) {
        return [=](std::size_t n) {
            return [=](std::size_t i, queue::input& in, queue::output& out) {
                if (i < n / 2)
                    in = {check::queue_call::enqueue, i % values};
                else
                    out = (i - n / 2) % values;
            };
        };
    };
    check_growth<queue>(overlapping, calls(1'000'000));
    check_growth<queue>(in_turn, calls(7));
    check_growth<check::unordered_queue_model<std::size_t>>(overlapping, calls(1'000'000));
}

TEST_CASE("the cost of appends to a string grows like their history") {
    check_growth<check::key_value_model>(overlapping, [](std::size_t n) {
        return [=, all = std::string()](std::size_t i, check::key_value_input& in,
                                        std::string& out) mutable {
            if (i + 1 == n) return void(out = all);
            in = {.kind = check::key_value_call::append, .value = std::to_string(i) + ";"};
            all += in.value;
        };
    });
}

TEST_CASE("the cost of a counter, a register and a store grows like their history") {
    check_growth<check::counter_model>(overlapping, [](std::size_t) {
        return [](std::size_t i, check::counter_input& in, check::counter_model::output& out) {
            if (i % 2 == 0)
                in = {check::counter_call::add, 1};
            else
                out = static_cast<std::int64_t>(i / 2 + 1);
        };
    });
    using one_register = check::register_model<std::size_t>;
    check_growth<one_register>(overlapping, [](std::size_t) {
        return [](std::size_t i, one_register::input& in, one_register::output& out) {
            if (i % 2 == 0)
                in = {check::register_call::write, i};
            else
                out.value = i - 1;
        };
    });
    using store = check::recorded_store;
    check_growth<store>(overlapping, [](std::size_t) {
        return [](std::size_t i, store::input& in, store::output& out) {
            in = {{check::store_call::write, i, i}, {check::store_call::read, i / 2, {}}};
            out = {i / 2};
        };
    });
}
