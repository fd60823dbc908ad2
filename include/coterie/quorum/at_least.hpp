// SPDX-License-Identifier: BSL-1.0
#pragma once

// Computes the probability that at least k of n independent events happen. An event may be that a node is up, or that
// it has answered by some time. The result is exact but for rounding, since only positive terms are added.
//
//   quorum::probability_of_at_least(2, 3, 0.9)          // 0.972, two of three nodes up
//
// Source: the Poisson binomial distribution by convolution; Barlow and Heidtmann, "Computing k-out-of-n system
// reliability", IEEE Trans. Reliability R-33(4), 1984.

#include <cstddef>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/quorum/detail/braced_span.hpp>
#include <coterie/quorum/detail/elementary.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// Returns the probability that at least k of the events happen.
///
/// `events` has the probability of each, from 0 to 1. Complexity: k times their number; allocates k numbers.
[[nodiscard]] constexpr double probability_of_at_least(unsigned k,
                                                       detail::braced_span<double> events);

/// Returns the same for n events with one probability.
[[nodiscard]] constexpr double probability_of_at_least(unsigned k, unsigned n, double each);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A computed probability may lie outside the range by its rounding errors.
constexpr void require_probability([[maybe_unused]] double up) {
    COTERIE_ASSERT(-1e-6 <= up && up <= 1 + 1e-6 && "up: expected a probability from 0 to 1");
}

/// As probability_of_at_least, of n events of which `probability(i)` is the i-th's.
template <class Probability>
constexpr double at_least(unsigned k, unsigned n, const Probability& probability) {
    // chance[j] is that of j events so far, and chance[k] that of k or more.
    std::vector<double> chance(std::size_t{k} + 1, 0.0);
    chance[0] = 1;
    for (unsigned i = 0; i < n; ++i) {
        const double p = probability(i);
        require_probability(p);
        if (k > 0) chance[k] += unfused(chance[k - 1] * p);
        for (unsigned j = k; j-- > 1;)
            chance[j] = unfused(chance[j] * (1 - p)) + unfused(chance[j - 1] * p);
        if (k > 0) chance[0] *= 1 - p;
    }
    return chance[k];
}

}  // namespace detail

constexpr double probability_of_at_least(unsigned k, detail::braced_span<double> events) {
    return detail::at_least(k, static_cast<unsigned>(events.size()),
                            [&](unsigned i) { return events[i]; });
}

constexpr double probability_of_at_least(unsigned k, unsigned n, double each) {
    return detail::at_least(k, n, [each](unsigned) { return each; });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
