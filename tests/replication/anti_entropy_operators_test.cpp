// SPDX-License-Identifier: BSL-1.0
//
// `anti_entropy` on hosts, under an operator's actions and faults that never heal.
//
// Each node saves its state at each change, and starts from that. In the end the working members must be ready, and have
// exactly what any of them had saved. A node that has left with success must not take an update with it.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/test.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/operator_runs.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test {
namespace {

struct counted_updates {
    crdt::g_set<int> numbers;
    crdt::g_counter<> count;
    COTERIE_CRDT_FIELDS(numbers, count)
};

class operated_exchange {
public:
    static sim::test_options options(std::uint64_t seed) {
        sim::test_options chosen = operator_runs::options_of(seed);
        chosen.permanent_faults = true;
        return chosen;
    }

    explicit operated_exchange(sim::trial& run) : run_(run) {}

    /// Returns the number of updates that have survived.
    std::uint64_t play() {
        run_.operators.steps.allows = [this](const sim::fault& f) { return allows(f); };
        run_.operators.steps.stop = [this](sim::node& n, bool is_leaving,
                                           callback<void(bool)> done) {
            stop(run_.program<sim::host>(n.id()), is_leaving, std::move(done));
        };
        run_.add_hosts([this](host& node) { start(node); });
        run_.play([this](trace::node_id id, int number) { update(id, number); });

        counted_updates all;
        for (const std::string& name : run_.operators.working_members()) all.merge(saved_[name]);
        run_.run_for(std::chrono::seconds(5));
        for (const std::string& name : run_.operators.working_members()) {
            const counted_updates& value =
                run_.protocol<exchange>(run_.world.find(name).value_or(0), "value")
                    .protocol()
                    .state();
            run_.expect(value == all, "the replicas differ");
            run_.expect(value.count.value() == value.numbers.size(), "an update is counted twice");
        }
        return all.numbers.size();
    }

private:
    using exchange = crdt::anti_entropy<counted_updates, std::string>;

    bool allows(const sim::fault& f) {
        using enum sim::fault_kind;
        if (f.kind == disk_copy) copies_[f.node] = saved_[f.node];
        if (f.kind == disk_revert) saved_[f.node] = copies_[f.node];
        if (f.kind == disk_empty) saved_.erase(f.node);
        if (f.kind == disk_revert || f.kind == disk_empty) ++lost_disks_;
        return f.kind != scale_down || run_.operators.working_members().size() > 2;
    }

    void start(host& node) {
        auto peers = run_.operators.members();
        std::erase(peers, node.name());
        auto& replica =
            *node.add("value", exchange(node.boot(), peers, saved_[node.name()])).value();
        replica.on_event([&](const exchange::event& e) { saved_[node.name()].merge(e.delta); });
        add_new_peers(node, replica);
    }

    /// The operator tells of new nodes, but leaves those that are gone to the waits.
    void add_new_peers(host& node, hosted<exchange>& replica) {
        for (const std::string& name : run_.operators.members())
            if (name != node.name())
                replica.call([&](exchange& e, steady_time, auto&) { e.add_peer(name); });
        node.after(std::chrono::seconds(1), [&] { add_new_peers(node, replica); });
    }

    void update(trace::node_id id, int number) {
        const host& node = run_.program<sim::host>(id);
        if (stopping_.contains(node.boot())) return;
        node.find<exchange>("value")->call([&](exchange& e, steady_time now, auto&) {
            const auto add = [&](counted_updates& value) {
                value.numbers.add(number);
                return value.count.increment(e.own_id(id));
            };
            run_.expect(e.update(now, add).has_value(), "an update fails");
            saved_[node.name()].merge(e.state());
        });
    }

    void stop(host& node, bool is_leaving, callback<void(bool)> done) {
        const std::chrono::seconds limit(5);
        stopping_.insert(node.boot());
        if (!is_leaving) return node.stop(limit, std::move(done));
        const counted_updates own = saved_[node.name()];
        node.leave(limit, [this, &node, own, lost = lost_disks_,
                           then = std::move(done)](bool is_clean) mutable {
            const auto has_all = [&](const auto& other) {
                return other.first != node.name() && own <= other.second;
            };
            if (is_clean && lost_disks_ == lost)
                run_.expect(std::ranges::any_of(saved_, has_all), "a leave loses an update");
            then(is_clean);
        });
    }

    sim::trial& run_;
    std::map<std::string, counted_updates> saved_;
    std::map<std::string, counted_updates> copies_;
    std::set<std::uint64_t> stopping_;  // by their boot numbers
    int lost_disks_ = 0;
};

TEST_CASE("anti_entropy converges and is ready despite faults that never heal") {
    operator_runs::check_seeds<operated_exchange>(1, 20);
}

TEST_CASE("anti_entropy converges and is ready despite faults that never heal, in many seeds",
          "[.sweep]") {
    operator_runs::check_seeds<operated_exchange>(first_seed(), first_seed() + seeds_or(500) - 1);
}

}  // namespace
}  // namespace coterie::test
