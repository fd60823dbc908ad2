// SPDX-License-Identifier: BSL-1.0
#pragma once

// The clocks, disks and network of the swarm test. It shares no code with the hosts, and a step costs about a
// microsecond. Messages, records and snapshots pass through their codecs.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "consensus/swarm_setup.hpp"

namespace coterie::test::swarm {

/// Runs the nodes of a setup. A derived class watches them.
template <class Node>
class driver {
public:
    driver(const driver&) = delete;
    driver(driver&&) = delete;
    driver& operator=(const driver&) = delete;
    driver& operator=(driver&&) = delete;
    virtual ~driver() = default;

protected:
    using output = typename Node::output;
    using event = typename Node::event;
    using message = typename Node::message;
    using bytes = std::vector<std::byte>;
    static constexpr std::size_t most_nodes = 8;
    // The bytes of a state, or of the uncommitted entries that a new leader has inherited.
    static constexpr std::size_t largest_state = 10'000'000;

    struct write {
        persist_token token = 0;
        bytes data;
        bool is_snapshot = false;
    };
    struct disk {
        write snapshot;
        std::vector<write> records;
        persist_token durable = 0;
    };
    /// What a crash destroys.
    struct process {
        Node protocol;
        std::deque<write> unsynced{};
        bool is_syncing = false;
        std::vector<outgoing<std::string, message>> held_messages{};
        std::vector<outgoing_event<event>> held_events{};
        nanoseconds alarm = nanoseconds::max();
        nanoseconds paused_until{};
    };
    struct machine {
        std::string name;
        std::vector<std::string> first_voters;
        consensus::replicated_options options;
        std::optional<process> running;
        std::uint64_t life = 0;
        disk stored;
        steady_time origin;
        std::int64_t rate = 0;  // of its clock, in parts per million
        /// The end of each fault that concerns this node's disk or links.
        std::array<nanoseconds, fault_names.size()> until{};
        std::array<nanoseconds, most_nodes> cut_until{}, last_arrival{};  // by receiver
    };

    /// With a `story`, the driver writes down what happens.
    driver(const setup& s, std::string* story)
        : setup_(s), random_(s.seed, "run"), machines_(s.nodes + 1), story_(story) {
        for (std::size_t n = 0; n < machines_.size(); ++n) {
            machine& m = machines_[n];
            m.name = name_of(n);
            if (n < s.founders) m.first_voters = s.first_voters();
            m.rate = 1'000'000 + s.drift_ppm * uniform_between(random_, -1, 1);
        }
        machines_.back().first_voters = {machines_.back().name};
    }

    /// Called before the start of a restored node, after each call, for each event, and before `persisted`.
    virtual void restored(std::size_t n) = 0;
    virtual void called(std::size_t n, const output& out) = 0;
    virtual void told(std::size_t n, const event& e) = 0;
    virtual void synced(std::size_t n, persist_token token) = 0;

    // --- time

    [[nodiscard]] steady_time clock(std::size_t n) const {
        return machines_[n].origin + now_ * machines_[n].rate / 1'000'000;
    }
    void after(nanoseconds delay, std::function<void()> f) {
        steps_.push_back({now_ + delay, ++step_count_, std::move(f)});
        std::ranges::push_heap(steps_, is_later);
    }
    /// Runs `f` in this life of the node, when the node is not paused.
    template <class F>
    void on(std::size_t n, nanoseconds delay, F f) {
        after(delay, [this, n, life = machines_[n].life, f = std::move(f)]() mutable {
            if (machines_[n].life != life || !is_up(n)) return;
            if (is_awake(n)) return f();
            on(n, machines_[n].running->paused_until - now_, std::move(f));
        });
    }
    void run_for(nanoseconds time) {
        const nanoseconds end = now_ + time;
        while (!is_over_ && !steps_.empty() && steps_.front().at <= end) {
            std::ranges::pop_heap(steps_, is_later);
            const step s = std::move(steps_.back());
            steps_.pop_back();
            now_ = s.at;
            s.run();
            require(step_count_ < 3'000'000, "the nodes never come to rest");
        }
        if (!is_over_) now_ = end;
    }

    // --- nodes

    [[nodiscard]] bool is_up(std::size_t n) const { return machines_[n].running.has_value(); }
    [[nodiscard]] bool is_awake(std::size_t n) const {
        return is_up(n) && machines_[n].running->paused_until <= now_;
    }
    [[nodiscard]] Node& node(std::size_t n) { return machines_[n].running->protocol; }
    /// The node of another cluster, which consists of that node alone.
    [[nodiscard]] std::size_t foreigner() const { return setup_.nodes; }

    void start(std::size_t n) {
        machine& m = machines_[n];
        if (is_up(n)) return;
        std::string drawn;
        m.options = setup_.draw_options(random_, drawn);
        // A state above this limit cannot be sent, as documented.
        if (is_truce_) m.options.raft.max_snapshot_bytes += largest_state;
        note(n, "starts" + drawn);
        // A machine that reboots has a new steady clock.
        m.origin = steady_time(between(random_, {}, std::chrono::hours(100)));
        const std::array<std::uint64_t, 4> boots{random_() | 1, m.life + 1, 1, 0};
        const bool has_rule = n < setup_.founders && !m.first_voters.empty();
        m.running.emplace(Node({.name = m.name,
                                .cluster = setup_.cluster,
                                .boot = boots[static_cast<std::size_t>(setup_.boot)],
                                .first_voters = m.first_voters,
                                .election_rule = setup_.rule(has_rule ? setup_.election_quorum : 0),
                                .commit_rule = setup_.rule(has_rule ? setup_.commit_quorum : 0)},
                               m.options));
        Node& p = node(n);
        host_traits host = setup_.host;
        host.boot = boots[0];
        if (setup_.boot == boot_source::host || host.max_message != host_traits().max_message)
            p.run_on(host);
        if (const write& w = m.stored.snapshot; w.token != 0)
            p.restore(w.token, read<typename Node::snapshot>(w.data));
        for (const write& w : m.stored.records)
            p.replay(w.token, read<typename Node::record>(w.data));
        restored(n);
        call(n, [&](Node&, steady_time now, output& out) { p.start(now, out); });
        for (std::size_t other = 0; other < machines_.size() && setup_.reports_links; ++other)
            if (other != n) {
                meet(other, n);
                meet(n, other);
            }
    }
    /// Stops a node. The first few of its unsynced writes may reach the disk.
    void crash(std::size_t n) {
        if (!is_up(n)) return;
        note(n, "stops");
        machine& m = machines_[n];
        store(m, uniform_below(random_, m.running->unsynced.size() + 1));
        m.running.reset();
        ++m.life;
    }
    /// Calls `f(node, now, out)`, and carries out the output.
    template <class F>
    void call(std::size_t n, F f) {
        f(node(n), clock(n), out_);
        carry_out(n);
    }

    // --- the verdict

    void require(bool holds, const char* what) {
        if (holds || is_over_) return;
        failure_ = what;
        is_over_ = true;
    }
    void note(std::size_t n, const std::string& text) {
        if (story_ != nullptr)
            *story_ +=
                std::to_string(now_ / milliseconds(1)) + " ms " + name_of(n) + ' ' + text + '\n';
    }

    const setup& setup_;
    rng random_;
    std::vector<machine> machines_;
    nanoseconds now_{};
    bool is_truce_ = false;  // no more faults strike
    bool is_over_ = false;
    std::string failure_;
    std::string* story_;

private:
    struct step {
        nanoseconds at;
        std::uint64_t number;
        std::function<void()> run;
    };
    static constexpr auto is_later = [](const step& a, const step& b) {
        return a.at != b.at ? a.at > b.at : a.number > b.number;
    };

    template <class T>
    T read(const bytes& data) {
        auto value = decode<T>(data);
        require(value.has_value(), "a codec rejects what a node has written");
        return std::move(value).value_or(T());
    }
    [[nodiscard]] bool suffers(std::size_t n, fault f) const {
        return now_ < machines_[n].until[static_cast<std::size_t>(f)];
    }

    void carry_out(std::size_t n) {
        called(n, out_);
        process& p = *machines_[n].running;
        for (const auto& r : out_.records) p.unsynced.push_back({r.token, encode(r.record)});
        if (out_.snapshot.has_value())
            p.unsynced.push_back({out_.snapshot->covers, encode(out_.snapshot->snapshot), true});
        const auto sends = [&](const auto& m) {
            return m.after <= machines_[n].stored.durable && (send(n, m), true);
        };
        const auto tells = [&](const auto& e) {
            return e.after <= machines_[n].stored.durable && (told(n, e.event), true);
        };
        std::erase_if(p.held_messages, sends);
        for (const auto& m : out_.messages)
            if (!sends(m)) p.held_messages.push_back(m);
        std::erase_if(p.held_events, tells);
        for (const auto& e : out_.events)
            if (!tells(e)) p.held_events.push_back(e);
        out_.clear();
        if (!p.is_syncing && !p.unsynced.empty()) sync(n);
        set_alarm(n);
    }

    void set_alarm(std::size_t n) {
        machine& m = machines_[n];
        const std::optional<steady_time> due = node(n).next_deadline();
        if (!due.has_value()) return;
        const nanoseconds wait = std::clamp<nanoseconds>(*due - clock(n), {}, seconds(60));
        const nanoseconds at = now_ + wait * 1'000'000 / m.rate + nanoseconds(2);
        if (at >= m.running->alarm) return;
        m.running->alarm = at;
        on(n, at - now_, [this, n, at] {
            if (machines_[n].running->alarm != at) return;
            machines_[n].running->alarm = nanoseconds::max();
            call(n, [&](Node& p, steady_time now, output& out) {
                p.tick(now, out);
                require(p.next_deadline().value_or(steady_time::max()) > now,
                        "tick leaves a deadline in the past");
            });
        });
    }

    // --- disks

    static void store(machine& m, std::size_t count) {
        disk& d = m.stored;
        for (std::deque<write>& unsynced = m.running->unsynced; count > 0; --count) {
            write w = std::move(unsynced.front());
            unsynced.pop_front();
            d.durable = std::max(d.durable, w.token);
            if (!w.is_snapshot) {
                d.records.push_back(std::move(w));
            } else if (w.token >= d.snapshot.token) {
                std::erase_if(d.records, [&w](const write& r) { return r.token <= w.token; });
                d.snapshot = std::move(w);
            }
        }
    }
    void sync(std::size_t n) {
        process& p = *machines_[n].running;
        p.is_syncing = true;
        const nanoseconds most = suffers(n, fault::slow_disk) ? seconds(2) : setup_.sync_time;
        on(n, between(random_, {}, most), [this, n, count = p.unsynced.size()] {
            machine& m = machines_[n];
            store(m, count);
            m.running->is_syncing = false;
            synced(n, m.stored.durable);
            call(n, [&](Node& q, steady_time now, output& out) {
                q.persisted(m.stored.durable, now, out);
            });
        });
    }

    // --- the network

    void send(std::size_t from, const outgoing<std::string, message>& sent) {
        const std::size_t to = node_of(sent.to);
        const auto strikes = [&](fault f, double p) {
            return (suffers(from, f) || suffers(to, f)) && bernoulli(random_, p);
        };
        machine& m = machines_[from];
        const bool is_stream = sent.via == channel::stream;
        if (is_stream && suffers(from, fault::lost_appends)) return;
        if (now_ < m.cut_until[to] || strikes(fault::loss, 0.3)) {
            if (is_stream && setup_.reports_links) break_stream(from, to);
            return;
        }
        const bytes data = encode(sent.message);
        require(data.size() <= setup_.host.max_message, "a message is above the limit of the host");
        nanoseconds at = now_ + between(random_, {}, setup_.link_delay);
        if (strikes(fault::delay, 0.3)) at += milliseconds(any_scale(random_, 30, 2'000));
        // A late message may outlive a term, a process or a disk.
        const auto late = [&] { return milliseconds(any_scale(random_, 1, 8'000)); };
        if (strikes(fault::duplication, 0.3)) post(from, to, data, at + late());
        if (strikes(fault::reordering, 0.4)) return post(from, to, data, at + late());
        m.last_arrival[to] = std::max(m.last_arrival[to], at);
        post(from, to, data, m.last_arrival[to]);
    }
    void post(std::size_t from, std::size_t to, bytes data, nanoseconds at) {
        after(at - now_, [this, from, to, data = std::move(data)] {
            if (!is_up(to)) return;
            if (!is_awake(to)) return post(from, to, data, machines_[to].running->paused_until);
            call(to, [&](Node& p, steady_time now, output& out) {
                const auto m = read<message>(data);
                const auto taken = p.receive(machines_[from].name, m, now, out);
                require(taken.has_value() || taken.error() != Node::error::contradiction,
                        "a correct node's message is refused as a contradiction");
            });
        });
    }
    void break_stream(std::size_t from, std::size_t to) {
        const auto report = [&](stream_state state, nanoseconds delay) {
            on(from, delay, [this, from, to, state] {
                call(from, [&](Node& p, steady_time now, output& out) {
                    p.stream_changed(machines_[to].name, state, now, out);
                });
            });
        };
        if (bernoulli(random_, 0.7)) return report(stream_state::broken, milliseconds(50));
        report(stream_state::full, {});
        report(stream_state::ready, milliseconds(200));
    }
    void meet(std::size_t n, std::size_t peer) {
        on(n, setup_.link_delay, [this, n, peer] {
            if (is_up(peer) && now_ >= machines_[peer].cut_until[n])
                call(n, [&](auto& p, steady_time now, output& out) {
                    p.met(machines_[peer].name, now, out);
                });
        });
    }

    output out_;
    std::vector<step> steps_;  // a heap
    std::uint64_t step_count_ = 0;
};

}  // namespace coterie::test::swarm
