// SPDX-License-Identifier: BSL-1.0
#pragma once

// The states of the systematic search (search.hpp), and the steps between them.
//
// All nodes read one exact clock, which stands still unless a step moves it. A node may be late for its deadline by any
// time, as a paused process is.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>

#include "consensus/search/bounds.hpp"
#include "consensus/search/history.hpp"
#include "consensus/search/node.hpp"

namespace coterie::test::search {

struct state {
    std::vector<std::shared_ptr<const node>> nodes;
    std::vector<shared_packet> in_flight;
    steady_time now = steady_time{} + std::chrono::hours(1);
    history past;
    counts used{};
    /// Neighbours that no step has told apart: bit n stands for the nodes n and n + 1.
    unsigned twins = 0;
    const char* violation = nullptr;
};

struct step {
    action what{};
    std::uint8_t node = 0;
    std::uint8_t argument =
        0;                  ///< the number of a message in flight, of a successor, or of a change
    std::uint8_t side = 0;  ///< in a coarse step, a bit for each node on this side of the partition
    network run{};
};

class model {
public:
    explicit model(bounds b) : bounds_(std::move(b)) {
        using enum consensus::change_kind;
        for (std::size_t i = 0; i < bounds_.nodes(); ++i) {
            changes_.push_back({{remove, name_of(i)}});
            changes_.push_back({{add_voter, name_of(i)}});
        }
        for (std::size_t i = 0; i < bounds_.nodes(); ++i)
            changes_.push_back({{add_learner, name_of(i)}});
        for (std::size_t i = 0; i < bounds_.nodes(); ++i)
            for (std::size_t j = 0; j < bounds_.nodes(); ++j) {
                changes_.push_back({{remove, name_of(i)}, {add_voter, name_of(j)}});
                if (i < j) changes_.push_back({{remove, name_of(i)}, {remove, name_of(j)}});
            }
    }

    /// Returns the state in which the search begins.
    [[nodiscard]] state first() {
        state s;
        for (std::size_t i = 0; i < bounds_.nodes(); ++i) {
            node n(i);
            if (bounds_.is_restored && i < bounds_.voters) n.restore(identity_of(i, s.now));
            start(n, i, false, s.now);
            while (n.is_writing()) n.sync(s.now);
            s.nodes.push_back(std::make_shared<node>(std::move(n)));
        }
        if (bounds_.is_founded) {
            const auto on_a = [&](action what, std::size_t argument = 0) {
                s = after(s, {what, 0, static_cast<std::uint8_t>(argument), 0xFF});
            };
            on_a(action::election);
            for (std::size_t i = 0; i < bounds_.learners; ++i)
                on_a(action::reshape, 2 * bounds_.nodes() + bounds_.voters + i);
            on_a(action::heartbeat);
            const auto& members = s.nodes[0]->raft().members();
            if (!s.nodes[0]->leads() || members.learners.size() != bounds_.learners)
                s.violation = "setup: the cluster is not founded";
        }
        s.used = {};
        for (std::size_t n = 1; n + 1 < bounds_.voters; ++n) s.twins |= 1U << n;
        has_slow_disks_ = bounds_.slow_disks;
        return s;
    }

    /// Returns all steps that the bounds allow in a state.
    [[nodiscard]] std::vector<step> steps(const state& s) const {
        std::vector<step> all;
        for (std::size_t i = 0; i < s.in_flight.size(); ++i)
            add(all, action::deliver, s.in_flight[i]->to, i);
        for (std::size_t n = 0; n < s.nodes.size(); ++n)
            if (s.nodes[n]->is_writing()) add(all, action::sync, n, 0);
        for (const auto& [what, most] : bounds_.limits) {
            if (s.used[static_cast<std::size_t>(what)] >= most) continue;
            for (std::size_t n = 0; n < s.nodes.size(); ++n) {
                const auto [begin, end] = arguments(s, what, n);
                for (std::size_t i = begin; i < end; ++i)
                    if (applies(s, what, n, i)) add(all, what, n, i);
            }
        }
        // Of the steps that differ only by an exchange of twins, one is enough.
        std::erase_if(all, [&](const step& e) {
            for (std::size_t n = 0; n < s.nodes.size(); ++n)
                if (has(s.twins, n) && part_in(s, e, n) < part_in(s, e, n + 1)) return true;
            return false;
        });
        return all;
    }

    /// Returns the state after a step. The properties are checked after each call of a node within the step.
    [[nodiscard]] state after(state s, const step& e) {
        for (std::size_t n = 0; n < s.nodes.size(); ++n)
            if (has(s.twins, n) && part_in(s, e, n) != part_in(s, e, n + 1)) s.twins ^= 1U << n;
        const std::uint64_t term = s.nodes[e.node]->raft().term();
        // A coarse timeout is a whole campaign: a node may have to step down and to learn a term before it can win.
        for (int left = e.side != 0 && e.what <= action::election ? 3 : 1; left > 0; --left) {
            act(s, e);
            if (e.side != 0) run(s, e);
            const node& n = *s.nodes[e.node];
            if (n.raft().term() > term && (n.leads() || n.raft().vote() == name_of(e.node))) break;
        }
        if (e.what == action::election && e.run != network::elected && s.nodes[e.node]->leads()) {
            act(s, {action::heartbeat, e.node});
            run(s, e);
        }
        if (e.what < action::deliver) ++s.used[static_cast<std::size_t>(e.what)];
        return s;
    }

    /// Returns whether the search may skip the result of a step.
    [[nodiscard]] bool is_idle(const state& from, const step& e, const state& to) const {
        // A message that has no effect may as well stay in flight.
        if (e.what == action::deliver)
            return fingerprint(to) + from.in_flight[e.argument]->fingerprint == fingerprint(from);
        return e.what == action::election && !to.nodes[e.node]->leads();
    }

    /// Returns a hash of a state, without the counts of its actions. The order of the messages does not matter.
    [[nodiscard]] std::uint64_t fingerprint(const state& s) const {
        std::uint64_t hash = s.past.fingerprint();
        const auto longest_promise = options_of(0).raft.election_timeout;
        for (const auto& n : s.nodes)
            hash = hash_of(hash, n->fingerprint(s.now, longest_promise, bounds_.coarse.empty()));
        for (const shared_packet& p : s.in_flight) hash += p->fingerprint;
        return hash;
    }

    /// Returns a step from a state in words.
    [[nodiscard]] std::string text(const state& s, const step& e) const {
        std::string line = name_of(e.node) + ": " + action_names[static_cast<std::size_t>(e.what)];
        if (e.what == action::deliver || e.what == action::duplicate) {
            const packet& p = *s.in_flight[e.argument];
            line += " from " + name_of(p.from) + ", ";
            p.what.append_to(line);
        } else if (e.what == action::transfer) {
            line += " to " + name_of(e.argument);
        } else if (e.what == action::change || e.what == action::reshape) {
            using enum consensus::change_kind;
            for (const auto& [what, name] : changes_[e.argument])
                line += (what == remove      ? ", remove "
                         : what == add_voter ? ", add "
                                             : ", demote ") +
                        name;
        }
        if (e.side == 0) return line;
        line += "; run ";
        for (std::size_t n = 0; n < s.nodes.size(); ++n)
            if (has(e.side, n)) line += name_of(n) + ' ';
        return line + network_names[static_cast<std::size_t>(e.run)];
    }

private:
    static bool has(unsigned side, std::size_t n) { return (side >> n & 1U) != 0; }

    // Returns a number that is equal for two nodes if a step treats them alike.
    [[nodiscard]] unsigned part_in(const state& s, const step& e, std::size_t n) const {
        unsigned part = 0;
        const auto note = [&part](bool is_so) { part = 2 * part + (is_so ? 1U : 0U); };
        note(n == e.node);
        if (e.what == action::deliver || e.what == action::duplicate)
            note(n == s.in_flight[e.argument]->from);
        if (e.what == action::transfer) note(n == e.argument);
        if (e.what == action::change || e.what == action::reshape)
            for (const auto& change : changes_[e.argument]) note(change.node == name_of(n));
        note(has(e.side, n));
        return part;
    }

    // Returns the range of the arguments that an action has on a node.
    [[nodiscard]] std::pair<std::size_t, std::size_t> arguments(const state& s, action what,
                                                                std::size_t n) const {
        const std::size_t leads = s.nodes[n]->leads() ? 1 : 0;
        const std::size_t simple = 2 * s.nodes.size();
        switch (what) {
            case action::heartbeat: return {0, leads};
            case action::transfer: return {0, leads * s.nodes.size()};
            case action::change: return {0, leads * simple};
            case action::reshape: return {simple, leads * changes_.size()};
            case action::duplicate: return {0, s.in_flight.size()};
            default: return {0, 1};
        }
    }

    [[nodiscard]] bool applies(const state& s, action what, std::size_t n,
                               std::size_t argument) const {
        if (what == action::duplicate) return s.in_flight[argument]->to == n;
        if (what != action::change) return true;
        const auto& [kind, name] = changes_[argument][0];
        const consensus::configuration& members = s.nodes[n]->raft().members();
        return kind == consensus::change_kind::remove ? members.contains(name)
                                                      : !members.is_voter(name);
    }

    void add(std::vector<step>& all, action what, std::size_t n, std::size_t argument) const {
        step e{what, static_cast<std::uint8_t>(n), static_cast<std::uint8_t>(argument)};
        if (bounds_.coarse.empty()) return all.push_back(e);
        for (unsigned side = 1; side < 1U << bounds_.nodes(); ++side) {
            if (!has(side, n)) continue;
            e.side = static_cast<std::uint8_t>(side);
            for (const network run : bounds_.coarse) {
                e.run = run;
                all.push_back(e);
            }
        }
    }

    [[nodiscard]] consensus::replicated_options options_of(std::size_t n) const {
        consensus::replicated_options options = bounds_.options;
        // The heartbeats of a trace must not add up to an election timeout, because the fingerprint omits them.
        options.raft.heartbeat_interval = heartbeat_interval;
        if (n == 0) options.raft.election_timeout *= bounds_.patience_of_a;
        return options;
    }

    [[nodiscard]] consensus::raft_identity identity_of(std::size_t i, steady_time now) const {
        // With the boot number 0 the operating system would draw one, and a step could not be repeated.
        const std::uint64_t boot = hash_of(i, now.time_since_epoch().count());
        consensus::raft_identity identity{.name = name_of(i),
                                          .boot = bounds_.repeats_boot ? 1 : boot};
        for (std::size_t v = 0; v < bounds_.voters && i < bounds_.voters; ++v)
            identity.first_voters.push_back(name_of(v));
        return identity;
    }

    void start(node& n, std::size_t i, bool is_wiped, steady_time now) const {
        n.start(identity_of(i, now), options_of(i), is_wiped, now);
    }

    void act(state& s, const step& e) {
        const auto on_node = [&](std::uint64_t argument, auto f) {
            call(s, e.node, hash_of(e.what, argument), f);
        };
        switch (e.what) {
            case action::timeout:
            case action::election:
                // Every election timer fires within twice the timeout, whatever random time it has drawn.
                if (s.nodes[e.node]->leads() || !s.nodes[e.node]->is_due(s.now))
                    s.now += 2 * options_of(e.node).raft.election_timeout;
                return on_node(0, [&](node& n) { n.tick(s.now); });
            case action::heartbeat:
                s.now += heartbeat_interval;
                return on_node(0, [&](node& n) { n.tick(s.now); });
            case action::submit: {
                const auto c =
                    static_cast<ledger::command>(s.used[static_cast<std::size_t>(e.what)] + 1);
                return on_node(c, [&](node& n) { n.submit(c, s.now); });
            }
            case action::read:
                return on_node(s.past.committed(),
                               [&](node& n) { n.read(s.past.committed(), s.now); });
            case action::transfer:
                return on_node(e.argument, [&](node& n) { n.transfer_to(e.argument, s.now); });
            case action::change:
            case action::reshape:
                return on_node(e.argument, [&](node& n) { n.change(changes_[e.argument], s.now); });
            case action::restart:
            case action::wipe:
                s.now += heartbeat_interval;  // two starts of a node never have the same time
                return on_node(0,
                               [&](node& n) { start(n, e.node, e.what == action::wipe, s.now); });
            case action::sync: return on_node(0, [&](node& n) { n.sync(s.now); });
            case action::duplicate:
            case action::deliver: {
                const shared_packet p = s.in_flight[e.argument];
                if (e.what == action::deliver) s.in_flight.erase(s.in_flight.begin() + e.argument);
                return deliver(s, *p);
            }
        }
    }

    void deliver(state& s, const packet& p) {
        call(s, p.to, p.identity, [&](node& n) { n.receive(p, s.now); });
    }

    // Delivers the messages within one side of a partition, oldest first.
    void run(state& s, const step& e) {
        for (std::size_t i = 0; i < s.in_flight.size() && s.violation == nullptr; ++i) {
            if (i == 10'000) s.violation = "progress: the messages never end";
            const packet& p = *s.in_flight[i];
            if (!has(e.side, p.to) || (e.run == network::one_way && p.to == e.node) ||
                (e.run == network::datagrams && p.via == channel::stream) ||
                (e.run == network::unacknowledged &&
                 p.what.kind == consensus::raft_kind::append_answer))
                continue;
            const bool has_led = s.nodes[p.to]->leads();
            deliver(s, p);
            if (e.run == network::elected && !has_led && s.nodes[p.to]->leads()) break;
        }
        s.in_flight.clear();
    }

    // Replaces a node by a copy on which `f` was called. `input` identifies `f`. Most calls were made before, on the
    // way to another state, and their results are still in the cache.
    template <class F>
    void call(state& s, std::size_t n, std::uint64_t input, F f) {
        if (s.violation != nullptr) return;
        const std::uint64_t inputs =
            hash_of(s.nodes[n]->inputs, input, s.now.time_since_epoch().count());
        std::shared_ptr<const node>& cached = cache_[inputs % cache_.size()];
        if (cached == nullptr || cached->inputs != inputs) {
            auto next = std::make_shared<node>(*s.nodes[n]);
            next->inputs = inputs;
            next->sent.clear();
            f(*next);
            while (!has_slow_disks_ && next->is_writing()) next->sync(s.now);
            cached = std::move(next);
        }
        s.nodes[n] = cached;
        for (const shared_packet& p : cached->sent) {
            const bool is_probe =
                p->what.kind == consensus::raft_kind::pre_vote && p->what.term == 0;
            if (!is_probe || !bounds_.loses_probes) s.in_flight.push_back(p);
        }
        s.violation = s.past.check(s.nodes, n, s.now);
    }

    static constexpr std::chrono::milliseconds heartbeat_interval{10};

    bounds bounds_;
    std::vector<std::vector<consensus::member_change>>
        changes_;                  // those of `change`, then of `reshape`
    bool has_slow_disks_ = false;  // not while the cluster is founded
    std::vector<std::shared_ptr<const node>> cache_{std::size_t{1} << 14};
};

}  // namespace coterie::test::search
