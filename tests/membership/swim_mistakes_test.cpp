// SPDX-License-Identifier: BSL-1.0

// Mistakes that others have made with SWIM, each a patch of membership/mutants.txt. Each one
// stands with the seed that finds it. `membership_slow_mutant_tests "[.sweep]"` finds these seeds again.
//
// A small cluster runs swim through a storm, and then through a calm with small troubles, each with a promise that must hold.
// `operations` of the setup is how many troubles there are.
//
// swarm_test.cpp cannot replace this cluster. It checks that the members agree in the end, and so misses the mutants
// that cause false failures, slow dissemination or oversized datagrams.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/trace.hpp>

#include "support/catch.hpp"
#include "support/mutants.hpp"
#include "support/scenarios/planted.hpp"
#include "support/scenarios/sweep.hpp"
#include "support/scenarios/witness.hpp"

using namespace std::chrono_literals;

namespace coterie::test {

namespace {

/// Satisfies sim::scenario.
struct members {
    /// What is wrong with the protocol, if anything is.
    mutant mistake{};

    [[nodiscard]] sim::scenario_setup setup(std::uint64_t seed) const;
    [[nodiscard]] sim::scenario_result run(const sim::scenario_setup& s,
                                           trace::trace* recorder) const;
};

using membership::member_state;
using membership::swim_event_kind;
using membership::swim_news;

/// What is true of a member.
struct member_truth {
    std::uint64_t highest = 0;  // the incarnation that it ever had
    std::uint32_t process = 0;
    std::uint64_t version = 0;  // of its metadata
    std::uint64_t life = 0;
    bool has_left = false;
    bool may_fail = true;    // others may find it dead now
    bool may_accuse = true;  // it may find others dead
};

/// What all nodes of a run do, and what is wrong with it.
struct record {
    sim::world& world;
    membership::swim_options options;
    witness judge{};
    std::vector<member_truth> members{};
    std::uint64_t versions = 0;

    [[nodiscard]] static std::size_t index_of(std::string_view name) {
        return static_cast<std::size_t>(name[1] - '1');
    }
    member_truth& of(std::string_view name) { return members[index_of(name)]; }
    /// "n2/5 " for the fifth life of n2: its address, and how its broadcasts begin.
    [[nodiscard]] static std::string name_of(std::size_t member, const member_truth& t) {
        return 'n' + std::to_string(member + 1) + '/' + std::to_string(t.life) + ' ';
    }

    /// Metadata of that size, which begins with a number that grows.
    std::string next_metadata(member_truth& me, std::size_t size) {
        me.version = ++versions;
        std::string text = std::to_string(versions) + ' ';
        if (text.size() < size) text.resize(size, 'm');
        return text;
    }
    [[nodiscard]] static std::uint64_t version_of(std::string_view metadata) {
        std::uint64_t v = 0;
        for (const char c : metadata) {
            if (c < '0' || c > '9') break;
            v = v * 10 + static_cast<std::uint64_t>(c - '0');
        }
        return v;
    }
};

/// swim, and somebody who looks over its shoulder after each call.
class watched : public membership::swim {
    using base = membership::swim;

public:
    using message = typename base::message;
    using output = typename base::output;

    watched(record& r, const membership::swim_identity& identity,
            const membership::swim_options& options)
        : base(identity, options), record_(&r), me_(record::index_of(identity.name)) {
        seen_.resize(r.members.size());
        truth().highest = std::max(truth().highest, identity.incarnation);
    }

    void start(steady_time now, output& out) {
        watch(nullptr, out, [&] { base::start(now, out); });
        truth().process = (*this->members().begin()).profile().process;
    }
    void tick(steady_time now, output& out) {
        watch(nullptr, out, [&] { base::tick(now, out); });
    }
    void met(const std::string& peer, steady_time now, output& out) {
        watch(nullptr, out, [&] { base::met(peer, now, out); });
    }
    std::expected<void, membership::swim_errc> receive(const std::string& from, const message& m,
                                                       steady_time now, output& out) {
        const auto sender = this->members().find(from);
        const bool is_stranger = !sender.has_value() || !is_up(sender->state());
        const std::string before = m.kind() == membership::swim_kind::ping_request ? text() : "";
        const std::size_t messages = out.messages.size();
        std::expected<void, membership::swim_errc> result;
        watch(&m, out, [&] { result = base::receive(from, m, now, out); });
        if (m.kind() == membership::swim_kind::ping_request) {
            require(!is_stranger || !result.has_value(), "helped a stranger", from);
            require(result.has_value() || (before == text() && out.messages.size() == messages),
                    "refused and changed", from);
        }
        return result;
    }
    /// Something else that the application does.
    template <class F>
    void act(output& out, F&& f) {
        watch(nullptr, out, std::forward<F>(f));
    }

    /// Who has not been probed for so long, though it could be.
    [[nodiscard]] std::string find_not_probed(std::chrono::nanoseconds time) const {
        for (const auto& m : this->members()) {
            const seen& s = seen_[record::index_of(m.name())];
            if (record::index_of(m.name()) != me_ && record_->world.now() - s.asked > time)
                return std::string(m.name());
        }
        return {};
    }
    [[nodiscard]] std::size_t heard() const { return broadcasts_.size(); }

private:
    /// What was seen of a member.
    struct seen {
        steady_time asked{};
        bool is_suspect = false;
        std::uint64_t suspected_incarnation = 0;
        steady_time suspected{};
        std::size_t up = 0;
        std::set<std::uint32_t> accusers{};
        std::uint32_t process = 0;
        std::uint64_t version = 0;
        std::uint64_t left_life = 0;
    };

    member_truth& truth() { return record_->members[me_]; }

    void require(bool holds, const char* what, std::string_view about) {
        record_->judge.require(holds, [&] {
            return std::string(what) + ": n" + std::to_string(me_ + 1) + " of " +
                   std::string(about) + " at " +
                   std::to_string(record_->world.now().time_since_epoch() / 1ms) + " ms";
        });
    }

    [[nodiscard]] std::string text() const {
        std::string all;
        for (const auto& m : this->members()) {
            ((all += m.name()) += describe(m.state())) += std::to_string(m.incarnation());
            (all += m.metadata()) += m.address();
        }
        return all;
    }

    template <class F>
    void watch(const message* m, output& out, F&& f) {
        const std::size_t messages = out.messages.size();
        const std::size_t events = out.events.size();
        const std::size_t up_before = this->members().count_up();
        std::forward<F>(f)();
        truth().highest = std::max(truth().highest, this->status().incarnation);
        for (std::size_t i = messages; i < out.messages.size(); ++i) judge(out.messages[i]);
        for (std::size_t i = events; i < out.events.size(); ++i)
            judge(out.events[i].event, m == nullptr);
        for (const auto& member : this->members()) judge(member, up_before, m);
    }

    void judge(const outgoing<std::string, message>& m) {
        if (m.via == channel::datagram)
            require(m.message.news().size() < 900 ||
                        encode(m.message).size() <= record_->options.max_packet,
                    "too large a message", m.to);
        if (m.message.kind() == membership::swim_kind::ping)
            seen_[record::index_of(m.to)].asked = record_->world.now();
    }

    void judge(const membership::swim_event& e, bool is_own_verdict) {
        record_->world.at(static_cast<trace::node_id>(me_))
            .note(describe(e.what) +
                  (' ' + (e.member.empty() ? e.payload.substr(0, 8) : e.member)));
        // Who has moved meets those that believe in its earlier process until they find that dead.
        if (e.what == swim_event_kind::name_conflict)
            return require(record_->options.moves == membership::address_change::after_death,
                           "no conflict", e.payload);
        if (e.what == swim_event_kind::broadcast)
            return require(broadcasts_.insert(e.payload).second &&
                               !e.payload.starts_with(record::name_of(me_, truth())),
                           "a broadcast came twice", e.payload.substr(0, 8));
        seen& s = seen_[record::index_of(e.member)];
        const member_truth& t = record_->of(e.member);
        if (e.what == swim_event_kind::unanswered) s.accusers.insert(truth().process);
        if (e.what == swim_event_kind::failed) {
            require(t.may_fail && truth().may_accuse, "failed and was there", e.member);
            if (is_own_verdict) judge_time(s, e.member);
        }
        if (e.what == swim_event_kind::trusted && s.is_suspect)
            require(this->members().find(e.member)->incarnation() > s.suspected_incarnation,
                    "trusted without its word", e.member);
        if (e.what == swim_event_kind::left && t.has_left &&
            this->members().find(e.member)->incarnation() >= t.highest)
            s.left_life = t.life;
        if (e.what == swim_event_kind::joined)
            require(s.left_life != t.life, "came back after it had left", e.member);
    }

    void judge_time(const seen& s, std::string_view name) {
        if (!s.is_suspect) return require(false, "failed without suspicion", name);
        const membership::swim_options& o = record_->options;
        const std::size_t expected = s.up < o.confirmations + 2 ? 0 : o.confirmations;
        const auto least =
            membership::suspicion_timeout(o.suspicion_multiplier, s.up, o.probe_interval);
        const auto most = least * static_cast<std::int64_t>(o.suspicion_max_multiplier);
        const std::size_t confirmed = std::max<std::size_t>(s.accusers.size(), 1) - 1;
        require(record_->world.now() - s.suspected >=
                    membership::suspicion_time(confirmed, expected, least, most),
                "failed before its time", name);
    }

    void judge(const membership::member& m, std::size_t up_before, const message* from) {
        const std::size_t index = record::index_of(m.name());
        const member_truth& t = record_->members[index];
        seen& s = seen_[index];
        require(m.incarnation() <= t.highest, "incarnation raised by another", m.name());
        const std::uint64_t version = record::version_of(m.metadata());
        const std::uint32_t process = m.profile().process;
        require(s.process != process || s.version <= version, "an old profile won", m.name());
        s.process = process;
        s.version = version;
        const bool is_suspect = m.state() == member_state::suspect;
        if (is_suspect && (!s.is_suspect || s.suspected_incarnation != m.incarnation())) {
            s.suspected_incarnation = m.incarnation();
            s.suspected = record_->world.now();
            s.up = std::min(up_before, this->members().count_up());
            if (from != nullptr) s.accusers.clear();
        }
        s.is_suspect = is_suspect;
        if (!is_suspect) return s.accusers.clear();
        if (from == nullptr) return;
        const bool is_state = from->kind() >= membership::swim_kind::state_request;
        from->for_each([&](const swim_news& n, std::span<const std::byte>) {
            if (n.name == m.name() && n.is <= swim_news::kind::profile &&
                (n.state == member_state::suspect || (is_state && n.state == member_state::dead)) &&
                n.incarnation == m.incarnation())
                s.accusers.insert(n.accuser);
        });
    }

    record* record_;
    std::size_t me_;
    std::vector<seen> seen_;
    std::set<std::string> broadcasts_;
};

/// A run: the cluster, its storm, and what is tried in the calm.
class cluster {
    using protocol = watched;
    using output = typename protocol::output;

public:
    cluster(const sim::scenario_setup& s, trace::trace* recorder)
        : setup_(s), world_(s.seed), net_(world_), random_(world_.random("users")) {
        world_.record_to(recorder);
        has_contacts_ = bernoulli(random_, 0.5);
        membership::swim_options& o = record_.options;
        o.suspicion_max_multiplier = 3;
        o.push_pull_interval = 10s;
        o.forget_after = 200s;
        o.health_levels = 4;
        if (bernoulli(random_, 0.5)) vary(o);
        record_.members.resize(s.nodes);
        for (const std::string& name : sim::node_names(s.nodes))
            net_.add(name, [this](host& node) { run(node); });
        sim::run_script(world_, s.faults);
    }

    sim::scenario_result run_all() {
        const steady_time end(setup_.faults.faults.empty() ? 3s : setup_.faults.faults.back().at);
        while (world_.now() < end && !has_failed()) {
            world_.run_for(std::chrono::milliseconds(uniform_between(random_, 100, 4000)));
            if (world_.now() < end) do_something();
        }
        is_calm_ = true;
        for (trace::node_id n = 0; n < setup_.nodes; ++n) {
            world_.resume(n);
            if (record_.members[n].has_left || world_.at(n).state() == sim::node_state::down)
                world_.restart(n);
        }
        expect_agreement("after the storm");
        for (std::uint64_t i = 0; i < setup_.operations && !has_failed(); ++i) try_trouble();
        return record_.judge.verdict(world_);
    }

private:
    /// Other options that keep the same promises.
    void vary(membership::swim_options& o) {
        o.indirect_probes = uniform_between(random_, std::size_t{1}, std::size_t{4});
        o.order = bernoulli(random_, 0.3) ? membership::probe_order::random : o.order;
        o.confirmations = uniform_below(random_, 4);
        o.health_levels = uniform_between(random_, 1, 4);
        o.tells_suspects = bernoulli(random_, 0.7);
        o.staggers = bernoulli(random_, 0.7);
        o.moves = bernoulli(random_, 0.3) ? membership::address_change::after_death : o.moves;
    }

    void run(host& node) {
        const std::size_t me = record::index_of(node.name());
        member_truth& truth = record_.members[me];
        ++truth.life;
        truth.has_left = false;
        membership::swim_options o = record_.options;
        if (has_contacts_ && me != 0) o.contacts = {"n1"};
        (void)node
            .add("members", protocol(record_,
                                     {.name = node.name(),
                                      .address = node.name() + '/' + std::to_string(truth.life),
                                      .boot = node.boot(),
                                      .metadata = record_.next_metadata(truth, 0)},
                                     o))
            .value();
        find_others(node);
    }
    /// What a host does that finds nodes by itself. Where all have lost their memory behind a partition, somebody has to
    /// bring the parts together.
    void find_others(host& node) {
        node.after(1s, [this, &node] {
            const std::string any =
                'n' + std::to_string(uniform_below(node.random(), setup_.nodes) + 1);
            node.find<protocol>("members")->call([&](protocol& p, steady_time now, output& out) {
                if (p.members().count_up() == 1)
                    p.met(node.name() == "n1" ? any : "n1", now, out);
                else if (is_calm_ && !p.members().find(any).has_value())
                    p.join(any, now, out);
            });
            find_others(node);
        });
    }

    [[nodiscard]] bool has_failed() const { return !record_.judge.verdict(world_).passed; }
    trace::node_id any_node() {
        return static_cast<trace::node_id>(uniform_below(random_, setup_.nodes));
    }
    [[nodiscard]] bool is_there(trace::node_id n) {
        return world_.at(n).state() == sim::node_state::up && !record_.members[n].has_left;
    }
    const protocol& at(trace::node_id n) {
        return world_.program<sim::host>(n)->template find<protocol>("members")->protocol();
    }
    /// Calls f(number, protocol) for each node that is there. A mistake may have made one leave in the calm.
    template <class F>
    void for_each_there(F f) {
        for (trace::node_id n = 0; n < setup_.nodes; ++n)
            if (is_there(n)) f(n, at(n));
    }
    [[nodiscard]] std::size_t count_heard() {
        std::size_t heard = 0;
        for_each_there([&](trace::node_id, const protocol& p) { heard += p.heard(); });
        return heard;
    }
    /// Calls f(protocol, now, out) on a node that is up.
    template <class F>
    void on(trace::node_id n, F f) {
        world_.on<sim::host>(n, [&](sim::host& h) {
            h.find<protocol>("members")->call([&](protocol& p, steady_time now, output& out) {
                p.act(out, [&] { f(p, now, out); });
            });
        });
    }

    void change_metadata(trace::node_id n, std::size_t size) {
        on(n, [&](protocol& p, steady_time now, output& out) {
            (void)p.set_metadata(record_.next_metadata(record_.members[n], size), now, out);
        });
    }
    void broadcast(trace::node_id n, std::size_t size) {
        std::string text =
            record::name_of(n, record_.members[n]) + std::to_string(++broadcasts_) + ' ';
        text.resize(std::max(size, text.size()), 'b');
        on(n,
           [&](protocol& p, steady_time now, output& out) { (void)p.broadcast(text, now, out); });
    }
    void leave(trace::node_id n) {
        record_.members[n].has_left = true;
        on(n, [&](protocol& p, steady_time now, output& out) { p.leave(now, out); });
    }

    void do_something() {
        const trace::node_id n = any_node();
        if (!is_there(n)) return;
        const std::uint64_t what = uniform_below(random_, 10);
        if (what < 5) return change_metadata(n, uniform_below(random_, 500));
        if (what < 9) return broadcast(n, uniform_below(random_, 500));
        // Who has no contacts, and was forgotten, may start anew while it is cut off, and then nobody finds it.
        if (!has_contacts_) return;
        leave(n);
        world_.after(2s, [this, n, life = record_.members[n].life] {
            if (record_.members[n].life == life) world_.crash(n);
        });
    }

    /// What is wrong with how nodes see each other, if anything is.
    std::string find_disagreement() {
        for (trace::node_id a = 0; a < setup_.nodes; ++a) {
            if (!is_there(a)) continue;
            const protocol& p = at(a);
            for (trace::node_id b = 0; b < setup_.nodes; ++b) {
                const std::string name = "n" + std::to_string(b + 1);
                const member_truth& t = record_.members[b];
                const auto m = p.members().find(name);
                const std::string who = "n" + std::to_string(a + 1) + " of " + name;
                if (!is_there(b)) {
                    if (m.has_value() && is_up(m->state())) return who + ", which is not there";
                } else if (!m.has_value() || m->state() != member_state::alive) {
                    return who + ", which is there";
                } else if (record::version_of(m->metadata()) != t.version ||
                           m->address() != name + '/' + std::to_string(t.life)) {
                    return who + ", which has news";
                }
            }
            if (!p.broken_links().empty()) return "n" + std::to_string(a + 1) + " of links";
        }
        return {};
    }

    /// Within a time all see what is there, and the network is not full.
    void expect_agreement(const char* when) {
        const steady_time begin = world_.now();
        std::string wrong = find_disagreement();
        while (!wrong.empty() && world_.now() - begin < most_to_agree && !has_failed()) {
            world_.run_for(1s);
            wrong = find_disagreement();
            record_.judge.require(world_.events() < 100'000, [] { return "too many messages"; });
        }
        record_.judge.require(wrong.empty(),
                              [&] { return "no agreement " + std::string(when) + ": " + wrong; });
    }

    static constexpr std::chrono::seconds most_to_agree{120};

    /// From now on nobody fails, but those that are named.
    void forbid_failures() {
        for (member_truth& m : record_.members) m.may_fail = false;
    }
    void allow_failures() {
        for (member_truth& m : record_.members) m.may_fail = m.may_accuse = true;
    }

    void try_trouble() {
        const trace::node_id n = any_node();
        forbid_failures();
        switch (uniform_below(random_, 7)) {
            case 0: hesitate(n); break;
            case 1: stand_still(n); break;
            case 2: die(n); break;
            case 3: go(n); break;
            case 4: lose_link(n); break;
            case 5: talk(n); break;
            case 6: split(); break;
        }
        allow_failures();
        if (!has_failed()) expect_agreement("after a trouble");
    }

    /// Who is away for less time than it has to object fails nowhere.
    void hesitate(trace::node_id n) {
        if (!record_.options.tells_suspects) allow_failures();
        world_.pause(n);
        world_.run_for(std::chrono::milliseconds(uniform_between(random_, 200, 2500)));
        world_.resume(n);
        world_.run_for(20s);
    }
    /// Who stands still finds nobody dead.
    void stand_still(trace::node_id n) {
        record_.members[n].may_fail = true;
        record_.members[n].may_accuse = false;
        // It has just begun to suspect somebody.
        const trace::node_id other = any_node();
        if (other != n && record_.options.tells_suspects) world_.pause(other);
        world_.run_for(std::chrono::milliseconds(uniform_between(random_, 500, 2500)));
        world_.resume(other);
        const bool sleeps = bernoulli(random_, 0.5);
        sleeps ? world_.suspend(n) : world_.pause(n);
        world_.run_for(std::chrono::seconds(uniform_between(random_, 3, 50)));
        world_.resume(n);
        world_.run_for(20s);
    }
    /// Who dies is found dead.
    void die(trace::node_id n) {
        record_.members[n].may_fail = true;
        const bool is_slow = record_.options.health_levels > 2 && bernoulli(random_, 0.3);
        if (is_slow) {
            allow_failures();
            world_.links().set_profile({.delay = sim::latency::uniform(500ms, 1100ms)});
            world_.run_for(5s);
        }
        world_.crash(n);
        expect_agreement(is_slow ? "on a death in a slow network" : "on a death");
        if (is_slow) world_.links().set_profile({});
        if (!has_failed()) world_.restart(n);
    }
    /// Who leaves does not fail, and does not come back.
    void go(trace::node_id n) {
        leave(n);
        world_.run_for(3s);
        record_.judge.require(at(n).has_left(), [] { return "cannot leave: not in time"; });
        world_.crash(n);
        expect_agreement("on who has left");
        world_.run_for(10s);
        world_.restart(n);
    }
    /// A member that others reach does not fail.
    void lose_link(trace::node_id n) {
        const trace::node_id other = any_node();
        if (other == n || setup_.nodes < 4) return;
        world_.cut(n, other);
        if (bernoulli(random_, 0.5)) world_.cut(other, n);
        world_.run_for(40s);
        for_each_there([&](trace::node_id i, const protocol& p) {
            record_.judge.require(!p.broken_links().empty(), [&] {
                return "a broken link is not known: n" + std::to_string(i + 1) + " of n" +
                       std::to_string(n + 1) + " to n" + std::to_string(other + 1);
            });
        });
        world_.heal();
    }
    /// Broadcasts reach nearly all, also where members have much to say of themselves.
    void talk(trace::node_id n) {
        const std::size_t before = count_heard();
        constexpr int count = 5;
        for (int i = 0; i < count; ++i) {
            broadcast(n, 500);
            for (int j = 0; j < 5; ++j) {
                for (trace::node_id m = 0; m < setup_.nodes; ++m) change_metadata(m, 500);
                world_.run_for(200ms);
            }
        }
        const std::size_t after = count_heard();
        const std::size_t all = count * (setup_.nodes - std::size_t{1});
        record_.judge.require((after - before) * 10 >= all * 7, [&] {
            return "broadcasts that do not arrive: " + std::to_string(after - before) + " of " +
                   std::to_string(all);
        });
        world_.run_for(20s);
        if (record_.options.order == membership::probe_order::random) return;
        for_each_there([&](trace::node_id i, const protocol& p) {
            const std::string other =
                p.find_not_probed(record_.options.probe_interval * (2 * setup_.nodes - 1));
            record_.judge.require(other.empty(), [&] {
                return "not probed: " + other + " by n" + std::to_string(i + 1);
            });
        });
    }
    /// The parts of a partition find each other again.
    void split() {
        allow_failures();
        std::vector<trace::node_id> part;
        for (trace::node_id i = 0; i < setup_.nodes; ++i)
            if (bernoulli(random_, 0.5)) part.push_back(i);
        world_.partition({part});
        world_.run_for(30s);
        world_.heal();
    }

    sim::scenario_setup setup_;
    sim::world world_;
    record record_{world_, {}};
    sim::host_network net_;
    rng random_;
    bool has_contacts_ = false;
    bool is_calm_ = false;
    std::uint64_t broadcasts_ = 0;
};

sim::scenario_setup members::setup(std::uint64_t seed) const {
    rng random(seed, "storm");
    const auto nodes = static_cast<trace::node_id>(3 + uniform_below(random, 5));
    const sim::nemesis_profile rough{
        .duration = 40s,
        .between = 3s,
        .lasting = 5s,
        .weights = {.step = 0, .drift = 0, .disk_full = 0, .disk_slow = 0, .disk_failing = 0},
        .delay = 1s,
        .minority_down = false};
    return {seed, nodes, 3, sim::draw_script(rough, sim::node_names(nodes), random)};
}

sim::scenario_result members::run(const sim::scenario_setup& s, trace::trace* recorder) const {
    return with_mutant(mistake, [&] { return cluster(s, recorder).run_all(); });
}

std::vector<planted> all_mistakes() {
    const auto in_swim = [](const char* what, mutant m, std::uint64_t seed) {
        return planted{what, members{m}, members{}, seed};
    };
    return {
        in_swim("an equal incarnation ends a suspicion", "equal_incarnation_revives", 1),
        in_swim("a suspicion is not refuted", "suspicion_not_refuted", 1),
        in_swim("it is refuted with an equal incarnation", "refuted_with_equal", 1),
        in_swim("others refute it", "others_refute", 1),
        in_swim("a restart does not raise the incarnation", "restart_not_raised", 3),
        in_swim("who leaves objects to that", "leaver_refutes", 51),
        in_swim("who has left is forgotten too soon", "forgotten_too_soon", 7),
        in_swim("a nack counts as an ack", "nack_is_ack", 7),
        in_swim("any answer counts", "any_answer_counts", 68),
        in_swim("who does not answer is dead at once", "dead_at_once", 1),
        in_swim("each accusation begins a suspicion anew", "suspicion_begins_anew", 7),
        in_swim("one accuser counts as several", "one_accuser_confirms", 1),
        in_swim("a node's own pause is ignored", "own_pause_ignored", 90),
        in_swim("the dead are not told", "dead_not_told", 1),
        in_swim("newcomers are not probed", "newcomer_not_probed", 5),
        in_swim("states are not exchanged", "states_not_exchanged", 1),
        in_swim("news is told once", "told_once", 5),
        in_swim("two queues fill a datagram each", "two_budgets", 12),
        in_swim("a broadcast is repeated", "broadcast_repeated", 1),
        in_swim("broadcasts get what room is left", "broadcasts_starve", 4),
        in_swim("an old profile wins", "old_profile_wins", 1),
        in_swim("a stranger is helped", "stranger_helped", 7),
    };
}

}  // namespace

}  // namespace coterie::test

using namespace coterie::test;

TEST_CASE("SWIM keeps its promises in a few fault-injection runs") { check_holds(members{}, 3); }

TEST_CASE("members agree after any storm, and keep their promises in the calm", "[slow]") {
    check_holds(members{}, 100);
}

TEST_CASE("each mistake in swim is found by its seed, and by nothing but the mistake", "[slow]") {
    check_caught(all_mistakes());
}

TEST_CASE("each mistake in swim is found by a sweep of 10,000 seeds", "[.sweep]") {
    check_sweep(all_mistakes());
}
