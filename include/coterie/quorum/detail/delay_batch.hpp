// SPDX-License-Identifier: BSL-1.0
#pragma once

// Draws many delays in stages: first all random numbers, then all logarithms, then all powers. One draw is a long
// chain of dependent operations after an unpredictable branch. In stages the chains run side by side. The random
// numbers are taken in the same order, and each delay has the same bits as one that its distribution draws.

#include <array>
#include <cstddef>
#include <type_traits>

#include <coterie/core/detail/elementary.hpp>
#include <coterie/core/random.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/detail/elementary.hpp>
#include <coterie/quorum/detail/lanes.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail {

/// Delays whose random numbers are drawn. A target holds its delay after `finish`, and must live until then.
class delay_batch {
public:
    /// Any other distribution is drawn at once.
    template <class D, class G>
    constexpr void draw(const D& distribution, G& random, delay& target) {
        target = distribution(random);
    }

    template <class First, class Second, class G>
    constexpr void draw(const mixture<First, Second>& distribution, G& random, delay& target) {
        if (bernoulli(random, distribution.weight)) {
            draw(distribution.first, random, target);
        } else {
            draw(distribution.second, random, target);
        }
    }

    template <class G>
    constexpr void draw(const exponential& distribution, G& random, delay& target) {
        add(uniform_real(random), distribution.rate, target);
    }

    /// A Pareto delay is its minimum times e to an exponential variate with the rate alpha.
    template <class G>
    constexpr void draw(const pareto& distribution, G& random, delay& target) {
        paretos_[pareto_count_++] = {&target, distribution.minimum.count()};
        add(uniform_real(random), distribution.alpha, target);
    }

    /// Computes all pending delays.
    constexpr void finish() noexcept;

private:
    static constexpr unsigned capacity = 256;
    static_assert(capacity % lane_count<lanes> == 0);
    using column = std::array<double, capacity>;

    struct pending_pareto {
        delay* target;
        double minimum;
    };

    constexpr void add(double uniform, double rate, delay& target) noexcept {
        const auto [exponent, m] = coterie::detail::reduce_for_log(1 - uniform);
        exponents_[count_] = exponent;
        values_[count_] = m;
        rates_[count_] = rate;
        targets_[count_] = &target;
        if (++count_ == capacity) finish();
    }

    template <class Real>
    [[gnu::flatten]] constexpr void take_logarithms() noexcept {
        for (std::size_t i = count_; i % lane_count<Real> != 0; ++i)
            exponents_[i] = values_[i] = rates_[i] = 1;
        for (std::size_t i = 0; i < count_; i += lane_count<Real>) {
            const Real logarithm = coterie::detail::log_of_reduced<Real>(
                {load_lanes<Real>(&exponents_[i]), load_lanes<Real>(&values_[i])});
            store_lanes(-logarithm / load_lanes<Real>(&rates_[i]), &values_[i]);
        }
        for (std::size_t i = 0; i < count_; ++i) *targets_[i] = delay(values_[i]);
    }

    template <class Real>
    [[gnu::flatten]] constexpr void take_powers() noexcept {
        column& powers = rates_;
        for (std::size_t i = 0; i < pareto_count_; ++i) {
            const auto reduced =
                coterie::detail::reduce_for_exponential(paretos_[i].target->count());
            values_[i] = reduced.x;
            exponents_[i] = reduced.k;
            powers[i] = reduced.power;
        }
        for (std::size_t i = pareto_count_; i % lane_count<Real> != 0; ++i)
            values_[i] = exponents_[i] = powers[i] = 0;
        for (std::size_t i = 0; i < pareto_count_; i += lane_count<Real>) {
            store_lanes(coterie::detail::exponential_of_reduced<Real>(
                            {load_lanes<Real>(&values_[i]), load_lanes<Real>(&exponents_[i]),
                             load_lanes<Real>(&powers[i])}),
                        &values_[i]);
        }
        for (std::size_t i = 0; i < pareto_count_; ++i)
            *paretos_[i].target = delay(unfused(paretos_[i].minimum * values_[i]));
    }

    // These have no initial value, because to clear them would cost more than the draws of a trial.
    column exponents_;
    column values_;
    column rates_;
    std::array<delay*, capacity> targets_;
    std::array<pending_pareto, capacity> paretos_;
    // A 64-bit count could alias the state of the generator, which would then be reloaded for each draw.
    unsigned count_ = 0;
    unsigned pareto_count_ = 0;
};

constexpr void delay_batch::finish() noexcept {
    if (std::is_constant_evaluated()) {
        take_logarithms<double>();
        take_powers<double>();
    } else {
        take_logarithms<lanes>();
        take_powers<lanes>();
    }
    count_ = pareto_count_ = 0;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail
