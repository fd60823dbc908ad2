// SPDX-License-Identifier: BSL-1.0
#pragma once

// A strategy says which quorum a request asks. It is a distribution over read quorums and one over write quorums.
// `evaluate` says what it costs under a workload.
//
//   const quorum::strategy s({{{0, 1}, 0.5}, {{2, 3}, 0.5}}, {{{0, 2}, 1.0}});
//   send_to(s.sample_read(random));
//   const auto cost = quorum::evaluate(grid, work, s);     // load, capacity, network load, latency
//
// Source of the measures: Naor, Wool, "The load, capacity and availability of quorum systems", SIAM J. Computing
// 27(2), 1998; Whittaker et al., PaPoC 2021.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/random.hpp>
#include <coterie/quorum/cheapest.hpp>
#include <coterie/quorum/detail/elementary.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/quorum_system.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// The capacities of a node for reads and writes, and its latency.
///
/// Capacities are requests in a unit of time of your choice.
struct node_profile {
    /// The reads that the node can answer in a unit of time.
    double read_capacity = 1;
    /// The writes that it can answer in the same time.
    double write_capacity = 1;
    /// How long the node takes to answer.
    std::chrono::nanoseconds latency{0};

    friend constexpr bool operator==(const node_profile&, const node_profile&) = default;
};

/// A fraction of reads among all requests, and how often it occurs.
struct read_share {
    double fraction;
    double weight = 1;

    friend constexpr bool operator==(const read_share&, const read_share&) = default;
};

/// What the nodes must do: fractions of reads, and what each node can do.
struct workload {
    /// The fractions of reads. Weights count relative to their sum.
    std::vector<read_share> reads = {{0.5}};
    /// What each node can do, by its number. If the list is empty, every node is a default one.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out.
    std::vector<node_profile> nodes = {};

    /// Returns whether the workload makes sense for so many nodes.
    ///
    /// Fractions must be from 0 to 1, weights and capacities above 0 and finite, and latencies not negative. There
    /// must be a profile for each node, or none at all.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR bool valid_for(unsigned node_count) const;

    friend bool operator==(const workload&, const workload&) = default;
};

/// A time in seconds with fractions, for mean values.
using mean_time = std::chrono::duration<double>;

/// A set of nodes, and how often it is asked.
struct weighted_quorum {
    /// The nodes in ascending order.
    std::vector<unsigned> nodes;
    double probability;

    friend bool operator==(const weighted_quorum&, const weighted_quorum&) = default;
};

/// Says how often each read quorum and each write quorum is asked.
///
/// A regular type.
class strategy {
public:
    /// Makes a strategy. Probabilities count relative to their sum.
    ///
    /// Requires: on each side at least one quorum with a positive probability.
    COTERIE_DETAIL_CONSTEXPR strategy(std::vector<weighted_quorum> reads,
                                      std::vector<weighted_quorum> writes)
        : reads_(normalized(std::move(reads))), writes_(normalized(std::move(writes))) {}

    /// Returns the read quorums with a positive probability. Their probabilities add up to 1.
    [[nodiscard]] constexpr const std::vector<weighted_quorum>& reads() const noexcept {
        return reads_;
    }
    /// Returns the write quorums with a positive probability. Their probabilities add up to 1.
    [[nodiscard]] constexpr const std::vector<weighted_quorum>& writes() const noexcept {
        return writes_;
    }

    /// Returns the nodes to ask for one read. Complexity: one draw, linear in the quorums.
    template <random_bit_generator G>
    [[nodiscard]] constexpr const std::vector<unsigned>& sample_read(G&& random) const {
        return sample(reads_, uniform_real(random));
    }
    /// Returns the nodes to ask for one write. Complexity: one draw, linear in the quorums.
    template <random_bit_generator G>
    [[nodiscard]] constexpr const std::vector<unsigned>& sample_write(G&& random) const {
        return sample(writes_, uniform_real(random));
    }

    friend bool operator==(const strategy&, const strategy&) = default;

private:
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR std::vector<weighted_quorum> normalized(
        std::vector<weighted_quorum> quorums);
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR const std::vector<unsigned>& sample(
        const std::vector<weighted_quorum>& quorums, double at);

    std::vector<weighted_quorum> reads_;
    std::vector<weighted_quorum> writes_;
};

/// What a strategy costs under a workload: load, capacity, network load, latency.
struct measures {
    /// How busy the busiest node is when one request arrives in a unit of time, in parts of its capacity. It is the
    /// mean over the fractions of reads.
    double load;
    /// How many requests the system takes in a unit of time: the mean of 1 / load.
    double capacity;
    /// How many nodes a request is sent to, on average.
    double network_load;
    /// How long it takes until the answers hold a quorum, on average.
    mean_time latency;

    friend constexpr bool operator==(const measures&, const measures&) = default;
};

/// Returns what a strategy costs under a workload.
///
/// Requires: a valid workload, and quorums of the system.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR measures evaluate(const quorum_system& system,
                                                         const workload& work,
                                                         const strategy& chosen);

/// Returns how busy each node is when one request arrives in a unit of time.
///
/// `fraction` is the part of the requests that are reads.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::vector<double> node_loads(const quorum_system& system,
                                                                      const workload& work,
                                                                      const strategy& chosen,
                                                                      double fraction);

// --- details ---------------------------------------------------------------------------------------

COTERIE_DETAIL_CONSTEXPR bool workload::valid_for(unsigned node_count) const {
    const auto positive = [](double x) { return x > 0 && x < detail::infinite; };
    const auto good_share = [&](const read_share& share) {
        return share.fraction >= 0 && share.fraction <= 1 && positive(share.weight);
    };
    const auto good_node = [&](const node_profile& node) {
        return positive(node.read_capacity) && positive(node.write_capacity) &&
               node.latency.count() >= 0;
    };
    return !reads.empty() && (nodes.empty() || nodes.size() == node_count) &&
           std::ranges::all_of(reads, good_share) && std::ranges::all_of(nodes, good_node);
}

COTERIE_DETAIL_CONSTEXPR std::vector<weighted_quorum> strategy::normalized(
    std::vector<weighted_quorum> quorums) {
    std::erase_if(quorums, [](const weighted_quorum& q) { return !(q.probability > 0); });
    COTERIE_ASSERT(!quorums.empty());
    double sum = 0;
    for (const weighted_quorum& q : quorums) sum += q.probability;
    for (weighted_quorum& q : quorums) q.probability /= sum;
    return quorums;
}

COTERIE_DETAIL_CONSTEXPR const std::vector<unsigned>& strategy::sample(
    const std::vector<weighted_quorum>& quorums, double at) {
    std::size_t i = 0;
    while (i + 1 < quorums.size() && at >= quorums[i].probability) at -= quorums[i++].probability;
    return quorums[i].nodes;
}

namespace detail {

COTERIE_DETAIL_CONSTEXPR node_profile profile_of(const workload& work, unsigned node) {
    return work.nodes.empty() ? node_profile{} : work.nodes[node];
}

/// Until the fastest of `nodes` hold a quorum; zero if they never do.
COTERIE_DETAIL_CONSTEXPR std::chrono::nanoseconds latency_of(const expression& e,
                                                             const workload& work,
                                                             const std::vector<unsigned>& nodes) {
    if (work.nodes.empty()) return {};
    std::vector<unsigned> order = nodes;
    std::ranges::sort(order, {}, [&work](unsigned node) { return work.nodes[node].latency; });
    std::vector<std::uint64_t> answered(e.node_count() / 64 + 1, 0);
    for (const unsigned node : order) {
        answered[node / 64] |= std::uint64_t{1} << node % 64;
        if (e.is_quorum(answered)) return work.nodes[node].latency;
    }
    return {};
}

/// How often each node is in a quorum.
COTERIE_DETAIL_CONSTEXPR std::vector<double> node_shares(
    const std::vector<weighted_quorum>& quorums, std::size_t node_count) {
    std::vector<double> shares(node_count, 0);
    for (const weighted_quorum& q : quorums)
        for (const unsigned node : q.nodes) shares[node] += q.probability;
    return shares;
}

COTERIE_DETAIL_CONSTEXPR std::vector<double> node_loads(const workload& work,
                                                        std::span<const double> reads,
                                                        std::span<const double> writes,
                                                        double fraction) {
    std::vector<double> loads(reads.size());
    for (unsigned node = 0; node < loads.size(); ++node) {
        const node_profile profile = profile_of(work, node);
        // A capacity of 1 leaves a product.
        loads[node] = unfused(fraction * reads[node] / profile.read_capacity) +
                      unfused((1 - fraction) * writes[node] / profile.write_capacity);
    }
    return loads;
}

COTERIE_DETAIL_CONSTEXPR mean_time mean_latency(const expression& e, const workload& work,
                                                const std::vector<weighted_quorum>& quorums) {
    double sum = 0;
    for (const weighted_quorum& q : quorums)
        sum += unfused(q.probability * mean_time(latency_of(e, work, q.nodes)).count());
    return mean_time(sum);
}

/// The sum of the weights, by which each is divided.
COTERIE_DETAIL_CONSTEXPR double total_weight(const workload& work) {
    double total = 0;
    for (const read_share& share : work.reads) total += share.weight;
    return total;
}

}  // namespace detail

COTERIE_DETAIL_CONSTEXPR std::vector<double> node_loads(const quorum_system& system,
                                                        const workload& work,
                                                        const strategy& chosen, double fraction) {
    return detail::node_loads(work, detail::node_shares(chosen.reads(), system.node_count()),
                              detail::node_shares(chosen.writes(), system.node_count()), fraction);
}

COTERIE_DETAIL_CONSTEXPR measures evaluate(const quorum_system& system, const workload& work,
                                           const strategy& chosen) {
    COTERIE_ASSERT(work.valid_for(system.node_count()));
    const auto reads = detail::node_shares(chosen.reads(), system.node_count());
    const auto writes = detail::node_shares(chosen.writes(), system.node_count());
    const double total = detail::total_weight(work);
    double read_fraction = 0;
    measures sum{0, 0, 0, mean_time{0}};
    for (const read_share& share : work.reads) {
        const double p = share.weight / total;
        const double load =
            std::ranges::max(detail::node_loads(work, reads, writes, share.fraction));
        sum.load += detail::unfused(p * load);
        sum.capacity += p / load;
        read_fraction += detail::unfused(p * share.fraction);
    }
    for (const double share : reads) sum.network_load += detail::unfused(read_fraction * share);
    for (const double share : writes)
        sum.network_load += detail::unfused((1 - read_fraction) * share);
    const mean_time read = detail::mean_latency(system.reads(), work, chosen.reads());
    const mean_time write = detail::mean_latency(system.writes(), work, chosen.writes());
    sum.latency = mean_time(detail::unfused(read_fraction * read.count()) +
                            detail::unfused((1 - read_fraction) * write.count()));
    return sum;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
