// SPDX-License-Identifier: BSL-1.0

// Mistakes that others have made with Raft, each a patch of consensus/mutants.txt. Each one
// stands with the seed that finds it; seven more are found by consensus/*_scenarios_test.cpp.
// `consensus_slow_mutant_tests "[.sweep]"` finds these seeds again.
//
// A cluster replicates a few texts through a storm, while its members change, and then through a calm. After each call of a
// node the properties of Raft's proof are checked (scenarios/raft_proof.hpp), at the end what clients were told.
// `operations` of the setup is how many commands and reads there are.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/clock_faults.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/trace.hpp>

#include "consensus/scenarios/raft_proof.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"
#include "support/scenarios/planted.hpp"
#include "support/scenarios/sweep.hpp"
#include "support/scenarios/witness.hpp"

using namespace std::chrono_literals;

namespace coterie::test {

namespace {

using std::chrono::nanoseconds;

/// Satisfies sim::scenario.
struct raft_storm {
    /// What is wrong with the protocol, if anything is.
    mutant mistake{};
    /// Whether clocks are worse than the protocol is told. Then there must be no reads by lease.
    bool clocks_lie = false;
    bool reads_by_lease = true;

    [[nodiscard]] sim::scenario_setup setup(std::uint64_t seed) const;
    [[nodiscard]] sim::scenario_result run(const sim::scenario_setup& s,
                                           trace::trace* recorder) const;
};

/// What a command does to one of a few texts. The numbers of commands differ.
struct command {
    enum class kind : std::uint8_t {
        read,
        append,
        shorten,  // what was there becomes its hash
    };
    kind what{};
    std::uint64_t key = 0;
    std::uint64_t number = 0;

    [[nodiscard]] std::uint64_t packed() const noexcept {
        return number << 8 | key << 4 | static_cast<std::uint64_t>(what);
    }
    [[nodiscard]] static command of(std::uint64_t packed) noexcept {
        return {static_cast<kind>(packed & 15), packed >> 4 & 15, packed >> 8};
    }
    void apply_to(std::string& text) const {
        if (what == kind::read) return;
        if (what == kind::shorten) {
            std::uint64_t hash = 0;
            for (const char c : text) hash = detail::mix64(hash ^ static_cast<unsigned char>(c));
            text = std::to_string(hash);
        }
        text += '<' + std::to_string(number) + '>';
    }
};

/// Each command gives the text after it. A model of check::linearizable, of one text for each key.
struct text_model {
    using state = std::string;
    using input = command;
    using output = std::string;

    [[nodiscard]] state initial() const { return {}; }
    [[nodiscard]] std::uint64_t key(const input& in) const { return in.key; }
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        in.apply_to(s);
        return out == nullptr || *out == s;
    }
    [[nodiscard]] bool only_reads(const input& in, const output* /*out*/) const {
        return in.what == command::kind::read;
    }
};

/// The texts, and what was done to them.
struct texts {
    using command = std::uint64_t;
    using answer = std::string;

    std::vector<std::string> values = std::vector<std::string>(4);
    std::vector<std::uint64_t> applied{};
    std::uint64_t hash = 1;

    answer apply(std::uint64_t packed) {
        const auto c = test::command::of(packed);
        applied.push_back(c.number);
        hash = detail::mix64(hash ^ packed);
        std::string& value = values[c.key % values.size()];
        c.apply_to(value);
        return value;
    }
};

}  // namespace

}  // namespace coterie::test

/// The numbers go to the end, so that parts of two snapshots may well fit each other.
template <>
struct coterie::codec<coterie::test::texts> {
    using texts = coterie::test::texts;

    static void encode(writer& w, const texts& t) {
        codec<std::vector<std::string>>::encode(w, t.values);
        w.fixed(t.hash);
        for (const std::uint64_t number : t.applied) w.fixed(static_cast<std::uint32_t>(number));
    }
    static std::expected<texts, decode_error> decode(reader& r) {
        texts t;
        t.values = r.value<std::vector<std::string>>();
        t.hash = r.fixed<std::uint64_t>();
        while (r.ok() && r.remaining() > 0) t.applied.push_back(r.fixed<std::uint32_t>());
        return r.result(std::move(t));
    }
};

namespace coterie::test {

namespace {

/// A replicated state, and somebody who looks over its shoulder after each call.
class watched : public consensus::basic_replicated<texts> {
    using base = consensus::basic_replicated<texts>;

public:
    watched(sim::node& machine, raft_proof& proof, consensus::raft_identity identity,
            const consensus::replicated_options& options)
        : base(std::move(identity), options),
          machine_(&machine),
          proof_(&proof),
          me_(machine.id()) {}

    /// Something that the application does.
    template <class F>
    auto act(output& out, F&& f) {
        if constexpr (std::is_void_v<std::invoke_result_t<F>>) {
            f();
            look(out);
        } else {
            auto done = f();
            look(out);
            return done;
        }
    }

    void start(steady_time now, output& out) {
        proof_->started(me_, log(), state());
        act(out, [&] { base::start(now, out); });
    }
    void tick(steady_time now, output& out) {
        act(out, [&] { base::tick(now, out); });
    }
    result<void> receive(const std::string& from, const message& m, steady_time now, output& out) {
        return act(out, [&] { return base::receive(from, m, now, out); });
    }
    void persisted(persist_token token, steady_time now, output& out) {
        proof_->persisted(me_, token);
        act(out, [&] { base::persisted(token, now, out); });
    }
    void stream_changed(const std::string& peer, stream_state s, steady_time now, output& out) {
        act(out, [&] { base::stream_changed(peer, s, now, out); });
    }

private:
    void look(const output& out) {
        proof_->called(me_, log(), state(), out);
        if (std::exchange(role_, log().role()) != log().role())
            machine_->note(describe(role_) + (" in term " + std::to_string(log().term())));
    }
    [[nodiscard]] std::uint64_t state() {
        if (log().members() != members_) {
            members_ = log().members();
            members_hash_ = 0;
            machine_->note(to_string(members_));
            for (const char c : to_string(members_))
                members_hash_ = detail::mix64(members_hash_ ^ static_cast<unsigned char>(c)) + 1;
        }
        return machine().hash ^ members_hash_;
    }

    sim::node* machine_;
    raft_proof* proof_;
    std::size_t me_;
    consensus::raft_role role_{};
    consensus::configuration members_;
    std::uint64_t members_hash_ = 0;
};

/// What a run is like, beside its faults. It follows from the seed.
struct plan {
    consensus::replicated_options options{};
    std::size_t first_voters = 0;
    bool has_changes = false;
    nanoseconds pause{};      // of a client, between two operations
    bool loses_disk = false;  // one node does, and comes back without what it had
    std::vector<sim::drift> drifts{};
    bool is_frantic = false;  // elections all the time, on slow links and disks
    sim::link_profile links{};
    sim::disk_profile disks{};

    plan(std::uint64_t seed, std::size_t nodes, bool clocks_lie) {
        rng random(seed, "plan");
        consensus::raft_options& r = options.raft;
        r.election_timeout = 50ms * uniform_between(random, 1, 6);
        r.heartbeat_interval = r.election_timeout / uniform_between(random, 3, 10);
        r.max_drift_ppm = bernoulli(random, 0.5) ? 10'000 : 200'000;
        r.pre_vote = bernoulli(random, 0.7);
        r.check_quorum = bernoulli(random, 0.7);
        r.leases = bernoulli(random, 0.7);
        r.steps_down_when_removed = bernoulli(random, 0.5);
        if (bernoulli(random, 0.5)) {
            r.max_message_bytes = uniform_between(random, 1uz, 500uz);
            r.max_in_flight = uniform_between(random, 1uz, 8uz);
            r.max_in_flight_bytes = uniform_between(random, 1uz, 2000uz);
            r.max_uncommitted_bytes = uniform_between(random, 500uz, 5000uz);
        }
        if (bernoulli(random, 0.6)) {
            options.snapshot_after_bytes = uniform_between(random, 1uz, 1500uz);
            r.kept_entries = uniform_between(random, 0uz, 20uz);
            r.snapshot_part_bytes = uniform_between(random, 30uz, 1000uz);
        }
        if (bernoulli(random, 0.3)) options.max_under_way = uniform_between(random, 1uz, 8uz);
        if (bernoulli(random, 0.3)) options.session_timeout = 500ms * uniform_between(random, 1, 6);
        if (bernoulli(random, 0.2)) options.max_sessions = nodes;
        has_changes = bernoulli(random, 0.5);
        first_voters = nodes;
        if (has_changes && bernoulli(random, 0.5))
            first_voters = uniform_between(random, std::size_t{1}, nodes);
        pause = 1ms * uniform_between(random, 2, 100);
        is_frantic = bernoulli(random, 0.5);
        if (is_frantic) be_frantic(random);
        drifts.resize(nodes);
        const std::int64_t most = clocks_lie ? 450'000 : r.max_drift_ppm;
        if (clocks_lie || bernoulli(random, 0.5))
            for (sim::drift& d : drifts) d = sim::ppm(bernoulli(random, 0.5) ? most : -most);
        if ((!has_changes || first_voters >= 3) && bernoulli(random, 0.2)) {
            loses_disk = true;
            if (bernoulli(random, 0.7)) r.on_lost_disk = consensus::lost_disk::relearns;
        }
    }

private:
    void be_frantic(rng& random) {
        consensus::raft_options& r = options.raft;
        r.pre_vote = bernoulli(random, 0.2);
        r.check_quorum = bernoulli(random, 0.3);
        r.leases = bernoulli(random, 0.5);
        const std::array<nanoseconds, 4> times{1ms, r.election_timeout / 10, r.election_timeout / 3,
                                               r.election_timeout};
        links.delay = sim::latency::uniform(0s, times[uniform_below(random, times.size())]);
        links.duplication = bernoulli(random, 0.5) ? 0.2 : 0;
        links.loss = bernoulli(random, 0.3) ? 0.1 : 0;
        disks.sync = sim::latency::uniform(0s, times[uniform_below(random, times.size())]);
        if (bernoulli(random, 0.5)) {
            r.max_message_bytes = 1;
            r.max_in_flight = uniform_between(random, 1uz, 3uz);
        }
    }
};

class cluster {
    using output = watched::output;
    using event = watched::event;
    using hosted_node = hosted<watched>;

public:
    cluster(const sim::scenario_setup& s, const raft_storm& storm, trace::trace* recorder)
        : setup_(s),
          reads_by_lease_(storm.reads_by_lease),
          plan_(s.seed, s.nodes, storm.clocks_lie),
          world_(s.seed),
          proof_(judge_, s.nodes),
          trouble_(world_.random("trouble")),
          net_(world_),
          has_lost_disk_(s.nodes),
          clients_(s.nodes) {
        world_.record_to(recorder);
        names_ = sim::node_names(s.nodes);
        left_ = s.operations;
        for (const std::string& name : names_) net_.add(name, [this](host& node) { run(node); });
        set_profiles(plan_.links, plan_.disks);
        for (trace::node_id n = 0; n < s.nodes; ++n) world_.set_drift(n, plan_.drifts[n]);
        sim::run_script(world_, s.faults);
    }

    sim::scenario_result run_all() {
        const steady_time calm(setup_.faults.faults.empty() ? 1s : setup_.faults.faults.back().at);
        run_until([] { return false; }, calm - world_.now());
        is_storm_over_ = true;
        world_.heal();
        set_profiles({}, {});
        const nanoseconds patience = plan_.options.raft.election_timeout;
        // In half of the runs the calm begins without a leader.
        for (trace::node_id n = 0; n < setup_.nodes && setup_.seed % 2 == 0; ++n)
            if (find(n) != nullptr &&
                find(n)->protocol().log().role() == consensus::raft_role::leader)
                world_.restart(n);
        restart_all();
        const bool has_leader = find_leader().has_value();
        require_progress([&] { return find_leader().has_value(); }, 20 * patience,
                         "nobody leads all");
        is_calm_ = true;
        elected_after = has_leader ? 0
                                   : static_cast<double>((world_.now() - calm).count()) /
                                         static_cast<double>(patience.count());
        left_ = 0;
        run_until([] { return false; }, 2 * patience);
        for (std::size_t n = 0; n < setup_.nodes; ++n) begin_last(n);
        require_progress([&] { return has_ended(); }, 20 * patience + 5s, "no answers");
        judge_state();
        if (!has_failed()) judge_history();
        return judge_.verdict(world_);
    }

    /// Of the last run: from the calm to a leader that all follow, in election timeouts; 0 where there was one.
    static thread_local double elected_after;
    /// Why there was no progress.
    static thread_local std::string stuck;

private:
    struct client {
        std::map<std::uint64_t, std::pair<check::operation_id, command>> commands{};
        std::map<std::uint64_t, std::pair<check::operation_id, command>> reads{};
        std::uint64_t life = 0;
        int last_left = 0;  // operations of the calm that have no answer yet
    };

    [[nodiscard]] bool has_failed() const { return !judge_.verdict(world_).passed; }
    template <class Condition>
    void run_until(Condition condition, nanoseconds limit) {
        world_.run_until([&] { return has_failed() || condition(); }, limit);
    }
    template <class Condition>
    void require_progress(Condition condition, nanoseconds limit, const char* what) {
        run_until(condition, limit);
        judge_.require(condition(), [&] {
            stuck = what;
            for (std::size_t n = 0; n < setup_.nodes; ++n)
                if (const hosted_node* p = find(n))
                    (stuck += "\n  n" + std::to_string(n + 1) + ": ") +=
                        to_string(p->protocol().status());
            return std::string("no progress in the calm");
        });
    }

    [[nodiscard]] static std::size_t index_of(const std::string& name) {
        return static_cast<std::size_t>(std::stoul(name.substr(1)) - 1);
    }
    [[nodiscard]] hosted_node* find(std::size_t n) {
        const auto id = static_cast<trace::node_id>(n);
        if (world_.at(id).state() != sim::node_state::up) return nullptr;
        return world_.program<sim::host>(id)->find<watched>("texts");
    }
    void run(host& node) {
        const std::size_t me = index_of(node.name());
        client& c = clients_[me];
        const bool had_last = c.last_left > 0;
        c = {.life = c.life + 1};
        if (world_.at(static_cast<trace::node_id>(me)).disk().size() == 0 && proof_.wiped(me))
            has_lost_disk_[me] = true;
        consensus::raft_identity identity{.name = node.name(), .cluster = 7, .boot = node.boot()};
        if (me < plan_.first_voters)
            identity.first_voters.assign(
                names_.begin(), names_.begin() + static_cast<std::ptrdiff_t>(plan_.first_voters));
        sim::node& machine = world_.at(static_cast<trace::node_id>(me));
        const auto added = node.add("texts", watched(machine, proof_, identity, plan_.options));
        if (!added.has_value()) return give_up(machine);
        hosted_node& ours = **added;
        ours.on_event([this, me](const event& e) { take(me, e); });
        act(node, ours);
        operate(node, ours);
        if (plan_.is_frantic && bernoulli(node.random(), 0.3)) campaign_soon(node, ours);
        if (had_last) node.after(1ms, [this, me] { begin_last(me); });
    }

    // A disk that fails is tried again.
    void give_up(sim::node& machine) {
        world_.after(plan_.options.raft.election_timeout,
                     [this, id = machine.id(), life = clients_[machine.id()].life] {
                         if (clients_[id].life == life && find(id) == nullptr) world_.restart(id);
                     });
    }

    // --- clients

    void act(host& node, hosted_node& ours) {
        const auto pause = std::chrono::nanoseconds(
            uniform_below(node.random(), static_cast<std::uint64_t>(2 * plan_.pause.count())));
        node.after(pause, [this, &node, &ours] {
            if (left_ > 0) {
                --left_;
                do_something(node, ours);
            }
            act(node, ours);
        });
    }

    void do_something(host& node, hosted_node& ours) {
        const std::size_t me = index_of(node.name());
        const std::uint64_t key = uniform_below(node.random(), 4);
        const command read{command::kind::read, key, ++commands_};
        switch (uniform_below(node.random(), 10)) {
            case 0: return submit(me, ours, read);
            case 1: return submit(me, ours, {command::kind::shorten, key, commands_});
            case 2:
            case 3: return read_by_index(me, ours, read);
            case 4: return read_by_lease(ours, read);
            case 6: return read_stale(node, ours);
            default: return submit(me, ours, {command::kind::append, key, commands_});
        }
    }

    void submit(std::size_t me, hosted_node& ours, const command& c) {
        const check::operation_id id = history_.invoke(c.number, c, world_.now());
        asked_[c.number] = c;
        ours.call([&](watched& p, steady_time now, output& out) {
            const auto number = p.act(out, [&] { return p.submit(c.packed(), now, out); });
            if (number.has_value())
                clients_[me].commands.emplace(*number, std::pair(id, c));
            else
                history_.fail(id, world_.now());
            if (!number.has_value() && clients_[me].last_left > 0)
                world_.after(1ms, [this, me] { begin_last(me); });
        });
    }
    void read_by_index(std::size_t me, hosted_node& ours, const command& c) {
        const check::operation_id id = history_.invoke(c.number, c, world_.now());
        ours.call([&](watched& p, steady_time now, output& out) {
            const auto number = p.act(out, [&] { return p.read(now, out); });
            if (number.has_value())
                clients_[me].reads.emplace(*number, std::pair(id, c));
            else
                history_.fail(id, world_.now());
        });
    }
    void read_by_lease(hosted_node& ours, const command& c) {
        if (!reads_by_lease_) return;
        ours.call([&](watched& p, steady_time now, output&) {
            if (!p.read_by_lease(now).has_value()) return;
            const check::operation_id id = history_.invoke(c.number, c, world_.now());
            history_.complete(id, p.machine().values[c.key], world_.now());
        });
    }
    // The state has all that was answered so long ago.
    void read_stale(host& node, hosted_node& ours) {
        if (!reads_by_lease_) return;
        const nanoseconds age =
            plan_.options.raft.election_timeout * uniform_below(node.random(), 20) / 4;
        ours.call([&](watched& p, steady_time now, output&) {
            if (!p.read_stale(age, now).has_value()) return;
            const auto later =
                std::upper_bound(answered_.begin(), answered_.end(), world_.now() - age,
                                 [](steady_time t, const auto& a) { return t <= a.first; });
            const std::size_t count = later == answered_.begin() ? 0 : std::prev(later)->second;
            judge_.require(p.machine().applied.size() >= count,
                           [&] { return "a state is older than it says: " + node.name(); });
        });
    }

    void take(std::size_t me, const event& e) {
        // The others may not know it yet.
        if (e.what == event::kind::members_changed && bernoulli(trouble_, 0.3) &&
            find(me)->protocol().log().role() == consensus::raft_role::leader)
            divide(me, 0s);
        client& c = clients_[me];
        auto& all =
            e.what == event::kind::answered || e.what == event::kind::lost ? c.commands : c.reads;
        const bool has_result = e.what == event::kind::answered || e.what == event::kind::readable;
        if (!has_result && e.what != event::kind::lost && e.what != event::kind::read_failed)
            return;
        const auto found = all.find(e.number);
        if (found == all.end())
            return judge_.require(false, [&] { return "an answer to no question: " + names_[me]; });
        const auto [id, asked] = found->second;
        all.erase(found);
        const bool is_last = is_calm_ && left_ == 0 && c.last_left > 0;
        if (e.what == event::kind::answered) {
            history_.complete(id, e.answer, world_.now());
            note_answered(me, asked);
            if (is_last) --c.last_left;
        } else if (e.what == event::kind::readable) {
            history_.complete(id, find(me)->protocol().machine().values[asked.key], world_.now());
            if (is_last) --c.last_left;
        } else if (e.what == event::kind::read_failed) {
            history_.fail(id, world_.now());
        } else if (is_last) {
            world_.after(0s, [this, me] { begin_last(me); });
        }
    }
    // From now on nobody may forget it.
    void note_answered(std::size_t me, const command& c) {
        const auto& applied = find(me)->protocol().machine().applied;
        const auto found = std::find(applied.rbegin(), applied.rend(), c.number);
        judge_.require(found != applied.rend(),
                       [&] { return "answered and not applied: " + names_[me]; });
        const auto count = static_cast<std::size_t>(applied.rend() - found);
        answered_.emplace_back(world_.now(),
                               std::max(count, answered_.empty() ? 0 : answered_.back().second));
        answered_commands_.push_back(c.number);
        if (reads_by_lease_) judge_leases();
        for (std::size_t n = 0; n < setup_.nodes; ++n)
            if (is_deposed(n)) world_.after(0s, [this, n] { read_again(n); });
    }
    // Whether a node leads and another one does so in a later term.
    [[nodiscard]] bool is_deposed(std::size_t n) {
        const hosted_node* const p = find(n);
        if (p == nullptr || p->protocol().log().role() != consensus::raft_role::leader)
            return false;
        for (std::size_t other = 0; other < setup_.nodes; ++other) {
            const hosted_node* const o = find(other);
            if (o != nullptr && o->protocol().log().role() == consensus::raft_role::leader &&
                o->protocol().log().term() > p->protocol().log().term())
                return true;
        }
        return false;
    }
    void read_again(std::size_t n) {
        if (!is_deposed(n) || clients_[n].reads.size() > 20) return;
        read_by_index(n, *find(n), {command::kind::read, n % 4, ++commands_});
    }
    // Whoever may read by its lease has all that was answered.
    void judge_leases() {
        for (trace::node_id n = 0; n < setup_.nodes; ++n) {
            const hosted_node* const p = find(n);
            if (p != nullptr && p->protocol().read_by_lease(world_.at(n).now()).has_value())
                judge_.require(p->protocol().machine().applied.size() >= answered_.back().second,
                               [&] { return "a read by lease is too old: " + names_[n]; });
        }
    }

    // --- who changes the members, and makes trouble

    void campaign_soon(host& node, hosted_node& ours) {
        const auto soon =
            static_cast<std::uint64_t>((plan_.options.raft.election_timeout / 4).count());
        node.after(nanoseconds(uniform_below(node.random(), soon)), [&ours] {
            ours.call([&](watched& p, steady_time now, output& out) {
                p.act(out, [&] {
                    (void)p.with_log(now, out, [&](auto& raft) { return raft.campaign(now, out); });
                });
            });
        });
    }
    // Soon a leader is alone with some of the others, or with none. Of the rest some start again.
    void divide(std::size_t leader, nanoseconds soon) {
        if (is_storm_over_ || std::exchange(is_divided_, true)) return;
        rng& random = trouble_;
        const nanoseconds timeout = plan_.options.raft.election_timeout;
        const double share = bernoulli(random, 0.5) ? 0.5 : 0;
        const double restarted = bernoulli(random, 0.3) ? 0.5 : 0;
        std::vector<trace::node_id> with, restarting;
        for (trace::node_id n = 0; n < setup_.nodes; ++n) {
            if (n == leader || bernoulli(random, share))
                with.push_back(n);
            else if (bernoulli(random, restarted))
                restarting.push_back(n);
        }
        world_.after(soon, [this, with, restarting] {
            if (is_storm_over_) return;
            world_.partition({with});
            for (const trace::node_id n : restarting) world_.restart(n);
        });
        world_.after(soon + timeout * uniform_between(random, 4, 16) / 4, [this] {
            is_divided_ = false;
            if (!is_storm_over_) world_.heal();
        });
    }

    // What the others say to a leader comes late, and soon what it says to them does not come at all.
    void mute(std::size_t leader) {
        if (is_storm_over_ || std::exchange(is_divided_, true)) return;
        const nanoseconds timeout = plan_.options.raft.election_timeout;
        const nanoseconds soon = timeout * uniform_between(trouble_, 1, 6) / 4;
        const auto to_others = [this, leader](auto f) {
            for (trace::node_id n = 0; n < setup_.nodes && !is_storm_over_; ++n)
                if (n != leader) f(static_cast<trace::node_id>(leader), n);
        };
        to_others([&](trace::node_id from, trace::node_id to) {
            world_.links().set_profile(to, from,
                                       {.delay = sim::latency::uniform(timeout / 4, 2 * timeout)});
        });
        world_.after(soon, [this, to_others] {
            to_others([&](trace::node_id from, trace::node_id to) { world_.cut(from, to); });
        });
        world_.after(soon + timeout * uniform_between(trouble_, 4, 12) / 4, [this, to_others] {
            is_divided_ = false;
            if (!is_storm_over_) world_.heal();
            to_others([&](trace::node_id from, trace::node_id to) {
                world_.links().set_profile(to, from, plan_.links);
            });
        });
    }

    void operate(host& node, hosted_node& ours) {
        const nanoseconds pause = plan_.options.raft.election_timeout *
                                  uniform_between(node.random(), 1, plan_.has_changes ? 16 : 40) /
                                  4;
        node.after(pause, [this, &node, &ours] {
            ours.call([&](watched& p, steady_time now, output& out) {
                p.act(out, [&] {
                    (void)p.with_log(now, out,
                                     [&](auto& raft) { return change(node, raft, now, out); });
                });
            });
            operate(node, ours);
        });
    }
    template <class Raft>
    bool change(host& node, Raft& raft, steady_time now, output& out) {
        rng& random = node.random();
        const auto any = [&] { return names_[uniform_below(random, names_.size())]; };
        if (is_calm_ && !plan_.has_changes) return false;
        const auto& voters = raft.members().voters;
        // Who leads without being a member can do nothing but hand over.
        if (raft.role() == consensus::raft_role::leader && !raft.members().contains(node.name()))
            return raft.transfer_to(voters[uniform_below(random, voters.size())], now, out)
                .has_value();
        if (is_calm_) return false;
        const std::uint64_t what = uniform_below(random, 10);
        if (what == 0) return raft.campaign(now, out).has_value();
        if (what == 1) raft.forget_leader();
        if (raft.role() != consensus::raft_role::leader) return false;
        if (bernoulli(random, 0.15)) mute(index_of(node.name()));
        if (bernoulli(random, 0.4))
            divide(index_of(node.name()),
                   nanoseconds(uniform_below(
                       random, static_cast<std::uint64_t>(
                                   (plan_.options.raft.election_timeout / 5).count()))));
        if (what < 4) return raft.transfer_to(any(), now, out).has_value();
        if (!plan_.has_changes) return false;
        if (what == 4) return raft.leave_joint(now, out).has_value();
        std::vector<consensus::member_change> changes;
        using consensus::change_kind;
        if (what < 6 && bernoulli(random, 0.3)) {
            changes.push_back({change_kind::remove, node.name()});
        } else if (what < 6) {
            changes.push_back({static_cast<change_kind>(uniform_below(random, 3)), any()});
        } else if (what == 6) {
            // Who learns is known, and counts as soon as it votes.
            const auto old =
                bernoulli(random, 0.2) ? change_kind::remove : change_kind::add_learner;
            for (const std::string& name : names_)
                changes.push_back(
                    {raft.members().is_voter(name) ? old : change_kind::add_voter, name});
        } else {
            const auto others =
                bernoulli(random, 0.2) ? change_kind::remove : change_kind::add_learner;
            for (const std::string& name : names_)
                if (what == 7 ? !raft.members().is_voter(name) : bernoulli(random, 0.7))
                    changes.push_back(
                        {what == 7 || bernoulli(random, 0.5) ? others : change_kind::add_voter,
                         name});
        }
        const auto path = static_cast<consensus::change_path>(uniform_below(random, 3));
        // One disk may be lost as long as it is not one of two.
        const auto next = consensus::enter_joint(raft.members(), changes, true);
        if (plan_.loses_disk && (!next.has_value() || next->voters.size() < 3)) return false;
        return raft.change_members(changes, path, now, out).has_value();
    }

    // --- the calm

    void set_profiles(const sim::link_profile& links, const sim::disk_profile& disks) {
        world_.links().set_profile(links);
        for (trace::node_id n = 0; n < setup_.nodes; ++n) world_.at(n).disk().set_profile(disks);
    }
    /// A write that has failed before may end a node after the calm has begun.
    void restart_all() {
        for (trace::node_id n = 0; n < setup_.nodes; ++n)
            if (world_.at(n).state() == sim::node_state::down) world_.restart(n);
        world_.after(1ms, [this] { restart_all(); });
    }
    /// The leader that all follow who take part.
    [[nodiscard]] std::optional<std::size_t> find_leader() {
        for (std::size_t n = 0; n < setup_.nodes; ++n) {
            const hosted_node* const p = find(n);
            if (p == nullptr || p->protocol().log().role() != consensus::raft_role::leader)
                continue;
            const auto& log = p->protocol().log();
            bool leads_all = true;
            for (std::size_t m = 0; m < setup_.nodes; ++m) {
                if (!takes_part(m, n)) continue;
                const hosted_node* const other = find(m);
                leads_all = leads_all && other != nullptr &&
                            other->protocol().log().term() == log.term() &&
                            other->protocol().log().leader() == names_[n];
            }
            if (leads_all) return n;
        }
        return {};
    }
    /// Whether a node takes part. Who has lost its disk may have to wait until it is removed and added again, or until a joint state
    /// ends.
    [[nodiscard]] bool takes_part(std::size_t n, std::size_t leader) {
        const consensus::configuration& members = find(leader)->protocol().log().members();
        const bool is_out =
            has_lost_disk_[n] && (members.is_joint() ||
                                  plan_.options.raft.on_lost_disk == consensus::lost_disk::refused);
        return !is_out && members.contains(names_[n]);
    }
    /// The last operations, each of which must succeed.
    void begin_last(std::size_t n) {
        const auto leader = find_leader();
        if (!leader.has_value() || !takes_part(n, *leader)) return;
        hosted_node& ours = *find(n);
        clients_[n].last_left = 1;
        submit(n, ours, {command::kind::append, n % 4, ++commands_});
    }
    [[nodiscard]] bool has_ended() {
        const auto leader = find_leader();
        if (!leader.has_value()) return false;
        const auto& log = find(*leader)->protocol().log();
        if (log.applied() + 1 < log.log().next()) return false;  // a new leader
        for (std::size_t n = 0; n < setup_.nodes; ++n) {
            if (!takes_part(n, *leader)) continue;
            if (clients_[n].last_left > 0) return false;
            if (find(n)->protocol().log().applied() != log.committed()) return false;
        }
        return true;
    }
    /// Everything that was answered is there, once.
    void judge_state() {
        const auto leader = find_leader();
        if (has_failed() || !leader.has_value()) return;
        std::vector<std::uint64_t> applied = find(*leader)->protocol().machine().applied;
        std::sort(applied.begin(), applied.end());
        const auto twice = std::adjacent_find(applied.begin(), applied.end());
        judge_.require(twice == applied.end(),
                       [&] { return "a command was applied twice: " + std::to_string(*twice); });
        for (const std::uint64_t number : answered_commands_)
            judge_.require(std::binary_search(applied.begin(), applied.end(), number), [&] {
                return "a command was answered and is gone: " + std::to_string(number);
            });
    }

    // What became of commands without an answer is known by now.
    void judge_history() {
        std::map<std::uint64_t, check::operation_id> open;
        for (check::operation_id id = 0; id < history_.size(); ++id)
            if (history_[id].result == check::outcome::unknown)
                open.emplace(history_[id].input.number, id);
        texts replayed;
        for (const std::uint64_t number : find(*find_leader())->protocol().machine().applied) {
            const std::string text = replayed.apply(asked_[number].packed());
            const auto found = open.find(number);
            if (found == open.end()) continue;
            history_.complete(found->second, text, world_.now());
            open.erase(found);
        }
        for (const auto& [number, id] : open) history_.fail(id, world_.now());
        const check::verdict v = check::linearizable(history_, text_model());
        judge_.require(v.answer == check::answer::yes,
                       [&] { return "not linearizable: " + v.reason; });
    }

    sim::scenario_setup setup_;
    bool reads_by_lease_;
    plan plan_;
    sim::world world_;
    witness judge_;
    raft_proof proof_;
    std::vector<std::string> names_;
    std::uint64_t left_ = 0;
    std::uint64_t commands_ = 0;
    rng trouble_;
    bool is_storm_over_ = false;
    bool is_calm_ = false;
    bool is_divided_ = false;
    check::history_of<text_model> history_;
    std::map<std::uint64_t, command> asked_;                     // to be applied, by number
    std::vector<std::pair<steady_time, std::size_t>> answered_;  // how many commands have counted
    std::vector<std::uint64_t> answered_commands_;
    sim::host_network net_;
    std::vector<bool> has_lost_disk_;
    std::vector<client> clients_;
};
thread_local double cluster::elected_after = 0;
thread_local std::string cluster::stuck;

/// The calm stays last.
void insert(sim::fault_script& script, sim::fault f) {
    const auto later =
        std::upper_bound(script.faults.begin(), script.faults.end(), f.at,
                         [](nanoseconds t, const sim::fault& x) { return t < x.at; });
    script.faults.insert(later, std::move(f));
}

/// Nodes that start again at once, some of them or all.
void add_restarts(sim::fault_script& script, const std::vector<std::string>& names,
                  nanoseconds timeout, rng& random) {
    const nanoseconds calm = script.faults.back().at;
    const auto whole = [&random](nanoseconds most) {
        return 1ms * (1 + uniform_below(random, static_cast<std::uint64_t>(most / 1ms)));
    };
    for (nanoseconds t = whole(4 * timeout); t + timeout < calm; t += whole(4 * timeout)) {
        const double share = bernoulli(random, 0.2) ? 1 : 0.3;
        for (const std::string& name : names) {
            if (!bernoulli(random, share)) continue;
            insert(script, {.at = t, .kind = sim::fault_kind::crash, .node = name});
            insert(script,
                   {.at = t + whole(timeout / 4), .kind = sim::fault_kind::restart, .node = name});
        }
    }
}

/// A node that comes back without its data, once or again.
void add_lost_disks(sim::fault_script& script, const std::vector<std::string>& names, rng& random) {
    const std::string& name = names[uniform_below(random, names.size())];
    const auto ms = static_cast<std::uint64_t>(script.faults.back().at / 1ms);
    for (int left = uniform_between(random, 1, 3); left > 0; --left) {
        const nanoseconds t = 1ms * uniform_below(random, bernoulli(random, 0.5) ? ms / 8 : ms - 3);
        insert(script, {.at = t, .kind = sim::fault_kind::crash, .node = name});
        insert(script, {.at = t, .kind = sim::fault_kind::disk_wipe, .node = name});
        insert(script, {.at = t + 1ms, .kind = sim::fault_kind::restart, .node = name});
    }
}

sim::scenario_setup raft_storm::setup(std::uint64_t seed) const {
    rng random(seed, "storm");
    const auto nodes = static_cast<trace::node_id>(3 + uniform_below(random, 5));
    const plan p(seed, nodes, clocks_lie);
    const nanoseconds timeout = p.options.raft.election_timeout;
    const bool has_drift = !clocks_lie && bernoulli(random, 0.3);
    sim::nemesis_profile rough{
        .duration = timeout * uniform_between(random, 20, 60),
        .between = timeout * uniform_between(random, 1, 4),
        .lasting = timeout * uniform_between(random, 1, 4),
        .weights = {.crash = 6, .step = 0, .drift = has_drift ? 4U : 0, .freeze = 0},
        .delay = timeout,
        .drift = sim::ppm(p.options.raft.max_drift_ppm),
        .sync = timeout,
        .minority_down = bernoulli(random, 0.5)};
    const std::uint64_t operations = uniform_between(random, 50uz, 300uz);
    const std::vector<std::string> names = sim::node_names(nodes);
    sim::fault_script faults = sim::draw_script(rough, names, random);
    if (p.is_frantic) add_restarts(faults, names, timeout, random);
    if (p.loses_disk) add_lost_disks(faults, names, random);
    sim::add_clock_faults(faults, {.duration = rough.duration}, names, random);
    return {seed, nodes, operations, std::move(faults)};
}

sim::scenario_result raft_storm::run(const sim::scenario_setup& s, trace::trace* recorder) const {
    return with_mutant(mistake, [&] { return cluster(s, *this, recorder).run_all(); });
}

std::vector<planted> all_mistakes() {
    const auto in_raft = [](const char* what, mutant m, std::uint64_t seed) {
        return planted{what, raft_storm{m}, raft_storm{}, seed};
    };
    return {
        in_raft("a vote is sent before it is on the disk", "vote_not_durable", 4515),
        in_raft("a candidate counts its own vote before it is on the disk", "own_vote_not_durable",
                3086),
        in_raft("a node votes for all who ask in a term", "vote_not_checked", 3),
        in_raft("a candidate may have a shorter log than its voters", "vote_ignores_log", 4),
        in_raft("the longer log wins, whatever the terms of its last entries",
                "vote_compares_length", 7),
        in_raft("an answer that is repeated counts as another voter", "votes_counted_twice", 66),
        in_raft("the grants of a pre-vote make a leader", "pre_vote_is_vote", 2),
        in_raft("a vote of an earlier term counts", "late_vote_counts", 4491),
        in_raft("an entry of an earlier term is committed by counting who has it",
                "commits_old_term", 736),
        in_raft("an append is acknowledged before it is on the disk", "append_not_durable", 14),
        in_raft("a leader counts itself before the entry is on its disk", "own_append_not_durable",
                18),
        in_raft("a write that has finished counts for the entry that has taken its place",
                "overwritten_append_counts", 2850),
        in_raft("an append is taken whatever stands before it", "previous_not_checked", 7),
        in_raft("a late append cuts off what came after it", "truncates_always", 8),
        in_raft("a follower commits entries that it has not compared with its leader",
                "commits_unmatched", 24),
        in_raft("a heartbeat carries a commit that the follower may not have",
                "heartbeat_commits_all", 7),
        in_raft("a refused append counts as an acknowledged one", "refusal_is_answer", 24),
        in_raft("the joint state commits by the new majority alone", "joint_commits_by_new", 395),
        in_raft("the joint state elects by the new majority alone", "joint_elects_by_new", 597),
        in_raft("learners count as voters", "learners_count", 362),
        in_raft("a leader that was removed counts itself", "removed_leader_counts", 147),
        in_raft("a member that has lost its disk goes on to vote", "empty_disk_votes", 43),
        in_raft("a new cluster elects without all its voters", "first_leader_by_majority", 176),
        in_raft("a snapshot replaces a log that is further", "old_snapshot_installed", 120),
        in_raft("a snapshot has no configuration", "snapshot_without_members", 4),
        in_raft("parts of two snapshots are put together", "parts_mixed", 126),
        in_raft("the entries after a snapshot from elsewhere stay, whatever their terms",
                "snapshot_keeps_log", 223),
        in_raft("a leader reads without asking whether it still leads", "read_without_quorum", 5),
        in_raft("a leader reads before it has committed in its term", "read_before_commit", 5),
        in_raft("an answer to an earlier question confirms a read", "read_by_old_round", 45),
        in_raft("a lease begins when it is answered, not when it was asked for",
                "lease_from_answer", 504),
        in_raft("a lease is as long as its promise, whatever the clocks do", "lease_without_drift",
                1447),
        in_raft("a leader keeps its lease while it hands over", "lease_kept_in_transfer", 29),
        in_raft("a node that restarts forgets what it has promised", "lease_forgotten", 2225),
        in_raft("followers elect another leader during the lease", "lease_not_promised", 11),
        in_raft("the age of a state counts from when its message came", "stale_read_unbounded",
                260),
        in_raft("a command that was sent twice is applied twice", "command_applied_twice", 4),
        in_raft("a snapshot has no sessions", "sessions_not_saved", 4),
        in_raft("an answer is dropped before its client has it", "answers_dropped_early", 4),
        in_raft("each node forgets sessions by a clock of its own", "sessions_expire_locally", 3),
        in_raft("after a snapshot entries are applied again", "applied_again", 4),
    };
}

}  // namespace

}  // namespace coterie::test

using namespace coterie::test;

TEST_CASE("Raft keeps its promises in a few fault-injection runs") {
    check_holds(raft_storm{}, 10);
}

TEST_CASE("a replicated state keeps its promises in any storm, and all of them in the calm",
          "[slow]") {
    check_holds(raft_storm{}, 1'000);
}

TEST_CASE("a leader is back within two election timeouts of the calm in the median, and within ten",
          "[slow]") {
    std::vector<double> times;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        const raft_storm s;
        if (!s.run(s.setup(seed), nullptr).passed) continue;
        if (cluster::elected_after > 0) times.push_back(cluster::elected_after);
    }
    REQUIRE(times.size() > 100);
    std::sort(times.begin(), times.end());
    CAPTURE(times[times.size() / 2], times.back());
    CHECK(times[times.size() / 2] < 2);
    CHECK(times.back() < 10);
}

TEST_CASE("clocks that are worse than said break reads by lease, and no others", "[slow]") {
    CHECK(first_caught(raft_storm{.clocks_lie = true}, 200) != 0);
    check_holds(raft_storm{.clocks_lie = true, .reads_by_lease = false}, 200);
}

TEST_CASE("each mistake in raft is found by its seed, and by nothing but the mistake", "[slow]") {
    check_caught(all_mistakes());
}

TEST_CASE("each mistake in raft is found by a sweep of 10,000 seeds", "[.sweep]") {
    check_sweep(all_mistakes());
}
