// SPDX-License-Identifier: BSL-1.0
#pragma once

// Simulates how soon after a write a read sees it, if quorums need not meet, and how long reads and writes take. The
// literature calls this probabilistically bounded staleness. A replica gets the write (W), acknowledges it (A), gets
// the read (R) and responds (S), each after a random delay. One simulation gives the probability to see the write at
// any time, with its statistical error.
//
//   const quorum::pareto fast{235us, 10};
//   coterie::rng random(1);
//   const quorum::wars model{disk, fast, fast, fast};
//   const auto seen = quorum::simulate({.n = 3, .r = 1, .w = 1}, model, 100'000, random);
//   seen.consistency(10ms).value;       // the probability to see a write 10 ms after its acknowledgement
//   seen.time_to(0.999).value;          // how long after it that is 99.9 %
//   seen.read_latency(0.999).value;
//
// How many versions a read is behind is the matter of nrw::miss_probability.
//
// Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", PVLDB 5(8), 2012. The
// tests reproduce its latencies within 3 % (5 % if all three replicas must answer), and its probabilities within
// .005. The paper has some errors:
//
//   - A read is stale if w + t + R[i] < W[i] for all of its first R responses, where w is the latency of the write.
//     Section 5.1 prints it the other way round, and equation 4 prints N for R in a binomial.
//   - Its times to 99.9 % are 3 to 13 % too short: 45.5 ms for R = W = 1 on disks, where this header gives 52 ms.
//     They are the first of many noisy estimates that reached .999.
//   - Its table was made with alpha = 3.5 for the writes of YMMR. The list of fits prints 3.35.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/unfused.hpp>
#include <coterie/core/random.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/detail/delay_batch.hpp>
#include <coterie/quorum/detail/elementary.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// The delays between the clients and one replica, each one way.
struct replica_delays {
    delay write{};        ///< W: the write to the replica
    delay acknowledge{};  ///< A: its acknowledgement
    delay read{};         ///< R: the read to the replica
    delay respond{};      ///< S: its response
};

/// A model that draws the delays of all replicas for one trial.
template <class M>
concept wars_model = requires(const M& m, rng& random, std::span<replica_delays> replicas) {
    m.draw(random, replicas);
};

/// A model with four distributions, the same for all replicas.
///
/// The delays are those of the write (W), its acknowledgement (A), the read (R) and its response (S). All are
/// independent.
template <delay_distribution W, delay_distribution A, delay_distribution R, delay_distribution S>
struct wars {
    W write{};
    A acknowledge{};
    R read{};
    S respond{};

    /// Draws the delays of one trial.
    template <random_bit_generator G>
    constexpr void draw(G& random, std::span<replica_delays> replicas) const {
        detail::delay_batch batch;
        for (replica_delays& r : replicas) {
            batch.draw(write, random, r.write);
            batch.draw(acknowledge, random, r.acknowledge);
            batch.draw(read, random, r.read);
            batch.draw(respond, random, r.respond);
        }
        batch.finish();
    }
};

/// Deduces the types of the distributions.
template <class W, class A, class R, class S>
wars(W, A, R, S) -> wars<W, A, R, S>;

/// A model of replicas that are far from each other.
///
/// Writer and reader are each beside one replica, at random. Every message between one of them and another replica
/// takes longer: by a `delay`, or by one that is drawn from a distribution, such as a measured one.
template <wars_model Base, delay_distribution Far = constant_delay>
struct wan {
    Base base;
    Far extra;

    constexpr wan(Base near_model, Far distance)
        : base(std::move(near_model)), extra(std::move(distance)) {}
    constexpr wan(Base near_model, delay distance)
        requires std::same_as<Far, constant_delay>
        : base(std::move(near_model)), extra{distance} {}

    /// Draws the delays of one trial.
    template <random_bit_generator G>
    constexpr void draw(G& random, std::span<replica_delays> replicas) const {
        base.draw(random, replicas);
        const auto writer = uniform_below(random, replicas.size());
        const auto reader = uniform_below(random, replicas.size());
        for (std::size_t i = 0; i < replicas.size(); ++i) {
            if (i != writer) {
                replicas[i].write += extra(random);
                replicas[i].acknowledge += extra(random);
            }
            if (i != reader) {
                replicas[i].read += extra(random);
                replicas[i].respond += extra(random);
            }
        }
    }
};

/// A number from a simulation, with its 95 % interval.
///
/// The true number is between `low` and `high` in 95 of 100 simulations.
template <class T>
struct estimate {
    T value{};
    T low{};
    T high{};
};

/// The result of a simulation: how stale reads are, and how long they take.
///
/// Thread safety: only concurrent reads are safe. Complexity: questions logarithmic, quantiles constant.
class staleness {
public:
    /// Returns the probability that a read sees a write, or a later one, if it starts `t` after the acknowledgement.
    ///
    /// Requires: t >= 0. The interval is Wilson's.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR estimate<double> consistency(delay t) const;

    /// Returns how long after the acknowledgement a read sees the write with probability `p`.
    ///
    /// Requires: 0 < p < 1. The interval is between order statistics. It ends at infinity if there are too few trials
    /// to say.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR estimate<delay> time_to(double p) const {
        return quantile(stale_, p);
    }

    /// Returns how long a read takes at most, with probability `q`. Requires: 0 < q < 1.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR estimate<delay> read_latency(double q) const {
        return quantile(reads_, q);
    }
    /// Returns how long a write takes at most, with probability `q`. Requires: 0 < q < 1.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR estimate<delay> write_latency(double q) const {
        return quantile(writes_, q);
    }

    /// Returns the probability that a read sees one of the last k writes, if it starts `t` after them.
    ///
    /// All k writes are acknowledged at the same time. For writes that are spread out the probability is at least
    /// this. Requires: t >= 0.
    [[nodiscard]] constexpr double within_versions(unsigned k, delay t) const;

    /// Returns the number of trials.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::size_t trials() const noexcept {
        return stale_.size();
    }

    /// Runs `trials` writes, each followed by a read. See simulate().
    template <wars_model M, random_bit_generator G>
    constexpr staleness(const nrw& c, const M& model, std::size_t trials, G&& random);

private:
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR estimate<delay> quantile(
        const std::vector<delay>& sorted, double q);

    // In ascending order: how long the write of a trial stays unseen, and the latencies.
    std::vector<delay> stale_;
    std::vector<delay> reads_;
    std::vector<delay> writes_;
};

/// Simulates `trials` writes, each followed by a read.
///
/// The same seed gives the same result on every machine and compiler. It does not compile with -ffast-math, which
/// would break this. Requires: c.is_valid(), c.n <= 64, trials > 0. Complexity: trials times N (R + W); allocates 32
/// bytes for each trial.
template <wars_model M, random_bit_generator G>
[[nodiscard]] constexpr staleness simulate(const nrw& c, const M& model, std::size_t trials,
                                           G&& random) {
    return {c, model, trials, random};
}

/// Returns the probability that a client reads an older value than it has read before.
///
/// The key is written `writes_per_read` times for each read of the client. The result is the miss probability to the
/// power of 1 + writes_per_read.
[[nodiscard]] constexpr double older_read_probability(const nrw& c, double writes_per_read);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Half the width of a 95 % interval in standard deviations.
inline constexpr double z95 = 1.959963984540054;

constexpr double square_root(double x) noexcept {
    return x > 0 ? exponential_of(natural_log(x) / 2) : 0;
}

/// Moves the `count` replicas with the smallest keys to the front, in order. Returns the last of these keys.
template <class Key>
constexpr delay select_first(std::span<replica_delays> replicas, std::size_t count, Key key) {
    const std::size_t last = count - 1;
    for (std::size_t i = 0; i < last; ++i) {
        for (std::size_t j = i + 1; j < replicas.size(); ++j)
            if (key(replicas[j]) < key(replicas[i])) std::swap(replicas[i], replicas[j]);
    }
    // The order of the rest does not matter, so the last round needs no unpredictable branch.
    std::size_t best = last;
    delay least = key(replicas[last]);
    for (std::size_t j = count; j < replicas.size(); ++j) {
        const delay k = key(replicas[j]);
        best += (j - best) * static_cast<std::size_t>(k < least);
        least = std::min(least, k);
    }
    std::swap(replicas[last], replicas[best]);
    return least;
}

/// Whether a model treats all replicas alike and independently, so that one call can draw several trials.
template <class M>
inline constexpr bool has_independent_replicas = false;
template <class W, class A, class R, class S>
inline constexpr bool has_independent_replicas<wars<W, A, R, S>> = true;

/// One write and one read after it.
struct trial {
    delay read, stale, write;

    // The read comes first: of responses at the same time, which are first must not depend on the write.
    constexpr trial(const nrw& c, std::span<replica_delays> replicas)
        : read(select_first(replicas, c.r,
                            [](const replica_delays& d) { return d.read + d.respond; })),
          stale(replicas[0].write - replicas[0].read) {
        for (const replica_delays& d : replicas.first(c.r))
            stale = std::min(stale, d.write - d.read);
        write = select_first(replicas, c.w,
                             [](const replica_delays& d) { return d.write + d.acknowledge; });
        stale = std::max(stale - write, delay::zero());
    }
};

}  // namespace detail

COTERIE_DETAIL_CONSTEXPR estimate<double> staleness::consistency(delay t) const {
    const auto n = static_cast<double>(trials());
    const double p = static_cast<double>(detail::count_up_to(stale_, t)) / n;
    const double z2 = detail::z95 * detail::z95;
    const double middle = (p + z2 / (2 * n)) / (1 + z2 / n);
    const double half =
        detail::z95 * detail::square_root(p * (1 - p) / n + z2 / (4 * n * n)) / (1 + z2 / n);
    return {p, std::min(p, middle - half), std::max(p, middle + half)};
}

COTERIE_DETAIL_CONSTEXPR estimate<delay> staleness::quantile(const std::vector<delay>& sorted,
                                                             double q) {
    COTERIE_ASSERT(0 < q && q < 1);
    const auto n = static_cast<double>(sorted.size());
    const double middle = detail::unfused(n * q);
    const double half = detail::unfused(detail::z95 * detail::square_root(middle * (1 - q)));
    // The value of this rank, from 1; before the first nothing, after the last infinity.
    const auto at = [&](std::uint64_t rank) {
        if (rank == 0) return delay::zero();
        if (rank > sorted.size()) return delay(std::numeric_limits<double>::infinity());
        return sorted[static_cast<std::size_t>(rank) - 1];
    };
    const auto rounded_up = [](double rank) {
        return rank <= 0 ? 0 : coterie::detail::least_of_share(rank, 1);
    };
    // The middle is the first value of which a share of at least q is not larger.
    return {at(coterie::detail::least_of_share(q, sorted.size())), at(rounded_up(middle - half)),
            at(rounded_up(middle + half + 1))};
}

constexpr double staleness::within_versions(unsigned k, delay t) const {
    double all_missed = 1;
    for (unsigned i = 0; i < k; ++i) all_missed *= 1 - consistency(t).value;
    return 1 - detail::unfused(all_missed);
}

template <wars_model M, random_bit_generator G>
constexpr staleness::staleness(const nrw& c, const M& model, std::size_t trials, G&& random) {
    static_assert(coterie::detail::is_arithmetic_exact<M>,
                  "with -ffast-math a seed gives other results, and infinity is no number: compile "
                  "what simulates without it");
    COTERIE_DETAIL_REQUIRE_VALID(c);
    COTERIE_ASSERT(c.n <= node_set::max_nodes && trials > 0);
    for (auto* const delays : {&stale_, &reads_, &writes_}) delays->reserve(trials);
    std::array<replica_delays, node_set::max_nodes> all{};
    const std::size_t at_once = detail::has_independent_replicas<M> ? all.size() / c.n : 1;
    while (stale_.size() < trials) {
        const std::span<replica_delays> drawn(all.data(),
                                              c.n * std::min(at_once, trials - stale_.size()));
        model.draw(random, drawn);
        for (std::size_t first = 0; first < drawn.size(); first += c.n) {
            const detail::trial trial(c, drawn.subspan(first, c.n));
            stale_.push_back(trial.stale);
            reads_.push_back(trial.read);
            writes_.push_back(trial.write);
        }
    }
    for (auto* const delays : {&stale_, &reads_, &writes_}) detail::sort_delays(*delays);
}

constexpr double older_read_probability(const nrw& c, double writes_per_read) {
    const double missed = c.miss_probability();
    return missed > 0 ? detail::exponential_of((1 + writes_per_read) * detail::natural_log(missed))
                      : 0;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
