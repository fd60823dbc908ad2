// SPDX-License-Identifier: BSL-1.0

// A map of a million rows, merged with another one of which half the keys are the same. The floor is a merge
// of two sorted vectors of the same rows. Both reuse memory that the process has, so that the system's zeroing
// of fresh pages is not what is measured. Then maps of 3 to a million keys beside a hash table and a std::map.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/crdt/lww_map.hpp>

#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace {

using map = coterie::crdt::lww_map<std::uint64_t, std::uint64_t, std::uint64_t, std::uint64_t>;
constexpr std::size_t million = 1'000'000;

/// Keys of which every two maps have half in common.
std::pair<std::vector<std::uint64_t>, std::vector<std::uint64_t>> two_key_sets() {
    coterie::rng random(1, "keys");
    std::vector<std::uint64_t> all(million + million / 2);
    for (auto& key : all) key = random();
    return {{all.begin(), all.begin() + million}, {all.begin() + million / 2, all.end()}};
}

/// Each of the two writers wins about half of the common keys.
std::uint64_t time_of(std::uint64_t key, std::uint64_t writer) {
    return (key >> 16 * writer) % 1000 * 4 + writer;
}

map map_of(const std::vector<std::uint64_t>& keys, std::uint64_t writer) {
    map m;
    for (const auto key : keys) (void)m.assign_at(writer, time_of(key, writer), key, key);
    return m;
}

std::vector<map::row> rows_of(std::vector<std::uint64_t> keys, std::uint64_t writer) {
    std::ranges::sort(keys);
    std::vector<map::row> rows;
    for (const auto key : keys) rows.push_back({key, time_of(key, writer), writer, key});
    return rows;
}

template <template <class...> class Table, class Key>
class plain_map {
public:
    struct cell {
        std::uint64_t timestamp, writer;
        std::optional<std::uint64_t> value;
    };
    using delta = std::pair<Key, cell>;

    delta assign_at(std::uint64_t writer, std::uint64_t timestamp, const Key& key,
                    std::uint64_t value) {
        delta d(key, {timestamp, writer, value});
        merge(d);
        return d;
    }
    void merge(const delta& d) { write(d.first, d.second); }
    void merge(const plain_map& other) {
        for (const auto& [key, theirs] : other.cells_) write(key, theirs);
    }
    [[nodiscard]] std::size_t size() const { return cells_.size(); }

private:
    void write(const Key& key, const cell& c) {
        cell& mine = cells_.try_emplace(key, c).first->second;
        if (std::tie(mine.timestamp, mine.writer) < std::tie(c.timestamp, c.writer)) mine = c;
    }

    Table<Key, cell> cells_;
};

/// Pairs of maps that have half of their keys in common.
template <class Map, class Key>
struct map_pool {
    const char* name;
    std::size_t size;
    std::size_t count = bench::instances(size);
    std::vector<Map> mine{};
    double bytes = bench::heap_bytes_of([this] { return (mine = make(1, 0)).size(); });
    std::vector<Map> theirs = make(2, size / 2);

    [[nodiscard]] std::vector<Map> make(std::uint64_t writer, std::size_t shift) const {
        std::vector<Map> maps(count);
        for (std::size_t i = 0; i < count * size; ++i) {
            const std::uint64_t timestamp = time_of(bench::element<std::uint64_t>(i), writer);
            (void)maps[i / size].assign_at(writer, timestamp, bench::element<Key>(i + shift), i);
        }
        return maps;
    }

    [[nodiscard]] double merge_states() const {
        auto into = mine;
        const double cost =
            bench::time_each(count, [&](std::size_t m) { into[m].merge(theirs[m]); });
        bench::require(into[0].size() == size + size / 2, "a merge has the keys of both");
        return cost;
    }

    /// Each assignment overwrites a key, and returns its delta.
    [[nodiscard]] double assign() const {
        const std::size_t each = std::min<std::size_t>(size, 10'000);
        std::vector<Key> keys;
        for (std::size_t i = 0; i < count * each; ++i)
            keys.push_back(
                bench::element<Key>(i / each * size + bench::element<std::uint64_t>(i) % size));
        auto into = mine;
        return bench::time_each(keys.size(), [&](std::size_t i) {
            bench::keep(into[i / each].assign_at(1, million + i, keys[i], i));
        });
    }

    /// Each delta overwrites a key.
    [[nodiscard]] double merge_deltas() const {
        const std::size_t each = std::min<std::size_t>(size, 10'000);
        std::vector<decltype(Map().assign_at(0, 0, Key(), 0))> sent;
        for (std::size_t i = 0; i < count * each; ++i) {
            const std::size_t key = i / each * size + bench::element<std::uint64_t>(i) % size;
            sent.push_back(Map().assign_at(2, million + i, bench::element<Key>(key), i));
        }
        auto into = mine;
        const double cost = bench::time_each(count, [&](std::size_t m) {
            for (std::size_t i = 0; i < each; ++i) into[m].merge(sent[m * each + i]);
        });
        bench::require(into[0].size() == size, "the deltas are of known keys");
        return cost / static_cast<double>(each);
    }
};

template <class Key>
void compare_maps(benchmark::State& state, std::size_t size) {
    using bench::usual_target;
    using our_map = coterie::crdt::lww_map<Key, std::uint64_t, std::uint64_t, std::uint64_t>;
    const map_pool<our_map, Key> ours{"coterie", size};
    const map_pool<plain_map<std::unordered_map, Key>, Key> hashed{"hash table", size};
    bench::contest sides(state, size, ours, hashed);
    sides.count("memory of a key", "bytes", usual_target,
                [](auto& p) { return p.bytes / static_cast<double>(p.count * p.size); });
    sides.time("merge states, half common", usual_target, [](auto& p) { return p.merge_states(); });
    sides.time("merge one delta", usual_target, [](auto& p) { return p.merge_deltas(); });
    sides.time("assign", 2, [](auto& p) { return p.assign(); });
    const map_pool<plain_map<std::map, Key>, Key> ordered{"std::map", size};
    bench::contest(state, size, ours, ordered)
        .time("merge one delta, to std::map", 1.5, [](auto& p) { return p.merge_deltas(); });
}

[[maybe_unused]] const bool registered = [] {
    const auto sizes = {3UZ, 10UZ, 60UZ, 1000UZ, 100'000UZ, million};
    bench::sweep("lww_map<u64>", sizes, compare_maps<std::uint64_t>);
    bench::sweep("lww_map<string>", {3, 10, 60, 1000, 100'000}, compare_maps<std::string>);

    bench::keep_memory();
    bench::measure("merge_sorted_1e6_rows", {}, [](benchmark::State& state) {
        const auto [some, others] = two_key_sets();
        const auto a = rows_of(some, 1), b = rows_of(others, 2);
        std::vector<map::row> out;
        out.reserve(a.size() + b.size());  // once: fresh memory costs more than the merge
        for (auto _ : state) {
            out.clear();
            auto x = a.begin();
            auto y = b.begin();
            while (x != a.end() && y != b.end()) {
                if (x->key < y->key) {
                    out.push_back(*x++);
                } else if (y->key < x->key) {
                    out.push_back(*y++);
                } else {
                    out.push_back(x->timestamp < y->timestamp ? *y : *x);
                    ++x;
                    ++y;
                }
            }
            out.insert(out.end(), x, a.end());
            out.insert(out.end(), y, b.end());
            benchmark::DoNotOptimize(out.data());
            benchmark::ClobberMemory();
        }
    });
    bench::measure(
        "lww_map_merge_1e6", bench::at_most("merge_sorted_1e6_rows", 3),
        [](benchmark::State& state) {
            const auto [some, others] = two_key_sets();
            const map a = map_of(some, 1), b = map_of(others, 2);
            for (auto _ : state) {
                state.PauseTiming();
                map copy = a;
                state.ResumeTiming();
                copy.merge(b);
                benchmark::ClobberMemory();
                state.PauseTiming();
                copy = map();
                state.ResumeTiming();
            }
        },
        3);
    return true;
}();

}  // namespace
