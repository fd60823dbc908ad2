// SPDX-License-Identifier: BSL-1.0
#pragma once

// A few nodes of leader_follower in memory, to which only happens what a test says. Messages wait until they are delivered, and can
// be lost, held back or delivered twice. Disks write at once, or when they are told to. Time stands still until it is moved.
//
//   shipping_cluster c({"a", "b", "c"});
//   c.lead("a", 1);
//   c.append("a", "x");
//   c.settle();                       // all have "x"
//   CHECK(c.faults().empty());        // two entries that were applied at one index
//
// What is sent and written goes through its codec. The application of each node keeps the commands that it has applied.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>

#include "support/catch.hpp"

namespace coterie::test {

class shipping_cluster {
public:
    using node = replication::leader_follower;
    using message = node::message;
    using event = node::event;
    using kind = event::kind;
    using output = node::output;
    using options_type = replication::leader_follower_options;
    using names = std::vector<std::string>;
    /// The commands that a node has applied, with their indexes.
    using application = std::vector<std::pair<std::uint64_t, std::string>>;

    /// A record or a snapshot.
    struct write {
        persist_token token;
        std::vector<std::byte> bytes;
        bool is_snapshot = false;
    };
    /// What a node has stored.
    struct disk {
        std::vector<write> records;
        std::optional<write> snapshot;
    };
    /// A message on its way.
    struct letter {
        std::string from, to;
        message what;
    };

    explicit shipping_cluster(names members, const options_type& options = {})
        : members_(std::move(members)),
          options_(options),
          keeps_applied_(options.mode != replication::shipping_mode::asynchronous) {
        for (const std::string& name : members_) start(name);
    }

    // --- nodes -------------------------------------------------------------------------------------

    [[nodiscard]] const names& members() const noexcept { return members_; }
    [[nodiscard]] const node& operator[](const std::string& name) const {
        return *machines_.at(name).running;
    }
    [[nodiscard]] bool is_running(const std::string& name) const {
        return machines_.at(name).running.has_value();
    }
    /// Calls `f(node, now, out)` and carries out what the node asks for. Returns: what `f` does.
    template <class F>
    auto call(const std::string& name, F&& f) {
        output out;
        machine& m = machines_.at(name);
        if (!m.running.has_value()) FAIL(name << " does not run");
        if constexpr (std::is_void_v<decltype(f(*m.running, now_, out))>) {
            f(*m.running, now_on(name), out);
            carry_out(name, out);
        } else {
            auto result = f(*m.running, now_on(name), out);
            carry_out(name, out);
            return result;
        }
    }
    auto lead(const std::string& name, std::uint64_t epoch) {
        return call(name,
                    [&](node& n, steady_time now, output& out) { return n.lead(epoch, now, out); });
    }
    auto follow(const std::string& name, std::uint64_t epoch, const std::string& leader = {}) {
        return call(name, [&](node& n, steady_time now, output& out) {
            return n.follow(epoch, leader, now, out);
        });
    }
    auto append(const std::string& name, std::string_view command) {
        return call(name, [&](node& n, steady_time now, output& out) {
            return n.append(std::as_bytes(std::span(command)), now, out);
        });
    }
    /// As the header says: the asked nodes join the epoch, and the one with the greatest position leads. Returns: its name.
    std::string fail_over(std::uint64_t epoch, const names& asked) {
        std::string best;
        for (const std::string& name : asked) {
            if (!follow(name, epoch).has_value()) return {};
            finish_writes(name);
            if (!has_joined(name, epoch)) return {};
            if (best.empty() || (*this)[name].position() > (*this)[best].position()) best = name;
        }
        return lead(best, epoch).has_value() ? best : std::string();
    }
    [[nodiscard]] bool has_joined(const std::string& name, std::uint64_t epoch) const {
        const auto& all = events(name);
        return std::any_of(all.begin(), all.end(), [epoch](const event& e) {
            return e.what == kind::joined && e.index == epoch;
        });
    }
    /// What a node was told since it was started, oldest first.
    [[nodiscard]] const std::vector<event>& events(const std::string& name) const {
        return machines_.at(name).events;
    }
    /// The events of one kind.
    [[nodiscard]] std::vector<event> events(const std::string& name, kind what) const {
        std::vector<event> found;
        for (const event& e : events(name))
            if (e.what == what) found.push_back(e);
        return found;
    }
    /// The last entry that was acknowledged to a leader's clients since it was started.
    [[nodiscard]] std::uint64_t acknowledged(const std::string& name) const {
        const auto all = events(name, kind::acknowledged);
        return all.empty() ? 0 : all.back().index;
    }
    /// The commands that a node has applied.
    [[nodiscard]] names state(const std::string& name) const {
        names commands;
        for (const auto& [index, command] : machines_.at(name).state) commands.push_back(command);
        return commands;
    }
    [[nodiscard]] const application& applied(const std::string& name) const {
        return machines_.at(name).state;
    }
    /// Whether a node applies what is committed.
    void set_applying(const std::string& name, bool is_applying) {
        machines_.at(name).is_applying = is_applying;
        if (is_applying && is_running(name)) apply(name);
    }
    /// Whether the application of a node can read snapshots.
    void set_loading(const std::string& name, bool is_loading) {
        machines_.at(name).is_loading = is_loading;
    }
    /// The application takes back what came after an entry.
    void undo_after(const std::string& name, std::uint64_t index) {
        std::erase_if(machines_.at(name).state, [&](const auto& x) { return x.first > index; });
    }
    /// Takes a snapshot of what the node has applied.
    void save_snapshot(const std::string& name) {
        call(name, [&](node& n, steady_time, output& out) {
            n.save_snapshot(bytes_of(machines_.at(name).state), out);
        });
    }
    /// From now on `f(name, event)` hears of each event.
    template <class F>
    void on_event(F f) {
        listener_ = std::move(f);
    }

    // --- messages ----------------------------------------------------------------------------------

    /// Those on their way.
    [[nodiscard]] std::deque<letter>& mail() noexcept { return mail_; }
    /// Nothing passes between one node and all others, or between two.
    void isolate(const std::string& name) {
        for (const std::string& other : members_)
            if (other != name) cut(name, other);
    }
    void cut(const std::string& a, const std::string& b) {
        cut_.insert({a, b});
        cut_.insert({b, a});
    }
    /// Everything passes.
    void heal() { cut_.clear(); }
    /// Hands over one message now. Returns: whether the node took it.
    bool deliver(const letter& l) {
        const auto to = machines_.find(l.to);
        if (to == machines_.end() || !to->second.running.has_value()) return false;
        return call(l.to, [&](node& n, steady_time now,
                              output& out) { return n.receive(l.from, l.what, now, out); })
            .has_value();
    }
    /// Delivers messages until there are none, or something is wrong.
    void settle() {
        if (!faults_.empty()) return;
        for (std::size_t left = 10'000; !mail_.empty(); --left) {
            if (left == 0) return fault("messages without end");
            const letter l = std::move(mail_.front());
            mail_.pop_front();
            (void)deliver(l);
        }
    }

    // --- time --------------------------------------------------------------------------------------

    /// Moves time without telling anybody.
    void wait(std::chrono::nanoseconds time) { now_ += time; }
    /// Sets the rate of a node's clock. Requires: the node is down.
    void set_clock(const std::string& name, std::int64_t percent) {
        machines_.at(name).clock_percent = percent;
    }
    /// Calls all nodes for which it is time.
    void tick() {
        for (const std::string& name : members_) {
            const auto due = is_running(name) ? (*this)[name].next_deadline() : std::nullopt;
            if (!due.has_value() || *due > now_on(name)) continue;
            call(name, [&](node& n, steady_time now, output& out) {
                n.tick(now, out);
                if (n.next_deadline().value_or(steady_time::max()) <= now)
                    fault(name + " has a deadline in the past");
            });
        }
    }
    /// Moves time in steps, calls nodes when they want it, and delivers all messages.
    void run(std::chrono::nanoseconds time) {
        constexpr std::chrono::nanoseconds step = std::chrono::milliseconds(50);
        settle();
        for (; time.count() > 0; time -= step) {
            now_ += step;
            tick();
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
            m.durable = std::max(m.durable, w.token);
            if (w.is_snapshot) {
                std::erase_if(m.records, [&](const write& r) { return r.token <= w.token; });
                m.snapshot = std::move(w);
            } else {
                m.records.push_back(std::move(w));
            }
        }
        if (m.durable == before) return;
        release(name);
        if (m.running.has_value())
            call(name,
                 [&](node& n, steady_time now, output& out) { n.persisted(m.durable, now, out); });
    }
    /// The node stops. What was not written is lost.
    void crash(const std::string& name) {
        machine& m = machines_.at(name);
        m.running.reset();
        m.writing.clear();
        m.held_letters.clear();
        m.held_events.clear();
        m.events.clear();
        m.state.clear();
    }
    /// Starts a node with what is on its disk.
    void start(const std::string& name) {
        machine& m = machines_[name];
        m.running.emplace(
            replication::leader_follower_identity{.name = name, .cluster = 7, .members = members_},
            options_);
        if (host_.has_value()) m.running->run_on(*host_);
        if (m.snapshot.has_value())
            m.running->restore(m.snapshot->token, read<node::snapshot>(m.snapshot->bytes));
        for (const write& r : m.records) m.running->replay(r.token, read<node::record>(r.bytes));
        call(name, [](node& n, steady_time now, output& out) { n.start(now, out); });
    }
    void restart(const std::string& name) {
        crash(name);
        start(name);
    }
    /// The node starts again, with an empty disk.
    void lose_disk(const std::string& name) {
        set_disk(name, {});
        start(name);
    }
    /// Returns a copy of a node's disk.
    [[nodiscard]] disk backup(const std::string& name) const { return machines_.at(name); }
    /// The node stops and gets another disk.
    void set_disk(const std::string& name, const disk& d) {
        crash(name);
        machine& m = machines_.at(name);
        static_cast<disk&>(m) = d;
        m.durable = d.snapshot.has_value() ? d.snapshot->token : 0;
        if (!d.records.empty()) m.durable = d.records.back().token;
    }
    /// Sets the host of nodes that start from now on. A message or record above its limits is a fault.
    void set_host(const host_traits& host) { host_ = host; }
    /// How nodes are set up that start from now on.
    void set_options(const options_type& options) { options_ = options; }
    /// Adds a node that no leader knows.
    void add(const std::string& name) {
        members_.push_back(name);
        start(name);
    }

    /// Whether what was applied must never be taken back. Without a word, not in asynchronous mode.
    void set_keeps_applied(bool keeps) noexcept { keeps_applied_ = keeps; }
    /// What must never happen, and has: two commands that were applied at one index.
    [[nodiscard]] const names& faults() const noexcept { return faults_; }
    void fault(std::string what) { faults_.push_back(std::move(what)); }

private:
    struct machine : disk {
        std::optional<node> running;
        bool writes_at_once = true;
        std::deque<write> writing;
        persist_token durable = 0;
        std::vector<std::pair<persist_token, letter>> held_letters;
        std::vector<std::pair<persist_token, event>> held_events;
        std::vector<event> events;
        bool is_applying = true;
        bool is_loading = true;
        std::int64_t clock_percent = 100;
        application state;
    };

    template <class T>
    static T read(const std::vector<std::byte>& bytes) {
        auto value = decode<T>(bytes);
        if (!value.has_value()) FAIL("bytes that were written cannot be read");
        return *std::move(value);
    }

    // A hash, then the entries: parts of two states may well fit each other, and are found out.
    static std::vector<std::byte> bytes_of(const application& state) {
        std::vector<std::byte> entries;
        std::vector<std::byte> all;
        writer w(entries);
        for (const auto& x : state) encode_to(w, x);
        writer(all).fixed(crc32c(entries));
        all.insert(all.end(), entries.begin(), entries.end());
        return all;
    }
    static application state_of(std::span<const std::byte> bytes) {
        application state;
        reader r(bytes);
        (void)r.fixed<std::uint32_t>();
        while (r.ok() && r.remaining() > 0) state.push_back(r.value<application::value_type>());
        return state;
    }

    [[nodiscard]] steady_time now_on(const std::string& name) const {
        return steady_time(now_.time_since_epoch() / 100 * machines_.at(name).clock_percent);
    }
    template <class T>
    std::vector<std::byte> encode_within(const T& x, std::size_t host_traits::* limit) {
        auto bytes = encode(x);
        if (bytes.size() > host_.value_or(host_traits()).*limit)
            fault(std::to_string(bytes.size()) + " bytes are above the host's limit");
        return bytes;
    }

    void carry_out(const std::string& name, output& out) {
        machine& m = machines_.at(name);
        for (const auto& r : out.records)
            m.writing.push_back({r.token, encode_within(r.record, &host_traits::max_record)});
        if (out.snapshot.has_value())
            m.writing.push_back({out.snapshot->covers, encode(out.snapshot->snapshot), true});
        for (const auto& sent : out.messages) {
            const auto bytes = encode_within(sent.message, &host_traits::max_message);
            m.held_letters.push_back({sent.after, {name, sent.to, read<message>(bytes)}});
        }
        for (const auto& e : out.events) m.held_events.push_back({e.after, e.event});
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
            if (!cut_.contains({l.from, l.to})) mail_.push_back(std::move(held.second));
            return true;
        });
        std::erase_if(m.held_events, [&](auto& held) {
            if (held.first > m.durable) return false;
            told.push_back(std::move(held.second));
            return true;
        });
        for (const event& e : told) {
            m.events.push_back(e);
            if (listener_) listener_(name, e);
            react(name, e);
        }
    }

    // What an application does.
    void react(const std::string& name, const event& e) {
        machine& m = machines_.at(name);
        if (e.what == kind::committed) {
            apply(name);
        } else if (e.what == kind::snapshot_wanted) {
            (void)call(name, [&](node& n, steady_time now, output& out) {
                return n.send_snapshot(bytes_of(m.state), now, out);
            });
        } else if (e.what == kind::snapshot_ready) {
            call(name, [&](node& n, steady_time, output& out) {
                (void)n.install_snapshot(out, [&](std::span<const std::byte> bytes) {
                    if (!m.is_loading) return false;
                    m.state = state_of(bytes);
                    if (bytes_of(m.state) != std::vector(bytes.begin(), bytes.end()))
                        fault(name + " loads a state that nobody had");
                    return true;
                });
            });
        }
    }

    void apply(const std::string& name) {
        machine& m = machines_.at(name);
        if (!m.is_applying) return;
        m.running->apply([&](std::uint64_t index, std::span<const std::byte> bytes) {
            std::string command(reinterpret_cast<const char*>(bytes.data()), bytes.size());
            const auto known = chosen_.emplace(index, command);
            if (known.first->second != command && keeps_applied_)
                fault(name + " applies " + command + " at " + std::to_string(index) + ", not " +
                      known.first->second);
            m.state.emplace_back(index, std::move(command));
        });
    }

    names members_;
    options_type options_;
    std::optional<host_traits> host_;
    bool keeps_applied_;
    std::map<std::string, machine> machines_;
    std::deque<letter> mail_;
    std::set<std::pair<std::string, std::string>> cut_;
    std::map<std::uint64_t, std::string> chosen_;
    steady_time now_{std::chrono::seconds(1)};
    std::function<void(const std::string&, const event&)> listener_;
    names faults_;
};

/// Returns the message as a node of ec43dc4 sends or receives it.
inline shipping_cluster::letter in_version_1(shipping_cluster::letter l) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    versioned_codec<shipping_cluster::message>::encode(w, l.what, 1);
    reader r(bytes);
    l.what = versioned_codec<shipping_cluster::message>::decode(r, 1).value();
    return l;
}

}  // namespace coterie::test
