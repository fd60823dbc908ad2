// SPDX-License-Identifier: BSL-1.0

// A hundred thousand writes and reads with three replicas on disks. The baseline is the same simulation as a plain
// loop, with the logarithm and the power of <cmath> and with std::sort. It takes its random bits from the same generator.

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/pbs.hpp>

#include "support/measure.hpp"

namespace {

using namespace coterie::quorum;

constexpr std::size_t trials = 100'000;
constexpr mixture ssd{.9122, pareto{delay(.235), 10}, exponential{1.66}};
constexpr mixture disk{.38, pareto{delay(1.05), 1.51}, exponential{.183}};
constexpr wars model{disk, ssd, ssd, ssd};

staleness run(const nrw& c) {
    coterie::rng random(1);
    return simulate(c, model, trials, random);
}

double plain_delay(const mixture<pareto, exponential>& d, coterie::rng& random) {
    const auto uniform = [&] { return static_cast<double>(random() >> 11) * 0x1p-53; };
    const bool is_pareto = uniform() < d.weight;
    const double unit = -std::log(1 - uniform());
    return is_pareto ? d.first.minimum.count() * std::exp(unit / d.first.alpha)
                     : unit / d.second.rate;
}

/// Returns, in ascending order, how long the writes stay unseen and the latencies of reads and writes, for R = W = 1.
std::array<std::vector<double>, 3> plain_simulation() {
    coterie::rng random(1);
    std::array<std::vector<double>, 3> results;
    for (auto& r : results) r.reserve(trials);
    for (std::size_t trial = 0; trial < trials; ++trial) {
        double written = HUGE_VAL, answered = HUGE_VAL, lag = 0;
        for (int replica = 0; replica < 3; ++replica) {
            const double write = plain_delay(disk, random);
            written = std::min(written, write + plain_delay(ssd, random));
            const double read = plain_delay(ssd, random);
            const double response = read + plain_delay(ssd, random);
            if (response < answered) {
                answered = response;
                lag = write - read;
            }
        }
        results[0].push_back(std::max(lag - written, 0.0));
        results[1].push_back(answered);
        results[2].push_back(written);
    }
    for (auto& r : results) std::ranges::sort(r);
    return results;
}

void measure_plain(benchmark::State& state) {
    double plain = 0;
    for (auto _ : state) plain = plain_simulation()[0][trials * 99 / 100 - 1];
    bench::require(std::abs(run({3, 1, 1}).time_to(.99).value.count() / plain - 1) < 1e-9,
                   "both simulations give the same result");
}

double whole_curve() {
    const staleness seen = run({3, 1, 1});
    double sum = 0;
    for (int t = 0; t < 1000; ++t) sum += seen.consistency(delay(t * .1)).value;
    return sum;
}

[[maybe_unused]] const bool registered = [] {
    bench::measure("libm_loop_100k_n3_r1_w1", {}, measure_plain);
    bench::measure_call("simulate_100k_n3_r1_w1", bench::at_most("libm_loop_100k_n3_r1_w1", 0.7),
                        [] { return run({3, 1, 1}); });
    bench::measure_call("simulate_100k_n3_r2_w2", bench::at_most("libm_loop_100k_n3_r1_w1", 1),
                        [] { return run({3, 2, 2}); });
    bench::measure_call("simulate_100k_and_1000_points_of_the_curve",
                        bench::at_most("simulate_100k_n3_r1_w1", 1.1), whole_curve);
    return true;
}();

}  // namespace
