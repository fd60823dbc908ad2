// SPDX-License-Identifier: BSL-1.0

// What it takes two replicas of a million items to find where they differ: the processor time of both, with the encoding of
// their messages, beside 50,000 random reads of an array of the tree's size; and bytes and round trips as counters. The caches are
// filled with something else before each run, as they are in a service.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/fingerprint_tree.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/reconcile_message.hpp>

#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace {

using namespace coterie;

constexpr std::size_t million = 1'000'000;
constexpr hash_key secret{1, 2};
constexpr int runs = 30;  // to fill the caches takes longer than what is measured

template <std::size_t IdSize>
replication::reconciled_item<IdSize> random_item(rng& random) {
    replication::reconciled_item<IdSize> x{.token = random(), .id = {}};
    for (std::size_t i = 0; i < IdSize; i += 8)
        detail::store<std::endian::little>(random(), x.id.data() + i);
    return x;
}

/// More than the caches hold.
void fill_caches() {
    static std::vector<std::uint64_t> other(std::size_t{8} << 20, 1);
    for (std::size_t i = 0; i < other.size(); i += 8) ++other[i];
    benchmark::ClobberMemory();
}

/// Two replicas that share a million items, less half of the differences.
template <std::size_t IdSize>
class replicas {
public:
    using reconciler = replication::range_reconciler<IdSize, int>;

    explicit replicas(std::size_t differences) {
        rng random(1);
        for (std::size_t i = 0; i < million + differences / 2; ++i) {
            const auto x = random_item<IdSize>(random);
            if (i >= differences / 2) here_.insert(x);
            if (i < million) there_.insert(x);
        }
        if (differences % 2 == 1) here_.insert(random_item<IdSize>(random));
    }

    void run() {
        (void)here_.reconcile(1, 0, std::numeric_limits<std::uint64_t>::max(), {}, out_);
        for (messages = bytes = 0; !out_.messages.empty(); ++messages) {
            const auto encoded = encode(out_.messages[0].message);
            const bool is_answer = out_.messages[0].message.is_answer;
            out_.messages.clear();
            bytes += encoded.size();
            const auto m = decode<replication::reconcile_message>(encoded);
            (void)(is_answer ? here_ : there_).receive(is_answer ? 1 : 0, *m, {}, out_);
        }
        found = out_.events.back().event.missing_here + out_.events.back().event.missing_there;
        out_.clear();
    }

    std::size_t messages = 0, bytes = 0, found = 0;

private:
    reconciler here_{1, secret}, there_{2, secret};
    typename reconciler::output out_;
};

template <std::size_t IdSize>
void measure_reconciliation(std::size_t differences) {
    const std::string name = "reconcile_1e6_items_of_" + std::to_string(IdSize) + "_bytes_" +
                             std::to_string(differences) + "_apart";
    // Beyond a hundred differences there is no target: the work grows with them.
    const bench::beside floor = differences > 100 ? bench::beside("random_reads_50000")
                                                  : bench::at_most("random_reads_50000", 1);
    bench::measure(
        name.c_str(), floor,
        [differences](benchmark::State& state) {
            replicas<IdSize> r(differences);
            for (auto _ : state) {
                state.PauseTiming();
                fill_caches();
                state.ResumeTiming();
                r.run();
            }
            if (r.found != differences) state.SkipWithError("wrong differences");
            state.counters["bytes"] = static_cast<double>(r.bytes);
            state.counters["round_trips"] = static_cast<double>(r.messages) / 2;
        },
        runs);
}

/// The leaves of the tree are fuller in some orders of insertion than in others.
template <std::size_t IdSize>
void count_memory(benchmark::UserCounters& counters) {
    for (const bool is_ascending : {false, true}) {
        const double bytes = bench::heap_bytes_of([is_ascending] {
            replication::fingerprint_tree<IdSize> items(secret);
            rng random(5);
            for (std::size_t i = 0; i < million; ++i) {
                auto item = random_item<IdSize>(random);
                if (is_ascending) item.token = i;
                items.insert(item);
            }
            return items;
        });
        counters[is_ascending ? "bytes an item, ascending" : "bytes an item, random"] =
            bytes / million;
    }
}

/// Reads of an array of as many bytes as the tree has for its items.
template <bool IsChain>
void read_at_random(benchmark::State& state) {
    std::vector<std::uint64_t> array(million * 6);
    rng random(3);
    for (auto& x : array) x = random();
    std::uint64_t sum = 0;
    for (auto _ : state) {
        state.PauseTiming();
        fill_caches();
        state.ResumeTiming();
        for (int i = 0; i < 50'000; ++i) {
            const std::uint64_t where = IsChain ? random() ^ (sum & 1) : random();
            sum += array[detail::multiply(where, array.size()).high];
        }
        benchmark::DoNotOptimize(sum);
    }
}

[[maybe_unused]] const bool registered = [] {
    bench::keep_memory();
    bench::measure("random_reads_50000", {}, read_at_random<false>, runs);
    bench::measure("random_reads_50000_one_after_another", {}, read_at_random<true>, runs);
    for (const std::size_t differences : {0U, 1U, 10U, 100U, 1000U})
        measure_reconciliation<32>(differences);
    measure_reconciliation<8>(100);
    bench::count("memory_of_1e6_items_of_32_bytes", count_memory<32>);
    bench::count("memory_of_1e6_items_of_8_bytes", count_memory<8>);

    bench::measure("fingerprint_tree_insert_and_erase_of_1e6", {}, [](benchmark::State& state) {
        replication::fingerprint_tree<32> items(secret);
        rng random(4);
        for (std::size_t i = 0; i < million; ++i) items.insert(random_item<32>(random));
        for (auto _ : state) {
            items.insert(random_item<32>(random));
            items.erase(items.select(uniform_below(random, items.size())));
        }
    });
    return true;
}();

}  // namespace
