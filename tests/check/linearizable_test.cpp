// SPDX-License-Identifier: BSL-1.0
#include <coterie/check/linearizable.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/check/counter_model.hpp>
#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/set_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/check/whole_set_model.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

steady_time at(std::int64_t t) { return steady_time(std::chrono::nanoseconds(t)); }

using one_register = check::register_model<int>;
constexpr auto writes = check::register_call::write, swaps = check::register_call::cas;

struct recorder {
    check::history_of<one_register> h;

    check::operation_id wrote(int value, int from, int to) {
        const auto id = h.invoke(0, {writes, value}, at(from));
        h.complete(id, {}, at(to));
        return id;
    }
    check::operation_id saw(std::optional<int> value, int from, int to) {
        const auto id = h.invoke(1, {}, at(from));
        h.complete(id, {.value = value}, at(to));
        return id;
    }
    check::verdict judged(const check::search_limits& limits = {}) const {
        return check::linearizable(h, one_register(), limits);
    }
};

/// A store of strings that counts its steps, and tells the search nothing more.
struct counted_store {
    using state = std::string;
    using input = check::key_value_input;
    using output = std::string;
    static inline std::uint64_t steps = 0;

    state initial() const { return {}; }
    const std::string& key(const input& in) const { return in.key; }
    bool step(state& s, const input& in, const output* out) const {
        ++steps;
        return check::key_value_model().step(s, in, out);
    }
};

/// Appends that overlap and a read that no order of them explains: to know that takes all orders.
void add_hard_key(check::history_of<counted_store>& h, const std::string& key) {
    using enum check::key_value_call;
    for (int i = 0; i < 12; ++i)
        h.complete(h.invoke(0, {append, key, std::to_string(i)}, at(0)), {}, at(100));
    h.complete(h.invoke(0, {get, key, ""}, at(101)), "no such", at(102));
}

/// Counts what is allocated and not yet freed.
template <class T>
struct counting_allocator {
    using value_type = T;
    static inline std::size_t held = 0, most = 0;

    counting_allocator() = default;
    T* allocate(std::size_t n) {
        held += n * sizeof(T);
        most = std::max(most, held);
        return std::allocator<T>().allocate(n);
    }
    void deallocate(T* p, std::size_t n) {
        held -= n * sizeof(T);
        std::allocator<T>().deallocate(p, n);
    }
    friend bool operator==(counting_allocator, counting_allocator) { return true; }
};

/// A list that is long at first, and what was added to it.
struct long_list {
    using state = std::vector<int, counting_allocator<int>>;
    using input = int;
    using output = bool;

    state initial() const { return state(1000); }
    std::size_t hash(const state& s) const {
        std::size_t all = 0;
        for (const int x : s) all = 31 * all + static_cast<unsigned>(x);
        return all;
    }
    bool step(state& s, input x, const output* given) const {
        s.push_back(x);
        return given == nullptr || *given;
    }
};

/// Accounts with money, of which a read gives all.
struct bank {
    using state = std::vector<int>;
    struct input {
        std::size_t from = 0, to = 0;  // the same: a read
        int amount = 0;
        friend bool operator==(const input&, const input&) = default;
    };
    using output = std::vector<int>;

    state initial() const { return {1000, 1000, 1000, 1000, 1000}; }
    std::size_t hash(const state& s) const { return check::queue_model<int>().hash(s); }
    bool step(state& s, const input& in, const output* given) const {
        s[in.from] -= in.amount;
        s[in.to] += in.amount;
        return !only_reads(in, given) || given == nullptr || *given == s;
    }
    bool only_reads(const input& in, const output* /*unused*/) const { return in.from == in.to; }
};

/// A history of clients that nearly always have an operation open. `next()` is what a client asks, `happens(input)`
/// does it and gives the output.
template <check::model M, class Next, class Happens>
check::history_of<M> history_of_clients(rng& random, int clients, int operations, Next next,
                                        Happens happens) {
    struct planned {
        int client, invoked, happens, ended;
        M::input input;
    };
    std::vector<planned> plan;
    std::vector<int> free_at(static_cast<std::size_t>(clients));
    for (int i = 0; i < operations; ++i) {
        int& t = free_at[static_cast<std::size_t>(i % clients)];
        planned p{i % clients, t + uniform_between(random, 1, 20), 0, 0, next()};
        p.happens = p.invoked + uniform_between(random, 1, 100);
        t = p.ended = p.happens + uniform_between(random, 1, 100);
        plan.push_back(std::move(p));
    }
    std::sort(plan.begin(), plan.end(),
              [](const planned& a, const planned& b) { return a.happens < b.happens; });
    check::history_of<M> h;
    for (const planned& p : plan) {
        const auto id = h.invoke(static_cast<check::client_id>(p.client), p.input, at(p.invoked));
        h.complete(id, happens(p.input), at(p.ended));
    }
    return h;
}

static_assert(check::model<bank> && !check::keyed_model<bank>);
static_assert(check::keyed_model<check::key_value_model> &&
              check::keyed_model<check::set_model<int>>);
static_assert(check::reading_model<one_register> && !check::growing_model<one_register>);
static_assert(check::growing_model<check::key_value_model>);
static_assert(check::described_model<one_register> && !check::described_model<bank>);

}  // namespace

TEST_CASE("an empty history is linearizable") { CHECK(recorder().judged()); }

TEST_CASE("a read gives what was written last") {
    recorder r;
    r.wrote(1, 0, 1);
    r.wrote(2, 2, 3);
    r.saw(2, 4, 5);
    CHECK(r.judged());
    r.saw(1, 6, 7);
    const check::verdict v = r.judged();
    CHECK(v.answer == check::answer::no);
    CHECK(v.reason ==
          "no order of the operations explains operation 3 of client 1, read: 1\n"
          "  client 0: write 1\n"
          "  client 1: read: 2\n"
          "  client 1: read: 1");
    // The first write must be over before the read of 2, and that before the read of 1.
    CHECK(v.offending == std::vector<check::operation_id>{0, 2, 3});
}

TEST_CASE("a register holds at first what its model says") {
    const auto at = [](int t) { return steady_time(std::chrono::nanoseconds(t)); };
    check::history_of<one_register> h;
    h.complete(h.invoke(7, {}, at(0)), {.value = 3}, at(1));
    CHECK(check::linearizable(h, one_register{.at_first = 3}));
    CHECK(check::linearizable(h, one_register{.at_first = 4}).reason ==
          "no order of the operations explains operation 0 of client 7, read: 3; the register held "
          "4 at "
          "first\n  client 7: read: 3");
    CHECK_THAT(check::linearizable(h, one_register()).reason,
               Catch::Matchers::ContainsSubstring("the register held nil at first"));
    // A write may explain the 3, so that the value at first is not what is wrong.
    h.complete(h.invoke(8, {check::register_call::write, 3}, at(2)), {}, at(3));
    CHECK_THAT(check::linearizable(h, one_register()).reason,
               !Catch::Matchers::ContainsSubstring("at first"));
}

TEST_CASE("a reason lists no more operations than a person reads") {
    const auto at = [](int t) { return steady_time(std::chrono::nanoseconds(t)); };
    check::history_of<check::counter_model> h;
    for (int t = 0; t < 30; ++t)
        h.complete(h.invoke(0, {check::counter_call::add, 1}, at(2 * t)), {}, at(2 * t + 1));
    h.complete(h.invoke(1, {}, at(60)), 29, at(61));
    const check::verdict v = check::linearizable(h, check::counter_model());
    CHECK(v.offending.size() == 31);
    CHECK(std::count(v.reason.begin(), v.reason.end(), '\n') == 21);
    CHECK_THAT(v.reason, Catch::Matchers::EndsWith("\n  and 11 more"));
}

TEST_CASE("what overlaps may come in either order") {
    recorder r;
    r.wrote(1, 0, 1);
    r.wrote(2, 2, 10);
    r.saw(2, 3, 4);
    SECTION("but all see the same") {
        r.saw(1, 5, 6);
        CHECK_FALSE(r.judged());
    }
    SECTION("so a later read sees it too") {
        r.saw(2, 5, 6);
        CHECK(r.judged());
    }
}

TEST_CASE("an operation that begins when another ends is concurrent with it") {
    recorder r;
    r.wrote(1, 0, 5);
    SECTION("at the same time") {
        r.saw(std::nullopt, 5, 6);
        CHECK(r.judged());
    }
    SECTION("a nanosecond later") {
        r.saw(std::nullopt, 6, 7);
        CHECK_FALSE(r.judged());
    }
}

TEST_CASE("an operation of unknown outcome happens once, late, or never") {
    recorder r;
    r.h.invoke(2, {writes, 7}, at(0));
    r.saw(std::nullopt, 1, 2);
    CHECK(r.judged());
    r.saw(7, 3, 4);
    CHECK(r.judged());
    r.wrote(8, 5, 6);
    CHECK(r.judged());
    r.saw(7, 7, 8);
    CHECK_FALSE(r.judged());
}

TEST_CASE("an operation of unknown outcome does not happen before it is invoked") {
    recorder r;
    r.saw(7, 0, 1);
    r.h.invoke(2, {writes, 7}, at(2));
    CHECK_FALSE(r.judged());
}

TEST_CASE("what failed did not happen") {
    recorder r;
    r.h.fail(r.h.invoke(2, {writes, 7}, at(0)), at(1));
    r.saw(7, 2, 3);
    CHECK_FALSE(r.judged());
}

TEST_CASE("writes that timed out take effect late, each once") {
    recorder r;
    r.wrote(4, 0, 1);
    for (const int value : {4, 0, 0}) r.h.invoke(2, {writes, value}, at(2));
    int t = 3;
    for (const int value : {4, 0, 0, 4, 0}) {
        r.saw(value, t, t + 1);
        t += 2;
        CHECK(r.judged());
    }
    r.saw(4, t, t + 1);
    CHECK_FALSE(r.judged());
}

TEST_CASE("compare-and-set says whether it wrote") {
    recorder r;
    r.wrote(1, 0, 1);
    const auto swap = [&](int from, int to, bool swapped, int t) {
        r.h.complete(r.h.invoke(1, {swaps, to, from}, at(t)), {.swapped = swapped}, at(t + 1));
    };
    swap(1, 2, true, 2);
    swap(1, 3, false, 4);
    r.saw(2, 6, 7);
    CHECK(r.judged());
    swap(2, 3, false, 8);
    CHECK_FALSE(r.judged());
}

TEST_CASE("a search gives up at its limits") {
    recorder r;
    for (int i = 0; i < 12; ++i) r.wrote(i, 0, 100);
    r.saw(1, 101, 102);
    r.saw(2, 103, 104);
    CHECK(r.judged().answer == check::answer::no);
    const check::verdict v = r.judged({.steps = 100});
    CHECK(v.answer == check::answer::unknown);
    CHECK_THAT(v.reason, Catch::Matchers::StartsWith("gave up after "));
    CHECK(v.offending.empty());
    CHECK_FALSE(v);
    CHECK(r.judged({.bytes = 10'000}).answer == check::answer::unknown);
}

TEST_CASE("all limits are valid: the default, and each field alone") {
    recorder good, bad;
    for (recorder* const r : {&good, &bad}) {
        r->wrote(1, 0, 1);
        r->saw(r == &good ? 1 : 2, 2, 3);
    }
    const auto check_answers = [&](const check::search_limits& limits, bool is_enough) {
        CHECK(limits.find_bad() == nullptr);
        CHECK(good.judged(limits).answer ==
              (is_enough ? check::answer::yes : check::answer::unknown));
        CHECK(bad.judged(limits).answer ==
              (is_enough ? check::answer::no : check::answer::unknown));
    };
    check_answers({}, true);
    check_answers({.steps = 0}, false);
    check_answers({.steps = ~std::uint64_t{0}}, true);
    check_answers({.bytes = 0}, false);
    check_answers({.bytes = ~std::size_t{0}}, true);
}

TEST_CASE("a reason has no control characters of a key or a value") {
    check::history_of<check::key_value_model> h;
    h.complete(h.invoke(0, {check::key_value_call::get, "k\x1b[2J", ""}, at(0)),
               "\xe6\x9d\xb1\n\xc2\x9b\xff", at(1));
    const std::string call = "get k\\x1B[2J: \"\xe6\x9d\xb1\\n\\x9B\xef\xbf\xbd\"";
    CHECK(check::linearizable(h, check::key_value_model()).reason ==
          "no order of the operations explains operation 0 of client 0, " + call +
              "\n  client 0: " + call);
}

TEST_CASE("limits are for all keys together") {
    check::history_of<counted_store> h;
    for (const char* key : {"a", "b", "c", "d", "e", "f", "g", "h"}) add_hard_key(h, key);
    counted_store::steps = 0;
    CHECK(check::linearizable(h, counted_store(), {.steps = 10'000}).answer ==
          check::answer::unknown);
    CHECK(counted_store::steps > 9'000);
    CHECK(counted_store::steps <= 10'000);
}

TEST_CASE("a bad key is found beside others that are too hard") {
    check::history_of<counted_store> h;
    for (const char* key : {"a", "b", "c"}) add_hard_key(h, key);
    const auto id = h.invoke(0, {check::key_value_call::get, "wrong", ""}, at(101));
    h.complete(id, "no such", at(102));
    counted_store::steps = 0;
    const check::verdict v = check::linearizable(h, counted_store());
    CHECK(v.answer == check::answer::no);
    CHECK(v.offending == std::vector{id});
    CHECK(counted_store::steps < 10'000);
}

TEST_CASE("what states hold on the heap counts as memory") {
    check::history_of<long_list> h;
    for (int i = 0; i < 12; ++i) h.complete(h.invoke(0, i, at(0)), true, at(100));
    h.complete(h.invoke(0, 12, at(101)), false, at(102));
    using allocated = counting_allocator<int>;
    allocated::most = allocated::held;
    constexpr std::size_t bytes = 4 << 20;
    const check::verdict v = check::linearizable(h, long_list(), {100'000, bytes});
    CHECK(v.answer == check::answer::unknown);
    CHECK_THAT(v.reason, Catch::Matchers::ContainsSubstring("memory"));
    CHECK(allocated::most > bytes / 4);
    CHECK(allocated::most <= bytes);
    CHECK(allocated::held == 0);
}

TEST_CASE("many operations open at once, more than a word has bits") {
    recorder r;
    for (int i = 0; i < 150; ++i) r.h.invoke(static_cast<check::client_id>(i), {writes, i}, at(i));
    for (int i = 0; i < 100; ++i) r.wrote(1000 + i, 0, 1000);
    for (int i = 140; i < 150; ++i) r.saw(i, 1000 + i, 1000 + i);
    CHECK(r.judged());
    r.saw(140, 2000, 2001);
    CHECK(r.judged({.steps = 100'000}).answer != check::answer::yes);
}

TEST_CASE("fifty clients that append to ten strings") {
    using enum check::key_value_call;
    rng random(1, "fifty clients");  // always the same: what a search costs depends on the history
    std::map<std::string, std::string> strings;
    int number = 0;
    auto h = history_of_clients<check::key_value_model>(
        random, 50, 3000,
        [&] {
            const std::string key = std::to_string(uniform_below(random, 10u));
            if (bernoulli(random, 0.5)) return check::key_value_input{get, key, ""};
            return check::key_value_input{append, key, std::to_string(number++) + ";"};
        },
        [&](const check::key_value_input& in) {
            std::string& s = strings[in.key];
            if (in.kind == append) s += in.value;
            return in.kind == get ? s : std::string();
        });
    const check::search_limits limits{.steps = 1'000'000};
    CHECK(check::is_linearizable(h, check::key_value_model(), limits) == check::answer::yes);
    // A read that has lost what was appended first.
    h.complete(h.invoke(0, {get, "3", ""}, at(1'000'000)), strings["3"].substr(1), at(1'000'001));
    CHECK(check::is_linearizable(h, check::key_value_model(), limits) == check::answer::no);
}

TEST_CASE("transfers between accounts") {
    rng random(1, "bank");
    const bank m;
    auto accounts = m.initial();
    const auto h = history_of_clients<bank>(
        random, 10, 2500,
        [&] {
            if (bernoulli(random, 0.5)) return bank::input{};
            const std::size_t from = uniform_below(random, 5u);
            return bank::input{from, (from + 1) % 5, uniform_between(random, 1, 5)};
        },
        [&](const bank::input& in) {
            m.step(accounts, in, nullptr);
            return accounts;
        });
    CHECK(check::is_linearizable(h, m, {.steps = 10'000'000}) == check::answer::yes);
}

TEST_CASE("a stale read at the end of many writes is blamed on few of them") {
    recorder r;
    for (int i = 0; i < 1000; ++i) r.wrote(i, 2 * i, 2 * i + 1);
    const auto stale = r.saw(3, 2000, 2001);
    const check::verdict v = r.judged({.steps = 20'000});
    CHECK(v.answer == check::answer::no);
    // The write of 3, the last one and the read.
    CHECK(v.offending == std::vector<check::operation_id>{3, 999, stale});
    CHECK_THAT(v.reason, !Catch::Matchers::ContainsSubstring("larger"));
}

TEST_CASE("an element that leaves a queue too soon, or twice, is blamed on few operations") {
    using queue = check::queue_model<int>;
    check::history_of<queue> h;
    const auto add = [&](const queue::input& in, const queue::output& out) {
        const auto t = static_cast<std::int64_t>(2 * h.size());
        h.complete(h.invoke(0, in, at(t)), out, at(t + 1));
    };
    for (int i = 0; i < 300; ++i) add({check::queue_call::enqueue, i}, {});
    const check::search_limits limits{.steps = 20'000};
    SECTION("too soon") {
        add({}, 200);
        // Such as the first element and the dequeue: the enqueue of 200 came later.
        CHECK(check::linearizable(h, queue(), limits).offending.size() == 2);
    }
    SECTION("twice") {
        for (int i = 0; i < 100; ++i) add({}, i);
        add({}, 40);
        const check::verdict v = check::linearizable(h, queue(), limits);
        CHECK(v.answer == check::answer::no);
        CHECK(v.offending.size() <= 3);
    }
}

TEST_CASE("an element that a set has lost is blamed on its add and the read") {
    using set = check::whole_set_model<int>;
    check::history_of<set> h;
    set::output all;
    const auto add = [&](const set::input& in, const set::output& out) {
        const auto t = static_cast<std::int64_t>(2 * h.size());
        h.complete(h.invoke(0, in, at(t)), out, at(t + 1));
    };
    for (int i = 0; i < 200; ++i) {
        add({check::whole_set_call::add, i}, {});
        all.push_back(i);
        add({}, all);
    }
    all.erase(all.begin() + 10);
    add({}, all);
    const check::verdict v = check::linearizable(h, set(), {.steps = 100'000});
    CHECK(v.offending == std::vector<check::operation_id>{20, 400});
    CHECK_THAT(v.reason, !Catch::Matchers::ContainsSubstring("larger"));
}

TEST_CASE("a long history of one client needs no more memory than its states") {
    struct queue : check::queue_model<int> {};  // A derived model is searched with its own states.
    check::history_of<queue> h;
    for (int i = 0; i < 4000; ++i) {
        const bool adds = i < 2000;
        const queue::input in{adds ? check::queue_call::enqueue : check::queue_call::dequeue, i};
        h.complete(h.invoke(0, in, at(2 * i)), adds ? queue::output() : i - 2000, at(2 * i + 1));
    }
    // All its states together take 16 MB.
    CHECK(check::is_linearizable(h, queue(), {.bytes = 2 << 20}) == check::answer::yes);
}

TEST_CASE("reads beside one client that writes need no more memory") {
    using enum check::key_value_call;
    check::history_of<check::key_value_model> h;
    std::string text;
    for (int i = 0; i < 3000; ++i) {
        const int t = 10 * i;
        // It begins before the append, and sees it.
        const auto read = h.invoke(1, {get, "k", ""}, at(t));
        h.complete(h.invoke(0, {append, "k", "x"}, at(t + 1)), "", at(t + 2));
        h.complete(read, text += 'x', at(t + 3));
    }
    // All its states together take 4.5 MB.
    struct strings : check::key_value_model {};
    CHECK(check::is_linearizable(h, strings(), {.bytes = 2 << 20}) == check::answer::yes);
}
