// SPDX-License-Identifier: BSL-1.0
#include <coterie/retry/keyed_rate_limiter.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using retry::keyed_rate_limiter;
using retry::keyed_rate_options;
using retry::rate_refusal;
using retry::shared_keyed_rate_limiter;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

using number_limiter = keyed_rate_limiter<std::uint64_t>;

constexpr steady_time opening(hours(1));
constexpr std::uint64_t first_flood_key = 1'000'000;

/// The specification: one token_bucket for each key, without eviction.
class unbounded_buckets {
public:
    explicit unbounded_buckets(retry::token_rate rate) : rate_(rate) {}

    retry::token_bucket& operator[](std::uint64_t key) {
        return buckets_.try_emplace(key, rate_, steady_time{}).first->second;
    }

private:
    retry::token_rate rate_;
    std::map<std::uint64_t, retry::token_bucket> buckets_;
};

keyed_rate_options any_limiter_options(rng& random) {
    constexpr double rates[] = {0.3, 7, 1000, 3e6};
    return {.rate = {.per_second = rates[uniform_below(random, 4U)],
                     .burst = static_cast<std::uint32_t>(1 + uniform_below(random, 5U))},
            .capacity = 1 + uniform_below(random, 16U),
            .protect_for = milliseconds(uniform_below(random, 2U) * 500)};
}

nanoseconds time_for(double tokens, retry::token_rate rate) {
    return nanoseconds(static_cast<std::int64_t>(tokens * 1e9 / rate.per_second));
}

/// Calls `request(key, now, tokens)` at random. The clock sometimes steps back, and some costs exceed the burst.
template <class Request>
void random_requests(rng& random, retry::token_rate rate, std::uint64_t keys, Request request) {
    steady_time now = opening;
    for (int i = 0; i < 500; ++i) {
        now += time_for(uniform_real(random) / 4, rate);
        if (bernoulli(random, 0.02)) now -= time_for(uniform_real(random) * 4, rate);
        const std::uint64_t key = uniform_below(random, keys);
        request(key, now, static_cast<std::uint32_t>(uniform_below(random, rate.burst + 2)));
    }
}

/// Sends so many new keys at one time, each of them `requests` times.
void flood(number_limiter& limiter, steady_time now, std::uint64_t keys, int requests = 1) {
    static std::uint64_t next_key = first_flood_key;
    for (const std::uint64_t end = next_key + keys; next_key < end; ++next_key) {
        for (int i = 0; i < requests; ++i) std::ignore = limiter.try_take(next_key, now);
    }
}

void check_memory_is_bounded(std::uint64_t keys) {
    constexpr std::size_t capacity = 1000;
    const auto run = [](std::uint64_t count) {
        number_limiter limiter({.capacity = capacity});
        flood(limiter, opening, count);
        return limiter.size();
    };
    std::size_t size = 0;
#if COTERIE_COUNTS_ALLOCATIONS
    const auto when_full = test::allocations_of([&] { run(capacity + 1); });
    const auto when_flooded = test::allocations_of([&] { size = run(keys); });
    CHECK(when_flooded.peak == when_full.peak);
    CHECK(when_flooded.peak < 150 * static_cast<std::ptrdiff_t>(capacity));
    CHECK(when_flooded.live == 0);
#else
    size = run(keys);
#endif
    CHECK(size == capacity);
}

struct throws_when_compared {
    static inline bool is_armed = false;

    bool operator==(const throws_when_compared&) const {
        if (is_armed) throw std::runtime_error("no comparison");
        return true;
    }
    [[nodiscard]] static std::uint64_t hash(const hash_key& key) { return hash_of(key, 1); }
};

#if COTERIE_COUNTS_ALLOCATIONS
/// A sharing policy whose lock checks that nothing is allocated or freed while it is held.
struct without_allocation_in_lock {
    struct lock {
        test::allocations before;

        void acquire() { before = test::counted; }
        void release() const {
            const test::allocations after = test::counted;
            CHECK(after.total == before.total);
            CHECK(after.live == before.live);
        }
    };
};
#endif

}  // namespace

static_assert(rate_refusal{nanoseconds(0)}.retry_after_seconds() == 1);
static_assert(rate_refusal{nanoseconds(1)}.retry_after_seconds() == 1);
static_assert(rate_refusal{seconds(1)}.retry_after_seconds() == 1);
static_assert(rate_refusal{seconds(1) + nanoseconds(1)}.retry_after_seconds() == 2);
static_assert(rate_refusal{nanoseconds::max()}.retry_after_seconds() == 9'223'372'037);

static_assert(!std::is_copy_constructible_v<number_limiter>);
static_assert(!std::is_move_constructible_v<shared_keyed_rate_limiter<int>>);

TEST_CASE("each key has its own burst, and a refusal has the exact wait") {
    keyed_rate_limiter<std::string> limiter({.rate = {.per_second = 0.4, .burst = 2}});
    CHECK(limiter.try_take("a", opening, 2).has_value());
    CHECK(limiter.try_take("b", opening).has_value());
    const auto refused = limiter.try_take("a", opening);
    REQUIRE(!refused.has_value());
    CHECK(refused.error() == rate_refusal{milliseconds(2500)});
    CHECK(refused.error().retry_after_seconds() == 3);
    CHECK(!refused.error().exceeds_burst());
    CHECK_THROWS_WITH(refused.value(), "rate limit exceeded, retry after 3 s");
    CHECK_THROWS_WITH(limiter.try_take("a", opening, 3).value(),
                      "cost exceeds the burst of the rate limit");
    CHECK(!limiter.try_take("a", opening + milliseconds(2500) - nanoseconds(1)).has_value());
    CHECK(limiter.try_take("a", opening + milliseconds(2500)).has_value());
    CHECK(limiter.size() == 2);
}

TEST_CASE("a cost above the burst of a key is refused for ever, and takes nothing") {
    number_limiter limiter({.rate = {.burst = 3}, .capacity = 4});
    CHECK(limiter.try_take(1, opening, 4).error().exceeds_burst());
    CHECK(limiter.try_take(1, opening + hours(1), 4).error().exceeds_burst());
    CHECK(limiter.try_take(1, opening + hours(1), 3).has_value());
}

TEST_CASE("a clock that steps back gives an evicted key no tokens") {
    number_limiter limiter({.capacity = 1});
    REQUIRE(limiter.try_take(1, opening).has_value());
    // This request evicts the first key, whose bucket is full by now. It takes no token from the cell.
    REQUIRE(limiter.try_take(2, opening + minutes(1), 2).error().exceeds_burst());
    CHECK(limiter.try_take(1, opening - seconds(5)).error().wait == seconds(6));
    CHECK(limiter.try_take(1, opening + seconds(1)).has_value());
}

TEST_CASE("below its capacity a keyed limiter equals a map of buckets") {
    rng random(test::seed(), "below capacity");
    for (int run = 0; run < 40; ++run) {
        const keyed_rate_options o = any_limiter_options(random);
        number_limiter limiter(o, {.k0 = random(), .k1 = random()});
        unbounded_buckets model(o.rate);
        random_requests(random, o.rate, o.capacity, [&](auto key, auto now, auto tokens) {
            const auto admitted = limiter.try_take(key, now, tokens);
            REQUIRE(admitted.has_value() == model[key].try_take(now, tokens));
            if (admitted) return;
            REQUIRE(saturating_add(now, admitted.error().wait) == model[key].ready_at(now, tokens));
        });
    }
}

TEST_CASE("keys that come and go are limited exactly while half of the capacity is active") {
    rng random(test::seed(), "come and go");
    for (int run = 0; run < 40; ++run) {
        const keyed_rate_options o = any_limiter_options(random);
        number_limiter limiter(o, {.k0 = random(), .k1 = random()});
        unbounded_buckets model(o.rate);
        steady_time now = opening;
        for (int period = 0; period < 30; ++period) {
            const std::uint64_t first = uniform_below(random, 4 * o.capacity);
            for (int i = 0; i < 20; ++i) {
                const std::uint64_t key = first + uniform_below(random, (o.capacity + 1) / 2);
                REQUIRE(limiter.try_take(key, now).has_value() == model[key].try_take(now));
            }
            now += time_for(o.rate.burst * 1.01, o.rate);
        }
    }
}

TEST_CASE("above its capacity a keyed limiter admits nothing that a map of buckets refuses") {
    rng random(test::seed(), "above capacity");
    int admissions = 0;
    for (int run = 0; run < 40; ++run) {
        const keyed_rate_options o = any_limiter_options(random);
        number_limiter limiter(o, {.k0 = random(), .k1 = random()});
        unbounded_buckets model(o.rate);
        const std::uint64_t keys = o.capacity * (2 + uniform_below(random, 10U));
        random_requests(random, o.rate, keys, [&](auto key, auto now, auto tokens) {
            const auto admitted = limiter.try_take(key, now, tokens);
            REQUIRE(limiter.size() <= o.capacity);
            if (admitted) {
                ++admissions;
                REQUIRE(model[key].try_take(now, tokens));
            } else if (tokens <= o.rate.burst && bernoulli(random, 0.1)) {
                const steady_time later = now + admitted.error().wait;
                REQUIRE(later > now);
                REQUIRE(limiter.try_take(key, later, tokens).has_value());
                REQUIRE(model[key].try_take(later, tokens));
            }
        });
    }
    CHECK(admissions > 5000);
}

TEST_CASE("eviction gives a limited key no fresh burst") {
    number_limiter limiter({.rate = {.burst = 10}, .capacity = 100});
    REQUIRE(limiter.try_take(1, opening, 10).has_value());
    flood(limiter, opening, 1000);
    CHECK(!limiter.try_take(1, opening).has_value());
}

TEST_CASE("a flood does not affect a protected key, and ends within the time that fills a bucket") {
    const int requests = GENERATE(1, 2);
    number_limiter limiter({.rate = {.burst = 2}, .capacity = 20});
    REQUIRE(limiter.try_take(1, opening).has_value());
    REQUIRE(limiter.try_take(1, opening).has_value());
    steady_time now = opening;
    for (std::uint64_t newcomer = 100; newcomer < 103; ++newcomer) {
        now += minutes(1);
        flood(limiter, now, 10'000, requests);
        CHECK(limiter.try_take(1, now, 2).has_value());
        CHECK(!limiter.try_take(newcomer, now).has_value());
    }
    for (std::uint64_t key = 200; key < 205; ++key) {
        CHECK(limiter.try_take(key, now + seconds(2), 2).has_value());
    }
}

TEST_CASE("a key that is idle for protect_for loses its protection to another") {
    const bool has_expired = GENERATE(false, true);
    number_limiter limiter({.rate = {.burst = 2}, .capacity = 2, .protect_for = minutes(1)});
    const auto request_twice = [&](std::uint64_t key, steady_time now) {
        REQUIRE(limiter.try_take(key, now).has_value());
        REQUIRE(limiter.try_take(key, now).has_value());
    };
    request_twice(1, opening);
    const steady_time full_at = opening + seconds(2);
    request_twice(2, full_at + minutes(1) - nanoseconds(has_expired ? 0 : 1));

    const steady_time now = opening + hours(1);
    flood(limiter, now, 2000);
    CHECK(limiter.try_take(1, now).has_value() == !has_expired);
    CHECK(limiter.try_take(2, now).has_value() == has_expired);
}

TEST_CASE("a moved limiter keeps its buckets") {
    number_limiter first({.capacity = 2});
    REQUIRE(first.try_take(1, opening).has_value());
    number_limiter second(std::move(first));
    flood(second, opening, 10);
    first = std::move(second);
    CHECK(!first.try_take(1, opening).has_value());
}

TEST_CASE("the memory of a keyed limiter is bounded under 10^4 keys") {
    check_memory_is_bounded(10'000);
}

TEST_CASE("the memory of a keyed limiter is bounded under 10^7 keys", "[slow]") {
    check_memory_is_bounded(10'000'000);
}

#if COTERIE_COUNTS_ALLOCATIONS
TEST_CASE("a keyed limiter allocates and frees nothing under its lock") {
    retry::detail::basic_keyed_rate_limiter<std::string, without_allocation_in_lock> limiter(
        {.capacity = 20});
    for (std::size_t i = 0; i < 100; ++i)
        std::ignore = limiter.try_take(std::string(100 + i / 2, 'x'), opening);
    CHECK(limiter.size() == 20);
}
#endif

TEST_CASE("a comparison that throws leaves a shared limiter unlocked") {
    shared_keyed_rate_limiter<throws_when_compared> limiter({.capacity = 2});
    REQUIRE(limiter.try_take({}, opening).has_value());
    throws_when_compared::is_armed = true;
    CHECK_THROWS_AS(limiter.try_take({}, opening).has_value(), std::runtime_error);
    throws_when_compared::is_armed = false;
    CHECK(!limiter.try_take({}, opening).has_value());
}

TEST_CASE("threads together get one burst for each key", "[concurrent]") {
    constexpr std::size_t keys = 500;
    constexpr std::uint32_t burst = 3;
    const std::size_t capacity = GENERATE(std::size_t{16}, std::size_t{keys});
    shared_keyed_rate_limiter<std::string> limiter(
        {.rate = {.burst = burst}, .capacity = capacity});
    std::vector<std::atomic<std::uint32_t>> admitted(keys);
    const auto request_all = [&] {
        for (std::size_t i = 0; i < 10 * keys; ++i) {
            if (limiter.try_take(std::to_string(i % keys), opening)) ++admitted[i % keys];
        }
    };
    std::vector<std::thread> threads(4);
    for (std::thread& t : threads) t = std::thread(request_all);
    for (std::thread& t : threads) t.join();

    CHECK(limiter.size() == capacity);
    for (const auto& count : admitted) {
        REQUIRE(count.load() <= burst);
        if (capacity == keys) REQUIRE(count.load() == burst);
    }
}
