// SPDX-License-Identifier: BSL-1.0
#pragma once

// The clients of the swarm test, and the safety checks after each call of a node.
//
// The state is the list of applied commands, and every node must hold a prefix of one history. So a position in that
// history orders all operations. They are linearizable if none sees less than one that ended before it began.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/world.hpp>

#include "consensus/scenarios/raft_proof.hpp"
#include "consensus/swarm_application.hpp"
#include "consensus/swarm_driver.hpp"
#include "consensus/swarm_setup.hpp"
#include "support/scenarios/witness.hpp"

namespace coterie::test::swarm {

/// How often each thing has happened, by name.
using tally = std::map<std::string, std::uint64_t, std::less<>>;

template <class Node>
class clients : public driver<Node> {
protected:
    using base = driver<Node>;
    using base::clock, base::is_up, base::node, base::note, base::require;
    using base::machines_, base::now_, base::random_, base::setup_;
    using typename base::event, typename base::output;
    static constexpr bool is_async = std::is_same_v<Node, async_ledger>;

    /// An operation without a response.
    struct request {
        std::uint64_t id = 0;
        std::uint64_t seen = 0;  // the length of the history that clients knew when it began
    };
    /// What is known of a process.
    struct watch {
        std::map<std::uint64_t, request> commands, reads;  // by number
        std::uint64_t answers = 0, readings = 0;
        bool was_removed = false;
        std::uint64_t applied = 0, state = 0, voted_in = 0;
        consensus::raft_role role{};
        bool is_hibernating = false;
    };

    clients(const setup& s, tally& counts, std::string* story)
        : base(s, story), counts_(counts), proof_(judge_, s.nodes), watches_(s.nodes + 1) {}

    /// A node has reached a moment at which a fault may strike.
    virtual void reached(std::size_t n, moment m) = 0;

    [[nodiscard]] const auto& raft(std::size_t n) { return raft_of(node(n)); }
    [[nodiscard]] bool leads(std::size_t n) {
        return is_up(n) && raft(n).role() == consensus::raft_role::leader;
    }

    /// Returns whether a leader has applied an entry of its term, and so knows the committed members.
    [[nodiscard]] bool is_established(std::size_t l) {
        return raft(l).term_of(raft(l).applied()) == raft(l).term();
    }
    /// Puts another disk into a node that is down.
    void replace_disk(std::size_t n, typename base::disk other) {
        machines_[n].stored = std::move(other);
        has_lost_data_[n] = true;
        proof_.wiped(n);
    }

    void submit(std::size_t n, std::size_t count, const std::string& padding) {
        std::vector<order> orders;
        for (std::size_t i = 0; i < count; ++i) {
            orders.push_back({may_apply_.size(), padding});
            may_apply_.push_back(false);
        }
        this->call(n, [&](Node& p, steady_time now, output& out) {
            const auto first = p.submit(orders, now, out);
            require(!first.has_value() || padding != "!", "an unreadable command is accepted");
            if (!first.has_value() || n == this->foreigner()) return;
            for (std::size_t i = 0; i < count; ++i) {
                may_apply_[orders[i].id] = true;
                watches_[n].commands[*first + i] = {orders[i].id, seen()};
            }
        });
    }
    void read(std::size_t n) {
        this->call(n, [&](Node& p, steady_time now, output& out) {
            const auto number = p.read(now, out);
            if (number.has_value()) watches_[n].reads[*number] = {0, seen()};
        });
    }
    bool read_by_lease(std::size_t n) {
        if (!node(n).read_by_lease(clock(n)).has_value()) return false;
        require(length(n) >= seen(), "a lease read is stale");
        see(length(n));
        ++lease_reads_;
        return true;
    }
    void read_stale(std::size_t n, nanoseconds age) {
        if (!node(n).read_stale(age, clock(n)).has_value()) return;
        const auto later = std::lower_bound(seen_at_.begin(), seen_at_.end(), now_ - age);
        require(length(n) >= static_cast<std::size_t>(later - seen_at_.begin()),
                "a stale read is older than its bound");
        ++counts_["stale reads"];
    }

    void restored(std::size_t n) override {
        watches_[n] = {};
        if (n == this->foreigner()) return;
        const consensus::replicated_options usual;
        const consensus::replicated_options& o = machines_[n].options;
        forgets_sessions_ = forgets_sessions_ || o.max_sessions != usual.max_sessions ||
                            o.session_timeout != usual.session_timeout;
        check_state(n);
        proof_.started(n, raft(n), watches_[n].state);
    }
    void synced(std::size_t n, persist_token token) override {
        if (n != this->foreigner()) proof_.persisted(n, token);
    }
    void called(std::size_t n, const output& out) override {
        if (n == this->foreigner())
            return require(raft(n).leader().empty() || raft(n).leader() == machines_[n].name,
                           "a node follows the leader of another cluster");
        find_moments(n, out);
        check_state(n);
        proof_.called(n, raft(n), watches_[n].state, out);
        const auto verdict = judge_.verdict(no_world_);
        require(verdict.passed, verdict.failure.c_str());
    }
    void told(std::size_t n, const event& e) override {
        if constexpr (is_async)
            node(n).hear(e, clock(n) + milliseconds(any_scale(random_, 1, 200)));
        if (n == this->foreigner()) return;
        watch& w = watches_[n];
        if (e.what == e.disk_lost) check_report(n, e.node);
        if (e.what == e.log_reverted)
            require(has_lost_data_[node_of(e.node)], "a whole log is reported as reverted");
        if (e.what == e.readable || e.what == e.read_failed) {
            const auto r = w.reads.extract(number_of(e));
            require(!r.empty(), "a response to no read");
            if (r.empty() || e.what == e.read_failed) return;
            require(length(n) >= r.mapped().seen, "a read is stale");
            ++w.readings;
            ++reads_;
            see(length(n));
        }
        if constexpr (!is_async) {
            if (e.what == e.answered) answer(n, e.number, e.answer);
            if (e.what == e.removed) w.was_removed = true;
            if (e.what == e.lost)
                require(w.commands.erase(e.number) == 1 && (forgets_sessions_ || w.was_removed),
                        "a command is reported lost without a reason");
        }
    }

    /// Returns the length of the history that responses have shown to clients.
    [[nodiscard]] std::uint64_t seen() const { return seen_at_.size(); }

    tally& counts_;
    witness judge_;
    raft_proof proof_;
    std::vector<watch> watches_;
    std::array<bool, base::most_nodes> is_reported_{};  // by the event disk_lost
    std::array<bool, base::most_nodes> has_lost_data_{};
    std::array<std::uint64_t, base::most_nodes> disk_numbers_{};
    std::uint64_t answers_ = 0, reads_ = 0, lease_reads_ = 0;

private:
    [[nodiscard]] static std::uint64_t number_of(const event& e) {
        if constexpr (is_async)
            return e.index;
        else
            return e.number;
    }
    [[nodiscard]] std::size_t length(std::size_t n) { return node(n).machine().ids.size(); }

    // A lease that outlasts its leader shows at once, without a client that happens to ask.
    void see(std::uint64_t position) {
        if (position <= seen()) return;
        seen_at_.resize(position, now_);
        for (std::size_t n = 0; n < setup_.nodes; ++n)
            if (is_up(n) && node(n).read_by_lease(clock(n)).has_value())
                require(length(n) >= position, "a lease read is stale");
    }
    void answer(std::size_t n, std::uint64_t number, std::uint64_t position) {
        const auto r = watches_[n].commands.extract(number);
        if (r.empty()) return require(false, "a response to no command");
        const bool is_right = position > r.mapped().seen && position <= history_.size() &&
                              history_[position - 1] == r.mapped().id;
        if (!is_right) return require(false, "a command gets a wrong response");
        ++watches_[n].answers;
        ++answers_;
        see(position);
    }

    void check_report(std::size_t n, const std::string& lost) {
        is_reported_[node_of(lost)] = true;
        const consensus::member_disk* const d = raft(n).members().disk_of(lost);
        if (leads(n) && is_established(n) && d != nullptr)
            require(d->number != disk_numbers_[node_of(lost)], "a sound disk is reported as lost");
    }

    void check_state(std::size_t n) {
        watch& w = watches_[n];
        if (w.applied == raft(n).applied()) return;
        w.applied = raft(n).applied();
        const std::vector<std::uint64_t>& ids = node(n).machine().ids;
        for (std::size_t i = history_.size(); i < ids.size(); ++i) {
            require(may_apply_[ids[i]], "a command is applied twice, or was never accepted");
            may_apply_[ids[i]] = false;
            history_.push_back(ids[i]);
        }
        require(std::equal(ids.begin(), ids.end(), history_.begin()), "states have diverged");
        const consensus::configuration& members = raft(n).members();
        require(!members.counts(machines_.back().name), "a node of another cluster votes");
        w.state = ids.size() + 1;
        for (const auto* names : {&members.voters, &members.outgoing, &members.learners}) {
            w.state <<= base::most_nodes;
            for (const std::string& name : *names) w.state |= 1U << node_of(name);
        }
        if constexpr (is_async)
            for (std::size_t i = ids.size(); i > 0 && !w.commands.empty(); --i)
                if (w.commands.contains(ids[i - 1])) answer(n, ids[i - 1], i);
    }

    void find_moments(std::size_t n, const output& out) {
        watch& w = watches_[n];
        const auto& log = raft(n);
        if (std::exchange(w.role, log.role()) != log.role()) {
            if (this->story_ != nullptr)
                note(n, describe(log.role()) + (" in term " + std::to_string(log.term())));
            if (leads(n)) reached(n, moment::elected);
        }
        if (!log.vote().empty() && std::exchange(w.voted_in, log.term()) != log.term())
            reached(n, moment::voted);
        if (std::exchange(w.is_hibernating, log.is_hibernating()) != log.is_hibernating() &&
            log.is_hibernating())
            reached(n, moment::hibernating);
        if (out.snapshot.has_value()) reached(n, moment::snapshot);
        for (const auto& r : out.records) {
            if (r.record.disk != 0) disk_numbers_[n] = r.record.disk;
            for (const consensus::entry_mark& mark : r.record.entries.marks()) {
                if (mark.kind != consensus::entry_kind::members) continue;
                if (this->story_ != nullptr && leads(n))
                    note(n,
                         "appends " + std::to_string(mark.index) + ' ' + to_string(mark.members));
                reached(n, moment::configured);
            }
        }
    }

    sim::world no_world_{0};  // a witness wants one for its verdict
    std::vector<std::uint64_t> history_;
    std::vector<bool> may_apply_;       // by id
    std::vector<nanoseconds> seen_at_;  // when a client first saw each position of the history
    bool forgets_sessions_ = false;
};

}  // namespace coterie::test::swarm
