// SPDX-License-Identifier: BSL-1.0
#pragma once

// Says what a configuration does during a partition, and what it costs otherwise (CAP and PACELC). For each way to
// part the zones: which side can read and write. Without a partition: how long reads and writes wait.
//
//   const auto net = quorum::network::uniform({2, 1}, 250us, 40ms);         // a delay within zones, and across
//   const auto report = quorum::pacelc::of(quorum::nrw{3, 2, 2}, *net);
//   std::puts(to_string(*report).c_str());
//
// Sources: Gilbert and Lynch, "Brewer's conjecture", SIGACT News 33(2), 2002; Abadi, "Consistency tradeoffs in modern
// distributed database system design", IEEE Computer 45(2), 2012.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/detail/braced_span.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/tally.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// Why there is no report.
enum class pacelc_errc : std::uint8_t {
    /// There are not 1 to 8 zones with 1 to 64 replicas, or a delay is negative or infinite. To do: correct
    /// the network.
    bad_network,
    /// N, R and W do not fit the number of replicas. To do: correct them.
    bad_configuration,
};

[[nodiscard]] constexpr const char* describe(pacelc_errc code) noexcept {
    switch (code) {
        case pacelc_errc::bad_network:
            return "not 1 to 8 zones with 1 to 64 replicas and finite delays";
        case pacelc_errc::bad_configuration: return "the configuration does not fit the replicas";
    }
    return "unknown PACELC error";
}

/// Zones with replicas, and the delay of a message within and between them.
///
/// Replicas have numbers: those of zone 0 come first. A regular type.
class network {
public:
    static constexpr std::size_t max_zones = level_rule::max_datacenters;

    /// Returns a network with one delay within every zone, and one between any two.
    ///
    /// Delays are one way. Errors: bad_network.
    [[nodiscard]] static constexpr expected<network, pacelc_errc> uniform(
        detail::braced_span<unsigned> replicas, delay within, delay across);

    /// Sets the delay between two zones, in both directions, or that within one zone. Errors: bad_network.
    [[nodiscard]] constexpr expected<void, pacelc_errc> set_delay(std::size_t a, std::size_t b,
                                                                  delay one_way);

    /// Returns the number of zones.
    [[nodiscard]] constexpr std::size_t zones() const noexcept { return zones_; }
    /// Returns the number of replicas of each zone.
    [[nodiscard]] constexpr std::span<const unsigned> replicas() const noexcept {
        return std::span(replicas_).first(zones_);
    }

    /// Returns the replicas of one zone. Requires: zone < zones().
    [[nodiscard]] constexpr node_set nodes(std::size_t zone) const;
    /// Returns all replicas.
    [[nodiscard]] constexpr node_set nodes() const noexcept;

    /// Returns how long a replica takes to answer a client of a zone. Requires: zone < zones(),
    /// nodes().contains(node).
    [[nodiscard]] constexpr delay round_trip(std::size_t zone, unsigned node) const;

    friend constexpr bool operator==(const network&, const network&) noexcept = default;

private:
    constexpr network() = default;

    std::size_t zones_ = 0;
    std::array<unsigned, max_zones> replicas_{};
    std::array<std::array<delay, max_zones>, max_zones> one_way_{};
};

/// One side of a partition, and what its clients can do.
struct side {
    node_set zones;       ///< the numbers of the zones
    node_set nodes;       ///< the replicas of these zones
    bool reads = false;   ///< whether clients of these zones can read
    bool writes = false;  ///< whether clients of these zones can write

    friend constexpr bool operator==(const side&, const side&) noexcept = default;
};

/// A partition of the zones in two sides.
struct cut {
    side first;
    side second;

    /// Returns whether one side reads while the other writes. Then reads are stale.
    [[nodiscard]] constexpr bool is_stale() const noexcept {
        return (first.reads && second.writes) || (second.reads && first.writes);
    }
    /// Returns whether both sides write. Then there will be conflicts.
    [[nodiscard]] constexpr bool conflicts() const noexcept {
        return first.writes && second.writes;
    }
    /// Returns whether both sides can read and write.
    [[nodiscard]] constexpr bool is_available() const noexcept {
        return first.reads && first.writes && second.reads && second.writes;
    }

    friend constexpr bool operator==(const cut&, const cut&) noexcept = default;
};

/// How long clients of a zone wait without a partition.
///
/// A time is infinite if there is no quorum.
struct zone_latency {
    delay read{};
    delay write{};
    /// The wait for the nearest replica alone.
    delay nearest{};

    friend constexpr bool operator==(const zone_latency&, const zone_latency&) noexcept = default;
};

/// What a system prefers if it cannot have both.
enum class choice : std::uint8_t {
    consistency,  ///< reads see all writes; clients without a quorum are refused, or wait
    other,        ///< availability during a partition, or low latency without one
    neither,      ///< neither: some clients are refused or wait, and reads may still be stale
};

/// The report on a configuration: partitions, waits, and its PACELC class.
///
/// Thread safety: only concurrent reads are safe.
class pacelc {
public:
    /// Judges N, R and W. Errors: bad_configuration, also if N is not the number of replicas.
    [[nodiscard]] static constexpr expected<pacelc, pacelc_errc> of(const nrw& c,
                                                                    const network& net);

    /// Judges a level for reads and one for writes. Zones are data centres.
    ///
    /// A coordinator is in the zone of its client. The levels are consistent if judge() says so for clients
    /// everywhere. Errors: bad_configuration.
    [[nodiscard]] static constexpr expected<pacelc, pacelc_errc> of(consistency_level read,
                                                                    consistency_level write,
                                                                    const network& net);

    /// Judges any rules. `they_meet` says whether each read quorum meets each write quorum.
    ///
    /// Requires: the rules know only nodes of `net.nodes()`.
    template <quorum_rule Read, quorum_rule Write>
    [[nodiscard]] static constexpr pacelc of(const Read& read, const Write& write, bool they_meet,
                                             const network& net);

    /// Returns whether reads see all writes that have succeeded.
    [[nodiscard]] constexpr bool is_consistent() const noexcept { return consistent_; }

    /// Returns every partition of the zones in two: 2^(zones - 1) - 1 of them.
    [[nodiscard]] constexpr const std::vector<cut>& cuts() const noexcept { return cuts_; }

    /// Returns how long clients of each zone wait.
    [[nodiscard]] constexpr const std::vector<zone_latency>& latencies() const noexcept {
        return latencies_;
    }

    /// Returns what the system prefers during a partition.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR choice under_partition() const noexcept;
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR choice otherwise() const noexcept;

    /// Appends the class ("PC/EC" and so on, a dash for neither), then a line for each partition and zone.
    template <class Out>
    constexpr void append_to(Out& out) const;

private:
    COTERIE_DETAIL_CONSTEXPR pacelc() = default;

    template <class Read, class Write>
    static constexpr pacelc judge_zones(const Read& reads, const Write& writes, bool consistent,
                                        const network& net);

    bool consistent_ = false;
    std::vector<cut> cuts_;
    std::vector<zone_latency> latencies_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

inline constexpr delay endless{std::numeric_limits<double>::infinity()};

/// How long a client of a zone waits until those that have answered are a quorum: is_quorum(zone, answers). It
/// waits for one at least, also where a rule needs none: a hint is kept for replicas that do not answer.
template <class IsQuorum>
constexpr delay time_to_quorum(const IsQuorum& is_quorum, unsigned zone, const network& net) {
    node_set answers;
    delay now{};
    do {
        const node_set open = net.nodes() - answers;
        if (open.empty()) return endless;
        now = endless;
        for (const unsigned node : open) {
            const delay there = net.round_trip(zone, node);
            if (there < now) now = there;
        }
        for (const unsigned node : open)
            if (net.round_trip(zone, node) == now) answers.insert(node);
    } while (!is_quorum(zone, answers));
    return now;
}

/// What a side can do: whether a quorum of every zone's client is on it.
template <class Read, class Write>
constexpr side side_of(node_set zones, const Read& reads, const Write& writes, const network& net) {
    side s{zones, {}, true, true};
    for (const unsigned zone : zones) s.nodes = s.nodes | net.nodes(zone);
    for (const unsigned zone : zones) {
        s.reads = s.reads && reads(zone, s.nodes);
        s.writes = s.writes && writes(zone, s.nodes);
    }
    return s;
}

/// Appends "0.25 ms": to the microsecond.
template <class Out>
constexpr void say_delay(Out& out, delay d) {
    if (d.count() > 1e12) return say(out, "for ever");
    const auto rounded = d + delay(0.0005);
    const auto micros = static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::microseconds>(rounded).count());
    say(out, micros / 1000);
    std::uint64_t rest = micros % 1000;
    if (rest != 0) out.push_back('.');
    for (; rest != 0; rest = rest * 10 % 1000) say(out, rest / 100);
    say(out, " ms");
}

template <class Out>
constexpr void say_side(Out& out, const side& s) {
    say(out, s.zones.size() == 1 ? "zone" : "zones");
    const char* separator = " ";
    for (const unsigned zone : s.zones) {
        say(out, separator, zone);
        separator = ", ";
    }
    if (s.reads == s.writes)
        return say(out, s.reads ? " can read and write" : " can neither read nor write");
    say(out, s.reads ? " can only read" : " can only write");
}

constexpr const char* letter_of(choice c, const char* other) noexcept {
    return c == choice::consistency ? "C" : c == choice::other ? other : "-";
}

}  // namespace detail

constexpr expected<network, pacelc_errc> network::uniform(detail::braced_span<unsigned> replicas,
                                                          delay within, delay across) {
    network net;
    unsigned total = 0;
    if (replicas.empty() || replicas.size() > max_zones)
        return unexpected(pacelc_errc::bad_network);
    for (const unsigned count : replicas) {
        if (count > node_set::max_nodes - total) return unexpected(pacelc_errc::bad_network);
        total += count;
        net.replicas_[net.zones_++] = count;
    }
    if (total == 0 || !detail::is_delay(within) || !detail::is_delay(across))
        return unexpected(pacelc_errc::bad_network);
    for (std::size_t a = 0; a < net.zones_; ++a)
        for (std::size_t b = 0; b < net.zones_; ++b) net.one_way_[a][b] = a == b ? within : across;
    return net;
}

constexpr expected<void, pacelc_errc> network::set_delay(std::size_t a, std::size_t b,
                                                         delay one_way) {
    if (a >= zones_ || b >= zones_ || !detail::is_delay(one_way))
        return unexpected(pacelc_errc::bad_network);
    one_way_[a][b] = one_way_[b][a] = one_way;
    return {};
}

constexpr node_set network::nodes(std::size_t zone) const {
    COTERIE_ASSERT(zone < zones_);
    unsigned before = 0;
    for (std::size_t i = 0; i < zone; ++i) before += replicas_[i];
    return node_set::below(before + replicas_[zone]) - node_set::below(before);
}

constexpr node_set network::nodes() const noexcept {
    unsigned total = 0;
    for (const unsigned count : replicas_) total += count;
    return node_set::below(total);
}

constexpr delay network::round_trip(std::size_t zone, unsigned node) const {
    COTERIE_ASSERT(zone < zones_ && nodes().contains(node));
    std::size_t other = 0;
    while (!nodes(other).contains(node)) ++other;
    return 2 * one_way_[zone][other];
}

template <class Read, class Write>
constexpr pacelc pacelc::judge_zones(const Read& reads, const Write& writes, bool consistent,
                                     const network& net) {
    pacelc report;
    report.consistent_ = consistent;
    const node_set zones = node_set::below(static_cast<unsigned>(net.zones()));
    // The first side is the one with zone 0, so that each partition comes once.
    for (std::uint64_t word = 1; word < zones.word(); word += 2) {
        const node_set first = node_set::from_word(word);
        report.cuts_.push_back({detail::side_of(first, reads, writes, net),
                                detail::side_of(zones - first, reads, writes, net)});
    }
    const auto any = [](unsigned, node_set answers) { return !answers.empty(); };
    for (const unsigned zone : zones) {
        report.latencies_.push_back({detail::time_to_quorum(reads, zone, net),
                                     detail::time_to_quorum(writes, zone, net),
                                     detail::time_to_quorum(any, zone, net)});
    }
    return report;
}

template <quorum_rule Read, quorum_rule Write>
constexpr pacelc pacelc::of(const Read& read, const Write& write, bool they_meet,
                            const network& net) {
    const auto fits = [&net]<class Rule>([[maybe_unused]] const Rule& rule) {
        if constexpr (detail::knows_its_nodes<Rule>)
            return rule.known_nodes().is_subset_of(net.nodes());
        else
            return true;
    };
    COTERIE_ASSERT(fits(read) && fits(write) && "rules: expected only nodes of the network");
    return judge_zones([&](unsigned, node_set nodes) { return read.is_quorum(nodes); },
                       [&](unsigned, node_set nodes) { return write.is_quorum(nodes); }, they_meet,
                       net);
}

constexpr expected<pacelc, pacelc_errc> pacelc::of(const nrw& c, const network& net) {
    if (!c.is_valid() || c.n != net.nodes().size())
        return unexpected(pacelc_errc::bad_configuration);
    return of(c.read_rule(net.nodes()), c.write_rule(net.nodes()), c.reads_meet_writes(), net);
}

constexpr expected<pacelc, pacelc_errc> pacelc::of(consistency_level read, consistency_level write,
                                                   const network& net) {
    const auto verdict = judge(net.replicas(), read, write);
    if (!verdict.has_value()) return unexpected(pacelc_errc::bad_configuration);
    const auto rule_in = [&net](consistency_level level) {
        return [&net, level](unsigned zone, node_set nodes) {
            return level_rule::numbered_from_zero(net.replicas(), {level, zone})->is_quorum(nodes);
        };
    };
    return judge_zones(rule_in(read), rule_in(write), *verdict == level_verdict::everywhere, net);
}

COTERIE_DETAIL_CONSTEXPR choice pacelc::under_partition() const noexcept {
    if (consistent_) return choice::consistency;
    for (const cut& c : cuts_)
        if (!c.is_available()) return choice::neither;
    return choice::other;
}

COTERIE_DETAIL_CONSTEXPR choice pacelc::otherwise() const noexcept {
    if (consistent_) return choice::consistency;
    for (const zone_latency& l : latencies_)
        if (l.read > l.nearest || l.write > l.nearest) return choice::neither;
    return choice::other;
}

template <class Out>
constexpr void pacelc::append_to(Out& out) const {
    using detail::say;
    say(out, "P", detail::letter_of(under_partition(), "A"), "/E",
        detail::letter_of(otherwise(), "L"),
        consistent_ ? ": reads see all writes\n" : ": reads may miss writes\n");
    for (const cut& c : cuts_) {
        say(out, "during a partition: ");
        detail::say_side(out, c.first);
        say(out, "; ");
        detail::say_side(out, c.second);
        say(out, c.is_stale() ? "; reads can be stale" : "",
            c.conflicts() ? ", and writes can conflict\n" : "\n");
    }
    for (std::size_t zone = 0; zone < latencies_.size(); ++zone) {
        const zone_latency& l = latencies_[zone];
        say(out, "without a partition: in zone ", zone, " a read takes ");
        detail::say_delay(out, l.read);
        say(out, ", a write ");
        detail::say_delay(out, l.write);
        say(out, " (nearest replica: ");
        detail::say_delay(out, l.nearest);
        say(out, ")\n");
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum
