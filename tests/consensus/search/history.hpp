// SPDX-License-Identifier: BSL-1.0
#pragma once

// The safety properties that concern several nodes, for the systematic search (search.hpp). Unlike
// consensus/scenarios/raft_proof.hpp, this checker is a small value with a hash, because it is a part of each state.
// Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", ATC 2014, figure 3.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include <coterie/core/clock.hpp>

#include "consensus/search/node.hpp"

namespace coterie::test::search {

/// What any node has led, committed and applied so far.
class history {
public:
    using nodes = std::span<const std::shared_ptr<const node>>;

    /// Returns the highest index that any node has committed.
    [[nodiscard]] std::uint64_t committed() const { return committed_.size() - 1; }

    /// Takes note of a call of one node. Returns: the property that is violated now, or null.
    [[nodiscard]] const char* check(nodes all, std::size_t called, steady_time now) {
        const node& n = *all[called];
        if (n.violation != nullptr) return n.violation;
        if (n.leads() && !agrees(leaders_[n.raft().term()], called + 1))
            return "election safety: a term has two leaders";
        for (const auto& other : all)
            if (other.get() != &n && !logs_match(n, *other))
                return "log matching: two logs differ before a common entry";
        if (!note_commits(n)) return "state machine safety: two entries are committed at one index";
        if (!agrees(committed_[n.raft().applied()].state, hash_of(n.get().machine().order, 1)))
            return "state machine safety: the same entries lead to two states";
        for (const auto& other : all) {
            if (!other->leads()) continue;
            if (!is_complete(*other))
                return "leader completeness: a leader lacks a committed entry";
            if (other->get().read_by_lease(now).has_value() &&
                other->raft().applied() < committed())
                return "linearizable reads: a read by lease misses a committed entry";
        }
        return nullptr;
    }

    [[nodiscard]] std::uint64_t fingerprint() const {
        std::uint64_t hash = 0;
        for (const auto& [term, leader] : leaders_) hash = hash_of(hash, term, leader);
        for (const commit& c : committed_) hash = hash_of(hash ^ c.entry, c.in_term);
        return hash;
    }

private:
    // A hash is 0 until a node shows the value. One call can commit an entry and compact it.
    struct commit {
        std::uint64_t in_term = 0;  // of the node that committed it first
        std::uint64_t entry = 0;
        std::uint64_t state = 0;
    };

    static bool agrees(std::uint64_t& known, std::uint64_t seen) {
        if (known == 0) known = seen;
        return known == seen;
    }

    bool note_commits(const node& n) {
        const replica::raft_type& raft = n.raft();
        if (raft.committed() > committed())
            committed_.resize(raft.committed() + 1, {.in_term = raft.term()});
        for (std::uint64_t i = raft.log().first(); i <= raft.committed(); ++i) {
            const entry* const e = n.find(i);
            if (e == nullptr || !agrees(committed_[i].entry, e->hash)) return false;
        }
        return true;
    }

    static bool logs_match(const node& a, const node& b) {
        const auto &x = a.raft().log(), &y = b.raft().log();
        bool differ = false;
        for (auto i = std::max(x.first(), y.first()); i < std::min(x.next(), y.next()); ++i) {
            differ = differ || a.find(i)->hash != b.find(i)->hash;
            if (differ && a.find(i)->term == b.find(i)->term) return false;
        }
        return true;
    }

    [[nodiscard]] bool is_complete(const node& leader) const {
        for (std::uint64_t i = leader.raft().log().first(); i <= committed(); ++i) {
            const commit& c = committed_[i];
            const entry* const e = leader.find(i);
            const bool has_it = e != nullptr && (c.entry == 0 || c.entry == e->hash);
            if (c.in_term < leader.raft().term() && !has_it) return false;
        }
        return true;
    }

    std::map<std::uint64_t, std::uint64_t> leaders_;          // by term; the node's number plus 1
    std::vector<commit> committed_ = std::vector<commit>(1);  // by index
};

}  // namespace coterie::test::search
