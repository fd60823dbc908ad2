// SPDX-License-Identifier: BSL-1.0
#pragma once

// A few nodes of a protocol in memory, to which only happens what a test says. Messages wait until they are delivered,
// and can be lost, held back or delivered twice. Disks write at once, or when they are told to. Time stands still until
// it is moved. What is sent and written goes through its codec.
//
// A derived class constructs the nodes and is their application: see consensus/raft_cluster.hpp.

#include <algorithm>
#include <chrono>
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

#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"

namespace coterie::test {

/// When a cut or `lose_if` decides that a message is lost.
enum class loses : std::uint8_t {
    on_send,
    on_delivery,
};

/// `Application` is what the derived class keeps for each node.
template <class Node, class Application>
class test_cluster {
public:
    using message = Node::message;
    using event = Node::event;
    using output = Node::output;
    using names = std::vector<std::string>;

    /// A message in flight.
    struct letter {
        std::string from, to;
        message what;
    };
    using letter_filter = std::function<bool(const letter&)>;
    /// A record or a snapshot.
    struct stored_write {
        persist_token token;
        std::vector<std::byte> bytes;
        bool is_snapshot = false;
    };
    /// What a node has stored.
    struct disk_image {
        std::vector<stored_write> records;
        std::optional<stored_write> snapshot;
    };

    test_cluster(test_cluster&&) noexcept = default;
    virtual ~test_cluster() = default;

    // --- nodes -------------------------------------------------------------------------------------

    [[nodiscard]] const Node& operator[](const std::string& name) const {
        return *machines_.at(name).node;
    }
    [[nodiscard]] bool is_running(const std::string& name) const {
        return machines_.contains(name) && machines_.at(name).node.has_value();
    }
    /// Calls `f(node, now, out)` and carries out what the node asks for. Returns: what `f` does.
    template <class F>
    auto call(const std::string& name, F&& f) {
        machine& m = machines_.at(name);
        if (!m.node.has_value()) FAIL(name << " does not run");
        output out;
        if constexpr (std::is_void_v<decltype(f(*m.node, now_, out))>) {
            f(*m.node, now_on(m), out);
            carry_out(name, out);
        } else {
            auto result = f(*m.node, now_on(m), out);
            carry_out(name, out);
            return result;
        }
    }
    /// Starts a node with what is on its disk.
    virtual void start(const std::string& name) = 0;
    /// Stops a node. What was not written is lost.
    virtual void crash(const std::string& name) {
        machine& m = machines_.at(name);
        m.node.reset();
        m.writing.clear();
        m.held_letters.clear();
        m.held_events.clear();
    }
    void restart(const std::string& name) {
        crash(name);
        start(name);
    }

    /// Returns the violations of safety so far.
    [[nodiscard]] const names& faults() const noexcept { return faults_; }
    void fault(std::string what) { faults_.push_back(std::move(what)); }

    // --- the network -------------------------------------------------------------------------------

    /// Returns the messages in flight.
    [[nodiscard]] std::deque<letter>& mail() noexcept { return mail_; }
    /// Takes messages out of the mail. They are lost, unless the test delivers them.
    std::vector<letter> take(const letter_filter& which) {
        std::vector<letter> taken;
        std::erase_if(mail_, [&](letter& l) {
            if (!which(l)) return false;
            taken.push_back(std::move(l));
            return true;
        });
        return taken;
    }
    /// Loses messages in flight, also those that are held back.
    void lose_in_flight(const letter_filter& which) {
        std::erase_if(mail_, which);
        std::erase_if(held_, which);
    }
    void lose_if(letter_filter f) { is_lost_ = std::move(f); }
    /// The messages for which `f` holds wait until `release` is called.
    void hold_back(letter_filter f) { is_held_ = std::move(f); }
    void release() {
        is_held_ = nullptr;
        mail_.insert(mail_.end(), held_.begin(), held_.end());
        held_.clear();
    }
    /// Each message of the mail is delivered so many times.
    void repeat(unsigned times) { times_ = times; }
    void cut(const std::string& a, const std::string& b) { cut_.insert({{a, b}, {b, a}}); }
    void isolate(const std::string& name) { isolated_.insert(name); }
    /// Only nodes of the same group reach each other. The messages in flight are lost.
    void part(const std::vector<names>& groups) {
        groups_ = groups;
        mail_.clear();
    }
    void heal() {
        cut_.clear();
        isolated_.clear();
        groups_.clear();
    }
    /// Delivers one message now. Returns: whether the node took it.
    bool deliver(letter l) {
        if (is_held_ && is_held_(l)) {
            held_.push_back(std::move(l));
            return false;
        }
        if (!is_running(l.to) || (loses_ == loses::on_delivery && is_lost(l)) || !admit(l))
            return false;
        return call(l.to, [&](Node& n, steady_time now, output& out) {
            return n.receive(l.from, l.what, now, out).has_value();
        });
    }
    void deliver_next() {
        letter l = std::move(mail_.front());
        mail_.pop_front();
        for (unsigned i = 1; i < times_; ++i) deliver(l);
        deliver(std::move(l));
    }
    /// Delivers messages until there are none.
    void settle(std::size_t most = 100'000) {
        for (; !mail_.empty(); --most) {
            if (most == 0) return on_livelock("messages without end");
            deliver_next();
        }
    }

    // --- time --------------------------------------------------------------------------------------

    [[nodiscard]] steady_time now() const noexcept { return now_; }
    /// Moves time without telling anybody.
    void wait(std::chrono::nanoseconds time) { now_ += time; }
    /// Sets the rate of a node's clock, which `run` requires to be 100. Requires: the node is down.
    void set_clock(const std::string& name, std::int64_t percent) {
        machines_.at(name).clock_percent = percent;
    }
    /// The clock of a node gains this time, which must not be negative.
    void drift(const std::string& name, std::chrono::nanoseconds by) {
        machines_.at(name).gained += by;
    }
    /// Calls each node whose deadline has come.
    void tick() {
        for (const auto& entry : machines_) {
            const std::string& name = entry.first;
            if (deadline(entry.second) > now_on(entry.second)) continue;
            call(name, [&](Node& n, steady_time now, output& out) {
                n.tick(now, out);
                if (n.next_deadline().value_or(steady_time::max()) <= now)
                    on_livelock(name + " has a deadline in the past");
            });
        }
    }
    /// Moves time from deadline to deadline, and delivers all messages at once.
    void run(std::chrono::nanoseconds time) {
        const steady_time end = now_ + time;
        for (settle();; settle()) {
            steady_time next = steady_time::max();
            for (const auto& [name, m] : machines_)
                next = std::min(next, std::max(deadline(m), now_on(m)) - m.gained);
            if (next > end) break;
            now_ = next;
            tick();
        }
        now_ = end;
    }

    // --- disks -------------------------------------------------------------------------------------

    /// Sets whether writes finish at once, or with `finish_writes`.
    void set_writing(const std::string& name, bool writes_at_once) {
        machines_.at(name).writes_at_once = writes_at_once;
        if (writes_at_once) finish_writes(name);
    }
    /// Finishes so many writes, oldest first.
    void finish_writes(const std::string& name, std::size_t count = ~std::size_t{0}) {
        machine& m = machines_.at(name);
        const persist_token before = m.written;
        for (; count > 0 && !m.writing.empty(); --count) {
            stored_write w = std::move(m.writing.front());
            m.writing.pop_front();
            m.written = std::max(m.written, w.token);
            if (w.is_snapshot) {
                std::erase_if(m.image.records, [&](const auto& r) { return r.token <= w.token; });
                m.image.snapshot = std::move(w);
            } else {
                m.image.records.push_back(std::move(w));
            }
        }
        if (m.written == before) return;
        send_durable(name);
        if constexpr (has_log)
            if (m.node.has_value())
                call(name, [&](Node& n, steady_time now, output& out) {
                    n.persisted(m.written, now, out);
                });
    }
    /// Returns a copy of a node's disk.
    [[nodiscard]] disk_image backup(const std::string& name) const {
        return machines_.at(name).image;
    }
    /// Stops a node and gives it another disk.
    void set_disk(const std::string& name, const disk_image& d) {
        crash(name);
        machine& m = machines_.at(name);
        m.image = d;
        m.written = d.snapshot.has_value() ? d.snapshot->token : 0;
        if (!d.records.empty()) m.written = d.records.back().token;
    }
    /// Starts a node again with an empty disk.
    void lose_disk(const std::string& name) {
        set_disk(name, {});
        start(name);
    }

protected:
    struct machine : Application {
        std::optional<Node> node;
        std::int64_t clock_percent = 100;
        std::chrono::nanoseconds gained{0};
        disk_image image;
        bool writes_at_once = true;
        std::deque<stored_write> writing;
        persist_token written = 0;
        std::vector<std::pair<persist_token, letter>> held_letters;
        std::vector<std::pair<persist_token, event>> held_events;
    };

    test_cluster(std::chrono::nanoseconds start, loses when) : now_(start), loses_(when) {}

    /// Sees the output of each call before that is carried out.
    virtual void inspect(const std::string& /*name*/, const output& /*out*/) {}
    /// Does what an application does on an event.
    virtual void react(const std::string& name, event& e) = 0;
    /// Sees a message before its delivery, and may change it. Returns: whether it arrives.
    virtual bool admit(letter& /*l*/) { return true; }
    virtual void on_livelock(const std::string& what) { FAIL(what); }

    /// Gives a node that has just been constructed what is on its disk, and starts it.
    void launch(const std::string& name) {
        if constexpr (has_log) {
            machine& m = machines_.at(name);
            if (const auto& s = m.image.snapshot)
                m.node->restore(s->token, decoded<typename Node::snapshot>(s->bytes));
            for (const stored_write& r : m.image.records)
                m.node->replay(r.token, decoded<typename Node::record>(r.bytes));
        }
        call(name, [](Node& n, steady_time now, output& out) { n.start(now, out); });
    }
    [[nodiscard]] bool is_connected(const std::string& a, const std::string& b) const {
        if (a == b) return true;
        if (cut_.contains({a, b}) || isolated_.contains(a) || isolated_.contains(b)) return false;
        return groups_.empty() || std::ranges::any_of(groups_, [&](const names& g) {
                   return std::ranges::count(g, a) > 0 && std::ranges::count(g, b) > 0;
               });
    }
    template <class T>
    static T decoded(const std::vector<std::byte>& bytes) {
        auto value = decode<T>(bytes);
        if (!value.has_value()) FAIL("bytes that were written cannot be read");
        return *std::move(value);
    }

    std::map<std::string, machine> machines_;

private:
    static constexpr bool has_log = requires(output out) { out.records; };

    [[nodiscard]] steady_time now_on(const machine& m) const {
        const auto time = now_.time_since_epoch();
        return steady_time(m.clock_percent == 100 ? time : time / 100 * m.clock_percent) + m.gained;
    }
    [[nodiscard]] static steady_time deadline(const machine& m) {
        const auto due = m.node.has_value() ? m.node->next_deadline() : std::nullopt;
        return due.value_or(steady_time::max());
    }
    [[nodiscard]] bool is_lost(const letter& l) const {
        return !is_connected(l.from, l.to) || (is_lost_ && is_lost_(l));
    }

    void carry_out(const std::string& name, output& out) {
        inspect(name, out);
        machine& m = machines_.at(name);
        if constexpr (has_log) {
            for (const auto& r : out.records) m.writing.push_back({r.token, encode(r.record)});
            if (out.snapshot.has_value())
                m.writing.push_back({out.snapshot->covers, encode(out.snapshot->snapshot), true});
        }
        for (auto& sent : out.messages) {
            // A derived class that loses messages on delivery decodes only those that arrive.
            if (loses_ == loses::on_send) sent.message = decoded<message>(encode(sent.message));
            m.held_letters.push_back({sent.after, {name, sent.to, std::move(sent.message)}});
        }
        for (auto& e : out.events) m.held_events.emplace_back(e.after, std::move(e.event));
        send_durable(name);
        if (m.writes_at_once) finish_writes(name);
    }

    /// Lets go the messages and events that wait for no write.
    void send_durable(const std::string& name) {
        machine& m = machines_.at(name);
        std::erase_if(m.held_letters, [&](auto& held) {
            if (held.first > m.written) return false;
            if (loses_ == loses::on_delivery || !is_lost(held.second))
                mail_.push_back(std::move(held.second));
            return true;
        });
        std::vector<event> due;
        std::erase_if(m.held_events, [&](auto& held) {
            if (held.first > m.written) return false;
            due.push_back(std::move(held.second));
            return true;
        });
        for (event& e : due) react(name, e);
    }

    steady_time now_;
    loses loses_;
    std::deque<letter> mail_;
    std::vector<letter> held_;
    letter_filter is_lost_, is_held_;
    unsigned times_ = 1;
    std::set<std::pair<std::string, std::string>> cut_;
    std::set<std::string> isolated_;
    std::vector<names> groups_;
    names faults_;
};

}  // namespace coterie::test
