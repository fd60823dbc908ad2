// SPDX-License-Identifier: BSL-1.0

// The swarm test of `swim`. A seed draws the number of nodes, the options of each process, and the kinds of fault. Each
// call of the protocol is checked. After the faults, all running nodes must agree on the members.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/scenarios/witness.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using membership::address_change;
using membership::member_state;
using membership::swim;
using membership::swim_event_kind;
using std::chrono::milliseconds;
using std::chrono::seconds;
using trace::node_id;

/// How often each fault, call and event has occurred.
using tally = std::map<std::string, std::uint64_t>;

constexpr std::array fault_words{"partition", "cut",   "hold",  "loss",
                                 "crash",     "pause", "drift", "freeze"};

/// Reports a tick that leaves a deadline in the past.
struct checked_swim : swim {
    test::witness* witness;

    void tick(steady_time now, output& out) {
        swim::tick(now, out);
        witness->require(next_deadline() > now, [] { return "a tick left a past deadline"; });
    }
};

/// What is true of the latest process of a node.
struct process {
    membership::swim_identity identity;
    membership::swim_options options;
    std::uint32_t number = 0;
    bool has_left = false;
    std::set<std::string> heard;  // broadcasts
    std::set<std::string> up;     // other members, according to the events
};

class swarm {
public:
    swarm(std::uint64_t seed, tally& counts) : counts_(counts), world_(seed) {}

    /// Returns what went wrong and the setup, or an empty string.
    std::string run() {
        const sim::fault_script script = draw_faults();
        for (const char* word : fault_words)
            if (to_string(script).contains(word)) ++counts_[std::string("runs with ") + word];
        for (node_id n = 0; n < names_.size(); ++n) {
            net_.add(names_[n], [this, n](host& node) { start(n, node); });
            if (n > 0 && chance(0.2)) world_.crash(n);  // It joins later, or never.
        }
        sim::run_script(world_, script);
        while (world_.now() <= steady_time(script.faults.back().at)) {
            act(between<node_id>(0, world_.node_count() - 1));
            world_.run_for(milliseconds(between(1, 2'000)));
        }
        heal();
        check_liveness();
        const sim::scenario_result result = witness_.verdict(world_);
        return result.passed ? "" : result.failure + '\n' + setup_ + to_string(script);
    }

private:
    bool chance(double p) { return bernoulli(random_, p); }
    template <class T>
    T between(T least, T most) {
        return uniform_between(random_, least, most);
    }
    void require(bool holds, node_id n, std::string_view what, std::string_view about = {}) {
        witness_.require(holds, [&] {
            return names_[n] + ' ' + std::string(what) + ' ' + std::string(about) + " at " + time();
        });
    }
    [[nodiscard]] std::string time() const {
        return std::to_string(world_.now().time_since_epoch() / milliseconds(1)) + " ms";
    }

    sim::fault_script draw_faults() {
        sim::nemesis_profile p{.duration = seconds(between(5, 40)),
                               .between = seconds(between(1, 4)),
                               .lasting = seconds(between(1, 15)),
                               .weights = {.disk_full = 0, .disk_slow = 0, .disk_failing = 0},
                               .delay = milliseconds(between(10, 3'000)),
                               .drift = sim::ppm(100'000),
                               .minority_down = false};
        auto& w = p.weights;
        for (std::uint32_t* weight : {&w.partition, &w.cut, &w.hold, &w.bad_link, &w.bad_links,
                                      &w.crash, &w.pause, &w.drift, &w.freeze})
            if (chance(0.5)) *weight = 0;
        may_pause_ = w.pause > 0;
        return sim::draw_script(p, names_, random_);
    }

    /// Draws each option, or leaves it at its default, and adds the drawn ones to the setup.
    membership::swim_options draw_options() {
        membership::swim_options o;
        const auto vary = [&]<class T>(const char* name, T& option, int least, int most) {
            if (!chance(variety_)) return false;
            const int value = between(least, most);
            append_field(setup_, name, static_cast<std::uint64_t>(value));
            if constexpr (requires { option.count(); })
                option = milliseconds(value);
            else
                option = static_cast<T>(value);
            return true;
        };
        vary("probe_interval", o.probe_interval, 600, 3'000);
        vary("probe_timeout", o.probe_timeout, 50, 599);
        vary("indirect_probes", o.indirect_probes, 0, 8);
        vary("order", o.order, 0, 1);
        vary("suspicion_multiplier", o.suspicion_multiplier, 1, 6);
        vary("suspicion_max_multiplier", o.suspicion_max_multiplier, 1, 8);
        vary("confirmations", o.confirmations, 0, 7);
        vary("health_levels", o.health_levels, 1, 8);
        vary("tells_suspects", o.tells_suspects, 0, 1);
        vary("gossip_interval", o.gossip_interval, 50, 2'000);
        vary("gossip_fanout", o.gossip_fanout, 0, 8);
        vary("retransmit_multiplier", o.retransmit_multiplier, 0, 6);
        vary("push_pull_interval", o.push_pull_interval, 1'000, 40'000);
        vary("forget_after", o.forget_after, 0, 60'000);
        vary("moves", o.moves, 0, 1);
        vary("max_packet", o.max_packet, 1'060, 1'190);
        vary("max_state_part", o.max_state_part, 1, 2'000);
        vary("max_metadata", o.max_metadata, 0, 512);
        vary("max_broadcast", o.max_broadcast, 16, 512);
        vary("max_reports", o.max_reports, 0, 8);
        vary("staggers", o.staggers, 0, 1);
        const int others = static_cast<int>(names_.size()) - 1;
        vary("max_members", o.max_members, is_limited_ ? 1 : others, others);
        if (is_limited_) vary("push_pull_interval", o.push_pull_interval, 0, 0);
        return o;
    }

    /// The program of a node. Each node joins through the first one, by a contact or by a call.
    void start(node_id n, host& node) {
        process& p = processes_[n];
        const std::uint64_t incarnation = chance(0.2) ? highest_[n] + 1 : 1;
        const std::array<std::uint64_t, 3> boots{0, 7, node.boot()};
        p = {};
        p.identity = {.name = names_[n],
                      .address = std::string(moves_ ? between(1UZ, 255UZ) : 9, 'a'),
                      .boot = boots.at(boot_kind_),
                      .incarnation = incarnation};
        setup_ += time() + ": " + names_[n];
        append_field(setup_, "boot", p.identity.boot);
        append_field(setup_, "incarnation", incarnation);
        p.options = draw_options();
        setup_ += '\n';
        may_conflict_ |= is_limited_ || (moves_ && p.options.moves == address_change::after_death);
        const bool calls_join = chance(0.3);
        if (!calls_join) p.options.contacts = chance(0.5) ? names_ : std::vector{names_[0]};
        auto& added =
            *node.add("members", checked_swim{swim(p.identity, p.options), &witness_}).value();
        added.on_event([this, n](const membership::swim_event& e) { observe(n, e); });
        added.call([&](swim& s, steady_time now, swim::output& out) {
            if (calls_join) s.join(names_[0], now, out);
            p.number = s.members().find(names_[n])->profile().process;
        });
        require(numbers_.insert(p.number).second, n, "repeats a process number");
    }

    void observe(node_id n, const membership::swim_event& e) {
        process& p = processes_[n];
        ++counts_[describe(e.what)];
        highest_[n] = std::max(highest_[n], at(n).status().incarnation);
        if (e.what == swim_event_kind::joined)
            require(p.up.insert(e.member).second, n, "reports a second join of", e.member);
        if (e.what == swim_event_kind::failed || e.what == swim_event_kind::left)
            p.up.erase(e.member);
        if (e.what == swim_event_kind::left)
            require(leavers_.contains(e.member), n, "invents the leave of", e.member);
        if (e.what == swim_event_kind::broadcast)
            require(p.heard.insert(e.payload).second, n, "repeats a broadcast of", e.member);
        require(e.what != swim_event_kind::name_conflict || may_conflict_, n, "sees a conflict");
        if (strikes_ == 0 || !chance(0.1)) return;
        --strikes_;
        world_.after(milliseconds(between(0, 5)), [this, n, other = *world_.find(e.member)] {
            if (is_healed_) return;
            ++counts_["fault at an event"];
            if (n != other && chance(0.4)) return world_.cut(other, n);
            world_.restart(chance(0.5) ? n : other);
        });
    }

    [[nodiscard]] bool is_member(node_id n) const {
        return world_.at(n).state() == sim::node_state::up && !processes_[n].has_left;
    }
    const swim& at(node_id n) {
        return world_.program<sim::host>(n)->find<checked_swim>("members")->protocol();
    }
    template <class F>
    void call(node_id n, F f) {
        world_.on<sim::host>(n, [&](sim::host& h) { h.find<checked_swim>("members")->call(f); });
    }
    std::string broadcast(node_id n, std::size_t size) {
        std::string text = std::to_string(++broadcasts_);
        text.resize(size, ' ');
        call(n, [&](swim& s, steady_time now, swim::output& out) {
            require(s.broadcast(text, now, out).has_value(), n, "refuses a broadcast");
        });
        return text;
    }

    /// Does what an application or an operator does.
    void act(node_id n) {
        process& p = processes_[n];
        if (!is_member(n)) return chance(0.5) ? world_.restart(n) : void();
        require(may_pause_ || at(n).status().pauses == 0, n, "invents a pause");
        if (churns_ && chance(0.1)) return world_.restart(n);
        if (chance(0.5)) return void(broadcast(n, between(16UZ, p.options.max_broadcast)));
        call(n, [&](swim& s, steady_time now, swim::output& out) {
            p.has_left = churns_ && chance(0.3);
            if (p.has_left) {
                leavers_.insert(names_[n]);
                return s.leave(now, out);
            }
            p.identity.metadata.assign(between(0UZ, p.options.max_metadata), 'm');
            require(s.set_metadata(p.identity.metadata, now, out).has_value(), n, "refuses data");
        });
    }

    /// Ends all faults but the drift of clocks. Some nodes stay away for good.
    void heal() {
        is_healed_ = true;
        world_.heal();
        for (node_id n = 0; n < names_.size(); ++n) {
            if (drifts_) world_.set_drift(n, sim::ppm(between(-100'000, 100'000)));
            if (n > 0 && churns_ && chance(0.2)) world_.crash(n);
            if (!is_member(n) && (n == 0 || chance(0.5))) world_.restart(n);
        }
    }

    /// Returns what the node `n` believes wrongly, or an empty string.
    std::string find_wrong_belief(node_id n) {
        const swim& s = at(n);
        if (processes_[n].has_left) return s.has_left() ? "" : "cannot leave";
        for (node_id other = 0; other < names_.size(); ++other) {
            const auto m = s.members().find(names_[other]);
            const bool is_listed = m.has_value() && is_up(m->state());
            const process& truth = processes_[other];
            if (other != n && is_listed != processes_[n].up.contains(names_[other]))
                return "has a list that differs from its events about " + names_[other];
            if (is_listed && world_.at(other).state() == sim::node_state::down)
                return "lists the crashed " + names_[other];
            if (is_limited_) continue;
            if (is_listed != is_member(other))
                return (is_listed ? "lists the leaver " : "misses ") + names_[other];
            if (is_listed &&
                (m->state() != member_state::alive || m->profile().process != truth.number ||
                 m->address() != truth.identity.address ||
                 m->metadata() != truth.identity.metadata))
                return "has old data of " + names_[other] + ", " + describe(m->state());
        }
        if (is_limited_) return {};
        if (!s.broken_links().empty()) return "reports a broken link";
        return s.status().news + s.status().broadcasts == 0 ? "" : "has updates left to send";
    }

    void check_liveness() {
        const steady_time end = world_.now() + seconds(1'200);
        for (node_id n = 0; n < names_.size();) {
            const bool runs = world_.at(n).state() == sim::node_state::up;
            const std::string wrong = runs ? find_wrong_belief(n) : "";
            if (!wrong.empty() && world_.now() >= end) return require(false, n, wrong);
            // After each wait the check begins again, so that all nodes are right at the same time.
            n = wrong.empty() ? n + 1 : 0;
            if (!wrong.empty()) world_.run_for(seconds(1));
        }
        if (is_limited_ || at(0).members().count_up() == 1) return;
        ++counts_["agreement"];
        const std::string text = broadcast(0, 16);
        const auto has_it = [&](const process& p) { return p.heard.contains(text); };
        const auto has_come = [&] { return std::ranges::any_of(processes_, has_it); };
        require(world_.run_until(has_come, seconds(60)), 0, "broadcasts to nobody");
    }

    tally& counts_;
    test::witness witness_;
    sim::world world_;
    rng random_ = world_.random("swarm");
    std::vector<std::string> names_ = sim::node_names(between<node_id>(2, 8));
    std::size_t max_message_ = chance(0.3) ? between(1'300UZ, 4'000UZ) : 1UZ << 24;
    std::size_t boot_kind_ = between(0UZ, 2UZ);
    double variety_ = 0.25 * between(0, 3);
    int strikes_ = chance(0.5) ? between(1, 8) : 0;
    bool churns_ = chance(0.6);
    bool drifts_ = chance(0.5);
    bool moves_ = chance(0.5);
    // Without the exchange of whole states, or without room for all members, swim promises no agreement.
    bool is_limited_ = variety_ > 0 && chance(0.1);
    bool may_pause_ = false;
    bool may_conflict_ = false;
    bool is_healed_ = false;
    std::string setup_ = "max_message=" + std::to_string(max_message_) + '\n';
    std::vector<process> processes_{names_.size()};
    std::vector<std::uint64_t> highest_ = std::vector<std::uint64_t>(names_.size());
    std::set<std::uint32_t> numbers_;
    std::set<std::string> leavers_;
    std::uint64_t broadcasts_ = 0;
    sim::host_network net_{world_, {.max_message = max_message_}};
};

tally check_seeds(std::uint64_t seeds) {
    tally counts;
    for (std::uint64_t i = 0; i < seeds; ++i) {
        const std::uint64_t seed = test::seed() + i;
        const std::string failure = swarm(seed, counts).run();
        if (!failure.empty()) FAIL_CHECK("seed " << seed << ": " << failure);
    }
    return counts;
}

}  // namespace

TEST_CASE("SWIM survives a swarm of setups and faults", "[slow]") {
    tally counts = check_seeds(200);
    for (const char* word : fault_words) CHECK(counts[std::string("runs with ") + word] >= 10);
    for (const char* what : {"joined", "restarted", "changed", "suspected", "trusted", "failed",
                             "left", "broadcast", "fault at an event", "agreement"}) {
        INFO(what);
        CHECK(counts[what] >= 100);
    }
}

TEST_CASE("SWIM survives a swarm of 10,000 seeds", "[.swarm][.sweep]") {
    const std::uint64_t seeds = test::seeds_or(10'000);
    std::string line = std::to_string(seeds) + " seeds from " + std::to_string(test::seed());
    tally counts = check_seeds(seeds);
    for (const auto& [what, count] : counts) line += ", " + what + ' ' + std::to_string(count);
    std::puts(line.c_str());
    CHECK(counts["agreement"] >= seeds / 2);
}
