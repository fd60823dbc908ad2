// SPDX-License-Identifier: BSL-1.0
#pragma once

// Replicators under the actions of an operator: with and without storage, with listed peers and with SWIM.
//
// The model knows which nodes hold each update. An acknowledged update must survive, unless a fault has destroyed its
// last replica or a stop has reported a failure. In the end, each value must be the effect of the surviving updates.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/test.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/operator_runs.hpp"
#include "replication/quota_model.hpp"

namespace coterie::test {

struct operated_value {
    crdt::g_set<int> updates;
    crdt::or_set<int> items;
    crdt::pn_counter<> total;
    crdt::or_map<int, crdt::pn_counter<>> counts;
    crdt::bounded_counter<> stock;
    COTERIE_CRDT_FIELDS(updates, items, total, counts, stock)
};

class operated_replicators {
public:
    /// Counts over all runs, which show that the checks have had something to check.
    static inline std::map<std::string, std::uint64_t> tally;

    static sim::test_options options(std::uint64_t seed) {
        sim::test_options chosen = operator_runs::options_of(seed);
        // In memory, a crash is the action `disk_empty`, of which the model hears.
        sim::fault_weights& weights = chosen.faults.weights;
        if (!is_durable(seed)) weights.disk_empty += std::exchange(weights.crash, 0U);
        if (is_durable(seed) && seed % 4 == 0) weights.restore = 2;
        return chosen;
    }

    explicit operated_replicators(sim::trial& run, bool has_permanent_faults = false)
        : run_(run),
          seed_(run.world.seed()),
          random_(seed_, "updates"),
          has_permanent_faults_(has_permanent_faults) {}

    /// Returns the number of acknowledged updates.
    std::uint64_t play() {
        auto& steps = run_.operators.steps;
        steps.max_running = 2;
        steps.allows = [this](const sim::fault& f) { return allows(f); };
        steps.stop = [this](sim::node& n, bool is_leaving, callback<void(bool)> done) {
            stop(n.id(), is_leaving, std::move(done));
        };
        // A restore gives each node a copy of the same directory.
        steps.backup = [this](sim::node& n, const sim::step_done& done) {
            backup_.emplace(n.disk()).crash();
            done();
        };
        steps.restore = [this](sim::node& n, const sim::step_done& done) {
            const auto profile = n.disk().profile();
            n.disk() = backup_.value_or(n.disk());
            n.disk().set_profile(profile);
            done();
        };
        steps.end_wait = [this](host& node, const peer_wait& wait) { end_wait(node, wait); };
        run_.add_hosts([this](host& node) { start(static_cast<sim::host&>(node)); });
        run_.run_for(std::chrono::seconds(3));
        run_.play([this](trace::node_id id, int /*number*/) { update(id); });
        end_faulty_nodes();
        restart_stuck_nodes();
        // SWIM tries only now and then to reach the members that it has given up.
        run_.run_for(std::chrono::seconds(70));
        run_.operators.for_each_host([this](host& node) {
            if (!ended_.contains(node.name())) check(node);
        });
        check_quota();
        spend_all_quota();
        tally["restores"] += run_.operators.completed(sim::fault_kind::restore);
        return acknowledged_.size();
    }

private:
    using replicator = replication::replicator<operated_value>;
    struct node_model {
        std::set<int> held;
        std::set<int> made;  // since its start
        bool is_ready = false;
        bool is_stopping = false;
        bool is_retiring = false;
        bool is_faulty = false;  // for good

        [[nodiscard]] bool stays() const {
            return is_ready && !is_stopping && !is_retiring && !is_faulty;
        }
    };
    static constexpr int keys = 3;

    static bool is_durable(std::uint64_t seed) { return seed % 3 != 0; }
    [[nodiscard]] bool has_swim() const { return seed_ % 7 >= 2; }
    [[nodiscard]] std::ptrdiff_t count_others(const std::string& name, auto is_counted) {
        return std::ranges::count_if(run_.operators.members(), [&](const std::string& other) {
            return other != name && !ended_.contains(other) && is_counted(nodes_[other]);
        });
    }

    void start(sim::host& node) {
        if (ended_.contains(node.name())) return;
        // A script may also restart a node that is up.
        if (!is_durable(seed_)) destroy(node.name());
        replication::replicator_options chosen{.is_durable = is_durable(seed_)};
        if (!has_swim()) chosen.peers = run_.operators.members();
        if (run_.operators.is_upgraded(node.name())) {
            chosen.snapshot_after_bytes = 500;
            chosen.exchange.max_part_bytes = 500;
        }
        const auto added = node.add("value", replicator(chosen));
        // The disk may be failing.
        if (!added) return node.after({}, [&] { run_.world.crash(node.machine().id()); });
        hosted<replicator>& replica = **added;
        if (has_swim())
            replication::follow_members(node, replica, {.contacts = run_.operators.members()})
                .value();

        node_model& model = nodes_[node.name()];
        model = {
            .held = {}, .made = {}, .is_retiring = model.is_retiring, .is_faulty = model.is_faulty};
        const auto hold = [&model](const operated_value& /*all*/, const operated_value& delta) {
            for (const int number : delta.updates) model.held.insert(number);
        };
        hold({}, replica.state());
        replica.on_change(hold);
        quota_.note_start(node.name(), replica.state().stock);
        replica.on_change([this, &node](const operated_value&, const operated_value& delta) {
            quota_.note_stored(node.name(), delta.stock);
        });
        follow_deployment(node, replica);
        check_readiness(node, model);
    }

    /// As the manual asks, the operator ends a node before it gives the node up.
    void end_faulty_nodes() {
        for (const std::string& name : run_.operators.members()) {
            if (operator_runs::is_working(run_, name) || ended_.contains(name)) continue;
            destroy(name);
            ended_.insert(name);
            run_.world.crash(run_.world.find(name).value_or(0));
        }
    }

    void end_wait(host& node, const peer_wait& wait) {
        if (operator_runs::is_working(run_, wait.peer)) return;
        end_faulty_nodes();
        ++tally[std::string("waits for a ") + describe(wait.cause)];
        if (wait.cause != wait_cause::quota_witness) return node.give_up_on(wait.peer);
        reclaim(*node.find<replicator>("value"), wait.peer);
    }

    /// A log that has failed before the calm stops its node at the next write.
    void restart_stuck_nodes() {
        run_.operators.for_each_host([this](sim::host& node) { update(node.machine().id()); });
        run_.run_for(std::chrono::seconds(1));
        for (const std::string& name : run_.operators.members()) {
            const trace::node_id id = run_.world.find(name).value_or(0);
            if (run_.world.program<sim::host>(id) == nullptr) run_.world.restart(id);
        }
    }

    /// The operator tells each node of the new names. It tells of those that are gone for good, or else follows the waits.
    void follow_deployment(host& node, hosted<replicator>& replica) {
        for (const auto& [name, model] : nodes_) {
            if (!is_member(name)) {
                if (!has_permanent_faults_) replica.remove_peer(name);
            } else if (!has_swim() && std::ranges::count(run_.names, name) == 0) {
                replica.add_peer(name);
            }
        }
        node.after(std::chrono::seconds(1), [&] { follow_deployment(node, replica); });
    }

    /// A ready node has at least what all ready nodes had at its start.
    void check_readiness(host& node, node_model& model) {
        std::set<int> common;
        const auto ready = count_others(node.name(), [](const auto& n) { return n.is_ready; });
        // If the only ready node is cut off for good, this one syncs with a starting peer that has the earlier data.
        const auto is_source = [](const auto& n) { return n.is_ready && !n.is_faulty; };
        const bool has_source = count_others(node.name(), is_source) > 0;
        for (const int number : acknowledged_) {
            const auto holds = [number](const auto& n) {
                return n.is_ready && n.held.contains(number);
            };
            if (has_source && count_others(node.name(), holds) == ready) common.insert(number);
        }
        node.wait_until_ready(std::chrono::hours(1), [&, common](const auto& result) {
            if (!result) return;
            model.is_ready = true;
            for (const int number : common)
                run_.expect(model.held.contains(number) || destroyed_.contains(number),
                            "ready without the data: " + node.name());
        });
    }

    /// The operator keeps one ready node, and waits for each started node before it takes the next one away.
    bool allows(const sim::fault& f) {
        using kind = sim::fault_kind;
        if (f.kind == kind::scale_up || f.kind == kind::disk_copy || f.kind == kind::backup)
            return true;
        if (f.kind == kind::restore) {
            for (const std::string& name : run_.operators.members()) destroy(name);
            return true;
        }
        if (count_others(f.node, [](const auto& n) { return n.stays(); }) == 0) return false;
        node_model& model = nodes_[f.node];
        if (operator_runs::is_permanent(f.kind)) return model.is_faulty = true;
        if (f.kind == kind::disk_empty || f.kind == kind::disk_revert || f.kind == kind::replace) {
            destroy(f.node);
            return true;
        }
        const auto is_starting = [](const auto& n) { return !n.is_ready && !n.is_faulty; };
        if (count_others(f.node, is_starting) > 0) return false;
        if (!model.stays()) return false;
        model.is_stopping = true;
        model.is_retiring = f.kind == kind::scale_down;
        return true;
    }

    void destroy(const std::string& name) {
        for (const int number : std::exchange(nodes_[name].held, {})) {
            const auto keeps = [number](const auto& n) {
                return !n.is_stopping && n.held.contains(number);
            };
            if (count_others(name, keeps) == 0) destroyed_.insert(number);
        }
        nodes_[name].is_ready = false;
        quota_.destroy(name);
        ++lost_disks_;
    }

    void stop(trace::node_id id, bool is_leaving, callback<void(bool)> done) {
        host& node = run_.program<sim::host>(id);
        if (!node.runs<replicator>("value")) return done(false);
        nodes_[node.name()].is_stopping = true;
        if (bernoulli(random_, 0.7)) update(id);
        auto ended = [&, is_leaving, done = std::move(done)](bool is_clean) mutable {
            check_stop(node, is_leaving, is_clean);
            done(is_clean);
        };
        const std::chrono::seconds limit(5);
        // Other crashes would rarely hit the few milliseconds of a handoff.
        if (is_durable(seed_) && !operator_runs::is_healthy(seed_) && bernoulli(random_, 0.3)) {
            const trace::node_id victim = run_.world.find(any_member()).value_or(id);
            const std::chrono::microseconds delay(uniform_between(random_, 0, 20'000));
            run_.world.after(delay, [this, victim] { run_.world.restart(victim); });
        }
        if (is_leaving) return node.leave(limit, std::move(ended));
        // Programs of 0.3.0 tell SWIM themselves.
        if (has_swim() && bernoulli(random_, 0.5)) {
            node.find<membership::swim>("members")->call(
                [](auto& swim, steady_time now, auto& out) { swim.leave(now, out); });
        }
        node.stop(limit, std::move(ended));
    }

    void check_stop(const host& node, bool is_leaving, bool is_clean) {
        node_model& model = nodes_[node.name()];
        if (!is_clean) {
            run_.expect(!operator_runs::is_healthy(seed_) || has_permanent_faults_,
                        "a healthy stop fails: " + node.left_behind());
            if (!is_durable(seed_)) destroy(node.name());
            return;
        }
        for (const int number : is_leaving || !is_durable(seed_) ? model.held : model.made) {
            const auto holds = [number](const auto& n) { return n.held.contains(number); };
            run_.expect(!must_survive(number) || count_others(node.name(), holds) > 0,
                        "a stop succeeds with the only replica: " + node.name());
        }
        if (!is_durable(seed_) || model.is_retiring) {
            model.held.clear();
            quota_.destroy(node.name());
        }
        if (!is_durable(seed_)) model.is_ready = false;
    }

    [[nodiscard]] bool must_survive(int number) const {
        return acknowledged_.contains(number) && !destroyed_.contains(number);
    }

    void update(trace::node_id id) {
        const host& node = run_.program<sim::host>(id);
        if (!node.runs<replicator>("value")) return;
        const int number = ++last_number_;
        const int earlier = uniform_between(random_, 0, number - 1);
        const bool reads_first = number % 10 == 0;
        const auto check_read = reads_first ? check_of_read() : nullptr;
        const auto change = [=, this](operated_value& value, causality::replica_id me) {
            if (reads_first) check_read(value);
            const auto count = [&](auto& counter) { return counter.increment(me, number); };
            if (value.items.contains(earlier)) removed_by_[number] = earlier;
            value.items.remove(me, earlier);
            value.updates.add(number);
            const int key = number % keys;
            const auto delta = earlier % 2 == 0 ? value.counts.increment(me, key, number)
                                                : value.counts.update(me, key, count);
            run_.expect(value.items.add(me, number) && count(value.total) && delta,
                        "an update fails");
            change_stock(value.stock, me, number);
        };
        nodes_[node.name()].made.insert(number);
        const replication::update_options how{.replicas = bernoulli(random_, 0.2) ? 2U : 1U,
                                              .read_replicas = reads_first ? 3U : 0U};
        hosted<replicator>& replica = *node.find<replicator>("value");
        replica.update(change, how, std::chrono::seconds(2), [=, this](const auto& result) {
            if (result) acknowledged_.insert(number);
            if (result && reads_first) ++tally["updates after a read"];
        });
        if (bernoulli(random_, 0.2)) transfer(replica);
        if (bernoulli(random_, 0.1))
            replica.read(check_of_read(), 3, std::chrono::seconds(2), counting("reads"));
        if (bernoulli(random_, 0.03)) reclaim(replica, node.name());
        for (const auto& [name, model] : nodes_)
            if (!is_member(name) && bernoulli(random_, 0.05)) reclaim(replica, name);
    }

    [[nodiscard]] bool is_member(const std::string& name) const {
        return std::ranges::count(run_.operators.members(), name) > 0;
    }
    std::string any_member() {
        const std::vector<std::string> members = run_.operators.working_members();
        return members[uniform_below(random_, members.size())];
    }
    static callback<void(call_result<void, crdt::crdt_errc>)> counting(const char* what) {
        return [what](const auto& result) { tally[what] += result ? 1U : 0U; };
    }

    void change_stock(crdt::bounded_counter<>& stock, causality::replica_id me, int number) {
        if (bernoulli(random_, 0.1) && stock.increment(me, 1000)) quota_.supplied[number] = 1000;
        const std::uint64_t amount = stock.quota(me) / uniform_between(random_, 1U, 8U);
        if (stock.decrement(me, amount)) quota_.spent[number] = amount;
    }
    void transfer(hosted<replicator>& replica) {
        const auto give_half = [](operated_value& value, auto me, auto peer) {
            return value.stock.transfer(me, peer, value.stock.quota(me) / 2);
        };
        replica.transfer_quota(any_member(), give_half, std::chrono::seconds(2),
                               counting("transfers"));
    }
    static void reclaim(hosted<replicator>& replica, const std::string& name) {
        replica.reclaim_quota(name, std::chrono::seconds(2), counting("reclaims"));
    }

    /// Unless a disk is lost meanwhile, three nodes had no more at the beginning than the read returns.
    std::function<void(const operated_value&)> check_of_read() {
        return [this, before = nodes_, members = run_.operators.members(),
                lost = lost_disks_](const operated_value& value) {
            const auto is_included = [&](const std::string& name) {
                return !before.contains(name) ||
                       std::ranges::includes(value.updates, before.at(name).held);
            };
            if (lost == lost_disks_ && nodes_.size() == before.size())
                run_.expect(std::ranges::count_if(members, is_included) >= 3, "a read is stale");
        };
    }

    /// After the operator has reclaimed the rest, the running nodes hold what the surviving updates leave.
    void check_quota() {
        const trace::node_id id = run_.world.find(any_member()).value_or(0);
        if (!run_.expect(run_.world.program<sim::host>(id) != nullptr, "a member is down")) return;
        hosted<replicator>& replica = *run_.program<sim::host>(id).find<replicator>("value");
        const operated_value& value = replica.state();
        const auto stranded = [&] {
            const auto holders = replica.protocol().quota_holders(value.stock);
            return !std::ranges::all_of(holders, &replication::quota_holder::is_usable);
        };
        if (lost_disks_ == 0) {
            ++tally["runs without a lost disk"];
            run_.expect(!stranded(), "quota is stranded although no disk was lost");
        }
        for (const auto& holder : replica.protocol().quota_holders(value.stock))
            if (!holder.is_usable)
                replica.reclaim_quota(holder.node, std::chrono::seconds(30), counting("reclaims"));
        run_.run_for(std::chrono::seconds(35));
        run_.expect(!stranded(), "quota cannot be reclaimed");
        run_.expect(!quota_.is_overspent([this](int n) { return must_survive(n); }),
                    "more is spent than the total");

        const std::int64_t left = quota_.left_by([&](int n) { return value.updates.contains(n); });
        run_.expect(std::cmp_equal(value.stock.value(), std::max<std::int64_t>(left, 0)),
                    "the bounded counter is wrong");
        std::uint64_t held = 0;
        for (const auto& [holder, quota] : value.stock.quotas()) held += quota;
        const bool is_exact = std::cmp_equal(held, left);
        ++tally[is_exact ? "runs with exact quotas" : "runs in which a lost change has returned"];
        // A claim cannot know of a change that every disk had lost. Otherwise not even an unspent unit may exist twice.
        run_.expect(is_exact || quota_.has_lost_change(value.stock), "quota exists twice");
    }

    void spend_all_quota() {
        const auto spend = [](operated_value& value, causality::replica_id me) {
            return value.stock.decrement(me, std::min(value.stock.quota(me), value.stock.value()));
        };
        std::uint64_t left = 0;
        for (const std::string& name : run_.operators.working_members()) {
            auto& replica = run_.protocol<replicator>(run_.world.find(name).value_or(0), "value");
            replica.update(spend, std::chrono::seconds(1), counting("last sales"));
            run_.run_for(std::chrono::seconds(2));
            left = replica.state().stock.value();
        }
        run_.expect(left == 0, "quota cannot be spent");
    }

    void check(const host& node) {
        for (const peer_wait& wait : node.waits())
            run_.fail("a wait outlasts its call: " + node.name() + ", " + to_string(wait));
        const operated_value& value = node.find<replicator>("value")->state();
        run_.expect(nodes_[node.name()].is_ready, "never ready: " + node.name());
        for (const int number : acknowledged_)
            run_.expect(value.updates.contains(number) || !must_survive(number),
                        "an acknowledged update is lost: " + std::to_string(number));
        std::set<int> items(value.updates.begin(), value.updates.end());
        run_.expect(count_others(node.name(), [&](const auto& n) { return n.held != items; }) == 0,
                    "the replicas differ");

        std::int64_t total = 0;
        std::map<int, std::int64_t> counts;
        for (const int number : value.updates) {
            items.erase(removed_by_[number]);
            total += number;
            counts[number % keys] += number;
        }
        run_.expect(std::set<int>(value.items.begin(), value.items.end()) == items,
                    "the set is wrong");
        run_.expect(value.total.value() == total, "the counter is wrong");
        for (const auto& [key, count] : counts) {
            const auto found = value.counts.find_or_default(key);
            run_.expect(found.value() == count, "a counter of the map is wrong");
        }
    }

    sim::trial& run_;
    std::uint64_t seed_;
    rng random_;
    bool has_permanent_faults_;
    std::set<std::string> ended_;  // the nodes with such a fault, once the operator has ended them
    std::map<std::string, node_model> nodes_;
    std::set<int> acknowledged_;
    std::set<int> destroyed_;
    std::map<int, int> removed_by_;
    quota_model quota_;
    std::optional<sim::disk> backup_;
    int lost_disks_ = 0;
    int last_number_ = 0;
};

}  // namespace coterie::test
