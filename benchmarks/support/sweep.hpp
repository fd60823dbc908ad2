// SPDX-License-Identifier: BSL-1.0
#pragma once

// Measures the same work on coterie and on plain code, for a series of sizes. The sides take turns, so that a change
// in the machine's load hits all of them. One benchmark builds its values once and reports many rows, because a
// million elements take longer to build than to measure.
//
// A row is a set of counters "<work>|<unit>|<side>", which tools/bench_table.py prints and plots. The side "coterie"
// is compared with the cheapest other one, and "at_most" is the target for that ratio.

#include <malloc.h>
#include <time.h>  // NOLINT(modernize-deprecated-headers): POSIX declares clock_gettime here.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/core/random.hpp>

#include "support/measure.hpp"

namespace bench {

/// The target of a row that has no stricter one.
inline constexpr double usual_target = 3;

/// The i-th of many different values in no order. A string is too long for the buffer inside std::string.
template <class T>
T element(std::size_t i) {
    const std::uint64_t number = coterie::rng(i)();
    if constexpr (std::same_as<T, std::string>) {
        return "user:" + std::to_string(number | std::uint64_t{1} << 63);
    } else {
        return number;
    }
}

/// The number of different values of a size to work on. A branch predictor would learn a single small one.
constexpr std::size_t instances(std::size_t size) { return std::max<std::size_t>(1, 6000 / size); }

/// Makes the compiler compute a value, and reload memory afterwards.
template <class T>
void keep(const T& value) {
    __asm__ __volatile__("" : : "r"(&value) : "memory");
}

inline double thread_nanoseconds() {
    timespec t{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);  // NOLINT(misc-include-cleaner)
    return static_cast<double>(t.tv_sec) * 1e9 + static_cast<double>(t.tv_nsec);
}

/// Returns the mean processor time of `call(0)` to `call(count - 1)`.
template <class Call>
[[gnu::noinline]] double time_each(std::size_t count, Call call) {
    // A large allocation makes glibc merge the chunks that earlier work has freed, before the time starts.
    keep(std::vector<char>(4096).data());
    const double start = thread_nanoseconds();
    for (std::size_t i = 0; i < count; ++i) {
        call(i);
        benchmark::ClobberMemory();
    }
    return (thread_nanoseconds() - start) / static_cast<double>(count);
}

/// The same for a call that changes nothing and whose cost is unknown: the count grows until they take a millisecond.
template <class Call>
double time_repeated(Call call) {
    for (std::size_t count = 1;; count *= 4) {
        const double each = time_each(count, call);
        if (each * static_cast<double>(count) >= 1e6) return each;
    }
}

/// Returns the bytes of heap that the result of `make()` holds, with the allocator's overhead.
template <class Make>
double heap_bytes_of(Make make) {
    const auto in_use = [] {
        const auto heap = ::mallinfo2();
        return static_cast<double>(heap.uordblks + heap.hblkhd);
    };
    const double before = in_use();
    const auto made = make();
    keep(made);
    return in_use() - before;
}

/// Compares sides, each of which has a `name`.
template <class... Sides>
class contest {
public:
    contest(benchmark::State& state, std::size_t size, Sides&... sides)
        : state_(state), rounds_(rounds_for(size)), sides_(sides...) {}

    /// Reports the median of `cost(side)` in nanoseconds. A side stays out of a row by returning no value.
    template <class Cost>
    void time(const std::string& work, double at_most, Cost cost) {
        report(work + "|ns|", at_most, rounds_, cost);
    }

    /// Reports what is the same in each run, such as bytes.
    template <class Cost>
    void count(const std::string& work, const std::string& unit, double at_most, Cost cost) {
        report(work + "|" + unit + "|", at_most, 1, cost);
    }

private:
    /// One round on a million elements is long enough to be an average by itself.
    static int rounds_for(std::size_t size) {
        if (size >= 1'000'000) return 1;
        return size > 10'000 ? 3 : 9;
    }

    template <class Cost>
    void report(const std::string& row, double at_most, int rounds, Cost& cost) {
        std::array<std::vector<double>, sizeof...(Sides)> costs;
        for (int round = 0; round < rounds; ++round) {
            for_each_side([&](auto& side, std::size_t i) {
                if (const std::optional<double> c = cost(side)) costs[i].push_back(*c);
            });
        }
        for_each_side([&](const auto& side, std::size_t i) {
            std::ranges::sort(costs[i]);
            if (!costs[i].empty()) state_.counters[row + side.name] = costs[i][costs[i].size() / 2];
        });
        state_.counters[row + "at_most"] = at_most;
    }

    template <class Visit>
    void for_each_side(Visit visit) {
        std::size_t i = 0;
        std::apply([&](auto&... side) { (visit(side, i++), ...); }, sides_);
    }

    benchmark::State& state_;
    int rounds_;
    std::tuple<Sides&...> sides_;
};

/// Registers `run(state, size)` for each size, to be run once.
inline void sweep(const std::string& subject, std::initializer_list<std::size_t> sizes,
                  void (*run)(benchmark::State&, std::size_t)) {
    keep_memory();
    for (const std::size_t size : sizes) {
        beside label;
        label.label = "size=" + std::to_string(size);
        const auto once = [run, size](benchmark::State& state) {
            while (state.KeepRunning()) run(state, size);
        };
        measure((subject + "/" + std::to_string(size)).c_str(), label, once, 1)->Repetitions(1);
    }
}

}  // namespace bench
