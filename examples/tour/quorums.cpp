// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <coterie/core/random.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/pbs.hpp>

#include "common/published_delays.hpp"
#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;
using examples::published_delays::disk;
using examples::published_delays::ssd;

constexpr quorum::nrw quorum_sizes[] = {{3, 1, 1}, {3, 1, 2}, {3, 2, 2},
                                        {3, 1, 3}, {5, 2, 3}, {5, 3, 3}};
constexpr std::size_t trials = 100'000;

}  // namespace

report quorums(const run_options& /*options*/) {
    constexpr std::string_view row = "{}  {}  {}{:>12}{:>14}{:>20}{:>22}\n";
    std::string table = fmt::format(row, "N", "R", "W", "R + W > N", "stale reads",
                                    "p99 write latency", "failures tolerated");
    double worst_with_overlap = 0;
    double worst_without_overlap = 0;
    for (const quorum::nrw& sizes : quorum_sizes) {
        rng random(1, "tour");
        const auto run = simulate(sizes, quorum::wars{disk, ssd, ssd, ssd}, trials, random);
        const double stale_percent = 100 * (1 - run.consistency(quorum::delay(0)).value);
        const double latency_ms = run.write_latency(.99).value.count();

        const bool overlaps = sizes.reads_meet_writes();
        double& worst = overlaps ? worst_with_overlap : worst_without_overlap;
        worst = std::max(worst, stale_percent);
        table += fmt::format(row, sizes.n, sizes.r, sizes.w, overlaps ? "yes" : "no",
                             fmt::format("{:.1f}%", stale_percent),
                             fmt::format("{:.1f} ms", latency_ms), sizes.failures_tolerated());
    }

    return {
        .setup = fmt::format(
            "Of N replicas, a write waits for W and a read waits for R. The two quorums always "
            "overlap if R + W > N. Each row simulates {} writes, each followed at once by a read. "
            "The delays are those that LinkedIn measured with disks (Bailis et al., 2012).",
            trials),
        .table = table,
        .result = fmt::format("With R + W > N, {:.3g}% of the reads were stale. With smaller "
                              "quorums, up to {:.1f}% were stale.",
                              worst_with_overlap, worst_without_overlap)};
}

}  // namespace tour
