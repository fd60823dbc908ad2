// SPDX-License-Identifier: BSL-1.0

// What a request costs a keyed rate limiter, beside a std::unordered_map of token buckets that never evicts. The flood
// benchmarks count how many requests of new tenants are admitted among 10^7 one-time keys, in virtual time.

#include <chrono>
#include <cstdint>
#include <tuple>
#include <unordered_map>

#include <benchmark/benchmark.h>

#include <coterie/core/clock.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "support/measure.hpp"

namespace {

namespace retry = coterie::retry;
using coterie::steady_time;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

constexpr std::uint64_t tenants = 1000;

/// The limiter that a user would write.
class map_of_buckets {
public:
    explicit map_of_buckets(const retry::keyed_rate_options& o) : rate_(o.rate) {}

    bool try_take(std::uint64_t key, steady_time now) {
        return buckets_.try_emplace(key, rate_, now).first->second.try_take(now);
    }

private:
    retry::token_rate rate_;
    std::unordered_map<std::uint64_t, retry::token_bucket> buckets_;
};

/// Sends the requests of `Keys` keys in turn. Each key stays within its limit.
template <class Limiter, std::uint64_t Keys>
void request_in_turn(benchmark::State& state) {
    Limiter limiter({.rate = {.per_second = 1, .burst = 5}});
    steady_time now;
    std::uint64_t request = 0;
    for (auto _ : state) {
        now += milliseconds(1);
        const std::uint64_t key = request++ % Keys * 0x9E3779B97F4A7C15U;
        bench::require(static_cast<bool>(limiter.try_take(key, now)), "the request is admitted");
    }
}

/// Each tenant makes a request every 2 s. The old tenants made two before the flood, and the new ones start with it.
template <std::uint32_t Burst, std::uint32_t KeysPerSecond>
void flood_of_keys(benchmark::State& state) {
    constexpr std::uint64_t flood_keys = 10'000'000;
    constexpr auto between_keys = nanoseconds(1'000'000'000) / KeysPerSecond;
    constexpr std::uint64_t keys_per_tenant = 2 * std::uint64_t{KeysPerSecond} / tenants;
    constexpr retry::keyed_rate_options options{.rate = {.per_second = 1, .burst = Burst},
                                                .capacity = 10'000};
    double requests = 0;
    double admitted = 0;
    for (auto _ : state) {
        retry::keyed_rate_limiter<std::uint64_t> limiter(options, {.k0 = 1, .k1 = 2});
        steady_time now;
        for (std::uint64_t i = 0; i < 2 * tenants; ++i)
            std::ignore = limiter.try_take(i % tenants, now);
        now += seconds(2);
        for (std::uint64_t i = 0; i < flood_keys; ++i) {
            now += between_keys;
            std::ignore = limiter.try_take(2 * tenants + i, now);
            if (i % keys_per_tenant != 0) continue;
            const std::uint64_t old_tenant = i / keys_per_tenant % tenants;
            const std::uint64_t new_tenant = tenants + old_tenant;
            bench::require(limiter.try_take(old_tenant, now).has_value(),
                           "old tenants are admitted");
            requests += 1;
            if (limiter.try_take(new_tenant, now)) admitted += 1;
        }
    }
    state.counters["percent"] = 100 * admitted / requests;
}

[[maybe_unused]] const bool keyed_limits_registered = [] {
    using plain = retry::keyed_rate_limiter<std::uint64_t>;
    using shared = retry::shared_keyed_rate_limiter<std::uint64_t>;
    constexpr std::uint64_t new_keys = 2'000'000;

    bench::measure("bucket_map_known_key", {}, request_in_turn<map_of_buckets, 10'000>);
    bench::measure("keyed_limiter_known_key", "bucket_map_known_key",
                   request_in_turn<plain, 10'000>);
    bench::measure("shared_keyed_limiter_known_key", "bucket_map_known_key",
                   request_in_turn<shared, 10'000>);
    bench::measure("bucket_map_new_key", {}, request_in_turn<map_of_buckets, new_keys>, new_keys);
    bench::measure("keyed_limiter_new_key", "bucket_map_new_key", request_in_turn<plain, new_keys>,
                   new_keys);
    bench::measure("new_tenants_admitted_burst_5_flood_50k", {}, flood_of_keys<5, 50'000>, 1);
    bench::measure("new_tenants_admitted_burst_5_flood_100k", {}, flood_of_keys<5, 100'000>, 1);
    bench::measure("new_tenants_admitted_burst_5_flood_200k", {}, flood_of_keys<5, 200'000>, 1);
    bench::measure("new_tenants_admitted_burst_1_flood_50k", {}, flood_of_keys<1, 50'000>, 1);
    return true;
}();

}  // namespace
