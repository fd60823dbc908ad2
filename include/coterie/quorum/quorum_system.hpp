// SPDX-License-Identifier: BSL-1.0
#pragma once

// A quorum system has an expression for reads and one for writes. Every read quorum meets every write quorum, so that
// a read sees the last write. If you give one side, the other has the smallest quorums that fit.
//
//   const auto grid = quorum::quorum_system::from_reads(a * b + c * d);   // writes: (a + b) * (c + d)
//   const auto mine = quorum::quorum_system::make(a + b, c + d);          // error: {a} and {c} miss
//
// Source: Whittaker et al., "Read-Write Quorum Systems Made Practical", PaPoC 2021.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/error.hpp>
#include <coterie/quorum/analysis.hpp>
#include <coterie/quorum/cheapest.hpp>
#include <coterie/quorum/expression.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

/// Why two expressions are no quorum system.
enum class system_errc : std::uint8_t {
    /// A read quorum and a write quorum have no node in common. To do: enlarge one side.
    no_intersection,
    /// It would take too long to find out. To do: allow more `effort`.
    too_complex,
};

[[nodiscard]] constexpr const char* describe(system_errc code) noexcept {
    switch (code) {
        case system_errc::no_intersection:
            return "a read quorum and a write quorum do not intersect";
        case system_errc::too_complex: return "too complex to check quorum intersection";
    }
    return "unknown quorum system error";
}

/// Why two expressions are no quorum system, and two quorums that show it.
struct system_error {
    system_errc code;
    /// The names of the nodes. There are none if the code is too_complex.
    std::vector<std::string> read;
    std::vector<std::string> write;

    /// Appends "a read quorum and a write quorum do not intersect: {a} and {c, d}" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const;

    friend bool operator==(const system_error&, const system_error&) = default;
};

/// An expression for reads and one for writes, whose quorums always meet.
///
/// Thread safety: as of a vector.
class quorum_system {
public:
    /// Makes a system of its reads. The writes are their dual.
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR quorum_system
    from_reads(const expression& reads) {
        return {reads, reads.dual()};
    }
    /// Makes a system of its writes. The reads are their dual.
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR quorum_system
    from_writes(const expression& writes) {
        return {writes.dual(), writes};
    }

    /// Makes a system of both sides. Errors: no_intersection, which names two quorums; too_complex.
    ///
    /// Nodes have the numbers that they have in `reads`; those that stand only in `writes` follow. Complexity: linear
    /// if the sides differ only in thresholds, or if their sizes decide. Otherwise it is a search that grows
    /// exponentially with the nodes, and gives up after `effort` steps.
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR expected<quorum_system, system_error> make(
        const expression& reads, const expression& writes, std::size_t effort = default_effort);

    /// Returns the expression for reads. Both sides have the same nodes.
    [[nodiscard]] constexpr const expression& reads() const noexcept { return reads_; }
    [[nodiscard]] constexpr const expression& writes() const noexcept { return writes_; }

    /// Returns the name of each node, by its number.
    [[nodiscard]] constexpr const std::vector<std::string>& names() const noexcept {
        return reads_.names();
    }
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR unsigned node_count() const noexcept {
        return reads_.node_count();
    }

    friend bool operator==(const quorum_system&, const quorum_system&) = default;

private:
    COTERIE_DETAIL_CONSTEXPR quorum_system(expression reads, expression writes)
        : reads_(std::move(reads)), writes_(std::move(writes)) {}

    expression reads_;
    expression writes_;
};

/// Returns how many nodes may fail, with a read quorum and a write quorum left.
///
/// Error: too_complex, only if a node stands in an expression twice.
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<unsigned, expression_errc> resilience(
    const quorum_system& system, std::size_t effort = default_effort);

// --- details ---------------------------------------------------------------------------------------

template <class Out>
constexpr void system_error::append_to(Out& out) const {
    out.append(describe(code));
    if (code != system_errc::no_intersection) return;
    const auto append_names = [&out](const std::vector<std::string>& names) {
        const char* before = "{";
        for (const std::string& name : names) {
            out.append(std::exchange(before, ", "));
            out.append(name);
        }
        out.append("}");
    };
    out.append(": ");
    append_names(read);
    out.append(" and ");
    append_names(write);
}

namespace detail {

/// Whether the two differ in thresholds alone, and the first asks for as much as the second everywhere.
constexpr bool plainly_implies(const expression& a, const expression& b) {
    return std::ranges::equal(a.elements(), b.elements(), [](const element& x, const element& y) {
        return x.extent == y.extent && x.weight == y.weight &&
               (x.is_node() ? x.value == y.value : x.value >= y.value);
    });
}

/// Looks for a read quorum and a write quorum without a common node, by giving every node to one side.
class disjoint_pair {
public:
    enum class outcome : std::uint8_t {
        none,
        found,
        unknown
    };
    using words = std::vector<std::uint64_t>;

    COTERIE_DETAIL_CONSTEXPR disjoint_pair(const expression& reads, const expression& writes,
                                           std::size_t effort)
        : reads_(reads),
          writes_(writes),
          effort_(effort),
          read_(reads.node_count() / 64 + 1, 0),
          may_read_(read_.size(), ~std::uint64_t{0}),
          may_write_(may_read_) {}

    [[nodiscard]] constexpr outcome search(unsigned next = 0) {
        if (effort_ == 0) return outcome::unknown;
        --effort_;
        if (!reads_.is_quorum(may_read_) || !writes_.is_quorum(may_write_)) return outcome::none;
        if (reads_.is_quorum(read_)) return outcome::found;
        const std::size_t word = next / 64;
        const std::uint64_t bit = std::uint64_t{1} << next % 64;
        read_[word] |= bit;
        may_write_[word] &= ~bit;
        const outcome with = search(next + 1);
        if (with != outcome::none) return with;
        read_[word] &= ~bit;
        may_write_[word] |= bit;
        may_read_[word] &= ~bit;
        const outcome without = search(next + 1);
        if (without == outcome::none) may_read_[word] |= bit;
        return without;
    }

    /// What was found, with no node that is not needed.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::vector<std::string> read() const {
        return trim(reads_, read_);
    }
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::vector<std::string> write() const {
        return trim(writes_, may_write_);
    }

private:
    [[nodiscard]] static COTERIE_DETAIL_CONSTEXPR std::vector<std::string> trim(const expression& e,
                                                                                words set) {
        std::vector<std::string> names;
        for (unsigned node = 0; node < e.node_count(); ++node) {
            std::uint64_t& word = set[node / 64];
            const std::uint64_t before = word;
            word &= ~(std::uint64_t{1} << node % 64);
            if (word == before || e.is_quorum(set)) continue;
            word = before;
            names.push_back(e.names()[node]);
        }
        return names;
    }

    const expression& reads_;
    const expression& writes_;
    std::size_t effort_;
    /// Given to the reads; and what either side has or may still get.
    words read_;
    words may_read_;
    words may_write_;
};

/// Whether a read quorum and a write quorum are together larger than all nodes.
COTERIE_DETAIL_CONSTEXPR bool too_large_to_miss(const expression& reads, const expression& writes) {
    const std::vector<double> ones(reads.node_count(), 1);
    const auto read = cheapest_quorum(reads, ones, 1);
    const auto write = cheapest_quorum(writes, ones, 1);
    return read.has_value() && write.has_value() &&
           read->nodes.size() + write->nodes.size() > ones.size();
}

}  // namespace detail

COTERIE_DETAIL_CONSTEXPR expected<quorum_system, system_error> quorum_system::make(
    const expression& reads, const expression& writes, std::size_t effort) {
    std::vector<std::string> names = reads.names();
    for (const std::string& name : writes.names())
        if (reads.find(name) == reads.node_count()) names.push_back(name);
    quorum_system system(reads.over(names), writes.over(names));
    if (detail::plainly_implies(system.reads_, system.writes_.dual()) ||
        detail::too_large_to_miss(system.reads_, system.writes_))
        return system;

    detail::disjoint_pair pair(system.reads_, system.writes_, effort);
    switch (pair.search()) {
        case detail::disjoint_pair::outcome::none: return system;
        case detail::disjoint_pair::outcome::unknown:
            return unexpected(system_error{system_errc::too_complex, {}, {}});
        case detail::disjoint_pair::outcome::found: break;
    }
    return unexpected(system_error{system_errc::no_intersection, pair.read(), pair.write()});
}

COTERIE_DETAIL_CONSTEXPR expected<unsigned, expression_errc> resilience(const quorum_system& system,
                                                                        std::size_t effort) {
    const auto reads = resilience(system.reads(), effort);
    if (!reads.has_value()) return reads;
    const auto writes = resilience(system.writes(), effort);
    if (!writes.has_value()) return writes;
    return std::min(*reads, *writes);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum

template <>
struct coterie::detail::printer<coterie::quorum::quorum_system> {
    static void write(auto& out, const quorum::quorum_system& x) {
        out("reads ", x.reads(), ", writes ", x.writes());
    }
};
