// SPDX-License-Identifier: BSL-1.0
#pragma once

// A test_cluster (support/test_cluster.hpp) of `basic_raft`, or of a protocol that is built on it.
//
//   raft_cluster c({"a", "b", "c"});
//   c.elect("a");
//   c.isolate("b");
//   c.propose("a", 5);
//   c.settle();                       // "a" and "c" have 5
//   CHECK(c.faults().empty());        // two leaders of a term, or two entries that are committed at one index

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/test_cluster.hpp"

namespace coterie::test {

using test_raft = consensus::raft<std::int64_t>;

/// Elections of the plainest kind: nobody asks beforehand, and nobody is promised anything.
[[nodiscard]] inline consensus::raft_options plain_elections() {
    consensus::raft_options options;
    options.pre_vote = options.check_quorum = options.leases = false;
    return options;
}

template <class Event, class Options>
struct raft_application {
    using commands = std::vector<std::pair<std::uint64_t, std::int64_t>>;

    std::vector<std::string> first_voters;
    Options options;
    std::uint64_t disk = 0;
    std::vector<Event> events;
    bool is_applying = true;
    commands state;
    std::uint64_t checked = 0;  // The committed entries up to this one have been compared.
};

template <class Node = test_raft, class Options = consensus::raft_options>
class raft_cluster : public test_cluster<Node, raft_application<typename Node::event, Options>> {
    using base = test_cluster<Node, raft_application<typename Node::event, Options>>;
    using base::machines_;
    using typename base::machine;

public:
    using base::call;
    using typename base::event;
    using typename base::letter;
    using typename base::message;
    using typename base::output;
    using names = std::vector<std::string>;

    /// A new cluster of these voters, all started.
    explicit raft_cluster(const names& voters, Options options = {}, std::string commit_rule = {})
        : base(std::chrono::hours(1), loses::on_send),
          options_(options),
          commit_rule_(std::move(commit_rule)) {
        for (const std::string& name : voters) add(name, voters);
    }

    /// Starts one more node. It has an empty disk.
    void add(const std::string& name, const names& first_voters = {}) {
        machines_[name].first_voters = first_voters;
        machines_[name].options = options_;
        start(name);
    }

    auto propose(const std::string& name, std::int64_t command) {
        return call(name, [&](Node& n, steady_time now, output& out) {
            return n.propose(command, now, out);
        });
    }
    auto campaign(const std::string& name) {
        return call(name,
                    [](Node& n, steady_time now, output& out) { return n.campaign(now, out); });
    }
    auto change(const std::string& name, const std::vector<consensus::member_change>& changes,
                consensus::change_path path = consensus::change_path::shortest) {
        return call(name, [&](Node& n, steady_time now, output& out) {
            return n.change_members(changes, path, now, out);
        });
    }
    /// Asks for votes and delivers all messages. Returns: whether the node leads then.
    bool elect(const std::string& name) {
        (void)campaign(name);
        this->settle();
        return log_of(name).role() == consensus::raft_role::leader;
    }
    /// Returns the running node that leads in the highest term; empty if there is none.
    [[nodiscard]] std::string leader() const {
        std::string found;
        for (const auto& [name, m] : machines_)
            if (m.node.has_value() && log_of(name).role() == consensus::raft_role::leader &&
                (found.empty() || log_of(name).term() > log_of(found).term()))
                found = name;
        return found;
    }
    /// What a node was told, oldest first.
    [[nodiscard]] const std::vector<event>& events(const std::string& name) const {
        return machines_.at(name).events;
    }
    /// How often a node was told so.
    [[nodiscard]] std::size_t count(const std::string& name, decltype(event::what) what) const {
        const auto& all = events(name);
        return static_cast<std::size_t>(std::count_if(
            all.begin(), all.end(), [what](const event& e) { return e.what == what; }));
    }
    /// The commands that a node has applied.
    [[nodiscard]] std::vector<std::int64_t> state(const std::string& name) const {
        std::vector<std::int64_t> commands;
        for (const auto& [index, command] : machines_.at(name).state) commands.push_back(command);
        return commands;
    }
    /// Whether a node applies what is committed.
    void set_applying(const std::string& name, bool is_applying) {
        machines_.at(name).is_applying = is_applying;
        if (is_applying) apply(name);
    }

    /// Takes a snapshot of what the node has applied.
    void save_snapshot(const std::string& name) {
        const machine& m = machines_.at(name);
        call(name, [&](Node& n, steady_time now, output& out) {
            n.save_snapshot(encode(m.state), now, out);
        });
    }

    /// From now on, each message passes through this when it is delivered.
    void alter(std::function<void(const std::string& from, message&)> f) { alter_ = std::move(f); }
    void crash(const std::string& name) override {
        base::crash(name);
        machines_.at(name).state.clear();
    }
    /// Copies the disk of a node. Returns: a function that starts the node again from that copy.
    [[nodiscard]] std::function<void()> back_up(const std::string& name) {
        return [this, name, image = this->backup(name)] {
            this->set_disk(name, image);
            start(name);
        };
    }
    /// From now on every node starts with this `boot`.
    void set_boot(std::uint64_t boot) { boot_ = boot; }
    /// How a node is set up when it starts again.
    void set_options(const std::string& name, Options options) {
        machines_.at(name).options = options;
    }
    void start(const std::string& name) override {
        machine& m = machines_.at(name);
        m.node.emplace(consensus::raft_identity{.name = name,
                                                .cluster = 7,
                                                .boot = boot_.value_or(++starts_),
                                                .first_voters = m.first_voters,
                                                .commit_rule = commit_rule_},
                       m.options);
        m.checked = 0;
        this->launch(name);
    }

private:
    /// The log of a node, also of one that is built on it.
    [[nodiscard]] const auto& log_of(const std::string& name) const {
        const Node& n = *machines_.at(name).node;
        if constexpr (requires { n.role(); })
            return n;
        else
            return n.log();
    }

    bool admit(letter& l) override {
        // A test that makes up a message does not know the numbers that the nodes have drawn.
        if (l.what.disk == 0) {
            l.what.cluster_id = log_of(l.to).cluster_id();
            if (l.what.kind == consensus::raft_kind::pre_vote_answer ||
                l.what.kind == consensus::raft_kind::vote_answer)
                l.what.number = machines_.at(l.to).disk;
        }
        if (alter_) alter_(l.from, l.what);
        return true;
    }

    void react(const std::string& name, event& e) override {
        machines_.at(name).events.push_back(e);
        if constexpr (std::same_as<event, consensus::raft_event>) answer(name, e);
    }

    void answer(const std::string& name, const event& e) {
        using kind = consensus::raft_event::kind;
        machine& m = machines_.at(name);
        if (e.what == kind::committed) {
            apply(name);
        } else if (e.what == kind::snapshot_wanted) {
            CHECK(call(name, [&](Node& n, steady_time now, output& out) {
                      return n.send_snapshot(encode(m.state), now, out);
                  }).has_value());
        } else if (e.what == kind::snapshot_ready) {
            m.state = base::template decoded<decltype(m.state)>(
                {m.node->arrived_state().begin(), m.node->arrived_state().end()});
            call(name, [](Node& n, steady_time now, output& out) { n.install_snapshot(now, out); });
        }
    }

    void apply(const std::string& name) {
        machine& m = machines_.at(name);
        if (!m.is_applying) return;
        call(name, [&](Node& n, steady_time now, output& out) {
            n.apply(now, out, [&m](std::uint64_t index, std::int64_t command) {
                m.state.emplace_back(index, command);
            });
        });
    }

    /// Records as faults two leaders of one term, and two entries that are committed at one index.
    void inspect(const std::string& name, const output& out) override {
        machine& m = machines_.at(name);
        if (!out.messages.empty()) m.disk = out.messages.back().message.disk;
        const auto& log = log_of(name);
        if (log.role() == consensus::raft_role::leader &&
            leaders_.emplace(log.term(), name).first->second != name)
            this->fault("a second leader in term " + std::to_string(log.term()));
        for (m.checked = std::max(m.checked, log.log().first() - 1); m.checked < log.committed();) {
            const std::uint64_t index = ++m.checked;
            const std::uint64_t term = log.term_of(index);
            if (committed_.emplace(index, term).first->second != term)
                this->fault("two entries are committed at " + std::to_string(index));
        }
    }

    Options options_;
    std::string commit_rule_;
    std::function<void(const std::string&, message&)> alter_;
    std::uint64_t starts_ = 0;
    std::optional<std::uint64_t> boot_;
    std::map<std::uint64_t, std::string> leaders_;      // by term
    std::map<std::uint64_t, std::uint64_t> committed_;  // the term of each entry
};

/// A message of the cluster that a test has made up.
[[nodiscard]] inline raft_cluster<>::letter letter_to(const std::string& from,
                                                      const std::string& to,
                                                      test_raft::message what) {
    what.cluster = 7;
    return {from, to, std::move(what)};
}

}  // namespace coterie::test
