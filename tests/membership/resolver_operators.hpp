// SPDX-License-Identifier: BSL-1.0
#pragma once

// One seed of `split_brain_resolver` under the actions of operators, by the procedures of docs/split-brain.md. The
// resolver stores nothing, so it has no backup to restore.
//
// The model: a process works from `activated` to `must_stop`, and nobody takes over from it meanwhile. Half of the seeds
// have only graceful actions and bad links. There each stop succeeds, and stops no other node. The rest also have crashes,
// partitions and lost machines. In the end, all members are active in one roster.
//
// Then some members restart behind a partition with too few `founders`, and found a second cluster. In a graceful seed,
// the heal stops exactly these. In the rest, all faults and actions are drawn again while the clusters meet.
//
// With permanent faults the operator follows the waits. In the end all working members are active in one roster.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/link_change.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/permanent_faults.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/resolver_cluster.hpp"

namespace coterie::test {

class operated_resolvers {
public:
    explicit operated_resolvers(std::uint64_t seed)
        : random_(seed, "operators"),
          is_graceful_(seed % 2 == 0),
          strategy_(static_cast<strategy_kind>(seed / 2 % strategy_names.size())),
          cluster_(make_resolver_cluster(seed, strategy_, {.founders = size_})) {
        cluster_.ends_processes = false;
        operators_.steps.stop = [this](sim::node& n, bool is_leaving, callback<void(bool)> done) {
            stop(n.id(), is_leaving, std::move(done));
        };
        operators_.steps.allows = [this](const sim::fault& f) {
            // Otherwise the next action would often hide that a leave has doomed the last node.
            if (spares_last_ && cluster_.active() == node_ids{id_of(f.node)}) return false;
            // A static quorum of q admits at most 2q - 1 members.
            const std::size_t most = strategy_ == strategy_kind::quorum ? size_ / 2 * 2 + 1 : 7;
            return f.kind != sim::fault_kind::scale_up || operators_.members().size() < most;
        };
    }

    /// Returns what went wrong, or an empty text.
    [[nodiscard]] std::string run() {
        for (const std::string& name : operators_.members())
            cluster_.net.add(name, [this](host& node) { start(node); });
        if (!cluster_.wait_for_active(size_)) return "no cluster was founded";
        inject_faults(seconds(0));
        recover();
        if (cluster_.violations.empty() && operators_.members().size() > 1) restart_minority();
        return cluster_.violations;
    }

    /// The same, with a minority that stays down, cut off or deaf.
    [[nodiscard]] std::string run_with_permanent_faults() {
        has_permanent_faults_ = true;
        is_graceful_ = false;
        operators_.steps.end_wait = [this](host& node, const peer_wait& wait) {
            end_wait(node, wait);
        };
        for (const std::string& name : operators_.members())
            cluster_.net.add(name, [this](host& node) { start(node); });
        if (!cluster_.wait_for_active(size_)) return "no cluster was founded";
        inject_faults(seconds(0));
        for (int i = 0; i < 120 && !are_working_members_ready(); ++i) {
            supervise(seconds(5));
            operators_.follow_waits();
        }
        if (!are_working_members_ready())
            report("no recovery: " + operators_.unfinished() + cluster_.describe_nodes());
        return cluster_.violations;
    }

    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] std::uint64_t completed(sim::fault_kind kind) const {
        return operators_.completed(kind);
    }
    [[nodiscard]] std::size_t takeovers() const {
        return cluster_.events_of(event_kind::removed).size();
    }
    [[nodiscard]] bool has_yielded() const { return !cluster_.yielded().empty(); }
    [[nodiscard]] bool is_graceful() const { return is_graceful_; }
    [[nodiscard]] strategy_kind strategy() const { return strategy_; }

private:
    using seconds = std::chrono::seconds;
    using event_kind = membership::resolver_event_kind;

    struct process {
        std::uint32_t number = 0;
        std::uint64_t cluster = 0;
        bool is_working = false;
        bool is_asked_to_stop = false;
        std::map<std::string, std::uint32_t> admitted;
    };

    static constexpr seconds fault_time{150};

    [[nodiscard]] std::vector<std::string> first_names() const {
        std::vector<std::string> names(size_);
        for (trace::node_id id = 0; id < size_; ++id) names[id] = resolver_cluster::name_of(id);
        return names;
    }
    [[nodiscard]] trace::node_id id_of(const std::string& name) const {
        return world_.find(name).value_or(0);
    }
    void report(const std::string& what) { cluster_.violations += what + '\n'; }

    [[nodiscard]] sim::fault_script draw_faults() {
        const auto some = [this] { return static_cast<std::uint32_t>(uniform_below(random_, 3)); };
        const auto rough = [&] { return is_graceful_ ? 0 : some(); };
        const sim::nemesis_profile profile{
            .duration = fault_time,
            .between = seconds(1 + uniform_below(random_, is_graceful_ ? 3 : 8)),
            .lasting = seconds(1 + uniform_below(random_, 40)),
            .weights = {.partition = 2 * rough(),
                        .cut = rough(),
                        .hold = rough(),
                        .bad_link = some(),
                        .bad_links = 2,
                        .crash = rough(),
                        .pause = rough(),
                        .freeze = 0,
                        .disk_full = 0,
                        .disk_slow = 0,
                        .disk_failing = 0,
                        .stop = 2 * some(),
                        .leave = 2 * some(),
                        .upgrade = some(),
                        .downgrade = some(),
                        .disk_empty = rough(),
                        .disk_revert = rough(),
                        .replace = rough(),
                        .scale_up = some(),
                        .scale_down = some()},
            .loss = sim::percent(most_loss_),
            .delay = std::chrono::milliseconds(is_graceful_ ? 100 : 500),
            .minority_down = false};
        return sim::draw_script(profile, first_names(), random_);
    }

    void inject_faults(std::chrono::nanoseconds begin) {
        world_.links().set_profile(
            {.loss = most_loss_ / 200.0 * static_cast<double>(uniform_below(random_, 3))});
        sim::fault_script script = draw_faults();
        if (has_permanent_faults_)
            sim::add_permanent_faults(script, fault_time, first_names(), random_);
        for (sim::fault& f : script.faults) f.at += begin;
        sim::run_script(world_, std::move(script));
        supervise(fault_time + seconds(1));
        world_.links().set_profile({});
    }

    void recover() {
        for (int i = 0; i < 120 && !is_whole(); ++i) supervise(seconds(5));
        // A node that has lost its side stays active for a while.
        if (is_graceful_) supervise(seconds(45));
        if (cluster_.count_clusters() > 1) report("two clusters outlast the heal");
        if (!is_whole())
            report("no recovery: " + operators_.unfinished() + cluster_.describe_nodes());
    }

    void restart_minority() {
        node_ids minority = cluster_.active();
        most_founders_ = 1 + uniform_below(random_, minority.size() / 2);
        while (minority.size() > most_founders_)
            std::erase(minority, trace::node_id{minority[uniform_below(random_, minority.size())]});
        cluster_.allows_rivals = true;
        if (is_graceful_ || strategy_ == strategy_kind::everybody ||
            uniform_below(random_, 3) == 0) {
            // After a leave, the first cluster survives the partition with each strategy.
            for (const trace::node_id id : minority) stop(id, true, [](bool /*is_clean*/) {});
            world_.run_for(seconds(60));
            for (const trace::node_id id : minority) world_.crash(id);
        }
        world_.partition({minority});
        for (int i = 0; i < 300 && cluster_.count_clusters() < 2; ++i) supervise(seconds(1));
        supervise(seconds(1 + uniform_below(random_, 60)));
        world_.heal();
        if (!is_graceful_) inject_faults(world_.now().time_since_epoch());
        recover();
        if (is_graceful_ && cluster_.yielded() != minority) report("the wrong nodes have yielded");
    }

    void start(host& node) {
        const std::vector<std::string>& members = operators_.members();
        membership::resolver_options options{.founders = std::min(members.size(), most_founders_),
                                             .swim = {.contacts = members}};
        if (operators_.is_upgraded(node.name())) {
            options.stop_after = seconds(40);
            options.stability.quiet_for = seconds(10);
        }
        const trace::node_id id = id_of(node.name());
        processes_[id] = {};
        cluster_.run_node(id, node, options).subscribe([this, id](const auto& e) { take(id, e); });
    }

    void stop(trace::node_id id, bool is_leaving, callback<void(bool)> done) {
        processes_[id].is_asked_to_stop = true;
        host& node = *world_.program<sim::host>(id);
        auto check = [this, id, &node, then = std::move(done)](bool is_clean) mutable {
            if (is_graceful_ && !is_clean)
                report(node.name() + " fails to stop: " + node.left_behind());
            const auto state = cluster_.at(id).protocol().status().state;
            if (is_graceful_ && state == membership::resolver_state::cut_off)
                report(node.name() + " has lost its side");
            then(is_clean);
        };
        const seconds limit(is_graceful_ ? 60 : 5);
        // The page asks for `leave` before each restart. A plain stop counts as a crash.
        if (is_leaving || is_graceful_) return node.leave(limit, std::move(check));
        node.stop(limit, std::move(check));
    }

    void take(trace::node_id id, const membership::resolver_event& e) {
        process& self = processes_[id];
        const std::string& own_name = world_.at(id).name();
        const auto& roster = cluster_.at(id).protocol().roster();
        if (e.what == event_kind::activated) {
            self.is_working = true;
            self.number = self.admitted.at(own_name);
            self.cluster = roster.cluster;
        }
        if (e.has_yielded && !cluster_.allows_rivals) report(own_name + " yields without a rival");
        if (e.what == event_kind::must_stop) self.is_working = false;
        if (e.what == event_kind::must_stop && !self.is_asked_to_stop) {
            if (is_graceful_ && !e.has_yielded)
                report(own_name + " is stopped by others" + cluster_.describe_nodes());
            world_.at(id).after(std::chrono::milliseconds(100), [this, id] { world_.crash(id); });
        }
        for (const std::string& name : e.members) {
            if (e.what == event_kind::admitted) self.admitted[name] = roster.find(name)->process;
            const process& other = processes_[id_of(name)];
            const bool has_joined_rival = cluster_.allows_rivals && other.cluster != roster.cluster;
            const bool works = other.is_working && !has_joined_rival &&
                               world_.at(id_of(name)).state() == sim::node_state::up;
            if (e.what == event_kind::removed && works && other.number == self.admitted.at(name))
                report(name + " works after the takeover");
        }
    }

    [[nodiscard]] bool is_working(const std::string& name) const {
        return std::ranges::count(operators_.working_members(), name) > 0;
    }

    void end_wait(host& node, const peer_wait& wait) {
        if (wait.cause == wait_cause::contact && !is_working(wait.peer)) node.give_up_on(wait.peer);
        if (wait.cause != wait_cause::founder) return;
        // The next restart of all nodes then founds a cluster without those that are gone.
        most_founders_ = operators_.working_members().size();
        has_ended_faulty_nodes_ = true;
        for (const std::string& name : operators_.members())
            if (!is_working(name)) world_.crash(id_of(name));
    }

    // Restarts the nodes that have ended, and all nodes when none has been active for two minutes.
    void supervise(seconds duration) {
        for (; duration > seconds(0); --duration) {
            world_.run_for(seconds(1));
            const auto serves = [this](trace::node_id id) {
                return is_working(world_.at(id).name());
            };
            outage_ =
                std::ranges::any_of(cluster_.active(), serves) ? seconds(0) : outage_ + seconds(1);
            const bool restarts_all = outage_ == seconds(120);
            if (restarts_all) outage_ = seconds(0);
            for (const std::string& name : operators_.members()) {
                if (has_ended_faulty_nodes_ && !is_working(name)) continue;
                const bool is_due =
                    !cluster_.is_running(id_of(name)) && uniform_below(random_, 3) == 0;
                if (restarts_all || is_due) world_.restart(id_of(name));
            }
        }
    }

    [[nodiscard]] bool is_whole() {
        return operators_.unfinished().empty() && cluster_.is_settled() &&
               cluster_.count_clusters() == 1 &&
               cluster_.active().size() == operators_.members().size();
    }

    [[nodiscard]] bool are_working_members_ready() {
        const std::vector<std::string> working = operators_.working_members();
        const auto is_ready = [&](const std::string& name) {
            if (std::ranges::count(cluster_.active(), id_of(name)) == 0) return false;
            const auto& roster = cluster_.at(id_of(name)).protocol().roster();
            const auto is_listed = [&](const auto& other) { return roster.find(other) != nullptr; };
            return std::ranges::all_of(working, is_listed) &&
                   roster.members.size() == working.size();
        };
        return operators_.unfinished().empty() && std::ranges::all_of(working, is_ready);
    }

    rng random_;
    bool has_permanent_faults_ = false;
    bool has_ended_faulty_nodes_ = false;
    bool is_graceful_;
    strategy_kind strategy_;
    std::size_t size_ = 2 + uniform_below(random_, 4);
    bool spares_last_ = uniform_below(random_, 3) != 0;
    // In percent. With a lease, 20% can stop a node without any action, because each member must respond.
    std::uint32_t most_loss_ = is_graceful_ && strategy_ == strategy_kind::lease ? 10 : 20;
    std::size_t most_founders_ = SIZE_MAX;
    seconds outage_{0};
    std::map<trace::node_id, process> processes_;
    resolver_cluster cluster_;
    sim::world& world_ = cluster_.world;
    sim::cluster_operator operators_{world_, first_names()};
};

}  // namespace coterie::test
