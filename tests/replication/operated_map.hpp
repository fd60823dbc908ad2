// SPDX-License-Identifier: BSL-1.0
#pragma once

// A clustered map under the actions of an operator, who follows docs/replication-operations.md.
//
// Each operation writes a new key with default options, and reads an earlier one. No read may miss an acknowledged write.
// In each fourth seed the cluster has moved away from its first ring, whose nodes return with empty disks.
//
// With permanent faults the operator follows the waits, and in the end takes the dead nodes out of the ring. A write from
// before the first such fault may be lost only if a second node or disk is lost too, because it has two copies.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/test.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/map_cluster.hpp"
#include "replication/operator_runs.hpp"

namespace coterie::test {

class operated_map {
public:
    static sim::test_options options(std::uint64_t seed) { return operator_runs::options_of(seed); }

    /// Counts over all runs, which show that the checks have had something to check.
    static inline std::map<std::string, std::uint64_t> tally;

    explicit operated_map(sim::trial& run, bool has_permanent_faults = false,
                          channel via = channel::datagram)
        : run_(run),
          random_(run.world.seed(), "requests"),
          has_permanent_faults_(has_permanent_faults),
          via_(via) {}

    /// Returns the number of acknowledged writes.
    std::uint64_t play() {
        sim::procedures& steps = run_.operators.steps;
        steps.allows = [this](const sim::fault& f) { return allows(f); };
        steps.repair = [](sim::node& /*repaired*/, const sim::step_done& done) { done(); };
        steps.add_member = [this](sim::node& /*added*/, const sim::step_done& done) {
            change_ring(run_.operators.working_members(), done);
        };
        steps.remove_member = [this](sim::node& removed, const sim::step_done& done) {
            std::vector<std::string> others = run_.operators.working_members();
            // One change takes a dead node out, and its replacement in.
            if (std::erase(others, removed.name()) == 0) return done();
            change_ring(others, done);
        };
        steps.wait_until_ready = [this](sim::node& n, const sim::step_done& done) {
            host* const node = run_.world.program<sim::host>(n.id());
            if (node == nullptr || !nodes_.contains(n.name())) return;
            // The next action may destroy another disk. A restart with `is_restored` would then wait for that disk.
            const auto end_restore = [this, &n, done](const auto& result) {
                if (result) restored_.erase(n.name());
                done(result);
            };
            wait_until_healthy(*node, std::chrono::seconds(5), end_restore);
        };
        steps.stop = [this](sim::node& n, bool is_leaving, callback<void(bool)> done) {
            stop(run_.program<sim::host>(n.id()), is_leaving, std::move(done));
        };
        steps.end_wait = [this](host& node, const peer_wait& wait) { end_wait(node, wait); };
        if (run_.world.seed() % 4 == 2) founders_ = {"f1", "f2", "f3"};
        run_.add_hosts([this](host& node) { start(static_cast<sim::host&>(node)); });
        for (const std::string& name : founders_)
            founder_ids_.push_back(
                run_.add_host(name, [this](host& node) { start(static_cast<sim::host&>(node)); }));
        run_.run_for(std::chrono::seconds(5));
        if (!founders_.empty()) leave_first_ring();
        if (has_permanent_faults_)
            run_.world.after(std::chrono::seconds(45), [this] { watch_clocks(); });
        run_.play([this](trace::node_id id, int number) {
            operate(run_.world.at(id).name(), std::to_string(number));
            if (!founders_.empty()) run_.world.after({}, [this, number] { use_founders(number); });
        });

        if (has_permanent_faults_) remove_faulty_nodes();
        found_ = 0;
        for (const std::string& key : acknowledged_)
            read(nodes_.at(any_of(run_.operators.working_members())), key);
        run_.operators.for_each_host([this](host& node) {
            if (!operator_runs::is_working(run_, node.name())) return;
            wait_until_healthy(node, std::chrono::seconds(1), [this](const auto& result) {
                if (!result) run_.fail("not healthy in the calm: " + result.error().reason);
            });
        });
        run_.run_for(std::chrono::seconds(3));
        run_.expect(found_ == acknowledged_.size(), "a read fails in the calm");
        return acknowledged_.size();
    }

private:
    using cluster = replication::clustered_map<std::string, text>;

    const std::string& any_of(const std::vector<std::string>& some) {
        return some[static_cast<std::size_t>(uniform_below(random_, some.size()))];
    }

    bool allows(const sim::fault& f) {
        if (f.kind == sim::fault_kind::disk_revert) restored_.insert(f.node);
        const bool destroys =
            operator_runs::is_permanent(f.kind) || f.kind == sim::fault_kind::disk_empty ||
            f.kind == sim::fault_kind::disk_revert ||
            (f.kind == sim::fault_kind::replace && operator_runs::is_working(run_, f.node));
        if (destroys && first_fault_at_.has_value()) has_lost_two_ = true;
        if (operator_runs::is_permanent(f.kind) && !first_fault_at_.has_value())
            first_fault_at_ = run_.world.now();
        return f.kind != sim::fault_kind::scale_down || run_.operators.working_members().size() > 3;
    }

    void end_wait(host& node, const peer_wait& wait) {
        if (operator_runs::is_working(run_, wait.peer) || !nodes_.contains(node.name())) return;
        ++tally[std::string("waits for a ") + describe(wait.cause)];
        if (wait.cause == wait_cause::contact) node.give_up_on(wait.peer);
        if (wait.cause == wait_cause::replica) nodes_.at(node.name()).accept_loss(wait.peer);
        // To the ring manager a deaf node seems to be catching up, until the operator stops it.
        if (wait.cause == wait_cause::catching_up && wait.protocol == "map ring")
            run_.world.crash(run_.world.find(wait.peer).value_or(0));
    }

    void remove_faulty_nodes() {
        const std::vector<std::string> working = run_.operators.working_members();
        const auto is_changed = std::make_shared<bool>(false);
        const auto node_of = [this](const std::string& name) -> sim::node& {
            return run_.world.at(run_.world.find(name).value_or(0));
        };
        const sim::node& asked = node_of(working.front());
        std::uint64_t asked_start = 0;
        for (int i = 0; i < 120 && !*is_changed; ++i) {
            // A write that has failed before the calm may crash its node only now, and `play` restarts none any more.
            for (const std::string& name : working)
                if (node_of(name).state() == sim::node_state::down)
                    run_.world.restart(node_of(name).id());
            if (std::exchange(asked_start, asked.incarnation()) != asked.incarnation())
                nodes_.at(asked.name())
                    .ring()
                    .change(ring_of(working), std::chrono::minutes(2),
                            [is_changed](const auto& view) { *is_changed = view.has_value(); });
            run_.run_for(std::chrono::seconds(1));
        }
        run_.expect(*is_changed, "the dead nodes stay in the ring");
        run_.run_for(std::chrono::seconds(15));
    }

    void watch_clocks() {
        run_.operators.for_each_host([this](host& node) {
            if (!operator_runs::is_working(run_, node.name())) return;
            node.wait_until_ready(std::chrono::seconds(4), [this](const auto& result) {
                if (!result) mend_clocks(result.error().reason);
            });
        });
        run_.world.after(std::chrono::seconds(5), [this] { watch_clocks(); });
    }

    void start(sim::host& node) {
        nodes_.erase(node.name());
        supervise(node);
        replication::clustered_map_options chosen;
        chosen.members.contacts = run_.operators.members();
        chosen.map.requests.via = via_;
        chosen.map.copies.via = via_;
        chosen.map.copies.is_restored = restored_.contains(node.name());
        if (run_.operators.is_upgraded(node.name())) {
            chosen.map.copies.page = 16;
            chosen.map.copies.sync_interval = std::chrono::seconds(10);
        }
        auto store = replication::logged_store<std::string, text, sim::disk>::open(
            node.machine().disk(), "store");
        if (!store) return run_.world.crash(node.machine().id());
        const auto added =
            cluster::add(node, "map", ring_of(founders_.empty() ? run_.names : founders_), chosen);
        if (!added) return run_.world.crash(node.machine().id());
        const auto wait_for_sync = [&node](callback<void()> then) {
            node.after(node.machine().disk().draw_sync_time(), std::move(then));
        };
        added->map().on_event(
            replication::store_driver(added->map(), *std::move(store), {}, wait_for_sync));
        nodes_.emplace(node.name(), *added);
        if (!chosen.map.copies.is_restored) return;
        node.wait_until_ready(std::chrono::hours(1), [&](const auto& result) {
            if (result) restored_.erase(node.name());
        });
    }

    /// A log that has failed must be opened again.
    void supervise(sim::host& node) {
        node.after(std::chrono::seconds(1), [&] {
            if (nodes_.at(node.name()).map().protocol().status().copies.store_failures == 0)
                return supervise(node);
            run_.world.crash(node.machine().id());
        });
    }

    /// Steps of the clocks outlast the calm. The operator sets them only if a node says so. Returns: whether it has.
    bool mend_clocks(const std::string& complaint) {
        if (!complaint.ends_with("no peer's wall clock agrees with this node's")) return false;
        sim::world& world = run_.world;
        // Keys cannot be read while their timestamps lie ahead, so no clock goes back.
        wall_time latest = world.wall_now();
        for (trace::node_id id = 0; id < world.node_count(); ++id)
            latest = std::max(latest, world.at(id).wall_now());
        for (trace::node_id id = 0; id < world.node_count(); ++id) world.set_clock(id, latest);
        return true;
    }

    void wait_until_healthy(host& node, std::chrono::seconds timeout, const auto& done) {
        const auto& map = nodes_.at(node.name()).map();
        map.wait_until_healthy(timeout, [this, &map, timeout, done](const auto& result) {
            if (result || !mend_clocks(result.error().reason)) return done(result);
            map.wait_until_healthy(timeout, done);
        });
    }

    /// A change is over when each node has the new ring and is healthy. One that was down must recover its ranges first.
    void change_ring(const std::vector<std::string>& names, const sim::step_done& done) {
        const std::chrono::seconds timeout(5);
        const auto awaited = std::make_shared<std::size_t>(names.size());
        const auto on_ready = [awaited, done](const auto& result) {
            done(result && --*awaited == 0);
        };
        run_.operators.for_each_host([&](host& node) {
            if (!nodes_.contains(node.name()) || std::ranges::count(names, node.name()) == 0)
                return;
            const auto on_changed = [this, &node, timeout, on_ready](const auto& view) {
                if (view) wait_until_healthy(node, timeout, on_ready);
            };
            nodes_.at(node.name()).ring().change(ring_of(names), timeout, on_changed);
        });
    }

    /// A node in the ring cannot leave. A stop that overlaps a leave gets the same result.
    void stop(host& node, bool is_leaving, callback<void(bool)> done) {
        const std::chrono::seconds limit(5);
        if (is_leaving) {
            leaving_boots_.insert(node.boot());
            return node.leave(limit, [&, done = std::move(done)](bool is_clean) mutable {
                mend_clocks(node.left_behind());
                done(is_clean);
            });
        }
        node.stop(limit, [&, done = std::move(done)](bool is_clean) mutable {
            if (operator_runs::is_healthy(run_.world.seed()) && !has_permanent_faults_ &&
                !leaving_boots_.contains(node.boot()))
                run_.expect(is_clean, "a healthy stop fails: " + node.left_behind());
            done(is_clean);
        });
    }

    void leave_first_ring() {
        operate(founders_.front(), "first");
        run_.run_for(std::chrono::seconds(1));
        const cluster& through = nodes_.at(run_.names.front());
        through.ring().change(
            ring_of(run_.names), std::chrono::seconds(9),
            [this](const auto& view) { run_.expect(view.has_value(), "the first ring stays"); });
        run_.run_for(std::chrono::seconds(10));
    }

    /// Lets the founders return behind a partition, crashes one, or makes requests through one.
    void use_founders(int number) {
        sim::world& world = run_.world;
        if (bernoulli(random_, 0.02)) return_founders();
        const trace::node_id id =
            founder_ids_[static_cast<std::size_t>(number) % founder_ids_.size()];
        if (bernoulli(random_, 0.05)) world.restart(id);
        world.on<sim::host>(
            id, [&](host& node) { operate(node.name(), "f" + std::to_string(number)); });
    }

    void return_founders() {
        sim::world& world = run_.world;
        for (const trace::node_id id : founder_ids_) {
            world.crash(id);
            world.at(id).disk().wipe();
            world.restart(id);
        }
        if (operator_runs::is_healthy(world.seed())) return;
        world.partition({founder_ids_});
        world.after(std::chrono::seconds(uniform_between(random_, 1, 8)),
                    [&world] { world.heal(); });
    }

    void operate(const std::string& name, const std::string& key) {
        if (!nodes_.contains(name)) return;
        const cluster& through = nodes_.at(name);
        if (!acknowledged_.empty()) {
            read(through, acknowledged_.back());
            read(through, any_of(acknowledged_));
        }
        through.map().write(key, key, std::chrono::seconds(1), [this, key](const auto& result) {
            if (!result) return;
            acknowledged_.push_back(key);
            // A write takes at most a second.
            const steady_time began = run_.world.now() - std::chrono::seconds(1);
            if (!first_fault_at_.has_value() || began < *first_fault_at_) early_keys_.insert(key);
        });
    }

    void read(const cluster& through, const std::string& key) {
        through.map().read(key, std::chrono::seconds(1), [this, key](const auto& result) {
            if (!result) return;
            ++found_;
            if (!result->has_value() && has_lost_two_ && early_keys_.contains(key)) {
                ++tally["reads of a write that has lost both copies"];
                return;
            }
            run_.expect(result->has_value() && *result->get_if() == key,
                        "a read misses an acknowledged write: " + key);
        });
    }

    sim::trial& run_;
    std::set<std::uint64_t> leaving_boots_;
    rng random_;
    bool has_permanent_faults_;
    channel via_;
    std::optional<steady_time> first_fault_at_;
    bool has_lost_two_ = false;
    std::set<std::string> early_keys_;   // Their writes began before `first_fault_at_`.
    std::vector<std::string> founders_;  // empty if the operator's nodes are the first ring
    std::vector<trace::node_id> founder_ids_;
    std::map<std::string, cluster> nodes_;
    std::set<std::string> restored_;
    std::vector<std::string> acknowledged_;
    std::size_t found_ = 0;
};

}  // namespace coterie::test
