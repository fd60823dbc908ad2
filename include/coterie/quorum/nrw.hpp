// SPDX-License-Identifier: BSL-1.0
#pragma once

// Judges the sizes N, R and W: N replicas, of which a read waits for R and a write for W. The answers are constexpr:
// what the sizes promise, what they survive, and what is wrong with them.
//
//   constexpr quorum::nrw c{.n = 5, .r = 2, .w = 3};
//   static_assert(!c.reads_meet_writes());          // 2 + 3 is not more than 5
//   for (const auto& f : c.diagnose()) std::puts(to_string(f).c_str());
//
// Sources: Gifford, "Weighted voting for replicated data", SOSP 1979; Bailis et al., "Probabilistically Bounded
// Staleness for Practical Partial Quorums", PVLDB 5(8), 2012, section 3; Attiya, Bar-Noy and Dolev, "Sharing memory
// robustly in message-passing systems", JACM 42(1), 1995; DeCandia et al., "Dynamo", SOSP 2007.

#include <array>
#include <cstddef>
#include <cstdint>
#include <type_traits>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/quorum/at_least.hpp>
#include <coterie/quorum/detail/braced_span.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/tally.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum {

class findings;

/// How a database uses its quorums: sloppy quorums, and write-back of reads.
struct practice {
    /// Whether fallback nodes may answer for home nodes that are down (Dynamo, Riak).
    bool sloppy = false;
    /// With sloppy quorums: how many answers to a read (PR) and to a write (PW) must come from home nodes.
    unsigned pr = 0;
    unsigned pw = 0;
    /// Whether a read writes the newest value to W nodes before it returns it.
    bool write_back = false;
};

/// What a reader can rely on.
enum class read_guarantee : std::uint8_t {
    eventual,  ///< a read may miss writes that have succeeded
    regular,   ///< a read sees the last write that has succeeded, or one that is under way
    atomic,    ///< as regular, and no later read sees an older value
};

[[nodiscard]] constexpr const char* describe(read_guarantee g) noexcept {
    switch (g) {
        case read_guarantee::eventual: return "eventual";
        case read_guarantee::regular: return "regular";
        case read_guarantee::atomic: return "atomic";
    }
    return "unknown guarantee";
}

/// The sizes of quorums: `n` replicas, `r` answers for a read, `w` for a write.
///
/// A regular type. Requires, for all members but is_valid(), find_bad() and diagnose(): is_valid().
struct nrw {
    unsigned n = 3;
    unsigned r = 2;
    unsigned w = 2;

    /// Returns the sizes with which reads and writes each wait for a majority: 5 gives N=5, R=3, W=3.
    [[nodiscard]] static constexpr nrw majority(unsigned replicas) noexcept {
        return {replicas, replicas / 2 + 1, replicas / 2 + 1};
    }

    /// Returns a message that names an invalid size, or null if all are valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (n < 1) return "n: expected 1 or more";
        if (r < 1 || r > n) return "r: expected 1 to n";
        if (w < 1 || w > n) return "w: expected 1 to n";
        return nullptr;
    }

    /// Returns whether R and W are between 1 and N.
    [[nodiscard]] constexpr bool is_valid() const noexcept { return find_bad() == nullptr; }

    /// Returns whether R + W > N: then every read asks a node that has the last write.
    [[nodiscard]] constexpr bool reads_meet_writes() const noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return r > n - w;
    }

    /// Returns whether 2W > N: then of two writes one sees the other.
    [[nodiscard]] constexpr bool writes_meet_writes() const noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return w > n - w;
    }

    /// Returns what a reader can rely on, if later writes have larger versions.
    [[nodiscard]] constexpr read_guarantee guarantee(const practice& use = {}) const noexcept {
        const bool at_home = !use.sloppy || use.pr + use.pw > n;
        if (!reads_meet_writes() || !at_home) return read_guarantee::eventual;
        const bool asks_all = r == n && (!use.sloppy || use.pr >= n);
        return use.write_back || asks_all ? read_guarantee::atomic : read_guarantee::regular;
    }

    /// Returns how many nodes may be down while reads still succeed.
    [[nodiscard]] constexpr unsigned read_failures_tolerated() const noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return n - r;
    }
    /// Returns how many nodes may be down while writes still succeed.
    [[nodiscard]] constexpr unsigned write_failures_tolerated() const noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return n - w;
    }
    /// Returns how many nodes may be down while reads and writes still succeed.
    [[nodiscard]] constexpr unsigned failures_tolerated() const noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return n - larger();
    }

    /// Returns the probability that a read misses the last `writes` writes: (C(N-W, R) / C(N, R)) ^ writes.
    ///
    /// It assumes that each write stays on W random nodes, and that a read asks R random ones. For writes that reach
    /// the other nodes later, see pbs.hpp. Complexity: R + writes.
    [[nodiscard]] constexpr double miss_probability(unsigned writes = 1) const;

    /// Returns the probability that reads succeed if each node is up with probability `up`.
    [[nodiscard]] constexpr double read_availability(double up) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return probability_of_at_least(r, n, up);
    }
    /// Returns the probability that writes succeed if each node is up with probability `up`.
    [[nodiscard]] constexpr double write_availability(double up) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return probability_of_at_least(w, n, up);
    }
    /// Returns the probability that both succeed if each node is up with probability `up`.
    [[nodiscard]] constexpr double availability(double up) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        return probability_of_at_least(larger(), n, up);
    }

    /// Returns the same, if each node has its own probability. Requires: up.size() == n.
    [[nodiscard]] constexpr double read_availability(detail::braced_span<double> up) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        COTERIE_ASSERT(up.size() == n);
        return probability_of_at_least(r, up);
    }
    /// \copydoc read_availability
    [[nodiscard]] constexpr double write_availability(detail::braced_span<double> up) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        COTERIE_ASSERT(up.size() == n);
        return probability_of_at_least(w, up);
    }
    /// \copydoc read_availability
    [[nodiscard]] constexpr double availability(detail::braced_span<double> up) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        COTERIE_ASSERT(up.size() == n);
        return probability_of_at_least(larger(), up);
    }

    /// Returns a rule for a tally: the sets of these replicas that make a read, or a write, succeed.
    ///
    /// Requires: replicas.size() == n, because R and W promise nothing among another number of nodes.
    [[nodiscard]] constexpr count_of read_rule(node_set replicas) const {
        return rule_of(r, replicas);
    }
    /// \copydoc read_rule
    [[nodiscard]] constexpr count_of write_rule(node_set replicas) const {
        return rule_of(w, replicas);
    }
    /// These are refused, because only the caller knows the numbers of its nodes.
    // clang-format off: compilers quote these lines in their error
    [[nodiscard]] count_of read_rule() const = delete;  // Pass your nodes, such as node_set::of({1, 2, 3}), or node_set::below(n) for 0 to n - 1.
    [[nodiscard]] count_of write_rule() const = delete;  // Pass your nodes, such as node_set::of({1, 2, 3}), or node_set::below(n) for 0 to n - 1.
    // clang-format on

    /// Returns what is wrong with these sizes, and then notes on what may surprise. Faults come first.
    [[nodiscard]] constexpr findings diagnose(const practice& use = {}) const;

    friend constexpr bool operator==(const nrw&, const nrw&) noexcept = default;

private:
    [[nodiscard]] constexpr unsigned larger() const noexcept { return r > w ? r : w; }
    [[nodiscard]] constexpr count_of rule_of(unsigned needed, node_set replicas) const {
        COTERIE_DETAIL_REQUIRE_VALID(*this);
        COTERIE_ASSERT(replicas.size() == n && "replicas: expected n nodes");
        return {needed, replicas};
    }
};

/// The kinds of findings. Faults come first, then notes.
enum class finding_kind : std::uint8_t {
    out_of_range,        ///< fault: R or W is not between 1 and N; correct it
    reads_miss_writes,   ///< fault: R + W <= N, so reads can miss writes; take a larger R or W
    writes_miss_writes,  ///< fault: 2W <= N, so two writes can miss each other; take a larger W
    sloppy_quorum,  ///< fault: fallback nodes may answer, and PR + PW <= N; take a larger PR or PW
    no_failure_allowed,  ///< R = N or W = N, so one failure stops reads or writes; take majorities
    even_n,              ///< N is even, and one node less survives as many failures; take an odd N
    not_atomic,          ///< a later read may return an older value; write back what was read
    failed_write_stays,  ///< a write that fails may stay on some nodes; repeat it until it succeeds
    /// after a time-out nobody knows whether a write has happened; make writes idempotent
    timeout_is_unknown,
};

[[nodiscard]] constexpr const char* describe(finding_kind kind) noexcept {
    switch (kind) {
        case finding_kind::out_of_range: return "R or W out of range";
        case finding_kind::reads_miss_writes: return "reads can miss writes";
        case finding_kind::writes_miss_writes: return "writes can pass each other";
        case finding_kind::sloppy_quorum: return "sloppy quorums do not meet";
        case finding_kind::no_failure_allowed: return "no node may fail";
        case finding_kind::even_n: return "a node that gains nothing";
        case finding_kind::not_atomic: return "reads are regular, not atomic";
        case finding_kind::failed_write_stays: return "a failed write is not undone";
        case finding_kind::timeout_is_unknown: return "a time-out is neither success nor failure";
    }
    return "unknown finding";
}

/// Returns whether a finding is a fault: quorums do not do their work then.
[[nodiscard]] constexpr bool is_fault(finding_kind kind) noexcept {
    return kind <= finding_kind::sloppy_quorum;
}

/// A finding: its kind, two sets of nodes that show it, and the repair.
struct finding {
    finding_kind kind = finding_kind::out_of_range;
    /// The sizes that were judged.
    nrw found_in;
    /// The nodes that a read asks, and those that a write reaches; append_to() says how to read them. Home nodes are
    /// 0 to n - 1, fallback nodes are n and up. Both sets are empty if n > 32.
    node_set first;
    node_set second;
    /// The nearest sizes without this fault: by another R, and by another W.
    nrw repair;
    nrw other_repair;

    /// Appends the reason, the two sets and the repair, as sentences.
    template <class Out>
    constexpr void append_to(Out& out) const;

    friend constexpr bool operator==(const finding&, const finding&) noexcept = default;
};

/// The findings of one configuration: faults first, each kind at most once.
///
/// Allocates nothing.
class findings {
public:
    /// Returns an iterator to the first finding.
    [[nodiscard]] constexpr const finding* begin() const noexcept { return list_.data(); }
    [[nodiscard]] constexpr const finding* end() const noexcept { return list_.data() + size_; }
    [[nodiscard]] constexpr std::size_t size() const noexcept { return size_; }

    /// Returns the finding of that kind, or null.
    [[nodiscard]] constexpr const finding* find(finding_kind kind) const noexcept {
        for (const finding& f : *this)
            if (f.kind == kind) return &f;
        return nullptr;
    }

    /// Returns whether any of them is a fault.
    [[nodiscard]] constexpr bool has_fault() const noexcept {
        return size_ > 0 && is_fault(list_[0].kind);
    }

private:
    friend struct nrw;

    constexpr void add(const finding& f) { list_[size_++] = f; }

    std::array<finding, 9> list_{};
    std::size_t size_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Appends texts, numbers and whatever has append_to.
template <class Out, class... Parts>
constexpr void say(Out& out, const Parts&... parts) {
    const auto append = [&out]<class Part>(const Part& part) {
        if constexpr (std::is_integral_v<Part>) {
            coterie::detail::append_decimal(out, part);
        } else if constexpr (requires { part.append_to(out); }) {
            part.append_to(out);
        } else {
            out.append(part);
        }
    };
    (append(parts), ...);
}

/// The nodes first to first + count - 1.
constexpr node_set nodes_from(unsigned first, unsigned count) {
    return node_set::below(first + count) - node_set::below(first);
}

/// A write on fallbacks and as few home nodes as allowed, and a read that misses it: home nodes where it can.
constexpr void show_sloppy_miss(finding& f, const practice& use) {
    const auto [n, r, w] = f.found_in;
    const unsigned written = use.pw < w ? use.pw : w;
    const unsigned read = r < n - written ? r : n - written;
    const unsigned fallbacks = w - written;
    f.first = nodes_from(0, read) | nodes_from(n + fallbacks, r - read);
    f.second = nodes_from(n - written, w);
}

/// The two sets that show what is wrong. See finding::append_to for what they mean.
constexpr void show(finding& f, const practice& use) {
    const auto [n, r, w] = f.found_in;
    switch (f.kind) {
        case finding_kind::reads_miss_writes:
            f.first = nodes_from(0, r);
            f.second = nodes_from(r, w);
            break;
        case finding_kind::writes_miss_writes:
            f.first = nodes_from(0, w);
            f.second = nodes_from(w, w);
            break;
        case finding_kind::sloppy_quorum: show_sloppy_miss(f, use); break;
        case finding_kind::not_atomic:
            f.first = nodes_from(0, r);
            // Where all are asked, a fallback answers for the first.
            f.second = nodes_from(r == n ? 1 : n - r, r);
            break;
        case finding_kind::failed_write_stays:
            f.first = nodes_from(0, r);
            f.second = nodes_from(n - r, r);
            break;
        case finding_kind::timeout_is_unknown: f.first = nodes_from(0, w); break;
        case finding_kind::no_failure_allowed: f.first = nodes_from(0, 1); break;
        default: break;
    }
}

/// Where both are majorities and N is even, N - 1 tolerates as many failures.
constexpr bool gains_nothing(const nrw& c) noexcept {
    const unsigned majority = c.n / 2 + 1;
    return c.n % 2 == 0 && c.r >= majority && c.w >= majority && c.n > c.r && c.n > c.w;
}

/// The nearest configurations without the fault.
constexpr void repair(finding& f) {
    const auto [n, r, w] = f.found_in;
    f.repair = f.other_repair = f.found_in;
    switch (f.kind) {
        case finding_kind::reads_miss_writes:
            f.repair.r = n - w + 1;
            f.other_repair.w = n - r + 1;
            break;
        case finding_kind::writes_miss_writes: f.repair.w = f.other_repair.w = n / 2 + 1; break;
        case finding_kind::no_failure_allowed: f.repair = f.other_repair = nrw::majority(n); break;
        case finding_kind::even_n: f.repair = f.other_repair = nrw::majority(n - 1); break;
        default: break;
    }
}

template <class Out>
constexpr void say_miss(Out& out, const char* first, const finding& f) {
    if (f.first.empty()) return;
    say(out, " For example, ", first, f.first, " and a write to ", f.second, " share no replica.");
}

template <class Out>
constexpr void say_inversion(Out& out, const finding& f) {
    if (f.first.empty()) return;
    say(out, " If it has reached only replica 0, a read from ", f.first, " sees it");
    if (f.first != f.second) say(out, ", but a later read from ", f.second, " does not");
    say(out, ".");
}

template <class Out>
constexpr void say_failures(Out& out, unsigned count) {
    say(out, count, count == 1 ? " failure" : " failures");
}

}  // namespace detail

constexpr double nrw::miss_probability(unsigned writes) const {
    if (reads_meet_writes()) return 0;
    double once = 1;
    for (unsigned i = 0; i < r; ++i) once *= static_cast<double>(n - w - i) / (n - i);
    double all = 1;
    for (unsigned i = 0; i < writes; ++i) all *= once;
    return all;
}

constexpr findings nrw::diagnose(const practice& use) const {
    findings all;
    const auto add = [&](finding_kind kind) {
        finding f;
        f.kind = kind;
        f.found_in = *this;
        detail::repair(f);
        if (is_valid() && n <= node_set::max_nodes / 2) detail::show(f, use);
        all.add(f);
    };
    if (!is_valid()) {
        add(finding_kind::out_of_range);
        return all;
    }
    if (!reads_meet_writes()) add(finding_kind::reads_miss_writes);
    if (!writes_meet_writes()) add(finding_kind::writes_miss_writes);
    if (use.sloppy && use.pr + use.pw <= n) add(finding_kind::sloppy_quorum);
    if (failures_tolerated() == 0 && n > 2) add(finding_kind::no_failure_allowed);
    if (detail::gains_nothing(*this)) add(finding_kind::even_n);
    if (guarantee(use) == read_guarantee::regular) add(finding_kind::not_atomic);
    add(finding_kind::failed_write_stays);
    add(finding_kind::timeout_is_unknown);
    return all;
}

template <class Out>
constexpr void finding::append_to(Out& out) const {
    using detail::say;
    const auto [n, r, w] = found_in;
    switch (kind) {
        case finding_kind::out_of_range:
            say(out, "R = ", r, " and W = ", w, " are not both between 1 and N = ", n, ".");
            break;
        case finding_kind::reads_miss_writes:
            say(out, "A read can miss a write, because R + W = ", r + w, " does not exceed N = ", n,
                ".");
            detail::say_miss(out, "a read from ", *this);
            say(out, " Use R = ", repair.r, " or W = ", other_repair.w, ".");
            break;
        case finding_kind::writes_miss_writes:
            say(out, "Two writes can conflict or be lost, because 2W = ", 2 * w,
                " does not exceed N = ", n, ".");
            detail::say_miss(out, "a write to ", *this);
            say(out, " Use W = ", repair.w, ", or let only one client write each key.");
            break;
        case finding_kind::sloppy_quorum:
            say(out, "A read can miss a write, because fallback nodes (numbered from ", n,
                ") count towards a sloppy quorum.");
            detail::say_miss(out, "a read from ", *this);
            say(out, " Require PR + PW > N primary replicas, such as PR = ", r,
                " and PW = ", n - r + 1, ".");
            break;
        case finding_kind::no_failure_allowed:
            say(out, "One failed replica stops all ", r == n ? "reads" : "writes",
                r == w ? " and writes" : "", ". R = ", repair.r, " and W = ", repair.w,
                " would tolerate ");
            detail::say_failures(out, repair.failures_tolerated());
            say(out, ".");
            break;
        case finding_kind::even_n:
            say(out, "With majority quorums, N = ", n, " tolerates ");
            detail::say_failures(out, repair.failures_tolerated());
            say(out, ", and so does N = ", repair.n, ". Use N = ", repair.n, " or N = ", n + 1,
                ".");
            break;
        case finding_kind::not_atomic:
            say(out, "Reads are not linearizable while a write is in flight.");
            detail::say_inversion(out, *this);
            say(out, " To prevent that, let each read write its result back to W replicas.");
            break;
        case finding_kind::failed_write_stays:
            say(out, "A failed write is not rolled back.");
            detail::say_inversion(out, *this);
            say(out, " Retry it with the same version until it succeeds.");
            break;
        case finding_kind::timeout_is_unknown:
            say(out, "After a timeout, the outcome of a write is unknown.");
            if (!first.empty())
                say(out, " Replicas ", first,
                    " may have stored it, and only their responses were lost.");
            say(out, " Make writes idempotent, and retry them.");
            break;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum

template <>
struct coterie::detail::printer<coterie::quorum::findings> : printed_as_range<printed_shape::list> {
};

template <>
struct coterie::detail::printer<coterie::quorum::nrw> {
    static void write(auto& out, const quorum::nrw& x) { out("N=", x.n, ", R=", x.r, ", W=", x.w); }
};
