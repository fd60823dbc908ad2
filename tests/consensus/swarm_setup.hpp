// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a seed of the swarm test draws: the cluster, the kinds of fault, and the options of each start of a node.
// Source: Groce et al., "Swarm Testing", ISSTA 2012.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/random.hpp>

namespace coterie::test::swarm {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

/// A kind of fault, or of an operator's action.
enum class fault : std::uint8_t {
    loss,
    delay,
    duplication,
    reordering,
    partition,
    one_way,
    lost_appends,
    pause,
    crash,
    slow_disk,
    wipe,
    rollback,
    foreigner,
    unreadable,
    campaign,
    transfer,
    single_change,
    joint_change,
};
inline constexpr std::array fault_names{
    "loss",         "delay",      "duplication", "reordering", "partition",     "one_way",
    "lost_appends", "pause",      "crash",       "slow_disk",  "wipe",          "rollback",
    "foreigner",    "unreadable", "campaign",    "transfer",   "single_change", "joint_change"};

/// A protocol event at which a fault may strike.
enum class moment : std::uint8_t {
    elected,
    voted,
    configured,
    snapshot,
    hibernating
};
inline constexpr std::array moment_names{"elected", "voted", "configured", "snapshot",
                                         "hibernating"};

/// Where the `boot` of a node comes from.
enum class boot_source : std::uint8_t {
    given,
    equal,
    constant,
    host
};

[[nodiscard]] inline std::string name_of(std::size_t node) {
    return {static_cast<char>('a' + node)};
}
[[nodiscard]] inline std::size_t node_of(const std::string& name) {
    return static_cast<std::size_t>(name[0] - 'a');
}

/// Returns a time from `low` to `high`.
[[nodiscard]] inline nanoseconds between(rng& random, nanoseconds low, nanoseconds high) {
    return nanoseconds(uniform_between(random, low.count(), high.count()));
}
/// Returns a number from `low` to `high`. Each order of magnitude is about as likely as another.
[[nodiscard]] inline std::uint64_t any_scale(rng& random, std::uint64_t low, std::uint64_t high) {
    std::uint64_t halvings = 1;
    while (high >> halvings > low) ++halvings;
    const std::uint64_t most = high >> uniform_below(random, halvings);
    return uniform_between(random, std::max(low, most / 2), most);
}

/// What stays the same during a run.
struct setup {
    std::uint64_t seed = 0;
    bool is_async = false;     // plain raft with an asynchronous application, instead of replicated
    std::size_t nodes = 0;     // without the node of a foreign cluster
    std::size_t founders = 0;  // the other nodes are spare
    std::size_t election_quorum = 0;  // 0: majorities, without a rule
    std::size_t commit_quorum = 0;
    boot_source boot{};
    std::uint64_t cluster = 0;
    std::int64_t drift_ppm = 0;  // the largest error of a clock
    host_traits host{};
    bool reports_links = false;  // whether the driver calls stream_changed and met
    bool has_default_options = false;
    std::uint64_t most_padding = 0;  // of a command, in bytes
    nanoseconds storm{}, fault_gap{}, client_gap{}, link_delay{}, sync_time{};
    std::vector<fault> faults;
    std::array<double, moment_names.size()> strikes{};  // the probability of a fault at each moment

    explicit setup(std::uint64_t from_seed) : seed(from_seed) {
        rng random(seed, "setup");
        is_async = bernoulli(random, 0.2);
        nodes = uniform_between(random, 1uz, 7uz);
        if (nodes < 3 && bernoulli(random, 0.5)) nodes += 2;
        founders = bernoulli(random, 0.5) ? nodes : uniform_between(random, 1uz, nodes);
        if (founders > 1 && bernoulli(random, 0.12)) {
            election_quorum = uniform_between(random, founders / 2 + 1, founders);
            commit_quorum = founders + 1 - election_quorum;
        }
        boot = static_cast<boot_source>(uniform_below(random, 4));
        cluster = bernoulli(random, 0.7) ? 0 : random();
        drift_ppm = std::array{0, 10'000, 10'000, 200'000}[uniform_below(random, 4)];
        if (bernoulli(random, 0.15)) host.max_message = any_scale(random, 2'000, 20'000);
        reports_links = bernoulli(random, 0.5);
        has_default_options = bernoulli(random, 0.2);
        most_padding = bernoulli(random, 0.15) ? 6'000 : 8;
        storm = between(random, seconds(5), seconds(30));
        fault_gap = milliseconds(any_scale(random, 400, 6'000));
        client_gap = milliseconds(any_scale(random, 100, 1'000));
        link_delay = std::chrono::microseconds(any_scale(random, 100, 20'000));
        sync_time = std::chrono::microseconds(any_scale(random, 100, 20'000));
        const double share = bernoulli(random, 0.5) ? 0.25 : 0.6;
        for (std::size_t f = 0; f < fault_names.size(); ++f)
            if (bernoulli(random, share)) faults.push_back(static_cast<fault>(f));
        for (double& p : strikes) p = bernoulli(random, 0.5) ? 0 : 0.6 * uniform_real(random);
    }

    [[nodiscard]] bool has(fault f) const { return std::ranges::count(faults, f) > 0; }

    [[nodiscard]] std::vector<std::string> first_voters() const {
        std::vector<std::string> names;
        names.reserve(founders);
        for (std::size_t n = 0; n < founders; ++n) names.push_back(name_of(n));
        return names;
    }
    [[nodiscard]] std::string rule(std::size_t quorum) const {
        if (quorum == 0) return {};
        std::string text = "choose(" + std::to_string(quorum);
        for (const std::string& name : first_voters()) text += ", " + name;
        return text + ')';
    }

    /// Draws the options of one start, and appends those that it draws to `text`.
    ///
    /// The seed gives each field its default, one value on all nodes, or a new value at each start.
    [[nodiscard]] consensus::replicated_options draw_options(rng& random, std::string& text) const {
        rng common(seed, "options");
        const auto vary = [&]<class T>(const char* name, T& field, std::uint64_t low,
                                       std::uint64_t high) {
            const std::uint64_t mode = has_default_options ? 0 : uniform_below(common, 4);
            std::uint64_t value = any_scale(common, low, high);
            if (mode < 2 || (mode == 3 && bernoulli(random, 0.3))) return;
            if (mode == 3) value = any_scale(random, low, high);
            if constexpr (std::is_same_v<T, nanoseconds>)
                field = milliseconds(value);
            else
                field = static_cast<T>(value);
            text.append(" ").append(name).append("=").append(std::to_string(value));
        };
        consensus::replicated_options o;
        consensus::raft_options& r = o.raft;
        // Every leader's heartbeats are in time for every follower, whatever the clocks do.
        vary("election_timeout", r.election_timeout, 500, 3'000);
        vary("heartbeat_interval", r.heartbeat_interval, 80, 250);
        const auto drift = static_cast<std::uint32_t>(drift_ppm);
        r.max_drift_ppm = std::max(r.max_drift_ppm, drift);
        vary("max_drift_ppm", r.max_drift_ppm, drift, 499'999);
        vary("hibernate_after", r.hibernate_after, 20, 3'000);
        vary("pre_vote", r.pre_vote, 0, 1);
        vary("check_quorum", r.check_quorum, 0, 1);
        vary("leases", r.leases, 0, 1);
        vary("steps_down_when_removed", r.steps_down_when_removed, 0, 1);
        vary("on_lost_disk", r.on_lost_disk, 0, 1);
        vary("max_command_bytes", r.max_command_bytes, 200, 10'000);
        vary("max_message_bytes", r.max_message_bytes, 1, 10'000);
        vary("max_in_flight", r.max_in_flight, 1, 16);
        vary("max_in_flight_bytes", r.max_in_flight_bytes, 1, 10'000);
        vary("max_uncommitted_bytes", r.max_uncommitted_bytes, 1, 50'000);
        vary("max_reads", r.max_reads, 1, 16);
        vary("max_snapshot_bytes", r.max_snapshot_bytes, 200, 1'000'000'000);
        vary("snapshot_part_bytes", r.snapshot_part_bytes, 16, 4'000);
        vary("kept_entries", r.kept_entries, 0, 32);
        vary("max_under_way", o.max_under_way, 1, 32);
        vary("max_sessions", o.max_sessions, 1, 16);
        vary("session_timeout", o.session_timeout, 1'000, 30'000);
        vary("snapshot_after_bytes", o.snapshot_after_bytes, 1, 8'000);
        vary("tells_applied", o.tells_applied, 0, 1);
        return o;
    }

    [[nodiscard]] std::string text() const {
        std::string t = "seed " + std::to_string(seed) + (is_async ? ": raft" : ": replicated");
        const auto add = [&t](const char* name, auto value) {
            t.append(" ").append(name).append("=").append(std::to_string(value));
        };
        add("nodes", nodes);
        add("founders", founders);
        add("election_quorum", election_quorum);
        add("commit_quorum", commit_quorum);
        add("boot_source", static_cast<int>(boot));
        add("drift_ppm", drift_ppm);
        add("max_message", host.max_message);
        add("reports_links", static_cast<int>(reports_links));
        add("most_padding", most_padding);
        add("link_delay_ns", link_delay.count());
        add("sync_time_ns", sync_time.count());
        t += " faults:";
        for (const fault f : faults) t.append(" ").append(fault_names[static_cast<std::size_t>(f)]);
        return t;
    }
};

}  // namespace coterie::test::swarm
