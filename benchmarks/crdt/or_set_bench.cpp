// SPDX-License-Identifier: BSL-1.0

// Sets of 3 to a million integers or strings, beside the same set in a sorted vector and in a hash table. Then sets
// of a million 64-bit elements beside what the bare data would cost: a std::set_union over sorted entries of an
// element and its dot, 16 bytes each, and a memcmp of as many.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_set.hpp>

#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace {

using bench::at_most;
using bench::measure;
using set = coterie::crdt::or_set<std::uint64_t, std::uint64_t>;

struct entry {
    std::uint64_t element;
    std::uint64_t dot;
    friend auto operator<=>(const entry&, const entry&) = default;
};

/// Different elements, in no order.
std::vector<std::uint64_t> elements(std::size_t n) {
    coterie::rng random(1, "elements");
    std::vector<std::uint64_t> drawn(n);
    for (auto& x : drawn) x = random();
    return drawn;
}

/// Adds some of the elements, as the events of a replica.
void add_all(set& s, std::uint64_t replica, const std::vector<std::uint64_t>& from,
             std::size_t begin, std::size_t end) {
    for (std::size_t i = begin; i < end; ++i) (void)s.add(replica, from[i]);
}

/// Two states of n elements each, of which the first `common` are the same.
std::pair<set, set> two_states(std::size_t n, std::size_t common) {
    const auto all = elements(2 * n - common);
    set a;
    add_all(a, 1, all, 0, common);
    set b = a;
    add_all(a, 2, all, common, n);
    add_all(b, 3, all, n, 2 * n - common);
    return {std::move(a), std::move(b)};
}

std::pair<std::vector<entry>, std::vector<entry>> two_vectors(std::size_t n, std::size_t common) {
    const auto all = elements(2 * n - common);
    std::vector<entry> a, b;
    for (std::size_t i = 0; i < all.size(); ++i) {
        if (i < n) a.push_back({all[i], i});
        if (i < common || i >= n) b.push_back({all[i], i});
    }
    std::ranges::sort(a);
    std::ranges::sort(b);
    return {std::move(a), std::move(b)};
}

/// Times `from` being merged into a new copy of `into` each time.
void measure_merge(const std::string& name, const bench::beside& floor,
                   std::pair<set, set> (*make)()) {
    measure(
        name.c_str(), floor,
        [make](benchmark::State& state) {
            const auto [into, from] = make();
            for (auto _ : state) {
                state.PauseTiming();
                set copy = into;
                state.ResumeTiming();
                copy.merge(from);
                benchmark::ClobberMemory();
                state.PauseTiming();
                copy = set();
                state.ResumeTiming();
            }
        },
        5);
}

constexpr std::size_t million = 1'000'000;

using bench::keep;
using bench::require;
using bench::time_each;
using coterie::causality::replica_id;
constexpr replica_id first{1, 1}, second{2, 1}, third{3, 1};

/// Pairs of sets that have half of their elements in common. Each pair draws on 3 * size elements of its own.
template <class Set, class T>
struct set_pool {
    static constexpr bool is_plain = requires(Set s) { s.encode(); };

    const char* name;
    const std::vector<T>& elements;
    std::size_t size;
    std::size_t count = bench::instances(size);
    /// An insertion into a long vector moves half of it. Such a vector stays out of the rows that insert.
    bool inserts = size <= 1000 || !std::same_as<Set, bench::plain::sorted_set<T>>;

    std::vector<Set> mine{};
    double bytes = bench::heap_bytes_of([this] { return (mine = make(second, 0)).size(); });
    std::vector<Set> theirs = make(third, size);

    [[nodiscard]] const T& at(std::size_t s, std::size_t i) const {
        return elements[3 * size * s + i];
    }

    [[nodiscard]] std::vector<Set> make(const replica_id& writer, std::size_t shift) const {
        std::vector<Set> sets(count);
        const auto fill = [&](std::size_t s, const replica_id& r, std::size_t from, std::size_t n) {
            const std::span<const T> some(&at(s, from), n);
            if constexpr (is_plain) {
                sets[s].add_all(r, some);
            } else {
                for (const T& x : some) (void)sets[s].add(r, x);
            }
        };
        for (std::size_t s = 0; s < count; ++s) {
            fill(s, first, 0, size / 2);
            fill(s, writer, size / 2 + shift, size - size / 2);
        }
        return sets;
    }

    [[nodiscard]] double merge_states() const {
        auto into = mine;
        const double cost = time_each(count, [&](std::size_t s) { into[s].merge(theirs[s]); });
        require(into[0].size() == 2 * size - size / 2, "a merge has the elements of both");
        return cost;
    }

    /// Each set grows by a twentieth, so that it keeps its order of size.
    [[nodiscard]] std::optional<double> merge_deltas() const {
        if (!inserts) return std::nullopt;
        const std::size_t each = size / 20 + 1;
        auto senders = mine, into = mine;
        std::vector<decltype(senders[0].add(second, at(0, 0)))> sent;
        for (std::size_t s = 0; s < count; ++s)
            for (std::size_t i = 0; i < each; ++i)
                sent.push_back(senders[s].add(second, at(s, 2 * size + i)));
        const double cost = time_each(count, [&](std::size_t s) {
            for (std::size_t i = 0; i < each; ++i) into[s].merge(*sent[s * each + i]);
        });
        require(into[0].size() == size + each, "the deltas arrive");
        return cost / static_cast<double>(each);
    }

    [[nodiscard]] std::optional<double> add() const {
        if (!inserts) return std::nullopt;
        std::vector<Set> sets(count);
        const double cost = time_each(count, [&](std::size_t s) {
            for (std::size_t i = 0; i < size; ++i) keep(sets[s].add(first, at(s, i)));
        });
        require(sets[0].size() == size, "each add is of a new element");
        return cost / static_cast<double>(size);
    }

    [[nodiscard]] double contains() const {
        std::vector<std::pair<const Set*, T>> asked(20'000);
        for (std::size_t i = 0; i < asked.size(); ++i) {
            const std::size_t s = i * count / asked.size();
            asked[i] = {&mine[s], at(s, bench::element<std::uint64_t>(i) % (2 * size))};
        }
        return time_each(asked.size(),
                         [&](std::size_t i) { keep(asked[i].first->contains(asked[i].second)); });
    }

    [[nodiscard]] double decode() const {
        std::vector<std::vector<std::byte>> encoded;
        for (const Set& s : mine) {
            if constexpr (is_plain) {
                encoded.push_back(s.encode());
            } else {
                encoded.push_back(coterie::encode(s));
            }
        }
        std::vector<Set> sets(count);
        const double cost = time_each(count, [&](std::size_t s) {
            if constexpr (is_plain) {
                sets[s] = Set::decode(encoded[s]);
            } else {
                sets[s] = coterie::decode<Set>(encoded[s]).value();
            }
        });
        require(sets[0].size() == size, "all elements are decoded");
        return cost;
    }
};

template <class T>
void compare_sets(benchmark::State& state, std::size_t size) {
    using bench::usual_target;
    std::vector<T> all(3 * size * bench::instances(size));
    for (std::size_t i = 0; i < all.size(); ++i) all[i] = bench::element<T>(i);
    const set_pool<coterie::crdt::or_set<T>, T> ours{"coterie", all, size};
    const set_pool<bench::plain::sorted_set<T>, T> sorted{"sorted vector", all, size};
    const set_pool<bench::plain::hashed_set<T>, T> hashed{"hash table", all, size};
    bench::contest sides(state, size, ours, sorted, hashed);
    sides.count("memory of an element", "bytes", usual_target,
                [](auto& p) { return p.bytes / static_cast<double>(p.count * p.size); });
    sides.time("merge states, half common", size == 10 || size == 60 ? 1.5 : usual_target,
               [](auto& p) { return p.merge_states(); });
    sides.time("merge one delta", usual_target, [](auto& p) { return p.merge_deltas(); });
    sides.time("add", size <= 1000 ? 2 : usual_target, [](auto& p) { return p.add(); });
    sides.time("contains, half found", usual_target, [](auto& p) { return p.contains(); });
    sides.time("decode", usual_target, [](auto& p) { return p.decode(); });
}

/// A set of sessions: one in a hundred stays, and the others are removed when a hundred later ones have come.
template <class Set, class T>
struct churned {
    const char* name;

    [[nodiscard]] double bytes_of_an_element(std::size_t lasting) const {
        std::size_t alive = 0;
        const double bytes = bench::heap_bytes_of([&] {
            Set s;
            for (std::size_t i = 0; i < 100 * lasting + 100; ++i) {
                (void)s.add(first, bench::element<T>(i));
                if (i >= 100 && i % 100 != 0) (void)s.remove(first, bench::element<T>(i - 100));
            }
            alive = s.size();
            return s;
        });
        require(alive == lasting + 100, "sessions are removed");
        return bytes / static_cast<double>(alive);
    }
};

template <class T>
void compare_churn(benchmark::State& state, std::size_t size) {
    const churned<coterie::crdt::or_set<T>, T> ours{"coterie"};
    const churned<bench::plain::hashed_set<T>, T> hashed{"hash table"};
    bench::contest(state, size, ours, hashed)
        .count("memory of an element after churn", "bytes", 1,
               [size](auto& side) { return side.bytes_of_an_element(size); });
}

[[maybe_unused]] const bool registered = [] {
    const auto sizes = {3UZ, 10UZ, 60UZ, 1000UZ, 100'000UZ, million};
    bench::sweep("or_set<u64>", sizes, compare_sets<std::uint64_t>);
    bench::sweep("or_set<string>", sizes, compare_sets<std::string>);
    bench::sweep("or_set<u64>", {2000, 5000, 20'000}, compare_churn<std::uint64_t>);
    bench::sweep("or_set<string>", {2000, 5000, 20'000}, compare_churn<std::string>);

    measure("set_union_1e6_half_common", {}, [](benchmark::State& state) {
        const auto [a, b] = two_vectors(million, million / 2);
        std::vector<entry> out(2 * million);
        for (auto _ : state) {
            benchmark::DoNotOptimize(
                std::set_union(a.begin(), a.end(), b.begin(), b.end(), out.begin()));
            benchmark::ClobberMemory();
        }
    });
    measure("memcmp_1e6_entries", {}, [](benchmark::State& state) {
        const auto a = two_vectors(million, million).first;
        const auto b = a;
        for (auto _ : state) {
            benchmark::DoNotOptimize(std::memcmp(a.data(), b.data(), a.size() * sizeof(entry)));
            benchmark::ClobberMemory();
        }
    });
    measure("unordered_map_find_1e6", {}, [](benchmark::State& state) {
        const auto all = elements(million);
        std::unordered_map<std::uint64_t, std::uint64_t> map;
        for (const auto x : all) map[x] = x;
        coterie::rng random(2);
        for (auto _ : state) {
            benchmark::DoNotOptimize(map.find(all[coterie::uniform_below(random, million)]));
        }
    });

    measure_merge("or_set_merge_1e6_half_common", at_most("set_union_1e6_half_common", 2.5),
                  [] { return two_states(million, million / 2); });
    measure_merge("or_set_merge_1e6_0.1_percent_different", at_most("memcmp_1e6_entries", 0.35),
                  [] {
                      const auto all = elements(million + 500);
                      set a;
                      add_all(a, 1, all, 0, million);
                      set b = a;
                      // Half of the thousand is removed, all over the place; half is new.
                      coterie::rng random(3);
                      for (int i = 0; i < 500; ++i)
                          (void)b.remove(1, all[coterie::uniform_below(random, million)]);
                      add_all(b, 2, all, million, million + 500);
                      return std::pair(std::move(a), std::move(b));
                  });
    measure("or_set_merge_1e6_identical", at_most("memcmp_1e6_entries", 0.02),
            [](benchmark::State& state) {
                set a = two_states(million, million).first;
                const set b = a;
                for (auto _ : state) {
                    a.merge(b);
                    benchmark::ClobberMemory();
                }
            });

    const auto measure_delta = [](const char* name, const bench::beside& floor, std::size_t n) {
        measure(name, floor, [n](benchmark::State& state) {
            const auto all = elements(n + 100'000);
            set a;
            add_all(a, 1, all, 0, n);
            set theirs = a;
            std::size_t next = n;
            const set start = a;
            for (auto _ : state) {
                state.PauseTiming();
                if (next + 100 > all.size()) {
                    next = n;
                    a = start;
                    theirs = start;
                }
                set delta;
                for (int i = 0; i < 100; ++i) delta.merge(*theirs.add(2, all[next++]));
                state.ResumeTiming();
                a.merge(delta);
                benchmark::ClobberMemory();
            }
        });
    };
    measure_delta("or_set_merge_delta_100_into_1e6",
                  at_most("or_set_merge_1e6_half_common", 1. / 2000), million);
    measure_delta("or_set_merge_delta_100_into_1e5",
                  at_most("or_set_merge_1e6_half_common", 1. / 2000), million / 10);

    measure(
        "or_set_contains_1e6", at_most("unordered_map_find_1e6", 3), [](benchmark::State& state) {
            const auto all = elements(million);
            set a;
            add_all(a, 1, all, 0, million);
            coterie::rng random(2);
            for (auto _ : state) {
                benchmark::DoNotOptimize(a.contains(all[coterie::uniform_below(random, million)]));
            }
            state.counters["bytes"] = static_cast<double>(a.heap_bytes()) / million;
        });
    measure("or_set_add_1e6", at_most("unordered_map_find_1e6", 6), [](benchmark::State& state) {
        const auto all = elements(2 * million);
        set a;
        add_all(a, 1, all, 0, million);
        const set start = a;
        std::size_t next = million;
        for (auto _ : state) {
            if (next == all.size()) {
                state.PauseTiming();
                a = start;
                next = million;
                state.ResumeTiming();
            }
            benchmark::DoNotOptimize(a.add(1, all[next++]));
        }
    });
    return true;
}();

}  // namespace
