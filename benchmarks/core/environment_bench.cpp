// SPDX-License-Identifier: BSL-1.0

// The cost of an any_environment that is the machine. Each call stands beside the same call without an environment.

#include <string>
#include <system_error>
#include <tuple>

#include <benchmark/benchmark.h>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/any_environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "support/burst_layout.hpp"
#include "support/measure.hpp"

namespace {

using namespace coterie;

/// Times `use(object)`, on an object whose state the compiler does not know.
void measure_use(const std::string& name, const bench::beside& floor, auto make, auto use) {
    bench::measure(name.c_str(), floor, [make, use](benchmark::State& state) {
        auto object = make();
        benchmark::DoNotOptimize(&object);
        for (auto _ : state) {
            benchmark::DoNotOptimize(use(object));
            benchmark::ClobberMemory();
        }
        bench::require(use(object).has_value(), "the call succeeds");
    });
}

/// `make` takes an environment or none.
void measure_both(const std::string& name, auto make, auto use) {
    measure_use(name, {}, make, use);
    const auto make_in_environment = [make] { return make(any_environment()); };
    measure_use(name + "_any_environment", bench::at_most(name.c_str(), 1.1), make_in_environment,
                use);
}

[[gnu::noinline]] expected<int, std::errc> first_attempt_succeeds() {
    int value = 0;
    benchmark::DoNotOptimize(value);
    return value;
}

[[maybe_unused]] const bool environments_registered = [] {
    const auto next = [](auto& ids) { return ids.next(); };
    measure_both("ulid", [](const auto&... env) { return id::ulid_generator(env...); }, next);
    measure_both("uuid_v7", [](const auto&... env) { return id::uuid_v7_generator(env...); }, next);
    measure_both(
        "snowflake",
        [](const auto&... env) {
            return id::snowflake_generator(env..., bench::burst_layout(), id::static_lease(1),
                                           no_mark());
        },
        next);
    measure_both(
        "hybrid_clock", [](const auto&... env) { return causality::hybrid_logical_clock(env...); },
        [](auto& clock) { return clock.now(); });

    // The object is the environment itself.
    const auto arguments = [](const auto&... env) { return std::tuple(env...); };
    measure_both("uuid_v4", arguments, [](const auto& given) {
        return std::apply([](const auto&... env) { return id::generate_uuid_v4(env...); }, given);
    });
    measure_both("retry", arguments, [](const auto& given) {
        return std::apply(
            [](const auto&... env) {
                return adapt::with_retry(env..., {}, first_attempt_succeeds);
            },
            given);
    });
    return true;
}();

}  // namespace
