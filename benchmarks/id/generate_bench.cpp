// SPDX-License-Identifier: BSL-1.0

// Making ids. Nothing that asks for the time can be faster than the clock, so the floors are one read of
// the clock that the generator uses, and for Snowflakes a read and a compare-exchange. The clock, the
// entropy and the fork guard are the real ones.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <limits>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "support/burst_layout.hpp"
#include "support/clock_reads.hpp"
#include "support/measure.hpp"

namespace {

namespace id = coterie::id;
using bench::at_most;
using bench::burst_layout;
using bench::measure;
using bench::measure_call;
using bench::read_clock;

constexpr const char* precise = "clock_gettime_realtime";
constexpr const char* coarse = "clock_gettime_realtime_coarse";
constexpr const char* precise_cas = "clock_gettime_realtime_cas";
constexpr const char* coarse_cas = "clock_gettime_realtime_coarse_cas";

template <class Generator, class... Arguments>
void measure_next(const char* name, bench::beside floor, Arguments... arguments) {
    measure(name, floor, [arguments...](benchmark::State& state) {
        Generator ids(arguments...);
        for (auto _ : state) {
            benchmark::DoNotOptimize(ids.next());
            benchmark::ClobberMemory();
        }
        bench::require(ids.next().has_value(), "the generator makes ids");
    });
}

constexpr std::size_t batch = 1024;

/// As measure_next, by 1,024 ids in a millisecond: a counter has no more for sure, and its waiting is not
/// what is to be measured.
template <class Generator, class... Arguments>
void measure_next_in_bursts(const char* name, bench::beside floor, Arguments... arguments) {
    measure(name, floor, [arguments...](benchmark::State& state) {
        Generator ids(arguments...);
        while (state.KeepRunningBatch(batch)) {
            state.PauseTiming();
            coterie::blocking_sleeper().sleep_for(std::chrono::milliseconds(1));
            state.ResumeTiming();
            for (std::size_t i = 0; i < batch; ++i) {
                benchmark::DoNotOptimize(ids.next());
                benchmark::ClobberMemory();
            }
        }
    });
}

/// Time an id.
template <class Generator, class... Arguments>
void measure_next_n(const char* name, bench::beside floor, Arguments... arguments) {
    measure(name, floor, [arguments...](benchmark::State& state) {
        Generator ids(arguments...);
        std::array<typename decltype(ids.next())::value_type, batch> out{};
        while (state.KeepRunningBatch(batch)) {
            if (!ids.next_n(out).has_value()) state.SkipWithError("no ids");
            benchmark::ClobberMemory();
        }
    });
}

/// Time an id that a thread takes from its block of a shared generator.
template <class Clock>
void measure_blocks(const char* name, std::size_t size) {
    measure(name, at_most(precise, 1. / 30), [size](benchmark::State& state) {
        id::snowflake_generator<burst_layout, Clock> ids(id::static_lease(1), {}, {},
                                                         coterie::no_mark());
        id::snowflake_block<burst_layout> block;
        for (auto _ : state) {
            auto next = block.next();
            if (!next) [[unlikely]] {
                block = ids.reserve(size).value();
                next = block.next();
            }
            benchmark::DoNotOptimize(*next);
        }
    });
}

/// How full the milliseconds are while `threads` threads make ids, with the empty ones but without the first and the
/// last; in per cent of what the layout holds.
double filled_slots(std::size_t threads) {
    using layout = id::layouts::discord;
    constexpr std::size_t slots = 4096;
    constexpr std::size_t milliseconds = 200;
    id::snowflake_generator ids(layout{}, id::static_lease(3), coterie::no_mark());
    std::vector<std::vector<id::snowflake<layout>>> made(threads);
    std::vector<std::thread> running;
    for (auto& mine : made) {
        running.emplace_back([&ids, &mine, share = slots * milliseconds / threads] {
            mine.reserve(share);
            while (mine.size() < share) {
                if (const auto next = ids.next()) mine.push_back(*next);
            }
        });
    }
    for (auto& thread : running) thread.join();

    std::unordered_map<std::int64_t, std::size_t> by_ms;
    std::int64_t first = std::numeric_limits<std::int64_t>::max(), last = 0;
    for (const auto& mine : made) {
        for (const auto& x : mine) {
            const std::int64_t ms = x.timestamp().time_since_epoch().count();
            ++by_ms[ms];
            first = std::min(first, ms);
            last = std::max(last, ms);
        }
    }
    by_ms.erase(first);
    by_ms.erase(last);
    std::size_t used = 0;
    for (const auto& [ms, count] : by_ms) used += count;
    return 100. * static_cast<double>(used) / (static_cast<double>(last - first - 1) * slots);
}

void measure_sustained(const char* name, std::size_t threads) {
    measure(
        name, bench::at_least_percent(99.9),
        [threads](benchmark::State& state) {
            double percent = 0;
            for (auto _ : state) percent = filled_slots(threads);
            state.counters["percent"] = percent;
        },
        1);
}

[[maybe_unused]] const bool registered = [] {
    measure_call(precise, {}, [] { return read_clock<CLOCK_REALTIME>(); });
    measure_call(coarse, {}, [] { return read_clock<CLOCK_REALTIME_COARSE>(); });
    bench::measure_clock_and_cas<CLOCK_REALTIME>(precise_cas);
    bench::measure_clock_and_cas<CLOCK_REALTIME_COARSE>(coarse_cas);

    using coterie::coarse_clock;
    const id::ulid_options random_steps;
    const id::ulid_options plus_one{.increment = id::tail_increment::one};
    measure_call("generate_ulid", at_most(precise, 1.2), [] { return id::generate_ulid(); });
    measure_call("generate_uuid_v7", at_most(precise, 1.2), [] { return id::generate_uuid_v7(); });
    measure_call("generate_uuid_v4", {}, [] { return id::generate_uuid_v4(); });
    measure_next<id::ulid_generator<>>("ulid_next", at_most(precise, 1.2), random_steps);
    measure_next<id::ulid_generator<>>("ulid_next_plus_one", at_most(precise, 1.2), plus_one);
    measure_next<id::ulid_generator<coarse_clock>>("ulid_next_coarse", at_most(coarse, 1.5),
                                                   random_steps);
    measure_next<id::ulid_generator<coarse_clock>>("ulid_next_coarse_plus_one",
                                                   at_most(coarse, 1.5), plus_one);
    measure_next_n<id::ulid_generator<>>("ulid_next_n_1024", at_most(precise, 1. / 4),
                                         random_steps);
    measure_next_n<id::ulid_generator<>>("ulid_next_n_1024_plus_one", at_most(precise, 1. / 20),
                                         plus_one);

    using id::uuid_v7_method;
    const id::uuid_v7_options monotonic_random;
    const id::uuid_v7_options monotonic_plus_one{.increment = id::tail_increment::one};
    const id::uuid_v7_options counter{.method = uuid_v7_method::fixed_length_counter};
    const id::uuid_v7_options precision{.method = uuid_v7_method::increased_clock_precision};
    measure_next<id::uuid_v7_generator<>>("uuid_v7_next", at_most(precise, 1.2), monotonic_random);
    measure_next_in_bursts<id::uuid_v7_generator<>>("uuid_v7_next_counter", at_most(precise, 1.4),
                                                    counter);
    measure_next<id::uuid_v7_generator<>>("uuid_v7_next_precision", at_most(precise, 1.4),
                                          precision);
    measure_next<id::uuid_v7_generator<coarse_clock>>("uuid_v7_next_coarse", at_most(coarse, 1.5),
                                                      monotonic_random);
    measure_next<id::uuid_v7_generator<coarse_clock>>("uuid_v7_next_coarse_plus_one",
                                                      at_most(coarse, 1.5), monotonic_plus_one);
    measure_next_n<id::uuid_v7_generator<>>("uuid_v7_next_n_1024", at_most(precise, 1. / 4),
                                            monotonic_random);
    measure_next_n<id::uuid_v7_generator<>>("uuid_v7_next_n_1024_plus_one",
                                            at_most(precise, 1. / 20), monotonic_plus_one);

    const id::static_lease worker(1);
    measure_next<id::snowflake_generator<burst_layout>>("snowflake_next", at_most(precise_cas, 1.2),
                                                        burst_layout{}, worker, coterie::no_mark());
    measure_next<id::snowflake_generator<burst_layout, coarse_clock>>(
        "snowflake_next_coarse", at_most(coarse_cas, 1.5), burst_layout{}, worker,
        coterie::no_mark());
    measure_blocks<coterie::system_clock>("snowflake_reserve_1024", 1024);
    measure_blocks<coarse_clock>("snowflake_reserve_256_coarse", 256);
    measure_sustained("snowflake_sustained", 1);
    measure_sustained("snowflake_sustained_2_threads", 2);
    return true;
}();

}  // namespace
