// SPDX-License-Identifier: BSL-1.0
#pragma once

// A few nodes in memory, to which only happens what a test says. Messages wait until they are delivered, and can be lost, held
// back or delivered twice. Disks write at once, or when they are told to. Time stands still until it is moved.
//
//   small_cluster c({"a", "b", "c"});
//   c.elect("a");
//   c.isolate("b");
//   c.propose("a", 5);
//   c.settle();                       // "a" and "c" have 5
//   CHECK(c.faults().empty());        // two leaders of a term, or two entries that are committed at one index
//
// It runs `basic_raft`, and protocols that are built on it. What is sent and written goes through its codec.

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/consensus/raft.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"

namespace coterie::test {

using test_raft = consensus::raft<std::int64_t>;

/// Elections of the plainest kind: nobody asks beforehand, and nobody is promised anything.
[[nodiscard]] inline consensus::raft_options plain_elections() {
    consensus::raft_options options;
    options.pre_vote = options.check_quorum = options.leases = false;
    return options;
}

template <class Node = test_raft, class Options = consensus::raft_options>
class small_cluster {
public:
    using message = typename Node::message;
    using event = typename Node::event;
    using output = typename Node::output;
    using names = std::vector<std::string>;

    /// A message on its way.
    struct letter {
        std::string from, to;
        message what;
    };

    /// A new cluster of these voters, all started.
    explicit small_cluster(const names& voters, Options options = {}, std::string commit_rule = {})
        : options_(options), commit_rule_(std::move(commit_rule)) {
        for (const std::string& name : voters) add(name, voters);
    }

    /// Starts one more node. It has an empty disk.
    void add(const std::string& name, const names& first_voters = {}) {
        machines_[name].first_voters = first_voters;
        machines_[name].options = options_;
        start(name);
    }

    // --- nodes -------------------------------------------------------------------------------------

    [[nodiscard]] const Node& operator[](const std::string& name) const {
        return *machines_.at(name).node;
    }
    [[nodiscard]] bool is_running(const std::string& name) const {
        return machines_.at(name).node.has_value();
    }
    /// Calls `f(node, now, out)` and carries out what the node asks for. Returns: what `f` does.
    template <class F>
    auto call(const std::string& name, F&& f) {
        output out;
        machine& m = machines_.at(name);
        if (!m.node.has_value()) FAIL(name << " does not run");
        if constexpr (std::is_void_v<decltype(f(*m.node, now_, out))>) {
            f(*m.node, now_, out);
            carry_out(name, out);
        } else {
            auto result = f(*m.node, now_, out);
            carry_out(name, out);
            return result;
        }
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
        settle();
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

    // --- messages ----------------------------------------------------------------------------------

    /// Those on their way.
    [[nodiscard]] const std::deque<letter>& mail() const noexcept { return mail_; }
    /// From now on, a message for which this says so is lost when it is sent.
    void lose(std::function<bool(const letter&)> is_lost) { is_lost_ = std::move(is_lost); }
    /// From now on, each message passes through this when it is delivered.
    void alter(std::function<void(const std::string& from, message&)> f) { alter_ = std::move(f); }
    /// Takes messages out of the mail. They are lost, unless the test delivers them.
    std::vector<letter> take(const std::function<bool(const letter&)>& which) {
        std::vector<letter> taken;
        std::erase_if(mail_, [&](letter& l) {
            if (!which(l)) return false;
            taken.push_back(std::move(l));
            return true;
        });
        return taken;
    }
    /// Nothing passes between these two.
    void cut(const std::string& a, const std::string& b) {
        cut_.insert({a, b});
        cut_.insert({b, a});
    }
    /// Nothing passes between one node and all others.
    void isolate(const std::string& name) {
        for (const auto& [other, m] : machines_)
            if (other != name) cut(name, other);
    }
    /// Everything passes.
    void heal() { cut_.clear(); }
    /// Hands over one message now. Returns: whether the node took it.
    bool deliver(const letter& l) {
        const auto to = machines_.find(l.to);
        if (to == machines_.end() || !to->second.node.has_value()) return false;
        message what = l.what;
        // A test that makes up a message does not know the numbers that the nodes have drawn.
        if (what.disk == 0) {
            what.cluster_id = log_of(l.to).cluster_id();
            if (what.kind == consensus::raft_kind::pre_vote_answer ||
                what.kind == consensus::raft_kind::vote_answer)
                what.number = to->second.disk;
        }
        if (alter_) alter_(l.from, what);
        const auto taken = call(l.to, [&](Node& n, steady_time now, output& out) {
            return n.receive(l.from, what, now, out);
        });
        return taken.has_value();
    }
    /// Delivers messages until there are none.
    void settle() {
        for (std::size_t left = 100'000; !mail_.empty(); --left) {
            if (left == 0) FAIL("it does not end");
            const letter l = std::move(mail_.front());
            mail_.pop_front();
            (void)deliver(l);
        }
    }

    // --- time --------------------------------------------------------------------------------------

    [[nodiscard]] steady_time now() const noexcept { return now_; }
    /// Moves time without telling anybody.
    void wait(std::chrono::nanoseconds time) { now_ += time; }
    /// Moves time, calls nodes when they want it, and delivers all messages at once.
    void run(std::chrono::nanoseconds time) {
        const steady_time end = now_ + time;
        settle();
        for (std::size_t left = 100'000;; --left) {
            if (left == 0) FAIL("it does not end");
            std::string next;
            steady_time at = end;
            for (const auto& [name, m] : machines_) {
                const auto due = m.node.has_value() ? m.node->next_deadline() : std::nullopt;
                if (due.has_value() && *due < at) {
                    at = *due;
                    next = name;
                }
            }
            now_ = std::max(now_, at);
            if (next.empty()) return;
            call(next, [](Node& n, steady_time now, output& out) { n.tick(now, out); });
            settle();
        }
    }

    // --- disks and restarts ------------------------------------------------------------------------

    /// Whether writes finish at once, or with finish_writes.
    void set_writing(const std::string& name, bool writes_at_once) {
        machines_.at(name).writes_at_once = writes_at_once;
        if (writes_at_once) finish_writes(name);
    }
    /// Finishes so many writes, oldest first.
    void finish_writes(const std::string& name, std::size_t count = ~std::size_t{0}) {
        machine& m = machines_.at(name);
        const persist_token before = m.durable;
        for (; count > 0 && !m.writing.empty(); --count) {
            write w = std::move(m.writing.front());
            m.writing.pop_front();
            if (w.is_snapshot) {
                std::erase_if(m.records, [&](const write& r) { return r.token <= w.token; });
                m.durable = std::max(m.durable, w.token);
                m.snapshot = std::move(w);
            } else {
                m.durable = w.token;
                m.records.push_back(std::move(w));
            }
        }
        if (m.durable == before) return;
        release(name);
        call(name,
             [&](Node& n, steady_time now, output& out) { n.persisted(m.durable, now, out); });
    }
    /// The node stops. What was not written is lost.
    void crash(const std::string& name) {
        machine& m = machines_.at(name);
        m.node.reset();
        m.writing.clear();
        m.held_letters.clear();
        m.held_events.clear();
        m.state.clear();
    }
    /// The disk of a node that has stopped is empty from now on.
    void empty_disk(const std::string& name) {
        machine& m = machines_.at(name);
        m.records.clear();
        m.snapshot.reset();
        m.durable = 0;
    }
    /// The node starts again, with an empty disk.
    void lose_disk(const std::string& name) {
        crash(name);
        empty_disk(name);
        start(name);
    }
    /// Copies the disk of a node. Returns: a function that starts the node again from that copy.
    [[nodiscard]] std::function<void()> back_up(const std::string& name) {
        const machine& m = machines_.at(name);
        return [this, name, records = m.records, snapshot = m.snapshot, durable = m.durable] {
            crash(name);
            machine& restored = machines_.at(name);
            restored.records = records;
            restored.snapshot = snapshot;
            restored.durable = durable;
            start(name);
        };
    }
    /// From now on every node starts with this `boot`.
    void set_boot(std::uint64_t boot) { boot_ = boot; }
    /// How a node is set up when it starts again.
    void set_options(const std::string& name, Options options) {
        machines_.at(name).options = options;
    }
    /// Starts a node with what is on its disk.
    void start(const std::string& name) {
        machine& m = machines_.at(name);
        m.node.emplace(consensus::raft_identity{.name = name,
                                                .cluster = 7,
                                                .boot = boot_.value_or(++starts_),
                                                .first_voters = m.first_voters,
                                                .commit_rule = commit_rule_},
                       m.options);
        m.checked = 0;
        if (m.snapshot.has_value())
            m.node->restore(m.snapshot->token, read<typename Node::snapshot>(m.snapshot->bytes));
        for (const write& r : m.records)
            m.node->replay(r.token, read<typename Node::record>(r.bytes));
        call(name, [](Node& n, steady_time now, output& out) { n.start(now, out); });
    }
    void restart(const std::string& name) {
        crash(name);
        start(name);
    }

    /// What must never happen, and has: two leaders of one term; two entries that are committed at one index.
    [[nodiscard]] const std::vector<std::string>& faults() const noexcept { return faults_; }

private:
    struct write {
        persist_token token;
        std::vector<std::byte> bytes;
        bool is_snapshot = false;
    };
    using application = std::vector<std::pair<std::uint64_t, std::int64_t>>;
    struct machine {
        names first_voters;
        Options options;
        std::optional<Node> node;
        bool writes_at_once = true;
        std::deque<write> writing;
        std::vector<write> records;  // on the disk
        std::optional<write> snapshot;
        persist_token durable = 0;
        std::uint64_t disk = 0;
        std::vector<std::pair<persist_token, letter>> held_letters;
        std::vector<std::pair<persist_token, event>> held_events;
        std::vector<event> events;
        bool is_applying = true;
        application state;
        std::uint64_t checked = 0;  // what is committed was looked at up to here
    };

    template <class T>
    static T read(const std::vector<std::byte>& bytes) {
        auto value = decode<T>(bytes);
        if (!value.has_value()) FAIL("bytes that were written cannot be read");
        return *std::move(value);
    }

    /// The log of a node, also of one that is built on it.
    [[nodiscard]] const auto& log_of(const std::string& name) const {
        const Node& n = *machines_.at(name).node;
        if constexpr (requires { n.role(); })
            return n;
        else
            return n.log();
    }

    void carry_out(const std::string& name, output& out) {
        machine& m = machines_.at(name);
        for (const auto& r : out.records) m.writing.push_back({r.token, encode(r.record)});
        if (out.snapshot.has_value())
            m.writing.push_back({out.snapshot->covers, encode(out.snapshot->snapshot), true});
        for (const auto& sent : out.messages)
            m.held_letters.push_back(
                {sent.after, {name, sent.to, read<message>(encode(sent.message))}});
        for (const auto& sent : out.messages) m.disk = sent.message.disk;
        for (const auto& e : out.events) m.held_events.push_back({e.after, e.event});
        check(name);
        release(name);
        if (m.writes_at_once) finish_writes(name);
    }

    // Lets go what waits for no write.
    void release(const std::string& name) {
        machine& m = machines_.at(name);
        std::vector<event> told;
        std::erase_if(m.held_letters, [&](auto& held) {
            if (held.first > m.durable) return false;
            const letter& l = held.second;
            if (!cut_.contains({l.from, l.to}) && !(is_lost_ && is_lost_(l)))
                mail_.push_back(std::move(held.second));
            return true;
        });
        std::erase_if(m.held_events, [&](auto& held) {
            if (held.first > m.durable) return false;
            told.push_back(std::move(held.second));
            return true;
        });
        for (const event& e : told) {
            m.events.push_back(e);
            if constexpr (std::same_as<event, consensus::raft_event>) answer(name, e);
        }
    }

    // What an application does.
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
            m.state =
                read<application>({m.node->arrived_state().begin(), m.node->arrived_state().end()});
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

    void check(const std::string& name) {
        machine& m = machines_.at(name);
        const auto& log = log_of(name);
        if (log.role() == consensus::raft_role::leader &&
            leaders_.emplace(log.term(), name).first->second != name)
            faults_.push_back("a second leader in term " + std::to_string(log.term()));
        for (m.checked = std::max(m.checked, log.log().first() - 1); m.checked < log.committed();) {
            const std::uint64_t index = ++m.checked;
            const std::uint64_t term = log.term_of(index);
            if (committed_.emplace(index, term).first->second != term)
                faults_.push_back("two entries are committed at " + std::to_string(index));
        }
    }

    Options options_;
    std::string commit_rule_;
    std::map<std::string, machine> machines_;
    std::deque<letter> mail_;
    std::set<std::pair<std::string, std::string>> cut_;
    std::function<bool(const letter&)> is_lost_;
    steady_time now_ = steady_time{} + std::chrono::hours(1);
    std::function<void(const std::string&, message&)> alter_;
    std::uint64_t starts_ = 0;
    std::optional<std::uint64_t> boot_;
    std::map<std::uint64_t, std::string> leaders_;      // by term
    std::map<std::uint64_t, std::uint64_t> committed_;  // the term of each entry
    std::vector<std::string> faults_;
};

/// A message of the cluster that a test has made up.
[[nodiscard]] inline small_cluster<>::letter letter_to(const std::string& from,
                                                       const std::string& to,
                                                       test_raft::message what) {
    what.cluster = 7;
    return {from, to, std::move(what)};
}

}  // namespace coterie::test
