// SPDX-License-Identifier: BSL-1.0
#pragma once

// Consistency levels over data centres, as Cassandra and similar databases name them. This header says which sets of
// replicas satisfy a level, and whether a read at one level can miss a write at another.
//
//   const auto miss = quorum::find_miss({3, 3},                  // replication factors
//                                       {.level = quorum::consistency_level::local_quorum},
//                                       {.level = quorum::consistency_level::quorum});
//   if (miss && *miss) ...                                        // (*miss)->read and (*miss)->write never meet
//
// Only the replicas that a level waits for are judged. In fact a write goes to all replicas, and late answers only help.
//
// A conditional write ("IF ...") has two levels. Serial reads see what was agreed to at its serial level. All other
// reads are judged by its other level.
// Source: the documentation of Apache Cassandra, "Dynamo", section "Tunable consistency".

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/quorum/detail/braced_span.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// A consistency level: how many replicas must answer, and where.
enum class consistency_level : std::uint8_t {
    one,           ///< one replica anywhere
    two,           ///< two replicas anywhere
    three,         ///< three replicas anywhere
    quorum,        ///< more than half of all replicas
    all,           ///< all replicas
    local_one,     ///< one replica in the coordinator's data centre
    local_quorum,  ///< more than half of the replicas in the coordinator's data centre
    each_quorum,   ///< more than half of the replicas in every data centre
    any,           ///< for writes only: no replica; a coordinator may keep the write as a hint
    serial,        ///< for reads and conditional writes: more than half of all replicas, by Paxos
    local_serial,  ///< the same in the coordinator's data centre
};

[[nodiscard]] constexpr const char* describe(consistency_level level) noexcept {
    switch (level) {
        case consistency_level::one: return "ONE";
        case consistency_level::two: return "TWO";
        case consistency_level::three: return "THREE";
        case consistency_level::quorum: return "QUORUM";
        case consistency_level::all: return "ALL";
        case consistency_level::local_one: return "LOCAL_ONE";
        case consistency_level::local_quorum: return "LOCAL_QUORUM";
        case consistency_level::each_quorum: return "EACH_QUORUM";
        case consistency_level::any: return "ANY";
        case consistency_level::serial: return "SERIAL";
        case consistency_level::local_serial: return "LOCAL_SERIAL";
    }
    return "unknown level";
}

/// Returns whether reads and writes at this level go through Paxos.
[[nodiscard]] constexpr bool is_serial(consistency_level level) noexcept {
    return level == consistency_level::serial || level == consistency_level::local_serial;
}

/// Why a level, or a pair of levels, cannot be checked.
enum class level_errc : std::uint8_t {
    /// There is no data centre, or there are more than 8, or more than 64 replicas, or a replica is in two of them. To do:
    /// correct the topology.
    bad_topology,
    /// The coordinator's data centre is not in the list. To do: correct its number.
    unknown_datacenter,
    /// The level asks for more replicas than there are. To do: take a lower level.
    too_few_replicas,
    /// There are no reads at ANY. To do: take another level for reads.
    write_only,
    /// A plain read cannot be checked against a conditional write. To do: take the write's other level.
    not_serial,
};

[[nodiscard]] constexpr const char* describe(level_errc code) noexcept {
    switch (code) {
        case level_errc::bad_topology: return "not 1 to 8 data centres with up to 64 replicas";
        case level_errc::unknown_datacenter: return "the coordinator's data centre is unknown";
        case level_errc::too_few_replicas: return "the level asks for more replicas than there are";
        case level_errc::write_only: return "ANY is valid only for writes";
        case level_errc::not_serial:
            return "a serial write needs a serial read; for a plain read, give the write's commit "
                   "level";
    }
    return "unknown level error";
}

/// A level, and the number of the coordinator's data centre for local levels.
struct level_at {
    consistency_level level = consistency_level::quorum;
    unsigned datacenter = 0;

    friend constexpr bool operator==(const level_at&, const level_at&) noexcept = default;
};

/// The sets of replicas that satisfy a level. A rule for a tally.
///
/// A regular type.
class level_rule {
public:
    /// The largest number of data centres.
    static constexpr std::size_t max_datacenters = 8;

    /// Returns the rule of a level. `replicas` has the nodes of each data centre.
    ///
    /// Errors: bad_topology, unknown_datacenter, too_few_replicas.
    [[nodiscard]] static constexpr expected<level_rule, level_errc> of(
        detail::braced_span<node_set> replicas, level_at at);

    /// Returns the same for a number of replicas in each data centre. Those of the first one are numbered from 0, and
    /// those of the next one follow.
    [[nodiscard]] static constexpr expected<level_rule, level_errc> numbered_from_zero(
        detail::braced_span<unsigned> replicas, level_at at);

    /// Returns whether these answers satisfy the level.
    [[nodiscard]] constexpr bool is_quorum(node_set answers) const noexcept {
        for (std::size_t i = 0; i < size_; ++i)
            if ((answers & sites_[i].nodes).size() < sites_[i].needed) return false;
        return (answers & nodes()).size() >= needed_;
    }

    /// Returns all replicas, or those of one data centre. Requires: datacenter < datacenters().
    [[nodiscard]] constexpr node_set nodes() const noexcept;
    /// \copydoc nodes
    [[nodiscard]] constexpr node_set nodes(std::size_t datacenter) const {
        COTERIE_ASSERT(datacenter < size_);
        return sites_[datacenter].nodes;
    }
    /// Returns the nodes of the rule: all replicas.
    [[nodiscard]] constexpr node_set known_nodes() const noexcept { return nodes(); }
    /// Returns how many answers are needed from one data centre. Requires: datacenter < datacenters().
    [[nodiscard]] constexpr unsigned needed(std::size_t datacenter) const {
        COTERIE_ASSERT(datacenter < size_);
        return sites_[datacenter].needed;
    }
    /// Returns how many answers are needed in all.
    [[nodiscard]] constexpr unsigned needed() const noexcept { return needed_; }

    /// Returns the number of data centres.
    [[nodiscard]] constexpr std::size_t datacenters() const noexcept { return size_; }

    friend constexpr bool operator==(const level_rule&, const level_rule&) noexcept = default;

private:
    struct site {
        node_set nodes;
        unsigned needed = 0;
        friend constexpr bool operator==(const site&, const site&) noexcept = default;
    };

    constexpr level_rule() = default;

    constexpr bool place(std::span<const node_set> replicas);
    constexpr void demand(level_at at);

    std::array<site, max_datacenters> sites_{};
    std::size_t size_ = 0;
    unsigned needed_ = 0;
};

/// Two sets of replicas that satisfy the two levels and have none in common.
struct level_miss {
    node_set read;
    node_set write;

    friend constexpr bool operator==(const level_miss&, const level_miss&) noexcept = default;
};

/// Returns a read and a write that miss each other, or nothing if all meet.
///
/// The answer is exact. It numbers the replicas as `level_rule::numbered_from_zero` does. Errors: all of level_errc.
[[nodiscard]] constexpr expected<std::optional<level_miss>, level_errc> find_miss(
    detail::braced_span<unsigned> replicas, level_at read, level_at write);

/// Says for which clients a read sees every write.
enum class level_verdict : std::uint8_t {
    nowhere,         ///< for none, not even in one data centre
    one_datacenter,  ///< if reader and writer are in one data centre
    everywhere,      ///< for all clients
};

[[nodiscard]] constexpr const char* describe(level_verdict v) noexcept {
    switch (v) {
        case level_verdict::nowhere: return "a read can miss a write";
        case level_verdict::one_datacenter: return "reads see the writes of their data centre";
        case level_verdict::everywhere: return "reads see all writes";
    }
    return "unknown verdict";
}

/// Says where reads at one level see all writes at another.
///
/// Errors: those of find_miss, for any data centre.
[[nodiscard]] constexpr expected<level_verdict, level_errc> judge(
    detail::braced_span<unsigned> replicas, consistency_level read, consistency_level write);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

constexpr unsigned more_than_half(unsigned n) noexcept { return n / 2 + 1; }

/// The first `count` members of a set, or all if there are fewer.
constexpr node_set first_of(node_set s, unsigned count) {
    node_set taken;
    for (const unsigned node : s) {
        if (taken.size() == count) break;
        taken.insert(node);
    }
    return taken;
}

}  // namespace detail

constexpr bool level_rule::place(std::span<const node_set> replicas) {
    if (replicas.empty() || replicas.size() > max_datacenters) return false;
    node_set placed;
    for (const node_set here : replicas) {
        if (!(here & placed).empty()) return false;
        sites_[size_++].nodes = here;
        placed = placed | here;
    }
    return true;
}

constexpr void level_rule::demand(level_at at) {
    site& local = sites_[at.datacenter];
    switch (at.level) {
        case consistency_level::one: needed_ = 1; break;
        case consistency_level::two: needed_ = 2; break;
        case consistency_level::three: needed_ = 3; break;
        case consistency_level::quorum:
        case consistency_level::serial: needed_ = detail::more_than_half(nodes().size()); break;
        case consistency_level::all: needed_ = nodes().size(); break;
        case consistency_level::any: break;
        case consistency_level::local_one: local.needed = 1; break;
        case consistency_level::local_quorum:
        case consistency_level::local_serial:
            local.needed = detail::more_than_half(local.nodes.size());
            break;
        case consistency_level::each_quorum:
            // A data centre without replicas of this data has no say.
            for (site& s : sites_)
                if (!s.nodes.empty()) s.needed = detail::more_than_half(s.nodes.size());
            break;
    }
    unsigned by_site = 0;
    for (const site& s : sites_) by_site += s.needed;
    needed_ = std::max(needed_, by_site);
}

constexpr expected<level_rule, level_errc> level_rule::numbered_from_zero(
    detail::braced_span<unsigned> replicas, level_at at) {
    if (replicas.size() > max_datacenters) return unexpected(level_errc::bad_topology);
    std::array<node_set, max_datacenters> numbered{};
    unsigned placed = 0;
    for (std::size_t i = 0; i < replicas.size(); ++i) {
        if (replicas[i] > node_set::max_nodes - placed) return unexpected(level_errc::bad_topology);
        numbered[i] = node_set::below(placed + replicas[i]) - node_set::below(placed);
        placed += replicas[i];
    }
    return of(std::span(numbered).first(replicas.size()), at);
}

constexpr expected<level_rule, level_errc> level_rule::of(detail::braced_span<node_set> replicas,
                                                          level_at at) {
    level_rule rule;
    if (!rule.place(replicas)) return unexpected(level_errc::bad_topology);
    if (at.datacenter >= rule.size_) return unexpected(level_errc::unknown_datacenter);
    rule.demand(at);
    if (rule.nodes().empty() || !rule.is_quorum(rule.nodes()))
        return unexpected(level_errc::too_few_replicas);
    return rule;
}

constexpr node_set level_rule::nodes() const noexcept {
    node_set all;
    for (const site& s : sites_) all = all | s.nodes;
    return all;
}

constexpr expected<std::optional<level_miss>, level_errc> find_miss(
    detail::braced_span<unsigned> replicas, level_at read, level_at write) {
    if (read.level == consistency_level::any) return unexpected(level_errc::write_only);
    if (is_serial(write.level) && !is_serial(read.level)) return unexpected(level_errc::not_serial);
    const auto reads = level_rule::numbered_from_zero(replicas, read);
    if (!reads.has_value()) return unexpected(reads.error());
    const auto writes = level_rule::numbered_from_zero(replicas, write);
    if (!writes.has_value()) return unexpected(writes.error());

    // Each takes what it needs in each data centre, and what it needs beyond that wherever something is left.
    level_miss miss;
    for (std::size_t i = 0; i < reads->datacenters(); ++i) {
        const node_set here = reads->nodes(i);
        const node_set read_here = detail::first_of(here, reads->needed(i));
        miss.read = miss.read | read_here;
        miss.write = miss.write | detail::first_of(here - read_here, writes->needed(i));
    }
    const auto left = [&] { return reads->nodes() - miss.read - miss.write; };
    miss.read = miss.read | detail::first_of(left(), reads->needed() - miss.read.size());
    miss.write = miss.write | detail::first_of(left(), writes->needed() - miss.write.size());
    if (!reads->is_quorum(miss.read) || !writes->is_quorum(miss.write)) return std::nullopt;
    return miss;
}

constexpr expected<level_verdict, level_errc> judge(detail::braced_span<unsigned> replicas,
                                                    consistency_level read,
                                                    consistency_level write) {
    auto found = level_verdict::everywhere;
    if (replicas.empty()) return unexpected(level_errc::bad_topology);
    for (unsigned r = 0; r < replicas.size(); ++r) {
        for (unsigned w = 0; w < replicas.size(); ++w) {
            const auto miss = find_miss(replicas, {read, r}, {write, w});
            if (!miss.has_value()) return unexpected(miss.error());
            if (!miss->has_value()) continue;
            found =
                std::min(found, r == w ? level_verdict::nowhere : level_verdict::one_datacenter);
        }
    }
    return found;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum

template <>
struct coterie::detail::printer<coterie::quorum::level_at> {
    static void write(auto& out, const quorum::level_at& x) {
        out(x.level, " in data centre ", x.datacenter);
    }
};

template <>
struct coterie::detail::printer<coterie::quorum::level_miss> {
    static void write(auto& out, const quorum::level_miss& x) {
        out("read ", x.read, " misses write ", x.write);
    }
};
