// SPDX-License-Identifier: BSL-1.0
#pragma once

// The safety properties of Raft's proof, held against all nodes of a world after each call of one: election safety, log
// matching, leader completeness and state machine safety. What has changed is looked at, so a call costs what it moves.
// Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", ATC 2014, figure 3.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>

#include "support/scenarios/witness.hpp"

namespace coterie::test {

class raft_proof {
public:
    raft_proof(witness& judge, std::size_t nodes) : judge_(&judge), nodes_(nodes) {}

    /// A node has started, or begun anew.
    template <class Raft>
    void started(std::size_t n, const Raft& raft, std::uint64_t state) {
        node& me = nodes_[n];
        require(raft.term() >= me.durable_term, "a term is forgotten", n);
        me = {.has_written = me.has_written, .durable_term = me.durable_term};
        load(n, raft);
        look(n, raft, state);
    }
    /// A node was called. `state` is a hash of what its applied entries have made, its members among that.
    template <class Raft, class Output>
    void called(std::size_t n, const Raft& raft, std::uint64_t state, const Output& out) {
        node& me = nodes_[n];
        const persist_token before = me.token;
        for (const auto& r : out.records) {
            me.token = std::max(me.token, r.token);
            me.writes.emplace_back(r.token, r.record.term);
            const auto& e = r.record.entries;
            if (!e.empty()) take(n, e, e.first());
        }
        if (out.snapshot.has_value() && out.snapshot->covers > before &&
            std::none_of(out.records.begin(), out.records.end(),
                         [&](const auto& r) { return r.token == out.snapshot->covers; })) {
            me.token = std::max(me.token, out.snapshot->covers);
            load(n, raft);
        }
        require(me.held.size() == raft.log().next(), "the disk has another log", n);
        look(n, raft, state);
    }
    /// What a node has written is on its disk.
    void persisted(std::size_t n, persist_token token) {
        node& me = nodes_[n];
        me.has_written = true;
        while (!me.writes.empty() && me.writes.front().first <= token) {
            me.durable_term = std::max(me.durable_term, me.writes.front().second);
            me.writes.erase(me.writes.begin());
        }
    }
    /// A node has a new disk. Returns: whether the old one had something.
    bool wiped(std::size_t n) {
        const bool has_lost = nodes_[n].has_written;
        nodes_[n] = {};
        return has_lost;
    }

private:
    /// An entry, by its term and a hash of it and all before.
    struct entry {
        std::uint64_t term = 0;
        std::uint64_t prefix = 0;
        friend bool operator==(const entry&, const entry&) = default;
    };
    struct committed_entry : entry {
        std::uint64_t in_term = 0;  // of who has committed it first
    };
    struct node {
        bool has_written = false;
        std::uint64_t durable_term = 0;
        std::vector<std::pair<persist_token, std::uint64_t>> writes{};
        persist_token token = 0;
        std::vector<entry> held = std::vector<entry>(1);  // by index, from the very first
        std::uint64_t committed = 0;
        std::uint64_t applied = 0;
        std::uint64_t term = 0;
        std::uint64_t led = 0;  // the term in which it leads
    };

    void require(bool holds, const char* what, std::size_t n) {
        judge_->require(holds, [&] { return std::string(what) + ": n" + std::to_string(n + 1); });
    }

    template <class Run>
    static std::uint64_t hash_of(const Run& run, std::uint64_t index) {
        const consensus::entry_kind kind = run.kind_at(index);
        std::uint64_t hash = run.term_at(index) << 2 | static_cast<std::uint64_t>(kind);
        const auto add = [&hash](std::uint64_t x) {
            hash = coterie::detail::mix64(hash ^ x) + 0x9E3779B97F4A7C15;
        };
        if (kind == consensus::entry_kind::command) {
            const auto& c = run.command_at(index);
            add(c.client);
            add(c.sequence);
            add(c.command);
        } else if (kind == consensus::entry_kind::members) {
            const auto& marks = run.marks();
            for (const char c : to_string(marks[run.marks_until(index) - 1].members))
                add(static_cast<unsigned char>(c));
        }
        return hash;
    }

    // Entries take the place of those that were there from their first on. Two logs that have an entry of the same index and
    // term have the same entries before it.
    template <class Run>
    void take(std::size_t n, const Run& run, std::uint64_t first) {
        node& me = nodes_[n];
        if (first > me.held.size()) return require(false, "a log with a gap", n);
        for (std::uint64_t i = first; i < run.next(); ++i) {
            const entry e{run.term_at(i),
                          coterie::detail::mix64(me.held[i - 1].prefix ^ hash_of(run, i))};
            require(i > me.committed || (i < me.held.size() && me.held[i] == e),
                    "what was committed is replaced", n);
            me.held.resize(i);
            me.held.push_back(e);
            if (matching_.size() <= i) matching_.resize(i + 1);
            const auto known = std::find_if(matching_[i].begin(), matching_[i].end(),
                                            [&e](const entry& m) { return m.term == e.term; });
            if (known == matching_[i].end())
                matching_[i].push_back(e);
            else
                require(known->prefix == e.prefix, "logs do not match", n);
        }
        if (run.next() < me.held.size()) {
            require(run.next() > me.committed, "what was committed is cut off", n);
            me.held.resize(run.next());
        }
    }

    // The whole log of a node, after a snapshot.
    template <class Raft>
    void load(std::size_t n, const Raft& raft) {
        node& me = nodes_[n];
        const std::uint64_t base = raft.log().first() - 1;
        if (base >= committed_.size() || committed_[base].term != raft.term_of(base))
            return require(false, "a snapshot of what is not committed", n);
        me.held.assign(committed_.begin(),
                       committed_.begin() + static_cast<std::ptrdiff_t>(base) + 1);
        me.committed = std::min(me.committed, base);
        take(n, raft.log(), base + 1);
    }

    template <class Raft>
    void look(std::size_t n, const Raft& raft, std::uint64_t state) {
        node& me = nodes_[n];
        require(raft.term() >= me.term, "a term goes back", n);
        me.term = raft.term();
        require(raft.committed() >= me.committed, "a commit goes back", n);
        if (raft.committed() > me.committed) commit(n, raft.committed());
        const std::uint64_t leads = raft.role() == consensus::raft_role::leader ? me.term : 0;
        if (std::exchange(me.led, leads) != leads && leads != 0) lead(n);
        require(raft.applied() >= me.applied, "an application goes back", n);
        require(raft.applied() <= raft.committed(), "applied and not committed", n);
        if (raft.applied() == me.applied) return;
        me.applied = raft.applied();
        if (states_.size() <= me.applied) states_.resize(me.applied + 1);
        std::uint64_t& known = states_[me.applied];
        if (known == 0) known = state;
        require(known == state, "states differ after the same entries", n);
    }

    // No node commits another entry at an index than the others do. Who leads in a later term has it.
    void commit(std::size_t n, std::uint64_t index) {
        node& me = nodes_[n];
        if (index >= me.held.size()) return require(false, "commits what it has not", n);
        const std::uint64_t known = std::min<std::uint64_t>(index, committed_.size() - 1);
        require(me.held[known] == committed_[known], "other entries are committed", n);
        for (std::uint64_t i = committed_.size(); i <= index; ++i)
            committed_.push_back({me.held[i], me.term});
        me.committed = index;
        if (known == index) return;
        for (std::size_t other = 0; other < nodes_.size(); ++other) {
            const node& o = nodes_[other];
            if (o.led > me.term)
                require(index < o.held.size() && o.held[index] == me.held[index],
                        "a leader lacks what is committed", other);
        }
    }

    // A term has one leader, which has all that was committed in earlier ones.
    void lead(std::size_t n) {
        const node& me = nodes_[n];
        const auto known = leaders_.emplace(me.led, n).first;
        require(known->second == n, "two leaders of a term", n);
        std::size_t last = committed_.size() - 1;
        while (last > 0 && committed_[last].in_term >= me.led) --last;
        require(last < me.held.size() && me.held[last] == committed_[last],
                "a leader lacks what is committed", n);
    }

    witness* judge_;
    std::vector<node> nodes_;
    std::vector<committed_entry> committed_ = std::vector<committed_entry>(1);
    std::vector<std::vector<entry>> matching_;
    std::map<std::uint64_t, std::size_t> leaders_;
    std::vector<std::uint64_t> states_;
};

}  // namespace coterie::test
