// SPDX-License-Identifier: BSL-1.0
#pragma once

// A test_cluster (support/test_cluster.hpp) of `leader_follower`.
//
//   leader_follower_cluster c({"a", "b", "c"});
//   c.lead("a", 1);
//   c.append("a", "x");
//   c.settle();                       // all have "x"
//   CHECK(c.faults().empty());        // two entries that were applied at one index
//
// The application of each node keeps the commands that it has applied.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

#include "support/test_cluster.hpp"

namespace coterie::test {

struct leader_follower_application {
    /// The commands that a node has applied, with their indexes.
    using commands = std::vector<std::pair<std::uint64_t, std::string>>;

    std::vector<replication::leader_follower_event> events;
    bool is_applying = true;
    bool is_loading = true;
    commands state;
};

class leader_follower_cluster final
    : public test_cluster<replication::leader_follower, leader_follower_application> {
public:
    using node = replication::leader_follower;
    using kind = event::kind;
    using options_type = replication::leader_follower_options;
    using application = leader_follower_application::commands;

    explicit leader_follower_cluster(names members, const options_type& options = {})
        : test_cluster(std::chrono::seconds(1), loses::on_send),
          members_(std::move(members)),
          options_(options),
          keeps_applied_(options.mode != replication::shipping_mode::asynchronous) {
        for (const std::string& name : members_) start(name);
    }

    [[nodiscard]] const names& members() const noexcept { return members_; }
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

    /// Delivers messages until there are none, or something is wrong.
    void settle() {
        if (faults().empty()) test_cluster::settle(10'000);
    }
    /// Moves time in steps, so that the clocks of the nodes may have any rate.
    void run(std::chrono::nanoseconds time) {
        constexpr std::chrono::nanoseconds step = std::chrono::milliseconds(50);
        settle();
        for (; time.count() > 0; time -= step) {
            wait(step);
            tick();
            settle();
        }
    }

    void crash(const std::string& name) override {
        test_cluster::crash(name);
        machines_.at(name).events.clear();
        machines_.at(name).state.clear();
    }
    void start(const std::string& name) override {
        machine& m = machines_[name];
        const names& members = configured_.contains(name) ? configured_.at(name) : members_;
        m.node.emplace(
            replication::leader_follower_identity{.name = name, .cluster = 7, .members = members},
            options_);
        if (host_.has_value()) m.node->run_on(*host_);
        launch(name);
    }
    /// Sets the host of nodes that start from now on. A message or record above its limits is a fault.
    void set_host(const host_traits& host) { host_ = host; }
    /// How nodes are set up that start from now on.
    void set_options(const options_type& options) { options_ = options; }
    /// Sets the members that a node starts with from now on. By default these are all nodes.
    void configure(const std::string& name, names members) {
        configured_[name] = std::move(members);
    }
    /// Adds a node that no leader knows.
    void add(const std::string& name) {
        members_.push_back(name);
        start(name);
    }

    /// Whether what was applied must never be taken back. Without a word, not in asynchronous mode.
    void set_keeps_applied(bool keeps) noexcept { keeps_applied_ = keeps; }

private:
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

    void on_livelock(const std::string& what) override { fault(what); }

    void inspect(const std::string& /*name*/, const output& out) override {
        const host_traits host = host_.value_or(host_traits());
        const auto hold_to = [this](std::size_t limit, const auto& x) {
            if (const std::size_t size = encode(x).size(); size > limit)
                fault(std::to_string(size) + " bytes are above the host's limit");
        };
        for (const auto& r : out.records) hold_to(host.max_record, r.record);
        for (const auto& sent : out.messages) hold_to(host.max_message, sent.message);
    }

    void react(const std::string& name, event& e) override {
        machine& m = machines_.at(name);
        m.events.push_back(e);
        if (listener_) listener_(name, e);
        if (e.what == kind::committed) {
            apply(name);
        } else if (e.what == kind::snapshot_wanted) {
            call(name, [&](node& n, steady_time now, output& out) {
                return n.send_snapshot(bytes_of(m.state), now, out).has_value();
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
        m.node->apply([&](std::uint64_t index, std::span<const std::byte> bytes) {
            std::string command(reinterpret_cast<const char*>(bytes.data()), bytes.size());
            const auto known = chosen_.emplace(index, command);
            if (known.first->second != command && keeps_applied_)
                fault(name + " applies " + command + " at " + std::to_string(index) + ", not " +
                      known.first->second);
            m.state.emplace_back(index, std::move(command));
        });
    }

    names members_;
    std::map<std::string, names> configured_;
    options_type options_;
    std::optional<host_traits> host_;
    bool keeps_applied_;
    std::map<std::uint64_t, std::string> chosen_;
    std::function<void(const std::string&, const event&)> listener_;
};

/// Returns the message as it arrives in a version.
inline leader_follower_cluster::letter in_version(std::uint8_t version,
                                                  leader_follower_cluster::letter l) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    versioned_codec<leader_follower_cluster::message>::encode(w, l.what, version);
    reader r(bytes);
    l.what = versioned_codec<leader_follower_cluster::message>::decode(r, version).value();
    return l;
}

/// Returns the message as a node of ec43dc4 sends or receives it.
inline leader_follower_cluster::letter in_version_1(leader_follower_cluster::letter l) {
    return in_version(1, std::move(l));
}

}  // namespace coterie::test
