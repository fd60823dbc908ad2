// SPDX-License-Identifier: BSL-1.0
#pragma once

// Hosted nodes of `split_brain_resolver` in a simulated world, with a lock service for `lease_majority`. At each event
// it checks the guarantee: nobody takes over from a process that is active, and an epoch has one roster.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

namespace coterie::test {

using node_ids = std::vector<trace::node_id>;

class resolver_cluster {
public:
    using resolver = membership::split_brain_resolver;
    using event_kind = membership::resolver_event_kind;

    template <class Strategy>
    resolver_cluster(std::uint64_t seed, Strategy strategy, membership::resolver_options given)
        : options(std::move(given)),
          world(seed),
          make_([strategy](membership::swim_identity self, const membership::resolver_options& o) {
              return resolver(std::move(self), strategy, o);
          }) {}

    /// Returns "n007". The names are ordered as the numbers are.
    [[nodiscard]] static std::string name_of(trace::node_id id) {
        return "n" + std::to_string(1000 + id).substr(1);
    }

    /// Adds a node with the present `options`. Its contacts are the two latest nodes that still run.
    trace::node_id add() {
        const trace::node_id id = world.node_count();
        membership::resolver_options own = options;
        for (trace::node_id i = id; i > 0 && own.swim.contacts.size() < 2; --i) {
            if (is_running(i - 1)) own.swim.contacts.push_back(name_of(i - 1));
        }
        return net.add(name_of(id), [this, id, own](host& h) { run_node(id, h, own); });
    }
    /// Adds a resolver to a host that starts, and checks its events.
    hosted<resolver>& run_node(trace::node_id id, host& h,
                               const membership::resolver_options& own) {
        seen_[id] = {};
        auto& members =
            *h.add("members", make_({.name = h.name(), .address = h.address()}, own)).value();
        members.on_event([this, id](const membership::resolver_event& e) { take(id, e); });
        return members;
    }
    /// Adds the founders. Returns: whether all have become active.
    [[nodiscard]] bool found() {
        for (std::size_t i = 0; i < options.founders; ++i) add();
        return wait_for_active(options.founders);
    }
    [[nodiscard]] bool wait_for_active(std::size_t count) {
        for (int i = 0; i < 900 && active().size() != count; ++i)
            world.run_for(std::chrono::seconds(1));
        return active().size() == count;
    }

    [[nodiscard]] hosted<resolver>& at(trace::node_id id) {
        return *world.program<sim::host>(id)->find<resolver>("members");
    }
    [[nodiscard]] bool is_running(trace::node_id id) {
        return world.program<sim::host>(id) != nullptr;
    }
    [[nodiscard]] bool is_active(trace::node_id id) {
        return is_running(id) && at(id).protocol().is_active(world.at(id).now());
    }
    [[nodiscard]] node_ids active() {
        node_ids ids;
        for (trace::node_id id = 0; id < world.node_count(); ++id) {
            if (is_active(id)) ids.push_back(id);
        }
        return ids;
    }
    [[nodiscard]] std::size_t count_clusters() {
        std::set<std::uint64_t> clusters;
        for (const trace::node_id id : active())
            clusters.insert(at(id).protocol().roster().cluster);
        return clusters.size();
    }
    /// Returns whether each active node has exactly the active nodes in its roster.
    [[nodiscard]] bool is_settled() {
        const node_ids ids = active();
        return std::ranges::all_of(ids, [&](trace::node_id id) {
            const membership::roster& roster = at(id).protocol().roster();
            const auto is_in = [&](trace::node_id i) {
                return roster.find(world.at(i).name()) != nullptr;
            };
            return roster.members.size() == ids.size() && std::ranges::all_of(ids, is_in);
        });
    }

    /// Returns the status of each running node, and the members that it does not believe to be alive.
    [[nodiscard]] std::string describe_nodes() {
        std::string text;
        for (trace::node_id id = 0; id < world.node_count(); ++id) {
            if (!is_running(id)) continue;
            text += '\n' + world.at(id).name();
            at(id).protocol().status().append_to(text);
            for (const membership::member& m : at(id).protocol().members()) {
                if (m.state() != membership::member_state::alive)
                    text += ' ' + std::string(m.name()) + '=' + describe(m.state());
            }
        }
        return text;
    }

    /// An event other than `gossip`, at a true time.
    struct record {
        trace::node_id node;
        steady_time when;
        membership::resolver_event event;
    };
    [[nodiscard]] std::vector<record> events_of(event_kind what) const {
        std::vector<record> found;
        for (const record& r : history) {
            if (r.event.what == what) found.push_back(r);
        }
        return found;
    }
    /// Returns the nodes that have reported that their cluster yields, in order.
    [[nodiscard]] node_ids yielded() const {
        node_ids ids;
        for (const record& r : history) {
            if (r.event.has_yielded) ids.push_back(r.node);
        }
        std::ranges::sort(ids);
        return ids;
    }

    membership::resolver_options options;
    bool allows_rivals = false;  ///< the test starts `founders` nodes behind a partition
    bool ends_processes = true;  ///< on `must_stop`; else they linger
    bool has_lock_service = true;
    std::chrono::nanoseconds lock_delay = std::chrono::milliseconds(100);
    std::vector<record> history;
    std::string violations;
    sim::world world;
    sim::host_network net{world};

private:
    using process_id = std::pair<std::string, std::uint32_t>;

    void take(trace::node_id id, const membership::resolver_event& e) {
        if (e.what == event_kind::gossip) return;
        history.push_back({id, world.now(), e});
        const membership::roster& roster = at(id).protocol().roster();
        const auto known = rosters_.try_emplace({roster.cluster, roster.epoch}, roster).first;
        if (known->second != roster) violations += "an epoch has two rosters\n";
        if (e.what == event_kind::lease_wanted) acquire(id, e.lease);
        if (e.what == event_kind::must_stop && ends_processes)
            world.after(std::chrono::seconds(0), [this, id] { world.crash(id); });
        for (const std::string& name : e.members) {
            if (e.what == event_kind::admitted) seen_[id][name] = roster.find(name)->process;
            if (e.what == event_kind::removed)
                taken_over_[{name, seen_[id].at(name)}].insert(roster.cluster);
        }
        for (const trace::node_id other : active()) {
            const membership::roster& theirs = at(other).protocol().roster();
            const std::string& name = world.at(other).name();
            // The guarantee holds within one cluster, and a joiner may have gone to a rival before its admission.
            const auto taken = taken_over_.find({name, theirs.find(name)->process});
            if (taken != taken_over_.end() &&
                (!allows_rivals || taken->second.contains(theirs.cluster)))
                violations += name + " is active after its work was taken over\n";
            if (e.what == event_kind::activated && !allows_rivals &&
                theirs.cluster != roster.cluster)
                violations += "two clusters are active\n";
        }
    }

    void acquire(trace::node_id id, const membership::lease_request& request) {
        if (!has_lock_service || (holder_ != id && world.now() < held_until_)) return;
        holder_ = id;
        held_until_ = world.now() + request.hold_for;
        world.program<sim::host>(id)->after(lock_delay, [this, id, request] {
            at(id).call([&](resolver& r, steady_time now, resolver::output& out) {
                r.grant_lease(request, now, out);
            });
        });
    }

    std::function<resolver(membership::swim_identity, const membership::resolver_options&)> make_;
    std::map<trace::node_id, std::map<std::string, std::uint32_t>>
        seen_;  // the process of each name
    std::map<std::pair<std::uint64_t, std::uint64_t>, membership::roster> rosters_;
    std::map<process_id, std::set<std::uint64_t>> taken_over_;  // by these clusters
    trace::node_id holder_ = 0;
    steady_time held_until_;
};

enum class strategy_kind : std::uint8_t {
    majority,
    quorum,
    oldest,
    referee,
    lease,
    everybody
};
inline constexpr std::array strategy_names{"keep_majority", "static_quorum",  "keep_oldest",
                                           "keep_referee",  "lease_majority", "down_everybody"};

/// The static quorum is a majority of the founders, and node 1 is the referee.
inline resolver_cluster make_resolver_cluster(std::uint64_t seed, strategy_kind strategy,
                                              const membership::resolver_options& options) {
    switch (strategy) {
        case strategy_kind::majority: return {seed, membership::keep_majority{}, options};
        case strategy_kind::quorum:
            return {seed, membership::static_quorum{.size = options.founders / 2 + 1}, options};
        case strategy_kind::oldest: return {seed, membership::keep_oldest{}, options};
        case strategy_kind::referee:
            return {seed, membership::keep_referee{.referee = "n001"}, options};
        case strategy_kind::lease: return {seed, membership::lease_majority{}, options};
        case strategy_kind::everybody: break;
    }
    return {seed, membership::down_everybody{}, options};
}

}  // namespace coterie::test
