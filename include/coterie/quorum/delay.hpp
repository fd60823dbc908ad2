// SPDX-License-Identifier: BSL-1.0
#pragma once

// Distributions of delays: how long a message or an answer takes. There are those that latencies are usually fitted
// to (a Pareto tail, an exponential, a mixture of two), and measured delays.
//
//   quorum::mixture disk{.weight = .38, .first = quorum::pareto{1.05ms, 1.51}, .second = quorum::exponential{.183}};
//   quorum::delay d = disk(random);                  // inverse transform: the same on every platform
//   double p = disk.cdf(10ms);
//
// Random numbers come from a generator that you give.

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <ratio>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/quorum/detail/elementary.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// A delay in milliseconds, as a real number. Other durations convert to it without a cast.
using delay = std::chrono::duration<double, std::milli>;

/// A type whose `cdf(t)` returns the probability that a delay is at most `t`.
template <class D>
concept delay_cdf = requires(const D& d, delay t) {
    { d.cdf(t) } -> std::same_as<double>;
};

/// A distribution of delays: it draws delays, and has their probabilities.
template <class D>
concept delay_distribution = delay_cdf<D> && requires(const D& d, rng& random) {
    { d(random) } -> std::same_as<delay>;
};

/// A delay that is always the same.
struct constant_delay {
    delay value{};

    /// Returns a random delay.
    template <random_bit_generator G>
    constexpr delay operator()(G&& /*random*/) const noexcept {
        return value;
    }
    /// Returns the probability that a delay is at most t.
    [[nodiscard]] constexpr double cdf(delay t) const noexcept { return t < value ? 0 : 1; }
};

/// The exponential distribution of delays, with a mean of 1/rate milliseconds.
///
/// Requires: rate > 0.
struct exponential {
    double rate = 1;

    /// \copydoc constant_delay::operator()
    template <random_bit_generator G>
    constexpr delay operator()(G&& random) const;
    /// \copydoc constant_delay::cdf
    [[nodiscard]] constexpr double cdf(delay t) const noexcept;
};

/// The Pareto distribution of delays, with a long tail.
///
/// A delay is at least `minimum`, and is longer than t with probability (minimum/t)^alpha. Requires: minimum > 0,
/// alpha > 0.
struct pareto {
    delay minimum{1};
    double alpha = 2;

    /// \copydoc constant_delay::operator()
    template <random_bit_generator G>
    constexpr delay operator()(G&& random) const;
    /// \copydoc constant_delay::cdf
    [[nodiscard]] constexpr double cdf(delay t) const noexcept;
};

/// A mixture of two distributions: the first with probability `weight`, else the second.
///
/// Requires: 0 <= weight <= 1.
template <delay_distribution First, delay_distribution Second>
struct mixture {
    double weight = 0.5;
    First first{};
    Second second{};

    /// \copydoc constant_delay::operator()
    template <random_bit_generator G>
    constexpr delay operator()(G&& random) const {
        return bernoulli(random, weight) ? first(random) : second(random);
    }
    /// \copydoc constant_delay::cdf
    [[nodiscard]] constexpr double cdf(delay t) const noexcept {
        return detail::unfused(weight * first.cdf(t)) +
               detail::unfused((1 - weight) * second.cdf(t));
    }
};

/// Deduces the types of the two parts.
template <class First, class Second>
mixture(double, First, Second) -> mixture<First, Second>;

/// Why measured delays are refused.
enum class delay_errc : std::uint8_t {
    /// There are no delays. To do: check the input.
    no_samples,
    /// A delay is negative, infinite or not a number. To do: remove it.
    not_a_delay,
};

[[nodiscard]] constexpr const char* describe(delay_errc code) noexcept {
    switch (code) {
        case delay_errc::no_samples: return "no measured delays";
        case delay_errc::not_a_delay: return "a measured delay is negative or not a number";
    }
    return "unknown delay error";
}

/// The distribution of measured delays. Each sample is equally likely.
class empirical {
public:
    /// Makes a distribution of samples in any order. Errors: no_samples, not_a_delay. Complexity: linear.
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR expected<empirical, delay_errc> from(
        std::vector<delay> samples);

    /// \copydoc constant_delay::operator()
    template <random_bit_generator G>
    constexpr delay operator()(G&& random) const {
        return sorted_[coterie::detail::index_below(random, sorted_.size())];
    }
    /// Returns the share of samples that are at most t. Complexity: logarithmic.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR double cdf(delay t) const noexcept;

    /// Returns the samples in ascending order. There is at least one.
    [[nodiscard]] constexpr const std::vector<delay>& samples() const noexcept { return sorted_; }

private:
    COTERIE_DETAIL_CONSTEXPR explicit empirical(std::vector<delay> sorted) noexcept
        : sorted_(std::move(sorted)) {}

    std::vector<delay> sorted_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Exponential with mean 1: the logarithm of a uniform number in (0, 1].
template <random_bit_generator G>
constexpr double unit_exponential(G& random) {
    return -natural_log(1 - uniform_real(random));
}

constexpr bool is_delay(delay d) noexcept {
    return d >= delay::zero() && d <= delay::max();  // false for what is no number
}

/// Returns a number that orders delays that are not negative. Adding zero makes minus zero plain zero.
constexpr std::uint64_t sort_key(delay d) noexcept {
    return std::bit_cast<std::uint64_t>(d.count() + 0.0);
}

/// Sorts by the 32 bits of the keys from bit `Low` on, least significant digit first. `scratch` is as long as `delays`.
template <unsigned Low>
constexpr void radix_sort(std::span<delay> delays, std::span<delay> scratch) noexcept {
    const auto digit = [](delay d, unsigned pass) {
        return static_cast<std::size_t>(sort_key(d) >> (Low + 8 * pass) & 0xFF);
    };
    std::array<std::array<std::size_t, 257>, 4> starts{};
    for (const delay d : delays) {
        ++starts[0][digit(d, 0) + 1];
        ++starts[1][digit(d, 1) + 1];
        ++starts[2][digit(d, 2) + 1];
        ++starts[3][digit(d, 3) + 1];
    }
    for (unsigned pass = 0; pass < starts.size(); ++pass) {
        auto& start = starts[pass];
        for (std::size_t i = 1; i < start.size(); ++i) start[i] += start[i - 1];
        for (const delay d : delays) scratch[start[digit(d, pass)]++] = d;
        std::swap(delays, scratch);  // An even number of passes leaves the result in `delays`.
    }
}

/// Sorts delays that are not negative, in linear time. That is several times as fast as std::sort.
/// The upper half of a key tells almost all random delays apart, so only ties are sorted by the lower half.
COTERIE_DETAIL_CONSTEXPR void sort_delays(std::vector<delay>& delays) {
    constexpr std::size_t short_run = 64;
    std::vector<delay> scratch(delays.size(), delay::zero());
    radix_sort<32>(delays, scratch);
    for (std::size_t from = 0, to = 0; from < delays.size(); from = to) {
        const std::uint64_t first = sort_key(delays[from]);
        std::uint64_t differing = 0;
        for (++to; to < delays.size() && (sort_key(delays[to]) ^ first) >> 32 == 0; ++to)
            differing |= sort_key(delays[to]) ^ first;
        if (differing == 0) continue;
        const auto ties = std::span(delays).subspan(from, to - from);
        if (ties.size() <= short_run) {
            std::ranges::sort(ties, {}, sort_key);
        } else {
            radix_sort<0>(ties, std::span(scratch).first(ties.size()));
        }
    }
}

/// How many of sorted delays are at most t.
COTERIE_DETAIL_CONSTEXPR std::size_t count_up_to(const std::vector<delay>& sorted,
                                                 delay t) noexcept {
    const auto end = std::ranges::partition_point(sorted, [t](delay d) { return d <= t; });
    return static_cast<std::size_t>(end - sorted.begin());
}

}  // namespace detail

template <random_bit_generator G>
constexpr delay exponential::operator()(G&& random) const {
    return delay(detail::unit_exponential(random) / rate);
}

constexpr double exponential::cdf(delay t) const noexcept {
    return t <= delay::zero() ? 0 : 1 - detail::exponential_of(-rate * t.count());
}

template <random_bit_generator G>
constexpr delay pareto::operator()(G&& random) const {
    const double factor = detail::exponential_of(detail::unit_exponential(random) / alpha);
    return delay(detail::unfused(minimum.count() * factor));
}

constexpr double pareto::cdf(delay t) const noexcept {
    return t <= minimum ? 0 : 1 - detail::exponential_of(alpha * detail::natural_log(minimum / t));
}

COTERIE_DETAIL_CONSTEXPR expected<empirical, delay_errc> empirical::from(
    std::vector<delay> samples) {
    if (samples.empty()) return unexpected(delay_errc::no_samples);
    for (const delay d : samples)
        if (!detail::is_delay(d)) return unexpected(delay_errc::not_a_delay);
    detail::sort_delays(samples);
    return empirical(std::move(samples));
}

COTERIE_DETAIL_CONSTEXPR double empirical::cdf(delay t) const noexcept {
    return static_cast<double>(detail::count_up_to(sorted_, t)) /
           static_cast<double>(sorted_.size());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
